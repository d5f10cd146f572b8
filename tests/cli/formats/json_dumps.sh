#!/bin/sh
# produce -J reads the dumps of kcat, rpk and kaf, in any layout and encoding.
# ctest: sample
. "$(dirname "$0")/../common.sh"

n=0
# load INPUT [OPTION...]: produces INPUT, a printf format, to a new topic.
load() {
	n=$((n + 1))
	# shellcheck disable=SC2059
	printf "$1" >in
	shift
	run spool produce "t$n" -J --fsync never "$@" <in
}
# stored FORMAT EXPECTED
stored() {
	expect_status 0
	expect_eq "$2" "$(spool consume "t$n" -F "$1")" "input $n"
}
refused() {
	expect_status 5
	expect_err_has "$@"
}

for headers in '{"a":"1","b":2}' '{"a":["1"],"b":["2"]}' \
	'[{"key":"a","value":"1"},{"name":"b","value":"2"}]' \
	'[{"Key":"YQ==","Value":"MQ=="},{"Key":"b","Value":"Mg=="}]'; do
	load '{"value":"v","headers":'"$headers}"
	stored '%h{%k=%v;}' 'a=1;b=2;'
done
load '{"headers":["h","\377"],"key":"\200","payload":"\\u0000\\n\\"\\\\\377"}\n'
stored '%h{%v{hex}} %k{hex} %v{hex}' 'ff 80 000a225cff'
load '{"key":7,"payload":{"n": [1.10, 123456789012345678901], "s": "a }"}}'
stored '%k %v' '7 {"n":[1.10,123456789012345678901],"s":"a }"}'
load '{"payload":true,"timestamp":"2026-01-15T01:00:00.123456789+01:00"}'
stored '%T %v' '1768435200123 true'
load '{"topic":"t","key":"k","timestamp":1768435200000,"partition":0,"offset":3}\n{"value":""}'
expect_err_has tombstone
stored '%V;' '-1;0;'

a='{"value":"a"}' b='{"value":"b"}' bom='\357\273\277'
for layout in "[$a,$b]" "[]\n[$a]\n[\n  $b\n]\n" "$a$b" "$a\r$b\r" "$bom$a\r\n$bom$b\r\n" \
	"$a"'\n{\n  "value": "b"\n}\n' '{\n"x": [\n{\n}\n],\n"value": "a"\n}\n'"$b"; do
	load "$layout"
	stored %v ab
done
for encoding in UTF-16 UTF-32; do
	n=$((n + 1))
	printf '{"value":"\303\244\342\202\254\360\237\230\200"}\r\n' | iconv -f UTF-8 -t $encoding >in
	run spool produce "t$n" -J in in
	stored '%v{hex};' 'c3a4e282acf09f9880;c3a4e282acf09f9880;'
done

# A damaged record costs only itself, and its headers do not become records.
for damage in '{"value":' '{"value":"x' '[INFO] {' "$a junk" '{"value":1 2}' \
	'{\n  "value": "x,\n  "headers": [\n    {"key":"h","value":"1"}\n  ]\n}'; do
	load "$a\r\n$damage\r\n$b\r\n"
	refused 'line 2'
	load "$a\n$damage\n$b\n" --on-bad skip
	expect_err_has '; skipped'
	stored %v ab
done
load "[$a,{\"value\":\"%0600000d\"},7,$b]" --on-bad skip --max-record-bytes 10
expect_err_has '2 bad records'
stored %v ab
load "[$a,7]"
refused 'line 1, array element 2'
load "[$a,"
refused "no closing ']'"
load '{"value":"\344"}'
refused 'invalid UTF-8'
load '{"value":"v","ts":"2026-01-15 10:00:00"}'
refused 'with a zone'

# Data that is missing from a dump, or is under another name, does not become a tombstone.
load '{"body":"v"}'
refused "'body' is not a known field"
for field in Value value_size payload_error; do
	load "{\"$field\":\"1\"}" -Z
	refused "'$field'"
done
load '{"Key":"k","value":"\\ufffd"}\n{"value":"\\ufffd","offset":1,"ts":1768435200}'
expect_status 0
expect_err_has "'Key' is ignored" U+FFFD

for file in kcat.conf in; do
	run spool consume t1 -g work -F "$file"
	expect_status 2
	expect_err_has --command-config
done
run spool consume t1 -g work
expect_out 'v\n'
