#!/usr/bin/env bash
# raft.sh: real nodes behind partsim for TIME seconds (60) with SEED: random
# cuts, kills, stops and restarts under load.  They take a snapshot every few
# entries, on disks with slow directories, and in each round a new node takes the
# place of an old one.  Every round ends with healing, agreement, a write, and
# lincheck's verdict.  NODES is 3 or 5.

set -uo pipefail

root=$(cd "$(dirname "$0")/../.." && pwd)
time=${TIME:-60} seed=${SEED:-1}
PATH=$(cd "${DSUTILS_BIN:-$root/build/bin}" && pwd):$PATH
if ! command -v raftnode >/dev/null; then
	echo 'torture/raft: no raftnode, skipped'
	exit 0
fi
work=$(mktemp -d)
cd "$work" || exit
BATS_TEST_TMPDIR=$work
run() { :; }		# helpers want that of bats
# shellcheck source=tests/support/helpers.bash
. "$root/tests/support/helpers.bash"
# shellcheck source=tests/support/raft.bash
. "$root/tests/support/raft.bash"
export watch=''
spawn_pids=() spawned=''
RANDOM=$seed
nodes=${NODES:-3}
members=()
for ((i = 1; i <= nodes; i++)); do members+=("$i"); done
newest=$nodes most=30		# nodes that there may ever be

finish() {
	local pid
	for pid in "${spawn_pids[@]}"; do kill -CONT "$pid"; kill -KILL "$pid"; done 2>/dev/null
	wait 2>/dev/null
	[ -n "${keep-}" ] && { echo "kept: $work"; return; }
	cd / && rm -rf "$work"
}
trap finish EXIT
die() {
	keep=yes
	echo "again: TIME=$time SEED=$seed NODES=$nodes $0"
	echo "$*, seed $seed round $round"
	exit 1
}

node() { echo "${members[RANDOM % ${#members[@]}]}"; }

nap_ms() {
	local until=$(($(now_us) + $1 * 1000))
	while [ "$(now_us)" -lt "$until" ]; do nap; done
}

# Each member reaches its neighbours only.
ring() {
	local i n=${#members[@]}
	for ((i = 0; i < (n > 3 ? n : 1); i++)); do
		partsim -q cut "n${members[i]}" "n${members[(i + 2) % n]}"
	done
}

halves() {
	local half=$((${#members[@]} / 2)) a b
	a=$(printf ',n%s' "${members[@]:0:half}")
	b=$(printf ',n%s' "${members[@]:half}")
	partsim -q partition "${a#,}" "${b#,}"
}

fault() {
	local a b
	a=$(node) b=$(node)
	case $((RANDOM % 9)) in
	0) partsim -q isolate n$a ;;
	1) [ "$a" = "$b" ] || partsim -q cut n$a n$b ;;
	2) ring ;;
	3) [ "$a" = "$b" ] || partsim -q oneway n$a n$b ;;
	4) halves ;;
	5) [ "$a" = "$b" ] || partsim -q flap n$a n$b up 200ms down 200ms ;;
	6) node_kill KILL "$a"; nap_ms $((RANDOM % 1500)); again "$a" ;;
	7) node_kill STOP "$a"; nap_ms $((RANDOM % 900)); node_kill CONT "$a" ;;
	8) raftctl -W 1 transfer 2>/dev/null ;;
	esac >/dev/null
}

again() { node_start "$1" >>log 2>&1 || die "n$1 does not start"; }

# The same digest on all members, and no fewer than they should be.
members_agree() {
	local i
	for i in "${members[@]}"; do
		info "$i" digest | grep . || return
	done | sort -u | awk 'END { exit NR != 1 }'
}

# Ask until the list of members says that it is done: an answer may be lost.
member() {	# what it will say, or nothing; verb; node
	is() {
		raftctl -W 2 member "$2" "n$3" 2>/dev/null
		raftctl -W 2 member >list 2>/dev/null || return
		if [ -n "$1" ]; then grep -qx "n$3	$1" list; else ! grep -q "^n$3	" list; fi
	}
	wait_until 60 is "$@" >>log || die "member $2 n$3"
}

replace_one() {
	local at=$((RANDOM % ${#members[@]})) old
	[ "$newest" -lt "$most" ] || return 0
	newest=$((newest + 1)) old=${members[at]}
	member learner add "$newest"
	again "$newest"
	member voter promote "$newest"
	member '' remove "$old"
	node_kill KILL "$old"
	rm -r "$RAFT_DIR/n$old/data"
	members[at]=$newest
}

mkdir load
read -ra cc <<<"${CC:-cc}"
read -ra hiredis < <(pkg-config --cflags --libs hiredis)
"${cc[@]}" -std=c11 -O2 -D_GNU_SOURCE -pthread -o load/load \
    "$root/tests/support/raft_load.c" \
    "${hiredis[@]}" || exit
load=$work/load/load
"${cc[@]}" -O2 -D_GNU_SOURCE -fPIC -shared -o slowdir.so \
    "$root/tests/torture/slowdir.c" || exit
raftnode() {
	LD_PRELOAD=$work/slowdir.so SLOWDIR_MS=$((RANDOM % 3 * 100)) \
	    exec "$(type -P raftnode)" "$@"
}
round=0
export RAFT_DIR=$work/raft PARTSIM_NET=$work/raft
spawn_ready partsim up -s "$seed" -n "$most" >>log 2>&1 || die 'no net'
cluster "$nodes" --links --snapshot-entries 16 >>log 2>&1 || die 'no cluster'
for ((end = SECONDS + time; SECONDS < end; )); do
	round=$((round + 1))
	"$load" -C "$RAFT_DIR" -W 8 -N "$newest" -s $((seed * 1000 + round)) \
	    >"history.$round" 2>load.err &
	load_pid=$!
	for ((i = 0; i < 6; i++)); do
		fault
		nap_ms $((RANDOM % 900))
		[ $((RANDOM % 2)) -eq 0 ] || partsim -q heal >/dev/null
	done
	partsim -q heal >/dev/null
	replace_one
	wait "$load_pid" || die 'load failed'
	raftctl -W 10 put soon "$round" || die 'no write after healing'
	wait_until 20 members_agree >>log || die 'no agreement'
	# Keys begin absent in the first round only; later ones start afresh.
	verdict=$(lincheck -m cas-register -W 60 "history.$round") ||
	    die "history.$round: $verdict"
	for k in 0 1 2; do raftctl del "k$k"; done
	echo "round $round: $(cat load.err), $verdict"
done
echo "$round rounds of cuts, kills and stops, $(cat history.* | wc -l) operations:" \
    "$(grep -h snapshot_fetched spawn.*.err | wc -l) snapshots sent:" \
    "all linearizable, all nodes agree"
