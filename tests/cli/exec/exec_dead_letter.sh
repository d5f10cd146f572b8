#!/bin/sh
# --dead-letter gives the same result on a directory, a served directory and a cluster.
# shellcheck disable=SC2016  # expanded by the commands
. "$(dirname "$0")/../common.sh"
need_librdkafka

spool produce t -J <<'JSON'
{"value":"good"}
{"key":"k","value":{"base64":"/wA="},"timestamp":1767000000000,"headers":[["h","1"],["h",null],["spool.dlq.offset","9"]]}
{"value":"good"}
JSON
seq 24 | spool produce many --partitions 3 --partitioner rr
echo '{"key":"k","value":null}' | spool produce tombstone -J -Z

check() {
	g=$1
	shift
	run spool "$@" consume t -g "$g" --exec 'grep -q good || exit 9' --retries 2 --retry-delay 1ms \
		--dead-letter "$g.dlq"
	expect_status 0
	expect_err_has "1 record dead-lettered to '$g.dlq'"
	expect_eq t,0,3 "$(spool "$@" groups export "$g")"
	run spool "$@" consume "$g.dlq" -F '%k %v{hex} %d%h{ %k=%v}'
	h=spool.dlq
	expect_out "k ff00 1767000000000 h=1 h= $h.topic=t $h.partition=0 $h.offset=1 $h.timestamp=1767000000000 $h.group=$g $h.exit-status=9 $h.attempts=3"

	# The output of failed attempts is discarded. With -c, the last jobs run after reading ends.
	run spool "$@" consume many -g "$g-batch" -c 24 --batch 5 --to "$g.out" --dead-letter "$g.bad" \
		--exec 'awk "{ print } /[14]\$/ { exit 1 }"'
	expect_status 0
	expect_err_has '6 records dead-lettered'
	expect_eq "$(seq 24 | grep '[14]$')" "$(spool "$@" consume "$g.bad" | sort -n)"
	expect_eq "$(seq 24 | grep -v '[14]$')" "$(spool "$@" consume "$g.out" | sort -n)"
}
check directory

run spool consume --include 'tomb.*' -g tomb --exec false --dead-letter tomb.dlq -q
expect_ok
expect_eq 'k -1' "$(spool consume tomb.dlq -F '%k %V')"
run spool consume --include 'tomb.*' -g tomb --exec false --dead-letter tomb.dlq
expect_ok

# A record that cannot be dead-lettered is not skipped.
spool topics create keyed --config cleanup.policy=compact -q
run spool consume t -g keyed --exec false --dead-letter keyed
expect_status 5
expect_err_has "cannot write to 'keyed'" 't-0 is not committed from offset 0'
expect_eq 3 "$(spool consume t -g keyed --peek | wc -l)"

serve_cluster "$D"
check served -d "$D"
check cluster -b "$b"

# An old record must not expire on arrival.
spool -b "$b" topics create brief --config retention.ms=1h -q
spool -b "$b" consume t -g brief --exec 'grep -q good' --dead-letter brief -q
expect_eq k "$(spool -b "$b" consume brief --from 30m -F %k -q)"

# A served directory takes the same dead letters as an unserved one.
head -c 2000000 /dev/zero | spool -d "$D" produce large -q
spool -d "$D" consume large -g large --exec false --dead-letter large.dlq -q
expect_eq 2000000 "$(spool -d "$D" consume large.dlq -F %V)"

# A timestamp that the broker would reject does not block the group.
echo '{"value":"future","timestamp":9000000000000}' | spool -d "$D" produce future -J -q
spool -b "$b" consume future -g future --exec false --dead-letter future.dlq -q
expect_eq future "$(spool -b "$b" consume future.dlq --header spool.dlq.timestamp=9000000000000)"
