#!/usr/bin/env bats
# shellcheck disable=SC2034,SC2154	# for raft.bash; bats sets the others
# raftnode when processes, links, clocks and disks fail.

# bats file_tags=long
bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/raft
load ../support/raftnode

# How soon is told by unit/raft_sim_test, in virtual time, and the bench.
write_soon() { raftctl -W 30 put soon "$RANDOM"; }

# bats test_tags=quick
@test "raftnode: the leader is killed, writes go on" {
	local l
	cluster 3
	raftctl put before 1
	l=$(leader)
	node_kill KILL "${l#n}"
	run -0 raftctl -W 30 put after 1
	assert_eq "$(raftctl get before)" 1
	node_start "${l#n}"
	wait_until 30 agreed
	grep -q 'start.*election' "${node_err[@]}"
	grep -q 'event\|leader id=' "${node_err[@]}"
}

# bats test_tags=quick,timed
@test "raftnode: the isolated leader refuses, the others go on" {
	local l
	cluster_links 3
	l=$(leader)
	partsim -q isolate "$l"
	run -0 raftctl -i "$(other_than "$l")" -W 30 put a majority
	run raftctl -i "$l" -W 1 put a minority
	[[ $status -eq 69 || $status -eq 79 ]]
	run -69 raftctl -i "$l" -W 0.5 get a
	grep -q 'unable to contact majority of cluster -> step down' \
	    "${node_err[${l#n}]}"
	grep -q 'grant vote' "${node_err[@]}"
	partsim -q heal
	run -0 write_soon
	wait_until 30 agreed
	assert_eq "$(raftctl get a)" majority
}

other_than() {
	local i
	for ((i = 1; i <= nodes; i++)); do
		[ "n$i" = "$1" ] || { echo "n$i"; return; }
	done
}

# bats test_tags=quick,timed
@test "raftnode: a write that was under way when the leader was cut off is UNKNOWN" {
	local l
	cluster_links 3
	unknown() {
		partsim -q heal
		l=$(leader)
		partsim -q isolate "$l"
		cli "$l" SET a 1 | grep -q '^UNKNOWN'
	}
	wait_until 30 unknown
	partsim -q heal
	run -0 write_soon
}

# bats test_tags=quick,timed
@test "raftnode: a write that was passed on to a leader that sleeps is UNKNOWN" {
	local l said
	cluster 3
	unknown() {
		l=$(leader)
		node_kill STOP "${l#n}"
		said=$(cli "$(other_than "$l")" SET a 1)
		node_kill CONT "${l#n}"
		[[ $said = UNKNOWN* ]]
	}
	wait_until 30 unknown
}

# n1 leads, and has the patience of a minute: cut off, it goes on believing so.
# bats test_tags=quick,timed
@test "raftnode: linear reads are right where a leader does not know that it was deposed" {
	local f
	raftctl init -n 3
	export PARTSIM_NET=$RAFT_DIR
	spawn_ready partsim up -s 42 -n 3
	node_options=(--links) nodes=3
	node_start 1 -e 60s
	node_start 2
	node_start 3
	wait_until 30 raftctl -q transfer n1
	raftctl put a old
	wait_until 30 leveled
	assert_eq "$(cli n1 LOCK job holder 60000)" 1
	assert_eq "$(cli n1 LOCK job me 60000)" 0
	partsim -q isolate n1
	raftctl -i n2 -W 30 put a new
	assert_eq "$(info 1 role)" leader
	run -69 raftctl -i n1 -W 0.5 get a
	assert_eq "$(raftctl -i n1 -c leader get a)" old
	run -69 raftctl -i n1 -W 0.5 member
	run -124 timeout 1 "$peers/redis-cli" -s raft/n1/client KEEPALIVE job me
	# A follower that is cut off knows old values, and tells them only if stale
	# ones will do.
	partsim -q heal
	raftctl -W 30 put a older
	wait_until 30 agreed
	f=$(other)
	partsim -q isolate "$f"
	raftctl -i "$(other_than "$f")" -W 30 put a newest
	assert_eq "$(raftctl -i "$f" -c stale get a)" older
	run -69 raftctl -i "$f" -W 0.5 -c leader get a
	run -69 raftctl -i "$f" -W 0.5 get a
}

# As after the start of a firewall that lets open connections be.
# bats test_tags=timed
@test "raftnode: a leader that cannot open connections goes on serving" {
	cluster_links 3 -e 1s
	wait_until 30 raftctl -q transfer 2
	wait_until 30 raftctl -q transfer 1
	partsim -q oneway n1 n2 connect
	partsim -q oneway n1 n3 connect
	raftctl -W 20 put a 1
	assert_eq "$(raftctl -W 20 get a)" 1
	raftctl -W 20 put a 2
	assert_eq "$(raftctl -W 20 get a)" 2
	partsim -q heal
	writes_nothing() {
		local last
		last=$(info 1 last)
		raftctl get a && [ "$(info 1 last)" = "$last" ]
	}
	wait_until 30 writes_nothing
}

# bats test_tags=slow
@test "raftnode: a change of members does not wait in a link that is cut" {
	cluster_links 3 -e 2s
	wait_until 30 raftctl -q transfer 1
	raftctl -W 30 -i 2 wait
	partsim -q oneway n2 n1
	run timeout 20 "$peers/redis-cli" -s raft/n2/client MEMBER ADD n4
	assert_match "$output" 'CLUSTERDOWN .*cannot be reached'
	run -69 raftctl -W 1 -i 2 transfer 3
	assert_match "$stderr" 'n1 is said to be the leader'
	partsim -q heal
	raftctl -W 30 -i 2 member add n5
	assert_eq "$(raftctl -W 30 member | cut -f 1 | xargs)" 'n1 n2 n3 n5'
}

# bats test_tags=timed
@test "raftctl status: a leader that cannot be asked is not said to be missing" {
	cluster_links 3 -e 1s
	partsim -q oneway n3 n1 connect mode refuse
	unasked() {
		raftctl -q transfer 1 &&
		    raftctl -i 3 status | grep -q ': the leader does not answer$'
	}
	wait_until 30 unasked
}

# bats test_tags=timed
@test "raftnode: a change of members during a transfer is to be tried again" {
	cluster 3 -e 1s
	busy() {
		raftctl -q transfer 1 && raftctl -i 3 wait &&
		    printf 'MEMBER TRANSFER n3\r\nMEMBER DEMOTE n2\r\n' |
		    talk 1 | grep -q '^-BUSY leadership'
	}
	wait_until 30 busy
}

