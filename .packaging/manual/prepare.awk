# Rewrites a page's Markdown for lowdown: the title becomes the NAME section, headings move up one
# level, and links within the manual become their text. Variables: name, section.

function without_links(text,    done, label, mark) {
	while (match(text, /\[[^][]+\]\(([a-z0-9.-]+\.md|[a-z0-9.-]*#[a-z0-9_-]+)\)/)) {
		label = substr(text, RSTART + 1, RLENGTH)
		sub(/\].*/, "", label)
		mark = sub(/\([1-8]\)$/, "**&", label) ? "**" label : "*" label "*"
		done = done substr(text, 1, RSTART - 1) mark
		text = substr(text, RSTART + RLENGTH)
	}
	return done text
}

NR == 1 {
	title = "# " name "(" section "): "
	if (index($0, title) != 1) {
		print FILENAME ":1: the title must be '" title "summary'" >"/dev/stderr"
		exit 1
	}
	print "# NAME\n\n" name " - " substr($0, length(title) + 1)
	next
}
/^ *```/ { fenced = !fenced }
fenced { print; next }
/^## / { print toupper(substr($0, 2)); next }
/^###/ { print substr($0, 2); next }
{ print without_links($0) }
