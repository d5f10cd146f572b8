#!/bin/sh
# Usage: ccache.sh SOURCE-DIR COMPILER [ARG...]
# Compiles through ccache if it is installed. Deciding here rather than in CMake keeps the command
# lines the same, so that installing ccache does not rebuild everything.
source_dir=$1
shift
command -v ccache >/dev/null || exec "$@"
# No path of this clone is part of a cache key, so other clones get hits. The sloppiness allows
# precompiled headers.
export CCACHE_BASEDIR="$source_dir" CCACHE_NOHASHDIR=1 CCACHE_IGNOREOPTIONS='-fmacro-prefix-map=*'
export CCACHE_SLOPPINESS=pch_defines,time_macros
exec ccache "$@"
