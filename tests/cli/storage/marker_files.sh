#!/bin/sh
# Files whose name is their format, written by hand as spool-formats(5) describes them.
. "$(dirname "$0")/../common.sh"

# spool.incoming is a committed backup, whose entries any command moves into place.
for topic in kept grown gone; do echo old | spool produce $topic; done
cp -R "$D" newer
echo new | spool produce grown -d newer
spool topics delete gone -y -q -d newer
mkdir -p "$D/spool.incoming/spool.removed"
cp -R newer/grown-0 newer/spool.topics "$D/spool.incoming"
: >"$D/spool.incoming/spool.removed/gone-0"
expect_eq 'grown:old grown:new ' "$(spool consume grown -F '%t:%s ')"
expect_eq old "$(spool consume kept)"
expect_eq 'grown kept' "$(spool topics list -q | xargs)"
[ ! -e "$D/spool.incoming" ] || fail 'spool.incoming is still there'
[ ! -e "$D/gone-0" ] || fail 'gone-0 is still there'

# spool.warned is no longer written, and is not reported as an unknown file.
: >"$D/kept-0/spool.warned"
run spool topics backup nightly
expect_ok
