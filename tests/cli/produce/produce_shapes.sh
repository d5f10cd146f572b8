#!/bin/sh
# ctest: slow
# produce --input, --skip-lines and --record-start, and the warnings about input that is misread.
. "$(dirname "$0")/../common.sh"

n=0
# load INPUT [OPTION...]: produces INPUT, a printf format, to a new topic.
load() {
	n=$((n + 1))
	# shellcheck disable=SC2059
	printf "$1" >in
	shift
	run spool produce "t$n" "$@" <in
}
# stored EXPECTED [FORMAT]
stored() {
	expect_status 0
	expect_eq "$1" "$(spool consume "t$n" -F "${2:-%v;}")" "input $n"
}
refused() {
	expect_status 5
	expect_err_has "$@"
}
bom='\357\273\277'

load "$bom"'[\r\n {"a": [1.10, 1e999, -0],\r\n  "b": "x y"},\n"s", 7, null, [ ]\n]\n[true]' --input json
expect_ok
stored '{"a":[1.10,1e999,-0],"b":"x y"};"s";7;null;[];true;'
load '{"a":\n{\n"b":1}}{"c":2}\n[1, 2] "s" 12' --input json
stored '{"a":{"b":1}};{"c":2};[1,2];"s";12;'
load '[1,\n{"a":\nNaN}]' --input json
refused "line 2, array element 2: not JSON: unexpected 'NaN' on line 3"
load '[1,23' --input json
refused 'may be truncated' 'nothing is stored'
load '[1,' --input json
refused "no closing ']'"
load '"\344"' --input json
refused 'invalid UTF-8'
for damage in '{"x":' '{"x":"y' '[INFO] up' '{"x":1 2}' '{"x":"%0100d"}' '{\n"x":1 2,\n"y":[\n{}\n]\n}' \
	'{\n  "x": "y,\n  "z": [\n    {"n":1}\n  ]\n}' '{\n  "x":\n    1],\n  "y": 2\n}'; do
	load '{"a":1}\n'"$damage"'\n{"b":2}\n3\n' --input json --on-bad skip --max-record-bytes 50
	expect_err_has '; skipped'
	stored '{"a":1};{"b":2};3;'
done
load '[1,{"x":[1 2,"]"]},02,3]' --input json --on-bad skip
stored '1;3;'

rows='{"a":"1","b":"x y"};{"a":"","b":"2"};'
for text in 'a,b\n1,x y\n,2' "$bom"'a;b\r\n1;"x y"\r\n;\r\n\r\n;2\r\n' 'a\tb\r1\tx y\r\t2\r' \
	'sep=:\na:b\n1:x y\n:2\n' '\n,,\n"a","b",\n1,x y,\n,2,\n' ',a,b\n,1,x y\n,,2\n'; do
	load "$text" --input csv
	expect_ok
	stored "$rows"
done
for title in 'Report\n' 'Report,\n,\n' '"Report, May"\n\n' '# one\n# two\n'; do
	load "$title"'a,b\n1,x y\n,2\n' --input csv
	expect_err_has 'skipping the title'
	stored "$rows"
done
printf 'a\tb\r\n1\tx y\r\n\t2\r\n' | iconv -f UTF-8 -t UTF-16 >wide
load '' --input tsv wide wide
stored "$rows$rows"
load 'a;b, c\n 1 ;"2,""\r\n5"\n' --input csv
stored '{"a":" 1 ","b, c":"2,\"\r\n5"};'
load 'a;b,c\n1;2,5\n' --input csv
refused 'line 1' --separator
load 'a;b,c\n1;2,5\n' --input csv --separator ';'
stored '{"a":"1","b,c":"2,5"};'
load 'price\n1,5\n2,5\n' --input csv
refused 'line 2 looks like data' --skip-lines
load 'a,\nx,\ny,\n' --input csv
refused 'a title or the header'
load 'Report, May\r\na,b,c\r\n1,2,3\r\n' --input csv
refused 'line 2: the row has 3 cells' '--skip-lines 1'
load 'Report, May\r\na,b\r\n1,x y\r\n,2' --input csv --skip-lines 1
expect_ok
stored "$rows"
load 'Report,May\n\na,b\n1,2\n' --input csv
expect_err_has '--skip-lines 2'
load '1,2\n3,4\n' --input csv
refused 'may be a row of data' --no-header
load 'a, b ," c"\n1, 2,3\n' --input csv
expect_ok
stored '{"a":"1","b":" 2"," c":"3"};'
load 'a,a\n1,2\n' --input csv --strict
refused "two columns named 'a'"
for row in '1' '1,2,3,4' '\344,2' '"1"x,2' '1,"2' 'a,b,'; do
	load 'a,b,\n1,"x\ny",\n'"$row"'\n3,4,\n' --input csv
	refused 'line 4'
	load 'a,b,\n1,x y,\n'"$row"'\n,2,\n' --input csv --on-bad skip
	expect_err_has '; skipped'
	stored "$rows"
