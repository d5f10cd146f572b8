#!/bin/sh
# Jobs with each kind of state go on. In the archive, each has loaded one row of in/a.csv: file-notes
# by b430de4, and input-notes as a delivery, with version 1 of spool.commits.
. "$(dirname "$0")/../common.sh"
need tar zstd

tar --zstd --no-same-owner -xf "$(dirname "$script")/produce_old_jobs.tar.zst"
load() {
	run spool produce -d log t 'in/*.csv' --input csv --resume state --settle 0s "$@"
	expect_status 0
	expect_eq '{"id":"1","name":"ana"} {"id":"2","name":"bob"} ' "$(spool consume -d log t -D ' ')"
}

cd "$T/file-notes"
echo 2,bob >>in/a.csv
load
grep -q '^note input ' state || fail 'the notes are not converted'

# That release has read the file without --columns, so it is only moved.
cd "$T/input-notes"
echo 2,bob >>in/a.csv
load --transaction --columns id --after delete
expect_err_has "a.csv' stays"
load --transaction --after move=loaded
expect_eq a.csv "$(ls loaded)"
expect_eq 'spool commits 1 2' "$(head -n 2 log/spool.commits-* | xargs)"

# 0.10.0 took this file for UTF-16, although it has no byte order mark.
cd "$T/unmarked"
echo 2,bob | iconv -t UTF-16LE >>in/a.csv
run spool produce -d log t 'in/*.csv' --input csv --resume state --settle 0s
expect_status 4
expect_err_has '--encoding UTF-16LE'
load --encoding UTF-16LE
