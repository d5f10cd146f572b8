# A topic as the sink of a stage: its transactions and checkpoints.
spool_extend(spool_engine
  HOT group_transaction.cc held_results.cc input_queue.cc program_driver.cc runner_sink.cc)
