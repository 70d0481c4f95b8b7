#!/usr/bin/env bash
# stores.sh svg|text: draw the run of examples/redis-sentinel.sh in the current
# directory, for make.sh.  The SVG is the picture of its report.

set -euo pipefail

if [ "$1" = svg ]; then
	sed -n '/^<svg id="run"/,/^<\/svg>/p' run.html |
	    sed '1a <title>Redis with Sentinel loses writes in a partition</title>'
	exit
fi

# A column is half a second.  The first pass collects the last read.
awk -F '\t' '
NR == FNR { if ($4 == "read" && $8 == "ok") kept = " " $7 " "; next }
$4 == "add" {
	if (start == "")
		start = $1
	cell = substr($3, 2, 1) SUBSEP int(2 * ($1 - start))
	if ($8 == "ok" && !index(kept, " " $6 " "))
		mark[cell] = "X"
	else if (mark[cell] != "X")
		mark[cell] = $8 == "ok" ? "o" : "-"
}
END {
	for (node = 1; node <= 3; node++) {
		line = "n" node "  "
		for (column = 0; column < 60; column++)
			line = line ((node, column) in mark ? mark[node, column] : " ")
		print line
	}
	printf "    %-20s%-20s%s\n", "0 s", "10 s", "20 s"
	print "    o kept    X acknowledged, then lost    - refused"
}' redis-sentinel.tsv redis-sentinel.tsv
