#!/bin/sh
# Every spool.* file that the code names has a row in the table that backup, verify and repair use.
set -eu
. tests/lint/common.sh

table=lib/log/check/file_kinds.cc
# A prefix may be written without its final dash.
listed=$(sed -n 's/^ *{"spool\.\([^"]*\)".*/\1/p' "$table" |
	sed 's/\./\\./g; s/\*$/.*/; s/-\.\*$/(-.*)?/' | paste -sd'|')
# Record headers, words of commit metadata, a broker config, the C header, and intermediate files.
others='source|op|json-(null|string)|(origin|dlq)\..*|state\.group|.*=|login\.timeout\.ms|h|.*\.tmp'
if files 'cmd/*.cc' 'cmd/*.h' 'src/*.cc' 'src/*.h' 'lib/*.cc' 'lib/*.h' |
	xargs grep -HnoE '["/]spool\.[a-z][a-z0-9._-]*=?' | grep -vE ":[\"/]spool\.($listed|$others)\$"; then
	echo "add these kinds of file to $table"
	exit 1
fi
