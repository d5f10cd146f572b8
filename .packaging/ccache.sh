#!/bin/sh
# Usage: ccache.sh SOURCE-DIR CMAKE-COMPILER-ID COMPILER [ARG...]
# Compiles through ccache if it is installed. Deciding here rather than in CMake keeps the command
# lines the same, so that installing ccache does not rebuild everything.
source_dir=$1 compiler_id=$2
shift 2
command -v ccache >/dev/null || exec "$@"
# No path of this clone is part of a cache key, so other clones get hits. The sloppiness allows
# precompiled headers.
export CCACHE_BASEDIR="$source_dir" CCACHE_NOHASHDIR=1 CCACHE_IGNOREOPTIONS='-fmacro-prefix-map=*'
export CCACHE_SLOPPINESS=pch_defines,time_macros
# ccache guesses the compiler from its file name, which a wrapper script hides. For an unknown
# compiler, a precompiled header depends on the times of its files, so no new clone would get a hit.
[ "$compiler_id" != GNU ] || export CCACHE_COMPILERTYPE=gcc

# GCC recognizes a `#pragma once` file in a precompiled header by the checksum of its text. So such a
# header is never found by its preprocessed text, which is the same after a change to a comment.
case " $* " in
*" -x c++-header "*)
	export CCACHE_DEPEND=1 CCACHE_NAMESPACE=precompiled
	previous=
	for word; do
		[ "$previous" != -o ] || output=$word
		[ "$previous" != -MF ] || dependencies=$word
		previous=$word
	done
	# The last result would be part of the key, so a new clone would never get this one.
	rm -f "$output"
	;;
esac

# Clang's precompiled headers contain the paths of their clone. So they are cached for that clone
# alone, and the files that use one depend on a checksum of its text instead.
export CCACHE_PCH_EXTSUM=1
case " $* " in
*" -emit-pch "*) ;;
*)
	# ccache makes other paths relative, but not the one after `-Xclang -include -Xclang`.
	for word; do
		shift
		case $word in "$PWD"/*/cmake_pch.hxx) word=${word#"$PWD"/} ;; esac
		set -- "$@" "$word"
	done
	exec ccache "$@"
	;;
esac
unset CCACHE_BASEDIR CCACHE_IGNOREOPTIONS
ccache "$@" || exit
# The generated files in the build folder only list the headers.
tr ' ' '\n' <"$dependencies" | grep '^/' | grep -v '/cmake_pch\.' | xargs cat | sha256sum >"$output.sum"
