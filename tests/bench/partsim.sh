#!/usr/bin/env bash
# partsim.sh: what a hop through partsim costs beside the same hop through socat
# and through the smallest relay (relay.c), and what a net needs as its links grow.
# SIZE bytes (1 GiB) a transfer, TRIPS (20000) of 64 bytes there and back.

set -euo pipefail

# shellcheck source=tests/bench/bench.bash
. "$(dirname "$0")/bench.bash"
bench partsim socat
peer_version socat "$(version_of socat -V)"
size=${SIZE:-$(full 1073741824 134217728)} conns=$(full 2000 500)
trips=${TRIPS:-$(full 20000 3000)}
export PARTSIM_NET=$work/net
compile peer ../support/partsim_peer.c
compile relay relay.c
peer=$work/peer

ready() { start 'grep -qs ready "$log"' "$@"; }
linked() { partsim -q link n1 n2 listen "$1" to "$2"; }

# --- one hop ----------------------------------------------------------------------

ports 11
tcp() { printf 'tcp:127.0.0.1:%d' $((port + $1)); }
socats() {	# name port [option ...]: to all four ends
	local path
	for path in sink echo; do
		start "[ -S $1.$path ]" socat "${@:3}" \
		    "UNIX-LISTEN:$work/$1.$path,fork" "UNIX-CONNECT:$work/$path"
	done
	start "(: </dev/tcp/127.0.0.1/$((port + $2))) 2>/dev/null" \
	    socat "${@:3}" "TCP-LISTEN:$((port + $2)),fork,reuseaddr,nodelay" \
	    "TCP-CONNECT:127.0.0.1:$port,nodelay"
	start "(: </dev/tcp/127.0.0.1/$((port + $2 + 1))) 2>/dev/null" \
	    socat "${@:3}" "TCP-LISTEN:$((port + $2 + 1)),fork,reuseaddr,nodelay" \
	    "TCP-CONNECT:127.0.0.1:$((port + 1)),nodelay"
}

ready partsim up -n 2
net=$started
ready "$peer" echo "$work/echo"
ready "$peer" echo "$(tcp 1)"
for end in sink echo; do
	linked "unix:$work/partsim.$end" "unix:$work/$end"
done
linked "$(tcp 2)" "$(tcp 0)"
linked "$(tcp 3)" "$(tcp 1)"
socats socat 4
socats large 6 -b 262144
ready "$work/relay" "$work/relay.sink" "$work/sink" \
    "$work/relay.echo" "$work/echo" "$(tcp 8)" "$(tcp 0)" "$(tcp 9)" "$(tcp 1)"
relay=$started

# MB/s from one end to the other: via to
bulk() {
	ready "$peer" drain "$2"
	"$peer" source "$1" "$size"
	wait "$started"
	sed -n 's/.*, \([0-9]*\) MB.*/\1/p' "$log"
}
on_unix() { bulk "$work/$1sink" "$work/sink"; }
on_tcp() { bulk "$(tcp "$1")" "$(tcp 0)"; }

cpu=''
trip() { $cpu "$peer" rtt "$1" "$trips" "${2:-1}" | cut -d ' ' -f 1; }
# Most of a trip on several processors is the time to wake an idle one.  partsim
# polls for 50 us after each event, so its processor never becomes idle: it
# buys short trips with processor time, which is shown beside them.  For the same
# reason "no hop" is always measured on one processor, where it is fastest.
no_hop() {	# address
	local cpu='taskset -c 0'
	ready $cpu "$peer" echo "$1"
	trip "$1"
}
spent() {	# pid address: its processor time for each trip, in us
	local before
	read -r before _ <"/proc/$1/schedstat"
	trip "$2" >/dev/null
	awk -v b="$before" -v n="$trips" '{ print ($1 - b) / n / 1000 }' "/proc/$1/schedstat"
}
round_trips() {	# where
	local many
	about "Microseconds for 64 bytes to an echo server and back, through the" \
	    "proxy or through the peer, on $1; less is better."
	compare "Unix trip, us, $1" "trip '$work/partsim.echo'" \
	    'the smallest relay' '<= 1.2' "trip '$work/relay.echo'" \
	    'socat' - "trip '$work/socat.echo'" \
	    'a direct connection, on 1 CPU' - "no_hop '$work/near'"
	versus 'the relay: processor time for one trip' - "spent $net '$work/partsim.echo'" \
	    "spent $relay '$work/relay.echo'"
	for many in 100 "$conns"; do
		versus "the relay, with $many connections open" '<= 1.2' \
		    "trip '$work/partsim.echo' $many" "trip '$work/relay.echo' $many"
	done
	about "The same round trip over TCP."
	compare "TCP trip, us, $1" "trip $(tcp 3)" \
	    'the smallest relay' '<= 1.2' "trip $(tcp 9)" \
	    'socat' - "trip $(tcp 5)" \
	    'a direct connection, on 1 CPU' - "no_hop $(tcp 10)"
	versus 'the relay: processor time for one trip' - "spent $net $(tcp 3)" "spent $relay $(tcp 9)"
	for many in 100 "$conns"; do
		versus "the relay, with $many connections open" '<= 1.2' "trip $(tcp 3) $many" \
		    "trip $(tcp 9) $many"
	done
}

