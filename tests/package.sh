#!/bin/sh
# What is installed from the build in the working directory, file by file: by `cmake --install`, and
# as a Debian package, which is looked into, unpacked and installed; the program and its manual
# work from there. Only in continuous integration, as root, the package goes into the system itself.
set -eu
if [ -z "${CI-}" ]; then
	for tool in cpack dpkg-deb dpkg-shlibdeps file; do
		command -v "$tool" >/dev/null || {
			echo "SKIP: $tool is not installed"
			exit 77
		}
	done
fi
source=$(cd "$(dirname "$0")/.." && pwd)
out=$(mktemp -d)
installed=
cleanup() {
	code=$?
	if [ -n "$installed" ]; then
		apt-get purge -y spool >"$out/purge" 2>&1 || {
			cat "$out/purge"
			code=1
		}
	fi
	rm -rf "$out"
	exit "$code"
}
trap cleanup EXIT
fail() {
	echo "FAIL: $*"
	exit 1
}
# quietly CMD..: shows what it says only when it fails.
quietly() {
	"$@" >"$out/said" 2>&1 || {
		cat "$out/said"
		fail "$*"
	}
}
same() {
	diff "$1" "$2" || fail "$3 has more (>) or less (<) than it should"
}
cached() {
	sed -n "s/^$1:[A-Z]*=//p" CMakeCache.txt
}
type=$(cached CMAKE_BUILD_TYPE | tr '[:upper:]' '[:lower:]')
version=$(./spool --version)
# wanted ZSH-DIRECTORY SUFFIX-OF-PAGES: a line a file, below the prefix.
wanted() {
	echo bin/spool
	echo share/bash-completion/completions/spool
	echo share/doc/spool/copyright
	echo share/fish/vendor_completions.d/spool.fish
	echo "share/zsh/$1/_spool"
	echo lib/systemd/system/spool.service
	echo lib/sysusers.d/spool.conf
	echo include/spool/spool.h
	for name in libspool.so libspool.so.0 "libspool.so.${version#spool }" pkgconfig/spool.pc \
		cmake/spool/spool-config.cmake "cmake/spool/spool-config-$type.cmake" \
		cmake/spool/spool-config-version.cmake; do
		echo "$(cached CMAKE_INSTALL_LIBDIR)/$name"
	done
	for page in "$source"/man/*.[13578].md; do
		page=$(basename "$page" .md)
		echo "share/man/man${page##*.}/$page$2"
	done
	while read -r link _; do
		echo "share/man/man${link##*.}/$link$2"
	done <"$source/.packaging/manual/links.txt"
}

# From the build, anywhere.
(umask 022 && quietly cmake --install . --prefix "$out/local")
wanted site-functions '' | sort >"$out/want"
(cd "$out/local" && find . -type f -o -type l) | sed 's,^\./,,' | sort >"$out/has"
same "$out/want" "$out/has" 'cmake --install'
[ -z "$(find "$out/local" -mindepth 1 ! -path '*/bin/spool' -type f ! -perm 644)" ] || fail 'modes of files'
cmp "$source/LICENSE" "$out/local/share/doc/spool/copyright"
[ "$("$out/local/bin/spool" --version)" = "$version" ] || fail 'the program of cmake --install'

# Without what finds the libraries there is no package.
cmake=$(command -v cmake)
if PATH=$out/none "$cmake" -P "$source/src/cmake/deb.cmake" >"$out/said" 2>&1; then
	fail 'a package without dpkg-shlibdeps'
fi
grep -q 'install the packages dpkg-dev and file' "$out/said" || fail "it does not say what is missing: $(cat "$out/said")"

# The package: files, owners and modes, which the umask of its maker is not to change.
(umask 077 && quietly cpack -B "$out")
deb=$(echo "$out"/spool_*.deb)
{
	wanted vendor-completions .gz
	echo share/doc/spool/changelog.gz
	echo share/doc/spool/copyright.re2
} | sed 's,^,./usr/,' | sort >"$out/want"
dpkg-deb -c "$deb" >"$out/list"
awk '$1 !~ /^d/ { print $6 }' "$out/list" | sort >"$out/has"
same "$out/want" "$out/has" 'the package'
awk '
	$1 ~ /^d/ { want = "drwxr-xr-x" }
	$1 !~ /^d/ { want = $6 ~ /\/bin\// ? "-rwxr-xr-x" : "-rw-r--r--" }
	$1 ~ /^l/ { want = "lrwxrwxrwx" }
	$1 != want || $2 != "root/root" { print; bad = 1 }
	END { exit bad }' "$out/list" || fail 'owner or mode in the package'

# What it says of itself.
dpkg-deb -I "$deb" >"$out/info"
field() {
	dpkg-deb -f "$deb" "$1"
}
[ "spool $(field Version)" = "$version" ] || fail "version $(field Version) in the package"
[ "$(field Package)" = spool ] || fail "the package is called $(field Package)"
[ "$(field Architecture)" = "$(dpkg --print-architecture)" ] || fail 'architecture'
for library in libc6 libfmt libsimdjson libstdc++ libzstd; do
	field Depends | grep -qF "$library" || fail "the package does not depend on $library"
done
[ "$(field Description | wc -l)" -gt 2 ] || fail 'the package is not described'

# Its files.
mkdir "$out/x"
dpkg-deb -x "$deb" "$out/x"
share=$out/x/usr/share
for page in "$source"/man/*.[13578].md; do
	page=$(basename "$page" .md)
	gzip -dc "$share/man/man${page##*.}/$page.gz" | cmp - "man/man${page##*.}/$page"
done
[ "$(dpkg-parsechangelog -l "$share/doc/spool/changelog.gz" -S Version)" = "$(field Version)" ] ||
	fail "the newest release in CHANGELOG.md is not $(field Version)"
grep -q 'common-licenses/Apache-2.0' "$share/doc/spool/copyright" || fail 'no licence'
head -n 3 "$source/LICENSE" | grep -q 'Apache License' || fail '.packaging/copyright is of another licence'
cmp "$source/completions/spool.bash" "$share/bash-completion/completions/spool"
cmp "$source/completions/_spool" "$share/zsh/vendor-completions/_spool"
cmp "$source/completions/spool.fish" "$share/fish/vendor_completions.d/spool.fish"

# The shells find their completion where it was installed. (zsh and fish have their directories
# compiled in or from XDG_DATA_DIRS; bash has a loader in its package bash-completion.)
home=$out/home
mkdir "$home"
found() {
	[ "$2" = "$3" ] || fail "$1 completes '$2' from the installed files, instead of '$3'"
}
loader=/usr/share/bash-completion/bash_completion
if [ -e "$loader" ]; then
	# shellcheck disable=SC2016  # for the other shell
	found bash "$(HOME=$home XDG_DATA_DIRS=$out/local/share bash --norc -c '. "$1"
		_completion_loader spool
		complete -p spool' bash "$loader")" 'complete -F _spool spool'
fi
if command -v zsh >/dev/null; then
	# shellcheck disable=SC2016
	found zsh "$(HOME=$home zsh -f -c 'fpath=($1 $fpath)
		autoload -Uz compinit
		compinit -u -D
		echo $_comps[spool]' zsh "$out/local/share/zsh/site-functions")" _spool
fi
if command -v fish >/dev/null; then
	found fish "$(HOME=$home XDG_DATA_DIRS=$out/local/share PATH=$out/local/bin:$PATH \
		fish -c 'complete -C "spool produ"' | cut -f 1)" produce
fi

# works ROOT: the program there appends and reads, and its completion knows the topic.
works() {
	rm -rf "$out/log"
	seq 3 | "$1/usr/bin/spool" -d "$out/log" produce numbers
	[ "$("$1/usr/bin/spool" -d "$out/log" consume numbers | tail -n 1)" = 3 ] ||
		fail "the program in '$1' does not read what it wrote"
	said=$(bash -c '. "$1/usr/share/bash-completion/completions/spool"
		COMP_WORDS=("$1/usr/bin/spool" -d "$2" consume nu) COMP_CWORD=4
		_spool
		echo "${COMPREPLY[@]}"' bash "$1" "$out/log")
	[ "$said" = numbers ] || fail "the completion in '$1' says '$said'"
}
works "$out/x"
if [ "$(id -u)" -ne 0 ]; then
	echo 'not root: the package was unpacked, but not installed'
	exit 0
fi

# Into a root of its own, and out of it.
root=$out/root
mkdir -p "$root/etc" "$root/var/lib/dpkg/info" "$root/var/lib/dpkg/updates"
: >"$root/var/lib/dpkg/status"
: >"$root/var/lib/dpkg/available"
quietly dpkg --root="$root" --force-script-chrootless --force-depends -i "$deb"
works "$root"
if command -v systemd-sysusers >/dev/null; then
	user=$(sed -n 's/^User=//p' "$root/usr/lib/systemd/system/spool.service")
	grep -q "^$user:" "$root/etc/passwd" || fail "the package does not create the service's user '$user'"
fi
quietly dpkg --root="$root" --force-script-chrootless --purge spool
left=$(find "$root" -name '*spool*')
[ -z "$left" ] || fail "the package leaves behind: $left"

if [ -z "${CI-}" ] || dpkg-query -s spool >/dev/null 2>&1 || [ -e /usr/bin/spool ]; then
	echo 'apt install: in continuous integration only, and where no spool is installed'
	exit 0
fi
chmod 755 "$out"
quietly env DEBIAN_FRONTEND=noninteractive apt-get install -y "$deb"
installed=yes
works ''
[ "$(spool --version)" = "$version" ] || fail 'the installed program'
