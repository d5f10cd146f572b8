#!/bin/sh
# Makes conda-forge's GCC 16, CMake 4.4 and Python 3.15 the defaults of a Debian system, whose own
# are older. The compiler uses Debian's headers and libraries. This changes /opt and /usr/local, so
# it is meant for a container or a root of tests/platforms. It needs root and micromamba.
set -eu
# shellcheck source=packages.sh
. "$(dirname "$0")/packages.sh"
top=/opt/spool-toolchain
multiarch=$arch-linux-gnu
# conda-forge's linker does not look in Debian's folders for what a shared library needs.
link_path=-Wl,-rpath-link,$top/runtime:/usr/lib/$multiarch

# install_from_conda NAME PACKAGE: each package gets a prefix of its own, so that the libraries of
# the others are not in the compiler's search path.
install_from_conda() {
	[ -d "$top/$1/conda-meta" ] || micromamba create --yes --quiet --root-prefix "$top/mamba" \
		--override-channels --channel conda-forge --prefix "$top/$1" "$2"
}
apt-get update
DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends ca-certificates libc6-dev
install_from_conda gcc "$conda_compiler"
install_from_conda cmake "$conda_cmake"
install_from_conda python python=3.15

# This file would add the compiler's own directory to every RPATH.
rm -f "$top"/gcc/lib/gcc/*/*/specs
for name in cc c++ gcc g++; do
	driver=gcc
	case $name in *++) driver=g++ ;; esac
	cat >"/usr/local/bin/$name" <<-END
		#!/bin/sh
		exec $top/gcc/bin/$conda_target-$driver --sysroot=/ -idirafter /usr/include/$multiarch \\
			-B/usr/lib/$multiarch $link_path "\$@"
	END
	chmod +x "/usr/local/bin/$name"
done
ln -sf "$top"/cmake/bin/cmake "$top"/cmake/bin/cpack "$top"/cmake/bin/ctest "$top/python/bin/python3" /usr/local/bin
# Python trusts the system's CA certificates, as Debian's does, so that pip works behind a proxy.
ln -sf /etc/ssl/certs/ca-certificates.crt "$top/python/ssl/cert.pem"

# Programs find the compiler's runtime libraries before Debian's, but not the zlib and zstd that its
# own tools use.
mkdir -p "$top/runtime"
for name in stdc++ gcc_s atomic asan tsan ubsan; do
	ln -sf "$top/gcc/lib/lib$name".so.? "$top/runtime"
done
rm -f "$top/gcc/lib/libzstd.so"
echo "$top/runtime" >/etc/ld.so.conf.d/00-spool-toolchain.conf
ldconfig
# Clang takes the same C++ library and linker. clang-tidy does not read this file, and takes
# Debian's library.
vendor=unknown
[ "$arch" != x86_64 ] || vendor=pc
mkdir -p /usr/lib/llvm-22/bin
echo --gcc-install-dir="$(dirname "$(g++ -print-libgcc-file-name)")" "$link_path" \
	>"/usr/lib/llvm-22/bin/$arch-$vendor-linux-gnu.cfg"
