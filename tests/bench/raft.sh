#!/usr/bin/env bash
# raft.sh: puts and linearizable gets of raftnode beside etcd, clusters of the
# same size on one machine, with plain TCP for clients and between nodes.
# Clients send 100-byte values to the leader, and wait for each answer.  They
# are redis-benchmark and etcd's Go library, and share the processors with the
# servers, so the servers' own time is compared too.  Then what a cluster needs
# when idle, and how long it is without a leader.  EACH (2) is the seconds a
# measurement takes.

set -euo pipefail

# shellcheck source=tests/bench/bench.bash
. "$(dirname "$0")/bench.bash"
# shellcheck source=tests/bench/raft.bash
. "$root/tests/bench/raft.bash"
bench 'raftnode raftctl' redis-tools
use_etcd
peer_version 'its Go library' \
    "$(version_of dpkg-query -Wf '${Version}' golang-etcd-server-dev)"
each=${EACH:-$(full 2 0.3)}
export RAFT_DIR=$work/raft

build_go etcd_load raft_etcd.go

# --- clusters ---------------------------------------------------------------------

start_node() {
	start 'grep -qsx ready "$log"' raftnode -q -C "$RAFT_DIR" -i "$1" \
	    -a "tcp:127.0.0.1:$((base + $1))"
	node_pid[$1]=$started
}

leader() { raftctl status | awk '$2 == "leader" { print $1 }'; }

etcds() {	# how many
	local i peers=''
	ports $((2 * $1 + 1))
	for ((i = 1; i <= $1; i++)); do
		peers+=${peers:+,}e$i=http://127.0.0.1:$((port + 2 * i))
	done
	for ((i = 1; i <= $1; i++)); do
		start true etcd --name "e$i" --data-dir "$work/etcd/$i" \
		    --listen-peer-urls "http://127.0.0.1:$((port + 2 * i))" \
		    --initial-advertise-peer-urls "http://127.0.0.1:$((port + 2 * i))" \
		    --listen-client-urls "http://127.0.0.1:$((port + 2 * i - 1))" \
		    --advertise-client-urls "http://127.0.0.1:$((port + 2 * i - 1))" \
		    --initial-cluster "$peers"
		etcd_pid[i]=$started
	done
	until etcd_leader "$1"; do sleep 0.1; done
}

etcd_leader() {	# sets $end
	local i
	for ((i = 1; i <= $1; i++)); do
		end=http://127.0.0.1:$((port + 2 * i - 1))
		[[ $(curl -s "$end/metrics") != *'server_is_leader 1'* ]] ||
		    return 0
	done
	return 1
}

clusters() {	# how many nodes each
	local i members=()
	stop
	rm -rf raft etcd ./.n.*
	node_pid=() etcd_pid=()
	ports $((2 * $1 + 1))
	base=$port	# node K serves clients at this port + K
	for ((i = 1; i <= $1; i++)); do
		members+=("n$i=tcp:127.0.0.1:$((base + $1 + i))")
	done
	raftctl -q init --plain "${members[@]}"
	for ((i = 1; i <= $1; i++)); do start_node "$i"; done
	raftctl -W 10 wait
	etcds "$1"
}

# --- what is measured -------------------------------------------------------------

# Both tell rate, p50 and p99; the next turn lasts as long as it should.
load() {	# name clients command ...: with the number of requests at its end
	local name=$1.$2 n rate p50 p99 before servers=("${node_pid[@]}")
	[[ $name != etcd.* ]] || servers=("${etcd_pid[@]}")
	n=$(cat ".n.$name" 2>/dev/null) || n=$(($2 * 50 + 200))
	before=$(cpu_us "${servers[@]}")
	read -r rate p50 p99 < <("${@:3}" "$n")
	note_cpu ".cpu.$name" "$before" "$n" "${servers[@]}"
	awk -v r="$rate" -v s="$each" -v c="$2" \
	    'BEGIN { n = int(r * s); print (n > c ? n : c) }' >".n.$name"
	echo "$p50" >>".p50.$name"
	echo "$p99" >>".p99.$name"
	echo "$rate"
}

