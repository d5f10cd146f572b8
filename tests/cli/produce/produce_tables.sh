#!/bin/sh
# Tables as their writers make them: typed columns, no header, escapes, and rotations.
# ctest: sample
. "$(dirname "$0")/../common.sh"

printf 'id,price,paid,note\n007,1.50,T,1\n8,,no,\n9,x,1,\n' >in.csv
run spool produce typed in.csv --input csv --columns id:int,price:number,paid:bool --on-bad skip
expect_status 0
expect_err_has "line 4: column \"price\" has 'x', which is not a number"
run spool consume typed
expect_out '{"id":7,"price":1.50,"paid":true,"note":"1"}\n{"id":8,"price":null,"paid":false,"note":""}\n'
run spool produce typed in.csv --input csv --columns cost:int
expect_status 5
expect_err_has "'cost'" --no-header
for bad in '--columns a:float' '--columns a,a' --no-header; do
	# shellcheck disable=SC2086  # a list of arguments
	run spool produce typed in.csv --input csv $bad
	expect_status 2
done

printf 'n, ok\n 1, true \n' | spool produce padded --input csv --columns n:int,ok:bool
expect_eq '{"n":1,"ok":true}' "$(spool consume padded)"

printf '1,"a,b"\n2,c\n' | spool produce bare --input csv --no-header --columns n:int,text
expect_eq '{"n":1,"text":"a,b"} {"n":2,"text":"c"} ' "$(spool consume bare -D ' ')"

printf '%s\t%s\n' id text 1 '"Blue" songs' 2 '\N' 3 'a\tb\nc\\N\101\x42' 4 'one\
two' >dump.tsv
spool produce escaped dump.tsv --input tsv-escaped
run spool consume escaped
# shellcheck disable=SC1003  # backslashes for printf
expect_out '{"id":"1","text":"\\"Blue\\" songs"}\n{"id":"2","text":null}\n{"id":"3","text":"a\\tb\\nc\\\\NAB"}\n{"id":"4","text":"one\\ntwo"}\n'
printf '\na\n\n\\.\n' | spool produce blanks --input tsv-escaped --no-header --columns v
printf 'v\tw\n\t\n' | spool produce blanks --input tsv-escaped
run spool consume blanks
expect_out '{"v":""}\n{"v":"a"}\n{"v":""}\n{"v":"","w":""}\n'
run spool produce quoted dump.tsv --input tsv
expect_status 5
expect_err_has tsv-escaped
printf 'id\ttext\n1\t"a\n2\tb"\nTotal\t3\n' >joined.tsv
run spool produce joined joined.tsv --input tsv
expect_status 0
expect_err_has 'line 2: quotes join' 'line 4: storing this row as data'

cat >order.avsc <<'EOF'
{"type": "record", "name": "Order", "fields": [{"name": "id", "type": "long"}, {"name": "paid", "type": "boolean"},
 {"name": "zip", "type": "string"}, {"name": "coupon", "type": ["null", "int"]}]}
EOF
printf 'id,paid,zip,coupon\n7,true,012,\n8,0,,5\n' | spool produce avro --input csv --value-schema order.avsc
run spool consume avro --value-schema order.avsc
expect_out '{"id":7,"paid":true,"zip":"012","coupon":null}\n{"id":8,"paid":false,"zip":"","coupon":5}\n'

# A rotation keeps the columns, unless it has a header of its own.
load() {
	spool produce audit audit.csv --input csv --resume audit.state 2>/dev/null
}
printf 'user,action\nana,in\n' >audit.csv
load
mv audit.csv audit.csv.1
printf 'bob,out\n' >audit.csv
load
mv audit.csv audit.csv.2
printf 'user,deed\neve,in\n' >audit.csv
load
expect_eq '{"user":"ana","action":"in"} {"user":"bob","action":"out"} {"user":"eve","deed":"in"} ' \
	"$(spool consume audit -D ' ')"
