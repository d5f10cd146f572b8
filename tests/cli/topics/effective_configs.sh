#!/bin/sh
# The JSON of `topics describe` has each config's effective value and its source.
. "$(dirname "$0")/../common.sh"
need jq
need_librdkafka

configs() {
	spool topics describe t -J "$@" | jq -r '.[1].effective_configs |
		[.["retention.ms", "cleanup.policy", "max.message.bytes"] | .value, .source] | join(" ")'
}
spool topics create t -p 2 -c retention.ms=1h
expect_eq '3600000 topic delete default 262144000 default' "$(configs)"
! spool topics describe t --format csv | grep effective || fail 'CSV has a new column'

start spool serve --listen 127.0.0.1:0 --print-address -c message.max.bytes=5000 >address
eventually 30 grep -q BROKERS address
want='3600000 topic delete default 5000 broker'
expect_eq "$want" "$(configs)"
expect_eq "$want" "$(configs -b "$(sed -n 's/^BROKERS=//p' address)")"
