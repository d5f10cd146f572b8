#!/bin/sh
# ctest: slow
# Which files are deliveries, folders in --exclude, and rotations into another folder.
. "$(dirname "$0")/../common.sh"
need gzip

scene() {
	topic=$1
	mkdir -p "$T/$1/in" "$T/$1/old"
	cd "$T/$1"
}
load() {
	run spool produce "$topic" --resume state "$@" 7>&-
}
# loaded 'A B C' ARGUMENT..: a run succeeds, and the topic then has these values.
loaded() {
	want=$1
	shift
	load "$@"
	expect_status 0
	expect_eq "$want" "$(spool consume "$topic" 2>/dev/null | paste -sd' ')" "$topic"
}

scene similar
set -- in/f --transaction --settle 0s --after delete
echo x >in/f.4711
echo a >in/f
loaded a "$@"
expect_err_has f.4711
echo y >in/f.4712
echo b >in/f
for _ in 1 2; do
	loaded 'a b' "$@"
	expect_err ''
done
load "$@" in/mistyped
expect_status 1

scene reused
echo a >in/f
loaded a 'in/*' --transaction
rm in/f
loaded a 'in/*' --transaction
printf 'a\nb\n' >in/f
loaded 'a a b' 'in/*' --transaction
expect_err ''

for option in -q --strict; do
	scene "refused$option"
	echo bad >in/a.txt
	load 'in/*.txt' --transaction -K: "$option"
	expect_err_has 'line 1'
	mv in/a.txt in/a.txt.20260131
	echo k:1 >in/b.txt
	loaded 1 'in/*.txt' --transaction -K: "$option"
	expect_err_has 'is not loaded'
	loaded 1 'in/*.txt' --transaction -K: "$option"
	expect_err ''
done

# A daemon has its log open, so only the rotations are ever finished.
scene daemon
exec 7>>in/log
echo a >&7
loaded '' in/log --transaction
echo b >&7
gzip <in/log >in/log.1.gz
: >in/log
loaded 'a b' in/log --transaction
# The next file waits for a rotation that is about to be finished.
echo c >&7
mv in/log in/log-20260131
echo d >in/log
loaded 'a b' in/log --transaction
exec 7>&-
loaded 'a b c d' in/log --transaction

# A rotation is compressed before it could be read, and the next one is known by then.
scene packed
exec 7>in/log
echo a >&7
loaded '' in/log --transaction
mv in/log in/log.1
echo b >in/log
loaded '' in/log --transaction
exec 7>&-
gzip in/log.1
mv in/log.1.gz in/log.2.gz
touch -d '1 second' in/log
mv in/log in/log.1
loaded 'a b' in/log --transaction --strict

# A sender deletes its broken upload and then closes it, while a follower is busy with another file.
scene withdrawn
has_value() {
	spool consume "$topic" 2>/dev/null | grep -qx "$1"
}
seq 20 >in/a
exec 7>in/b
printf 'whole\nbroke' >&7
start "$SPOOL" produce "$topic" 'in/*' --resume state -f --settle 0s --rate 20 7>&-
eventually 30 has_value 1
rm in/b
exec 7>&-
echo last >in/c
eventually 30 has_value last
kill "$pid"
finish "$pid" 30
! has_value broke || fail "the unfinished line of a deleted upload is stored"

n=0
for glob in keep keep/ 'keep/*' 'keep/**' '*/keep/*' 'k*/' ./keep in/keep '*/*.txt'; do
	scene "excluded$((n += 1))"
	mkdir in/keep
	echo a >in/a.txt
	echo k >in/keep/k.txt
	cd old
	loaded a "$T/$topic/in/**/*.txt" --exclude "$glob"
	loaded a ../in/keep/k.txt --exclude keep
	expect_err_has "warning: '../in/keep/k.txt' is named"
done
loaded a ../in/keep/k.txt --exclude keep --exclude "$(sed -n 's/^hint: .*--exclude //p' "$T/err")"
expect_ok
loaded a ../in/a.txt ../in/keep/k.txt --exclude keep
expect_ok
for glob in 'ke*' in in/ 'in/*' a.txt/; do
	topic=included$((n += 1))
	rm state
	loaded 'a k' '../in/**/*.txt' --exclude "$glob"
	expect_ok
done
for glob in ../in ../in/keep/ '**/keep'; do
	run spool produce hidden '../in/keep/*' --exclude "$glob" --resume hidden.state
	expect_status 0
	expect_err_has "warning: '../in/keep/*' loads nothing, because --exclude matches its folder"
done

for pattern in 'old/log*' 'old/*.gz'; do
	scene "olddir$((n += 1))"
	for day in 1 2 3 4 5 6; do
		echo "$day" >>in/log
		[ ! -e old/log.1 ] || gzip old/log.1
		for i in 5 4 3 2 1; do
			[ ! -e "old/log.$i.gz" ] || mv "old/log.$i.gz" "old/log.$((i + 1)).gz"
		done
		mv in/log old/log.1
		: >in/log
		case $pattern$day in
		*\*[124] | *gz1) continue ;;
		*gz2) gzip old/log.1 ;;
		esac
		loaded "$(seq -s ' ' "$day")" in/log "$pattern"
		expect_err ''
	done
done

# The log has not been created again.
scene nocreate
for day in 1 2 3; do
	echo "$day" >"old/app.log.$((4 - day))"
done
loaded '1 2 3' 'in/*.log' 'old/*' --transaction --settle 0s

# Rotations from before the job are compressed while they settle, and so is the unread log.
scene dated
echo a | gzip >old/log-20260101.gz
echo b >old/log-20260102
echo c >in/log
loaded '' in/log 'old/*' --transaction --settle 1h
mv in/log old/log-20260103
gzip old/log-2026010[23]
loaded 'a b c' in/log 'old/*' --transaction --strict

for option in -q --transaction; do
	scene "unnamed$option"
	echo a >in/a.log
	loaded a 'in/*.log' "$option"
	echo b >>in/a.log
	mv in/a.log old/a.log.1
	load 'in/*.log' "$option"
	expect_status 1
	expect_err_has "old/a.log.1' is not loaded"
	loaded a 'in/*.log' "$option"
	loaded 'a b' 'in/*.log' 'old/a*' "$option"
done

if [ "$(id -u)" = 0 ] && setpriv --bounding-set -lease true 2>/dev/null; then
	scene foreign
	echo a >in/f
	chown 65534 in/f
	sleep 0.2 # the file must be older than --settle
	setpriv --bounding-set -lease "$SPOOL" produce foreign in/f --resume state --transaction --settle 100ms
	expect_eq a "$(spool consume foreign)"
fi
