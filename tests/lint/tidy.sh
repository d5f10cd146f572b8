#!/bin/sh
# clang-tidy with .clang-tidy over the sources and tests that are not exempt, or over the given files.
# Headers take most of the time, so the C++ files of a folder are checked as one translation unit.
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
fi | awk -v root="$PWD" '{
	unit = $0
	sub(/[^\/]*\.cc$/, "", unit)
	if (unit in line) line[unit] = line[unit] " \"--extra-arg=-include" root "/" $0 "\""
	else line[unit] = $0
} END { for (unit in line) print line[unit] }' |
	xargs -r -P2 -L1 clang-tidy-19 --quiet -p "$build" --extra-arg=-Wno-unknown-warning-option \
		--extra-arg=-Wno-deprecated-declarations \
		2>/dev/null
