#!/bin/sh
# Checks HEAD on every supported platform, in Debian roots that it creates in DIR. Needs root,
# debootstrap, micromamba, 20 GB and several hours.
set -eu
dir=${1:?usage: tests/platforms/all.sh DIR}
root=$(dirname "$0")/root.sh

for release in bookworm trixie; do
	sh "$root" "$release" "$dir/$release" true
	cp "$(command -v micromamba)" "$dir/$release/usr/local/bin"
	sh "$root" "$release" "$dir/$release" sh -euc '
		sh .packaging/toolchain.sh
		sh tests/quickstart.sh
		CI=true sh tests/ci.sh all lint asan tsan kafka
		sh .packaging/setup.sh package
		cmake --preset package
		cmake --build build/package -j 2
		cd build/package
		cpack'
	sh "$root" "$release" "$dir/$release-package" true
	cp "$dir/$release"/spool/build/package/spool_*.deb "$dir/$release-package/spool.deb"
	sh "$root" "$release" "$dir/$release-package" sh tests/platforms/package.sh /spool.deb
done
sh "$root" trixie "$dir/trixie" sh -euc '
	sh .packaging/archive.sh
	sh tests/ci.sh archive
	python3 tests/platforms/archive.py'
sh "$root" trixie "$dir/container" mkdir -p build
cp -rT "$dir/trixie/spool/build/dist" "$dir/container/spool/build/dist"
sh "$root" trixie "$dir/container" sh tests/platforms/container.sh .
sh "$root" trixie "$dir/arm64" true
cp "$(command -v micromamba)" "$dir/arm64/usr/local/bin"
sh "$root" trixie "$dir/arm64" sh -euc 'sh .packaging/toolchain.sh; sh tests/platforms/arm64.sh'
