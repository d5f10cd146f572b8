#!/bin/sh
# Which messages about a program survive -q, and which ones a job's later runs repeat.
# shellcheck disable=SC2016  # the commands are for another shell
. "$(dirname "$0")/../common.sh"

echo job | spool produce one
for command in 'echo "$1"' ': ${2}' 'echo "$@"' 'awk "{print $1}"' 'set -eu; : "${1-}"' \
	': "$(echo $1)"' ': `echo $1`' ": \"it's \$1\"" ': $1; set -- a' \
	"$(printf 'cat <<E\n$1\nE')"; do
	run spool consume one --exec "$command"
	expect_status 0
	expect_err_has '--exec: the shell gets no arguments' '$(cat)'
done
for command in "awk '{print \$1}'" 'echo "\$1" $$1 # $1' 'f() { { :; }; echo "$1"; }; f a' \
	'f() (echo $1); f a' 'set -- $(cat); echo $1' 'set a; echo $1' \
	": \"\$(awk '{print \$1}')\"" ": \`awk '{print \$1}'\`" "$(printf 'cat <<"E"\n$1\nE')"; do
	run spool consume one --exec "$command"
	expect_ok
done
run spool consume one --pipe 'function f { cat "$1"; }; f -'
expect_ok

seq 100000 | spool produce many
for batch in '' --batch=100000; do
	run spool consume many ${batch:+"$batch"} -q --pipe 'sed 1q'
	expect_err_has warning: 'read only'
	for command in 'head -n 1 | cat' 'set -o pipefail; head -n 1 | cat'; do
		run spool consume many ${batch:+"$batch"} --pipe "$command"
		expect_ok
	done
done

for round in 1 2; do
	echo "k:$round" | spool produce keyed -K:
	run spool consume keyed -g total --to totals --pipe 'sort | wc -l; true'
	if [ "$round" = 1 ]; then expect_err_has 'has keys'; else expect_ok; fi
	run spool consume keyed -g each --to results --batch 2 --exec cat
	if [ "$round" = 1 ]; then expect_err_has 'has keys'; else expect_ok; fi
	seq -f %01000g 6000 | spool produce large
	run spool consume large -g short --batch 10000 -j 2 --pipe 'wc -l'
	if [ "$round" = 1 ]; then expect_err_has 'to bound its memory'; else expect_ok; fi
	run spool consume keyed -g quiet --to quiet-results --batch 2 --exec cat -q
	expect_ok
done

run spool consume one --stream --exec false
expect_err_has 'spool: --stream:'
run spool consume one --run false
expect_err_has 'spool: --run:'
run spool consume one --pipe cat --batch 2 --dead-letter failed
expect_err_has 'requires -g'
