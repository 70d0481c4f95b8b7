#!/usr/bin/env bats
# shellcheck disable=SC2154,SC2034	# bats sets status, output, stderr
# raftctl on several machines: three directories that share nothing, each with its
# own node's files only.  They talk over TCP, as dsutils-consensus(7) sets them up.

# bats file_tags=long
bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/raft

setup() {
	setup_raft
	unset RAFT_DIR
	nodes=3
}

# Machine K is the directory mK.
machine_start() {
	spawn_ready raftnode -C "m$1" -i "$1" "${@:2}"
	node_pid[$1]=$spawned node_err[$1]=$spawn_err
}

# On m1, where they were made, the directories of the others are forgotten.
machines() {
	local i
	free_ports 8
	raftctl -C all init n1=tcp:127.0.0.1:"$port" \
	    n2=tcp:127.0.0.1:$((port + 1)) n3=tcp:127.0.0.1:$((port + 2))
	for i in 2 3; do
		mkdir "m$i"
		cp -r "all/n$i" "m$i"
	done
	mv all m1
	for i in 1 2 3; do machine_start "$i" "$@"; done
	raftctl -C m1 -W 30 wait
}

# does STATUS OUTPUT ARG...: raftctl with these, where we are
does() {
	run "-$1" raftctl -W 10 -C "$here" "${@:3}"
	[ "$2" = any ] || assert_eq "$output" "$2" "$here: ${*:3}"
}

# Every verb but init and recover.  $1 is down, or 0.
every_verb() {
	does 0 '' wait
	does 0 '' put a 1
	does 0 1 get a
	does 1 '' get nothing
	does 0 '' cas -o 1 a 2
	does 0 a list
	does 0 hi lock l echo hi
	does 1 '' lock
	does 0 me elect -m me e raftctl -C "$here" elect e
	does 0 '' del a
	does 0 any watch -r 1 -n 1
	does 0 any tail -n 1
	does 0 any member
	does 0 '' transfer
	does "$([ "$1" = 0 ] && echo 0 || echo 69)" '' snapshot
	[ "$1" = 0 ] || assert_match "$stderr" "n$1: (down|no answer)"
	settled() {		# a busy machine may be electing
		run -0 raftctl -W 10 -C "$here" status &&
		    assert_eq "$(grep -cE '^n[123] +(leader|follower)' <<<"$output")" "$1"
	}
	wait_until 30 settled $(($1 == 0 ? 3 : 2))
	[ "$1" = 0 ] || assert_match "$output" "n$1 +$2"
	assert_match "$output" '3 voters, a majority is 2'
}

# bats test_tags=slow
@test "machines: every verb works on each, with each node down in turn" {
	local here down
	machines
	echo record | raftctl -C m1 propose
	for here in m1 m2 m3; do every_verb 0; done
	for down in 1 2 3; do
		node_kill KILL $down
		for here in m1 m2 m3; do
			raftctl -C "$here" -W 30 wait
			every_verb $down \
			    "$([ $here = m$down ] && echo down || echo no answer)"
		done
		machine_start $down
		all_answer() { raftctl -C m1 status | grep -q ' 3 answer: 1 more'; }
		wait_until 30 all_answer
	done
}

# bats test_tags=timed
@test "machines: without a majority each of them says so" {
	local here
	machines
	node_kill KILL 2
	node_kill KILL 3
	refused() { run raftctl -C m1 -W 0.1 put a 1; [ "$status" -eq 69 ]; }
	wait_until 30 refused
	for here in m1 m2 m3; do
		run -69 raftctl -C $here status
		assert_match "$output" '1 answer: nothing can be decided'
		assert_eq "$(raftctl -C $here -c stale -W 10 list | wc -l)" 0
	done
	run -69 raftctl -C m2 status
	assert_match "$output" 'n1 +(candidate|follower)'
	assert_match "$output" 'n2 +down'
	assert_match "$output" 'n3 +no answer'
	# Nobody is left: whom it asked is in the file of the node here.
	node_kill KILL 1
	run -69 raftctl -C m2 status
	assert_match "$output" 'n1 +no answer'
	assert_match "$output" 'no node answers'
}

