#!/usr/bin/env bats
# shellcheck disable=SC2154,SC2034,SC2016	# bats sets status, output, stderr
# A cluster on slow disks and narrow links.  tests/unit/raft_sim has more cases.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/hosts
load ../support/raft
load ../support/tls

setup() { setup_raft; }

# n1 leads three hosts whose links have this rate, and "value" has 1 MB.  Further
# arguments are options of the net.
start_on_narrow_links() {
	local i
	need_hosts
	export PARTSIM_NET=$PWD/net
	spawn_ready partsim up --hosts -n 3 "${@:2}"
	raftctl init n1=tcp:n1:7001 n2=tcp:n2:7001 n3=tcp:n3:7001
	for i in 1 2 3; do
		spawn_ready partsim exec n$i raftnode -i $i -e 2s
	done
	wait_until 30 raftctl -q transfer n1
	partsim -q delay all all 10ms
	partsim -q rate all all "$1"
	head -c 1000000 /dev/urandom >value
}

# Three copies are needed: to the leader, and from there to each follower.
put_through_follower() {
	local bytes
	run -0 raftctl -v -i 2 -W 60 put k <value
	assert_eq "$(grep -c asking <<<"$stderr")" 1 'tries'
	has_value() { raftctl -i 3 -c stale get -w k | cmp - value; }
	wait_until 30 has_value
	bytes=$(partsim status | grep -o ' carried=[0-9]*' |
	    awk -F = '{ sum += $2 } END { print sum }')
	echo "$bytes bytes between the nodes"
	[ "$bytes" -gt 3000000 ]
	[ "$bytes" -lt 4500000 ]
}

# bats test_tags=timed
@test "slow disk: a voter that needs 400 ms for a sync still elects a leader" {
	preload slow <<-'EOF'
		int fdatasync(int fd) {
			if (access("slow", F_OK) == 0)
				usleep(400000);
			return fsync(fd);
		}
	EOF
	raftctl init -n 3
	node_start 1
	node_start 2
	LD_PRELOAD=$PWD/slow.so node_start 3
	wait_until 30 raftctl status --check
	wait_until 30 raftctl -q transfer n1
	touch slow
	node_kill KILL 1
	raftctl -W 60 put k v
	grep -E 'slow_disk ms=[0-9]+ op=vote' "${node_err[3]}"
}

# n1 leads, and no node gets the next file of its log until "late" is removed.
start_with_late_files() {	# nodes, and their options
	build_late
	LD_PRELOAD=$PWD/late.so cluster "$@" -e 2s -b 50ms
	wait_until 30 raftctl -q transfer n1
	raftctl -W 30 put old 1
	token=$(raftctl -W 30 lock --hold -t 1h job)
	head -c 1000000 /dev/zero >value
	: >late
	is_put_off() { ! raftctl -W 0 put big <value 2>said; }
	wait_until 60 is_put_off
	assert_match "$(<said)" 'BUSY the disks of a majority are slow'
}

# Send these requests to node N at once.  The answers will end $spawn_out.
spawn_pipeline() {
	spawn_ready perl -MIO::Socket::UNIX -e '$| = 1;
	    my $s = IO::Socket::UNIX->new(Peer => "raft/n" . shift . "/client");
	    print $s join "", map { "$_\r\n" } @ARGV, "QUIT";
	    print "ready\n";
	    print map { s/\r\n/ /r } <$s>' "$@"
}

# Send this request to node N.  The answer will end $spawn_out.
spawn_single() {
	spawn_ready perl -MIO::Socket::UNIX -e '$| = 1;
	    my $s = IO::Socket::UNIX->new(Peer => "raft/n" . shift . "/client");
	    print $s "@ARGV\r\n";
	    print "ready\n";
	    print scalar <$s>' "$@"
}

# bats test_tags=timed
@test "slow disk: writes wait for a late file; reads and deletes do not" {
	local i waiting=() answers=()
	start_with_late_files 2
	spawn sh -c 'exec raftctl -W 60 put big <value'
	waiting+=("$spawned")
	wait_until 30 grep -q 'are slow; trying again' "$spawn_err"
	spawn_pipeline 1 'SET k1 a' 'GET k1' 'SET k1 b'
	waiting+=("$spawned") answers+=("$spawn_out")
	spawn_single 2 SET k2 c
	waiting+=("$spawned") answers+=("$spawn_out")
	for i in 1 2; do
		assert_eq "$(raftctl -i $i -W 30 get old)" 1
		run -1 raftctl -i $i -W 30 get k$i
	done
	raftctl -i 2 -W 30 del old
	raftctl -i 2 -W 30 unlock job "$token"
	run -69 raftctl -i 2 -W 0 put refused 1
	kill -0 "${waiting[@]}"
	rm late
	for i in "${waiting[@]}"; do wait_status 0 "$i"; done
	assert_eq "$(tail -n 1 "${answers[0]}")" '+OK $1 a +OK +OK '
	assert_eq "$(tail -n 1 "${answers[1]}")" $'+OK\r'
	assert_eq "$(raftctl -W 30 list | xargs)" 'big k1 k2'
}

