#!/bin/sh
# Files that are used in another way than they mostly are: an input that several read after each
# other, FIFOs and symbolic links for what is kept, a topic that is named twice.
. "$(dirname "$0")/../common.sh"

# What -c leaves is there for the next, as behind head(1).
seq 5 >five
(
	spool produce t -c 2
	spool produce t -c 2
	cat
) <five >rest
expect_file rest '5\n'
run spool consume t
expect_out '1\n2\n3\n4\n'
# Nor does -T copy it. What a pipe gave cannot be given back, and is copied.
(
	spool produce copied -T -c 2
	spool produce copied -T -c 1
	cat
) <five >rest
expect_file rest '1\n2\n3\n4\n5\n'
run spool consume copied
expect_out '1\n2\n3\n'
seq 5 | spool produce copied -T -c 2 >rest
expect_file rest '1\n2\n3\n4\n5\n'

run spool consume t t -n 2
expect_ok
expect_out '3\n4\n'
run spool consume t t
expect_out '1\n2\n3\n4\n'

mkfifo fifo
run timeout 20 spool consume t --offsets-file fifo
expect_status 1
expect_err_has "'fifo'"
[ -p fifo ] || fail 'the FIFO was replaced'
run timeout 20 spool replay t --to-topic u --resume fifo
expect_status 1
expect_err_has "'fifo'"
[ -p fifo ] || fail 'the FIFO was replaced by replay'
# Who is root could lose /dev/null; a device of the same kind shows it as well.
if mknod null c 1 3 2>mknod.err && : >null; then
	run spool consume t --offsets-file null
	expect_status 1
	expect_err_has "'null' is not a regular file"
	run spool replay t --to-topic u --resume null
	expect_status 1
	[ -c null ] || fail 'the device was replaced'
fi

echo 't 0 1' >real
ln -s real link
run spool consume t --offsets-file link
expect_out '2\n3\n4\n'
expect_eq 't 0 4' "$(grep -v '^#' real)" 'offsets behind the link'
[ -L link ] || fail 'the link was replaced'

# The file behind it may be still to be made, and be behind several.
mkdir there
ln -s there/new first
ln -s ../first there/second
run spool consume t --offsets-file there/second
expect_out '1\n2\n3\n4\n'
expect_eq 't 0 4' "$(grep -v '^#' there/new)" 'offsets behind the links'
ln -s there/resume third
run spool replay t --to-topic u --speed max --resume third
expect_ok
[ -s there/resume ] || fail 'nothing behind the link of --resume'
for link in first there/second third; do
	[ -L "$link" ] || fail "the link $link was replaced"
done
ln -s missing/new fourth
run spool consume t --offsets-file fourth
expect_status 1
expect_err "spool: cannot store offsets in 'fourth': directory 'missing/' does not exist\n"

# --skip-damaged helps where a log is damaged, not where the list of topics is.
printf x >"$D/spool.topics"
run spool consume t
expect_status 6
grep -e --skip-damaged err && fail 'a hint that does not help'
exit 0
