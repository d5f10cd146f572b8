# The stage that runs inside spool: --jq, and plain copies.
spool_extend(spool_engine HOT *.cc)
