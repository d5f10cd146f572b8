#!/bin/bash
# Builds and boots the guest of ../guest.sh. The functions work in the current directory.

# library_packages PROGRAM: the packages of the libraries that PROGRAM links or loads.
library_packages() {
	grep -aoE 'lib[a-z0-9_+-]+\.so(\.[0-9]+)+' "$1" | sort -u | sed 's|^|*/x86_64-linux-gnu/|' |
		{ xargs dpkg-query -S 2>/dev/null || true; } | cut -d: -f1 | paste -sd,
}

# in_root COMMAND...: runs a program of the folder root on this machine, without emulation.
in_root() {
	# shellcheck disable=SC2016  # the inner shell expands it
	unshare --mount --pid --fork --kill-child sh -euc '
		mount --bind root root
		cd root
		mount -t proc proc proc
		mount -t tmpfs tmpfs run
		mount --rbind /dev dev
		mount -t tmpfs tmpfs dev/shm
		mount --rbind /sys sys
		mount --bind -o ro /etc/hosts etc/hosts
		mount --bind -o ro /etc/resolv.conf etc/resolv.conf
		pivot_root . mnt
		umount -l /mnt
		env -i HOME=/root PATH=/usr/sbin:/usr/bin DEBIAN_FRONTEND=noninteractive "$@"' sh "$@"
}

# make_disk NAME SIZE [FOLDER]: an ext4 file system, with a copy of FOLDER.
make_disk() {
	rm -f "$1.new"
	truncate -s "$2" "$1.new"
	mke2fs -q -t ext4 -b 4096 -E lazy_itable_init=0 ${3:+-d "$3"} "$1.new"
	mv "$1.new" "$1"
}

# build_guest PROGRAM: this machine's Debian release, with PROGRAM's libraries but without spool.
# It leaves the guest in root, root.img and kernel, and a base for the image in base.tar.
build_guest() {
	rm -rf --one-file-system root
	mmdebstrap --variant=apt --include="mount,$(library_packages "$1")" --dpkgopt=force-unsafe-io \
		--dpkgopt='path-exclude=/usr/share/'{doc,locale}'/*' --skip=cleanup/apt/lists \
		"$(sed -n 's/^VERSION_CODENAME=//p' /etc/os-release)" root
	tar -C root -cf base.tar .
	echo guest >root/etc/hostname
	echo '127.0.0.1 localhost guest' >root/etc/hosts
	: >root/etc/resolv.conf
	printf '%s\n' '#!/bin/sh' 'exit 101' | install /dev/stdin root/usr/sbin/policy-rc.d # starts no daemon
	# The cloud kernel has NVMe and ext4 built in, so it needs no initramfs.
	in_root dpkg-divert --no-rename --divert /tmp/hook /etc/kernel/postinst.d/tiny-initramfs
	in_root apt-get install -y --no-install-recommends linux-image-cloud-amd64 tiny-initramfs systemd \
		libnss-systemd dbus procps iproute2 strace xfsprogs btrfs-progs nfs-kernel-server podman crun netavark
	rm -f root/usr/sbin/policy-rc.d root/var/cache/apt/archives/*.deb
	mkdir root/payload
	printf '%s\n' '#!/bin/sh' 'mount -t devtmpfs dev /dev' 'mount -t ext4 -o ro /dev/nvme0n2 /payload' \
		'exec bash /payload/guest/init.sh "$@"' | install /dev/stdin root/init
	cp root/boot/vmlinuz-* kernel
	make_disk root.img 3G root
}

# boot bare|systemd SCRIPT [WORD...]: runs a script of payload.img's folder guest, with its output
# and status, and then cuts the power. Only the writes to data.img, which is $DISK there, are kept.
boot() (
	local disks=() number=0 disk line
	for disk in root.img,snapshot=on payload.img,snapshot=on data.img,cache=unsafe; do
		number=$((number + 1))
		disks+=(-drive "if=none,id=disk$number,format=raw,file=$disk" -device "nvme-ns,drive=disk$number")
	done
	local kernel='root=/dev/nvme0n1 rootwait rw init=/init console=ttyS0 quiet panic=-1'
	kernel+=' mitigations=off cryptomgr.notests no_timer_check norandmaps apparmor=0' # for emulation
	exec 3< <(exec qemu-system-x86_64 -accel tcg -cpu Westmere,+rdrand -m 1G -nodefaults -nic none \
		-display none -no-reboot -device nvme,serial=guest "${disks[@]}" \
		-serial file:console.log -serial stdio -kernel kernel -append "$kernel -- $*" </dev/null)
	qemu=$!
	trap 'kill -KILL "$qemu" 2>/dev/null || true; wait "$qemu" 2>/dev/null || true' EXIT
	while IFS= read -r -t 600 -u 3 line; do
		line=${line%$'\r'}
		[[ $line != *'guest status: '* ]] || exit "${line##* }"
		printf '%s\n' "$line"
	done
	echo "FAIL: the guest stopped or hangs; see $PWD/console.log" >&2
	exit 1
)
