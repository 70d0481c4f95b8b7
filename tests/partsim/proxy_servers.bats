#!/usr/bin/env bats
# shellcheck disable=SC2016	# the shell of a server expands these
# partsim start and restart in a net without hosts.

bats_require_minimum_version 1.8.0
load ../support/helpers

setup() {
	setup_test
	export PARTSIM_NET=net
	spawn_ready partsim up -n 2 -s 1 -l log
	net=$spawned
	# The server leaves a daemon.  Both hold a lock, and note their pids.
	cat >server <<-'EOF'
		#!/bin/sh
		exec 9>lock
		flock -n 9 || exit 9
		setsid -f sh -c 'echo $$ >>pids; exec tail -f /dev/null'
		echo $$ >>pids
		exec tail -f /dev/null
	EOF
	chmod +x server
	: >pids
}

has_pids() { [ "$(wc -l <pids)" -eq "$1" ]; }
all_stopped() { ! ps -o state= -p "$(paste -sd , pids)" | grep -v T; }
status_has() { partsim status | grep "$1"; }

start_server() {
	partsim start n1 ./server
	wait_until 30 has_pids 2
}

# bats test_tags=quick
@test "partsim status: looks at no process that is not the net's" {
	[ -e "/proc/$$/task/$$/children" ] || skip 'the kernel lists no children'
	export PARTSIM_NET=traced
	spawn_ready env ASAN_OPTIONS="${ASAN_OPTIONS-}:detect_leaks=0" \
	    strace -o trace -e trace=open,openat partsim up -n 2
	start_server
	local before
	before=$(wc -l <trace)
	status_has ' processes=2 servers=1$'
	tail -n "+$((before + 1))" trace | grep -o '"/proc[/0-9]*' |
	    sort -u >looked_at
	partsim quit
	# These are the supervisor, the server and its daemon.
	assert_eq "$(wc -l <looked_at)" 3
}

@test "partsim start: in a proxy net, verbs reach a server and its daemon" {
	start_server
	assert_eq "$(partsim pause n1)" 'ok processes=2'
	wait_until 30 all_stopped
	assert_eq "$(partsim restart all)" 'ok processes=2 servers=1'
	wait_until 30 has_pids 4
	status_has '^node n1 pid=[0-9]* paused=no processes=2 servers=1$'
	assert_eq "$(partsim kill n1)" 'ok processes=2'
	flock -n lock true
	status_has 'ended=yes processes=0 servers=1$'
	run -69 partsim kill n1
	assert_eq "$(partsim restart n1)" 'ok processes=0 servers=1'
	wait_until 30 has_pids 6
	partsim quit
	flock -n lock true
}

@test "partsim start: no process outlives a proxy net that is killed" {
	start_server
	partsim pause n1
	kill -KILL "$net"
	flock lock true
}

@test "partsim start: a server stays when processes are registered" {
	start_server
	spawn tail -f /dev/null
	partsim node n1 pid "$spawned"
	assert_eq "$(partsim kill n1)" 'ok processes=3'
}

@test "partsim start: the proxy knows the calls of a started server" {
	partsim node n2 listen unix:front to unix:back
	partsim cut n1 n2
	partsim start n1 socat -u UNIX:front /dev/null
	partsim wait bit n1 n2
}

@test "partsim status: shows a server that has ended by itself" {
	partsim start n1 sh -c 'mkdir once || exec tail -f /dev/null'
	partsim start n2 sh -c 'tail -f /dev/null & exit 3'
	wait_until 30 status_has '^node n1 .* processes=0 servers=1 crashed=yes'
	wait_until 30 status_has '^node n2 .* processes=1 servers=1 crashed=yes'
	partsim restart n1
	partsim status json | grep '"node":"n1".*"crashed":false'
}

@test "partsim chaos: kills and restarts the servers of a proxy net" {
	partsim start n1 tail -f /dev/null
	partsim chaos 200ms faults kill min 10ms max 20ms
	partsim wait idle
	grep 'restart n1 .* by chaos' log
	status_has 'processes=1 servers=1$'
}

@test "partsim kill, restart: no node lives to take over from another" {
	local node verb
	for node in n3 n4 n5; do partsim node $node; done
	for verb in kill restart; do
		rm -f ./*.ready
		# On their first run, n1 takes a lock and the others wait for it.
		for node in n1 n2 n3 n4 n5; do
			partsim start $node perl -e '$node = shift;
			    sleep if -e "$node.ready";
			    open LOCK, ">lock";
			    flock LOCK, 2 if $node eq "n1";
			    open READY, ">$node.ready";
			    flock LOCK, 2;
			    open MARK, ">took-over" if $node ne "n1";
			    sleep' $node
			wait_until 10 test -e $node.ready
		done
		partsim $verb all
		flock -n lock true
		[ ! -e took-over ]
	done
}

@test "partsim: 'start n1' and 'kill leader' suggest what was meant" {
	run -64 partsim start n1
	assert_match "$stderr" 'type: partsim restart n1$'
	RAFT_DIR=cluster run -66 partsim kill leader
	assert_match "$stderr" 'no node "leader".*\$\(raftctl leader\).*n1'
	RAFT_DIR=cluster run -66 partsim kill follower
	[[ $stderr != *raftctl* ]]
	RAFT_DIR='' run -66 partsim kill leader
	[[ $stderr != *raftctl* ]]
}
