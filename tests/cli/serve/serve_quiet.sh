#!/bin/sh
# With -q the broker logs what may affect records, and no other warnings.
. "$(dirname "$0")/../common.sh"

seq 3 | spool produce t
spool serve acls create --allow-principal app --operation read --topic t >/dev/null
serve() {
	run spool serve --listen 127.0.0.1:0 --stdin-eof-exits "$@" </dev/null
	expect_status 0
}
serve
expect_err_has 'level=warn' 'not enforced'
serve -q
expect_err ''

echo junk >"$D/log-start-offset-checkpoint"
serve -q
expect_err_has 'level=warn' 'trimmed records may reappear'