benchmark() {	# set|get clients pipeline requests
	local node
	node=$(leader)
	redis-benchmark -h 127.0.0.1 -p $((base + ${node#n})) -t "$1" -d 100 \
	    -r 10000 -c "$2" -P "$3" -n "$4" --csv | tail -n 1 | tr -d '"' |
	    cut -d , -f 2,5,7 | tr , ' '
}

ours() { load "ours.$1" "$2" benchmark "$1" "$2" 1; }
piped() { load "piped.$1" $(($2 * $3)) benchmark "$@"; }
etcd_() { load "etcd.$1" "$2" ./etcd_load "$end" "$1" "$2"; }

# --- side by side -----------------------------------------------------------------

clusters 3
about 'Clients write 100-byte values to the leader of three nodes on one' \
    'machine, and each waits for its answer. Both stores use TCP, and answer' \
    'after a sync that writes can share. redis-benchmark has a connection for' \
    "each client, and the clients of etcd's Go library share up to eight." \
    'The clients use the same processors as the servers.'
heading 'three nodes, puts/s'
versus '1 client; etcd' '>= 2.5' 'ours set 1' 'etcd_ put 1'
versus '16 clients' - 'ours set 16' 'etcd_ put 16'
versus '64 clients' '>= 3.8' 'ours set 64' 'etcd_ put 64'
versus '256 clients' '>= 4' 'ours set 256' 'etcd_ put 256'
about 'The same clients read the newest values. The peer is etcd.'
heading 'linearizable gets/s'
versus '1 client; etcd' - 'ours get 1' 'etcd_ get 1'
versus '64 clients' '>= 5' 'ours get 64' 'etcd_ get 64'
versus '256 clients' '>= 3.5' 'ours get 256' 'etcd_ get 256'

about 'The processor time of all three servers, without that of the clients,' \
    'for such a put and for a linearizable get.'
heading "servers' processor time, us a request"
for clients in 1 64; do
	tell "put, clients: $clients; etcd" - .cpu.{ours.set,etcd.put}.$clients
	tell "get, clients: $clients; etcd" - .cpu.{ours,etcd}.get.$clients
done

about 'The median and the 99th percentile of the requests above.'
columns 'how long one takes, ms' 'p50' 'p99' 'etcd p50' 'etcd p99'
middle() { spread "$1" | cut -d ' ' -f 1; }
for clients in 1 64 256; do
	for what in 'set put' 'get get'; do
		row "${what#* }, clients: $clients" \
		    "$(middle ".p50.ours.${what% *}.$clients")" \
		    "$(middle ".p99.ours.${what% *}.$clients")" \
		    "$(middle ".p50.etcd.${what#* }.$clients")" \
		    "$(middle ".p99.etcd.${what#* }.$clients")"
	done
done

about 'Memory, idle writes and pauses of the same three raftnodes.'
heading 'a node of three'
memory() { awk '/^VmRSS/ { print $2 / 1024 }' "/proc/${node_pid[1]}/status"; }
runs=1 figure 'memory after the requests above, MiB' '<= 50' memory
figure 'puts/s, 64 clients with pipelines of 32' - 'piped set 64 32'
turns=$runs runs=1
written() {
	awk '/^write_bytes/ { n += $2 } END { printf "%.0f\n", n }' \
	    "${node_pid[@]/%//io}"
}
idle() {
	local before
	cd /proc
	before=$(written)
	sleep 3
	echo $(($(written) - before))
}
figure 'memory after those pipelines, MiB' '<= 50' memory
figure 'idle, bytes written in 3 s' '<= 0' idle

# kill -9 of the leader until the next put is answered, 20 times; the 19th.
failover() {
	local i l begin times
	times=$(full 20 3)
	for ((i = 0; i < times; i++)); do
		l=$(leader)
		kill -KILL "${node_pid[${l#n}]}"
		begin=${EPOCHREALTIME/./}
		raftctl -W 10 put failover "$i" >&2
		echo $(((${EPOCHREALTIME/./} - begin) / 1000)) >>failovers
		start_node "${l#n}"
		until [ "$(raftctl status | grep -c follower)" -eq 2 ]; do
			sleep 0.05
		done
	done
	sort -n failovers | sed -n "$((times * 19 / 20))p"
}

# SIGTERM and a new start of each node while it leads; an error ends the writers.
restarts() {
	local i writers said
	for i in 1 2 3; do
		raftctl -W 10 transfer $i
		start 'grep -qsx ready "$log"' "$root/tests/support/raft_writers.pl" \
		    "$RAFT_DIR"/n[!$i]/client
		writers=$started said=$log
		kill "${node_pid[i]}"
		wait "${node_pid[i]}"
		start_node $i
		until [ "$(raftctl status | grep -c follower)" -eq 2 ]; do
			sleep 0.05
		done
		kill "$writers"
		wait "$writers"
		tail -n 1 "$said" >>pauses
	done
}
longest() { sort -n pauses | tail -n 1; }
restarts
figure 'longest pause in a rolling restart, ms' '<= 200' longest
disown "${node_pid[@]}"		# their end is no news
figure 'kill -9 of the leader to next put, p95, ms' '<= 1000' failover
runs=$turns

about 'The rate of writes in clusters of different sizes, beside etcd.'
heading 'puts/s of 64 clients'
for nodes in $(full '1 3 5 7' 5); do
	clusters "$nodes"
	versus "nodes: $nodes; etcd" - 'ours set 64' 'etcd_ put 64'
done
