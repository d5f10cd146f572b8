#!/bin/sh
# Every header compiles by itself, with $CXX. One that its own .cc includes first has done so in the
# build.
set -eu
. tests/lint/common.sh
cxx=${CXX:-g++}
export cxx
salt=$("$cxx" --version | salt)
# shellcheck disable=SC2016  # the inner shell expands
files 'lib/*.h' 'src/*.h' 'cmd/*.h' | while IFS= read -r header; do
	# libraft's header is not valid C++.
	! grep -q '^#include <raft.h>' "$header" || continue
	source=${header%.h}.cc
	if [ -f "$source" ]; then
		first=$(grep -m 1 '^#include' "$source" | sed 's/^#include "\(.*\)"$/\1/')
		case /$header in
		*/"$first") continue ;;
		esac
	fi
	printf '%s\n' "$header"
done | python3 tests/lint/cached.py "$salt" sh -c '"$cxx" -std=c++23 -fsyntax-only -Ilib -Isrc -Icmd -include "$1" -x c++ /dev/null || {
		echo "$1: does not compile by itself"
		exit 1
	}' sh
