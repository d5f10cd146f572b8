#!/bin/sh
# With --if-exists, a missing directory is like an empty one, and is not created.
. "$(dirname "$0")/../common.sh"

like_empty() {
	spool "$@" --if-exists >want
	run spool "$@" --if-exists -d missing/log
	expect_ok
	cmp want out
	[ ! -e missing ] || fail "$* created the directory"
	run spool "$@" -d missing/log
	expect_status 3
	run spool "$@" --if-exists -d dangling/
	expect_status 3
}
ln -s nowhere dangling
for action in 'delete -y' 'alter -c retention.ms=1d' 'trim -o end -y' compact; do
	for mode in '' --dry-run '--dry-run -J'; do
		# shellcheck disable=SC2086  # lists of words
		like_empty topics $action t $mode
	done
done
like_empty topics offsets t -J
like_empty groups delete g -y

for option in --if-exists -y; do
	run spool groups export g "$option"
	expect_status 2
	expect_err_has "$option"
done

deletes_group() {
	spool consume t -g g "$@" >/dev/null
	run spool groups delete absent g --if-exists -y "$@"
	expect_ok
	expect_eq '' "$(spool groups list "$@")" groups
}
seq 3 | spool produce t
deletes_group
need_librdkafka
serve_cluster "$D"
deletes_group -d "$D"
deletes_group -b "$b"
