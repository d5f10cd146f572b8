#!/bin/sh
# The files that the first release with --pipe and topics backup wrote stay usable. The archive has
#   held/    a --pipe load, killed while it stored version 2 of state.results in several parts
#   csv/     a finished --pipe load with --input csv
#   copies/  a source, and a backup and a verbatim copy from when its transaction was still open.
#            The commit of group g has a witness.
. "$(dirname "$0")/../common.sh"
need tar zstd

tar --zstd --no-same-owner -xf "$(dirname "$script")/old_jobs_and_copies.tar.zst"
stored() {
	expect_eq "$2" "$(spool consume -d "$1" t | paste -sd' ')" "$1"
}

# The rest is stored without the command.
cd "$T/held"
grep -q '^mark @results' state || fail 'the load is not between two parts'
run spool produce -d log t in --resume state --pipe false
expect_status 0
expect_eq 900000 "$(spool consume -d log t | wc -l)" results

cd "$T/csv"
echo 3,4 >>in
spool produce -d log t in --resume state --pipe cat --input csv -q
stored log '{"id":"1","n":"2"} {"id":"3","n":"4"}'

# The markers that the copies were given make way for the source's commit.
cd "$T/copies"
for copy in backup verbatim; do
	stored $copy '1 2 after'
done
spool topics backup -d source backup
spool replay -d source t --verbatim --groups g --to-dir verbatim
for copy in backup verbatim; do
	stored $copy '1 2 open after'
done

# The witness shows that the group has read other records at these offsets.
rm -r source/t-0
seq 5 9 | spool produce -d source t
run spool consume -d source t -g g
expect_out '5\n6\n7\n8\n9\n'
expect_err_has 'ahead of the log'
