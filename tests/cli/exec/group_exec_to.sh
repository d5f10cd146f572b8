#!/bin/sh
# consume --exec CMD --to TOPIC: what CMD prints and how far it has read count together.
# ctest: sample
. "$(dirname "$0")/../common.sh"

committed() {
	spool groups export "$1" | sed -n 's/^t,0,//p'
}
seq 1 5 | spool produce t
run spool consume t -g g --exec 'sed s/^/x/' --to out
expect_ok
expect_out ''
run spool consume out
expect_ok
expect_out 'x1\nx2\nx3\nx4\nx5\n'
expect_eq 5 "$(committed g)" committed
run spool consume t -g g --exec cat --to out
expect_ok
expect_eq 5 "$(records out)" records

# The third one fails after it has printed something: of that nothing is there, and it comes again.
cat >work <<'SH'
read -r n
echo "$n a"
[ "$n" != 3 ] || [ -e mended ] || exit 42
echo "$n b"
SH
run spool consume t -g bad --exec 'sh work' --to twice
expect_status 1
expect_err_has 'status 42'
run spool consume twice
expect_out '1 a\n1 b\n2 a\n2 b\n'
expect_eq 2 "$(committed bad)" committed
touch mended
run spool consume t -g bad --exec 'sh work' --to twice
expect_ok
run spool consume twice
expect_out '1 a\n1 b\n2 a\n2 b\n3 a\n3 b\n4 a\n4 b\n5 a\n5 b\n'

# Several at a time; a command that prints nothing has read all the same.
run spool consume t -g batch --batch 2 --exec 'paste -s -d +' --to sums
expect_ok
run spool consume sums
expect_out '1+2\n3+4\n5\n'
run spool consume t -g quiet --exec true --to quiet
expect_status 0
expect_err_has 'printed nothing'
expect_eq 5 "$(committed quiet)" committed
expect_eq 0 "$(records quiet)" records

# Keys, headers and times go through as JSON, keys also behind their delimiter.
spool produce k -K: -H h=1 --timestamp 2026-01-02T03:04:05Z --value v -k key 2>/dev/null ||
	spool produce k -k key -H h=1 --timestamp 2026-01-02T03:04:05Z --value v
run spool consume k -g k -J --exec cat --to copy
expect_ok
run spool consume copy -F '%k %v %h %d\n'
expect_out 'key v h=1 1767323045000\n'
run spool consume k -g k2 -K: --exec cat --to copy2
expect_ok
run spool consume copy2 -F '%k=%v\n'
expect_out 'key=v\n'

# Where the command of one partition fails, what is stored of another's says nothing of it.
printf 'a\nb\n' | spool produce two -p 0 --partitions 2
printf 'c\nd\n' | spool produce two -p 1
# shellcheck disable=SC2016  # for the command
run timeout 60 spool consume two -f -g two --batch 10 --to beside \
	--exec 'x=$(cat)
	case $x in a*) until [ -e started ]; do sleep 0.02; done; touch failed; exit 1 ;; esac
	touch started; until [ -e failed ]; do sleep 0.02; done; sleep 0.1; echo "$x"'
expect_status 1
expect_err_has 'spool: --exec: the command exited with status 1; two-0 is not committed from offset 0'
expect_eq 'two,0,0 two,1,2' "$(spool groups export two | paste -s -d ' ')" committed
run spool consume beside
expect_out 'c\nd\n'

run spool consume t --exec cat --to out
expect_status 2
run spool consume t -g g --to out -J
expect_status 2
