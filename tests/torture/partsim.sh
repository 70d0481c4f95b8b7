#!/usr/bin/env bash
# partsim.sh: connections of every kind through nets, for TIME seconds (60) with
# SEED: Unix and TCP, small buffers, full backlogs, early closing, few
# descriptors.  A healthy net must carry every byte to its end; so must one whose
# faults only hold bytes back; with the others nothing may hang.

set -uo pipefail

root=$(cd "$(dirname "$0")/../.." && pwd)
time=${TIME:-60} seed=${SEED:-1}
PATH=$(cd "${DSUTILS_BIN:-$root/build/bin}" && pwd):$PATH
work=$(mktemp -d)
cd "$work" || exit
run() { :; }		# helpers want that of bats
# shellcheck source=tests/support/helpers.bash
. "$root/tests/support/helpers.bash"
export PARTSIM_NET=$work/net
net=''

finish() {
	[ -z "$net" ] || kill "$net" 2>/dev/null
	wait 2>/dev/null
	cd / && rm -rf "$work"
}
trap finish EXIT

${CC:-cc} -O2 -D_GNU_SOURCE -pthread -o load \
    "$root/tests/torture/partsim_load.c" || exit 71

# One net: faults files buffer; what the load counted is added up.
conns=0 bytes=0 verbs=0
net() {
	local rc counted links=() i
	free_ports 6
	rm -f ready
	(ulimit -n "$2" && exec partsim up -s "$seed" -n 2 -b "$3" >ready) &
	net=$!
	watch=$net wait_until 10 grep -qsx ready ready || return
	links=(net/n1/to/n2 net/n2/raft "tcp:$port" "tcp:$((port + 1))"
	    "tcp:$((port + 2))" to.unix via.unix "tcp:$((port + 3))")
	for ((i = 2; i < ${#links[@]}; i += 2)); do
		partsim -q link n1 n2 listen "$(address "${links[i]}")" \
		    to "$(address "${links[i + 1]}")" || return
	done
	partsim -q node n2 listen "tcp:127.0.0.1:$((port + 4))" \
	    to "tcp:127.0.0.1:$((port + 5))" || return
	links+=("tcp:$((port + 4))" "tcp:$((port + 5))")
	counted=$(./load "$seed" "$piece" "$1" net/control "${links[@]}")
	rc=$?
	read -r i _ counted _ <<<"$counted"
	conns=$((conns + ${i:-0})) bytes=$((bytes + ${counted:-0}))
	# Whoever was there has gone, so nothing may stay behind.
	partsim -q wait conns n1 n2 0 within 60s &&
	    partsim -q wait conns '?' n2 0 within 60s || rc=1
	verbs=$((verbs + $(partsim log | grep -c '^at ')))
	partsim -q quit
	wait "$net" || rc=1
	net=''
	rm -f to.unix via.unix
	[ ! -e net/n1 ] || rc=1
	rm -rf net
	return "$rc"
}
address() {
	case $1 in
	tcp:*) echo "tcp:127.0.0.1:${1#tcp:}" ;;
	*) echo "unix:$1" ;;
	esac
}

piece=$((time / 8 > 0 ? time / 8 : 1))
rounds=0
while ((SECONDS + 2 * piece < time || rounds < 4)); do
	case $((rounds % 4)) in
	0) set -- 0 1024 4M ;;
	1) set -- 1 1024 64k ;;
	2) set -- 2 1024 64k ;;
	3) set -- $((rounds / 4 % 2)) 60 64k ;;
	esac
	if ! net "$@"; then
		echo "again: TIME=$time SEED=$seed $0"
		echo "faults $1, $2 descriptors, buffer $3, seed $seed"
		exit 1
	fi
	rounds=$((rounds + 1)) seed=$((seed + 1))
done
echo "$rounds nets, $conns connections, $((bytes >> 20)) MiB, $verbs verbs, nothing lost"
