spool_library(spool_jq
  HOT edit.cc eval.cc generators.cc json_*.cc operators.cc run.cc value.cc *_functions.cc
  PUBLIC spool_format)
