#!/bin/sh
# queue_crash: crashes, power cuts, failing disks and damaged files against the
# queue's programs, by the scenarios in support/powercut/.
#
#   queue_crash.sh [scenario ...]      samples, seed after seed, for TIME
#   queue_crash.sh all [scenario ...]  everything once: an hour or more
#   queue_crash.sh cut [scenario ...]  power cuts alone, STATES (3000) tried of
#                                      each scenario, and their sum
#   queue_crash.sh build               the tools only, into build/torture
#
# Environment: DSUTILS_BIN the programs (build/bin), TIME seconds (300), SEED
# the first (1), JOBS processes (2), CC, KEEP a directory for what failed
# (build/torture/failed).  Exit status: 0 all good, 1 not, 64 and more: broken.
set -u
cd "$(dirname "$0")/../.." || exit 71

: "${DSUTILS_BIN:=build/bin}" "${TIME:=300}" "${SEED:=1}" "${JOBS:=2}"
: "${CC:=cc}" "${KEEP:=build/torture/failed}"
src=tests/support/powercut
out=build/torture

build() {
	mkdir -p "$out/toy" || exit 73
	# Several tests want them at once.
	exec 9>"$out/lock" && flock 9 || exit 73
	if [ -e "$out/done" ] &&
	    [ -z "$(find "$src" -name '*.[ch]' -newer "$out/done")" ]; then
		exec 9>&-
		return
	fi
	set -- -std=c11 -D_GNU_SOURCE -O1 -g -Wall -Wextra -I.
	$CC "$@" -fPIC -shared -o "$out/crashshim.so" "$src/crashshim.c" \
	    -pthread &&
	$CC "$@" -o "$out/toy/qpush" "$src/toyqueue.c" || exit 70
	for prog in qpop qdepth qctl; do
		ln -sf qpush "$out/toy/$prog" || exit 70
	done
	for prog in powercut bitflip; do
		$CC "$@" -o "$out/$prog" "$src/$prog.c" "$src/oracle.c" \
		    "$src/scenario.c" "$src/trial.c" "$src/run.c" \
		    "$src/tree.c" "$src/cutmodel.c" || exit 70
	done
	touch "$out/done"
	exec 9>&-
}

# Samples end when time is over; a test that is broken ends all of it.
try() {
	[ "$what" != sample ] || [ "$(date +%s)" -lt "$end" ] || return 0
	echo "# $*"
	"$@" >"$said"
	rc=$?
	cat "$said"
	cat "$said" >>"$said.all"
	[ "$rc" -lt 64 ] || exit "$rc"
	[ "$rc" -eq 0 ] || echo "again: $*"
}

summary() {
	awk -v scenarios="$1" '{
		for (i = 2; i <= NF; i++) {
			if ($i ~ /^tried/) tried += $(i - 1)
			if ($i == "bad") bad += $(i - 1)
		}
	}
	END {
		printf "%d crashes, cuts, faults and damages in %d scenarios, " \
		    "%d bad\n", tried, scenarios, bad
		exit(bad > 0)
	}' "$said.all"
}

# One scenario: how many states of a cut, kills, failures, damages of each
# kind (0: all), and the distance of the kills whose outcome is cut as well.
run() {
	scn=$1 cuts=$2 kills=$3 fails=$4 flips=$5 step=$6
	set -- -b "$DSUTILS_BIN" -j "$JOBS" -s "$SEED" \
	    -k "$KEEP/$(basename "$scn" .scn)"
	try "$out/powercut" "$@" -n "$cuts" cut "$scn"
	try "$out/powercut" "$@" -n "$kills" kill "$scn"
	try "$out/powercut" "$@" -n "$fails" fail "$scn"
	for damage in flip trim grow gone; do
		try "$out/bitflip" "$@" -n "$flips" $damage "$scn"
	done
	n=$((1 + SEED % step))
	while [ "$n" -lt 200 ]; do
		try "$out/powercut" "$@" -n $((cuts / 20 + 20)) -K "$n" cut \
		    "$scn"
		n=$((n + step))
	done
}

what=sample
case ${1-} in
build | all | cut)
	what=$1
	shift
	;;
-*)
	echo "usage: queue_crash.sh [build | all | cut] [scenario ...]" >&2
	exit 64
	;;
esac
build
[ "$what" != build ] || exit 0
mkdir -p "$KEEP" || exit 73
[ $# -gt 0 ] || set -- "$src"/*.scn

said=$(mktemp) || exit 73
trap 'rm -f "$said" "$said.all"' EXIT
end=$(($(date +%s) + TIME)) done=0
if [ "$what" = cut ]; then
	for scn; do
		try "$out/powercut" -b "$DSUTILS_BIN" -j "$JOBS" -s "$SEED" \
		    -k "$KEEP/$(basename "$scn" .scn)" -n "${STATES:-3000}" \
		    cut "$scn"
	done
	summary $#
	exit
fi
if [ "$what" = all ]; then
	for scn; do
		run "$scn" 10000 0 0 0 5
	done
	summary $#
	exit
fi
# From another scenario with each seed: short runs see all of them in the end.
i=$((SEED % $#))
while [ "$i" -gt 0 ]; do
	scn=$1
	shift
	set -- "$@" "$scn"
	i=$((i - 1))
done
# The less time, the fewer of each kind.
part=$((TIME < 400 ? TIME / 4 + 1 : 100))
while [ "$(date +%s)" -lt "$end" ]; do
	for scn; do
		[ "$(date +%s)" -lt "$end" ] || break
		run "$scn" $((4 * part)) "$part" 8 $((2 * part)) 67
		[ "$done" -eq $# ] || done=$((done + 1))
	done
	SEED=$((SEED + 1))
done
summary "$done"