# bats test_tags=timed
@test "slow disk: a follower lets no request overtake a write that waits" {
	start_with_late_files 2
	spawn_pipeline 2 'SET old 2' 'DEL old'
	# A write that still waited now would be applied after the deletion.
	is_deleted() { [ "$(raftctl -W 30 list)" = big ]; }
	wait_until 30 is_deleted
	rm late
	wait_status 0
	is_deleted
	assert_match "$(<"$spawn_out")" '-BUSY .* slow :1 \+OK'
}

# bats test_tags=timed
@test "slow disk: the writes of a client that has gone are dropped" {
	local i clients=()
	start_with_late_files 2
	for i in 1 2; do
		spawn_single $i SET old single
		clients+=("$spawned")
	done
	spawn_pipeline 1 'SET old first' 'DEL big'
	clients+=("$spawned")
	assert_eq "$(raftctl -i 2 -W 30 get old)" 1
	kill "${clients[@]}"
	wait "${clients[@]}" || :
	raftctl -W 30 del old
	rm late
	for i in 1 2; do
		spawn_single $i SET new 1
		wait_status 0
	done
	assert_eq "$(raftctl -W 30 list | xargs)" 'big new'
}

# Half-close at this address of socat after a write and a read.
is_refused_after_half_close() {
	run -0 socat -t 20 - "$1" <<<$'SET old 2\r\nGET old\r'
	assert_eq "${output//$'\r\n'/ }" \
	    $'-BUSY the disks of a majority are slow $1 1\r'
}

# bats test_tags=timed
@test "slow disk: a client that half-closes is refused, also over TCP" {
	free_ports 1
	start_with_late_files 1 -a "tcp:127.0.0.1:$port"
	is_refused_after_half_close UNIX:raft/n1/client
	is_refused_after_half_close "TCP:127.0.0.1:$port"
	rm late
}

# bats test_tags=timed
@test "slow disk: a client that half-closes is refused over TLS" {
	free_ports 1
	certificate node
	start_with_late_files 1 -a "tcp:127.0.0.1:$port" \
	    --tls-cert node.crt --tls-key node.key
	is_refused_after_half_close "OPENSSL:localhost:$port,cafile=ca.crt"
	rm late
}

# bats test_tags=timed
@test "slow disk: no script waits, and one that adds data is refused" {
	local i rename="redis.call('del','old') redis.call('set','new',1)"
	lua() {
		printf '%s\r\n' "EVAL \"$2\" 1 old" QUIT | talk "$1" |
		    sed -n '1s/\r//p'
	}
	start_with_late_files 2
	wait_until 30 leveled
	for i in 1 2; do
		assert_eq "$(lua $i "$rename")" \
		    '-BUSY the disks of a majority are slow'
		assert_eq "$(lua $i "return redis.call('strlen','old')")" :1
		assert_eq "$(lua $i "return redis.call('expire','old',99)")" :1
	done
	assert_eq "$(lua 2 "return redis.call('del','old')")" :1
	rm late
	run -1 raftctl -W 30 get new
}

# bats test_tags=timed
@test "slow disk: a node keeps at most 16 MiB of writes waiting" {
	start_with_late_files 1
	run -0 perl -MIO::Socket::UNIX -MIO::Select -e 'alarm 120;
	    my $all = IO::Select->new;
	    for (1 .. 18) {
		my $s = IO::Socket::UNIX->new(Peer => "raft/n1/client") or die;
		print $s "*3\r\n\$3\r\nSET\r\n\$1\r\nk\r\n\$1000000\r\n",
		    "x" x 1000000, "\r\n";
		$all->add($s);
	    }
	    $all->can_read;
	    unlink "late";
	    print map { scalar <$_> } $all->handles'
	assert_eq "$(grep -c '^-BUSY' <<<"$output") $(grep -c OK <<<"$output")" '1 17'
}

# bats test_tags=timed
@test "narrow links: a value of 1 MB crosses each link once" {
	start_on_narrow_links 6mbit
	put_through_follower
}

# bats test_tags=slow
@test "narrow links: a follower waits for a request that is still leaving" {
	# Keepalive ends a connection whose probes wait 3 s in a link's queue.
	start_on_narrow_links 1200kbit -b 64k
	put_through_follower
}

@test "retry: a long request leaves a node that hangs" {
	cluster 1
	head -c 50000 /dev/zero >value
	node_kill STOP 1
	spawn sh -c 'exec raftctl -v -W 60 put k <value'
	has_tried_twice() { [ "$(grep -c asking "$spawn_err")" -ge 2 ]; }
	wait_until 30 has_tried_twice
	node_kill CONT 1
	wait_status 0
}

# bats test_tags=timed
@test "retry: a lock waits for a living node once all nodes were silent" {
	build_hang
	raftctl init -n 1
	LD_PRELOAD=$PWD/hang.so node_start 1
	raftctl -W 30 put k v
	touch hang
	spawn raftctl -v -W 60 lock --hold -t 120 job
	has_hung_for_long() { [ "$(info 1 disk_wait_ms)" -gt 5000 ]; }
	poll=0.3 wait_until 30 has_hung_for_long
	rm hang
	wait_status 0
	assert_eq "$(grep -c asking "$spawn_err")" 2 'tries'
}
