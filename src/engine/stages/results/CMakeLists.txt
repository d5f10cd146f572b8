# The results of any stage, from its output to their commit, and the jobs that hold them.
spool_extend(spool_engine HOT job.cc result*.cc)
