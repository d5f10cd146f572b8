# The stage that keeps a state for each key: measures, windows, --reduce and --unique.
spool_extend(spool_engine HOT aggregat*.cc key_*.cc measures.cc sketch.cc *stat*.cc t*.cc)
