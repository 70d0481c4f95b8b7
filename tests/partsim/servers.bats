#!/usr/bin/env bats
# shellcheck disable=SC2016	# the shell of a host expands these
# partsim start, restart and wait port, and chaos that kills.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/hosts

setup() {
	setup_test
	need_hosts
	# ./server PORT says where and how it runs, and listens.
	cat >server <<-'EOF'
		#!/bin/sh
		echo "$(uname -n) $1 ${COLOUR-plain}"
		exec socat "TCP-LISTEN:$1,reuseaddr" /dev/null
	EOF
	chmod +x server
}

# Run the script on standard input in a net of hosts, as an ordinary user.
experiment() {
	run -0 "${as_user[@]}" partsim run --hosts -n 2 -s 1 -l log "$@" \
	    bash -ec "$(cat)"
}

# The verbs in the log that concern servers, with their nodes.
events() { grep -oE '(start|restart|kill|exit) (n[0-9]|all)' log | paste -sd ,; }

# bats test_tags=quick
@test "partsim restart: runs all commands of a node as they were started" {
	experiment <<-'EOF'
		mkdir sub
		(cd sub; COLOUR=red partsim start n1 ../server 80)
		partsim start -o second n1 -- sh -c './server 81 >&2'
		ready() { partsim -q wait port n1 80; partsim -q wait port n1 81; }
		ready
		partsim -q pause n1
		partsim restart all
		ready
		partsim -q kill n1
		partsim assert port n1 80 || echo $?
		partsim restart n1
		ready
	EOF
	assert_match "${lines[*]}" '^ok processes=[23] servers=2 1 ok processes=0 servers=2$'
	assert_eq "$stderr" 'partsim: n1 does not listen on TCP port 80'
	assert_file sub/n1.log $'n1 80 red\nn1 80 red\nn1 80 red'
	assert_eq "$(grep -c 'n1 81 plain' second)" 3
	assert_eq "$(events)" 'start n1,start n1,restart all,kill n1,restart n1'
}

@test "partsim start: replaces a killed command, but not a daemon" {
	experiment <<-'EOF'
		partsim start n1 ./server 80
		partsim -q kill n1
		partsim start n1 setsid -f ./server 81
		partsim -q wait port n1 81
		partsim start n1 ./server 82
		partsim restart n1
		partsim -q wait port n1 81
		partsim -q wait port n1 82
	EOF
	assert_match "$output" 'servers=2$'
}

@test "partsim start: holds no pipe of its caller, and its log can be replayed" {
	experiment <<-'EOF'
		partsim start n1 sh -c ': first line
		    ./server 80' 2>&1 7>&1 | cat
		partsim -q restart n1
	EOF
	assert_eq "$output" ''
	run -0 partsim run --hosts -f log partsim wait idle
}

@test "partsim start: no process outlives a net that is killed" {
	export PARTSIM_NET=net
	spawn_ready partsim up --hosts -n 1
	mkfifo output
	cat output >/dev/null 3>&- &
	partsim start -o output n1 ./server 80
	kill -KILL "$spawned"
	wait $!		# The server and its supervisor have closed the FIFO.
}

@test "partsim wait port: waits for all nodes, and sends no packet" {
	experiment <<-'EOF'
		partsim start n1 ./server 80
		partsim wait port n1 80
		partsim wait port all 80 within 50ms || echo $?
		partsim start n2 ./server 80
		partsim -q kill n2
		partsim -q at +100ms restart n2
		partsim wait port all 80
		partsim status | grep -c 'packets=[1-9]' || :
	EOF
	assert_eq "${lines[*]}" 'ok 75 ok 0'
	assert_match "$stderr" 'n2 does not listen on TCP port 80'
}

@test "partsim wait port: fails when the server exits, and names its output" {
	experiment <<-'EOF'
		partsim start n1 sh -c 'echo bad option >&2; exit 3'
		partsim wait port n1 80 within 1h || echo $?
		partsim assert port n1 80 || echo $?
	EOF
	assert_eq "${lines[*]}" '69 1'
	assert_match "$stderr" 'exited with status 3; see n1.log.*will not listen'
	assert_file n1.log 'bad option'
	grep 'exit n1 # status=3' log
}

