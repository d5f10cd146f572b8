#!/bin/sh
# The one check of a table's header, which depends only on the file and the command.
. "$(dirname "$0")/../common.sh"

# load TEXT OPTION..
load() {
	printf %b "$1" >table
	shift
	run spool produce t table --input csv --report=%v "$@"
}

for cell in 17 -1.5 1e9 '"1,250.00"' "\$5" 12% 2026-03-04 2026-03 04.03.2026 3/4/26 04-Mar-2026 \
	2026-03-04T10:00:05Z '2026-03-04 10:00:05.123+01' 10:00 '"7"' ' 8'; do
	load "name,$cell\nana,1\n"
	expect_status 5
	expect_err_has 'line 1' --no-header '--skip-lines 0'
	expect_out ''
done
load '2024,name\n1,ana\n'
expect_status 5
for cell in 2024 q1 0-14 2023-24 1st e5 May; do
	load "name,$cell\nana,1\n"
	expect_ok
done
for options in '--skip-lines 0' '--columns name' '--skip-lines 0 --pipe cat'; do
	# shellcheck disable=SC2086  # a list of words
	load 'name,17\nana,1\n' $options
	expect_ok
	expect_out '{"name":"ana","17":"1"}\n'
done
load 'ana,rome\nbob,oslo\n' --columns name
expect_status 5
expect_err_has 'the header lacks'

# Only names in quotes, and those that --columns spells so, keep their blanks.
load ' a , b," c"\n1, 2,3\n'
expect_out '{"a":"1","b":" 2"," c":"3"}\n'
load 'a, b\n1,2\n' --columns ' b:int'
expect_out '{"a":"1"," b":2}\n'
printf 'a \t b\n1\t2\n' | spool produce t --input tsv-escaped --columns ' b' --report=%v >out
expect_out '{"a":"1"," b":"2"}\n'

# The first row is read by the general reader, and the others by the fast one.
padding=$(printf '9;9\\n%.0s' $(seq 30))
for rows in '1;1.250\n' "1;2\n1;1.250\n$padding" "1;2\n1; -12.345\n$padding"; do
	load "id;x\n$rows" --columns x:number
	expect_status 5
	expect_err_has 'may mean'
done
load "id;x\n1;0.125\n1;1.25\n1;1250.125\n$padding" --columns x:number
expect_ok

# A rotated log's successor has the same columns, whatever they are called.
printf 'name,17\nana,1\n' >log.csv
spool produce log log.csv --input csv --resume log.state --skip-lines 0
mv log.csv log.csv.1
printf 'name,17\nbob,2\n' >log.csv
spool produce log log.csv --input csv --resume log.state
expect_eq '1 2 ' "$(spool consume log -F '%v{."17"} ')"

mkdir in
deliver() {
	printf %b "$2" >"in/$1"
	run spool produce t 'in/*' --input csv --resume state --transaction --settle 0s --after move=loaded
}
# The fixture has had three runs with the header region,2025, by a release that remembered headers.
spool topics delete t --yes >/dev/null
spool topics create t >/dev/null
cp "${script%.sh}.state" state
deliver a 'name,city\nana,rome\n'
expect_ok
deliver b 'id,eur\n1,5\nTotal,5\n'
expect_err_has 'label of a total'
deliver c 'id,eur\n2,6\nTotal,6\n'
expect_ok
expect_eq '' "$(ls in)"
