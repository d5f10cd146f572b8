#!/bin/sh
# The README's examples print what it shows, and it links to every manual page.
. "$(dirname "$0")/../common.sh"
# shellcheck source=examples.sh
. "$(dirname "$script")/examples.sh"
need_librdkafka

readme=$(dirname "$script")/../../../README.md
PATH=$T/bin:${readme%/*}/build/venv/bin:$PATH # has confluent_kafka
examples=0
run_examples "$readme"
[ "$examples" -ge 15 ] || fail "only $examples examples were found"

# shellcheck disable=SC2016  # the fences of Markdown
sed -n '/^```bash$/,/^```$/p' "$readme" | sed '/^```/d' >first
run env TMPDIR="$T" sh -e first
expect_ok
expect_eq '4 5 1 2 3 4 5' "$(head -n 7 out | paste -sd ' ' -)" 'the output of the first block'

# The two commands to paste.
# shellcheck disable=SC2016  # the fences of Markdown
sed -n '/^```sh$/,/^```$/p' "$readme" | sed -e '/^```/d' -e 's/ *#.*//' >commands
expect_eq 2 "$(wc -l <commands)" 'commands to paste'
expect_eq 'sh tests/ci.sh' "$(tail -n 1 commands)" 'the second command'
expect_eq 'sh tests/quickstart.sh' "$(head -n 1 commands)" 'the first command'

# Run the part of the first command that follows the build.
sed -e '1,/^sh .*build\.sh/d' -e 's|build/release/spool|spool|g' \
	"${readme%/*}/tests/quickstart.sh" >job
run sh -eu job
expect_ok
grep -v spool out >consumed
expect_file consumed '1\n2\n3\n'

[ "$(wc -l <"$readme")" -lt 150 ] || fail 'the README has 150 lines or more'
for page in "${readme%/*}"/man/*.[1-8].md; do
	grep -qF "(man/${page##*/})" "$readme" || fail "the README does not link to ${page##*/}"
done
