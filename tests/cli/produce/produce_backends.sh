#!/bin/sh
# produce stores the same records, and rejects the same ones, in a directory and on a cluster.
. "$(dirname "$0")/../common.sh"
need_librdkafka
mkdir served
serve_cluster served

printf '{"timestamp":%s,"key":"k","value":"v"}\n' 5 0 7 0 >stamped
head -c 1200000 /dev/zero | tr '\0' x >long
# A long line and an unterminated one amid bulk input.
{ seq 20000 && head -c 900000 long && echo && seq 20000 && printf end; } >mixed
{
	seq 200 | sed 's/.*/{"topic":"small","value":"&"}/'
	printf '{"topic":"large","value":"%s"}\n' "$(cat long)"
	echo '{"topic":"small","value":"201"}'
} >routed

for where in "--dir=$D" "--bootstrap-server=$b"; do
	run spool produce "$where" zero -J stamped --config-topic retention.ms=-1
	expect_ok
	run spool replay "$where" zero --to-topic copy --speed max
	expect_ok
	for topic in zero copy; do
		run spool consume "$where" "$topic" -F '%T%k%v '
		expect_out '5kv 0kv 7kv 0kv '
	done

	run spool produce "$where" mixed mixed
	expect_ok
	spool consume "$where" mixed | head -c -1 | cmp - mixed

	# Each topic has its own size limit.
	spool produce "$where" small --config-topic max.message.bytes=1000 </dev/null
	spool produce "$where" large --config-topic max.message.bytes=2000000 </dev/null
	run spool produce "$where" -J -z none <routed
	expect_ok
	expect_eq "$(seq 201)" "$(spool consume "$where" small)"
	spool consume "$where" large -F %v | cmp - long
	spool produce "$where" small -z zstd long # the limit applies after compression
	spool consume "$where" small -n 1 -F %v | cmp - long
	run spool produce "$where" small -z none long
	expect_status 5
	expect_err_has "1200000 bytes exceed the topic's max.message.bytes=1000"
	run spool produce "$where" small -z none --value "$(printf %01000d 0)"
	expect_status 5
	expect_err_has "1000 bytes plus the batch overhead exceed the topic's max.message.bytes=1000"

	run spool produce "$where" unknown --config-topic no.such.config=1 --value v
	expect_status 2
	expect_err_has no.such.config
done

# librdkafka cannot send timestamp 0.
run env SPOOL_NATIVE_CLIENT=off spool produce -b "$b" zero -J stamped
expect_status 5
expect_err_has 'would replace the timestamp 0'
