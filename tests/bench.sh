#!/usr/bin/env bash
# bench.sh [script ...]: measure the programs beside their peers: every
# tests/bench/*.sh, or these.  Prints Markdown: the machine, the tables, and at
# the end the targets that were missed.
#
# Environment: QUICK=1 a short look (all takes over an hour); RESULTS=1 (or a
# file) keep the tables that bench/kept names in tests/bench/RESULTS.md;
# RUNS, WORK as in bench/bench.bash.
# Exit status: 0 all were measured, targets met or not; 1 one of them failed.

set -uo pipefail
cd "$(dirname "$0")/.." || exit 71
export LC_ALL=C QUICK=${QUICK-} WORK=${WORK:-$PWD/build}
[ "$QUICK" != 0 ] || QUICK=

results=${RESULTS-}
case $results in
0) results='' ;;
1) results=tests/bench/RESULTS.md ;;
esac
[ $# -gt 0 ] || set -- tests/bench/*.sh
mkdir -p "$WORK"
out=$(mktemp -d)
trap 'rm -rf "$out"' EXIT
export BENCH_MISSED=$out/missed
: >"$BENCH_MISSED"

# A sync is most of what a durable message costs.
sync_us() {
	local file begin=$EPOCHREALTIME
	file=$(mktemp "$WORK/sync.XXXXXX")
	dd if=/dev/zero of="$file" bs=4096 count=200 oflag=dsync status=none
	echo $(((${EPOCHREALTIME/./} - ${begin/./}) / 200))
	rm "$file"
}

machine() {
	local cpu turns=${RUNS:-${QUICK:+1}}
	: "${turns:=5}"
	cpu=$(sed -n 's/^model name[^:]*: //p' /proc/cpuinfo | sort -u | paste -sd ,)
	cat <<-END
	## Measured on $(date -u +%Y-%m-%d)${QUICK:+, a quick look}

	- $(nproc) processors${cpu:+ ($cpu)}, $(awk '/^MemTotal/ {
	    printf "%.0f", $2 / 1048576 }' /proc/meminfo) GiB of memory
	- $(uname -sr), $(sed -n 's/^PRETTY_NAME="\(.*\)"/\1/p' /etc/os-release)
	- $(df --output=fstype "$WORK" | tail -n 1); 4 KiB written and synced in $(sync_us) us
	- load at the start: $(cut -d ' ' -f 1-3 /proc/loadavg)

	Ours and the peer's figures are medians of $turns turns, taken in alternation.
	Each section is a script in tests/bench, whose first lines give its method.
	\`make bench${RUNS:+ RUNS=$RUNS}\` repeats this, and prints more tables.
	It prefers a peer in PATH to Debian's package.
	END
}

print_results() {
	printf '# Speed\n\n'
	cat "$out/machine"
	cat <<-END

	Every ratio is our time divided by the peer's for the same work, so below 1
	dsutils is faster.  The lowest and the highest ratio of a single turn follow in
	parentheses; in a row without a peer, they are the range of our own figure.
	END
	awk -f tests/bench/keep.awk tests/bench/kept "$out/tables"
}

missed() {
	if [ -s "$BENCH_MISSED" ]; then
		printf '\nTargets missed:\n\n'
		sed 's/^/- /' "$BENCH_MISSED"
	else
		printf '\nNo target was missed.\n'
	fi
}

failed=0
machine | tee "$out/machine"
printf "\nA ratio is our figure divided by the peer's, with its range in single turns.\n"
for script; do
	name=$(basename "$script" .sh)
	printf '\n## %s\n' "$name"
	"$script" && continue
	printf '\nIt failed here.\n'
	printf '%s: failed before its end\n' "$name" >>"$BENCH_MISSED"
	failed=1
done > >(tee "$out/tables")
wait $!
missed
if [ -n "$results" ]; then
	print_results >"$results" || failed=1
	echo "kept in $results" >&2
fi
exit "$failed"
