#!/usr/bin/env bats
# shellcheck disable=SC2154,SC2034	# bats sets status, output, stderr
# raftnode beside nodes of release 0.1 (commit 034b959), which are built from git
# for that, once, under build/released.  Upgrades go node by node.

# bats file_tags=long
bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/raft

released=034b959

setup_file() {
	# bats takes a skip in this function for a failure.
	git -C "$REPO" cat-file -e $released 2>/dev/null || return 0
	old=$("$REPO/tests/support/release.sh" $released raftnode raftctl)
	export old
	build_load "$BATS_FILE_TMPDIR/load"
}

setup() {
	setup_test
	[ -n "${old-}" ] || skip 'no history'
	export RAFT_DIR=$BATS_TEST_TMPDIR/raft
	load=$BATS_FILE_TMPDIR/load
	nodes=3
}

# begin N old|new: start node N with the programs of that release
begin() {
	local prog=raftnode
	[ "$2" = new ] || prog=$old/raftnode
	spawn_ready "$prog" -C "$RAFT_DIR" -i "$1" --snapshot-entries 64
	node_pid[$1]=$spawned node_err[$1]=$spawn_err
}

replace() {
	node_kill TERM "$1"
	wait_status 0 "${node_pid[$1]}"
	begin "$1" "$2"
}

# Look at the nodes all the time: those that have applied the same entries must
# have the same digest.  Writes how often two were compared to the file "same".
watch_digests() {
	echo 0 >same
	spawn perl -MIO::Socket::UNIX -MTime::HiRes=sleep -e '
	    my (%seen, @c); my $same = 0; $SIG{PIPE} = "IGNORE";
	    for (;;) {
		for my $n (1 .. 3) {
			$c[$n] //= IO::Socket::UNIX->new(
			    Peer => "$ARGV[0]/n$n/client") or next;
			my $c = $c[$n]; my $len;
			print $c "INFO\r\n"; $c->flush;
			($len) = (<$c> // "") =~ /^\$(\d+)/ and
			    read($c, my $text, $len + 2) == $len + 2 or
			    undef $c[$n], next;
			my ($at) = $text =~ /^applied:(\d+)/m;
			my ($is) = $text =~ /^digest:(\w+)/m;
			my $of = $seen{$at} //= {};
			next if $of->{$n};
			for (keys %$of) {
				die "applied $at: n$_ $of->{$_}, n$n $is\n"
				    if $of->{$_} ne $is;
				$same++;
			}
			$of->{$n} = $is;
		}
		open my $f, ">", "same.new"; print $f "$same\n"; close $f;
		rename "same.new", "same";
		select undef, undef, undef, 0.02;
	    }' "$RAFT_DIR"
	watcher=$spawned
	watcher_err=$spawn_err
}

compared() { [ "$(cat same)" -gt "$1" ]; }

# Under load, node N becomes one of that release, and each leads once.
step() {
	local i
	replace "$1" "$2"
	for i in 1 2 3; do
		wait_until 30 raftctl -q -W 5 transfer $i
		raftctl -W 30 put "led-$1-$2" "$i"
		raftctl -W 30 wait --all
		wait_until 30 compared $(($(cat same) + 50))
	done
	[ ! -s "$watcher_err" ] || { cat "$watcher_err"; return 1; }
}

level() { [ "$(info "$1" level)" = "$2" ]; }

# bats test_tags=slow
@test "upgrade: node by node, and back until the last one" {
	local i standby
	"$old/raftctl" -q init -n 3
	for i in 1 2 3; do begin $i old; done
	raftctl -W 30 wait
	# Somebody holds a lock and somebody waits for it, all the time.
	spawn raftctl -W 1h lock -t 20s job sleep 1000
	holds() { raftctl lock | grep -q ^job; }
	wait_until 30 holds
	spawn raftctl -W 1h elect -t 20s -m standby job sleep 1000
	wait_until 30 waits
	load_start 1000
	watch_digests
	wait_until 30 compared 1
	step 1 new
	step 2 new
	run -0 raftctl status
	assert_match "$output" 'n3: it runs an older release'
	step 2 old
	step 2 new
	assert_eq "$(info 1 level)$(info 2 level)" 00
	step 3 new
	for i in 1 2 3; do wait_until 30 level $i 2; done
	wait_until 30 compared $(($(cat same) + 50))
	[ ! -s "$watcher_err" ]
	kill "$load_pid"
	load_judge 1000
	kill "$watcher"
	wait_until 30 agreed
	wait_until 30 waits
	# Too late: an old node would misunderstand the log.  It stops.
	node_kill TERM 2
	wait_status 0 "${node_pid[2]}"
	spawn "$old/raftnode" -C "$RAFT_DIR" -i 2
	raftctl -W 30 put after return
	wait_until 30 dead "$spawned"
	assert_match "$(cat "$spawn_err")" 'stopped why='
	begin 2 new
	wait_until 30 agreed
	assert_eq "$(raftctl get after)" return
}

