#!/bin/sh
# What shippers offer: --after, --skip-existing and --dead-letter; and UTF-16 logs.
. "$(dirname "$0")/../common.sh"

got() {
	spool consume "$@" -D ' '
}
has() {
	[ "$(got "$1" 2>/dev/null)" = "$2" ]
}
left() {
	find "$1" -type f | sort | tr '\n' ' '
}

# A file that was disposed of is forgotten, so an equal one loads.
mkdir in
for _ in 1 2; do
	printf 'k:1' >in/a
	spool produce moved 'in/*' --resume moved.state --settle 0s --after move=old
done
expect_eq 'k:1 k:1 ' "$(got moved)"
expect_eq 'old/a old/a.1 ' "$(left in)$(left old)"

# One that is being written stays.
printf 'k:2\n' >in/good
exec 7>in/open
echo k:3 >&7
for _ in 1 2; do
	spool produce kept 'in/*' -K: --resume kept.state --settle 0s --after delete 7>&-
	expect_eq 'in/open ' "$(left in)"
done
exec 7>&-
expect_eq '2 3 ' "$(got kept)"

run spool produce again 'in/**' --resume again.state --settle 0s --after move=in/old
expect_status 2
expect_err_has 'would be loaded again'
run spool produce again 'in/*' --resume again.state --after delete
expect_status 2

mkdir drop
start spool produce dropped 'drop/*' -f --resume dropped.state --settle 50ms --after delete
printf 1 >one
mv one drop
eventually 30 has dropped '1 '
eventually 30 rmdir drop
kill "$pid"
finish "$pid" 30

# Only the first run skips, and a table keeps its header.
mkdir tables
exec 7>tables/1.csv
printf 'a,b\n1,2\nbad\n3,' >&7
spool produce new 'tables/*' --input csv --skip-existing --resume new.state 7>&-
echo 4 >&7
exec 7>&-
printf 'a,b\n5,6\n' >tables/2.csv
spool produce new 'tables/*' --input csv --skip-existing --resume new.state
expect_eq '{"a":"3","b":"4"} {"a":"5","b":"6"} ' "$(got new)"

printf 'k:1\nbad\nk:2\nk:%020d\n' 0 >mixed
for _ in 1 2; do
	spool produce good mixed -K: --max-record-bytes 10 --dead-letter dead --resume good.state --summary 2>>summary
done
grep -q '"written":2,.*"dead_lettered":2' summary || fail "$(cat summary)"
expect_eq '1 2 ' "$(got good)"
expect_eq 'bad k:00000000 ' "$(got dead)"
spool consume dead -c 1 -F '%h\n' | grep -q 'spool.dlq.file=mixed,spool.dlq.line=2,spool.dlq.error=.*key delimiter'
printf '{"id":1}\n{"id"\n' | spool produce ids --key-from .id --dead-letter no-id --report >out 2>err
expect_out '0 0\n'
expect_eq '{"id" ' "$(got no-id)"

# Under -f, a bad record stops only its file.
mkdir logs
printf 'bad\nk:1\n' >logs/a
start spool produce others 'logs/*' -K: -f 2>err
echo k:2 >logs/b
eventually 30 has others '2 '
kill "$pid"
finish "$pid" 30

printf '\377\376h\0\351\0\n\0' >wide.log
spool produce wide wide.log
spool produce wide wide.log --resume wide.state
printf '!\0\n\0' >>wide.log
spool produce wide wide.log --resume wide.state
expect_eq "$(printf 'h\303\251 h\303\251 ! ')" "$(got wide)"

# A backup is not loaded, be it there from the start or the only file left.
mkdir edited
seq 2 | tee edited/a >edited/a~
for _ in 1 2; do
	spool produce edited 'edited/*' --resume edited.state --settle 0s --after delete -v 2>err
	expect_err_has "a~' is named like an editor's backup" "a' stays"
done
expect_eq '1 2 ' "$(got edited)"
