#!/bin/sh
# Builds build/dist/spool-VERSION-linux-ARCH.tar.gz, which needs only glibc 2.28 where it runs.
# Run it on Debian 12 or 13, as any user. The compiler and the libraries come from conda-forge, and
# a few from Debian's packages; a second run reuses them and compiles what changed.
set -eu
umask 022
source=$(cd "$(dirname "$0")/.." && pwd)
work=$source/build/archive
tools=$work/tools
libs=$work/libs
jobs=${CMAKE_BUILD_PARALLEL_LEVEL:-$(nproc)}
# shellcheck source=packages.sh
. "$source/.packaging/packages.sh"
tool_packages="$conda_tools patchelf"
library_packages=$conda_archive_libraries
flags='-w -O2 -fPIC -D_FORTIFY_SOURCE=2 -fstack-protector-strong'
# conda-forge's libraries look for configuration files and plugins below their prefix. They get one
# that no user can create.
no_prefix=/nonexistent

die() {
	echo "archive.sh: $*" >&2
	exit 1
}

# conda PREFIX [OPTION...] PACKAGE...
conda() {
	CONDA_OVERRIDE_GLIBC=$conda_glibc micromamba create --yes --quiet --root-prefix "$work/mamba" \
		--override-channels --channel conda-forge --prefix "$@"
}

# shellcheck disable=SC2086  # lists of words
install_packages() {
	conda "$tools" $tool_packages
	conda "$libs" --relocate-prefix "$no_prefix" $library_packages
	sed -i "s,$no_prefix,$libs,g" "$libs"/lib/pkgconfig/*.pc
	# Each shared library slows down every start, so these are linked statically.
	rm "$libs/lib/libxxhash.so" "$libs/lib/libz.so" "$libs/lib/libzstd.so"
	# This file would add the compiler's own directory to every RPATH.
	rm -f "$tools"/lib/gcc/*/*/specs
}

# conda-forge has no libraft, and no static Snappy or RE2; the shared ones would load the C++ library
# at every start. Debian 12's libre2.a needs neither Abseil nor a newer glibc.
download_from_debian() (
	mkdir -p "$work/debian/lists/partial"
	cd "$work/debian"
	mirror="[signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] ${DEBIAN_MIRROR:-http://deb.debian.org/debian}"
	printf '%s\n' "deb $mirror bookworm main" "deb-src $mirror trixie main" >sources.list
	set -- -qq -o "Dir::Etc::SourceList=$PWD/sources.list" -o Dir::Etc::SourceParts=- \
		-o "Dir::State::Lists=$PWD/lists" -o "Dir::Cache=$PWD" -o APT::Sandbox::User=root
	apt-get "$@" update
	for package in raft snappy; do
		apt-get "$@" source --download-only --only-source "$package"
		mkdir "$package"
		tar -xf "$package"_*.orig.tar.gz -C "$package" --strip-components=1 --no-same-owner
	done
	apt-get "$@" download libre2-dev/bookworm libre2-9/bookworm
	dpkg-deb -x libre2-9_*.deb re2 # for the licence
	dpkg-deb -x libre2-dev_*.deb re2
	cp -R re2/usr/include/re2 "$libs/include"
	cp re2/usr/lib/*/libre2.a "$libs/lib"
)

build_snappy() (
	cd "$work/debian/snappy"
	cmake -B out -G Ninja --log-level=ERROR -DCMAKE_BUILD_TYPE=Release -DCMAKE_CXX_FLAGS="$flags" \
		-DSNAPPY_BUILD_TESTS=OFF -DSNAPPY_BUILD_BENCHMARKS=OFF -DCMAKE_INSTALL_PREFIX="$libs" \
		-DCMAKE_INSTALL_LIBDIR=lib
	cmake --build out --target install --parallel "$jobs"
)

# spool uses libraft's core, without its libuv backend.
build_raft() (
	cd "$work/debian/raft"
	sed s/@enable_v0@/yes/ include/raft.h.in | tee include/raft.h >"$libs/include/raft.h"
	rm src/uv*.c src/fixture.c
	# shellcheck disable=SC2086
	$CC $flags -std=c11 -D_GNU_SOURCE -DNDEBUG -DV0_ENABLED -fvisibility=hidden -c src/*.c
	"$bin-ar" rcsD "$libs/lib/libraft.a" ./*.o
	printf 'Name: raft\nDescription: Raft consensus\nVersion: %s\n' \
		"$(sed -n 's/^AC_INIT(\[raft\], *\[\([0-9.]*\)\].*/\1/p' configure.ac)" \
		>"$libs/lib/pkgconfig/raft.pc"
)

