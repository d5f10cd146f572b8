#!/bin/sh
# Usage: release.sh [--check] TAG|--rehearse
# Builds and tests the archive, and adds the Debian package and checksums, for this machine's
# architecture, in build/dist. Needs Debian, micromamba, and root or sudo for missing packages. With
# --check, it only tests that TAG names the version of this source tree. --rehearse takes any tree.
set -eu
umask 022
cd "$(dirname "$0")/.."

refuse() {
	echo "release.sh: $*" >&2
	exit 2
}

check_only=false
if [ "${1-}" = --check ]; then
	check_only=true
	shift
fi
[ $# -eq 1 ] || refuse 'usage: release.sh [--check] TAG|--rehearse'
version=$(sed -n 's/^project(spool VERSION \([0-9.]*\) .*/\1/p' CMakeLists.txt)
if [ "$1" != --rehearse ]; then
	[ "$1" = "v$version" ] || refuse "the tag is '$1', but the version in CMakeLists.txt needs 'v$version'"
	section=$(sh .packaging/changelog.sh first)
	case $section in
	*unreleased) refuse 'the first section of CHANGELOG.md is still unreleased' ;;
	"$version "*) ;;
	*) refuse "the first section of CHANGELOG.md is not for version $version" ;;
	esac
fi
[ "$check_only" = false ] || exit 0

sh .packaging/setup.sh package
rm -rf build/dist build/package/spool_*.deb
sh .packaging/archive.sh
sh tests/ci.sh archive
cmake --preset package
cmake --build build/package --target spool --parallel "${CMAKE_BUILD_PARALLEL_LEVEL:-$(nproc)}"
(cd build/package && cpack)
cp build/package/spool_*.deb build/dist

cd build/dist
name=spool-$version-linux-$(uname -m)
sha256sum "$name.tar.gz" "spool_${version}_"*.deb >"$name.sha256"
cat "$name.sha256"