# The entries that node N lacks are in no log any more.
leave_behind() {
	local i
	node_kill KILL "$1"
	add_entries 200
	for i in 1 2 3; do [ $i = "$1" ] || raftctl -i $i -W 30 snapshot; done
}

upgrade_under_load_from() {
	local i
	old=$("$REPO/tests/support/release.sh" "$1" raftnode raftctl)
	"$old/raftctl" -q init -n 3
	for i in 1 2 3; do begin $i old; done
	raftctl -W 30 put first old
	spawn raftctl -W 1h lock -t 20s job sleep 1000
	holder=$spawned
	spawn "$old/raftctl" status -f
	old_events=$spawn_out
	load_start 1000
	watch_digests
	wait_until 30 compared 1
	for i in 1 2 3; do
		step $i new
		assert_eq "$("$old/raftctl" -i $i -W 30 get first)" old
		wait_until 30 "$old/raftctl" status
	done
	step 2 old
	# An old and a new node elect a leader together.
	node_kill KILL 3
	"$old/raftctl" -W 30 put after failover
	begin 3 new
	kill "$load_pid" "$watcher"
	load_judge 1000
	wait_until 30 agreed
	raftctl lock | grep ^job
	kill -0 "$holder"
	grep 'n1 leads in term' "$old_events"
}

# bats test_tags=slow
@test "upgrade: node by node from release 0.6, and back" {
	upgrade_under_load_from 1c58fe43
}

# bats test_tags=slow
@test "upgrade: node by node from release 0.4, and back" {
	upgrade_under_load_from f2cfd2c6
}

# bats test_tags=slow
@test "upgrade: release 0.4 and this one give each other snapshots and logs" {
	old=$("$REPO/tests/support/release.sh" f2cfd2c6 raftnode raftctl)
	"$old/raftctl" -q init -n 3
	begin 1 old
	begin 2 old
	begin 3 old
	raftctl -W 30 put k v
	leave_behind 3
	begin 3 new
	wait_until 30 grep snapshot_fetched "${node_err[3]}"
	wait_until 30 agreed
	replace 1 new
	leave_behind 2
	begin 2 old
	wait_until 30 grep snapshot_fetched "${node_err[2]}"
	raftctl -W 30 put k newer
	raftctl -W 30 put later write
	wait_until 30 agreed
	# A new node applies what the old one has noted as committed.
	node_kill KILL 1
	node_kill KILL 3
	replace 2 new
	assert_eq "$(raftctl -i 2 -c stale get k)" newer
}

# bats test_tags=slow
@test "upgrade: node by node from release 0.3, and back" {
	local i
	old=$("$REPO/tests/support/release.sh" 1f7ee995 raftnode raftctl)
	"$old/raftctl" -q init -n 3
	for i in 1 2 3; do begin $i old; done
	raftctl -W 30 wait
	head -c 1000000 /dev/urandom >value
	load_start 1000
	watch_digests
	wait_until 30 compared 1
	for i in 1 2 3; do
		step $i new
		raftctl -i 3 -W 30 put "long$i" <value
		"$old/raftctl" -i 1 -W 30 get -w "long$i" | cmp - value
	done
	step 2 old
	# An old and a new node elect a leader together.
	node_kill KILL 3
	"$old/raftctl" -W 30 put after failover
	begin 3 new
	kill "$load_pid" "$watcher"
	load_judge 1000
	wait_until 30 agreed
}

# bats test_tags=slow
@test "upgrade: node by node from the second release, and back" {
	local i
	old=$("$REPO/tests/support/release.sh" 4c5dfa6 raftnode raftctl)
	"$old/raftctl" -q init -n 3
	for i in 1 2 3; do begin $i old; done
	raftctl -W 30 wait
	load_start 1000
	watch_digests
	wait_until 30 compared 1
	for i in 1 2; do step $i new; done
	step 2 old
	step 2 new
	assert_eq "$(info 1 level)$(info 2 level)" 11
	step 3 new
	for i in 1 2 3; do wait_until 30 level $i 2; done
	kill "$load_pid" "$watcher"
	load_judge 1000
	wait_until 30 agreed
}

# bats test_tags=slow
@test "status: names a node of the second release, and no new one" {
	old=$("$REPO/tests/support/release.sh" 4c5dfa6 raftnode raftctl)
	raftctl -q init -n 2
	begin 1 old
	begin 2 new
	named() { [ "$(raftctl status | grep '^n.:')" = 'n1: it runs an older release' ]; }
	wait_until 30 named
}

