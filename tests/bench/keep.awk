# keep.awk KEPT TABLES: print the tables that KEPT names, without their targets.
# Each comes with its section, the versions of the peers, and its explanation.
# The status is 1 if one of them was not measured.

BEGIN {
	RS = ""
	FS = "\n"
}

function print_row(row, has_target) {
	if (has_target)
		sub(/ *\|[^|]*$/, "", row)
	sub(/\|$/, "| -", row)
	print row
}

function print_table(    i) {
	if (section != "")
		print "\n" section (peers == "" ? "" : " (" peers ")")
	section = ""
	if (explanation != "")
		print "\n" explanation
	print ""
	for (i = 1; i <= NF; i++)
		print_row($i, $1 ~ /\| target$/)
}

NR == FNR {
	for (i = 1; i <= NF; i++)
		if ($i !~ /^#/)
			wanted[$i] = 1
	next
}

/^## / {
	section = $1
	script = substr($1, 4)
	peers = explanation = ""
	next
}

sub(/^Peer: /, "") {
	peers = peers (peers == "" ? "" : ", ") $1
	next
}

$2 ~ /^-----/ {
	name = script ": " $1
	sub(/ *\|.*/, "", name)
	if (name in wanted)
		print_table()
	delete wanted[name]
	explanation = ""
	next
}

{ explanation = $0 }

END {
	for (name in wanted) {
		print "not measured: " name >"/dev/stderr"
		status = 1
	}
	exit status
}
