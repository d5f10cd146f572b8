#!/bin/sh
# Usage: . databases.sh; reaches_databases SPOOL
# Checks that the command SPOOL can load the libraries of both databases, where neither has a
# program installed. Only those libraries can make this table and give this error.
reaches_databases() {
	reached=$(mktemp -d)
	: >"$reached/empty.db"
	chmod -R a+rwX "$reached"
	echo '{"n":7}' | "$1" -d "$reached/log" produce t
	"$1" -d "$reached/log" consume t -g lite --to-table t --db "$reached/empty.db"
	grep -qi 'create table' "$reached/empty.db"
	"$1" -d "$reached/log" consume t -g pg --to-table t --db "postgresql:///?host=$reached" 2>&1 |
		grep -q 'connection to server on socket'
}
