# The stages that run a user's command: --exec, --run, --pipe and --stream.
spool_extend(spool_engine HOT command_output.cc pipe_*.cc stream/*.cc)
