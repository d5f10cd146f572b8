# What all stages share: their input, results, state, dead letters and guards.
spool_extend(spool_engine
  HOT delimiter_guard.cc job.cc program_output.cc result*.cc tombstone_guard.cc)
