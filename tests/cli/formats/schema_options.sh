#!/bin/sh
# ctest: slow
# How --key-schema and --value-schema combine with the other options, on a directory, a served
# directory and a cluster.
. "$(dirname "$0")/../common.sh"
need_librdkafka

echo '{"type":"record","name":"R","fields":[{"name":"user","type":"string"},
	{"name":"n","type":"long"}]}' >r.avsc
echo '{"type":"record","name":"B","fields":[{"name":"base64","type":"string"}]}' >b.avsc
echo '"string"' >string.avsc
echo '"long"' >long.avsc
echo 'syntax = "proto3"; message M { int32 n = 1; }' >m.proto
V=--value-schema=r.avsc
K=--key-schema=string.avsc
ana='{"user":"ana","n":1}'
bob='{"user":"bob","n":2}'
printf '%s\n' "$ana" "$bob" >two

# prints 'TEXT' WORD..: `spool WORD..` succeeds and prints exactly this.
prints() {
	text=$1
	shift
	run spool "$@"
	expect_ok
	expect_out "$text"
}
# fails STATUS 'TEXT' WORD..
fails() {
	want=$1
	text=$2
	shift 2
	run spool "$@"
	expect_status "$want"
	expect_err_has "$text"
}
stored() {
	spool consume "$1" -F '%K:%k{hex} %V:%v{hex}\n'
}
committed() {
	spool groups export "$1" | cut -d, -f3
}

check_conversion() {
	t=$1
	prints '"ana" 1\n"bob" 2\n' produce "$t" two $V $K --key-from .user --report='%k %v{.n}'
	prints '06616e61 06616e6102\n' consume "$t" -c 1 -F '%k{hex} %v{hex}\n'
	prints "$ana\n$bob\n" consume "$t" $V
	prints "$bob\n" consume "$t" $V -n 1
	prints "$ana\n" consume "$t" $V --grep '"n":1'
	prints 'bob 2\n' consume "$t" $V $K --key '"b*' -F '%k{.} %v{.n}\n'
	prints "\"bob\" $bob\n" replay "$t" $V $K --speed max --where '.n == 2' -K ' '

	spool consume "$t" $V $K -q -g "$t" --exec 'grep ana' --to "$t.out" --dead-letter "$t.dlq"
	prints "$ana\n" consume "$t.out"
	expect_eq '4:06626f62 5:06626f6204' "$(stored "$t.dlq")"

	spool produce "$t" $V $K -Z -k ana
	spool produce "$t" $V --value '{"user":"\"\n","n":9223372036854775807}'
	spool consume "$t" $V $K -J >dump
	grep -qF "\"key\":\"ana\",\"value\":$ana," dump
	grep -qF '"key":"ana","value":null,' dump
	spool produce "$t.json" dump $V $K -J
	expect_eq "$(stored "$t")" "$(stored "$t.json")"
	spool consume "$t" $V $K -K '\t' | spool produce "$t.tabs" $V $K -K '\t' -Z
	expect_eq "$(stored "$t")" "$(stored "$t.tabs")"

	printf '{}\n\n' | spool produce "$t.empty" --value-schema m.proto:M -Z
	prints '{"n":0}\nNULL\n' consume "$t.empty" --value-schema m.proto:M --null-marker NULL

	seq 20 | sed 's/$/:x/' | spool produce "$t.keys" -K: $K --partitions 7
	spool consume "$t.keys" -J | spool produce "$t.raw" -J --partitions 7 --partitioner murmur2
	expect_eq "$(spool consume "$t.raw" -F '%p %k{hex}\n' | sort)" \
		"$(spool consume "$t.keys" -F '%p %k{hex}\n' | sort)"
}

