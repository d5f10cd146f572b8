#!/bin/sh
# ctest: slow
# The released modes say what they do to results, and following each hint gives the right ones.
# shellcheck disable=SC2016  # the commands are for another shell
# shellcheck disable=SC2016  # the commands expand them
. "$(dirname "$0")/../common.sh"
need jq
says_once() {
	expect_status 0
	expect_eq 1 "$(grep -cF -e "$1" err)" "messages with '$1'"
}

# A stream that is started again names --pipe, which has the whole total.
sum='s=0; while read -r n; do s=$((s + n)); echo $s; done'
seq 100 | spool produce numbers
run spool consume numbers -f -c 100 --stream --exec "$sum"
expect_ok # the early check of the line count is silent
run spool consume numbers -f -c 100 --stream --exec "head -n 40"
says_once 'use --pipe'
expect_eq 5050 "$(spool consume numbers --pipe "$sum" | tail -n 1)"
run spool consume numbers -g grep --to sevens --stream --exec 'grep 7'
expect_status 1
expect_err_has --pipe
spool consume numbers -g grep --to sevens --pipe 'grep 7'
expect_eq "$(seq 100 | grep 7)" "$(spool consume sevens)"

# Lost keys, with a tombstone that the remedy keeps.
printf 'a:1\nb:\n' | spool produce keyed -K: -Z
run spool consume keyed -g batch --to lost --batch 9 --exec cat
says_once 'records of -J'
run spool consume keyed -g json --to kept --batch 9 -J --exec cat
expect_ok
run spool replay keyed -c 1 --speed max --to-topic kept --exec cat
expect_ok
expect_eq 'a 1,b -1,a 1,' "$(spool consume kept -F '%k %V,')"

# Records of several lines.
printf 'E one\n  at main\nE two\n' >trace
for mode in --batch=1 --batch=9; do
	run spool produce split trace --record-start ^E "$mode" --exec cat
	says_once 'with -0'
done
for mode in --batch=1 --batch=9 --stream; do
	run spool produce "whole${mode#*=}" trace --record-start ^E -0 "$mode" --exec 'sed -z s/E/W/'
	expect_ok
	expect_eq "$(printf 'W one\n  at main|W two|')" "$(spool consume "whole${mode#*=}" -D'|')"
done

# A topic that a result names in vain.
run spool replay keyed --speed max --to-topic one -J --stream --exec "jq -c '.topic = \"two\"'"
expect_status 5
expect_err_has "names the topic 'two'"
spool consume keyed -g two --to two --to one -J --stream --exec "jq -c '.topic = \"two\"'"
expect_eq 2 "$(records two)"
spool consume keyed -J >dump
run spool produce restored dump -J --pipe cat
expect_ok

# Partitions, against those that produce and a plain copy choose.
seq 20 | sed 's/.*/k&:&/' >pairs
spool produce source pairs -K: --partitions 3 --partitioner rr
places() {
	spool consume "$1" -F '%k %p\n' | sort
}
for width in 2 3 5; do
	spool topics create "copy$width" -p "$width" -q
	spool consume source -g "copy$width" --to "copy$width"
	sed s/k/new/ pairs | spool produce "hashed$width" -K: --partitions "$width"
	for mode in '--stream --exec' '--batch 9 --exec' --pipe; do
		name=$width$(echo "$mode" | tr -dc '[:lower:]')
		spool topics create "same$name" "new$name" "moved$name" -p "$width" -q
		# shellcheck disable=SC2086  # a list of words
		set -- source -J -q $mode
		spool consume "$@" cat -g "$name" --to "same$name"
		spool replay "$@" 'sed s/:\"k/:\"new/' --speed max --to-topic "new$name"
		spool consume "$@" 'jq -c ".partition = 1"' -p 0,2 -g "m$name" --to "moved$name"
		expect_eq "$(places "copy$width")" "$(places "same$name")" "same keys, $name"
		expect_eq "$(places "hashed$width")" "$(places "new$name")" "new keys, $name"
		expect_eq 1 "$(spool consume "moved$name" -F '%p\n' | sort -u)" "changed partition, $name"
	done
done

# The filters of produce, against jq.
seq -f '{"n":%.0f}' 50 >orders
jq -c 'select(.n > 20)' orders | grep 5 >wanted
spool produce large orders --where '.n > 20' --grep 5 --resume large.state --settle 0s --after move=loaded
spool consume large | cmp - wanted
[ ! -e orders ] || fail 'the filtered file stays'
run spool produce large trace --where '.n > 20'
expect_status 5
expect_err_has "'trace' line 1"

# State without offsets, and its remedies.
count() {
	run spool consume clicks -g count -J --to counts --state memory --batch 9 --exec \
		'jq -sc --slurpfile s "$SPOOL_STATE" "{key: 7, value: (length + (\$s[0].value // 0 | tonumber))} |
			., .topic = \"memory\""'
}
seq 3 | spool produce clicks
echo 7:100 | spool produce memory -K:
count
says_once 'seeded'
says_once "state key '7'"
spool groups delete count -q
count
expect_status 4
expect_err_has reset-offsets 'was deleted'
spool reset-offsets -g count -t clicks --to-offset 3 --execute >/dev/null
echo 4 | spool produce clicks
count
spool groups delete count -q
expect_eq '103 104' "$(spool consume counts | paste -sd' ')"
spool topics delete counts -y -q
count
expect_status 4
expect_err_has 'has state' 'a new target'
spool topics delete memory -y -q
count
expect_eq 4 "$(spool consume counts)"

# A stored position against a reset, and against a topic that was created again.
load() {
	run spool consume clicks -g load --offsets-from 'echo clicks 0 2' --exec cat
}
for position in earliest latest; do
	spool reset-offsets -g load -t clicks "--to-$position" --execute >/dev/null 2>&1
	load
	says_once reset
	expect_out '3\n4\n'
done
spool topics delete clicks -y -q
seq 5 | spool produce clicks
load
expect_status 4
expect_out ''

# Without a saved position, unread input is a loss, unless head leaves it.
seq 5 | spool produce unread
for batch in '' --batch=9; do
	set -- spool consume unread ${batch:+"$batch"} --pipe 'echo x'
	run "$@" --strict
	expect_status 5
	expect_err_has 'read only' --strict
	run "$@" -q --summary
	expect_status 0
	expect_err_has 'warning: ' '"files_skipped":1'
	expect_out 'x\n'
done
run spool consume unread --strict --pipe 'head -n 0'
expect_ok
