#!/bin/sh
# A folder that only has a name like a partition's is nobody's topic, and is not written into. One
# that a broker wrote is a topic, also when it has no records.
. "$(dirname "$0")/../common.sh"

mkdir w w/logs-2024 w/logs-2025
echo mine >w/logs-2025/notes
for offset in 0 1; do
	run spool -d w produce logs --value x --report
	expect_ok
	expect_out "0 $offset\\n"
done
expect_eq '' "$(ls -A w/logs-2024)" 'in a folder of others'
expect_eq notes "$(ls -A w/logs-2025)" 'in a folder of others'
run spool -d w topics list
expect_ok
expect_out 'logs\n'
run spool -d w topics verify -v
expect_status 0
expect_eq 2 "$(grep -c 'logs-202[45].*a directory without a log' out)" 'notes on them'
run spool -d w topics delete logs -y
expect_status 0
expect_eq 'logs-2024 logs-2025 ' "$(cd w && echo logs* | tr '\n' ' ')" \
	'what is left'

# Where the new topic would need it, it is in the way.
mkdir w/own-1
echo mine >w/own-1/notes
run spool -d w produce own --partitions 2 --value x
expect_status 4
expect_err "spool: 'w/own-1' already exists and does not belong to topic 'own': move it away first\\n"
run spool -d w produce own --value x
expect_ok
run spool -d w topics alter own -p 2
expect_status 4
expect_eq notes "$(ls -A w/own-1)" 'in a folder of others'

# What a broker writes, with our files beside it.
mkdir w/named-3 w/empty-0
echo 'version: 0' >w/named-3/partition.metadata
: >w/empty-0/00000000000000000000.log
run spool -d w topics list
expect_ok
expect_out 'empty\nnamed\nown\n'
run spool -d w produce empty --value x --report --no-create
expect_ok
expect_out '0 0\n'
