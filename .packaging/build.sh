#!/bin/sh
# Builds build/release/spool with the tools and libraries that are installed. If those are not
# enough, it takes them from conda-forge, or else says what is missing.
set -eu
cd "$(dirname "$0")/.."
# shellcheck source=packages.sh
. .packaging/packages.sh
cache=build/release/CMakeCache.txt
# An installed spool loads its libraries from here, so this outlives the build and later lists.
conda_prefix=${XDG_DATA_HOME:-${HOME:-$PWD/build}/.local/share}/spool/conda-$(
	echo "$conda_tools $conda_libraries" | cksum | cut -d ' ' -f 1
)

say() {
	echo "build.sh: $*" >&2
}

# first_of COMMAND...: prints the path of the first one that is installed.
first_of() {
	for name; do
		command -v "$name" && return
	done
	return 1
}

cached() {
	[ ! -e "$cache" ] || sed -n "s/^$1:[A-Z]*=//p" "$cache"
}

# A failed run must not leave its compiler and libraries in the cache.
configure() {
	cmake --preset release -DSPOOL_REQUIRE_ALL=OFF "$@" && return
	rm -f "$cache"
	return 1
}

configure_with_system() {
	missing=
	if ! first_of cmake >/dev/null || cmake --version | grep -qE 'version ([23]|4\.[0-3])\.'; then
		missing="$missing, CMake 4.4 or later"
	fi
	[ -n "${CXX-}" ] || first_of c++ g++ clang++ >/dev/null || missing="$missing, GCC or Clang"
	first_of ninja ninja-build make >/dev/null || missing="$missing, Ninja or Make"
	first_of pkg-config pkgconf >/dev/null || missing="$missing, pkg-config"
	if [ -n "$missing" ]; then
		say "these tools are missing: ${missing#, }"
		# shellcheck disable=SC2086  # a list of words
		say "the libraries were not checked; on Debian they are:" $debian_libraries
		return 1
	fi

	generator=Ninja
	first_of ninja ninja-build >/dev/null || generator='Unix Makefiles'
	[ "$(cached CMAKE_GENERATOR)" = "$generator" ] || rm -f "$cache"
	# Warnings are errors only with the compiler and the libraries that the tests use.
	werror=OFF
	if grep -qsE '^1[23]\.' /etc/debian_version && [ -z "${CC-}${CXX-}" ] &&
		c++ -dumpversion 2>/dev/null | grep -q '^16'; then
		werror=ON
	fi
	configure -G "$generator" -DSPOOL_WERROR=$werror
}

install_from_conda() {
	# The variables are set where the commands are only functions of the user's shell.
	conda=$(first_of micromamba "${MAMBA_EXE:-mamba}" conda "${CONDA_EXE:-conda}") || {
		say 'install what is missing, or micromamba or conda to take it from conda-forge, and run this again'
		exit 1
	}
	say "installing a compiler and the libraries from conda-forge into $conda_prefix"
	rm -rf "$conda_prefix"
	# shellcheck disable=SC2086  # lists of words
	"$conda" create --yes --quiet --override-channels --channel conda-forge --prefix "$conda_prefix" \
		$conda_tools $conda_libraries
	: >"$conda_prefix/complete"
}

# Nothing of the system's is mixed in, because it may need a newer glibc than this compiler has.
configure_with_conda() {
	[ -e "$conda_prefix/complete" ] || install_from_conda
	[ "$(cached CMAKE_PREFIX_PATH)" = "$conda_prefix" ] || rm -f "$cache"
	unset CFLAGS CXXFLAGS CPPFLAGS LDFLAGS PKG_CONFIG PKG_CONFIG_PATH CMAKE_PREFIX_PATH
	export PATH="$conda_prefix/bin:$PATH" PKG_CONFIG_LIBDIR="$conda_prefix/lib/pkgconfig"
	export CC="$conda_prefix/bin/$conda_target-gcc" CXX="$conda_prefix/bin/$conda_target-g++"
	configure -DSPOOL_WERROR=OFF -DCMAKE_PREFIX_PATH="$conda_prefix" \
		-DCMAKE_IGNORE_PREFIX_PATH='/;/usr;/usr/local' -DCMAKE_INSTALL_LIBDIR=lib \
		-DCMAKE_BUILD_WITH_INSTALL_RPATH=ON -DCMAKE_INSTALL_RPATH="$conda_prefix/lib"
	say "spool loads libraries from $conda_prefix, so keep that folder"
}

cmake=cmake
if [ "$(cached CMAKE_PREFIX_PATH)" = "$conda_prefix" ] || ! configure_with_system; then
	configure_with_conda
	cmake="'$conda_prefix/bin/cmake'"
fi
jobs=$(nproc)
limit=$(cached SPOOL_JOBS_MAX)
[ "$jobs" -le "${limit:-$jobs}" ] || jobs=$limit
cmake --build build/release --target spool -j "$jobs"
echo "To install spool, run: $cmake --install '$PWD/build/release' --prefix ~/.local"
