#!/bin/sh
# ctest: slow
# A job notices a restore, and only one that has lost its records, after other writers have taken
# their offsets and compaction or retention has removed those too.
. "$(dirname "$0")/../common.sh"
need_librdkafka
reserve_port

stop_broker() {
	kill "$server"
	finish "$server" 30
	rm -f address
}
# job ARG...: through a broker if $served.
job() {
	if "$served"; then
		serve_cluster "$D"
		set -- "$@" -b "$b"
	else
		set -- "$@" -d "$D"
	fi
	run spool "$@" -q
	result=$status
	! "$served" || stop_broker
	status=$result
}
load() {
	job produce t in -K: --resume state "$@"
}
deliver() {
	echo "$1:$1" >>in
}
fresh() {
	rm -rf "$D" backup copy state* in
	spool topics create -d "$D" t -c cleanup.policy=compact,delete -c retention.ms=-1
	deliver 1
}
# Without checkpoints, as older releases made it.
back_up() {
	rm -rf backup "$D"/spool.job-*
	spool topics backup -q -d "$D" backup
}
restore() {
	spool topics delete -d "$D" t -y -q
	spool topics restore -d "$D" backup >/dev/null 2>&1
}
copy_back() {
	rm -r "$D"
	cp -a backup "$D"
}
# Then the disk is lost too.
restore_twice() {
	if "$served"; then restore; else copy_back; fi
	compact
	back_up
	rm -r "$D"
	spool topics restore -d "$D" backup >/dev/null 2>&1
}
compact() {
	for _ in 1 2; do seq -f 1:%g 9 | spool produce -d "$D" t -K: -q; done
	spool topics compact -d "$D" t -q
}
trim() {
	compact
	spool topics trim -d "$D" t -o "$(spool consume -d "$D" t -n 1 -F %o)" -y -q >/dev/null
}
has_lost_key() {
	spool consume -d "$D" t -F '%k\n' -q | grep -qx 2
}
expect_noticed() {
	expect_status 4
	expect_err_has 'has lost records' 'was restored from a backup' --resend-doubtful
}

for served in false true; do
	for way in 'restore compact --lines' 'restore trim --transaction' 'copy_back compact --transaction' \
		'restore_twice compact --lines'; do
		# shellcheck disable=SC2086  # a list of words
		set -- $way
		fresh
		load "$3"
		back_up
		deliver 2
		load "$3"
		"$1"
		"$2"
		load "$3"
		expect_noticed
		load "$3" --resend-doubtful
		expect_status 0
		has_lost_key || fail "$way: not sent again"
		deliver 1
		load "$3"
		trim
		load "$3"
		expect_ok
	done

	# The backup has everything.
	fresh
	load
	back_up
	restore
	for _ in 1 2; do
		trim
		deliver 1
		load
		expect_ok
	done
done

# A running load.
for served in false true; do
	fresh
	load
	back_up
	deliver 2
	! "$served" || serve_cluster "$D"
	where=-d$D
	! "$served" || where=-b$b
	start spool produce t in -K: --resume state -f "$where" 2>said
	running=$pid
	eventually 30 grep -q '^count 2$' state
	eventually 30 idle "$running"
	if "$served"; then stop_broker; else freeze "$running"; fi
	restore
	compact
	! "$served" || serve_cluster "$D"
	kill -CONT "$running"
	deliver 3
	finish "$running" 60
	mv said err
	expect_noticed
	! "$served" || stop_broker
done

# The source of a replay.
forward() {
	job replay t --to-dir copy --speed max --resume state.replay "$@"
}
for served in true false; do
	fresh
	load
	back_up
	deliver 1
	deliver 1
	load
	forward
	restore
	echo 2:2 | spool produce -d "$D" t -K: -q
	compact
	forward
	expect_noticed
	forward --resend-doubtful
	spool consume -d copy t -F '%k\n' | grep -qx 2 || fail 'not copied'
	compact
	forward
	expect_ok
done

# A forwarder that has outlasted a harmless restore is not stopped by it later.
serve_cluster "$D"
start spool replay t -b "$b" --to-dir copy --resume state.replay -f 2>said
running=$pid
has_copied() {
	[ "$(spool consume -d copy t -n 1)" = "$1" ]
}
has_seen_both() {
	grep -q 'restore:.*restore:' state.replay
}
echo 1:before | spool produce -b "$b" t -K: -q
eventually 30 has_copied before
stop_broker
back_up
restore
serve_cluster "$D"
echo 1:after | spool produce -b "$b" t -K: -q
eventually 60 has_copied after
eventually 30 has_seen_both
kill "$running"
finish "$running" 30
stop_broker
compact
forward
expect_ok

# The same backup is copied back twice.
fresh
load
back_up
copy_back
deliver 2
load
copy_back
compact
load
expect_noticed

# Version 1 of the note.
fresh
deliver 1
load
trim
cp "${script%.sh}.restored" "$D/spool.restored"
load
expect_noticed
