# Gives lowdown's output the usual layout of a man page, the same for lowdown 1 and 2: code is bold,
# examples are indented, a list item with a line break is a tagged paragraph, and tables have no
# boxes. Variables: name, section, version, date.

BEGIN {
	table_width = 71 # what man leaves of 80 columns
}

# lowdown closes up compact lists by moving back a line, which mandoc cannot do.
/^\.if [nt] \\$/ { getline; next }
/^\.TS/, /^\.TE/ { gsub(/\\e\|/, "|") }
!/^\./ {
	gsub(/\\f(C|\(C[RBI])/, "\\fB")
	# groff may otherwise print a typographic hyphen or quote, which a shell does not accept.
	gsub(/-/, "\\-")
	gsub(/'/, "\\(aq")
}
/^\.LP$/ { $0 = ".PP" }
{ line[++lines] = $0 }

function width(text) {
	gsub(/\\f(\(..|.)|\\&/, "", text)
	gsub(/\\(\(..|.)/, "x", text)
	return length(text)
}

# Each of these functions prints the element that begins at line[at], and returns its last line.

function heading(at,    text) {
	text = line[at]
	if (length(text) == 3) text = text " " line[++at]
	print text
	return line[at + 1] == ".PP" ? at + 1 : at
}

function bullet(at,    end, term) {
	for (end = at + 1; end <= lines && line[end] !~ /^\./; end++)
		term = term (term == "" ? "" : " ") line[end]
	if (line[end] != ".br") {
		print ".IP \\(bu 4"
		return at
	}
	print ".TP 4\n" term
	return end
}

# If the table is too wide, the text of its widest column is wrapped.
function table(at,    columns, gap, align, cell, cells, widths, total, wrapped, c, n, head, body) {
	columns = split(line[at + 3], align, " ")
	gap = columns > 6 ? 1 : 2
	for (at += 4; line[at] != ".TE"; at++) {
		if (line[at] ~ /^T[}]/) cells++
		else if (line[at] != "T{") cell[cells + 0] = cell[cells + 0] line[at]
	}
	for (n = 0; n < cells; n++)
		if (width(cell[n]) > widths[n % columns]) widths[n % columns] = width(cell[n])
	wrapped = 0
	for (c = 0; c < columns; c++) {
		total += widths[c] + (c ? gap : 0)
		if (widths[c] > widths[wrapped]) wrapped = c
	}
	if (total <= table_width) wrapped = -1
	for (c = 0; c < columns; c++) {
		n = (c == wrapped ? "x" : "") (c < columns - 1 ? gap " " : "")
		head = head substr(align[c + 1], 1, 1) "b" n
		body = body substr(align[c + 1], 1, 1) n
	}
	# Without .ne, groff 1.22 puts a page break into the table even on a terminal.
	print ".if n .ne 100\n.TS\n" head "\n" body "."
	for (n = 0; n < cells; n++) {
		if (n == columns) print "_"
		printf (n % columns == wrapped ? "T{\n\\&%s\nT}" : "\\&%s"), cell[n]
		printf (n % columns == columns - 1 ? "\n" : "\t")
	}
	print ".TE"
	return at
}

END {
	print "'\\\" t" # makes man run tbl
	printf ".TH %s %s %s \"spool %s\"\n", toupper(name), section, date, version
	print ".nr HY 0\n.nh\n.ds AD l\n.ad l" # no hyphenation or justification
	for (i = 1; i <= lines; i++) {
		after_heading = i == heading_end + 1
		if (line[i] ~ /^\.S[HS]/) i = heading_end = heading(i)
		else if (line[i] ~ /^\.IP "\\\(bu"/) i = bullet(i)
		else if (match(line[i], /^\.IP "[0-9]+\./)) print substr(line[i], 1, RLENGTH) "\" 4"
		else if (line[i] == ".IP" || line[i + 1] == ".EX") print ".IP \"\" 4"
		else if (line[i] == ".TS") {
			if (!after_heading) print ".PP"
			i = table(i)
		} else print line[i]
	}
}