about "One transfer through the proxy, and through each peer instead." \
    "The smallest relay only copies bytes between sockets."
compare 'Unix socket, MB/s' 'on_unix partsim.' \
    'socat' '>= 1' 'on_unix socat.' \
    'socat -b 262144' '>= 1' 'on_unix large.' \
    'the smallest relay' - 'on_unix relay.' \
    'a direct connection' - 'on_unix ""'
about "The same transfer over TCP."
compare 'TCP, MB/s' 'on_tcp 2' \
    'socat' '>= 1' 'on_tcp 4' \
    'socat -b 262144' '>= 1' 'on_tcp 6' \
    'the smallest relay' - 'on_tcp 8' \
    'a direct connection' - 'on_tcp 0'
round_trips "$(nproc) CPUs"
# What a hop computes, without waking up other processors.
if command -v taskset >/dev/null; then
	for pid in "${pids[@]}"; do taskset -apc 0 "$pid" >/dev/null; done
	cpu='taskset -c 0'
	round_trips '1 CPU'
	cpu=''
fi
stop

# --- many links -------------------------------------------------------------------

# Nodes, each linked to each, with an echo.
net() {
	local i j
	stop
	rm -rf net
	ready partsim up -n "$1"
	net=$started links=''
	for ((i = 1; i <= $1; i++)); do
		ready "$peer" echo "$work/net/n$i/raft"
		for ((j = 1; j <= $1; j++)); do
			[ "$i" = "$j" ] || links+=,$work/net/n$i/to/n$j
		done
	done
	links=${links#,}
}
most_mib() { awk '/^VmHWM/ { print $2 / 1024 }' "/proc/$net/status"; }
# Connections over all links, each used; then cut, used, and healed.
many() {
	rm -f in
	mkfifo in
	exec 8<>in
	start true "$peer" many "$links" "$conns" <in
	echo >&8
	until grep -q "round 1: $conns" "$log"; do sleep 0.05; done
}
many_cut() {
	many
	partsim -q cut all all
	echo >&8
	partsim -q wait bit within 10s
	partsim -q heal
	until grep -q "round 2: $conns" "$log"; do sleep 0.05; done
}
# Answers of the control socket while so many connections send all they can.
answer() {
	ready "$peer" sink "$work/drain"
	linked "unix:$work/flood.$BASHPID" "unix:$work/drain"
	ready "$peer" flood "$work/flood.$BASHPID" "$conns"
	partsim -q wait conns n1 n2 "$conns" within 120s
	"$peer" ask "$work/net/control" seed 200 | cut -d ' ' -f 2
}

about "As the proxy gets more links: one round trip; its memory with $conns" \
    "connections; and the time to answer a verb while as many flood it."
columns "size of the net" 'trip, us' 'MiB' 'answer, us'
for nodes in $(full '2 5 10 15' '2 15'); do
	net "$nodes"
	trip=$(value 'trip "$work/net/n1/to/n2"')
	mib=$(value 'many; most_mib')
	answer=$(value answer)
	row "$((nodes * (nodes - 1))) links" "$trip" "$mib" "$answer"
done
runs=1
about "The largest of these nets, against its limits."
heading "$((nodes * (nodes - 1))) links"
figure '99 % of verbs in a flood answered within, us' '<= 10000' answer
net "$nodes"
figure "memory with $conns connections, MiB" '<= 64' 'many; most_mib'
figure 'memory after a cut and its healing, MiB' '<= 64' 'many_cut; most_mib'
