#!/bin/sh
# Shell scripts and completions: what their own shell and shellcheck say.
set -eu
. tests/lint/common.sh
need shellcheck
status=0
check() {
	"$@" || status=1
}
list=$({
	files '*.sh'
	files | { LC_ALL=C xargs -r grep -HnI -m 1 -E '^#!(/bin/sh|/bin/bash|/usr/bin/env bash)' || true; } |
		sed -n 's/:1:#!.*//p'
} | grep -v '^completions/' | sort -u)
# The salt covers the files that scripts source.
salt=$({
	shellcheck --version
	files '*/common.sh' '*/examples.sh' .shellcheckrc | xargs cat
} | salt)
# shellcheck disable=SC2016  # the inner shell expands them
echo "$list" | python3 tests/lint/cached.py "$salt" sh -c '
	shell=sh
	case $(head -n 1 "$1") in
	*bash*) shell=bash ;;
	esac
	"$shell" -n "$1" && shellcheck -x -P SCRIPTDIR -s "$shell" "$1"' sh || status=1
for name in $(files 'completions/*'); do
	case $name in
	*.bash)
		check bash -n "$name"
		check shellcheck -s bash "$name"
		;;
	*.fish)
		if command -v fish >/dev/null; then
			check fish -n "$name"
		fi
		;;
	*/_*)
		if command -v zsh >/dev/null; then
			check zsh -n "$name"
		fi
		;;
	esac
done
exit "$status"
