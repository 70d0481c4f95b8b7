#!/usr/bin/env bash
# partsim_hosts.sh: a link between hosts beside a bridge of the kernel and beside
# the proxy; how exact its faults are; and what it takes to bring hosts up.

set -euo pipefail

# shellcheck source=tests/bench/bench.bash
. "$(dirname "$0")/bench.bash"
bench partsim
size=${SIZE:-$(full 1073741824 268435456)} trips=${TRIPS:-$(full 20000 3000)}
export PARTSIM_NET=$work/net
partsim run --hosts -n 1 true || { [ $? -eq 77 ] && echo 'no hosts: skipped'; exit; }
compile peer ../support/partsim_peer.c
peer=$work/peer

ready() { start 'grep -qs ready "$log"' "$@"; }

# Each kind of net sets $on, the words before "NODE command ...".
hosts() {
	ready partsim up --hosts -n 2
	on=(partsim exec)
	[ $# -eq 0 ] || partsim -q "$@"
}
bridge() {
	ready unshare -Urnm sh -ec 'mount -t tmpfs none /run
	    ip link add name hub up type bridge
	    for i in 1 2; do
		ip netns add n$i
		ip link add port$i up master hub type veth peer name eth0 netns n$i
		ip -n n$i address add 10.77.0.$i/24 dev eth0
		ip -n n$i link set eth0 up
	    done
	    ip netns exec n1 ping -c 1 -w 10 10.77.0.2
	    echo ready; exec tail -f /dev/null'
	on=(nsenter -t "$started" -U -m --preserve-credentials ip netns exec)
}

bulk() {	# bytes: MB/s
	ready "${on[@]}" n2 "$peer" drain tcp:0.0.0.0:9
	"${on[@]}" n1 "$peer" source tcp:10.77.0.2:9 "$1"
	wait "$started"
	sed -n 's/.*, \([0-9]*\) MB.*/\1/p' "$log"
}
trip() {	# count: us
	ready "${on[@]}" n2 "$peer" echo tcp:0.0.0.0:7
	"${on[@]}" n1 "$peer" rtt tcp:10.77.0.2:7 "$1" | cut -d ' ' -f 1
}
proxy_trip() {
	ports 2
	ready partsim up -n 2
	ready "$peer" echo "tcp:127.0.0.1:$port"
	partsim -q link n1 n2 listen "tcp:127.0.0.1:$((port + 1))" to "tcp:127.0.0.1:$port"
	"$peer" rtt "tcp:127.0.0.1:$((port + 1))" "$trips" | cut -d ' ' -f 1
}
overflow() {
	ready partsim exec n2 "$peer" sink tcp:0.0.0.0:9
	seq "$1" | partsim exec n1 xargs -P "$1" -I {} \
	    "$peer" source tcp:10.77.0.2:9 $((size / $1))
	partsim status | sed -n 's/.*overflow=//p'
}

about "One transfer between two hosts of partsim, and between two network" \
    "namespaces that the kernel joins. Both ends compute every byte, which may" \
    'limit either rate.'
compare 'TCP, MB/s' "hosts; bulk $size" \
    'a bridge of the kernel' '>= 0.7' "bridge; bulk $size"
about "Microseconds for 64 bytes to another host and back; less is better."
compare 'TCP trip, us' "hosts; trip $trips" \
    'the proxy' '<= 1.3' proxy_trip \
    'a bridge of the kernel' - "bridge; trip $trips"
about "Packets that partsim loses under load, although no fault is set."
heading 'healthy: packets lost'
figure '8 transfers at once' '<= 0' 'hosts; overflow 8'
figure '64 transfers at once' '<= 0' 'hosts; overflow 64'

off() {		# asked cmd ...: by how many per cent its figure differs
	"${@:2}" >figure
	awk -v asked="$1" '{ printf "%.2f\n", sqrt(($1 / asked - 1) ^ 2) * 100 }' figure
}
lost() {	# per cent, by the counter of the receiver's kernel
	for _ in 1 2 3 4 5; do
		partsim exec n1 perl -MSocket -e 'socket S, AF_INET, SOCK_DGRAM, 0;
		    send S, "x", 0, sockaddr_in(9, inet_aton "10.77.0.2") for 1 .. 2000'
		partsim exec n1 ping -c 1 10.77.0.100 >/dev/null
	done
	partsim exec n2 awk '/^Udp: [0-9]/ { print 100 - $3 / 100 }' /proc/net/snmp
}
about "How far the measured effect of a fault is from the one asked for."
heading 'faults: per cent off'
figure 'delay 10ms' '<= 10' 'hosts delay n1 n2 10ms; off 20000 trip 50'
figure 'rate 8mbit' '<= 10' 'hosts rate n1 n2 8mbit; off 2 seconds bulk 2000000'
figure 'rate 400mbit' '<= 10' 'hosts rate n1 n2 400mbit; off 2 seconds bulk 100000000'
figure 'loss 10%' '<= 10' 'hosts loss n1 n2 10%; off 10 lost'

up() { ready partsim up --hosts -n "$1"; }
most_mib() { awk '/^VmHWM/ { print $2 / 1024 }' "/proc/$started/status"; }
about "Time until a net of hosts is ready, and the memory that it takes."
heading 'coming up'
figure '5 hosts, s' '<= 0.1' 'seconds up 5'
figure '64 hosts, s' '<= 1' 'seconds up 64'
figure '64 hosts, MiB of partsim' '<= 64' 'up 64; most_mib'