# n1 stops leading when its removal is committed, and nobody tells it who is next.
# bats test_tags=slow
@test "raftnode: a transfer is answered by a leader that is being removed" {
	cluster 3 -e 1s
	wait_until 30 raftctl -q transfer 1
	wait_until 30 agreed
	printf 'MEMBER REMOVE n1\r\nMEMBER TRANSFER n2\r\n' >requests
	spawn talk 1 <requests
	wait_until 30 eval "[ \$(wc -l <'$spawn_out') -eq 2 ]"
}

# The others have what was written last, but hear only with the next heartbeat
# that it is committed; until one of them has committed an entry of its own, 200 ms
# after it was elected, it cannot know.
# bats test_tags=quick,timed
@test "raftnode: a new leader answers once it knows what was acknowledged before" {
	local l
	cluster_links 3 -b 500ms -e 1s
	raftctl -W 30 put a old
	wait_until 30 agreed
	partsim -q delay all all 100ms
	l=$(leader)
	raftctl -i "$l" -W 30 put a new
	node_kill KILL "${l#n}"
	assert_eq "$(raftctl -c leader -W 30 get a)" new
}

# libraft makes its seed of rand(), which nodes that start together may share.
# bats test_tags=timed
@test "raftnode: nodes with the same seed do not vote against each other for ever" {
	! sanitized || skip 'not with a sanitizer'
	echo 'int rand(void); int rand(void) { return 7; }' >same.c
	${CC:-cc} -shared -fPIC -o same.so same.c
	LD_PRELOAD=$PWD/same.so cluster_links 3 -b 500ms -e 1s
	partsim -q delay all all 100ms
	run -0 leader
	node_kill KILL "${output#n}"
	run -0 raftctl -W 60 put a 1
}

# bats test_tags=timed
@test "raftnode: with --links nothing goes past the links" {
	local i
	raftctl init -n 3
	node_options=(--links)
	for i in 1 2 3; do node_start $i; done
	run -69 raftctl -W 2 wait
	spawn_ready partsim -C "$RAFT_DIR" up -n 3
	run -0 raftctl -W 30 put a 1
}

# bats test_tags=timed
@test "raftnode: three of five go on, two do not" {
	cluster_links 5
	partsim -q partition n1,n2 n3,n4,n5
	run -0 raftctl -i n4 -W 30 put a 1
	run -69 raftctl -i n1 -W 1 get a
	partsim -q heal
	run -0 write_soon
	wait_until 30 agreed
}

# bats test_tags=timed
@test "raftnode: histories under cuts are linearizable" {
	local l i
	cluster_links 3
	load_start 5
	l=$(leader)
	partsim -q isolate "$l"
	raftctl -i "$(other_than "$l")" put moved 1
	partsim -q heal
	l=$(leader)
	partsim -q oneway "$l" "$(other_than "$l")"
	partsim -q wait 700ms
	partsim -q heal
	partsim -q partition bridge
	partsim -q wait 500ms
	partsim -q heal
	load_judge
	run -0 write_soon
	wait_until 30 agreed
}

# bats test_tags=timed
@test "raftnode: histories under kill -9 are linearizable" {
	local i n
	RANDOM=7
	cluster 3
	load_start 5
	for i in 1 2 3; do
		n=$((RANDOM % 3 + 1))
		node_kill KILL "$n"
		nap_ms $((RANDOM % 800))
		node_start "$n"
		nap_ms $((RANDOM % 500))
	done
	load_judge
	wait_until 30 agreed
}

# bats test_tags=timed
@test "raftnode: a leader that slept does not answer with old values" {
	local l i
	cluster 3
	load_start 5
	for i in 1 2; do
		l=$(leader)
		node_kill STOP "${l#n}"
		nap_ms 900
		node_kill CONT "${l#n}"
		nap_ms 500
	done
	load_judge
	wait_until 30 agreed
}

@test "raftnode: below its reserve a leader refuses to grow" {
	cluster 1 -r 1000000G
	full() { cli n1 SET a 1 | grep -q NOSPACE; }
	wait_until 30 full
	run -75 raftctl put a 1
	assert_match "$stderr" NOSPACE
	run -1 raftctl del a
	run -1 raftctl get a
}

# bats test_tags=timed
@test "raftnode: a leader whose disk is full hands over to one that has room" {
	raftctl init -n 3
	node_start 1 -r 1000000G
	node_start 2 -r 1000000G
	node_start 3
	nodes=3
	raftctl -W 30 wait
	raftctl -W 30 transfer n1
	leads() { [ "$(leader)" = n3 ]; }
	wait_until 30 leads
	run -0 raftctl -W 30 put a 1
	grep -q 'handing_over to=n3' "${node_err[1]}" "${node_err[2]}"
}

@test "raftnode: what is done needs no room when it is asked for again" {
	cluster 1
	ask() { run talk 1 < <(printf 'REQ me %s SET a 1\r\n' "$1"); }
	ask 1
	assert_match "$output" '^.OK'
	node_kill TERM 1
	wait_status 0 "${node_pid[1]}"
	node_start 1 -r 1000000G
	raftctl wait
	full() { raftctl status | grep -q '^n1: its disk is full'; }
	wait_until 30 full
	run -69 raftctl status
	ask 1
	assert_match "$output" '^.OK'
	ask 2
	assert_match "$output" '^-NOSPACE'
}

