#!/bin/sh
# The README's examples print what it shows when they are pasted in order into one bash. The README
# also stays short, and links to every manual page.
. "$(dirname "$0")/../common.sh"
need bash sqlite3
need_librdkafka

readme=$(dirname "$script")/../../../README.md

# A bash block is an example, and the text block after it is its output. The line that follows each
# example ties the output to its block.
awk '
	/^```/ && !open { open = 1; language = substr($0, 4); next }
	/^```/ {
		open = 0
		if (language == "bash") print "echo end of example " ++examples >"pasted"
		if (language == "text") print "end of example " examples >"shown"
		next
	}
	!open { next }
	language == "bash" { print >"pasted"; next }
	language == "text" { print >"shown"; next }
	language != "sh" { exit 1 }
' "$readme" || fail 'the README has a block that is not bash, text or sh'
expect_eq 4 "$(grep -c '^echo end of example' pasted)" 'examples'
! grep -F '<!--' "$readme" || fail 'the README hides text from its reader'
! grep -E ' (-q|--quiet|2>)' pasted || fail 'an example hides its messages'

# The reader starts in a built source tree, without spool in PATH or SPOOL_DIR. Bash reads the
# examples from stdin, so a command that reads stdin swallows the next lines, as in a terminal.
mkdir -p tree/build/release
ln -s "$SPOOL" tree/build/release/spool
# timeout starts a process group, which lets cleanup kill the broker too.
start env -C tree -u SPOOL_DIR PATH="${PATH#"$T/bin:"}" TMPDIR="$T" \
	timeout 120 bash -e -o pipefail <pasted >out 2>err
pids="$pids -$pid"
finish "$pid" 130
expect_status 0
diff shown out || fail 'the examples print something else than is shown (<)'
! grep -qv "^spool: created the SQLite file '.*/\(report\|copy\).db'$" err || fail "unexpected messages: $(cat err)"
expect_eq '1|5,2|7' "$(sqlite3 "$T"/tmp.*/copy.db 'select id, eur from sales' | paste -sd,)" 'the replica'
! kill -0 "-$pid" 2>/dev/null || fail 'the examples leave a process running'
expect_eq build "$(ls -A tree)" 'the files in the source tree'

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

[ "$(wc -l <"$readme")" -le 140 ] || fail 'the README has over 140 lines'
[ "$(wc -w <"$readme")" -le 1078 ] || fail 'the README has over 1,078 words'
for page in "${readme%/*}"/man/*.[1-8].md; do
	grep -qF "(man/${page##*/})" "$readme" || fail "the README does not link to ${page##*/}"
done
