#!/usr/bin/env bats
# shellcheck disable=SC2154,SC2016,SC2034	# bats sets status, output, stderr
# raftctl watch and tail, when nodes fail or change.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/raft
load ../support/raftctl

setup() { setup_raft; }

# The pipe is full when the signal comes, and its reader goes on afterwards.
@test "tail: a signal does not cut a record" {
	local len
	cluster 1
	mkfifo pipe
	full() { grep -q pipe_w "/proc/$spawned/wchan"; }
	for len in 999 99999; do
		from=$(($(raftctl tail | wc -l) + 1))
		seq -f "%0$len.f" $((2000000 / len)) | raftctl propose
		spawn sh -c 'exec raftctl tail -f -r "$1" >pipe' - "$from"
		exec 8<pipe
		wait_until 30 full
		kill -TERM "$spawned"
		assert_eq "$(awk '{ print length }' <&8 | sort -u)" "$len"
		wait_status 143
	done
}

@test "watch: by address, notices a cluster that is made while the command runs" {
	free_ports 1
	cluster 1 -a "tcp:127.0.0.1:$port"
	for _ in 1 2 3; do raftctl put k old; done
	spawn raftctl -C "tcp:127.0.0.1:$port" -W 1h watch k sh -c '
	    cat; until [ -e go ]; do sleep $poll; done'
	local seen=$spawn_out
	wait_until 30 grep -q old "$seen"
	node_kill KILL 1
	rm -r raft
	cluster 1 -a "tcp:127.0.0.1:$port"
	raftctl put k new
	touch go
	wait_until 30 grep -q new "$seen"
}

# bats test_tags=timed
@test "watch: leaves a node that knows the leader but cannot reach it" {
	local info=$'$10\r\n\nleader:n2'
	fake_node :0 $'*1\r\n:1' "$info" "$info" '-CLUSTERDOWN cannot be reached' ''
	run -69 timeout 60 raftctl -W 2 watch
	assert_match "$stderr" 'no node has a leader and all data'
}

@test "watch, tail -f: say when no node answers, but not with -q" {
	local pids=() errs=() i
	cluster 1
	raftctl -W 30 put k v
	raftctl -W 30 propose <<<v
	follow() {
		spawn raftctl -W 1h "$@"
		pids+=("$spawned") errs+=("$spawn_err")
		wait_until 30 grep -q v "$spawn_out"
	}
	follow -q tail -f
	follow tail -f
	follow watch -r 1
	follow watch k cat
	node_kill KILL 1
	for i in 1 2 3; do
		wait_until 30 grep -q 'no node answers; trying again' "${errs[i]}"
	done
	for i in "${pids[@]}"; do
		stop "$i"
	done
	assert_eq "$(cat "${errs[0]}")" ''
	assert_eq "$(grep -c 'no node answers' "${errs[1]}")" 1
}

# Between the two times, changes come without a pause.
@test "watch: says each time that there is no leader" {
	local info=$'$0\r\n'
	fake_node :0 $'*1\r\n:1' "$info" "$info" \
	    "$(changes 2 '1 put k v')" "$info" $'*1\r\n:2' "$info" \
	    "$(changes 3 '2 put k w')" "$info"
	run -0 timeout 60 raftctl -W 30 watch -n 2
	assert_eq "$(grep -c 'no node has a leader' <<<"$stderr")" 2
}

@test "watch: leaves a node at which too many requests wait" {
	fake_node :0 '-BUSY too many requests are waiting' $'$0\r\n' \
	    "$(changes 2 '1 put k v')" $'$0\r\n'
	run -0 raftctl -v -W 30 watch -n 1
	assert_eq "$(grep -c asking <<<"$stderr")" 2
}

@test "watch: through a tunnel, notices a cluster that is made while the command runs" {
	cluster 1
	mkdir -p far/n1
	ln -s "$RAFT_DIR/n1/client" far/n1/client
	for _ in 1 2 3; do raftctl put k old; done
	spawn raftctl -C far -W 1h watch k sh -c '
	    cat; until [ -e go ]; do sleep $poll; done'
	local seen=$spawn_out
	wait_until 30 grep -q old "$seen"
	node_kill KILL 1
	rm -r raft
	cluster 1
	raftctl put k new
	touch go
	wait_until 30 grep -q new "$seen"
}

# It answers, but the records of the leader never come.
# bats test_tags=timed
@test "tail: without -f it does not wait for longer than -W" {
	fake_node $'*2\r\n:1\r\n:3' $'*2\r\n:1\r\n:3' $'400 *1\r\n:1' \
	    $'$5\r\nid:n1'
	run -69 timeout 60 raftctl -W 0.3 tail
	assert_match "$stderr" 'has record 1'
}

@test "watch: prints no change from a node that has not confirmed its cluster" {
	fake_node :1 "" "$(changes 3 '2 put k v')" "" "$(changes 3 '2 put k v')" \
	    $'$13\r\ncluster:other'
	run -1 raftctl -W 1h watch -n 1
	assert_eq "$output" ''
	assert_match "$stderr" 'another cluster'
}

# As with a list of addresses, no file names the cluster.
@test "watch: starts at no revision of a node that has not named its cluster" {
	mkdir -p raft/n1
	fake_node :7 "" :0 $'$13\r\ncluster:other' "$(changes 2 '1 put k v')"
	run -0 raftctl -W 1h watch -n 1
	assert_eq "$output" $'1\tput\tk\tv'
	assert_match "$(<asked)" 'RWATCH  1 '
}

@test "watch: does not ask for the name of the cluster for longer than -W" {
	mkdir -p raft/n1
	fake_node :7
	run -69 raftctl -W 0 watch
	assert_match "$stderr" 'n1 did not say which cluster'
}

@test "watch: as process 1, it leaves no zombies of its command" {
	cluster 1
	mkfifo during end after
	spawn_first watch k sh -c '(cat during &); cat after & echo begun
	    exec cat end'
	children() { [ "$(pgrep -c -P "$first")" -eq "$1" ]; }
	wait_until 30 grep -q begun "$spawn_out"
	: >during
	wait_until 30 children 1
	: >end
	wait_until 30 pgrep -P "$first" -f 'cat after'
	: >after
	wait_until 30 children 0
}
