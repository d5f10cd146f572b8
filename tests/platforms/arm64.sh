#!/bin/sh
# Cross-builds spool for arm64 and runs the unit tests under qemu-user. It replaces native libraries
# with arm64 ones, so run it in a Debian 13 root of its own (root.sh).
set -eu
cd "$(dirname "$0")/../.."

dpkg --add-architecture arm64
apt-get update
# The libraries that setup.sh installs. Two of them are only headers, and have no architecture.
# shellcheck source=../../.packaging/packages.sh
. .packaging/packages.sh
libraries=$(echo "$debian_libraries $debian_optional" | grep -oE '[a-z0-9-]+-dev' |
	sed -E '/^lib(cli11|expected)-dev$/!s/$/:arm64/')
# shellcheck disable=SC2086  # a list of words
DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends g++-aarch64-linux-gnu \
	cmake ninja-build lowdown pkgconf:arm64 qemu-user libpcre2-8-0:arm64 $libraries

PKG_CONFIG=aarch64-linux-gnu-pkg-config cmake --preset release -B build/arm64 -DSPOOL_WERROR=ON \
	-DCMAKE_SYSTEM_NAME=Linux -DCMAKE_SYSTEM_PROCESSOR=aarch64 -DCMAKE_C_COMPILER=aarch64-linux-gnu-gcc \
	-DCMAKE_CXX_COMPILER=aarch64-linux-gnu-g++ -DCMAKE_CROSSCOMPILING_EMULATOR=qemu-aarch64 "$@"
cmake --build build/arm64 -j 2 --target spool spool_unit spool_wire_unit
for tests in spool_unit spool_wire_unit; do
	# A death test runs its argv[0] again, so that must be something this machine can execute.
	cat >"build/arm64/$tests.sh" <<-'END'
		#!/bin/sh
		exec qemu-aarch64 -0 "$0" "${0%.sh}" "$@"
	END
	chmod +x "build/arm64/$tests.sh"
	"build/arm64/$tests.sh" --gtest_brief=1
done
