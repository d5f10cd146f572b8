#!/bin/sh
# The formatting of every .cc and .h file. Other versions of clang-format format differently.
set -eu
. tests/lint/common.sh
need clang-format-22
salt=$(files '*.clang-format' | xargs cat | salt)
files '*.cc' '*.h' | xargs -r -n 50 | python3 tests/lint/cached.py "$salt" clang-format-22 --dry-run -Werror
