#!/bin/sh
# ctest: long
# --last-per-key, --pretty, --csv, --embed-json, repeated filters and list --long.
# shellcheck source=../common.sh
. "$(dirname "$0")/../common.sh"
need script jq

# gives 'A B' ARGUMENT..: consume succeeds and prints these lines.
gives() {
	want=$1
	shift
	run spool consume "$@"
	expect_status 0
	expect_eq "$want" "$(paste -sd' ' out)" "consume $*"
}
refused() {
	run spool consume "$@"
	expect_status 2
}
day() {
	echo "$(date -d "2020-01-0$1" +%s)000"
}

views() {
	# The record c is late.
	printf '%s\n' "$(day 1) a 1" "$(day 2) b 2" "$(day 4) a 3" "$(day 2) c 4" "$(day 5) b " "$(day 6) d 6" |
		spool produce table -F '%T %k %v\n' -Z --config-topic retention.ms=-1
	gives 'a:3 c:4 d:6' table --last-per-key -K:
	gives 'a:1 b:2' table --last-per-key -K: -o @:2020-01-03
	gives 'a:1 b:2 c:4' table --last-per-key -K: --until 2020-01-03
	gives 'a:3 d:6' table --last-per-key -K: --key a --key d
	gives 'a:3' table --last-per-key -K: --where '. < 4'
	gives 'a:3' table --last-per-key -K: -c 1
	gives '3 4 6' table --last-per-key --exec cat --stream
	gives '3' table --from 2020-01-03 --until 2020-01-05
	gives '3 4' table -o @2020-01-03:@2020-01-05
	refused table --last-per-key -g g

	start spool consume table --last-per-key -f -F '%k:%V\n' --where '. > 3' >followed 2>/dev/null
	eventually 30 lines followed 2
	printf 'a:1\nc:\na:9\n' | spool produce table -K: -Z
	eventually 30 lines followed 4
	kill "$pid"
	finish "$pid" 30
	expect_file followed 'c:1\nd:1\nc:-1\na:1\n'

	spool produce compacted -k k --value v --config-topic cleanup.policy=compact
	gives v compacted --last-per-key --until 2100-01-01
	expect_err_has 'is compacted'
	spool topics delete compacted -y >/dev/null 2>&1

	spool topics create moved -p 2 -c retention.ms=-1
	spool produce moved -p 1 -k k --value old --timestamp 2020-01-01
	spool produce moved -p 0 -k k --value new --timestamp 2020-01-02
	spool produce moved -p 1 --value keyless --timestamp 2020-01-01
	gives new moved --last-per-key
	expect_err_has 'the record has no key; skipped'

	spool topics create empty
	run spool topics list --long --format jsonl
	expect_ok
	expect_eq "[\"empty\",1,0,false,null] [\"moved\",2,3,true,$(day 2)]" \
		"$(jq -c '[.topic, .partitions, .offsets, .bytes > 0, .newest_timestamp]' out | head -n 2 | paste -sd' ')"
	spool topics list -l | grep -Eq '^moved +2 +3 +[0-9]+ B +[0-9]+d[0-9]+h ago'
}
views

upper=$(printf '\303\211T\303\211')
lower=$(printf '\303\251t\303\251')
printf '%s\n' 'Error: disk' "$upper" 'fine' | spool produce log
gives 'Error: disk fine' log --grep disk --grep fine
gives "Error: disk $upper" log --grep error --grep "$lower" -i
gives "$upper" log --grep disk --grep fine --invert-match
refused log --ignore-case
# Enough for the two-thread path, which looks for the literal first.
seq 1000000 | spool produce many
expect_eq 531441 "$(spool consume many --grep 7 --invert-match | grep -c .)"

spool produce json -k "$(printf 'k\033')" -H h=v --timestamp 2020-01-01 --value '{"a": [1.50, {}], "s": "x,\"y\""}' \
	--value "$(printf 'two\nlines\033[2J')" --value '"text"' --value '{"base64":"AA=="}'
run spool consume json --pretty -c 2
expect_out '2020-01-01T00:00:00.000Z  partition 0  offset 0  key k\\x1b  h=v
  {
    "a": [
      1.50,
      {}
    ],
    "s": "x,\\"y\\""
  }
2020-01-01T00:00:00.000Z  partition 0  offset 1  key k\\x1b  h=v
  two
  lines\\x1b[2J
'
spool consume json log --pretty -c 1 | grep -q 'Z  json  partition 0'
on_terminal() {
	TERM=xterm script -qec "$1" /dev/null </dev/null >out
}
escape=$(printf '\033')
on_terminal 'spool consume json --pretty'
grep -qF "${escape}[34m\"a\"" out
grep -qF 'lines\x1b[2J' out
for command in 'NO_COLOR=1 spool consume json --pretty' 'spool consume json --csv key,value' \
	'spool consume json --exec cat -j 2' \
	'spool consume json | spool produce copy -qT' 'spool consume json | spool produce copy -q --report=%v'; do
	on_terminal "$command"
	! grep -q "$escape" out || fail "not escaped: $command"
done

run spool consume json -J --embed-json
expect_eq 'object string string string' "$(jq -r '.value | type' out | paste -sd' ')"
grep -qF '"value":{"a":[1.50,{}],' out
spool produce again -J <out
expect_eq "$(spool consume json -o 1)" "$(spool consume again -o 1)"

spool produce sheet -k a,b --timestamp 2020-01-01 --value '{"u":"=1+1","n":-1e-7,"x,y":"null"}' \
	--value '{"u":"say \"hi\"\n","n":null}' --value 'text'
run spool consume sheet --csv '.u, .n,."x,y",key,timestamp'
expect_out 'u,n,"x,y",key,timestamp
'"'"'=1+1,-1e-07,null,"a,b",2020-01-01T00:00:00.000Z
"say ""hi""
",,,"a,b",2020-01-01T00:00:00.000Z
,,,"a,b",2020-01-01T00:00:00.000Z
'
expect_eq 1 "$(grep -c 'left an empty cell for 1 value that is not JSON' err)" 'reports for three columns'
gives 'n -1e-07 "" ""' sheet --csv .n
gives '-1e-07 "" ""' sheet --csv .n --no-header
gives '-1e-07 "" ""' sheet --csv .n --no-header --pipe cat
spool produce star --value '{"a":1,"b":2}'
gives '1,2' star --csv '*' --no-header
gives '1,2' star --csv '*' --no-header --pipe cat
refused sheet --no-header
refused sheet --csv user
refused sheet --csv .u -J

# A schema file cannot always tell how a record was framed.
echo '{"type":"record","name":"R","fields":[{"name":"a","type":"int"},{"name":"b","type":"int"},
	{"name":"c","type":"int"},{"name":"d","type":"int"},{"name":"e","type":"string"}]}' >r.avsc
spool produce framed --value-schema r.avsc --schema-id 20 --value '{"a":0,"b":0,"c":1,"d":2,"e":"hello"}'
run spool consume framed --value-schema r.avsc
expect_err_has "both with and without Confluent's framing"
echo 'syntax = "proto3"; message Refund { int32 id = 1; }' >w.proto
echo 'syntax = "proto3"; message Order { int32 n = 1; } message Refund { int32 id = 1; }' >r.proto
spool produce refunds --value-schema w.proto:Refund --schema-id 7 --value '{"id":9}'
run spool consume refunds --value-schema r.proto:Refund
expect_err_has "another message of the file than 'Refund'"

serve_cluster "$T/served"
export SPOOL_BOOTSTRAP_SERVER="$b"
views
