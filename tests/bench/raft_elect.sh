#!/usr/bin/env bash
# raft_elect.sh: how soon "raftctl elect -f" learns of a new holder, and
# "raftctl watch" of a put, beside etcdctl; and what an observer costs a node
# while nothing changes.  Three nodes each; all clients ask a follower.
# "etcdctl elect" has no option for the ttl, so etcd's candidates are "etcdctl
# lock --ttl", whose keys the observer follows just as well.  For a holder that
# is killed, the target is etcd's median plus 0.3 s.

set -euo pipefail

# shellcheck source=tests/bench/bench.bash
. "$(dirname "$0")/bench.bash"
# shellcheck source=tests/bench/raft.bash
. "$root/tests/bench/raft.bash"
bench 'raftnode raftctl'
use_etcd
ttl=3
observers=100
idle_seconds=$(full 4 1)
export RAFT_DIR=$work/raft

ports 13
at() { echo "127.0.0.1:$((port + $1))"; }
raftctl -q init --plain "n1=tcp:$(at 1)" "n2=tcp:$(at 2)" "n3=tcp:$(at 3)"
for i in 1 2 3; do
	start 'grep -qsx ready "$log"' raftnode -q -C raft -i $i \
	    -a "tcp:$(at $((9 + i)))"
	node_pids+=("$started")
	start true etcd --name e$i --data-dir etcd$i \
	    --{listen,advertise}-client-urls="http://$(at $((3 + i)))" \
	    --{listen,initial-advertise}-peer-urls="http://$(at $((6 + i)))" \
	    --initial-cluster "e1=http://$(at 7),e2=http://$(at 8),e3=http://$(at 9)"
done
leader=0
until [[ $(curl -s "http://$(at $((4 + leader)))/metrics") = *'server_is_leader 1'* ]]; do
	leader=$(((leader + 1) % 3))
	sleep 0.1
done
ETCDCTL_ENDPOINTS=$(at $((4 + (leader + 1) % 3)))
export ETCDCTL_ENDPOINTS
raftctl -W 30 wait
raftctl -q -W 30 transfer n1

observe_raftnode() { exec raftctl -i 2 elect -f "$1"; }
observe_etcd() { exec etcdctl elect -l "$1"; }
stand_raftnode() { exec raftctl -q -i 2 -W 1m elect -t $ttl "$1" sleep 60; }
stand_etcd() { exec etcdctl lock --ttl $ttl "$1"; }

await_holder() { grep -qm 1 . <&5; }

time_change() {	# raftnode or etcd, the signal for the holder
	local name=job$BASHPID holder
	mkfifo "$name"
	exec 5<>"$name"
	start true eval "observe_$1 $name >&5"
	start true "stand_$1" "$name"
	holder=$started
	await_holder
	start true "stand_$1" "$name"
	sleep 0.5
	end_holder() { kill "-$1" "$holder" && await_holder; }
	seconds end_holder "$2"
}

compare_change() {	# title, signal, target
	local run target
	for ((run = 0; run < runs; run++)); do
		measure "raftnode.$2" "time_change raftnode $2"
		measure "etcd.$2" "time_change etcd $2"
	done
	target=$(spread "etcd.$2" | awk '{ printf "<= %.2f", 1 + 0.3 / $1 }')
	tell "$1" "${3:-$target}" "raftnode.$2" "etcd.$2"
}

about 'The time from the end of a holder until an observer prints its' \
    "successor. The ttl is $ttl s in both stores."
heading 'seconds to learn of a new holder'
compare_change 'the holder resigns; etcdctl elect -l' TERM '<= 2'
compare_change 'the holder is killed' KILL

# Both puts go over an open connection, so that no program's start is counted.
watch_raftnode() { exec raftctl -C "tcp:$(at 11)" watch key; }
watch_etcd() { exec etcdctl watch key; }
compose_put_raftnode() { printf -v request 'SET key new\r\n'; }
compose_put_etcd() {
	local body='{"key":"a2V5","value":"bmV3"}'	# the same in base64
	printf -v request '%s\r\n' 'POST /v3/kv/put HTTP/1.1' 'Host: etcd' \
	    "Content-Length: ${#body}" ''
	request+=$body
}

time_puts() {	# raftnode or etcd, the follower's address
	local request
	"compose_put_$1"
	mkfifo "watch$BASHPID"
	exec 5<>"watch$BASHPID"
	start true eval "watch_$1 >&5"
	sleep 1
	perl -MIO::Socket::INET -MTime::HiRes=time,sleep -e '
	    my $node = IO::Socket::INET->new($ARGV[0]) or die;
	    alarm 60;
	    for (1 .. 21) {
		sleep 0.05 + rand 0.1;
		my $begin = time;
		syswrite $node, $ARGV[1];
		1 until <STDIN> =~ /new$/;
		printf "%.3f\n", 1000 * (time - $begin);
		sysread $node, my $answer, 4096;
	    }' "$2" "$request" <&5 >.times
	spread .times | cut -d ' ' -f 1
}

about 'The time from a put on a quiet cluster until a watcher at a follower' \
    "prints it. etcd's put goes through its HTTP gateway."
heading 'ms until a watcher sees a put'
versus 'watch; etcdctl watch' '<= 2' "time_puts raftnode $(at 11)" \
    "time_puts etcd $ETCDCTL_ENDPOINTS"

# Clock ticks are too coarse for this.
nodes_ns() {
	local pid
	for pid in "${node_pids[@]}"; do cat "/proc/$pid/schedstat"; done |
	    awk '{ ns += $1 } END { printf "%.0f\n", ns }'
}

idle_cost() {	# the arguments of raftctl
	local i before
	for ((i = 0; i < observers; i++)); do
		start true raftctl -i 2 "$@"
		sleep 0.01	# so that their requests are spread over a second
	done
	before=$(nodes_ns)
	sleep "$idle_seconds"
	echo $((($(nodes_ns) - before) / 1000 / idle_seconds))
}

about "The processor time of all three nodes while $observers clients wait and" \
    'nothing changes. The peer is raftctl watch.'
heading "idle nodes' processor time, us a second"
versus 'elect -f; watch' '<= 1.2' 'idle_cost elect -f idle' 'idle_cost watch idle'
