#!/usr/bin/env bash
# lincheck.sh: how long a verdict takes, and how much memory, for histories that
# grow and for those that search is known to choke on; SEED.

set -euo pipefail

# shellcheck source=tests/bench/bench.bash
. "$(dirname "$0")/bench.bash"
bench lincheck
seed=${SEED:-1} n=${N:-$(full 1000000 100000)}
compile timer queue_time.c

# history count clients keys values cas%: by time of taking effect
# values 0: all written values are distinct
history() {
	awk -v n="$1" -v c="$2" -v k="$3" -v v="$4" -v cas="$5" -v seed="$seed" '
	BEGIN {
	    OFS = "\t"
	    srand(seed)
	    for (i = 0; i < n; i++) {
		# Operation i takes effect at time i; c of them overlap.
		s = i - rand() * c / 2
		p = i % c
		if (s < free[p]) s = free[p] + (i - free[p]) * rand() / 10
		e = i + rand() * (c / 2)
		if (e > i + c - 1) e = i + c - 1
		free[p] = e
		x = int(rand() * k)
		key = k > 1 ? x : "-"
		new = v > 0 ? int(rand() * v) : i
		r = rand() * 100
		if (r < cas && x in val) {
			print sprintf("%.6f", s + 100), sprintf("%.6f", e + 100),
			    p, "cas", key, val[x] " " new, "-", "ok"
			val[x] = new
		} else if (r < 50) {
			print sprintf("%.6f", s + 100), sprintf("%.6f", e + 100),
			    p, "write", key, new, "-", "ok"
			val[x] = new
		} else {
			print sprintf("%.6f", s + 100), sprintf("%.6f", e + 100),
			    p, "read", key, "-", (x in val) ? val[x] : "-", "ok"
		}
	    }
	}'
}

# The same as events: EDN or JSON.
events() {
	awk -F '\t' -v json="$1" '
	{
		v = $6 == "-" ? "nil" : $6; r = $4 == "read" ? $7 : $6
		if (r == "-") r = "nil"
		if (json) { gsub("nil", "null", v); gsub("nil", "null", r) }
		print $1, 0, $3, "invoke", $4, v
		print $2, 1, $3, "ok", $4, r
	}' | sort -g -k 1,1 -k 2,2 | awk -v json="$1" '{
		printf json ? "{\"process\":%s,\"type\":\"%s\",\"f\":\"%s\",\"value\":%s}\n" : \
		    "{:process %s, :type :%s, :f :%s, :value %s}\n", $3, $4, $5, $6
	}'
}

# What is measured is a verdict; -J tells the states without printing an order.
verdict() { lincheck -J "$1" || [ $? -le 2 ]; }	# no is one, too
judge() { seconds verdict "$1" | awk '{ print $1 * 1000 }'; }
mib() { { ./timer memory lincheck -J "$1"; } 2>&1 >/dev/null | awk '{ print $1 / 1024 }'; }

told() {	# title file
	local json
	json=$(verdict "$2")
	row "$1" "$(sed -E 's/.*"verdict":"([a-z]+).*/\1/
	    s/linearizable/yes/; s/not/no/' <<<"$json")" "$(median "judge $2")" \
	    "$(median "mib $2")" "$(sed -E 's/.*"states":([0-9]+).*/\1/' <<<"$json")"
}

# --- a register, ever longer ------------------------------------------------------

answers=(verdict ms MiB states)
about 'lincheck decides whether a history is linearizable. When each value is' \
    'written only once, it needs no search; "states" counts the steps of one.' \
    'Private memory is sampled every 2 ms, so the shortest runs read too low.'
columns 'a register, 10 clients' "${answers[@]}"
for ((count = 100; count <= n; count *= 10)); do
	history "$count" 10 1 0 0 >register.tsv
	told "$count operations" register.tsv
done
events 0 <register.tsv >register.edn
events 1 <register.tsv >register.json
about 'The longest of these histories is read and judged in three formats.'
heading "$n operations, ms"
for format in tsv edn json; do
	figure "as ${format^^}" "<= $((n / 500))" "judge register.$format"