# The name of a bundled library; lib/base/shared_library.cc has the same rule. The libraries of glibc
# are the host's, and glibc loads libgcc_s by its name.
private_name() {
	case $1 in
	ld-linux* | libc.so.* | libdl.so.* | libm.so.* | libpthread.so.* | libresolv.so.* | librt.so.*) ;;
	libgcc_s.so.* | libspool-*) echo "$1" ;;
	*) echo "libspool-${1#lib}" ;;
	esac
}

needed() {
	"$bin-objdump" -p "$1" | awk '$1 == "NEEDED" { print $2 }'
}

# A process loads one library for each soname, so a program that uses libspool would get our OpenSSL
# instead of the host's, or the reverse. A symbol is taken from the first library that has it in the
# right version, so OpenSSL's versions get private names too.
make_libraries_private() {
	find "$libs/lib" "$libs/lib/sasl2" -maxdepth 1 -type f -name 'lib*.so.*' ! -name '*.py' \
		! -name 'libgcc_s.*' >"$work/libraries"
	while read -r file; do
		soname=$(patchelf --print-soname "$file")
		set -- --set-soname "$(private_name "$soname")"
		for other in $(needed "$file"); do
			[ -z "$(private_name "$other")" ] || set -- "$@" --replace-needed "$other" "$(private_name "$other")"
		done
		# A new file, because the old one is a hard link into the package cache.
		"$bin-strip" --strip-unneeded -o "$work/library" "$file"
		LC_ALL=C sed -i 's/OPENSSL\(_3\.[0-9]*\.[0-9]*\x00\)/PRIVATE\1/g' "$work/library"
		patchelf "$@" "$work/library"
		mv "$work/library" "$file"
		ln -s "$file" "${file%/*}/$2"
	done <"$work/libraries"
}

lowdown=$(command -v lowdown) || die 'lowdown was not found: install the Debian package lowdown'
bin=$tools/bin/$conda_target
unset CFLAGS CXXFLAGS CPPFLAGS PKG_CONFIG_PATH
export PATH="$tools/bin:$PATH" CC="$bin-gcc" CXX="$bin-g++" PKG_CONFIG_LIBDIR="$libs/lib/pkgconfig"
export CMAKE_PREFIX_PATH="$libs" LDFLAGS="-L$libs/lib -Wl,-rpath-link,$libs/lib,--as-needed"

if [ "$(cat "$work/packages" 2>/dev/null)" != "$tool_packages $library_packages" ]; then
	command -v apt-get >/dev/null || die 'apt-get was not found: build the archive on Debian'
	command -v micromamba >/dev/null ||
		die "micromamba was not found: install conda-forge's package manager and put it on PATH"
	rm -rf "$tools" "$libs" "$work/debian" "$work/build"
	install_packages
	download_from_debian
	build_raft
	build_snappy
	make_libraries_private
	echo "$tool_packages $library_packages" >"$work/packages"
fi

# An RPATH, unlike a RUNPATH, also applies to the libraries that loaded libraries need, and takes
# precedence over LD_LIBRARY_PATH. libspool has its own copy of the C++ library, because a program
# may have loaded the host's older one.
# shellcheck disable=SC2016  # the dynamic linker expands $ORIGIN
cmake -S "$source" --preset release -B "$work/build" --log-level=WARNING -DBUILD_TESTING=OFF \
	-DSPOOL_REQUIRE_ALL=ON -DSPOOL_WERROR=OFF -DCMAKE_INSTALL_PREFIX=/usr/local -DCMAKE_INSTALL_LIBDIR=lib \
	-DCMAKE_IGNORE_PREFIX_PATH="/;/usr;/usr/local;$tools" -DSPOOL_LOWDOWN="$lowdown" \
	-DCMAKE_CXX_FLAGS="-DSPOOL_BUNDLED -isystem $libs/include -fmacro-prefix-map=$libs/=" \
	-DCMAKE_C_FLAGS="-isystem $libs/include" \
	-DCMAKE_BUILD_WITH_INSTALL_RPATH=ON -DCMAKE_INSTALL_RPATH='$ORIGIN/../lib/spool' \
	-DCMAKE_EXE_LINKER_FLAGS="$LDFLAGS -Wl,--disable-new-dtags" \
	-DCMAKE_MODULE_LINKER_FLAGS="$LDFLAGS -Wl,--disable-new-dtags" \
	-DCMAKE_SHARED_LINKER_FLAGS="$LDFLAGS -Wl,--disable-new-dtags,-z,defs -static-libstdc++"