# bats test_tags=timed
@test "machines: from one without a node, by the addresses for clients" {
	local here i
	echo 'open sesame' >password
	free_ports 8
	raftctl -C all init n1=tcp:127.0.0.1:"$port" \
	    n2=tcp:127.0.0.1:$((port + 1)) n3=tcp:127.0.0.1:$((port + 2))
	for i in 1 2 3; do
		mkdir "m$i"
		mv "all/n$i" "m$i"
		machine_start $i -a "tcp:127.0.0.1:$((port + 2 + i))" \
		    --password-file password
	done
	# n3 is not in the list, and n1 is down.
	here=tcp:127.0.0.1:$((port + 3)),tcp:127.0.0.1:$((port + 4))
	run -77 raftctl -C "$here" -W 5 wait
	assert_match "$stderr" 'see --password-file'
	echo wrong >other
	run -77 raftctl -C "$here" --password-file other wait
	run -0 raftctl -C "$here" --password-file password -W 30 wait
	export RAFT_PASSWORD_FILE=password
	echo record | raftctl -C "$here" propose
	every_verb 0
	node_kill KILL 1
	raftctl -C "$here" -W 30 wait
	every_verb 1 'no answer'
	assert_eq "$(raftctl -C "$here" -i n2 -c stale -W 20 list)" ''
	run -69 raftctl -C "$here" -i n3 -W 0.2 get a
	run -64 raftctl -C "$here" recover
	run -64 raftctl -C tcp:localhost get a
	# A node joins: its directory is made where we are.
	run -0 raftctl -C "$here" member add n4=tcp:127.0.0.1:$((port + 6))
	assert_match "$stderr" 'copy data/peer-keys of a member'
	mkdir m4
	mv n4 m4
	run -78 raftnode -C m4 -i 4
	cp m2/n2/data/peer-keys m4/n4/data
	machine_start 4
	wait_until 30 raftctl -q -C "$here" member promote n4
}

# Its own node sleeps, so raftctl goes to another one.
# bats test_tags=timed
@test "machines: a request for a lock that comes late takes nothing" {
	machines
	raftctl -C m1 -W 30 transfer n2
	kill -STOP "${node_pid[1]}"
	run -0 raftctl -C m1 -W 30 lock -t 1h l true
	kill -CONT "${node_pid[1]}"
	# This one comes behind it.
	run -0 raftctl -C m1 -i 1 -W 30 put a 1
	run -1 raftctl -C m1 lock
}

# n1 is often the one that is asked for n3.
# bats test_tags=timed
@test "machines: a node that sleeps does not make others silent" {
	local i
	machines -e 1s	# n3 must stay the leader, even if the machine stalls
	cp -r m2/n2 m1/	# as if both ran here
	rm m1/n2/client
	ln -s "$PWD/m2/n2/client" m1/n2/client
	raftctl -C m1 -W 30 transfer n3
	kill -STOP "${node_pid[1]}"
	for i in {1..8}; do
		run -0 raftctl -C m1 status
		assert_match "$output" 'n3 +leader'
	done
}

# Without links, n1 reaches nobody.  raftctl on its machine does.
# bats test_tags=timed
@test "machines: status and transfer look beyond a node that cannot reach the others" {
	machines
	node_kill KILL 1
	machine_start 1 --links
	sees() { raftctl -C m1 status | grep -q '3 answer, 2 count: 0 more'; }
	wait_until 30 sees
	RAFT_DIR=m1
	hears() { [ -n "$(info 1 leader)" ]; }
	wait_until 30 hears
	wait_until 30 raftctl -C m1 transfer
}

# It hears the leader, but cannot store the snapshot that it needs.
# bats test_tags=timed
@test "machines: watch and tail leave a node that gets no data" {
	local i seen
	machines
	node_kill KILL 3
	for i in 1 2; do
		node_kill KILL $i
		machine_start $i --snapshot-entries 16
	done
	raftctl -C m1 -W 30 wait
	RAFT_DIR=m1 add_entries 200
	raftctl -C m1 -q snapshot || :	# n3 is not there
	DSUTILS_FAULT=tmpfile:1+:EOPNOTSUPP machine_start 3
	# Before it knows the leader, they would not stay with it.
	hears() { [ -n "$(RAFT_DIR=m3 info 3 leader)" ]; }
	wait_until 30 hears
	spawn raftctl -C m3 -W 30 watch
	seen=$spawn_out
	spawn raftctl -C m3 -W 30 tail -f
	waiting() { [ "$(RAFT_DIR=m3 info 3 waiting)" = 2 ]; }
	wait_until 30 waiting
	raftctl -C m1 put b 1
	echo record | raftctl -C m1 propose
	wait_until 30 grep -q 'put	b	1' "$seen"
	wait_until 30 grep -qx record "$spawn_out"
}

# bats test_tags=timed
@test "machines: a lost node is replaced by one whose directory moved away" {
	machines
	node_kill KILL 3
	local new=n4=tcp:127.0.0.1:$((port + 3))
	run -75 raftctl -C m1 -W 1 member replace n3 "$new"
	mkdir m4
	mv m1/n4 m4
	machine_start 4
	run -65 raftctl -C m1 -W 30 member replace n3 "${new%:*}:$((port + 2))"
	assert_match "$stderr" "n4 is a member already, with ${new#*=};"
	run -0 raftctl -C m1 -W 30 member replace n3 "$new"
	assert_eq "$(raftctl -C m1 member | cut -f 1 | xargs)" 'n1 n2 n4'
}

