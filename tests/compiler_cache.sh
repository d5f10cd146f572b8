#!/bin/sh
# A precompiled header from the compiler cache is used again only for the same text. After a change
# to a comment, the old one would make GCC read a `#pragma once` header twice.
set -eu
launcher=$(cd "$(dirname "$0")/.." && pwd)/.packaging/ccache.sh
command -v ccache >/dev/null || exit 77
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"
export CCACHE_DIR="$work/cache"
echo '#include "shape.h"' | tee cmake_pch.hxx >main.cc
: >empty.cc

for comment in one two one; do
	printf '#pragma once\n// %s\nstruct Shape {};\n' $comment >shape.h
	touch -d '1 minute ago' ./*.h* ./*.cc # ccache does not trust files of the current second.
	sh "$launcher" "$work" GNU "$CXX" -fpch-preprocess -x c++-header -include "$work/cmake_pch.hxx" \
		-MD -MF pch.d -o cmake_pch.hxx.gch -c empty.cc
	"$CXX" -Werror=invalid-pch -include cmake_pch.hxx -c main.cc
done
