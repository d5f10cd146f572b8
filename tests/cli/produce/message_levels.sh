#!/bin/sh
# A healthy load is silent, late advice is given once, and -q hides no loss.
. "$(dirname "$0")/../common.sh"

grow() {
	echo a,b >>"$1"
	run spool produce t --resume "$1.state" --pipe cat "$@"
	expect_status 0
}
grow app.log
expect_ok
grow app.log
expect_err_has 'in the middle of'
grow app.log
expect_ok
grow rows.CSV
for _ in 1 2; do
	grow rows.CSV -q
	expect_err_has 'warning: ' 'in the middle of'
done

for day in 1 2 3; do
	echo "day $day" >>cut.log
	run spool produce cut cut.log --resume cut.state
	if [ $day = 2 ]; then expect_err_has copytruncate; else expect_ok; fi
	cp cut.log cut.log-2026010$day
	: >cut.log
done

for day in 1 2; do
	echo "day $day" >part
	mv part export.txt
	run spool produce finished export.txt --resume finished.state --complete
	expect_ok
	run spool produce growing export.txt --resume growing.state -q --strict
	expect_status 0
done
expect_err_has 'warning: ' 'was replaced' --complete

drop() {
	run spool produce drop --input csv --columns id --resume drop.state --settle 0s --after delete "$@"
	expect_status 0
}
drop 'in/*.csv' -q
expect_err_has 'warning: ' 'does not exist'
mkdir in
printf 'id,eur\n1,5\n' >in/a.csv
for pattern in 'in/*.csv' 'in/*.csv' 'tomorrow/*.csv'; do
	drop "$pattern"
	expect_ok
done
echo id,eur >in/b.csv
drop 'in/*.csv'
expect_ok
mkdir share
printf 'id,eur\n2,5\n' >share/a.csv
drop 'share/*.csv'
rmdir share
drop 'share/*.csv' -q
expect_err_has 'warning: ' 'does not exist'

late() {
	run spool produce late '*.up' --resume late.state --transaction --settle 1h "$@"
}
echo 1 >a.up
late
expect_ok
rm a.up
for _ in 1 2; do
	late --strict
	expect_status 5
	expect_err_has a.up 'once without --strict'
done
late -q --summary
expect_status 0
expect_err_has 'warning: ' '"files_skipped":1'
late --strict
expect_ok

run spool produce t -k ana -Z <app.log
expect_err_has 'standard input is ignored'
mkfifo silent
run spool produce t -k ana -Z 0<>silent
expect_status 0
expect_err_has 'standard input is ignored'
run spool produce t -k ana -Z </dev/null
expect_ok

run spool produce t 'hello world'
expect_status 1
expect_err_has "--value 'hello world'"
run spool produce t app.log --where '.status == error'
expect_status 2
expect_err_has "'error' is a function" 'for text, write "error"'
