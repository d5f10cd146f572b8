#!/bin/sh
# The README's first command on several systems, whose tools are stand-ins that log their arguments.
source=$(cd "$(dirname "$0")/.." && pwd)
# shellcheck source=cli/common.sh
. "$source/tests/cli/common.sh"

mkdir -p clone/tests basics
cp -R "$source/.packaging" clone
cp "$source/tests/quickstart.sh" clone/tests
for tool in awk cat cksum cut dirname env grep ln mkdir mktemp nproc rm sed seq sh uname; do
	ln -s "$(command -v "$tool")" basics
done
cat >stand-in <<'END'
#!/bin/sh
echo "${0##*/} $*" >>"$T/calls"
case "${0##*/} $*" in
'id -u') echo "${USER_ID:-1000}" ;;
'sudo tee '*) cat >>"$T/calls" && : >"$T/tools/backports" ;;
'sudo rm '*) ;;
'sudo '*) [ -z "$NO_SUDO" ] && "$@" ;;
'dpkg-query '*) [ -n "$INSTALLED" ] && echo installed 0.22.1-1 ;;
'apt-get indextargets '*) echo "${RELEASE:-Ubuntu noble} main file:/mirror /dev/null:1" ;;
'apt-get install '*) [ -z "$APT_FAILS" ] ;;
'apt-cache policy '*)
	shift
	[ ! -e "$T/tools/backports" ] || RAFT=$BACKPORT
	for package; do
		case " $LACKS " in *" $package "*) continue ;; esac
		printf '%s:\n  Installed: (none)\n  Candidate: %s\n' "$package" "${RAFT:-0.22.1-1}"
	done
	;;
'cmake --version') echo "cmake version ${CMAKE:-4.4.0}" ;;
'cmake --preset '*) case $0 in "$T"/tools/*) [ -z "$NO_LIBRARY" ] ;; esac ;;
'cmake --build '*) mkdir -p build/release && ln -sf "$SPOOL" build/release/spool ;;
'micromamba create '* | 'conda create '*)
	until [ "$1" = --prefix ]; do shift; done
	mkdir -p "$2/bin" && ln -s "$T/stand-in" "$2/bin/cmake" && [ -z "$CONDA_FAILS" ]
	;;
esac
END
chmod +x stand-in

# quickstart STATUS TOOLS [VARIABLE=VALUE...]
quickstart() {
	wanted=$1
	rm -rf tools clone/build
	mkdir tools
	: >calls
	for tool in id $2; do
		ln -s "$T/stand-in" "tools/$tool"
	done
	shift 2
	run env -i PATH="$T/tools:$T/basics" HOME="$HOME" T="$T" TMPDIR="$T" SPOOL="$SPOOL" "$@" \
		sh clone/tests/quickstart.sh
	expect_status "$wanted"
	[ "$wanted" -ne 0 ] || has out '^3$'
}
has() {
	grep -qE -e "$2" "$1" || fail "no '$2' in $1: $(cat "$1")"
}
lacks() {
	! grep -E -e "$2" "$1" || fail "'$2' is in $1"
}
apt='apt-get apt-cache dpkg-query sudo'
build='cmake g++ ninja pkg-config'

# Debian 13, as root.
quickstart 0 "$apt $build micromamba" USER_ID=0
has calls '^apt-get install .* libgtest-dev .*libraft-dev'
lacks calls '^(sudo|micromamba)'
quickstart 0 "$apt $build" INSTALLED=1
lacks calls '^(sudo|apt)'

# Debian 12 takes libraft from its backports, and keeps them only if that helps.
quickstart 0 "$apt $build" RELEASE='Debian bookworm' RAFT=0.15.0-1 BACKPORT=0.22.1-1~bpo12+1
has calls '^deb file:/mirror bookworm-backports main'
has calls '^apt-get install .*libraft-dev'
lacks calls '^sudo rm'
quickstart 0 "$apt $build" RELEASE='Debian bookworm' RAFT=0.15.0-1 BACKPORT=0.15.0-1
has calls '^sudo rm .*libraft-backports'

# Another distribution with apt.
quickstart 0 "$apt $build" RAFT=0.22.10-1 LACKS='libgtest-dev lowdown'
for package in libgtest-dev lowdown libraft-dev; do
	has err "no usable $package"
	lacks calls "^apt-get install .*$package"
done
has calls '^apt-get install .*libfmt-dev'
has calls '^cmake --preset .*WERROR=OFF'
lacks calls backports
quickstart 0 "$apt $build" APT_FAILS=1
has err 'apt-get failed'

# Without root, or without apt.
quickstart 0 "$apt $build" NO_SUDO=1
lacks calls '^apt-get'
quickstart 0 'cmake clang++ make pkgconf conda'
has calls '^cmake --preset .*Unix Makefiles'
lacks calls '^conda'
quickstart 1 'cmake make' CMAKE=4.3.9
has err 'missing: CMake 4.4 or later, GCC or Clang, pkg-config$'
has err libfmt-dev
quickstart 1 "$build" NO_LIBRARY=1
has err 'micromamba or conda'

# conda-forge's packages are installed again only if that failed.
quickstart 1 conda CONDA_FAILS=1
has calls '^conda create .*conda-forge'
quickstart 0 "$build micromamba" NO_LIBRARY=1
has calls '^micromamba create .*gxx.*librdkafka'
has out "$HOME/.*/bin/cmake' --install"
quickstart 0 micromamba
lacks calls '^micromamba'
