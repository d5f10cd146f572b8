#!/bin/sh
# ctest: slow
# Jobs whose resume files, groups or offsets files are newer than a restored directory.
. "$(dirname "$0")/../common.sh"

fresh() {
	rm -rf "$D" backup state* ./*.log*
}
back_up() {
	cp -a "$D" backup
}
restore() {
	rm -rf "$D"
	cp -a backup "$D"
}
got() {
	spool consume "$@" | xargs
}
# resends N CMD..: the job refuses, then stores all of 1 to N, and after that nothing more.
resends() {
	last=$1
	shift
	run "$@"
	expect_status 4
	expect_err_has --resend-doubtful
	run "$@" --resend-doubtful
	expect_status 0
	mv err resent
	expect_eq "$(seq "$last" | xargs)" "$(spool consume t | grep -v other | sort -nu | xargs)" "$*"
	before=$(records t)
	run "$@"
	expect_ok
	expect_eq "$before" "$(records t)" "records after another run of $*"
}

for options in '' --exec=cat '--exec=cat --stream' --pipe=cat --transaction '--transaction --pipe=cat'; do
	for partitions in 1 3; do
		fresh
		# shellcheck disable=SC2086  # several words
		set -- spool produce t '*.log' --resume state --partitions "$partitions" $options
		seq 5 >a.log
		"$@"
		back_up
		seq 6 8 >>a.log
		seq 9 12 >b.log
		"$@"
		restore
		# Another writer takes the lost offsets, with the producer ID of the lost transactions.
		seq -f other%g 20 | spool produce t -p 0 --transaction
		resends 12 "$@"
	done
done

for options in --partitions=keep --partitions=hash --exec=cat --pipe=cat; do
	fresh
	rm -rf source
	set -- spool replay -d source t --to-dir "$D" --speed max --resume state "$options"
	seq 5 | spool produce -d source t --partitions 3 -p 0
	seq 6 8 | spool produce -d source t -p 1
	"$@"
	back_up
	seq 9 12 | spool produce -d source t -p 1
	"$@"
	restore
	resends 12 "$@"
	[ "$options" != --partitions=keep ] || expect_eq 12 "$(records t)" 'records of a plain copy'
done

# A file that the backup has whole is not repeated, and one that is gone is named.
fresh
set -- spool produce t '*.log' --resume state
seq 5 >a.log
"$@"
back_up
seq 6 8 >b.log
echo other >c.log
"$@"
mv b.log b.log.1
echo 9 >b.log
rm c.log
restore
resends 9 "$@"
expect_eq '1 2 3 4 5 6 7 8 9' "$(got t)"
grep -q "c.log', which is gone" resent || fail 'the missing file is not named'

# The backup lacks the topic, or one of its partitions.
fresh
spool topics create unrelated
back_up
seq 5 >a.log
"$@"
restore
resends 5 "$@"
rm -r backup
back_up
spool topics alter t --partitions 2
seq 6 8 >b.log
"$@" -p 1
restore
resends 8 "$@"

# The backup has the records of a transaction, but an abort marker in place of its commit.
fresh
seq 5 >a.log
"$@" --transaction
python3 - "$D"/t-0/*.log <<'END'
import sys
with open(sys.argv[1], "r+b") as log:
    log.seek(-78, 2)
    marker = bytearray(log.read())
    assert marker[69] == 1
    marker[69] = 0
    crc = 0xFFFFFFFF
    for byte in marker[21:]:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (crc & 1) * 0x82F63B78
    marker[17:21] = (crc ^ 0xFFFFFFFF).to_bytes(4, "big")
    log.seek(-78, 2)
    log.write(marker)
END
resends 5 "$@" --transaction

# A consumer was ahead of a restored partition, which has since grown past its offset.
for holder in --group=g --offsets-file=state; do
	fresh
	seq 3 | spool produce t
	back_up
	seq 4 6 | spool produce t
	expect_eq '1 2 3 4 5 6' "$(got t "$holder")"
	rm -r "$D/t-0"
	cp -a backup/t-0 "$D"
	seq 11 15 | spool produce t
	run spool consume t "$holder" --reset error
	expect_status 1
	run spool consume t "$holder"
	expect_err_has 'offset 6 was ahead of the log'
	expect_eq '1 2 3 11 12 13 14 15' "$(xargs <out)"
	# A restore that loses nothing is no reason to read again.
	rm -r backup
	back_up
	restore
	echo 16 | spool produce t
	run spool consume t "$holder"
	expect_ok
	expect_out '16\n'
done

# A broker tells of such a group before its clients can append.
spool consume t -g g >/dev/null
rm -r "$D/t-0"
cp -a backup/t-0 "$D"
start spool serve --listen 127.0.0.1:0 -c offset.metadata.max.bytes=5 2>served
eventually 30 grep -q "group 'g' has committed offset 9 of t-0, which ends at 8" served
# Its limit on metadata does not keep a local commit from noting a record.
run spool consume t -g new
expect_ok
# The broker replaces that witness, and adds no second one.
cat "$D"/__consumer_offsets-*/*.log | grep -aoE '(spool\.read=[^ ]{22}[0-9:]* )?spool\.read=' | sort -u >witnesses
expect_file witnesses 'spool.read=\n'

# A commit over the network has a witness too, whatever the timestamps of the new records.
D=$T/networked
seq 3 | spool produce -d "$D" t
cp -a "$D/t-0" older
seq 4 6 | spool produce -d "$D" t
serve_cluster "$D"
for group in local remote; do
	spool consume -b "$b" t -g $group >/dev/null
done
kill -9 "$server"
finish "$server" 30
echo 7 | spool produce -d "$D" t
cp -a "$D" intact
run spool consume -d intact t -g local
expect_ok
rm -r "$D/t-0"
mv older "$D/t-0"
seq 11 15 | spool produce -d "$D" t --timestamp 1h
run spool consume -d "$D" t -g local
expect_err_has 'the committed offset 6 was ahead of the log, which was restored'
expect_out '1\n2\n3\n11\n12\n13\n14\n15\n'
: >address
serve_cluster "$D" 2>served
grep -q "group 'remote' committed offset 6 of t-0, which was restored" served || fail "$(cat served)"
kill "$server"
finish "$server" 30

# A reset has a witness. Compaction may remove that, so the first writer looks at the groups.
D=$T/compacted
spool topics create -d "$D" t -c cleanup.policy=compact
seq -f 'k%.0f:old' 3 | spool produce -d "$D" t -K:
spool topics backup -d "$D" saved
seq -f 'k%.0f:old' 4 6 | spool produce -d "$D" t -K:
spool reset-offsets -d "$D" -g reset -t t --to-latest --execute >/dev/null
rm -r "$D/t-0"
cp -a saved/t-0 "$D"
seq -f 'k%.0f:new' 4 9 >new
run spool produce -d "$D" t -K: new
expect_err_has "group 'reset' has committed offset 6 of t-0, which ends at 3"
run spool consume -d "$D" t -g reset
expect_err_has 'the committed offset 6 was ahead of the log'
