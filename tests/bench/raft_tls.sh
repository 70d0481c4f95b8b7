#!/usr/bin/env bash
# raft_tls.sh: what TLS costs.  Three nodes talk over TCP on this machine; clients wait
# for each answer of the leader, with 100-byte values.  Connecting is part of our
# figures, but not of etcd's.  Our client is in C and etcd's in Go, so the
# servers' own processor time is compared too.

set -euo pipefail

# shellcheck source=tests/bench/bench.bash
. "$(dirname "$0")/bench.bash"
# shellcheck source=tests/bench/raft.bash
. "$root/tests/bench/raft.bash"
# shellcheck source=tests/support/tls.bash
. "$root/tests/support/tls.bash"
bench 'raftnode raftctl' redis-tools
use_etcd

build_go etcd_load raft_etcd.go
certificate node IP:127.0.0.1
declare -A base		# node K of a cluster serves clients at this port + K

cluster() {	# name, an option of init, options of raftnode
	local i at=tcp:127.0.0.1
	ports 7
	base[$1]=$port
	raftctl -C "$1" init "$2" n1=$at:$((port + 4)) n2=$at:$((port + 5)) \
	    n3=$at:$((port + 6))
	for i in 1 2 3; do
		start 'grep -qsx ready "$log"' raftnode -q -C "$1" -i $i -e 1s \
		    -a $at:$((port + i)) "${@:3}"
		[ "$1" != all ] || node_pids+=("$started")
	done
	raftctl -C "$1" -W 30 wait
}

etcds() {	# sets $end, the leader
	local i at=https://127.0.0.1
	ports 7
	for i in 1 2 3; do
		start true etcd --name e$i --data-dir "$work/etcd/$i" \
		    --{listen,initial-advertise}-peer-urls="$at:$((port + 3 + i))" \
		    --{listen,advertise}-client-urls="$at:$((port + i))" \
		    --{,peer-}cert-file=node.crt --{,peer-}key-file=node.key \
		    --peer-trusted-ca-file ca.crt --peer-client-cert-auth --initial-cluster \
		    "e1=$at:$((port + 4)),e2=$at:$((port + 5)),e3=$at:$((port + 6))"
		etcd_pids+=("$started")
	done
	for ((i = 0; i < 600; i++)); do
		end=$at:$((port + 1 + i % 3))
		[[ $(curl -sm 2 --cacert ca.crt "$end/metrics") != \
		    *$'\netcd_server_is_leader 1'* ]] || return 0
		sleep 0.1
	done
	return 1
}

requests() { echo $((($1 * 2000 + 3000) / $(full 1 5))); }

ours() {	# cluster, clients, options of redis-benchmark
	local leader
	leader=$(raftctl -C "$1" status | awk '$2 == "leader" { print substr($1, 2) }')
	redis-benchmark -h 127.0.0.1 -p $((${base[$1]} + leader)) "${@:3}" -t set -d 100 \
	    -r 10000 -c "$2" -n "$(requests "$2")" --csv | tail -n 1 | cut -d '"' -f 4
}

ours_with_tls() {
	local before
	before=$(cpu_us "${node_pids[@]}")
	ours all "$1" --tls --cacert ca.crt
	note_cpu ".cpu.ours.$1" "$before" "$(requests "$1")" "${node_pids[@]}"
}

theirs() {
	local before count=$(($(requests "$1") / 4))
	before=$(cpu_us "${etcd_pids[@]}")
	SSL_CERT_FILE=ca.crt ./etcd_load "$end" put "$1" $count | cut -d ' ' -f 1
	note_cpu ".cpu.etcd.$1" "$before" $count "${etcd_pids[@]}"
}

cluster plain --plain
cluster keyed -q
cluster all -q --tls-cert node.crt --tls-key node.key
etcds
for n in 1 64; do
	about "Three nodes use TLS with each other and with their clients ($n)," \
	    'who write 100-byte values to the leader and wait for each answer.'
	compare "puts/s with TLS, clients: $n" "ours_with_tls $n" \
	    'raftnode, plain TCP' '>= 0.7' "ours plain $n" \
	    'etcd with TLS' '>= 1' "theirs $n"
	versus 'TLS only between nodes; raftnode, plain TCP' '>= 0.8' "ours keyed $n" "ours plain $n"
	tell "servers' processor time, us a put; etcd" - .cpu.{ours,etcd}.$n
done
