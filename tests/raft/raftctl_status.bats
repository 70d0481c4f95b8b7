#!/usr/bin/env bats
# shellcheck disable=SC2154,SC2016,SC2034	# bats sets status, output, stderr
# raftctl status and snapshot: a node that knows less than the others does not
# speak for all.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/raft
load ../support/raftctl

setup() { setup_raft; }

@test "snapshot: waits for -W, and no longer" {
	fake_node '1000000 +OK'
	run -69 timeout 30 raftctl -W 0.1 snapshot
	assert_match "$stderr" 'n1: no answer'
}

@test "snapshot: by address, with a very long -W" {
	free_ports 1
	cluster 1 -a "tcp:127.0.0.1:$port"
	run -0 raftctl -C "tcp:127.0.0.1:$port" -W 30d snapshot
}

@test "snapshot: nobody answers, 69" {
	free_ports 1
	run -69 raftctl -C "tcp:127.0.0.1:$port" -W 0.3 snapshot
}

# bats test_tags=timed
@test "status: a follower that was restored from a copy is none to rely on" {
	cluster 3 -e 2s
	local f
	f=$(other | tr -d n)
	stop "${node_pid[f]}"
	cp -a "raft/n$f/data" copy
	node_start "$f"
	raftctl -W 30 put a 1
	stored() { agreed && [ "$(awk "/^n$f / { print \$7 }" status.txt)" = 0 ]; }
	wait_until 30 stored
	stop "${node_pid[f]}"
	rm -r "raft/n$f/data"
	mv copy "raft/n$f/data"
	node_start "$f"
	told() { [[ $(raftctl status) = *"n$f: it has lost entries"*'0 more'* ]]; }
	wait_until 30 told
	# The leader and this one would decide nothing.
	follows() { [ -n "$(info "$f" leader)" ]; }
	wait_until 30 follows
	run -65 raftctl -W 30 member remove $((6 - f - $(leader | tr -d n)))
	assert_match "$stderr" 'would be 2 voters, .* 1 answer'
}

# bats test_tags=timed
@test "status: a voter that the leader does not hear is none to rely on" {
	raftctl init -n 3
	node_start 1
	node_start 2
	node_start 3 --links	# there are none: it only listens
	wait_until 30 says '^n3: the leader does not hear it'
	wait_until 30 says '3 answer, 2 count: 0 more may fail'
}

# As behind a firewall: n3 reaches the others, and they do not find it.
# bats test_tags=timed
@test "status: a voter that only asks for votes is none to rely on" {
	raftctl init -n 3
	mkdir away
	mv raft/n3 away
	ln -s ../raft/n1 ../raft/n2 away
	node_start 1
	node_start 2
	raftctl -W 30 wait
	RAFT_DIR=away node_start 3 -b 20ms -e 40ms
	stands() { [ "$(RAFT_DIR=away info 3 role)" = candidate ]; }
	wait_until 30 stands
	wait_until 30 says 'more may fail'
	assert_match "$(<status.txt)" ' 2 answer: 0 more may fail'
	run -65 raftctl -W 30 member remove n2
}

# n3 needs a snapshot, and cannot store one.
n3_stays_behind() {	# by so many entries
	raftctl init -n 3
	node_start 1 --snapshot-entries 16
	node_start 2 --snapshot-entries 16
	raftctl -W 30 wait
	add_entries "$1"
	raftctl -q snapshot || :	# n3 is not there
	DSUTILS_FAULT=tmpfile:1+:EOPNOTSUPP node_start 3
}

# bats test_tags=timed
@test "status: a voter that cannot get the data is none to rely on" {
	n3_stays_behind 200
	wait_until 30 says '^n3: it has to catch up first'
	wait_until 30 says '3 answer, 2 count: 0 more may fail'
	# The same when only the leader hears it: this socket answers nobody.
	rm raft/n3/client
	spawn_ready perl -MIO::Socket::UNIX -e '$| = 1;
	    my $l = IO::Socket::UNIX->new(Local => "raft/n3/client", Listen => 99)
		or die; print "ready\n"; 1 while $l->accept'
	wait_until 30 says '^n3: it has to catch up first'
	stop "$spawned"		# a request to it would have an unknown fate
	# Together with n1 it would decide nothing, not even this.
	run -65 raftctl -W 30 member remove n2
	assert_match "$stderr" 'would be 2 voters, .* 1 answer'
	run -0 raftctl -W 30 member remove n3
}

