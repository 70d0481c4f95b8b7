#!/bin/bash
# A cluster of raftnode on TCP replaces a leader that is cut off.  In an empty directory:
#	partsim run --hosts -n 3 /path/to/raftnode.sh
set -eu
await() { until "$@"; do ((SECONDS < 120)) || exit 2; sleep 0.2; done &>/dev/null; }
on() { partsim exec "$1" raftctl -q -C "$1" -W 2 "${@:2}"; }	# a client on that host
find_leader() {
	leader=$(on "$1" status | awk '$2 == "leader" { print $1; exit }') && [ "$leader" ]
}

raftctl -q -C new init n1=tcp:10.77.0.1:7001 n2=tcp:10.77.0.2:7001 n3=tcp:10.77.0.3:7001
for n in n1 n2 n3; do
	# As on real machines, each host gets only the directory of its own node.
	mkdir $n
	mv new/$n $n/
	partsim exec $n raftnode -C $n -i $n &>$n.log &
done
for n in n1 n2 n3; do await on $n put motd hello; done
await find_leader n1
old=$leader other=n$((${leader#n} % 3 + 1))
echo "$old leads"

partsim -q isolate "$old"
await on "$other" put motd bye
await find_leader "$other"
echo "the majority has elected $leader, and stores bye"
on "$old" get motd 2>/dev/null || echo "$old, cut off, refuses to read: status $?"
echo "$old still has: $(on "$old" -i "$old" -c stale get motd)"

partsim -q assert bit
partsim -q heal
caught_up() { [ "$(on "$old" -i "$old" -c stale get motd)" = bye ]; }
await caught_up
echo "after healing, $old has bye"
