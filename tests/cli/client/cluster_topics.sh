#!/bin/sh
# topics on a cluster (-b): what is made, taken, planned and refused is as in a directory.
. "$(dirname "$0")/../common.sh"
need_librdkafka
serve_cluster "$D"
# both STATUS ARG..: the same output and status of `topics ARG..` on the cluster and in the directory.
both() {
	want=$1
	shift
	run spool topics "$@" -b "$b"
	expect_status "$want"
	mv out cluster.out
	run spool topics "$@" -d "$D"
	expect_status "$want"
	cmp cluster.out out || fail "topics $* prints something else on a cluster"
}

# How long records stay is the cluster's to say, unless a config does.
spool topics create made -b "$b"
echo old | spool produce produced --timestamp 2026-01-01 -b "$b"
spool topics create short -c retention.ms=1h -b "$b"
echo x | spool produce shorter --config-topic retention.ms=60000 -b "$b"
spool topics describe -b "$b" --format tsv | cut -f 1,10 >configs
expect_file configs 'topic\tconfigs\nmade\t\nproduced\t\nshort\tretention.ms=3600000\nshorter\tretention.ms=60000\n'

# What would be done.
both 0 alter made short -p 3 -c segment.ms=5000 --delete-config retention.ms --dry-run
expect_out 'TOPIC: made  PARTITIONS: 3  CONFIGS: segment.ms=5000\nTOPIC: short  PARTITIONS: 3  CONFIGS: segment.ms=5000\n'
both 0 alter made -p 3 --dry-run --format json
expect_out '[\n {"topic":"made","partitions":3,"configs":""}\n]\n'
both 1 delete made nope --dry-run
expect_out 'made\n'
both 0 delete made --dry-run --format json
both 0 list --format jsonl
run env SPOOL_NATIVE_CLIENT=off spool topics delete made --dry-run --format json -b "$b" -v
expect_status 0
expect_err_has 'topic ids are not available'
expect_out '[\n {"topic":"made","partitions":1,"topic_id":null,"records":0}\n]\n'

# Each topic is taken by itself.
spool topics create a -p 3 -d "$D"
spool topics create b -d "$D"
seq 3 | spool produce a -p 2 -d "$D"
run spool topics trim b a -o end -p 2 -y -b "$b"
expect_status 1
expect_err "spool: topic 'b' has no partition 2; it has 1\nspool: a-2: deleted 3 records before offset 3\n"
expect_eq 'a 2 3' "$(spool topics offsets a --at start -p 2 -d "$D")" 'the start of a'
run spool topics trim b -o end -p 2 -y -b "$b"
expect_status 3
both 1 offsets b a -p 2
expect_out 'a 2 3\n'
run spool topics describe b nope a --format tsv -b "$b"
expect_status 1
expect_err "spool: topic 'nope' does not exist on the cluster at $b\n"
expect_eq 'topic b a a a' "$(cut -f 1 out | tr '\n' ' ' | sed 's/ $//')" 'what is described'
run spool topics describe nope -b "$b"
expect_status 3
expect_out ''

# A usage error makes nothing.
run spool produce never -F %Q -b "$b" </dev/null
expect_status 2
expect_err_has "unknown verb '%Q'"
run spool topics describe never -d "$D"
expect_status 3
