#!/bin/sh
# ctest: long
# The examples of the manual pages print what the pages show.
. "$(dirname "$0")/../common.sh"
# shellcheck source=examples.sh
. "$(dirname "$script")/examples.sh"
need jq openssl restic

for page in "$(dirname "$script")"/../../../man/*.[1-8].md; do
	examples=0
	run_examples "$page"
	case ${page%.md} in
	*.1 | */spool-concepts.7 | */spool-security.7 | */spool-cluster.7)
		[ "$examples" -gt 0 ] || fail "no example in $page was run"
		;;
	*/spool-tutorial.7 | */spool-tasks.7 | */spool-troubleshooting.7 | */spool-backup.7 | */spool-programs.7)
		[ "$examples" -ge 12 ] || fail "only $examples examples in $page were run"
		;;
	*/spool-connecting.7)
		[ "$examples" -ge 12 ] || ! (need_librdkafka) || fail "only $examples examples in $page were run"
		;;
	*/spool-pipelines.7)
		[ "$examples" -ge 24 ] || fail "only $examples examples in $page were run"
		;;
	esac
done
