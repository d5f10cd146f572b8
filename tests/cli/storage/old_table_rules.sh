#!/bin/sh
# A run that completes an interrupted load of a table refuses the rows that this load refused.
# The jobs of the archive have loaded `rows 1 3` with the command of `load`. Their checkpoints are
# after `rows 1 1`, as a kill can leave them.
#   old1, old3  were begun by 0.9.0, with that many partitions, and have only the rows named a.
#   idle        is like old3, but its checkpoint is at the end.
#   new         is like old3, but has record-rules:3 and all rows.
. "$(dirname "$0")/../common.sh"
need tar zstd
tar --zstd --no-same-owner -xf "$(dirname "$script")/old_table_rules.tar.zst"

# rows FIRST LAST: the table's header is `id;qty;eur;`.
rows() {
	seq "$1" "$2" | sed 's/.*/b&;3.0;1;\nc&;3;1,5;\nd&;3;1;note\na&;3;1;/'
}
# load JOB IDS: afterwards the job's topic has exactly these rows.
load() {
	run spool produce "$1" "$1.csv" --input csv --columns qty:int,eur:number --key-from .id \
		--resume "$1.state" --on-bad skip
	expect_status 0
	expect_eq "$2" "$(spool consume "$1" -F '%k\n' | sort | xargs)" "rows of $1"
}

for job in old1 old3; do
	rows 4 4 >>"$job.csv"
	load "$job" 'a1 a2 a3 a4'
	expect_err_has skipped
	! grep -qw record-rules:3 "$job.state" || fail "$job has changed its rules"
	rows 5 5 >>"$job.csv"
	load "$job" 'a1 a2 a3 a4 a5 b5 c5 d5'
	grep -qw record-rules:3 "$job.state" || fail "$job has not saved its rules"
done

rows 4 4 >>idle.csv
load idle 'a1 a2 a3 a4 b4 c4 d4'

rows 4 4 >>new.csv
load new 'a1 a2 a3 a4 b1 b2 b3 b4 c1 c2 c3 c4 d1 d2 d3 d4'
