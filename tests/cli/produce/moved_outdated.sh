#!/bin/sh
# The resume file of a directory moves to a broker, and later transactions cannot be ruled out.
. "$(dirname "$0")/../common.sh"
need_librdkafka

# loads TOPIC OPTION: two runs in the directory. TOPIC.old is the file that the first one left.
loads() {
	spool topics create "$1" -d "$D" -c retention.ms=-1
	seq 3 >"$1.log"
	spool produce "$1" "$1.log" -d "$D" --resume "$1.state" "$2"
	cp "$1.state" "$1.old"
	seq 4 6 >>"$1.log"
	spool produce "$1" "$1.log" -d "$D" --resume "$1.state" --transaction
}
loads healthy --lines
loads plain --lines
loads trimmed --transaction
for topic in trimmed healthy; do spool topics trim $topic -o end -y -q; done
serve_cluster "$D"
run spool produce healthy healthy.log -b "$b" --resume healthy.state
expect_ok
warned=
for topic in plain trimmed; do
	cp $topic.old $topic.state
	run spool produce $topic $topic.log -b "$b" --resume $topic.state
	expect_status 0
	warned="$warned$(grep -c 'stored a second time' err || :) "
done
expect_eq '1 1 ' "$warned"
spool produce lost healthy.log -d "$D" --resume lost.state -q
cp lost.state lost.old
echo 7 >>healthy.log
spool produce lost healthy.log -b "$b" --resume lost.state
kill "$server"
finish "$server" 30

# The directory has no replica of the transaction log.
rm -r "$D"/__transaction_state-* lost.state
run spool produce lost healthy.log -d "$D" --resume lost.old
expect_err_has 'stored a second time'
