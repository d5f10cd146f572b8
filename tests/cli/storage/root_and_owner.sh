#!/bin/sh
# Root works on the directory of somebody else, who can go on afterwards: what root made there is
# theirs. What root is told to write elsewhere stays whose it was.
. "$(dirname "$0")/../common.sh"

need_root 'becomes another user'
need setpriv
share_program
owner() {
	setpriv --reuid=65534 --regid=65533 --clear-groups "$T/bin/program" "$@"
}
owner --version >"$T/out" 2>"$T/err" || skip "cannot run as another user: $(cat "$T/err")"
chown 65534:65533 "$D"
chmod 750 "$D"

run owner topics create a
expect_ok
run spool topics create b
expect_ok
run owner topics list
expect_ok
expect_out 'a\nb\n'
echo 1 | owner produce a
echo 2 | spool produce a
echo 3 | owner produce a
echo 4 | spool produce c
echo 5 | owner produce c
run owner consume a c -g g
expect_ok
expect_out '1\n2\n3\n4\n5\n'
echo 6 | spool produce a
run spool consume a c -g g
expect_ok
expect_out '6\n'
run owner topics trim a -o 2 -y
expect_status 0
run spool topics compact a
run owner groups describe g
expect_ok
expect_eq '' "$(find "$D" ! -uid 65534 -o ! -gid 65533)" "root's"

# A server of root's.
start spool serve --listen 127.0.0.1:0 --print-address >address
server=$pid
eventually 30 grep -q BROKERS address
echo 7 | owner produce a
run owner consume a -n 1
expect_ok
expect_out '7\n'
expect_eq '' "$(find "$D" ! -uid 65534 -o ! -gid 65533)" "the server's"
kill "$server"
finish "$server" 30
run owner produce a --value 8
expect_ok

# Other files: those that are replaced keep their owner, new ones are root's.
mkdir theirs
chown 65534:65533 theirs
echo >theirs/old
chown 65532:65531 theirs/old
run spool consume a --offsets-file theirs/old
expect_status 0
run spool consume a --offsets-file theirs/new
expect_status 0
expect_eq '65532:65531 0:0' "$(stat -c %u:%g theirs/old theirs/new | xargs)" owners
# A job that root tries first is theirs.
seq 3 >theirs/in.log
for user in spool owner; do
	run "$user" produce job theirs/in.log --resume theirs/state
	expect_ok
	run "$user" consume job --exec true --joblog theirs/jobs
	expect_ok
done
# A directory that root makes in a folder of theirs is theirs.
run spool topics create a -d theirs/log
expect_ok
run owner topics create b -d theirs/log
expect_ok
# A link that the owner set leads to nothing that is given away.
ln -s "$T/secret" "$D/spool.topics.tmp"
echo >secret
run spool topics create d
expect_eq 0:0 "$(stat -c %u:%g secret)" 'owner of what a link leads to'