@test "raftnode: a disk that fails ends the node" {
	local f
	cluster 3
	f=$(other) f=${f#n}
	rm -r "raft/n$f/data/log"
	# Whoever is to lead writes its term down first.
	raftctl -W 5 transfer "n$f" || :
	wait_status 74 "${node_pid[f]}"
	# The periodic look at the directory may come before that write.
	grep -qE 'disk_error|the log was deleted' "${node_err[f]}"
	run -0 raftctl -W 30 put a 1
}

# bats test_tags=slow
@test "raftnode: nobody relies on one whose disk hangs" {
	build_hang
	raftctl -q init -n 3
	node_start 1 -e 2s
	node_start 2 -e 2s
	LD_PRELOAD=$PWD/hang.so node_start 3 -e 60s
	says() { [[ $(raftctl status) = *"$1"* ]]; }
	wait_until 30 says '1 more may fail'
	: >hang
	raftctl -W 30 put a 1
	wait_until 30 says 'n3: its disk hangs'
	wait_until 30 says '0 more may fail'
	run -65 raftctl -W 10 member remove "$(leader | tr 12 21)"
	rm hang
	wait_until 30 says '1 more may fail'
	wait_until 30 raftctl -q member remove n2
}

# bats test_tags=slow
@test "raftnode: a full leader tries another node if one does not take over" {
	build_hang
	raftctl -q init -n 3
	node_start 1 -r 1000000G -e 1500ms
	LD_PRELOAD=$PWD/hang.so node_start 2 -e 60s
	node_start 3
	raftctl -W 30 put a 1
	: >hang
	raftctl -W 30 put a 2
	wait_until 30 raftctl -q transfer 1
	run raftctl -W 20 put a 3
	rm hang
	[ "$status" -eq 0 ]
}

# The kernel tells each error once, to whoever syncs next.
# bats test_tags=timed
@test "raftnode: an error of the disk during a snapshot ends the node" {
	local i
	raftctl init -n 1
	DSUTILS_FAULT=range:1:EIO node_start 1
	for i in {1..10}; do
		head -c 1000000 /dev/zero | raftctl -W 30 put "k$i" || break
	done
	raftctl snapshot || :
	raftctl -W 1 put last 1 || :
	wait_status 74 "${node_pid[1]}"
	run ! compgen -G 'raft/n1/data/log/snapshot-*'
	node_start 1
	run -0 raftctl -W 30 get k1
}

@test "raftnode: a full disk refuses nobody who waits for a lock" {
	cluster 1
	wait_until 30 leveled
	run -0 talk 1 <<<$'LOCK l a 60000\r\nLOCK l b 60000\r'
	node_kill TERM 1
	wait_status 0
	node_start 1 -r 1000000G
	raftctl -W 30 wait
	run -0 talk 1 <<<$'LOCK l c 60000\r\nLOCK l b 60000\r'
	assert_match "$output" $'^-NOSPACE .*\n:0\r$'
	run -0 talk 1 <<<$'UNLOCK l a\r'
	run -0 talk 1 <<<$'LOCK l b 60000\r\nELECT l b 60000 v\r'
	assert_eq "$output" $':2\r\n:2\r'
}

# A node whose disk hangs while the file "hang" exists, and a holder of the lock l.
held_on_slow_disk() {
	build_hang
	raftctl -q init -n 1
	LD_PRELOAD=$PWD/hang.so node_start 1 -e 60s
	wait_until 30 leveled
	assert_eq "$(cli n1 LOCK l holder 3600000)" 1
}

# Returns when the node has read these requests, each argument from a new client.
# It takes many at once only from a client whose answers have been short.
arrives() {
	spawn_ready perl -MIO::Socket::UNIX -e '$| = 1;
	    for (@ARGV) {
		push @all, $s = IO::Socket::UNIX->new(Peer => "raft/n1/client");
		print $s "PING\r\n" x 20 . "$_\r\n";
		<$s> for 1 .. 20;
	    }
	    print "ready\n";
	    print scalar <$s> for split /\n/, $ARGV[-1]' "$@"
}

# Let the disk go on, and check the answer to the last request.
is_answered() {
	rm hang
	wait_status 0
	assert_eq "$(tail -n 1 "$spawn_out")" "$1"$'\r'
}

@test "raftnode: fsync_p99_us of few writes is the slowest" {
	held_on_slow_disk
	: >hang
	spawn_request 'SET a 1'
	slow() { (($(info 1 disk_wait_ms) >= 500)); }
	wait_until 30 slow
	is_answered +OK
	(($(info 1 fsync_p99_us) >= 500000))
}

# The lease began before the request came, so the answer 0 would promise too much.
@test "raftnode: a client in line renews the lock that it is just getting" {
	held_on_slow_disk
	assert_eq "$(cli n1 LOCK l me 3600000)" 0
	: >hang
	arrives 'UNLOCK l holder'
	arrives 'KEEPALIVE l me'
	is_answered :2
}

@test "raftnode: of the times that a client in line asks for, the last counts" {
	held_on_slow_disk
	assert_eq "$(cli n1 LOCK l me 7200000)" 0
	: >hang
	arrives 'LOCK l me 3600000'
	arrives 'LOCK l me 7200000'
	is_answered :0
	assert_eq "$(cli n1 UNLOCK l holder)" 1
	[ "$(cli n1 HOLDER l | sed -n 5p)" -gt 3600000 ]
}

# bats test_tags=timed
@test "raftnode: a client in line is not silent while its request waits" {
	held_on_slow_disk
	assert_eq "$(cli n1 LOCK l me 500)" 0
	: >hang
	arrives 'SET a 1'
	arrives 'LOCK l me 3600000'
	nap_ms 2000
	is_answered :0
	assert_eq "$(cli n1 KEEPALIVE l me)" 0
}

# The client in line asks in time, behind these requests that wait for the disk.
# If the machine is too slow for that, it asks again for twice the time.
keeps_place_behind() {
	local began lease_ms many=("$@")
	many[-1]+=$'\nKEEPALIVE l me'
	for ((lease_ms = 1000; ; lease_ms *= 2)); do
		: >hang
		began=$(now_us)
		arrives "LOCK l me $lease_ms" "${many[@]}"
		(($(now_us) - began >= lease_ms * 1000)) || break
		rm hang
		wait_status 0
		assert_eq "$(cli n1 LOCK l me 3600000)" 0
	done
	nap_ms $((lease_ms + 1500))
	is_answered :0
}

# The next entry is full with 8192 requests, and the node reads no further ones.
@test "raftnode: a client in line is not silent while the node does not read" {
	local many=()
	held_on_slow_disk
	assert_eq "$(cli n1 LOCK l me 3600000)" 0
	for _ in {1..9}; do
		many+=("$(printf 'DEL %d\n' {1..1000})")
	done
	keeps_place_behind "${many[@]}"
}

# All clients of a follower share one connection, and its 1024 open requests.
@test "raftnode: a client in line is not silent behind the requests of others" {
	held_on_slow_disk
	assert_eq "$(cli n1 LOCK l me 3600000)" 0
	keeps_place_behind "$(printf 'DEL %d\n' {1..1100})"
}

# Each write fills an entry, and the next one is always there.
@test "raftnode: silent clients leave the line under a load of big writes" {
	before_writes slow 'if (!access("slow", F_OK)) {
	    if (gettid() == getpid()) { errno = EAGAIN; return -1; }
	    usleep(100000); }'
	raftctl -q init -n 1
	LD_PRELOAD=$PWD/slow.so node_start 1 -e 60s
	wait_until 30 leveled
	assert_eq "$(cli n1 LOCK l holder 3600000)" 1
	: >slow
	spawn_ready perl -MIO::Socket::UNIX -e '$| = 1;
	    my $s = IO::Socket::UNIX->new(Peer => "raft/n1/client") or die;
	    print $s "LOCK l $_ 500\r\n" for 1 .. 1000;
	    <$s> eq ":0\r\n" or die for 1 .. 1000;
	    print "ready\n";
	    my $set = "*3\r\n\$3\r\nSET\r\n\$1\r\na\r\n\$600000\r\n";
	    print $s $set . "x" x 600000 . "\r\n" while 1'
	wait_until 30 nobody_waits
}