# bats test_tags=timed
@test "machines: the advice of a replacement at the same address holds after a move" {
	machines
	node_kill KILL 3
	wait_until 30 raftctl -C m1 put k v
	run -75 raftctl -C m1 -W 3 member replace n3 n4=tcp:127.0.0.1:$((port + 2))
	assert_match "$stderr" 'n3 keeps its access.*then run raftctl member promote n4$'
	mkdir m4
	mv m1/n4 m4
	machine_start 4
	raftctl -C m1 -W 30 member promote n4
	assert_eq "$(raftctl -C m1 -W 30 member | cut -f 1,2 | xargs)" \
	    'n1 voter n2 voter n4 voter'
}

# bats test_tags=timed
@test "machines: snapshot at a removed node does not skip later members" {
	machines
	wait_until 30 raftctl -q -C m1 transfer n1
	raftctl -C m1 -W 30 member remove n3
	raftctl -C m1 -W 30 member add n4=tcp:127.0.0.1:$((port + 3))
	run -69 raftctl -C m3 -W 3 snapshot	# n4 was never started
	assert_match "$stderr" 'n4: '
}

# bats test_tags=timed
@test "machines: a change of members does not go by a stale list" {
	machines
	wait_until 30 raftctl -q -C m1 transfer n1
	local new=n4=tcp:127.0.0.1:$((port + 3))
	raftctl -C m3 -W 30 member add "$new"
	knows() { raftctl -C m3 -i 3 -c stale member | grep -q 'n4.learner'; }
	wait_until 30 knows
	raftctl -C m1 -W 30 member remove n3
	raftctl -C m1 -W 30 member remove n4
	knows
	run -0 raftctl -C m3 -W 30 -c stale member add "$new"
	assert_match "$(raftctl -C m1 -W 30 member)" 'n4.learner'
}

# bats test_tags=timed
@test "machines: the repair of the tutorial, at the address of the lost node" {
	machines
	node_kill KILL 3
	local new=n4=tcp:127.0.0.1:$((port + 2))
	wait_until 30 raftctl -C m1 put k v
	run -75 raftctl -C m1 -W 3 member replace n3 "$new"
	mkdir m4
	cp -r m1/n4 m4
	machine_start 4
	run -0 raftctl -C m1 -W 30 member replace n3 "$new"
	assert_eq "$(raftctl -C m1 member | cut -f 1,2 | xargs)" \
	    'n1 voter n2 voter n4 voter'
	assert_eq "$(raftctl -C m4 -i 4 -c stale get k)" v
}

@test "machines: the copy that init left does not make a first voter again" {
	machines
	raftctl -C m1 -W 30 member remove n3
	stop "${node_pid[3]}"
	rm -r m3/n3
	raftctl -C m1 -W 30 member add n3=tcp:127.0.0.1:$((port + 2))
	cp -r m1/n3 m3
	stop "${node_pid[1]}" "${node_pid[2]}"
	machine_start 3
	assert_eq "$(RAFT_DIR=m3 info 3 role)" learner
	machine_start 1
	machine_start 2
	raftctl -C m1 -W 60 member promote n3
}

@test "machines: a new member without an address is warned of" {
	machines
	run -0 raftctl -C m1 -W 30 member add n4
	assert_match "$stderr" 'n4 gets no address'
	run -0 raftctl -q -C m1 -W 30 member add n5
	assert_eq "$stderr" ''
}

@test "machines: a node that was down elects one that joined meanwhile" {
	local new
	machines
	new=n4=tcp:127.0.0.1:$((port + 3))
	node_kill KILL 2
	raftctl -C m1 -W 30 member add "$new"
	mkdir m4
	cp -r m1/n4 m4
	machine_start 4
	wait_until 30 raftctl -C m1 -W 30 member replace n3 "$new"
	raftctl -C m4 -W 30 put k v
	node_kill KILL 1
	node_kill KILL 3
	machine_start 2
	run -0 raftctl -C m2 -W 60 get k
	assert_eq "$output" v
}

# bats test_tags=timed
@test "machines: a node that was down follows one that has moved meanwhile" {
	machines
	node_kill KILL 2
	# Without n2, a majority needs another voter while n3 is away.
	raftctl -C m1 -W 30 member add n4=tcp:127.0.0.1:$((port + 3))
	machine_start 4 -C m1
	wait_until 30 raftctl -q -C m1 member promote n4
	wait_until 30 raftctl -q -C m1 member remove n3
	node_kill KILL 3
	rm -r m1/n3 m3/n3
	raftctl -C m1 -W 30 member add n3=tcp:127.0.0.1:$((port + 4))
	mv m1/n3 m3
	machine_start 3
	wait_until 30 raftctl -q -C m1 member promote n3
	wait_until 30 raftctl -q -C m1 transfer n3
	machine_start 2
	raftctl -C m3 -W 30 put k v
	wait_until 30 raftctl -q -C m2 -i 2 -c stale get k
}

