#!/bin/sh
# Cross-builds spool for arm64 and runs the unit tests under qemu-user. It replaces native libraries
# with arm64 ones, so run it in a Debian 13 root of its own (root.sh), after toolchain.sh. Debian's
# cross GCC is too old, so it only supplies the linker and the C++ library for Clang.
set -eu
cd "$(dirname "$0")/../.."

dpkg --add-architecture arm64
apt-get update
# The libraries that setup.sh installs. CLI11 is only headers, and has no architecture.
# shellcheck source=../../.packaging/packages.sh
. .packaging/packages.sh
libraries=$(echo "$debian_libraries $debian_optional" | grep -oE '[a-z0-9-]+-dev' |
	sed -E '/^libcli11-dev$/!s/$/:arm64/')
# shellcheck disable=SC2086  # a list of words
DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends g++-aarch64-linux-gnu \
	clang-22 ninja-build lowdown pkgconf:arm64 qemu-user libpcre2-8-0:arm64 $libraries

PKG_CONFIG=aarch64-linux-gnu-pkg-config cmake --preset release -B build/arm64 -DSPOOL_WERROR=ON \
	-DCMAKE_SYSTEM_NAME=Linux -DCMAKE_SYSTEM_PROCESSOR=aarch64 -DCMAKE_C_COMPILER=clang-22 \
	-DCMAKE_CXX_COMPILER=clang++-22 -DCMAKE_C_COMPILER_TARGET=aarch64-linux-gnu \
	-DCMAKE_CXX_COMPILER_TARGET=aarch64-linux-gnu -DCMAKE_CROSSCOMPILING_EMULATOR=qemu-aarch64 "$@"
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