# bats test_tags=slow
@test "upgrade: a new leader raises the level as far as all members understand" {
	old=$("$REPO/tests/support/release.sh" 4c5dfa6 raftnode raftctl)
	raftctl -q init -n 3
	for i in 1 2; do begin $i new; done
	raftctl -W 30 wait
	begin 3 old
	wait_until 30 level 3 1
	replace 3 new
	wait_until 30 level 3 2
}

waits() { [ "$(raftctl lock | cut -f 5)" = 1 ]; }

# bats test_tags=slow
@test "upgrade: a node of the older release gets no vote any more" {
	local i
	raftctl -q init -n 3
	for i in 1 2 3; do begin $i new; done
	raftctl -W 30 wait
	wait_until 30 level "$(leader | tr -d n)" 2
	run -75 raftctl -W 2 member replace n3 n4
	spawn "$old/raftnode" -C "$RAFT_DIR" -i 4
	run ! raftctl -W 3 member replace n3 n4
	run -0 raftctl member
	assert_match "$output" $'n3\tvoter.*n4\tlearner'
	# It stops, although nothing was written since the decision.
	wait_status 70
	begin 4 new
	run -0 raftctl -W 30 member replace n3 n4
}

# bats test_tags=slow
@test "upgrade: a change of members that a node missed, from the other release" {
	local pair i
	for pair in 'old new' 'new old'; do
		rm -rf raft
		"$old/raftctl" -q init -n 3
		for i in 1 2; do begin $i "${pair% *}"; done
		raftctl -W 30 put a 1
		raftctl -W 30 member add n4
		begin 3 "${pair#* }"
		has_member_for_good 3 n4=learner
		stop "${node_pid[@]}"
	done
}

# bats test_tags=slow
@test "upgrade: a snapshot of the release is sent on with the right members" {
	local i
	"$old/raftctl" -q init -n 3
	for i in 1 2 3; do begin $i old; done
	raftctl -W 30 put a 1
	wait_until 30 raftctl -q -i 3 -c stale get a
	# n3 begins a new segment, and later deletes only the one before it.
	stop "${node_pid[3]}"
	raftctl -W 30 put a 2
	raftctl -W 30 member add n4
	begin 3 old
	head -c 1000000 /dev/zero >big
	for i in 1 2 3; do raftctl -W 30 put big <big; done
	for i in {1..70}; do raftctl -W 30 put a "$i"; done
	compacted() { ! compgen -G 'raft/n3/data/log/0*01-*' >found; }
	wait_until 30 compacted
	stop "${node_pid[3]}"
	node_start 3
	wait_until 30 raftctl -q transfer n3
	node_start 4
	wait_until 30 raftctl -q -i 4 -c stale get a
	grep -q 'snapshot_offered .* from=n3' "${node_err[4]}"
	assert_match "$(info 4 members)" n4=learner
}

# A cluster of the release is upgraded.  Mostly, n3 then has old members.
upgrade_with_late_node() {
	local i
	"$old/raftctl" -q init -n 3
	for i in 1 2; do begin $i old; done
	raftctl -W 30 put a 1
	raftctl -W 30 member add n4
	# Messages that wait for n3 could bring it the changes one by one.
	for i in 1 2; do replace $i old; done
	raftctl -W 30 put a 1
	begin 3 old
	wait_until 30 raftctl -q -i 3 -c stale get a
	# Until the segment with the change is full, and then removed.
	head -c 1000000 /dev/zero >big
	for i in {1..10}; do raftctl -W 30 put big <big; done
	for i in {1..300}; do raftctl -W 30 put a "$i"; done
	for i in 1 2 3; do replace $i new; done
	wait_until 30 raftctl -q transfer n1
	differs() { [[ $(raftctl status) = *'n3: its list of members differs'* ]]; }
	right() { [[ $(info 3 members) = *n4=learner* ]]; }
	load_start 1000
	wait_until 30 eval 'differs || right'
	stop "$load_pid"
}

# bats test_tags=slow
@test "upgrade: old members in a snapshot of the release are shown and repaired" {
	local try
	for try in {1..5}; do
		RAFT_DIR=$PWD/raft$try
		upgrade_with_late_node
		right || break
		stop "${node_pid[@]}"
	done
	differs || blame_timing 'a verdict is missing: n3 always got the right members'
	raftctl -W 30 member add n5
	raftctl -W 30 member remove n5
	has_member_for_good 3 n4=learner
}