# The leader offers it with every heartbeat.
# bats test_tags=slow
@test "raftnode: tries once a second to get data that it cannot store" {
	local start before
	n3_stays_behind 200
	failures() { grep -c snapshot_fetch_failed "${node_err[3]}" || :; }
	three_more() { [ "$(failures)" -ge $((before + 3)) ]; }
	start=$(now_us)
	before=$(failures)
	wait_until 30 three_more
	[ $(($(now_us) - start)) -ge 1500000 ]
}

# bats test_tags=timed
@test "status: voters that an older node cannot ask are not counted as lost" {
	local text=$'id:n1\r\nrole:learner\r\nleader:n2\r\ncommit:5\r\n'
	local unknown='-ERR unknown command'
	text+=$'members:n1=learner,n2=voter\r\n'
	fake_node "\$${#text}"$'\r\n'"$text" "$unknown"
	run -69 raftctl status
	assert_match "$output" 'n2 +not known: older nodes'
	assert_match "${lines[-1]}" '^not known .*could be asked'
}

@test "status: an older node that is reached by its address does answer" {
	# It answers INFO only as the request after PING, not as a word of NODE.
	free_ports 1
	spawn_ready perl -MIO::Socket::INET -e '$| = 1; $SIG{PIPE} = "IGNORE";
	    my $l = IO::Socket::INET->new(LocalAddr => $ARGV[0], Listen => 9,
		ReuseAddr => 1) or die;
	    print "ready\n";
	    while (my $c = $l->accept) {
		while (<$c>) {
			print $c "+PONG\r\n" if /^PING/;
			print $c "\$16\r\nmembers:n1=voter\r\n" if /^INFO\r/ && $. < 7;
			print $c "-ERR unknown command\r\n" if /^NODE/;
		}
		close $c;
	    }' "127.0.0.1:$port"
	run -69 raftctl -C "tcp:127.0.0.1:$port" status
	assert_match "${lines[-1]}" '^not known .*could be asked'
	run -69 raftctl -C "tcp:127.0.0.1:$port" status -J
	assert_match "${lines[-1]}" '"unknown":'
}

# bats test_tags=slow
@test "status: a voter that lacks a few entries for good is none to rely on" {
	n3_stays_behind 50
	wait_until 30 says '^n3: it has to catch up first, .* on a volume'
	wait_until 30 says '3 answer, 2 count: 0 more may fail'
}

@test "status: a cluster below its reserve is not said to decide nothing" {
	cluster 1 --reserve 1000000G
	wait_until 30 says '1 answer, 0 count: too few have room on their disks'
	run -69 raftctl status
	run -1 raftctl -W 30 del a
}

@test "status: a node that hangs is not down" {
	cluster 1
	node_kill STOP 1
	run -69 raftctl -c stale status
	assert_match "$output" 'n1 +no answer'
	# Callers that gave up stay in its queue, until that is full.
	perl -MSocket -e 'while (1) {
	    socket my $s, AF_UNIX, SOCK_STREAM | Socket::SOCK_NONBLOCK, 0 or die;
	    connect $s, pack_sockaddr_un("raft/n1/client") or exit !$!{EAGAIN};
	}'
	run -69 raftctl status
	assert_match "$output" 'n1 +no answer'
	node_kill KILL 1
	run -69 raftctl status
	assert_match "$output" 'n1 +down'
}

