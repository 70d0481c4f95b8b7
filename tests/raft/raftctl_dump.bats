#!/usr/bin/env bats
# shellcheck disable=SC2154,SC2016,SC2034	# bats sets status, output, stderr
# raftctl dump and load: a backup is whole, and of one cluster.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/raft
load ../support/raftctl

setup() { setup_raft; }

# bats test_tags=timed
@test "wait, dump, load: -c stale takes nothing from a node that had no leader" {
	raftctl init -n 3
	node_start 1
	run -69 raftctl -c stale -W 0.3 wait
	run -69 raftctl -c stale -W 0.3 dump
	run -69 raftctl -c stale -W 0.3 load <<-'EOF'
		{"raft_dump":1}
		{"keys":0}
	EOF
}

@test "load: a read error within a line is not a damaged dump" {
	raftctl init -n 1
	printf '{"raft_dump":1,"x":"%01000000d"}\n' 0 >dump
	ASAN_OPTIONS=$ASAN_OPTIONS:detect_leaks=0 run -74 strace -o trace \
	    -P "$PWD/dump" -e trace=read -e inject=read:error=EIO:when=2 \
	    raftctl load <dump
	assert_match "$stderr" 'stdin: Input/output error'
}

# bats test_tags=timed
@test "del, load: once a part is done, a failure is 79" {
	fake_node :500 '-CLUSTERDOWN no leader'
	run -79 raftctl -W 0.3 del $(seq 600)
	assert_match "$stderr" '500 keys are deleted'
	stop "$spawned"
	rm -r raft
	fake_node :1 :0 +OK '-CLUSTERDOWN no leader'
	{
		echo '{"raft_dump":1}'
		seq 600 | sed 's/.*/{"key":"&","value":""}/'
		echo '{"keys":600}'
	} >dump
	run -79 raftctl -W 0.3 load <dump
	assert_match "$stderr" 'loaded only [0-9]+ keys'
}

@test "load: keys that were sent and not confirmed are counted as such" {
	{
		echo '{"raft_dump":1}'
		seq -f '{"key":"%g","value":""}' 3
		echo '{"keys":3}'
	} >dump
	fake_node :1 :0 '-UNKNOWN perhaps done'
	run -79 raftctl -W 0 load <dump
	assert_match "$stderr" 'loaded only 0 keys, and perhaps 3 more'
	stop "$spawned"
	rm -r raft
	fake_node :1 :0 '-CLUSTERDOWN no leader'
	run -69 raftctl -W 0 load <dump
	assert_match "$stderr" 'loaded only 0 keys; '
}

@test "load: says so when others wrote meanwhile, 79" {
	local key='{"key":"a","value":"1"}' ends='{"key":"b","value":"","ttl_ms":1}'
	dump=$'{"raft_dump":1}\n'$key$'\n'$ends$'\n{"keys":2}'
	# One of the two keys ends, which is a change, too; at first while we count.
	fake_node :5 :0 +OK +OK :7 :1 :8 :8 :1 :8
	run -0 raftctl load <<<"$dump"
	stop "$spawned"
	rm -r raft
	fake_node :5 :0 +OK +OK :9 :1 :9
	run -79 raftctl load <<<"$dump"
	assert_match "$stderr" 'other clients wrote meanwhile'
	stop "$spawned"
	rm -r raft
	# The load takes longer than the key that ends lives, but it has not ended.
	fake_node :5 :0 '600 +OK' +OK :8 :2 :8
	run -79 raftctl load <<<"${dump/ms\":1/ms\":500}"
}

# The key ends between the change that is read and the question for its time.
@test "dump: a key that has ended is not kept for ever" {
	fake_node "$no_token" :1 $'*1\r\n:0' :2 "$(changes 3 '2 put k v')" '*-1' \
	    :3 "$(changes 4 '3 expire k')" $'$5\r\nid:n1'
	run -0 raftctl dump
	assert_eq "$output" $'{"raft_dump":1,"rev":3}\n{"keys":0}'
}

# At each revision there is one of the two.
@test "dump: a number that there is no memory for is not written as null" {
	local n
	cluster 1
	raftctl -W 30 put -t 1d session ann
	# json-c is part of the program; hiredis would crash.
	preload fail <<-'EOF'
		void *__libc_malloc(size_t);
		void *malloc(size_t len) {
			static int n;
			Dl_info caller;
			if (!dladdr(__builtin_return_address(0), &caller) ||
			    strstr(caller.dli_fname, ".so.") ||
			    ++n != atoi(getenv("FAIL_AT")))
				return __libc_malloc(len);
			close(creat("failed", 0600));
			errno = ENOMEM;
			return NULL;
		}
	EOF
	for ((n = 1; ; n++)); do
		FAIL_AT=$n LD_PRELOAD=$PWD/fail.so raftctl -W 30 dump >backup || :
		run -1 grep null backup
		rm failed || break
	done
	[ "$n" -gt 1 ]
}

# bats test_tags=quick
@test "dump: a key that takes the place of another meanwhile is not missing" {
	fake_node "$no_token" :1 $'*1\r\n:0' :2 "$(changes 3 '2 put old v')" '*-1' \
	    :4 "$(changes 5 '3 put new v' '4 del old')" \
	    $'*4\r\n$1\r\nv\r\n:3\r\n:3\r\n:-1' $'$5\r\nid:n1'
	run -0 raftctl dump
	assert_eq "${lines[0]}" '{"raft_dump":1,"rev":4}'
	assert_eq "${lines[1]}" '{"key":"new","value":"v"}'
	assert_eq "${lines[2]}" '{"keys":1}'
}

