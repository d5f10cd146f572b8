# The interfaces of every stage, and the input and state that it is given.
spool_extend(spool_engine HOT program_output.cc)
