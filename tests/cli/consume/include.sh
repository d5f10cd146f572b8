#!/bin/sh
# consume --include reads matching topics, and with -f new ones from their first record.
. "$(dirname "$0")/../common.sh"
need_librdkafka

# check PREFIX ENDPOINT-OPTION..
check() {
	x=$1
	shift
	run spool consume --include '(' "$@"
	expect_status 2
	for topic in "$x-a" "$x-b" "not-$x-a"; do
		printf 'old\n%s\n' "$topic" | spool produce -q "$topic" "$@"
	done
	run spool consume --include "$x-." -n 1 "$@"
	expect_out "$x-a\n$x-b\n"
	run spool consume "not-$x-a" "$x-b" --include "$x-b" -n 1 "$@"
	expect_out "not-$x-a\n$x-b\n"
	run spool consume --include "$x" "$@"
	expect_status 3
	expect_err_has 'no topic matches'

	start spool consume --include "$x-new.*" -f -o end -c 3 "$@" >"$x.plain" 2>"$x.plain.err"
	plain=$pid
	start spool consume --include "$x-new.*" -f -g "$x" --reset latest -c 3 "$@" \
		>"$x.group" 2>"$x.group.err"
	group=$pid
	eventually 30 grep -q waiting "$x.plain.err"
	eventually 30 grep -q waiting "$x.group.err"
	for n in 1 2 3; do
		[ $n -lt 3 ] || spool topics delete -y "$x-new1" "$@" >/dev/null
		echo $n | spool produce -q "$x-new$n" "$@"
		eventually 60 lines "$x.plain" $n
		eventually 60 lines "$x.group" $n
	done
	for reader in "$plain" "$group"; do
		finish "$reader" 60
		expect_status 0
	done
	expect_file "$x.plain" '1\n2\n3\n'
	expect_file "$x.group" '1\n2\n3\n'
	run spool consume --include "$x-new.*|__.*" -g "$x" "$@"
	expect_ok
	expect_out ''
}
directory=$SPOOL_DIR
check local
serve_cluster "$directory"
check served -d "$directory"
check remote -b "$b"
