# The stages that run a user's command: --exec, --run, --pipe and --stream.
spool_extend(spool_engine HOT command_output.cc pipe_runner.cc stream/*.cc)