done

load ' lost\nE one\n  at a\n\nE two\n  at b' --record-start '^E '
stored "$(printf ' lost;E one\n  at a\n;E two\n  at b;')"
load 'E one\n%0100d\n more\nE two\n' --record-start '^E ' --max-record-bytes 20 --on-bad skip
stored 'E two;'
for options in -l -J '--input json' '--record-start .' '-F %v\n'; do
	# shellcheck disable=SC2086
	load 'junk\n[\n{"value":{"k":1},"k":1}\n{"value":{}}\n' $options --skip-lines 2 --key-from .k
	refused 'line 4' 'nothing is stored'
done
printf 'head\nbody\n' >lines
load '' --skip-lines 1 lines lines
stored 'body;body;'
for options in '--input json -J' '--input csv -K:' '--input json -Z' '--input xml' '--separator ;' \
	'--input csv --separator ab' '--input json --record-start x' '--record-start (' \
	'--skip-lines 1 -w' '--skip-lines 1 -F %V%v' '--input json --value 1' '--skip-lines 1 -Z -k k'; do
	# shellcheck disable=SC2086
	load '' $options
	expect_status 2
done

load '[\n  {\n    "a": 1\n  }\n]\n'
expect_err_has '--input json'
load '[\n  {\n    "a": 1\n  }\n]\n' -q
expect_status 5
expect_err_has '--input json'
load '{"a":1}\n{"a":2}\n'
expect_ok
load "$bom"'{"k":1}\r\n\r\n \n{"k":2}\n' --key-from .k
stored '{"k":1};{"k":2};'
load '{"value":1,"unit":"C"}\n{"value":2,"site":"roof"}\n' -J
expect_err_has "'unit' is not stored"
lines err 2
load '{"payload":"v","ts":1769860860123456,"value_schema_id":1}\n{"value":"","ts":1769860860123456789}' -J
expect_ok
stored '1769860860123;1769860860123;' '%T;'
load '{"value":"v","offset":0,"timestamp":1769860860123456}' -J
stored '1769860860123456;' '%T;'
load '20260131\n1769817600000999\n"1769817600000999999"\n' --timestamp-from .
expect_ok
stored '1769817600000;1769817600000;1769817600000;' '%T;'
load '46053\n' --timestamp-from .
expect_err_has 'reads 46053 as an epoch time'
load '20260131120000\n' --timestamp-from .
refused 'is not a time'
run spool produce t --timestamp .at --value x
expect_status 2
expect_err_has 'use --timestamp-from .at'

echo '{"type":"record","name":"R","fields":[{"name":"k","type":"string"},{"name":"at","type":"string"}]}' >r.avsc
committed() {
	[ "$(records "t$n")" -eq 1 ]
}
with_other_options() {
	for shape in '--input=csv k,at\nx,2026-01-31\n' '--input=json [{"k":"x","at":"2026-01-31"}]' \
		'--record-start=^[{] {"k":"x",\n"at":"2026-01-31"}\n'; do
		load "${shape#* }" "${shape%% *}" --key-from .k --timestamp-from .at --value-schema r.avsc \
			--transaction --config-topic retention.ms=-1
		expect_ok
		# A broker writes the commit marker after it has acknowledged the commit.
		eventually 30 committed
		expect_eq 'x 1769817600000 2026-01-31' \
			"$(spool consume "t$n" --value-schema r.avsc -F '%k %T %v{.at}')"
	done
	load 'a,b\n1,2\n3\n' --input csv --transaction
	refused 'line 3'
	expect_eq 0 "$(records "t$n")"
}
with_other_options
serve_cluster "$T/served"
export SPOOL_BOOTSTRAP_SERVER="$b"
with_other_options
