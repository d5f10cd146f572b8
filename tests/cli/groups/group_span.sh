#!/bin/sh
# ctest: slow
# Where the members of a group begin and end when that is said, in a directory and on a cluster.
. "$(dirname "$0")/../common.sh"

exported() {
	spool groups export "$1" | tr '\n' ' '
}

check() {
	seq 10 | spool produce t
	# With -f it ends where it was said, whether that is there yet or not.
	run timeout 40 spool consume t -g until -f --until 5
	expect_ok
	expect_out '1\n2\n3\n4\n5\n'
	expect_eq 't,0,5 ' "$(exported until)" 'committed'
	run timeout 40 spool consume t -g until -f --until 5
	expect_ok
	expect_out ''
	run timeout 40 spool consume t -g range -f -o 2:5
	expect_ok
	expect_out '3\n4\n5\n'
	expect_eq 't,0,5 ' "$(exported range)" 'committed'
	start timeout 40 spool consume t -g ahead -f --until 12 >shown
	eventually 30 lines shown 10
	seq 11 15 | spool produce t
	finish "$pid" 30
	expect_status 0
	seq 12 | cmp - shown || fail 'until a record that was not there'
	expect_eq 't,0,12 ' "$(exported ahead)" 'committed'

	# Two members: both end, when the group has reached all ends.
	printf '%s\n' 0 1 0 1 0 1 | spool produce two --partitions 2 --partitioner rr
	# No record has the time yet; a server takes none that is more than an hour ahead.
	time=$(date -u -d '10 minutes' +%FT%TZ)
	for at in 2 "$time"; do
		start timeout 60 spool consume two -g "g$at" -f --until "$at" -F '%p %o\n' >a
		one=$pid
		eventually 30 test -s a
		start timeout 60 spool consume two -g "g$at" -f --until "$at" -F '%p %o\n' >b
		other=$pid
		if [ "$at" != 2 ]; then
			eventually 30 sh -c "spool groups describe g$at --members --format tsv | sed 1d | cut -f 6 | tr '\n' ' ' | grep -qx '1 1 '"
			printf '%s\n' 6 7 | spool produce two --partitioner rr --timestamp "$(date -u -d '20 minutes' +%FT%TZ)"
		fi
		finish "$one" 50
		expect_status 0
		finish "$other" 50
		expect_status 0
		want='0 0\n0 1\n1 0\n1 1\n'
		[ "$at" = 2 ] || want='0 0\n0 1\n0 2\n1 0\n1 1\n1 2\n'
		sort a b >all
		expect_file all "$want"
	done
	expect_eq 'two,0,3 two,1,3 ' "$(exported "g$time")" 'committed'

	# -o stored takes a start back, in one partition alone.
	run spool consume two -g ends -o 0=:1 -o 1=:2
	expect_ok
	expect_eq 'two,0,1 two,1,2 ' "$(exported ends)" 'committed'
	run spool consume two -g stored -o 3 -o 1=stored -F '%p %o\n'
	expect_ok
	sort out >all
	expect_file all '0 3\n1 0\n1 1\n1 2\n1 3\n'
	printf 'two 0 3\ntwo 1 1\n' >offsets
	run spool consume two --offsets-file offsets -o 2 -o stored -v -F '%p %o\n'
	expect_status 0
	expect_err_has '-o stored replaces the position of an earlier -o'
	sort out >all
	expect_file all '0 3\n1 1\n1 2\n1 3\n'
	for spec in stored 1=stored; do
		run spool consume two -o "$spec"
		expect_status 2
		expect_err_has '-o stored requires -g or --offsets-file'
	done
}

check
ldconfig -p | grep -q 'librdkafka\.so\.1' || exit 0
unset SPOOL_DIR
start spool serve -d "$T/served" --listen 127.0.0.1:0 --print-address >address
server=$pid
eventually 30 grep -q BROKERS address
read -r line <address
export SPOOL_BOOTSTRAP_SERVER="${line#BROKERS=}"
check
kill "$server"
finish "$server" 20
