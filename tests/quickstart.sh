#!/bin/sh
# Installs the build dependencies, builds build/release/spool, and pipes three records into and out
# of a temporary directory.
set -eu
cd "$(dirname "$0")/.."
sh .packaging/setup.sh || echo 'quickstart.sh: apt-get failed; going on with what is installed' >&2
sh .packaging/build.sh

dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
echo '$ seq 3 | spool produce numbers'
seq 3 | build/release/spool -d "$dir" produce numbers
echo '$ spool consume numbers'
build/release/spool -d "$dir" consume numbers
echo "spool is built. To use it in this shell: export PATH=\"$PWD/build/release:\$PATH\""
