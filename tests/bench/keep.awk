# keep.awk KEPT TABLES: print the tables that KEPT names, without their targets.
# Each comes with its section, the versions of the peers, and its explanation.
# The status is 1 if one of them was not measured.
#
# Every ratio becomes our time divided by theirs.  So it is inverted in a table
# of rates, whose heading ends in "/s" or has "a second"; all rows with a peer
# in such a table must be rates.

BEGIN {
	RS = ""
	FS = "\n"
	OURS = 2
	PEER = 3
	RATIO = 4
}

function read_kept(line,    name) {
	if (line ~ /^#/)
		return
	if (sub(/^\t/, "", line)) {
		name = scripts[scripts_cnt] ": " line
		wanted[name] = 1
		return
	}
	scripts[++scripts_cnt] = substr(line, 1, index(line, ": ") - 1)
	titles[scripts_cnt] = substr(line, index(line, ": ") + 2)
}

# The value of a figure such as 13.8k.
function number(text) {
	if (text ~ /M/)
		return text * 1000000
	if (text ~ /k/)
		return text * 1000
	return text + 0
}

function two_digits(x) {
	x = sprintf("%.1e", x) + 0
	return sprintf(x >= 10 ? "%.0f" : "%#.2g", x)
}

# The inverse of a row's ratio, as in "0.17 (0.16-0.19)".  The ends of the range
# were rounded, but the true range always includes the ratio of the medians.
function inverted_ratio(cell,    ratio, part, low, high) {
	ratio = number(cell[PEER]) / number(cell[OURS])
	if (split(cell[RATIO], part, /[(-]/) < 3)
		return two_digits(ratio)
	low = 1 / part[3]
	high = 1 / part[2]
	if (low > ratio)
		low = ratio
	if (high < ratio)
		high = ratio
	return two_digits(ratio) " (" two_digits(low) "-" two_digits(high) ")"
}

# Line i of a table that compares, without its target.
function comparison_line(i,    cell, ratio) {
	split($i, cell, /\|/)
	if (i == 2)
		return cell[1] "|" cell[OURS] "|" cell[PEER] "|" cell[RATIO]
	ratio = cell[RATIO]
	gsub(/^ +| +$/, "", ratio)
	if (i == 1)
		ratio = "our time / theirs"
	else if (ratio == "")
		ratio = "-"
	else if (cell[PEER] ~ /[0-9]/ && $1 ~ /\/s +\||a second/)
		ratio = inverted_ratio(cell)
	return cell[1] "|" cell[OURS] "|" cell[PEER] "| " ratio
}

function keep_table(    i, text) {
	if (explanation != "")
		text = "\n" explanation "\n"
	text = text "\n"
	for (i = 1; i <= NF; i++)
		text = text ($1 ~ /\| ratio/ ? comparison_line(i) : $i) "\n"
	tables[script] = tables[script] text
}

function print_section(name, title) {
	printf "\n## %s\n\nMeasured by `%s.sh`", title, name
	if (name in peers)
		printf ", with %s", peers[name]
	printf ".\n%s", tables[name]
}

NR == FNR {
	for (i = 1; i <= NF; i++)
		read_kept($i)
	next
}

/^## / {
	script = substr($1, 4)
	explanation = ""
	next
}

sub(/^Peer: /, "") {
	separator = script in peers ? ", " : ""
	peers[script] = peers[script] separator $1
	next
}

$2 ~ /^-----/ {
	name = script ": " $1
	sub(/ *\|.*/, "", name)
	if (name in wanted)
		keep_table()
	delete wanted[name]
	explanation = ""
	next
}

{ explanation = $0 }

END {
	for (i = 1; i <= scripts_cnt; i++)
		if (scripts[i] in tables)
			print_section(scripts[i], titles[i])
	for (name in wanted) {
		print "not measured: " name >"/dev/stderr"
		status = 1
	}
	exit status
}