@test "partsim start: mistakes get their exit statuses" {
	experiment <<-'EOF'
		for words in 'start n1' 'start all true' 'start n3 true' \
		    'start n1 ./missing' 'start n1 /etc/passwd' \
		    'start -o no/file n1 true' 'exec -o file n1 true' \
		    'restart n1' 'restart all' 'chaos 1s faults cut,kill' \
		    'wait port n1 65536'; do
			partsim $words || echo $?
		done
	EOF
	assert_eq "${lines[*]}" '64 64 66 127 126 73 64 69 69 69 64'
	for words in 'disk n1 d' 'powercut n1' 'wait port n1 80' \
	    'chaos 1s faults powercut'; do
		run -78 partsim run -n 2 sh -c "partsim $words"
		assert_match "$stderr" 'start the net with --hosts'
	done
}

# bats test_tags=quick,timed
@test "partsim chaos: kills and restarts, and ends healed with all nodes running" {
	experiment -n 3 <<-'EOF'
		partsim start n1 ./server 80
		partsim start n2 ./server 80
		partsim start n3 sh -c 'mkdir once && exit 1; exec ./server 80'
		partsim -q wait port n3 80 || :
		partsim -q chaos 300ms faults partition,kill min 10ms max 20ms
		partsim -q wait idle
		partsim -q assert bit
		partsim -q assert open all all
		partsim -q wait port all 80
	EOF
	assert_match "$(events)" 'exit n3,(kill n1,restart n1,|kill n2,restart n2,)+restart n3$'
	grep 'partition .* chaos' log
}

@test "partsim chaos: an early end restarts its victim, but not the user's" {
	experiment -n 1 <<-'EOF'
		partsim start n1 ./server 80
		kill_by_chaos() {
			partsim -q chaos 9h faults kill min 1ms max 9h
			partsim -q wait bit
		}
		for verb in 'chaos stop' heal 'liveness n1'; do
			kill_by_chaos
			partsim -q $verb
			partsim -q wait port n1 80
		done
		kill_by_chaos
		partsim -q restart n1
		partsim -q kill n1
		partsim -q chaos stop
	EOF
	assert_match "$(events)" '^start n1,(kill n1,restart n1,){4}kill n1$'
}

@test "partsim chaos: a seed gives the faults that it gave in 0.2" {
	local script='partsim -q chaos 200ms min 1ms max 2ms; partsim -q wait idle
	    partsim log -d | cksum'
	assert_eq "$(partsim run -n 5 -s 7 sh -c "$script")" '2070513603 2374'
	assert_eq "$(partsim run --hosts -n 5 -s 7 sh -c "$script")" '3759025680 2875'
}

@test "partsim: the words for servers and disks can still name nodes" {
	experiment -n start,restart,port,disk,powercut,sync <<-'EOF'
		partsim start port ./server 80
		partsim -q restart port
		partsim -q wait port port 80
		partsim partition restart,sync powercut
	EOF
	assert_match "$output" 'groups=restart,sync/powercut/start,port,disk'
}

# bats test_tags=slow
@test "partsim start: the manual's recipe moves the clock of a running server" {
	local peers
	peers=$("$REPO/tests/support/peers.sh" libfaketime)
	sed -n '/^echo +0/,/^echo +1h/p' "$REPO/man/partsim-start.1" |
	    sed "s/\\\\(aq/'/g; s/e\$//; s|/usr/|$peers/../root&|" >recipe
	cat >server <<-'EOF'
		#!/usr/bin/env perl
		my $began = time;
		mkdir "running";
		select undef, undef, undef, 0.02 until time - $began >= 3600;
		exec qw(socat TCP-LISTEN:80 /dev/null);
	EOF
	experiment --private /dev/shm <<-'EOF'
		eval "$(head -n -1 recipe)"
		until [ -d running ]; do partsim -q wait 10ms; done
		eval "$(tail -n 1 recipe)"
		partsim wait port n2 80
	EOF
}
