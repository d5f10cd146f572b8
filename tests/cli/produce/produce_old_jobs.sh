#!/bin/sh
# Jobs with each kind of state go on. In the archive, each has loaded one row of in/a.csv: file-notes
# by b430de4, and input-notes as a delivery, with version 1 of spool.commits.
. "$(dirname "$0")/../common.sh"
need tar zstd

tar --zstd --no-same-owner -xf "$(dirname "$script")/produce_old_jobs.tar.zst"
load() {
	run spool produce -d log t 'in/*.csv' --input csv --resume state --settle 0s --after delete "$@"
	expect_status 0
	expect_eq '{"id":"1","name":"ana"} {"id":"2","name":"bob"} ' "$(spool consume -d log t -D ' ')"
}

cd "$T/file-notes"
echo 2,bob >>in/a.csv
load
expect_err_has 'stays, because an older release'
grep -q '^note input ' state || fail 'the notes are not converted'
load
[ -e in/a.csv ] || fail 'a file is deleted without proof'

cd "$T/input-notes"
echo 2,bob >>in/a.csv
load --transaction
[ ! -e in/a.csv ] || fail 'the proof was lost'
expect_eq 'spool commits 1 2' "$(head -n 2 log/spool.commits-* | xargs)"
