#!/bin/sh
# The commands work on franz-go's kfake, a broker that shares no code with spool or Apache Kafka.
# shellcheck source=../cli/common.sh
. "$(dirname "$0")/../cli/common.sh"

[ -n "${SPOOL_KFAKE-}" ] ||
	skip 'SPOOL_KFAKE is not set; sh tests/ci.sh kafka runs this test if Go 1.27 is installed'
unset SPOOL_DIR

start "$SPOOL_KFAKE" >address
eventually 30 grep -q : address
python3 -B "${script%/*}/../cli/client/other_brokers.py" "$(cat address)"
