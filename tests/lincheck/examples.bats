#!/usr/bin/env bats
# lincheck run with real stores, as an ordinary user: the experiments of
# examples/.  tests/torture/experiments.sh repeats them.

# bats file_tags=long
bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/hosts

setup_file() {
	PEERS=$("$REPO/tests/support/peers.sh" etcd-server redis-server redis-tools)
	export PEERS
}

setup() {
	setup_test
	need_hosts
	PATH=$PEERS:$PATH
}

# experiment status faults script [operand]: $FAULTS can ask for other faults.
experiment() {
	[ "$(wc -l <"$REPO/examples/$3")" -le 25 ]
	FAULTS=${FAULTS-$2} run "-$1" "${as_user[@]}" partsim run --hosts -n 3 \
	    "$REPO/examples/$3" "${@:4}"
	grep -q 'class="fault"' run.html
	grep "^<p>${3%.sh}.*${4-}.*: " run.html
}

# bats test_tags=slow
@test "experiment: Redis with Sentinel loses writes in a partition" {
	experiment 1 isolate redis-sentinel.sh
	assert_match "$output" 'faults: [1-9] isolate.verdict: not-eventual.*items: [1-9]'
}

# bats test_tags=slow
@test "experiment: Sentinel loses writes of a driver that finds the primary" {
	/usr/bin/python3 -c 'import redis' || skip 'python3-redis is missing'
	experiment 1 isolate redis-sentinel.sh driver
	assert_match "$output" ' 15\.[0-9]s .*verdict: not-eventual.*items: [1-9]'
}

# bats test_tags=slow
@test "experiment: Redis Cluster loses the shard that it does not persist" {
	experiment 1 kill redis-cluster.sh
	assert_match "$output" 'verdict: not-eventual.*items: [1-9]'
}

# bats test_tags=slow
@test "experiment: Redis Cluster with all shards on disk survives kills" {
	experiment 0 kill redis-cluster.sh yes
	assert_match "$output" 'verdict: eventual.items: 0 of'
}

# bats test_tags=slow
@test "experiment: raftnode loses nothing under cuts and kills" {
	[ -x "$DSUTILS_BIN/raftnode" ] || skip 'no libraft'
	experiment 0 isolate,kill raftnode.sh
	assert_match "$output" ' isolate, .* kill.*verdict: eventual.items: 0 of'
}

# bats test_tags=slow
@test "experiment: serializable reads of etcd are stale" {
	experiment 1 isolate etcd.sh serializable
	assert_match "$output" 'verdict: not-linearizable'
}

# bats test_tags=slow
@test "experiment: default reads of etcd survive a cut and a power cut" {
	experiment 0 isolate,powercut etcd.sh
	assert_match "$output" ' isolate, .* powercut.verdict: linearizable'
}

# bats test_tags=slow
@test "tutorial: a mistake in the client of dsutils-partitions(7) is no pass" {
	export PARTSIM_NET=net
	spawn_ready partsim up -n 3
	for i in 1 2 3; do spawn_ready cap-demo node -C net -i $i --links; done
	for mistake in s/get/typo/ s/put/typo/ 's/^at=/[ $1 = n3 ] || &/'; do
		sed -n '/^[.]." file: client/,/^[.]Ed/p' "$REPO/man/dsutils-partitions.7" |
		    sed "/^[.]/d; $mistake" >client
		run -2 lincheck run register -n n1,n2,n3 -r 30 --nemesis isolate \
		    --fault-limit 0.1 --settle 2 sh client '{node}' strong
	done
}