@test "dump: pages of two clusters are no backup" {
	local page=$'*2\r\n:1\r\n*4\r\n$1\r\nk\r\n$1\r\nv\r\n:1\r\n:-1'
	fake_node "$no_token" :2 "$page" "" $'*1\r\n:0' :0 $'$13\r\ncluster:other'
	run -75 raftctl -W 1h dump
	assert_eq "$output" ''
	assert_match "$stderr" 'another cluster'
}

@test "load: keys that went to a former cluster are not loaded" {
	printf '%s\n' '{"raft_dump":1}' '{"key":"a","value":"1","ttl_ms":9000}' \
	    '{"key":"b","value":"2"}' '{"keys":2}' >backup
	fake_node :0 :0 +OK "" +OK :1
	run -79 raftctl -W 1h load <backup
	assert_match "$stderr" 'created again'
}

@test "load: other revisions do not make up for keys in a former cluster" {
	printf '%s\n' '{"raft_dump":1}' '{"key":"a","value":"1","ttl_ms":9000}' \
	    '{"key":"b","value":"2"}' '{"keys":2}' >backup
	fake_node :0 :0 +OK "" +OK :2 :2 :2 $'$13\r\ncluster:other'
	run -79 raftctl -W 1h load <backup
	assert_match "$stderr" 'created again'
}

@test "load: a node that hangs up has not confirmed its cluster" {
	printf '%s\n' '{"raft_dump":1}' '{"key":"a","value":"1"}' '{"keys":1}' >backup
	fake_node :0 :0 "" +OK :1 :1 :1 ""
	run -79 raftctl -W 1h load <backup
	assert_match "$stderr" 'n1 did not say which cluster'
}

@test "load: says how many keys a dump has, and how many it should have" {
	raftctl init -n 1
	printf '%s\n' '{"raft_dump":1}' '{"key":"a","value":"1"}' '{"keys":0}' >backup
	run -65 raftctl load <backup
	assert_match "$stderr" 'line 3: it counts 0 keys, but the dump has 1;'
}

@test "load: a line with a key is never the last one" {
	fake_node :0 :0 +OK :2
	printf '%s\n' '{"raft_dump":1}' '{"key":"a","value":"1","keys":0}' >backup
	run -65 raftctl -W 1h load <backup
	assert_match "$stderr" 'the last line is missing'
	printf '%s\n' '{"key_b64":"Yg==","value":"2","keys":1,"ttl_ms":null}' >>backup
	run -65 raftctl -W 1h load <backup
	assert_match "$stderr" 'the last line is missing'
	echo '{"keys":2}' >>backup
	raftctl -W 1h load <backup
	assert_match "$(<asked)" 'MSET a 1 b 2'
}

@test "dump: the older release may be that of the node that was asked" {
	fake_node "$no_token" :0 '-ERR wrong number of arguments'
	run -78 raftctl -W 1h dump
	assert_match "$stderr" 'n1 or the leader runs an older release'
}

@test "dump: a cluster that was created while it waited is no backup" {
	fake_node "$no_token" "" :0 $'*1\r\n:0' :0 $'$13\r\ncluster:other'
	run -75 raftctl -W 1h dump
	assert_eq "$output" ''
}

@test "dump: a node that hangs up has not confirmed its cluster" {
	fake_node "$no_token" :0 $'*1\r\n:0' :0 ""
	run -75 raftctl -W 1h dump
	assert_eq "$output" ''
}

@test "dump: goes on after a broken connection to the same cluster" {
	local info
	raftctl -C raft init -n 1
	info=$(sed -n 's/^cluster /cluster:/p' raft/n1/data/cluster)
	fake_node "$no_token" :0 "" $'*1\r\n:0' :0 "\$${#info}"$'\r\n'"$info"
	run -0 raftctl -W 1h dump
	assert_eq "${lines[1]}" '{"keys":0}'
}

@test "load: an endless line is refused, with its number" {
	raftctl init -n 1
	run -65 raftctl load < <(printf '{"raft_dump":1}\n\n'; exec cat /dev/zero)
	assert_match "$stderr" 'line 3: it is longer than 16 MiB; nothing was loaded'
}

@test "load: takes the longest line that dump can write" {
	cluster 1
	perl -e 'print qq({"raft_dump":1}\n{"key":"), "\\u0001" x 65536,
	    qq(","value":"), "\\u0001" x 1048576, qq("}\n{"keys":1})' >backup
	raftctl -W 30 load <backup
	assert_eq "$(raftctl -W 30 dump | sed -n 2p | cksum)" \
	    "$(sed -n 2p backup | cksum)"
}

# bats test_tags=timed
@test "dump -c stale: without a majority, the newest copy and a warning" {
	local copy=$'{"key":"a","value":"2"}\n{"keys":1}'
	has() { [ "$(raftctl -i "$1" -c stale get a)" = "$2" ]; }
	cluster 5
	raftctl -W 30 put a 1
	wait_until 30 has 1 1
	node_kill KILL 1
	raftctl -W 30 put a 2
	wait_until 30 has 2 2
	run -0 raftctl -q -c stale -W 30 dump
	assert_eq "$stderr" ''
	assert_eq "${output#*$'\n'}" "$copy"
	for i in 2 3 4 5; do node_kill KILL $i; done
	run -69 raftctl -c stale -W 0.2 dump
	assert_match "$stderr" 'no node answers; found no copy .*raftctl recover'
	node_start 1 -e 1m
	node_start 2 -e 1m
	run -69 raftctl -W 0.2 dump
	run -0 raftctl -q -c stale -W 0.2 dump
	assert_match "$stderr" 'no majority answers; .* of n2, which may be old$'
	assert_eq "${output#*$'\n'}" "$copy"
	run -0 raftctl -i 1 -c stale -W 0.2 dump
	assert_eq "${lines[1]}" '{"key":"a","value":"1"}'
}
