#!/bin/sh
# A folder that others drop files into: finished files, files that fail, and folders at any depth.
. "$(dirname "$0")/../common.sh"

got() {
	spool consume "$@" -D ' '
}
has() {
	[ "$(got "$1" 2>/dev/null)" = "$2" ]
}

# The unfinished line of an upload that was deleted is reported, and its retry stores it whole.
mkdir retried
printf 'one\ntw' >retried/a
exec 7>>retried/a
start spool produce retried 'retried/*' -f --resume retried.state --settle 50ms 2>retried.err 7>&-
eventually 30 sh -c 'spool consume retried 2>/dev/null | grep -q one'
rm retried/a
exec 7>&-
eventually 30 grep -q 'deleted before it was finished' retried.err
printf 'one\ntwo\n' >retried/a
eventually 30 sh -c 'spool consume retried | grep -q two'
expect_eq 'one two ' "$(spool consume retried -D ' ')"
kill "$pid"
finish "$pid" 30

# A file that its writer has open is not finished.
mkdir in
exec 7>in/a.txt
printf '1\n2' >&7
spool produce lines 'in/*' --complete --resume lines.state -v 2>err 7>&-
expect_err_has 'still being written'
spool produce whole 'in/*' -w --resume whole.state 2>err 7>&-
printf '5' >&7
exec 7>&-
spool produce lines 'in/*' --settle 1h --resume lines.state 2>err
expect_eq '1 ' "$(got lines)"
spool produce lines 'in/*' --complete --resume lines.state
expect_eq '1 25 ' "$(got lines)"
spool produce whole 'in/*' -w --resume whole.state
expect_eq 4 "$(spool consume whole -F %V)"

mkdir -p logs/web/old logs/.hidden
start spool produce deep 'logs/**/*.log' -f --settle 10ms --source-key
echo no >logs/.hidden/a.log
printf top >logs/a.log
eventually 30 has deep 'top '
mkdir logs/web/old/new
printf deep >logs/web/old/new/a.log
eventually 30 has deep 'top deep '
kill "$pid"
finish "$pid" 30
expect_eq 'logs/a.log logs/web/old/new/a.log ' "$(spool consume deep -F '%k ')"

# One file's error does not hold up the others, and is no success.
mkdir drop
printf 'a,"b"x\n1,2\n' >drop/1.csv
printf 'BZh11AY&SY' >drop/2.csv
printf 'a,b\n3,4\n' >drop/3.csv
for _ in 1 2; do
	run spool produce rows 'drop/*' --input csv --on-bad skip --resume rows.state
	expect_status 5
	expect_err_has 1.csv bzip2
	expect_eq '{"a":"3","b":"4"} ' "$(got rows)"
done

# After copytruncate, a writer without O_APPEND leaves a hole.
exec 7>app.log
seq 3 >&7
spool produce holed app.log --resume holed.state 7>&-
cp app.log app.log.1
: >app.log
echo 4 >&7
exec 7>&-
spool produce holed app.log --resume holed.state 2>err
spool consume holed >out
expect_out '1\n2\n3\n4\n'

# sed -i writes the new version under another name, which a follower may see first.
mkdir fixed
echo 1 >fixed/a
start spool produce fixed 'fixed/*' -f --resume fixed.state 2>err
eventually 30 has fixed '1 '
: >fixed/draft
echo other >fixed/b
eventually 30 has fixed '1 other '
freeze "$pid"
seq 2 >>fixed/draft
mv fixed/draft fixed/a
kill -CONT "$pid"
eventually 30 has fixed '1 other 2 '
cp fixed/a fixed/copy
eventually 30 has fixed '1 other 2 1 2 '
kill "$pid"
finish "$pid" 30