# A leader of the release does not say where it listens.
# bats test_tags=slow
@test "upgrade: a new member calls no former address of its leader" {
	local i at=tcp:127.0.0.1
	free_ports 5
	"$old/raftctl" -q init n1=$at:"$port" n2=$at:$((port + 1)) \
	    n3=$at:$((port + 2))
	for i in 1 2; do begin $i old; done
	# A node stores changes of members one by one.
	for i in {5..8}; do
		raftctl -W 30 member add "n$i=$at:$((port + 4))"
		raftctl -W 30 member remove "n$i"
	done
	raftctl -W 30 member remove n3
	rm -r raft/n[35-8]
	raftctl -W 30 member add n3=$at:$((port + 3))
	begin 3 old
	wait_until 30 raftctl -q member promote n3
	wait_until 30 raftctl -q transfer n3
	raftctl -W 30 member add n4=$at:$((port + 4))
	# n4 dies when it has stored the first lists of members.
	i=0
	while [ "$(raftnode -C raft -i 4 --last)" = '0 0' ]; do
		DSUTILS_FAULT=write:$((++i)):kill spawn raftnode -C raft -i 4
		wait_status 137
	done
	# A new leader sends no entries until it has an answer.
	replace 3 old
	wait_until 30 raftctl -q transfer n3
	begin 4 new
	wait_until 30 grep -q joined "${node_err[4]}"
}

# n2 fetches a snapshot that was written at the second attempt, and takes its own
# while it still skips the entries after the index.
# bats test_tags=slow
@test "upgrade: status names a released node that has applied entries twice" {
	local obstacle before
	"$old/raftctl" -q init -n 1
	node_options=()
	spawn_ready "$old/raftnode" -C raft -i 1
	raftctl -W 30 member add n2
	stop "$spawned"
	node_start 1
	add_entries 60
	for _ in 1 2 3; do head -c 1000000 /dev/zero | raftctl -W 30 put big; done
	obstacle=raft/n1/data/log/state-$(info 1 applied)
	mkdir "$obstacle"
	run ! raftctl -i n1 snapshot
	add_entries 150
	# An attempt that began before the last entry must fail, too.
	failures() { grep -c snapshot_failed "${node_err[1]}"; }
	before=$(failures)
	wait_until 30 eval '[ "$(failures)" -gt "$before" ]'
	rmdir "$obstacle"
	wait_until 30 grep -q snapshot_taken "${node_err[1]}"
	spawn_ready "$old/raftnode" -C raft -i 2 --snapshot-entries 100
	wait_until 30 grep -q snapshot_taken "$spawn_err"
	caught_up() { [ "$(info 2 applied)" = "$(info 1 applied)" ]; }
	wait_until 30 caught_up
	run -0 raftctl status
	[[ $output != *'data differs'* ]]
	stop "$spawned"
	spawn_ready "$old/raftnode" -C raft -i 2
	differs() { raftctl status | grep -q '^n2: its data differs'; }
	wait_until 30 differs
}

# bats test_tags=slow
@test "upgrade: a released node elsewhere counts only if the leader hears it" {
	raftctl init -n 3
	mkdir here
	ln -s ../raft/n1 ../raft/n2 here
	begin 1 new
	begin 2 new
	raftctl -W 30 wait
	says() { [[ $(raftctl -C here status) = *"too old"*"$1"* ]]; }
	# There are no links: it only listens.
	spawn_ready "$old/raftnode" -C "$RAFT_DIR" -i 3 --links
	wait_until 30 says '3 answer, 2 count: 0 more may fail'
	stop "$spawned"
	begin 3 old
	wait_until 30 says '3 answer: 1 more may fail'
}

@test "load: an older node follows the jump of tokens, but cannot begin it" {
	printf '%s\n' '{"raft_dump":1,"rev":5}' '{"key":"a","value":"1"}' \
	    '{"keys":1}' >backup
	raftctl -q init -n 2
	begin 1 old
	begin 2 new
	run -0 raftctl -q -W 30 -i 1 load <backup
	assert_match "$stderr" 'older release, so fencing tokens'
	# A busy machine may elect n1 again.
	jumped() {
		raftctl transfer 2 && raftctl -W 30 del a &&
		    raftctl -W 30 -i 2 load <backup &&
		    [ "$(info 2 token)" = 2000000000 ]
	}
	wait_until 60 jumped
	same() { [ "$(info 1 digest)" = "$(info 2 digest)" ]; }
	wait_until 30 same
}

@test "upgrade: elect -f follows an election on an old node, and on the new one" {
	raftctl -q init --plain -n 1
	begin 1 old
	spawn raftctl -W 1h elect -f job
	seen=$spawn_out
	wait_until 30 test -s "$seen"
	spawn raftctl -W 1h elect -t 1m -m ann job sleep 600
	holder=$spawned
	wait_until 30 grep -q ann "$seen"
	replace 1 new
	stop "$holder"
	has_all() { [ "$(tr '\n' , <"$seen")" = ,ann,, ]; }
	wait_until 30 has_all
}
