#!/usr/bin/env bash
# raft_failover.sh: the time from the loss of the leader's machine to the next
# acknowledged write, beside etcd.  Three nodes on hosts of partsim call each
# other by name and with TLS.  Both have raftnode's default timeouts: 50 ms for
# a heartbeat and 300 ms for an election.  Each trial has a new cluster.
# The target is 1.25 times etcd's median plus one round trip.
# TRIPS (1 50 150) are the round trips in ms.  A trial mostly waits, so LANES
# (5) of them run side by side.

set -euo pipefail

# shellcheck source=tests/bench/bench.bash
. "$(dirname "$0")/bench.bash"
# shellcheck source=tests/bench/raft.bash
. "$root/tests/bench/raft.bash"
# shellcheck source=tests/support/dns.bash
. "$root/tests/support/dns.bash"
# shellcheck source=tests/support/tls.bash
. "$root/tests/support/tls.bash"
bench 'raftnode raftctl partsim' dnsmasq-base
use_etcd
runs=${TRIALS:-$(full 10 1)}
read -ra trips <<<"${TRIPS:-1 50 150}"
faults=('no other fault' '1% loss' 'silent DNS')
lanes=${LANES:-5}
if ! partsim run --hosts -n 1 true; then
	echo 'no namespaces: skipped'
	exit 0
fi
certificate node "$(printf %s, DNS:db{1..3}.test IP:10.77.0.{1..3})IP:127.0.0.1"

start_raftnode() {
	local i
	raftctl -C data init n1=tcp:db1.test:7001 n2=tcp:db2.test:7001 \
	    n3=tcp:db3.test:7001
	for i in 1 2 3; do
		start true partsim exec n$i "${with_dns[@]}" raftnode -C data \
		    -i $i -a tcp:0.0.0.0:6379
	done
}

start_etcd() {
	local i all=''
	for i in 1 2 3; do all+=${all:+,}e$i=https://db$i.test:7001; done
	for i in 1 2 3; do
		start true partsim exec n$i "${with_dns[@]}" etcd --name e$i \
		    --data-dir data/$i --initial-cluster "$all" \
		    --heartbeat-interval 50 --election-timeout 300 \
		    --listen-peer-urls https://0.0.0.0:7001 \
		    --initial-advertise-peer-urls https://db$i.test:7001 \
		    --{listen,advertise}-client-urls=http://10.77.0.$i:6379 \
		    --peer-cert-file=../node.crt \
		    --peer-key-file=../node.key \
		    --peer-trusted-ca-file ../ca.crt --peer-client-cert-auth
	done
}

time_failover() {	# raftnode or etcd, round trip in ms, fault
	local i before=()
	rm -rf net data
	export PARTSIM_NET=$PWD/net
	start 'grep -qsx ready "$log"' partsim up --hosts -n 4
	write_dns_files
	start 'grep -qs "read .*names" "$log"' "${name_server[@]}"
	for i in 1 2 3; do
		partsim -q delay n$i n$((i % 3 + 1)) $(($2 * 500))us
		[ "$3" != '1% loss' ] || partsim -q loss n$i n$((i % 3 + 1)) 0.01
	done
	[ "$3" != 'silent DNS' ] || before=('pause n4')
	"start_$1"
	partsim exec '?' python3 "$root/tests/bench/raft_failover.py" "$1" \
	    "${before[@]}"
}

list_trials() {
	local run fault trip
	for ((run = 0; run < runs; run++)); do
		for fault in "${faults[@]}"; do
			for trip in "${trips[@]}"; do
				printf '%s\n' {raftnode,etcd}" $trip $fault"
			done
		done
	done
}

run_lane() {	# a file with its share of the trials
	local store trip fault
	mkdir "$1.work"
	cd "$1.work"
	while read -ru 4 store trip fault; do
		measure "../$store.$trip.$fault" \
		    "time_failover $store $trip '$fault'"
	done 4<"../$1"
}

list_trials | split -n "r/$lanes" - lane.
measuring=()
for lane in lane.*; do
	run_lane "$lane" &
	measuring+=($!)
done
for pid in "${measuring[@]}"; do wait "$pid"; done

for fault in "${faults[@]}"; do
	about "The median time from the loss of the leader's machine to the next" \
	    "write, with $fault. Three nodes use names and TLS, and raftnode" \
	    'and etcd both have an election timeout of 300 ms. The client tries a' \
	    "surviving node every 25 ms, without TLS, and etcd's over HTTP." \
	    "Each row has $runs trials, $lanes at a time, and 15 s is the limit."
	heading "seconds to fail over, $fault"
	for trip in "${trips[@]}"; do
		target=$(spread "etcd.$trip.$fault" | awk -v trip="$trip" \
		    '{ printf "<= %.2f", 1.25 + trip / 1000 / $1 }')
		tell "round trip of $trip ms; etcd" "$target" \
		    "raftnode.$trip.$fault" "etcd.$trip.$fault"
	done
	tell "round trip of $trip ms, range of our trials" '<= 3' \
	    "raftnode.$trip.$fault"
done
