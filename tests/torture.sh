#!/usr/bin/env bash
# torture.sh [script ...]: everything long and seeded: every tests/torture/*.sh,
# or these.  One line a part tells what ran and what was found; each finding is
# followed by the command that does it again.
#
# Environment: TIME seconds for all of it (600), shared among the parts; SEED
# the first of each part's seeds (drawn, and told).  What the parts said is kept
# in build/torture/log.  Exit status: 0 nothing found, 1 something.
#
# A part reads TIME and SEED and ends about when TIME is over, leaving nothing
# running; its last line on stdout is its summary, a line "again: command" tells
# how to see a finding again, and its exit status is not 0 when there was one.

set -uo pipefail
root=$(cd "$(dirname "$0")/.." && pwd)
cd "$root" || exit 71
export LC_ALL=C DSUTILS_BIN=${DSUTILS_BIN:-$root/build/bin}
export SEED=${SEED:-$((RANDOM + 1))} DSUTILS_TEST=torture.$$
end=$((SECONDS + ${TIME:-600}))
logs=build/torture/log
mkdir -p "$logs"
[ $# -gt 0 ] || set -- tests/torture/*.sh

run() { :; }		# helpers want that of bats
# shellcheck source=tests/support/helpers.bash
. tests/support/helpers.bash

part=''
finish() {
	[ -z "$part" ] || kill "$part" 2>/dev/null	# and all it runs
	wait
}
trap finish EXIT

found=0
echo "torture: $((end - SECONDS)) s, seed $SEED"
while [ $# -gt 0 ]; do
	name=$(basename "$1" .sh) log=$logs/$(basename "$1" .sh)
	left=$(((end - SECONDS) / $#))
	export TIME=$((left > 5 ? left : 5))
	begin=$SECONDS
	# What hangs is a finding too.
	timeout -k 10 $((TIME * 2 + 120)) "$1" >"$log" 2>"$log.err" &
	part=$!
	wait "$part"
	rc=$? part=''
	running=$(leftovers)
	for pid in $running; do
		echo "left running: $(tr '\0' ' ' <"/proc/$pid/cmdline")" >>"$log.err"
		kill -KILL "$pid"
	done
	[ "$rc" -ne 0 ] || [ -z "$running" ] || rc=left
	case $rc in
	0) word=ok ;;
	124 | 137) word=HANGS ;;
	*) word=FOUND found=1 ;;
	esac
	printf '%-14s %-5s %4d s  %s\n' "$name" "$word" $((SECONDS - begin)) \
	    "$(tail -n 1 "$log")"
	if [ "$word" != ok ]; then
		found=1
		tail -n 5 "$log.err" | sed 's/^/    /'
		grep '^again: ' "$log" | sort -u | head -n 10 | sed 's/^/    /' |
		    grep . ||
		    echo "    again: TIME=$TIME SEED=$SEED $1"
		echo "    more in $log"
	fi
	shift
done
exit "$found"