cmake --build "$work/build" --target spool --parallel "$jobs"

name=spool-$(sed -n 's/^CMAKE_PROJECT_VERSION:STATIC=//p' "$work/build/CMakeCache.txt")-linux-$arch
top=$work/stage/$name
bundled=$top/lib/spool
licenses=$top/share/doc/spool/licenses
rm -rf "$work/stage"
DESTDIR=$work/stage cmake --install "$work/build" --strip >/dev/null
mv "$work/stage/usr/local" "$top"
mkdir -p "$bundled/sasl2" "$licenses"

# notices DIRECTORY-NAME FILE...: copies those of the files that exist.
notices() {
	to=$licenses/$1
	shift
	mkdir -p "$to"
	for notice in "$@"; do
		[ ! -e "$notice" ] || cp -RL "$notice" "$to"
	done
	[ -n "$(ls "$to")" ] || die "found no licence for ${to##*/}"
}

# package_notices FILE: the licence of the conda-forge package that installed $libs/FILE.
package_notices() {
	record=$(grep -lF "\"$1\"" "$libs"/conda-meta/*.json) || die "no package has $1"
	files=$(sed -n 's/^ *"extracted_package_dir": "\(.*\)",$/\1/p' "$record")
	notices "$(basename "$record" .json)" "$files"/info/licenses/* "$files"/share/licenses/*/* \
		"$files"/share/doc/*/LICEN*
}

# bundle FILE: copies $libs/lib/FILE, with its licence and the libraries that it needs.
bundle() (
	[ ! -e "$bundled/$1" ] || exit 0
	cp -L "$libs/lib/$1" "$bundled/$1"
	[ "$1" != libgcc_s.so.1 ] || "$bin-strip" --strip-unneeded "$bundled/$1"
	package_notices "$(realpath --relative-to "$libs" "$libs/lib/$1")"
	bundle_needed "$bundled/$1"
)

bundle_needed() {
	for other in $(needed "$1"); do
		case $(private_name "$other") in
		'') ;;
		"$other") bundle "$other" ;;
		*) die "$1 needs $other, which is not the archive's" ;;
		esac
	done
}

bundle_needed "$top/bin/spool"
bundle_needed "$top/lib/libspool.so"
# The module also brings simdjson, which the program loads on first use.
bundle_needed "$work/build/src/format/schema/proto/libspool_protobuf.so"
# SQLite's package has no licence file. Its notice is at the top of its header.
sqlite=$licenses/$(basename "$libs"/conda-meta/libsqlite-*.json .json)
mkdir "$sqlite"
head -n 10 "$libs/include/sqlite3.h" >"$sqlite/NOTICE"
for library in librdkafka.so.1 libssl.so.3 libcurl.so.4 libexpat.so.1 libpcre2-8.so.0 libpq.so.5 \
	libsqlite3.so.0; do
	bundle "$(private_name "$library")"
done
bundle sasl2/libgssapiv2.so
# What is compiled in or linked statically.
for header in CLI/CLI.hpp fmt/format.h xxhash.h zlib.h zstd.h; do
	package_notices "include/$header"
done
notices raft "$work/debian/raft/LICENSE"
notices re2 "$work/debian/re2/usr/share/doc/libre2-dev/copyright"
notices snappy "$work/debian/snappy/COPYING"
# The notices of libraft, libgcc and libstdc++ refer to these.
notices gnu /usr/share/common-licenses/GPL-3 /usr/share/common-licenses/LGPL-3
cp "$source/.packaging/licenses.txt" "$licenses/README"

chmod -R u=rwX,go=rX "$top"
mkdir -p "$source/build/dist"
rm -f "$source"/build/dist/spool-*.tar.gz
tar -C "$work/stage" --sort=name --owner=0 --group=0 --numeric-owner -I 'gzip -9n' \
	-cf "$source/build/dist/$name.tar.gz" "$name"
echo "$source/build/dist/$name.tar.gz"
