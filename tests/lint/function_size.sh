#!/bin/sh
# No C++ function of the program or of libspool has over 64 KB of code. Compile time grows faster
# than a function does, and GCC's [[gnu::flatten]] inlines to any depth.
set -eu
symbols=$(nm --print-size --radix=d "$SPOOL" "$(dirname "$SPOOL")/libspool.so" |
	awk '$3 ~ /^[tTW]$/ && $4 ~ /^_Z/ { print $2 + 0, $4 }')
if [ -z "$symbols" ]; then
	echo "$SPOOL has no symbols"
	exit 1
fi
! echo "$symbols" | awk '$1 > 65536 { print $2 " has " $1 " bytes of code" }' | c++filt --no-params | grep .