@test "machines: status refuses addresses of two clusters, 65" {
	local i list=''
	free_ports 2
	for i in 0 1; do
		raftctl -C "c$i" init -n 1
		spawn_ready raftnode -C "c$i" -i 1 \
		    --listen tcp:127.0.0.1:$((port + i))
		raftctl -C "c$i" -W 30 wait
		list+=,tcp:127.0.0.1:$((port + i))
	done
	run -65 raftctl -C "${list#,}" status
	assert_match "$stderr" 'belong to different clusters'
}

@test "machines: status names the addresses that it could not check" {
	local good wrong none
	free_ports 3
	good=tcp:127.0.0.1:$port wrong=tcp:127.0.0.1:$((port + 1))
	none=tcp:127.0.0.1:$((port + 2))
	echo 'open sesame' >password
	raftctl -C m1 init -n 1
	raftctl -C other init -n 1
	machine_start 1 --listen "$good"
	spawn_ready raftnode -C other -i 1 --listen "$wrong" --password-file password
	status_of() { raftctl -C "$@" status 2>said; }
	wait_until 30 status_of "$wrong,$good,$none"
	assert_match "$(<said)" "^raftctl: $wrong,$none: not checked"
	wait_until 30 status_of "$good"
	assert_eq "$(<said)" ''
	wait_until 30 status_of "$good,$none" -q
	assert_eq "$(<said)" ''
	wait_until 30 status_of "$good,$none" -i 1
	assert_eq "$(<said)" ''
}

@test "machines: status names the address of a removed node" {
	local kept gone
	free_ports 2
	kept=tcp:127.0.0.1:$port gone=tcp:127.0.0.1:$((port + 1))
	raftctl -q -C m1 init -n 2
	machine_start 1 --listen "$kept"
	spawn_ready raftnode -C m1 -i 2 --listen "$gone"
	wait_until 30 raftctl -q -C m1 member remove n2
	check_list() { raftctl -C "$@" status 2>said; }
	wait_until 30 check_list "$kept,$gone"
	assert_match "$(<said)" "^raftctl: $gone: n2 is not a member"
	wait_until 30 check_list "$kept,$gone" -q
	assert_eq "$(<said)" ''
}

@test "machines: new members are known when the own node is down" {
	local i
	machines
	wait_until 30 raftctl -q -C m1 member add n4=tcp:127.0.0.1:$((port + 3))
	mkdir m4
	mv m1/n4 m4
	machine_start 4
	wait_until 30 raftctl -q -C m1 member promote n4
	for i in 1 2 3; do
		wait_until 30 raftctl -q -C m4 member remove n$i || [ $i = 3 ]
	done
	raftctl -C m4 -W 30 wait
}

@test "raftctl: two machines do not give the same number to two nodes" {
	local other
	machines
	raftctl -C m1 member add "n4=tcp:127.0.0.1:$((port + 3))" 3>&- &
	run raftctl -C m2 member add "n4=tcp:127.0.0.1:$((port + 4))"
	wait $! && other=0 || other=$?
	assert_eq $((status + other)) 65
	assert_eq "$(find m1 m2 -name n4 | wc -l)" 1
}

# Nobody calls n4: the leader has gone.
new_node_alone() {
	local i
	machines
	wait_until 30 raftctl -q -C m1 member add n4=tcp:127.0.0.1:$((port + 3))
	mkdir m4
	mv m1/n4 m4
	for i in 1 2 3; do node_kill KILL "$i"; done
	machine_start 4
}

@test "status: a node with an empty log does not judge the cluster" {
	new_node_alone
	run -69 raftctl -C m4 status
	assert_match "${lines[-1]}" '^not known .*list of members'
	run -69 raftctl -C m4 status -J
	assert_match "${lines[-1]}" '"unknown"'
}

@test "snapshot: a node with an empty log is not every node" {
	new_node_alone
	run -69 raftctl -C m4 snapshot
	assert_match "$stderr" 'list of members'
}

# bats test_tags=slow
@test "machines: a node that hangs can be removed on its own machine" {
	machines
	node_kill STOP 1
	raftctl -C m2 -W 30 wait
	run -0 raftctl -C m1 -W 20 member remove n1
	assert_eq "$(raftctl -C m2 -W 30 member | cut -f 1 | xargs)" 'n2 n3'
	node_kill KILL 1
}
