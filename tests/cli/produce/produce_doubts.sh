#!/bin/sh
# With --after or --strict a delivery is judged before its commit, and each hint's command works.
# ctest: sample slow
. "$(dirname "$0")/../common.sh"

scene=0
fresh() {
	scene=$((scene + 1))
	t=t$scene
	mkdir -p "$T/$t/in"
	cd "$T/$t"
}
load() {
	run spool produce "$t" 'in/*' --resume state --transaction --settle 0s "$@"
}
drop() {
	load --input csv --after delete "$@"
}
# outcome STATUS RECORDS FILES
outcome() {
	expect_status "$1"
	expect_eq "$2" "$(spool consume "$t" | wc -l)" "records of $t"
	expect_eq "$3" "$(ls -A in)" "files of $t"
}
follow_hint() {
	pasted=$(sed -n "s/^hint: .*$1.*run: //p" "$T/err")
	[ -n "$pasted" ] || fail "no hint has '$1'"
	run eval "$pasted"
}

scenes() {
	fresh
	printf 'name\n\303\251\n\351\n' >in/a
	printf 'name\nJos\303\251\n' >"in/b's [1]"
	drop --encoding WINDOWS-1252 --source-header --run cat
	outcome 5 2 "b's [1]"
	follow_hint 'if it is UTF-8'
	outcome 0 3 ''
	expect_eq "$(printf '{"name":"Jos\303\251"}')" "$(spool consume "$t" -n 1)"

	# A run without the two options confirms a refused file, and no other.
	fresh
	printf 'name\na\201\n' >in/a
	load --encoding WINDOWS-1252 --strict
	outcome 5 0 a
	follow_hint 'as it is'
	expect_err_has warning
	outcome 0 2 a
	printf 'b\201\n' >in/b
	load --encoding WINDOWS-1252
	load --encoding WINDOWS-1252 --after delete
	outcome 0 3 b
	echo clean >>in/b
	load --encoding WINDOWS-1252 --strict
	outcome 0 4 b

	for title in 'Sales,March\n\n' 'Sales,2026-03-31\n' 'Umsatz,Nord\n' 'Report,March\nRegion,North\n'; do
		fresh
		printf '%bid,eur\n1,5\n' "$title" >in/a
		drop --pipe cat --resume piped.state
		outcome 5 0 a
		drop
		outcome 5 0 a
		follow_hint 'is the header'
		outcome 0 1 ''
	done
	printf 'Sales,April\nID,EUR\n2,5\n' >in/a
	drop
	outcome 5 1 a
	printf 'id,eur\n3,5\n4,5\n' >in/b
	drop --skip-lines 1
	outcome 5 2 b
	echo id,eur >in/c
	drop
	expect_ok
	outcome 0 4 ''
	echo ana,login >in/d
	drop
	outcome 0 4 d

	for text in 'Report,March\nname,city\nana,rome\n' 'Report,North\nwer,wann\nana,2026-03-01T10:00:00Z\n'; do
		fresh
		printf %b "$text" >in/a
		drop
		outcome 5 0 a
		follow_hint 'is the header'
		outcome 0 1 ''
	done
	fresh
	printf 'name,score\nana,absent\nbob,5\n' >in/a
	printf 'region,March\nnorth,n/a\nsouth,5\n' >in/b
	printf 'who,room\nana,attic\nbob,5\ncy,hall\n' >in/c
	drop
	expect_ok
	outcome 0 7 ''

	# Only the deletion of its own records keeps a file once the limit is raised.
	for trimmed in 2 3; do
		fresh
		spool topics create "$t" -c retention.bytes=12000 >/dev/null
		seq 2 | spool produce "$t"
		seq 1000 >in/a
		load --after delete -z zstd
		outcome 0 1002 a
		follow_hint 'so that it can leave'
		spool topics trim "$t" -o $trimmed --yes >/dev/null
		load --after delete
		outcome 0 $((1002 - trimmed)) "$([ $trimmed = 2 ] || echo a)"
	done

	# A guess that is probably right only keeps the file, until it is confirmed.
	for text in 'country,2024,2025\nFR,n/a,none\nDE,1,2\n' 'Sales\nid,eur\n1,5\n2,5\n' \
		'stadt,einwohner\nBonn,unbekannt\nUlm,5\n' 'name,city\r\r\nana,rome\r\r\nbob,oslo\r\r\n'; do
		fresh
		printf %b "$text" >in/a
		drop --strict
		outcome 0 2 a
		follow_hint 'is its header'
		outcome 0 2 ''
	done

	fresh
	spool topics create "$t" -c retention.ms=604800000 >/dev/null
	printf 'day\n2020-01-01\n' >in/a
	drop --timestamp-from .day --exec cat --resume exec.state
	outcome 5 0 a
	printf 'day\n2020-01-01\n%s\n' "$(date +%F)" >in/b
	drop --timestamp-from .day
	outcome 5 2 "$(printf 'a\nb')"
	follow_hint 'next run'
	drop --timestamp-from .day
	outcome 0 3 ''

	fresh
	printf 'id,eur\n1,500\n2,5\n' >in/a
	drop --where '.eur < 100'
	outcome 0 0 a
	drop --where '.eur < 100' --columns eur:int
	outcome 0 1 ''
	printf 'id,eur\n3,500\n4,5\n' >in/b
	drop --where '.id == 3 or .eur < 100' --columns id:int
	outcome 0 2 b

	# Bad files between good ones leave nothing behind, whatever reads them.
	for program in '' '--pipe cat' '--exec cat' '--stream --exec cat' '--batch 2 --pipe cat'; do
		fresh
		for n in 1 3 5; do
			printf 'k:%sa\nk:%sb\nk:%sc\nbad\n' $n $n $n >in/$n
			echo k:$((n + 1)) >in/$((n + 1))
		done
		# shellcheck disable=SC2086  # a list of words
		set -- -K: -H h=v --after delete --summary $program
		load "$@"
		expect_err_has '"written":3'
		outcome 5 3 "$(seq 1 2 5)"
		sed -i '$d' in/*
		load "$@"
		outcome 0 12 ''
		expect_eq '2 4 6 1a 1b 1c 3a 3b 3c 5a 5b 5c ' "$(spool consume "$t" -D ' ')"
	done
}
scenes

fresh
printf 'Title\nname,city\nana,rome\n' >in/a
drop --pipe cat
outcome 0 1 a
follow_hint 'is its header'
outcome 0 1 ''
printf 'name,city\nbob,oslo\ncy,bern\n' >in/a
drop --pipe cat --skip-lines 1
outcome 5 1 a
follow_hint 'is the header'
outcome 0 3 ''
echo name,city >in/a
echo di,graz >in/b
drop --pipe cat
outcome 0 3 b

fresh
printf 'A8,cy\nA9,di\n' >in/a
drop
expect_err_has --no-header
outcome 0 1 a

fresh
printf 'id,n\n1,a\n2\n' >in/a
drop --on-bad skip
printf 'id,n\n1,a\n2,b\n' >in/a
drop --on-bad skip
expect_err_has warning repeated

fresh
printf 'id,n,a b\n1,a,x\n2,b,x\n' >in/a
drop --where '.nn == "a"'
outcome 0 0 a
drop --where '(.n | . == "a") and ."a b" == "x" and .["a b"] != ""'
outcome 0 1 ''

fresh
spool topics create "$t" -c retention.bytes=30000 >/dev/null
seq 1000 | tee in/a in/b >in/c
load --after delete -z zstd
outcome 0 3000 a
follow_hint 'so that it can leave'
load --after delete
outcome 0 3000 ''

# The fixture has stored rows under the header id,eur, and has refused a file that is gone.
fresh
t=t
spool topics create t >/dev/null
cp "${script%.sh}.state" state
echo id,eur >in/a
echo ana,login >in/b
drop --encoding latin1
outcome 0 0 b

# A longer retention does not bring back a deleted record.
fresh
spool topics create "$t" -c retention.ms=604800000 >/dev/null
printf 'day\n2020-01-01\n%s\n' "$(date +%F)" >in/a
drop --timestamp-from .day
spool topics trim "$t" -o 1 --yes >/dev/null
spool topics alter "$t" -c retention.ms=-1 >/dev/null
drop --timestamp-from .day
outcome 0 1 a

fresh
seq 100000 >in/a
load --after delete --config-topic retention.bytes=100000
expect_err_has retention.bytes
expect_eq a "$(ls in)"

fresh
long=$(printf %0255d 7)
for n in 1 2; do
	echo $n >"in/$long"
	load --after move=loaded
	outcome 0 $n ''
done
expect_eq "$(seq 2)" "$(cat "loaded/$long" loaded/*.1)"

{ echo name && head -c 17000000 /dev/zero | tr '\0' x; } >wide
run spool produce "$t" wide --input csv
expect_err_has 'line 2: the row exceeds'

serve_cluster "$T/served"
unset SPOOL_DIR
export SPOOL_BOOTSTRAP_SERVER="$b"
scenes

# A follower learns of a new limit.
fresh
echo 1 >in/a
start spool produce "$t" 'in/*' -f --resume state --transaction --settle 0s --after delete 2>said
eventually 30 test ! -e in/a
spool topics alter "$t" -c retention.bytes=12000 >/dev/null
keeps_one() {
	[ -e in/b ] || { seq 2000 >b && mv b in; }
	grep -q 'stays.*retention.bytes' said
}
eventually 30 keeps_one
kill "$pid"
finish "$pid" 30
