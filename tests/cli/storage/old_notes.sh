#!/bin/sh
# Lines that only some resume files and offsets files have stay usable. Each folder of the archive
# has a log directory and the files of a job:
#   resend/   a load that was killed just after --resend-doubtful had noted a file to read again
#   dialect/  a --pipe load with --input csv, killed between the header and its first commit
#   unsaved/  a load that was killed in the directory, and again just after it had moved to -b
#   offsets/  an offsets file with a witness
. "$(dirname "$0")/../common.sh"
need tar zstd

tar --zstd --no-same-owner -xf "$(dirname "$script")/old_notes.tar.zst"
# job FOLDER FILE PATTERN: the file has such a line.
job() {
	cd "$T/$1"
	grep -q "$3" "$2" || fail "$1/$2 lacks '$3'"
}
stored() {
	expect_eq "$1" "$(spool consume -d log t | paste -sd' ')" "$PWD"
}

job resend state '^note resend 0'
stored '1 2 3'
spool produce -d log t in --resume state -q
stored '1 2 3 1 2 3 4 5 6'

job dialect state '^note dialect 0'
echo 3,4 >>in
spool produce -d log t in --resume state --pipe cat --input csv --batch 5 -q
stored '{"id":"1","n":"2"} {"id":"3","n":"4"}'

job offsets offsets 'spool.read='
rm -r log/t-0
seq 5 8 | spool produce -d log t
run spool consume -d log t --offsets-file offsets
expect_out '5\n6\n7\n8\n'
expect_err_has 'ahead of the log'

job unsaved state '^unsaved t 0 0'
echo 4 >>in
serve_cluster log
spool produce -b "$b" t in --resume state -q
stored '1 2 3 4'
