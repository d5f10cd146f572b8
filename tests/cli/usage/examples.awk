# Takes the examples out of a document, for readme.sh and manual.sh: writes $DIR/N.sh, the commands,
# and $DIR/N.want, what they print, N from 100 on, and $DIR/N.at, where they stand.
#
# An example begins with "$ "; lines behind it that begin with "> " belong to the command, without
# these two letters; all others up to the next "$ " are output. Examples stand
# between ```console and ```, which may be indented in a list item. A block between the lines
# "<!--" and "-->" runs like any other, but readers do not see it: use that for test set-up.
# Variable: dir.

function begin(text) {
	close_all()
	base = dir "/" (100 + count++)
	printf "%s:%d\n", FILENAME, FNR >(base ".at")
	print text >(base ".sh")
	printf "" >(base ".want")
	open = 1
}
function close_all() {
	if (!open) return
	close(base ".at")
	close(base ".sh")
	close(base ".want")
	open = 0
}
function broken(what) {
	printf "%s:%d: %s\n", FILENAME, FNR, what
	failed = 1
	exit 1
}

/^ *```console$/ { inside = 1; fresh = 1; margin = index($0, "`"); next }
inside && /^ *```$/ { inside = 0; close_all(); next }
!inside { next }
{
	line = substr($0, margin)
	if (substr(line, 1, 2) == "$ ") {
		begin(substr(line, 3))
	} else if (fresh) {
		broken("an example that begins with no command")
	} else if (substr(line, 1, 2) == "> " || line == ">") {
		print substr(line, 3) >(base ".sh")
	} else {
		print line >(base ".want")
	}
	fresh = 0
}
END {
	if (failed) exit 1
	if (inside) broken("an example without an end")
	close_all()
}
