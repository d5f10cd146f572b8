# Rewrites a page's Markdown for lowdown: the title becomes the NAME section, headings move up one
# level, links within the manual become their text, and comments are dropped.
# Variables: name, section.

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

# The heading that an anchor names, in a page beside this one.
function heading_of(page, anchor,    path, text, slug, found) {
	path = FILENAME
	sub(/[^\/]*$/, page, path)
	while (found == "" && (getline text <path) > 0) {
		if (!sub(/^##+ /, "", text)) continue
		slug = tolower(text)
		gsub(/[^a-z0-9_ -]/, "", slug)
		gsub(/ /, "-", slug)
		if (slug == anchor) found = text
	}
	close(path)
	return found
}

# A man page has no links, so an entry of the index names its page and section.
function index_entry(text,    at, target, heading, page) {
	at = index(text, "](")
	split(substr(text, at + 2), target, /[#)]/)
	heading = heading_of(target[1], target[2])
	split(target[1], page, /\./)
	text = substr(text, 1, at - 1)
	sub(/^ *- \[/, "- ", text)
	return text "\\\n  **" page[1] "**(" page[2] ")" (heading == "" ? "" : ", " heading) "\n"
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
!fenced && /^<!--$/, /^-->$/ { next }
/^ *```/ { fenced = !fenced }
fenced { print; next }
/^## / { print toupper(substr($0, 2)); next }
/^###/ { print substr($0, 2); next }
name == "spool-questions" && /^ *- \[/ { print index_entry($0); next }
name == "spool-questions" && /^- / { print "##" substr($0, 2) "\n"; next }
{ print without_links($0) }