@test "status: a leader that has too many clients is still the leader" {
	ulimit -n 200
	cluster 1
	raftctl -W 30 member add n2
	node_start 2
	wait_until 30 raftctl -i 2 wait
	crowd 1
	wait_until 30 says '^n1 *leader'
	run raftctl -c stale status
	assert_match "$output" 'n1 +(leader|follower|candidate|too many)'
	node_kill KILL 2
	wait_until 30 says '^n1 *too many connections'
}

# bats test_tags=timed
@test "status, transfer: a leader that has been replaced is not believed" {
	export PARTSIM_NET=$RAFT_DIR
	spawn_ready partsim up -s 42 -n 3
	raftctl init -n 3
	node_options=(--links -e 1s)
	node_start 1
	node_start 2
	node_start 3 -e 1m
	wait_until 30 raftctl -q transfer n3
	partsim -q isolate n3
	raftctl -W 30 -i 1 wait
	run -69 raftctl -i 3 -W 1 transfer n3
	run ! raftctl -W 1 transfer n3
	wait_until 30 says '^n3: it does not hear the leader'
	assert_eq "$(info 3 role)" leader
}

@test "status, snapshot: the address of a new node does not hide the others" {
	free_ports 2
	cluster 1 -a "tcp:127.0.0.1:$port"
	raftctl -W 30 member add n2
	raftctl -W 30 member remove n2		# so it never gets the list
	new=tcp:127.0.0.1:$((port + 1))
	node_options=()
	node_start 2 -a "$new"
	run -69 raftctl -C "$new" status
	assert_match "${lines[-1]}" '^not known .*list of members'
	run -69 raftctl -C "$new" snapshot
	assert_match "$stderr" 'list of members'
	wait_until 30 raftctl -C "$new,tcp:127.0.0.1:$port" status
	for _ in 1 2 3 4 5 6; do		# the first address is drawn
		run -0 raftctl -C "$new,tcp:127.0.0.1:$port" snapshot
	done
}

@test "status, transfer: a node that was removed is said to be no member" {
	cluster 1
	raftctl -W 30 member add n2
	node_start 2
	wait_until 30 raftctl -i 2 wait
	raftctl -W 30 member remove n2
	wait_until 30 says '^n2: it is not a member'
	run -65 raftctl -W 30 transfer n9
	assert_match "$stderr" 'n9 is not a member'
}

# bats test_tags=slow
@test "status: data at the quota is reported" {
	cluster 1
	head -c 1048576 /dev/zero >value
	for i in {1..255}; do
		raftctl -W 60 put "k$i" <value
	done
	run -75 raftctl -W 60 put k256 <value
	wait_until 30 says '^n1: its data fills over 90% of the quota'
	raftctl -W 60 del k{1..30}
	raftctl -W 60 wait
	run -1 says quota
}

@test "status: the directory of a former member is no node that is down" {
	cluster 1
	raftctl -W 30 member add n8
	says '^n8 *down'
	raftctl -W 30 member remove n8
	run -0 raftctl status
	[[ $output != *n8* ]]
	run -69 raftctl -i 8 status
	assert_match "$output" 'n8 +down'
}

@test "status --check: a cluster without a spare node gives 1, a dead one 69" {
	cluster 1
	wait_until 30 raftctl status
	run -1 raftctl status --check
	node_kill KILL 1
	run -69 raftctl status --check
}

# bats test_tags=timed
@test "status: the lag of a deposed leader is not the whole log" {
	local old
	cluster_links 3
	add_entries 30
	old=$(raftctl -W 30 leader)
	partsim -q isolate "$old"
	raftctl -W 30 put key new
	run -0 raftctl status
	assert_match "$(awk "/^$old / { print \$7 }" <<<"$output")" '^[1-9]$'
	run -0 raftctl status -J
	assert_match "$(grep "\"node\":\"$old\"" <<<"$output")" '"lag":[1-9],'
	run -0 raftctl status --metrics
	assert_match "$(grep "lag_entries.*$old" <<<"$output")" ' [1-9]$'

	node_kill KILL "${old#n}"
	run -0 raftctl status --metrics
	run -1 grep "lag_entries.*$old" <<<"$output"
}