@test "raftnode: a place in line that is being removed is not confirmed" {
	local before
	held_on_slow_disk
	before=$(info 1 last)
	assert_eq "$(cli n1 LOCK l me 500)" 0
	: >hang
	removing() { [ "$(info 1 last)" -ge $((before + 2)) ]; }
	wait_until 30 removing
	arrives 'KEEPALIVE l me'
	arrives 'KEEPALIVE l me'
	is_answered '$-1'
}

# libraft cannot delete this one.
@test "raftnode: a snapshot that libraft cannot store ends the node" {
	local i log=raft/n1/data/log
	cluster 1
	for i in 1 2; do
		raftctl put a $i
		raftctl snapshot
	done
	mkdir $log/snapshot-1-1-1
	touch $log/snapshot-1-1-1.meta
	raftctl put a 3
	run -69 raftctl snapshot
	wait_status 74 "${node_pid[1]}"
	rmdir $log/snapshot-1-1-1
	node_start 1
	run -0 raftctl -W 30 get a
	assert_eq "$output" 3
}

# The log of n1 gets a file system of its own, $mounted.
small_disk() {	# size
	[ "$(id -u)" -eq 0 ] || skip 'needs root for a small file system'
	mkdir -p raft/n1/data/log
	mount -t tmpfs -o "size=$1" none raft/n1/data/log 2>/dev/null ||
	    skip 'cannot mount'
	mounted=$PWD/raft/n1/data/log
}

# A snapshot that fails gives its room back, so this fills the disk again and again.
keep_disk_full() {
	run ! cp /dev/zero "$mounted/fill"
	spawn perl -MTime::HiRes=usleep -e 'open my $fill, ">>", shift or die $!;
	    while (1) { syswrite $fill, "x" x 65536 or usleep 20000 }' "$mounted/fill"
	filler=$spawned
	# The child that writes a snapshot may have begun before, and still hold room.
	has_no_child() { ! pgrep -P "${node_pid[1]}" >/dev/null; }
	wait_until 60 has_no_child
}

free_disk() {
	stop "$filler"
	rm "$mounted/fill"
}

# There is no room for the state; then for the state, but not for libraft's files.
# bats test_tags=slow
@test "raftnode: SNAPSHOT WAIT says that the disk is full" {
	local room
	raftctl init -n 1
	small_disk 24m
	node_start 1 -r 0
	for room in 0 "$(getconf PAGESIZE)"; do
		raftctl -W 30 put a "$room"
		run ! cp /dev/zero "$mounted/fill"
		truncate -s "-$room" "$mounted/fill"
		for _ in 1 2; do
			run -69 raftctl -W 20 snapshot
			assert_match "$stderr" 'n1: NOSPACE .*No space left'
		done
		rm "$mounted/fill"
		wait_until 30 raftctl snapshot
	done
}

# bats test_tags=slow
@test "raftnode: a write that finds no room takes no client in line with it" {
	raftctl init -n 1
	small_disk 40m
	node_start 1 -r 0
	wait_until 30 leveled
	printf 'LOCK l %s 3600000\r\n' holder me | talk 1
	run ! cp /dev/zero "$mounted/fill"
	head -c 500000 /dev/zero >big
	refused() { ! raftctl -W 30 put a <big; }
	wait_until 60 refused
	run -0 talk 1 <<<$'DEL a\r\nKEEPALIVE l me\r'
	assert_match "${lines[1]}" '^(-CLUSTERDOWN |:0)'
}

# n1 is the one that is full: first as a follower, then as the leader.
# bats test_tags=slow
@test "raftnode: no transfer when the next leader would have no room to begin" {
	local l
	raftctl -q init -n 2
	small_disk 40m
	node_options=(-r 0 -e 3s)
	node_start 1
	node_start 2
	head -c 500000 /dev/zero >big
	refused() { raftctl -W 30 put a <big 2>&1 | grep -q 'NOSPACE.*majority'; }
	for l in 2 1; do
		wait_until 30 raftctl -q transfer "n$l"
		keep_disk_full
		wait_until 60 refused
		assert_match "$(cli "n$l" MEMBER TRANSFER)" '^NOSPACE '
		assert_match "$(cli "n$l" MEMBER DEMOTE "n$l")" '^NOSPACE '
		run -1 raftctl -W 30 get b
		free_disk
		wait_until 30 raftctl put a 1
	done
}

use_up_inodes() {
	local i
	for ((i = 0; i < 100; i++)); do touch "$mounted/fill$i" 2>/dev/null || :; done
}

# libraft has its next files already, so it notices nothing while little is written.
@test "raftnode: an idle node reports a disk without inodes as full" {
	raftctl init -n 1
	small_disk 100m,nr_inodes=100
	node_start 1
	raftctl -W 30 put a 1
	is_full() { [ "$(info 1 disk_full)" = "$1" ]; }
	wait_until 20 test -e "$mounted/open-3"
	use_up_inodes
	wait_until 20 is_full 1
	run -69 raftctl status
	assert_match "$output" 'n1: its disk is full'
	raftctl del a
	rm "$mounted"/fill*
	wait_until 20 is_full 0
	raftctl put a 2
}