done

# --- transactions on lists --------------------------------------------------------

lists() {	# count stale
	awk -v n="$1" -v stale="$2" -v seed="$seed" \
	    -f "$root/tests/bench/lincheck_lists.awk" >lists.edn
}
# A model that does not fit refuses the first operation, once all are read.
only_read() { lincheck -m unique-ids lists.edn || [ $? = 65 ]; }

about 'lincheck judges the isolation of transactions that append to lists.'
columns 'list-append, 10 clients' ms MiB
for size in "$((n / 10)) 1 transactions with stale reads" "$((n / 10)) 0 transactions" \
    "$n 0 transactions"; do
	read -r count stale title <<<"$size"
	lists "$count" "$stale"
	row "$count $title" "$(value 'judge lists.edn')" "$(value 'mib lists.edn')"
done
about 'Ours reads and judges the transactions; the peer is lincheck only reading' \
    'the file.'
compare "$n transactions" 'seconds lincheck lists.edn' \
    'seconds to judge, beside only reading' '<= 1.5' 'seconds only_read'
runs=1 figure 'memory to judge, MiB' '<= 476' 'mib lists.edn'

# --- what takes a search ----------------------------------------------------------

n=$((n / 10))
about 'When the same five values are written again and again, lincheck must' \
    'search for an order.'
columns "$n operations" "${answers[@]}"
history "$n" 10 100 5 25 >cas.tsv
told 'compare-and-swap, 100 keys, 10 clients' cas.tsv
history "$n" 10 1 5 25 >cas1.tsv
told 'compare-and-swap, 1 key, 10 clients' cas1.tsv
history "$n" 10 1 5 0 >repeated.tsv
told 'reads and writes, 1 key, 10 clients' repeated.tsv
# The same with three reads behind it that cannot be.
{
	cat repeated.tsv
	for i in 1 2 3; do
		printf '%d\t%d\tr\tread\t-\t-\t%d\tok\n' $((2 * n + 2 * i)) \
		    $((2 * n + 2 * i + 1)) "$i"
	done
} >violated.tsv
told '  the same, with a violation at its end' violated.tsv

about 'These short histories have very many possible orders. An indeterminate' \
    'operation may take effect at any later time.'
columns 'published hard cases' "${answers[@]}"
for open in 30 300; do
	{
		for ((i = 1; i <= open; i++)); do
			printf '1\t-\tx%d\twrite\t-\t%d\t-\tinfo\n' "$i" $((i % 5))
		done
		for ((i = 10; i < 60; i++)); do
			printf '%d\t%d.5\tr\tread\t-\t-\t%d\tok\n' "$i" "$i" \
			    $((i / 10 % 5))
		done
	} >open.tsv
	told "$open indeterminate writes of 5 values" open.tsv
	printf '70\t71\tr\tread\t-\t-\t9\tok\n' >>open.tsv
	told '  the same, and a read of a sixth value' open.tsv
done
{
	for ((i = 1; i <= 40; i++)); do
		printf '1\t-\tx%d\tcas\t-\t%d %d\t-\tinfo\n' "$i" $((i % 5)) \
		    $(((i + 1) % 5))
	done
	printf '0\t0.5\ta\twrite\t-\t0\t-\tok\n'
	for ((i = 10; i < 30; i++)); do
		printf '%d\t%d.5\tr\tread\t-\t-\t%d\tok\n' "$i" "$i" $((i % 5))
	done
} >chain.tsv
told '40 indeterminate compare-and-swaps in a ring' chain.tsv
{
	for ((i = 1; i <= 64; i++)); do
		printf '1\t2\tp%d\tappend\tx\t<%d>\t-\tok\n' "$i" "$i"
	done
	printf '3\t4\tr\tget\tx\t-\t'
	for ((i = 64; i >= 1; i--)); do printf '<%d>' "$i"; done
	printf '\tok\n'
} >appends.tsv
told '64 concurrent appends and a read' appends.tsv
