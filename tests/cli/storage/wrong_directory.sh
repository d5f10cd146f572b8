#!/bin/sh
# A directory that holds other things is no healthy one without topics: that is said with status 3, and
# the right one is named where it is near.
. "$(dirname "$0")/../common.sh"

mkdir -p etc/dbus-1 etc/polkit-1
: >etc/dbus-1/session.conf
none="spool: 'etc' is not a log directory: it contains files that neither spool nor Kafka wrote\n"
for call in 'topics list' 'topics ls' 'topics describe' 'topics verify' 'topics repair' \
	'topics describe --cluster' 'groups list' 'groups describe'; do
	# shellcheck disable=SC2086  # words
	run spool -d etc $call
	expect_status 3
	expect_out ''
	expect_err "$none"
done
run spool consume dbus -d etc
expect_status 3
expect_err "spool: topic 'dbus' does not exist: '${none#*\'}"

# One level too high, and one too low.
seq 3 | spool produce numbers -d data/log
run spool consume numbers -d data
expect_status 3
expect_err "spool: topic 'numbers' does not exist: 'data' is not a log directory; 'data/log' is one\n"
run spool topics list -d data/log/numbers-0
expect_status 3
expect_err_has "a partition directory" "hint: use 'data/log'"

# What Kafka wrote, whole or in part; and a new directory, also one on a disk of its own.
cp -R "$SPOOL_GOLDEN_DIR/data" kafka
run spool topics list -d kafka
expect_ok
mkdir part
cp -R kafka/segments-0 part
run spool topics list -d part
expect_ok
expect_out 'segments\n'
mkdir -p new/lost+found
run spool topics list -d new
expect_ok
expect_out ''
