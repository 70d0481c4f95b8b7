#!/usr/bin/env bats
# ideas.bats: the ideas of distributed systems, each as a test that you can copy.
#
#	bats ideas.bats			run all of them
#	bats -f leader ideas.bats	run those with this word in their name
#
# It needs bats 1.7 and dsutils in PATH, but neither root nor namespaces.  To write
# your own experiment, copy the fixture and the test that is most like yours.
# dsutils(7) explains the ideas, and lists the exit statuses.

bats_require_minimum_version 1.7.0

# --- the fixture ---------------------------------------------------------------------

setup() {
	cd "$BATS_TEST_TMPDIR" || return
	export RAFT_DIR=$PWD/net PARTSIM_NET=$PWD/net
	pids=()
}

teardown() {
	local pid
	for pid in "${pids[@]}"; do
		kill "$pid" 2>/dev/null || true
		wait "$pid" || true
	done
}

# Run a command until the test ends.  bats would wait for it if it kept descriptor 3.
background() {
	"$@" 3>&- &
	pids+=($!)
}

# Start a Raft cluster of $1 nodes, n1, n2 and so on, on a network of partsim.
start_cluster() {
	background raftctl run -q -n "$1" -C net sleep 600
	raftctl -W 30 wait --all
}

# Start three replicas of cap-demo's store, which has strong and eventual operations.
start_replicas() {
	local node
	background partsim -q up -n 3
	for node in n1 n2 n3; do
		background cap-demo node -q -C net -i "$node" --links
	done
	cap-demo put -C net -W 30 started yes
}

# Repeat a command until it succeeds, for at most 30 seconds.
eventually() {
	local deadline=$((SECONDS + 30))
	until "$@"; do
		[ "$SECONDS" -lt "$deadline" ] || return 1
		sleep 0.05
	done
}

# prints TEXT COMMAND ...: the command must succeed, and print exactly this text.
prints() {
	local got
	got=$("${@:2}") || return
	[ "$got" = "$1" ] || { echo "expected '$1', got '$got'"; return 1; }
}

# --- queues --------------------------------------------------------------------------

@test "a queue absorbs a spike, and its depth shows it" {
	qctl create orders
	touch busy			# The consumer is stuck while this file exists.
	background qpop -f -T 30 -x orders sh -c '
	    while [ -e busy ]; do sleep 0.05; done; echo "$1"' sh >handled

	seq 100 | qpush orders		# The producer does not wait for the consumer.
	eventually prints 1 qdepth -S in-flight orders
	prints 99 qdepth -S ready orders
	prints 100 qdepth orders

	rm busy
	eventually prints 0 qdepth orders
	seq 100 | cmp - handled
}

@test "a full queue slows its producer" {
	qctl create orders max-messages=3
	background qpush orders 1 2 3 4 5 2>producer.log
	producer=$!
	eventually grep -q 'full' producer.log
	prints 3 qdepth orders

	prints "$(seq 5)" qpop -f -n 5 orders	# Each message that leaves makes room.
	wait "$producer"
}

# In the next three tests, the job crashes its consumer with "kill -9 $PPID".

@test "at-least-once delivery repeats a job after a crash" {
	charge='echo "charged $(cat)" >>charges'
	qpush bills ann
	run qpop bills sh -c "$charge; kill -9 \$PPID"
	qpop -W 30 bills sh -c "$charge"
	prints $'charged ann\ncharged ann' cat charges
}

@test "an idempotent job makes the repeat harmless" {
	# The id of a message is the same in every try, so a repeat replaces the file.
	charge='echo "charged $(cat)" >charge.$Q_ID'
	qpush bills ann
	run qpop bills sh -c "$charge; kill -9 \$PPID"
	qpop -W 30 bills sh -c "$charge"
	prints 'charged ann' cat charge.*
}

@test "at-most-once delivery loses the message in a crash" {
	qpush bills ann
	run qpop -m bills sh -c 'kill -9 $PPID; exit; echo "charged $(cat)" >charges'
	[ ! -e charges ]
	prints 0 qdepth bills
}

