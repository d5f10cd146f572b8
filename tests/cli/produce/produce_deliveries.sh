#!/bin/sh
# --resume --transaction: each finished file is stored whole or not at all.
# ctest: slow sample
. "$(dirname "$0")/../common.sh"

got() {
	spool consume "$1" -D ' ' 2>/dev/null || true
}
has() {
	[ "$(got "$1")" = "$2" ]
}
# deliver TOPIC OPTION..: from the folder of that name.
deliver() {
	topic=$1
	shift
	run spool produce "$topic" "$topic/*.txt" --resume "$topic.state" --transaction "$@"
}

scenes() {
	mkdir "$T/$1"
	cd "$T/$1"

	# A bad file holds up no other, leaves nothing behind, and loads once it is corrected.
	mkdir mixed
	printf 'k:1\nk:2' >mixed/a.txt
	{ seq -f k:%.0f 100000 && echo bad; } >mixed/b.txt
	echo k:5 >mixed/c.txt
	for _ in 1 2; do
		deliver mixed -K: --settle 0s --after move=loaded
		expect_status 5
		expect_err_has 'line 100001' "nothing of '$PWD/mixed/b.txt' is stored"
		expect_eq '1 2 5 ' "$(got mixed)"
		expect_eq mixed/b.txt "$(echo mixed/*)"
	done
	printf 'k:3\nk:4\n' >mixed/b.txt
	deliver mixed -K: --settle 0s --after move=loaded
	expect_status 0
	expect_err_has 'unless that was a correction' # nearly all of its lines are gone
	expect_eq '1 2 5 3 4 ' "$(got mixed)"
	expect_eq 'loaded/a.txt loaded/b.txt loaded/c.txt' "$(echo loaded/*)"

	# Nothing is read of a file that is open for writing.
	mkdir open
	exec 7>open/a.txt
	echo 1 >&7
	deliver open -v 7>&-
	expect_status 0
	expect_err_has 'is not loaded yet'
	expect_eq '' "$(got open)"
	echo 2 >&7
	exec 7>&-
	deliver open
	expect_eq '1 2 ' "$(got open)"
	echo 3 >>open/a.txt
	deliver open
	expect_eq '1 2 3 ' "$(got open)"

	# A program's failure rejects one file.
	mkdir piped
	printf 'a\nb\n' >piped/1.txt
	printf 'c\nbad\n' >piped/2.txt
	printf 'd\n' >piped/3.txt
	deliver piped --batch 1 --exec 'grep -v bad'
	expect_status 1
	expect_err_has 2.txt
	expect_eq 'a b d ' "$(got piped)"

	# The dead letters of a rejected file are neither stored nor counted. The files a and c have a
	# record without a key, one that is too large for the topic, and a wrong checksum at their end.
	mkdir letters
	spool topics create letters -c max.message.bytes=1000
	{ echo keyless && echo "k:$(noise 3000 | base64 -w0)" && seq -f k:%.0f 100000; } | gzip >whole.gz
	{ head -c -8 whole.gz && printf 12345678; } | tee letters/a.txt >letters/c.txt
	printf 'k:1\nbad\n' >letters/b.txt
	deliver letters -K: --settle 0s --dead-letter dead --summary
	expect_status 5
	expect_err_has "a.txt' line 1" '"read":2,"written":1,' '"dead_lettered":1,' '"files_skipped":2'
	expect_eq '1 ' "$(got letters)"
	expect_eq 'bad ' "$(got dead)"

	mkdir followed
	start spool produce followed 'followed/*.txt' -K: -f --resume followed.state --transaction \
		--settle 50ms --after delete 2>follower.err
	printf 'k:1\nbad\n' >followed/a.txt
	eventually 30 grep -q 'nothing of' follower.err
	echo k:3 >followed/b.txt
	eventually 30 has followed '3 '
	printf 'k:1\nk:2\n' >corrected
	mv corrected followed/a.txt
	eventually 30 has followed '3 1 2 '
	eventually 30 rmdir followed
	kill "$pid"
	finish "$pid" 30
}

scenes directory

# A state file that is older than the topic is refused.
cp open.state outdated
echo 4 >>open/a.txt
deliver open
cp outdated open.state
deliver open
expect_status 4
expect_eq '1 2 3 4 ' "$(got open)"

for conflict in '-c 1' --at-least-once; do
	# shellcheck disable=SC2086  # a list of words
	deliver open $conflict
	expect_status 2
done
run spool produce open open/a.txt -f --transaction
expect_status 2

cd "$T"
serve_cluster "$T/served"
SPOOL_DIR=$T/served
export SPOOL_DIR
scenes through-broker
unset SPOOL_DIR
export SPOOL_BOOTSTRAP_SERVER="$b"
for topic in mixed open piped letters dead followed; do
	spool topics delete "$topic" --yes >/dev/null
done
scenes cluster