# The state takes one inode, and libraft needs two more at once.
@test "raftnode: a snapshot that fails only in libraft is reported" {
	raftctl init -n 1
	small_disk 100m,nr_inodes=100
	node_start 1
	raftctl -W 30 put a 1
	wait_until 20 test -e "$mounted/open-3"
	use_up_inodes
	rm "$mounted"/fill[01]
	run -69 raftctl -W 20 snapshot
	assert_match "$stderr" 'n1: .*libraft cannot create'
	says() { raftctl status | grep -q 'n1: it cannot write a snapshot'; }
	wait_until 20 says
	rm "$mounted"/fill*
	wait_until 20 raftctl -q -W 20 snapshot
	run -1 says
}

# ext4 does this after an error; statvfs(2) does not show it on all kernels.
@test "raftnode: an idle node stops when its disk has become read-only, 74" {
	[ "$(id -u)" -eq 0 ] || skip 'needs root for a small file system'
	raftctl init -n 1
	mkdir -p raft/n1/data/log
	truncate -s 64M img
	mkfs.ext4 -q -e remount-ro img || skip 'no mkfs.ext4'
	mount -o loop img raft/n1/data/log || skip 'cannot mount'
	mounted=$PWD/raft/n1/data/log
	node_start 1 -r 0
	wait_until 20 leveled
	wait_until 20 test -e "$mounted/open-3"
	raftctl -W 30 put a 1
	mount -o remount,abort "$mounted" || :
	run ! touch "$mounted/file"
	wait_until 20 grep -q 'why="the disk failed' "${node_err[1]}"
	wait_status 74 "${node_pid[1]}"
}

# statvfs(2) shows free blocks, and libraft is silent about its failure for 5 seconds.
# bats test_tags=slow
@test "raftnode: no transfer when the disk of a voter has no inodes left" {
	raftctl -q init -n 2
	small_disk 60m,nr_inodes=100
	node_options=(-r 0 -e 3s)
	node_start 1
	node_start 2
	wait_until 30 raftctl -q transfer n2
	use_up_inodes
	head -c 500000 /dev/zero >big
	refused() { raftctl -W 30 put a <big 2>&1 | grep -q 'NOSPACE.*majority'; }
	wait_until 60 refused
	assert_match "$(cli n2 MEMBER TRANSFER)" '^NOSPACE '
}

# n1 is the one that was full: first as a follower, then as the leader.
# bats test_tags=slow
@test "raftnode: no transfer until libraft has used the room that returned" {
	local l at
	build_late
	raftctl -q init -n 2
	small_disk 100m	# Two snapshots must not fill it again.
	node_options=(-r 0 -e 3s)
	LD_PRELOAD=$PWD/late.so node_start 1
	node_start 2
	head -c 500000 /dev/zero >big
	refused() { raftctl -W 30 put a <big 2>&1 | grep -q 'NOSPACE.*majority'; }
	has_room() { [ "$(info 1 disk_full)" = 0 ]; }
	heard() { (($(info 2 peer_n1 | sed 's/.*=//') < (${EPOCHREALTIME/./} - at) / 2000)); }
	for l in 2 1; do
		wait_until 30 raftctl -q transfer "n$l"
		run ! cp /dev/zero "$mounted/fill"
		wait_until 60 refused
		: >late
		rm "$mounted/fill"
		wait_until 30 has_room
		at=${EPOCHREALTIME/./}
		((l == 1)) || wait_until 30 heard
		assert_match "$(cli "n$l" MEMBER TRANSFER)" '^NOSPACE '
		rm late
		wait_until 30 raftctl put a 1
	done
}

# The next file of n1's log is never ready: first as a follower, then as the leader.
# bats test_tags=slow
@test "raftnode: a slow disk with room does not prevent a transfer" {
	local l
	build_late
	raftctl -q init -n 2
	node_options=(-e 3s)
	LD_PRELOAD=$PWD/late.so node_start 1
	node_start 2
	head -c 500000 /dev/zero >big
	put_off() { raftctl -W 1 put a <big 2>&1 | grep -q 'BUSY.*slow'; }
	for l in 2 1; do
		wait_until 30 raftctl -q transfer "n$l"
		: >late
		wait_until 60 put_off
		assert_match "$(cli "n$l" MEMBER TRANSFER)" '^(OK|UNKNOWN )'
		rm late
		wait_until 30 raftctl put a 1
	done
}

# A refused demotion shows that n1 has too little room; it still keeps up then.
# bats test_tags=slow
@test "raftnode: no removal after which a majority has no room" {
	raftctl -q init -n 3
	small_disk 40m
	node_options=(-r 0 -e 3s)
	node_start 1
	node_start 2
	node_start 3
	wait_until 30 raftctl -q transfer n2
	run ! cp /dev/zero "$mounted/fill"
	head -c 500000 /dev/zero >big
	while raftctl -W 30 member demote n3; do
		raftctl -W 30 member promote n3
		raftctl -W 30 put a <big
	done
	run -75 raftctl -W 30 member remove n3
	run -0 raftctl -W 30 put a 1
}

# n4 had room when it was last heard.  Four voters without it need n1.
# bats test_tags=slow
@test "raftnode: the room of a voter that is down allows no promotion" {
	local i
	raftctl -q init -n 4
	small_disk 40m
	node_options=(-r 0 -e 3s)
	for i in 1 2 3 4; do node_start "$i"; done
	wait_until 30 raftctl -q transfer n2
	raftctl -W 30 member demote n1
	wait_until 30 agreed
	node_kill KILL 4
	silent() { (($(info 2 peer_n4 | sed 's/.*=//') > 2000)); }
	wait_until 30 silent
	run ! cp /dev/zero "$mounted/fill"
	head -c 500000 /dev/zero >big
	while raftctl -W 30 member promote n1; do
		raftctl -W 30 member demote n1
		raftctl -W 30 put a <big
	done
	run -75 raftctl -W 30 member promote n1
	run -0 raftctl -W 30 put a 1
}

# n2 is slow, so it is still catching up when the leader begins to promote it.
# bats test_tags=slow
@test "raftnode: a promotion that finds no room does not hold up later changes" {
	export PARTSIM_NET=$RAFT_DIR
	spawn_ready partsim up -s 42 -n 2
	raftctl init -n 1
	small_disk 40m
	node_options=(--links -r 0)
	node_start 1
	raftctl -W 30 member add n2
	keep_disk_full
	head -c 500000 /dev/zero >big
	refused() { ! raftctl -W 30 put a <big; }
	wait_until 60 refused
	partsim -q rate n1 n2 4mbps
	node_start 2
	run -75 raftctl -W 20 member promote n2
	free_disk
	wait_until 30 raftctl member promote n2
}

