#!/bin/sh
# consume -g -j runs a finished job again if the output that it has kept is damaged.
# shellcheck disable=SC2016  # the command expands its own variables
. "$(dirname "$0")/../common.sh"

# Until the file "go" exists, the first job fails once the second has finished.
job='read -r n
if [ "$n" = 1 ] && [ ! -e go ]; then
	until [ -s joblog ]; do sleep 0.02; done
	exit 127
fi
echo "$n" >>ran
echo "result $n"'

# rerun GROUP EDIT: fails once, applies sed's EDIT to the kept file, and runs the group again.
rerun() {
	rm -f go joblog
	run spool consume t -g "$1" -j 2 --joblog joblog --exec "$job"
	expect_status 1
	sed -i "$2" "$SPOOL_DIR"/spool.kept.*
	: >go
	: >ran
	run spool consume t -g "$1" -j 2 --joblog joblog --exec "$job"
	expect_status 0
	expect_out 'result 1\nresult 2\n'
}

seq 2 | spool produce t
rerun intact ''
expect_eq 1 "$(cat ran)"
rerun changed 's/result 2/result 7/'
expect_eq '1 2' "$(sort ran | paste -sd' ')"
rerun truncated '$d'
expect_eq '1 2' "$(sort ran | paste -sd' ')"