@test "each key stays in order, while keys run in parallel" {
	qpush -k ann jobs ann-1 ann-2
	qpush -k bob jobs bob-1 bob-2
	# ann-1 is slow: it ends only after bob-2.  Meanwhile ann-2 must wait.
	qpop -a -P 2 -T 30 -x jobs sh -c '
	    while [ "$1" = ann-1 ] && ! grep -qs bob-2 finished; do sleep 0.05; done
	    echo "$1" >>finished' sh
	prints $'bob-1\nbob-2\nann-1\nann-2' cat finished
}

# --- partitions: CAP and PACELC ------------------------------------------------------

@test "in a split of 2 and 3, the minority refuses a linearizable read and answers a stale one" {
	start_cluster 5
	raftctl -W 30 put color blue
	raftctl -W 30 wait --all	# A put waits only for a majority.

	partsim partition n1,n2 n3,n4,n5
	raftctl -i n3 -W 30 put color red

	prints red raftctl -i n3 -W 30 get color
	run -69 raftctl -i n1 -W 2 get color
	prints blue raftctl -i n1 -c stale get color
}

@test "an eventual store accepts writes on both sides, and converges" {
	start_replicas
	partsim partition n1,n2 n3
	cap-demo put -C net -c eventual -i n1 cart tea
	cap-demo put -C net -c eventual -i n3 cart milk
	eventually prints tea cap-demo get -C net -c eventual -i n2 cart
	prints milk cap-demo get -C net -c eventual -i n3 cart

	partsim heal			# The later write wins, and the tea is lost.
	for node in n1 n2 n3; do
		eventually prints milk cap-demo get -C net -c eventual -i "$node" cart
	done
}

@test "without a partition, consistency costs latency" {
	put_ms() {
		local begin
		begin=$(date +%s%N)
		cap-demo put -C net -W 30 -c "$1" "$1-key" value || return
		echo $((($(date +%s%N) - begin) / 1000000))
	}
	start_replicas
	partsim delay all all 200ms

	strong=$(put_ms strong)
	eventual=$(put_ms eventual)
	echo "strong: $strong ms, eventual: $eventual ms"
	[ "$strong" -ge 800 ]		# It makes two round trips to a majority.
	[ "$eventual" -lt $((strong - 200)) ]
}

# --- consensus -----------------------------------------------------------------------

# Without a majority, a write is refused (69), or its outcome stays unknown (79).
cannot_write() {
	run raftctl -W 2 put color red
	[ "$status" -eq 69 ] || [ "$status" -eq 79 ]
}

@test "five nodes survive two failures, but not three" {
	start_cluster 5
	partsim kill n1,n2
	raftctl -W 30 put color blue
	partsim kill n3
	cannot_write
}

@test "three nodes survive one failure, but not two" {
	start_cluster 3
	partsim kill n1
	raftctl -W 30 put color blue
	partsim kill n2
	cannot_write
}

@test "four nodes survive no more failures than three do" {
	start_cluster 4
	partsim kill n1
	raftctl -W 30 put color blue
	partsim kill n2			# Two of four are no majority.
	cannot_write
}

@test "a killed leader is replaced in a higher term" {
	find_leader() {
		read -r leader term < <(raftctl status | awk '$2 == "leader" { print $1, $3 }')
	}
	start_cluster 3
	eventually find_leader
	old_leader=$leader old_term=$term

	partsim kill "$old_leader"
	eventually find_leader
	[ "$leader" != "$old_leader" ]
	[ "$term" -gt "$old_term" ]
}

@test "a lock survives the death of the leader" {
	start_cluster 3
	token=$(raftctl -W 30 lock --hold -t 5m deploy)

	old_leader=$(raftctl -W 30 leader)
	partsim kill "$old_leader"
	new_leader=$(raftctl -W 30 leader)
	[ "$new_leader" != "$old_leader" ]

	raftctl -W 30 put -F "deploy:$token" version 7	# The holder can still write.
	run -75 raftctl -W 2 lock deploy true		# Nobody else gets the lock.
}

@test "a Raft cluster refuses bulk data" {
	start_cluster 3
	head -c 2M /dev/zero >video
	run -65 raftctl -W 30 put video <video
	run -1 raftctl -W 30 get video
}
