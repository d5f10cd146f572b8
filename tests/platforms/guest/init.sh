#!/bin/bash
# The guest's first process. Usage: init.sh bare|systemd SCRIPT [WORD...]
# shellcheck source=common.sh
. "${0%/*}/common.sh" || exit
export PATH=/usr/local/bin:/usr/sbin:/usr/bin:/payload/bin HOME=/root DISK=/dev/nvme0n3
mode=$1
shift
case $mode in
bare)
	mount -t proc proc /proc
	mount -t sysfs sysfs /sys
	mount -t tmpfs tmpfs /run
	ln -s /proc/self/fd /dev/fd
	ln -s fd/0 /dev/stdin
	ip link set lo up
	;;
systemd)
	cat >/etc/systemd/system/test.service <<-END
		[Unit]
		Wants=basic.target dbus.socket
		[Service]
		IgnoreSIGPIPE=no
		ExecStart=bash $0 booted $*
	END
	ln -s /dev/null /etc/systemd/system/timers.target
	exec /lib/systemd/systemd --unit=test.service
	;;
booted) ;;
esac

cd || exit
exec </dev/null > >(cat >/dev/ttyS1) 2>&1 # a pipe, because spool says more to a terminal
status=0
bash "/payload/guest/$1" "${@:2}" || status=$?
echo "guest status: $status"
sleep infinity