# n3 is elected before it knows that its last entry is committed.  libraft then
# begins the term with an entry of its own, and n1 has no room for that.
# bats test_tags=slow
@test "raftnode: a leader that began without room answers when it steps down" {
	raftctl init -n 3
	small_disk 40m
	node_start 1 -r 0 -e 3s
	node_start 2 -e 1s
	node_start 3 -e 1s
	wait_until 30 raftctl -q transfer 2
	run ! cp /dev/zero "$mounted/fill"
	head -c 1000000 /dev/zero >big
	for _ in {1..9}; do raftctl -W 30 put a <big; done
	raftctl -W 30 put a 1
	has_all() { [ "$(info "$1" applied)" = "$(info 2 last)" ]; }
	wait_until 30 has_all 1
	wait_until 30 has_all 3
	node_kill KILL 2
	node_kill KILL 3
	is() { [ "$(info "$1" role)" = "$2" ]; }
	wait_until 30 is 1 candidate
	node_start 3 -e 1s
	elected() { is 3 leader || is 1 leader; }
	wait_until 30 elected
	node_start 2 -e 1s
	wait_until 30 raftctl -q transfer 3
	raftctl -W 30 -i 3 put a 2
	node_kill KILL 1
	node_kill KILL 2
	run timeout 20 "$peers/redis-cli" -s raft/n3/client SET a 3
	assert_match "$output" '^(UNKNOWN|CLUSTERDOWN) '
}

# bats test_tags=slow
@test "raftnode: a full disk loses nothing that was acknowledged" {
	full_disk n1
}

# A stall must cause no election: n1 would stop if it had to drop entries.
# bats test_tags=slow
@test "raftnode: a follower with a full disk holds up nobody" {
	full_disk n2 -e 10s
}

# The disk of n1 fills up while this one leads, at first.
full_disk() {	# leader [option ...]
	local i n
	raftctl init -n 3
	small_disk 40m
	node_options=(-r 0 --snapshot-entries 100000 "${@:2}")
	nodes=3
	for i in 1 2 3; do node_start "$i"; done
	raftctl -W 30 wait
	[ "$(leader)" = "$1" ] || raftctl transfer "$1"
	head -c 1000000 /dev/zero >big
	for ((n = 0; n < 60; n++)); do
		raftctl -W 3 put "k$((n % 4))" <big && continue
		! grep -q disk_full "${node_err[1]}" || break	# or an election
	done
	run -0 raftctl -W 30 put last 1
	# n1 has noticed, and lives: there may be room again.
	wait_until 30 grep -q 'disk_full message="retry' "${node_err[1]}"
	assert_eq "$(raftctl -W 30 get last)" 1
	run -0 mount -o remount,size=400m "$mounted"
	wait_until 60 agreed
	dead "${node_pid[1]}" && return 1
	for i in 1 2 3; do
		node_kill KILL "$i" || :
	done
	# A child that was saving the state ends a little later.
	wait_until 30 umount -q "$mounted"
	mounted=
}

# After a start, n1 knows no later commit than its snapshot, which lies before the
# addition.  So n2 stops there for a moment, and its own snapshot is due.
# bats test_tags=timed
@test "raftnode: a snapshot has no members from later entries" {
	local i
	raftctl init -n 2
	node_start 1
	node_start 2 -e 1m
	add_entries 40
	assert_eq "$(cli n1 SNAPSHOT WAIT)" OK
	raftctl -W 30 member add n3
	for i in 1 2; do stop "${node_pid[i]}"; done
	node_start 2 -e 1m --snapshot-entries 16
	node_start 1
	wait_until 30 grep -q snapshot_taken "${node_err[2]}"
	wait_until 30 raftctl -q transfer 2
	node_start 3
	wait_until 30 agreed
	run -1 grep not_a_message "${node_err[3]}"
}

# n1 is added again, and has no more than the part of the log in which the former
# n1 was the only voter.
returns_halfway() {
	cluster_links 1
	partsim -q node n2
	raftctl -W 30 member add n2
	head -c 500000 /dev/zero | raftctl -W 30 put big
	node_start 2
	wait_until 30 raftctl -q member promote n2
	raftctl -W 30 member remove n1
	stop "${node_pid[1]}"
	rm -r raft/n1/data
	raftctl -W 30 put a 1
	partsim -q rate n2 n1 80kbit
	raftctl -W 30 member add n1
	node_start 1
	halfway() { [[ $(info 1 members) = n1=voter* ]]; }
	wait_until 30 halfway
}

# bats test_tags=timed
@test "raftnode: a number that is used again does not lead the past" {
	returns_halfway
	partsim -q cut n1 n2
	run ! raftctl -i n1 -W 1 put a 2
	node_kill KILL 1
	node_start 1
	assert_eq "$(info 1 role)" learner
	stop "${node_pid[1]}"
	node_start 1
	assert_eq "$(info 1 role)" learner
	partsim -q heal
	partsim -q rate n2 n1 1000mbit
	raftctl -W 30 member promote n1
	wait_until 30 raftctl -q transfer n1
	assert_eq "$(raftctl -W 30 get a)" 1
}

# n1 leads and is paused.  The others remove it and give n3 a new disk.  n1 wakes up
# and reaches the new n3 first.  Its long timeout keeps it from stepping down by itself.
sleeps_through_reuse() {	# is the former n3 up or down while n1 leads?
	export PARTSIM_NET=$RAFT_DIR
	spawn_ready partsim up -n 3
	raftctl -q init -n 3
	node_start 1 -l -e 1m
	node_start 2 -l
	[ "$1" = down ] || node_start 3 -l
	wait_until 30 raftctl -q transfer n1
	raftctl -W 30 put k old
	node_kill STOP 1
	partsim -q isolate n1 mode reset
	[ "$1" = up ] || node_start 3 -l
	raftctl -i 2 -W 30 put k new
	wait_until 30 raftctl -q -i 2 transfer n2
	wait_until 30 raftctl -q -i 2 member remove n1
	wait_until 30 raftctl -q -i 2 member remove n3
	node_kill KILL 3
	rm -r raft/n3/data
	raftctl -i 2 -W 30 member add n3
	partsim -q cut n2 n3 mode reset
	partsim -q heal n1 n3
	node_start 3 -l
	node_kill CONT 1
	met() { [ "$(info 1 role)" != leader ] || [ "$(info 3 leader)" = n1 ]; }
	wait_until 30 met
}