check_undecodable() {
	t=$1.bad
	printf '%s\n' 06616e6102 06626f6204 7e 06616e6102 | spool produce "$t" -F '%v{hex}\n'
	place="topic '$t', partition 0, offset 2: cannot decode the value"
	for how in "consume -g $t" "consume --offsets-file $t" 'consume -n 4' 'replay --speed max' \
		"consume -f -g $t.exec --exec cat --batch 10"; do
		# shellcheck disable=SC2086  # several words
		fails 5 "$place" $how "$t" $V
		expect_out "$ana\n$bob\n"
	done
	fails 5 "$place" consume "$t" $V -g "$t.to" --exec cat --batch 10 --to "$t.out"
	prints "$ana\n$bob\n" consume "$t.out"
	mkfifo "$t.acks"
	# shellcheck disable=SC2094  # a fifo
	spool consume "$t" $V -g "$t.ack" -F '%t %p %o\n' --ack-fd 4 4<"$t.acks" 2>err | sort >"$t.acks"
	expect_err_has "$place"
	for group in "$t" "$t.exec" "$t.to" "$t.ack"; do
		expect_eq 2 "$(committed "$group")" "$group"
	done
	fails 5 "$place" consume "$t" $V --offsets-file "$t"
	expect_out ''
	fails 0 "$place" consume "$t" $V -g "$t" --skip-undecodable
	expect_out "$ana\n"
	expect_eq 4 "$(committed "$t")"
}

check_conversion local
check_undecodable local
prints '' consume local.bad $V --header type=other
fails 5 'offset 0: cannot decode the key' consume local --key-schema r.avsc
fails 5 'offset 2' consume local.bad $V -g end --commit end
prints '0\n' consume local.bad -g end -c 1 -F '%o\n'

# Enough data for the bulk paths of produce and consume.
seq -f "\"$(printf %01000d 0)%g\"" 9000 >long
spool produce long long --value-schema string.avsc
spool consume long --value-schema string.avsc >back
cmp long back

printf '%s\n' "$ana" '{"user":5,"n":1}' '' "$bob" >mixed
fails 5 "'mixed' line 2: cannot encode the value" produce stop mixed $V
expect_err_has user
fails 3 'does not exist' consume stop $V
fails 5 'line 2: cannot encode the value' produce stop $V <<EOF
$(cat mixed)
EOF
prints "$ana\n" consume stop $V
fails 0 '; skipped' produce skip mixed $V --on-bad skip
prints "$ana\n$bob\n" consume skip $V
fails 5 'none of 1 record' produce atomic mixed $V --transaction
fails 5 'cannot encode the key' produce stop two $V --key-schema long.avsc --key-from .user

spool produce marked two $V --transaction
spool consume marked $V --control -J >dump
expect_eq "$(spool consume marked --control -J | tail -n 1)" "$(tail -n 1 dump)"

spool produce fields $V $K --key-from .user --timestamp-from .n \
	--value '{"user":"\"7\"","n":1769860860}'
prints '"7" 1769860860000\n' consume fields $K -F '%k{.} %d\n'
spool produce text two
spool consume text -J | spool produce converted -J $V --key-from .n --key-schema long.avsc
prints "02 $ana\n04 $bob\n" consume converted $V -F '%k{hex} %v\n'
echo '{"key":{"base64":"/w=="},"value":{"base64":"YQ=="}}' | spool produce b -J --value-schema b.avsc
expect_eq '1:ff 5:0859513d3d' "$(stored b)"

fails 2 'requires --value-schema' consume local --skip-undecodable
fails 2 'requires --value-schema' consume local --schema-registry URL
fails 2 'requires --value-schema' produce local two --register
fails 2 'requires keys' produce local two $K
fails 2 'replay target' replay local $V --to-topic copy
fails 2 'only to a cluster' consume local $V -X linger.ms=1

serve_cluster "$D"
export SPOOL_DIR="$D"
check_conversion served
check_undecodable served
unset SPOOL_DIR
export SPOOL_BOOTSTRAP_SERVER="$b"
check_conversion cluster
check_undecodable cluster
export SPOOL_NATIVE_CLIENT=minimal
check_conversion minimal
