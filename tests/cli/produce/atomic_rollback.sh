#!/bin/sh
# A bad atomic file leaves nothing behind, and --after move takes the good ones.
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
# outcome STATUS RECORDS FILES
outcome() {
	expect_status "$1"
	expect_eq "$2" "$(spool consume "$t" | wc -l)" "records of $t"
	expect_eq "$3" "$(ls -A in)" "files of $t"
}

scenes() {
	# Bad files between good ones leave nothing behind, whatever reads them.
	for program in '' '--pipe cat' '--exec cat' '--stream --exec cat' '--batch 2 --pipe cat'; do
		fresh
		for n in 1 3 5; do
			printf 'k:%sa\nk:%sb\nk:%sc\nbad\n' $n $n $n >in/$n
			echo k:$((n + 1)) >in/$((n + 1))
		done
		# shellcheck disable=SC2086  # a list of words
		set -- -K: -H h=v --after move=loaded --summary $program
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
printf 'id,n\n1,a\n2\n' >in/a
load --input csv --on-bad skip
printf 'id,n\n1,a\n2,b\n' >in/a
load --input csv --on-bad skip
expect_err_has warning repeated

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
