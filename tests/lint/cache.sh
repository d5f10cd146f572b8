#!/bin/sh
# cached.py skips a linter only after it has passed on the same input.
set -eu
cached=$PWD/tests/lint/cached.py
XDG_CACHE_HOME=$(mktemp -d)
export XDG_CACHE_HOME
trap 'rm -rf "$XDG_CACHE_HOME"' EXIT
cd "$XDG_CACHE_HOME"
mkdir lib
echo '#include "outer.h"' >main.cc
echo '#include "inner.h"' >lib/outer.h

# expect SALT TEXT-OF-INNER-HEADER OUTPUT
expect() {
	echo "$2" >lib/inner.h
	got=$(echo main.cc | python3 "$cached" "$1" sh -c 'printf ran; grep -q good lib/inner.h' sh || echo ', failed')
	[ "$got" = "$3" ] || {
		echo "cached.py with salt $1 and a $2 header: '$got' instead of '$3'"
		exit 1
	}
}
expect 1 good ran
expect 1 good ''
expect 2 good ran
expect 2 bad 'ran, failed'
expect 2 bad 'ran, failed'

# A failure neither hides the other files nor is hidden by them.
status=0
printf '%s\n' lib/inner.h main.cc lib/outer.h | python3 "$cached" 3 grep include >found || status=$?
[ "$status $(wc -l <found)" = '1 2' ] || {
	echo "cached.py with one bad file of three: status $status, and it printed '$(cat found)'"
	exit 1
}
