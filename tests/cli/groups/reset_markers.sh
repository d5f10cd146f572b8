#!/bin/sh
# A relative position that covers only transaction markers gets advice, and is applied as given.
. "$(dirname "$0")/../common.sh"

for value in a b c; do # at offsets 0, 2 and 4
	echo "$value" | spool produce t --transaction
done
moves_to() {
	want=$1
	shift
	run spool reset-offsets -g g -t t -y "$@"
	expect_eq "t,0,$want" "$(spool groups export g)"
}
check() {
	moves_to 5 --to -1 "$@"
	expect_err_has '--to covers only transaction markers'
	moves_to 1 --shift-by -4 "$@"
	expect_ok
	moves_to 2 --shift-by 1 "$@"
	expect_err_has '--shift-by covers only transaction markers'
	expect_eq 0,2,4 "$(sh -c "$(sed -n 's/^hint: .*run: //p' err)" | paste -sd,)" 'the hint'
	moves_to 1 --shift-by -1 "$@"
	expect_err_has 'only transaction markers'
	moves_to 2 --shift-by 1 -q "$@"
	expect_ok
	moves_to 3 --shift-by 1 "$@"
	expect_ok
}
check
need_librdkafka
serve_cluster "$D"
export SPOOL_DIR="$D"
check -b "$b"

spool topics trim t -o +1 -y -q
run spool topics trim t -o +1 -y
expect_err_has 'only transaction markers'