# bats test_tags=timed
@test "raftnode: a number that is used again confirms no read of a deposed leader" {
	sleeps_through_reuse up
	run -69 raftctl -i 1 -W 1 get k
}

# bats test_tags=timed
@test "raftnode: a number that is used again stores no write of a deposed leader" {
	sleeps_through_reuse down
	run ! raftctl -i 1 -W 1 put k lost
	assert_eq "$(info 3 last)" 0
}

@test "raftnode: a damaged file of the first term is refused, 78" {
	cluster 1
	raftctl -W 30 member add n2
	: >raft/n2/data/term
	run -78 raftnode -C raft -i 2
	assert_match "$stderr" n2/data/term
}

@test "raftnode: one that has not caught up can be recovered from" {
	returns_halfway
	stop "${node_pid[@]}"
	rm -r raft/n2/data
	run -1 raftctl recover -y n1
	assert_match "$stderr" 'add --lost n2'
	cp raft/n1/data/log/joining .
	raftctl recover -y --lost n2 n1
	node_start 1
	raftctl -W 30 put a 2
	# Release 0.1 would have left the file.
	stop "${node_pid[1]}"
	cp joining raft/n1/data/log
	node_start 1
	raftctl -W 30 put a 3
}

# On a busy machine n2 may lose its leadership, or never have heard n1.
missed() {
	raftctl -q transfer n2 &&
	    [[ $(info 2 peer_n1) =~ heard_ms=(-?[0-9]+) ]] &&
	    ((BASH_REMATCH[1] > 300 || BASH_REMATCH[1] == -1))
}

# n2 led when the former n1 died, and still has heartbeats for it in its queue.
# bats test_tags=timed
@test "raftnode: old heartbeats do not make a new node the former voter" {
	local removed
	cluster 3
	wait_until 30 raftctl -q transfer n2
	node_kill KILL 1
	wait_until 30 missed
	wait_until 30 raftctl -q transfer n3
	raftctl -W 30 member add n4
	raftctl -W 30 member remove n1
	removed=$(info 3 commit)
	rm -r raft/n1/data
	raftctl -W 30 member add n1
	node_kill KILL 3
	node_start 1
	wait_until 30 test -e raft/n1/data/log/joining
	node_start 3
	wait_until 30 grep -q ' joined ' "${node_err[1]}"
	[ "$(sed -n 's/.* joined index=//p' "${node_err[1]}")" -ge "$removed" ]
}

# The second n1 dies before it stores an entry, so the queue of n2 has messages
# that begin with the first one.  The third n1 gets them.
# bats test_tags=slow
@test "raftnode: old entries do not make a new node the former voter" {
	before_writes fail \
	    'if (!access("raft/n1/data/log/joining", F_OK)) _exit(74);'
	cluster 1
	cli n1 -r 140 INCR a >/dev/null
	for i in 2 3; do
		raftctl -W 30 member add n$i
		node_start $i
		wait_until 30 raftctl -q member promote n$i
	done
	wait_until 30 raftctl -q transfer n2
	wait_until 30 raftctl -q member remove n1
	node_kill KILL 1
	rm -r raft/n1/data
	raftctl -W 30 member add n1
	LD_PRELOAD=$PWD/fail.so node_start 1
	wait_status 74 "${node_pid[1]}"
	wait_until 30 missed
	wait_until 30 raftctl -q transfer n3
	wait_until 30 raftctl -q member remove n1
	rm -r raft/n1/data
	raftctl -W 30 member add n1
	node_kill KILL 3
	node_start 1
	wait_until 30 test -e raft/n1/data/log/joining
	run ! raftctl -i n1 -W 1 put a lost
	node_start 3
	wait_until 30 raftctl -q member promote n1
}

# bats test_tags=timed
@test "raftnode: a change of members that takes long holds up nobody else" {
	local f change
	begun() { cli n1 MEMBER ADD n4 | grep -q BUSY; }
	# The leader waits an election timeout for n4 to store what it lacks.
	build_hang
	raftctl -q init -n 3
	node_start 1 -e 60s
	for i in 2 3; do node_start $i -e 2s; done
	nodes=3
	wait_until 30 raftctl -q transfer n1
	raftctl put a 1
	raftctl member add n4
	LD_PRELOAD=$PWD/hang.so node_start 4
	nodes=4
	wait_until 30 agreed
	f=$(other)
	: >hang
	raftctl put a 2
	raftctl -q -i "$f" -W 30 member promote n4 &
	change=$!
	wait_until 10 begun
	assert_eq "$(raftctl -i "$f" -W 3 get a)" 2
	kill -0 "$change"
	rm hang
	wait "$change"
}

# bats test_tags=timed
@test "raftnode: members come, learn, vote and go" {
	cluster 3
	raftctl put a 1
	run -0 raftctl member add n4
	assert_match "$(raftctl member list)" 'n4.learner'
	# It is not there: it cannot be made a voter.
	run -65 raftctl -W 3 member promote n4
	assert_match "$stderr" 'n4|answer'
	node_start 4
	nodes=4
	wait_until 30 raftctl -W 30 member promote n4
	wait_until 30 agreed
	run -0 raftctl status
	assert_match "$output" '4 voters, a majority is 3, 4 answer'
	assert_match "$output" 'warning: 4 voters'
	run -65 raftctl member add n4
	run -0 raftctl member demote n4
	run -0 raftctl member remove n4
	assert_eq "$(raftctl member list | wc -l)" 3
	run -65 raftctl member remove n9
	assert_eq "$(raftctl get a)" 1
}

# The last command is answered before a majority can have the one before it.
# bats test_tags=timed
@test "raftnode: MEMBER LIST has no change that may still be lost" {
	cluster 3
	run -0 talk "$(leader | tr -d n)" \
	    <<<$'READCONSISTENCY stale\r\nMEMBER ADD n4\r\nMEMBER LIST\r'
	assert_match "$output" '^\+OK[[:space:]]+\+OK[[:space:]]+\*3'
	assert_eq "$(raftctl member | wc -l)" 4
}

