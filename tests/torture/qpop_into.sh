#!/usr/bin/env bash
# qpop_into.sh: type "find | qpush --resume | qpop --into" again after each kill
# and each power cut.  The file must equal that of an undisturbed serial run.
#
# Environment: DSUTILS_BIN the programs (build/bin), SEED, KILLS (1000) and
# CUTS (100).  Only those that hit a running program count.  TIME limits the
# seconds for both together.
# Exit status: 0 all good, 1 not; what failed is kept.

set -uo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
PATH=$(cd "${DSUTILS_BIN:-$root/build/bin}" && pwd):$PATH
seed=${SEED:-$RANDOM} kills_wanted=${KILLS:-1000} cuts_wanted=${CUTS:-100}
RANDOM=$seed
work=$(mktemp -d) net=''
cd "$work" || exit 73
trap '[ -z "$net" ] || kill "$net"; wait; [ -e failed ] || rm -rf "$work"' EXIT
export LC_ALL=C PARTSIM_NET=$work/net

fail() {
	echo "round $round, form $form: $*" | tee failed
	tail -n 5 log
	printf '%s\n' "kept: $work" "again: SEED=$seed $0"
	exit 1
}

mkdir images data
for i in {1..40}; do echo "$i" >"images/$((RANDOM % 6)) $i.iso"; done
find images -name '*.iso' >names
xargs -d '\n' -n 1 sha256sum <names >sums

# The forms: jobs, jobs with keys, batches, and a stream with keys.
push_options=('' '-F 1' '' '-F 1')
pop_options=('-P 8 -x' '-P 8 -x -r 1' '-P 2 -x -b 3 -r 1' '')
commands=(sha256sum sha256sum sha256sum '')
expected=(sums sums sums names)

# The names come in several pieces, so that qpush lives long enough to be hit.
cat >line <<'END'
noted() { echo "$BASHPID" >"$1.pid"; exec "$@"; }
find images -name '*.iso' |
    perl -pe '$| = 1; select undef, undef, undef, .01 if $. % 8 == 0' |
    noted qpush --resume $1 data/job |
    noted qpop $2 --into data/file data/job $3
echo "${PIPESTATUS[2]} ${PIPESTATUS[3]}" >statuses
END

type_line() {	# [wrapper ...]
	DSUTILS_BOOT_ID=boot$boots "$@" bash line "${push_options[form]}" \
	    "${pop_options[form]}" "${commands[form]}" </dev/null 2>>log
}

# The longest wait follows the speed of the machine: it shrinks after a miss.
span_ms=80
wait_at_random() {
	local ms=$((RANDOM * span_ms / 32768)) seconds
	printf -v seconds %d.%03d $((ms / 1000)) $((ms % 1000))
	until [ -s qpop.pid ] && [ -s qpush.pid ]; do
		kill -0 "$typed" 2>/dev/null || break
		sleep 0.002
	done
	sleep "$seconds"
}

kill_once() {
	local sides=(qpush qpop qpop 'qpush qpop') side
	type_line &
	typed=$!
	wait_at_random
	for side in ${sides[RANDOM % 4]}; do
		kill -KILL "$(<"$side.pid")" 2>/dev/null
	done
	wait "$typed"
	# qpop finds no queue if qpush was killed before it had made one.
	[[ $(<statuses) =~ ^(0|137|141)\ (0|66|137)$ ]] ||
		fail "statuses $(<statuses)"
	[[ $(<statuses) != *137* ]] || kills=$((kills + 1))
}

# partsim holds the syncs back for a moment, in which the line may still end.
cut_once() {
	local reply
	type_line partsim exec n1 2>>log &
	typed=$!
	wait_at_random
	reply=$(partsim powercut n1 2>>log) || fail "powercut: $reply"
	wait "$typed"
	boots=$((boots + 1))
	[[ $reply = *' processes=0 '* ]] || cuts=$((cuts + 1))
	[[ $reply = *' files=0 '* ]] || undone=$((undone + 1))
}

play_round() {	# disturbance
	local try
	form=$((round % ${#commands[@]}))
	round=$((round + 1))
	find data -mindepth 1 -delete
	for ((try = 0; try < 4; try++)); do
		rm -f ./*.pid
		: >statuses
		"$1"
		if [ "$(<statuses)" = '0 0' ]; then
			span_ms=$((span_ms * 2 / 3 + 1))
			cmp data/file "${expected[form]}" || fail 'status 0 lied'
			break
		fi
		span_ms=$((span_ms * 9 / 8 + 1))
	done
	type_line
	[ "$(<statuses)" = '0 0' ] || fail "last statuses $(<statuses)"
	cmp data/file "${expected[form]}" || fail 'the file differs'
}

round=0 form=0 boots=0 kills=0 cuts=0 undone=0
limit=${TIME:-86400}
while ((kills < kills_wanted && SECONDS < limit * 2 / 3)); do
	play_round kill_once
done

if ((cuts_wanted > 0)) && PARTSIM_NET='' partsim run --hosts -n 1 true; then
	find data -mindepth 1 -delete
	mkfifo ready
	partsim up --hosts -n 1 >ready 2>>log &
	net=$!
	exec 8<ready
	read -r _ <&8
	partsim disk n1 data >>log || fail 'no disk'
	while ((cuts < cuts_wanted && SECONDS < limit)); do
		play_round cut_once
	done
fi
echo "$round files through $kills kills and $cuts power cuts;" \
    "$undone cuts undid writes, $(grep -c unrecorded log) tails were moved"
