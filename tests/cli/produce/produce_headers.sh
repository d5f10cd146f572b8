#!/bin/sh
# A job trusts a header that the user has confirmed, and doubts one without any of its usual names.
. "$(dirname "$0")/../common.sh"

scene=0
day=0
fresh() {
	scene=$((scene + 1))
	t=t$scene
	mkdir -p "$T/$t/in"
	cd "$T/$t"
}
load() {
	run spool produce "$t" 'in/*' --input csv --resume state --transaction --settle 0s "$@"
}
# deliver TEXT OPTION..
deliver() {
	day=$((day + 1))
	printf %b "$1" >in/$day
	shift
	load "$@"
}
drop() {
	deliver "$@" --after delete
}
# outcome STATUS RECORDS FILES
outcome() {
	expect_status "$1"
	expect_eq "$2" "$(spool consume "$t" | wc -l)" "records of $t"
	expect_eq "$3" "$(find in -type f | wc -l)" "files of $t"
}
follow_hint() {
	pasted=$(sed -n 's/^hint: .*header, run: //p' "$T/err" | head -n 1)
	[ -n "$pasted" ] || fail "no hint has a command"
	run eval "$pasted"
}

# One confirmation covers the other files that were kept, and all later ones.
for top in 'region,2025' 'Sales\nregion,eur'; do
	fresh
	drop "$top\nnorth,1\n"
	drop "$top\nnorth,2\n"
	outcome 0 2 2
	follow_hint
	drop "$top\nnorth,3\n"
	expect_ok
	outcome 0 3 0
done
fresh
deliver 'region,2025\nnorth,1\n'
expect_err_has 'looks like data'
load --skip-lines 0
deliver 'region,2025\nnorth,2\n'
expect_ok

for options in '' '--skip-lines 0' '--pipe cat' --strict '--strict --skip-lines 0'; do
	fresh
	# shellcheck disable=SC2086  # a list of words
	set -- $options
	for n in 1 2 3; do drop "id,eur\n$n,5\n" "$@"; done
	drop 'name,city\nana,rome\n' "$@"
	expect_err_has 'line 1: the header has none'
	load --after delete "$@"
	case $options in
	--strict*) outcome 5 3 1 ;;
	*) outcome 0 4 1 ;;
	esac
	follow_hint
	outcome 0 4 0
	drop 'name,city\nbob,oslo\n' "$@"
	expect_ok
	outcome 0 5 0
done

# One shared name is enough, and a job with several headers expects none.
fresh
for n in 1 2 3; do drop "id,eur\n$n,5\n"; done
drop 'usd;ID\n5;4\n' --strict
drop 'name,city\nana,rome\n' --strict
outcome 0 5 0

# Runs count, not files.
fresh
for n in 1 2 3; do printf 'id,eur\n%s,5\n' $n >in/a$n; done
drop 'id,eur\n4,5\n'
drop 'name,city\nana,rome\n' --strict
outcome 0 5 0

drop 'id,eur\n1,5\nTotal,5\n'
expect_err_has 'label of a total'
drop 'id,eur\n2,6\nTotal,6\n'
expect_ok
drop 'id,eur\n3,7\n' -v
expect_err_has "in topic '$t'; columns: 'id', 'eur'"
drop 'id,eur\n4,8\nbad\n' --on-bad skip
expect_err_has 'stays, because' '--after move=kept'

# The fixture has had three runs with the confirmed header region,2025.
fresh
t=t
spool topics create t >/dev/null
cp "${script%.sh}.state" state
drop 'region,2025\nnorth,1\n'
outcome 0 1 0
drop '<html>\n<p>Log in</p>\n' --strict
outcome 5 1 1