# Killed between the two steps of an addition, when it notes the first one.
@test "raftnode: a member that is half added keeps its address" {
	local add='MEMBER ADD n4=tcp:127.0.0.1'
	cluster 1
	wait_until 30 leveled
	node_kill TERM 1
	wait_status 0 "${node_pid[1]}"
	DSUTILS_FAULT=write:2:kill node_start 1
	raftctl -W 30 wait
	run talk 1 <<<"$add:7001"$'\r'
	wait_status 137 "${node_pid[1]}"
	node_start 1
	assert_match "$(raftctl -W 30 member)" 'n4.spare'
	run talk 1 <<<"$add:7002"$'\r'
	assert_match "$output" '^-ERR .*7001; remove it first'
	run talk 1 <<<"$add:7001"$'\r'
	assert_match "$output" '^\+OK'
}

# A voter would notice by itself.
@test "raftnode: a learner that was removed knows no leader any more" {
	cluster 1
	raftctl member add n2
	node_start 2
	follows() { [ "$(info 2 leader)" = "$1" ]; }
	wait_until 30 follows n1
	raftctl member remove n2
	wait_until 30 follows ''
	assert_eq "$(info 2 role)" learner
}

@test "raftnode: has room for a new member, whoever was one before" {
	cluster 1
	perl -MIO::Socket::UNIX -e '
	    my $s = IO::Socket::UNIX->new(Peer => "raft/n1/client") or die;
	    for my $n (10 .. 42) {
		for (qw(ADD REMOVE)) {
			print $s "MEMBER $_ n$n\r\n";
			<$s> =~ /OK/ or die;
		}
	    }'
	raftctl member add n2
	node_start 2
	wait_until 30 raftctl -q member promote n2
}

# bats test_tags=slow
@test "raftnode: reads are answered after any number of voters" {
	local i
	cluster 1
	for i in {2..34}; do
		raftctl -W 30 member add "n$i"
		node_start "$i"
		wait_until 30 raftctl -q member promote "n$i"
		run -1 raftctl -i n1 get nothing
		[ "$i" -eq 34 ] || raftctl -W 30 member remove "n$i"
		[ "$i" -eq 34 ] || node_kill KILL "$i"
	done
}

# bats test_tags=timed
@test "raftnode: no change of members without a majority afterwards" {
	local l a b
	cluster 3
	l=$(leader)
	a=$(other)
	for b in n1 n2 n3; do [ "$b" = "$l" ] || [ "$b" = "$a" ] || break; done
	node_kill STOP "${b#n}"
	nap_ms 700		# longer than silence counts as presence
	run -65 raftctl -i "$l" member remove "$a"
	assert_match "$stderr" 'a majority is 2, and 1 answer'
	node_kill CONT "${b#n}"
	run -0 write_soon
}

# n2 comes back from a copy that lacks a write, and n1 goes on leading.
restore_n2() {
	wait_until 30 agreed
	node_kill KILL 2
	cp -a raft/n2/data copy
	node_start 2
	raftctl -W 30 put a 1
	stored() { [[ $(info 1 peer_n2) = *,lag=0,* ]]; }
	wait_until 30 stored
	node_kill KILL 2
	rm -r raft/n2/data
	mv copy raft/n2/data
	node_start 2
	refused() { [[ $(cli n1 MEMBER "$@") = 'ERR the node has lost entries'* ]]; }
}

@test "raftnode: a learner that has lost entries is not promoted" {
	cluster 1
	raftctl -W 30 member add n2
	node_start 2
	restore_n2
	# Leadership cannot go to a learner, so this waits without any effect.
	wait_until 30 refused TRANSFER n2
	wait_until 30 refused PROMOTE n2
	raftctl -W 30 put a 2
}

@test "raftnode: leadership is not handed to a voter that has lost entries" {
	cluster 1 -e 1m
	for i in 2 3; do
		raftctl -W 30 member add n$i
		node_start $i
		wait_until 30 raftctl -q member promote n$i
	done
	restore_n2
	wait_until 30 refused PROMOTE n2
	raftctl -W 30 transfer
	assert_eq "$(leader)" n3
}

# The last leader was elected after the start, so a busy machine only makes
# the refusal later.
# bats test_tags=slow
@test "raftnode: a new leader waits to hear a voter before it refuses" {
	local start
	cluster 3
	add_entries 140
	node_kill KILL 3
	start=$(now_us)
	wait_until 30 raftctl -q transfer n1
	wait_until 30 raftctl -q transfer n2
	run ! raftctl -W 30 member remove n1
	assert_match "$stderr" '1 answer and keep up'
	[ $(($(now_us) - start)) -ge 1900000 ]
}

# bats test_tags=slow
@test "raftnode: a dead voter does not count for a long election timeout" {
	raftctl -q init -n 1
	node_start 1 -e 1m
	for i in 2 3; do
		raftctl -W 30 member add "n$i"
		node_start "$i" -e 1m
		raftctl -W 30 member promote "n$i"
	done
	node_kill KILL 3
	nap_ms 2000
	run -65 raftctl -W 30 member remove n2
	assert_match "$stderr" '1 answer and keep up'
	run -65 raftctl -W 30 transfer n3
	assert_match "$stderr" 'does not answer'
	# The others are not to blame for the time that the leader stood still.
	node_kill STOP 1
	spawn_request 'MEMBER REMOVE n3'
	nap_ms 2100
	node_kill CONT 1
	wait_status 0
	assert_match "$(tail -n 1 "$spawn_out")" '^(.OK|-CLUSTERDOWN)'
}

# bats test_tags=timed
@test "raftnode: a member joins while a link is cut" {
	local l f
	cluster_links 3
	l=$(leader) f=$(other)
	partsim -q node n4
	partsim -q cut "$l" "$f"
	raftctl -W 30 put a 1
	run -0 raftctl -W 30 member add n4
	node_start 4
	nodes=4
	wait_until 30 raftctl -W 30 member promote n4
	partsim -q heal
	run -0 write_soon
	wait_until 30 agreed
}

# bats test_tags=timed
@test "raftnode: leadership is handed over" {
	local f
	cluster 3
	f=$(other)
	run -0 raftctl transfer "$f"
	assert_eq "$(leader)" "$f"
	run -0 raftctl transfer
	[ "$(leader)" != "$f" ]
}
