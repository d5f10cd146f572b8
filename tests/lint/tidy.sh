#!/bin/sh
# clang-tidy with .clang-tidy over the sources and tests that are not exempt, or over the given files.
# Each as it is compiled alone, which the presets that tests run in don't.
set -eu
. tests/lint/common.sh
need clang-tidy-19
build=$(mktemp -d)
trap 'rm -rf "$build"' EXIT
cmake -S . -B "$build" -DCMAKE_BUILD_TYPE=Release -DCMAKE_EXPORT_COMPILE_COMMANDS=ON >/dev/null
# The compile commands are GCC's; clang lacks some of its warnings, and calls what libstdc++ uses itself
# deprecated.
# What it finds is on stdout; its count of what it does not show, on stderr, is only kept when it fails.
if [ $# -eq 0 ]; then
	new_files '*.cc' '*.c'
else
	printf '%s\n' "$@"
fi |
	xargs -r -P2 -n1 clang-tidy-19 --quiet -p "$build" --extra-arg=-Wno-unknown-warning-option \
		--extra-arg=-Wno-deprecated-declarations \
		2>/dev/null
