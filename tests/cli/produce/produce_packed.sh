#!/bin/sh
# produce unpacks named gzip and zstd files, and warns of what it or retention would spoil.
# ctest: sample
# shellcheck source=../common.sh
. "$(dirname "$0")/../common.sh"
need gzip zstd

seq 200000 >lines
for pack in gzip zstd; do
	# Two members or frames, under a name that says nothing.
	{ head -n 1000 lines | $pack && tail -n +1001 lines | $pack; } >packed
	run spool produce $pack packed
	expect_ok
	spool consume $pack | cmp - lines
	# shellcheck disable=SC2002  # a pipe with a name
	cat packed | spool produce $pack-pipe /dev/stdin
	spool consume $pack-pipe | cmp - lines

	head -c -5 packed >short
	run spool produce $pack-short short
	expect_status 5
	expect_err_has "the $pack file 'short' is truncated"
	run spool produce $pack-none short --transaction
	expect_status 5
	expect_eq 0 "$(records $pack-none)"
	{ cat packed && echo garbage; } >long
	run spool produce $pack-long long
	expect_status 5
	expect_err_has "cannot decompress the $pack file 'long'"

	run spool produce $pack-whole packed -w
	expect_ok
	spool consume $pack-whole -D '' | cmp - packed
	run spool produce $pack-stdin <packed
	expect_status 0
	expect_err_has "standard input looks like $pack data"
done

echo '[{"a": 1}]' | gzip >values.gz
spool produce values values.gz --input json --source-header
run spool consume values -F '%h %v\n'
expect_out 'spool.source=values.gz {"a":1}\n'

spool topics create week -c retention.ms=604800000
run spool produce week lines --timestamp 2020-01-01
expect_status 0
expect_err_has "topic 'week' has a retention of" 'retention.ms=-1'
run spool produce week --value '{"at":"2020-01-01"}' --timestamp-from .at
expect_err_has "topic 'week' has a retention of"
run spool produce forever --value '{"at":"2020-01-01"}' --timestamp-from .at
expect_ok
