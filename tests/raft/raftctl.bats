#!/usr/bin/env bats
# shellcheck disable=SC2154,SC2016	# bats sets status, output, stderr
# raftctl: every verb, option and status, against real nodes.

# bats file_tags=long
bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/raft

setup() { setup_raft; }

gone() { ! kill -0 "$1" 2>/dev/null; }

# The sockets of TCP that a process has.
tcp_of() {
	local fd
	for fd in /proc/"$1"/fd/*; do
		fd=$(readlink "$fd") || continue
		[[ $fd = socket:* ]] || continue
		fd=${fd#socket:[}
		awk -v i="${fd%]}" '$10 == i' /proc/net/tcp /proc/net/tcp6
	done
}

kill_all() {
	local i
	for ((i = 1; i <= nodes; i++)); do node_kill KILL "$i"; done
}

# --- without a cluster -------------------------------------------------------------

@test "raftctl: usage" {
	run -64 raftctl
	run -64 raftctl frobnicate
	run -64 raftctl ls
	assert_match "$stderr" 'use list$'
	unset RAFT_DIR
	run -64 raftctl get a
	assert_match "$stderr" RAFT_DIR
	export RAFT_DIR=raft
	run -64 raftctl -c never get a
	run -64 raftctl -i x get a
	run -64 raftctl -W x get a
	run -64 raftctl -t 0 put a b
	run -64 raftctl -r x cas a b
	run -64 raftctl -E 256 lock l true
	run -64 raftctl -n 0 init
	run -64 raftctl init
	run -64 raftctl get -f a
	assert_match "$stderr" "invalid option -- 'f'"
	run -66 raftctl get a
	mkdir raft
	run -66 raftctl get a
	run -66 raftctl member add n4
}

# The macros of the page's headings, as they are printed.  A long line of usage
# goes on in the next ones, and the last one is that of all verbs.
@test "raftctl VERB -h: what the page says" {
	perl -ne 'next unless s/^\.It Cm (?=[a-z])//; s/Op (.*)/[$1]/; s/Oo /[/g;
	    s/ Oc/]/g; s/Fl /-/g; s/\| (?=\w\b)/| -/g; s/\b(Ar|Cm) //g; s/ Ns //;
	    print' "$REPO"/man/raftctl*.1 | sort >page
	cut -d ' ' -f 1 page | sort -u | while read -r verb; do
		raftctl "$verb" -h
	done >usages
	perl -0777 -pe 's/\n {8,}(?=[[-])/ /g' usages |
	    sed -n -E '/ verb \[arg/d; s/^(usage:|      ) raftctl //p' |
	    sort >usage
	[ -s page ]
	diff page usage
	run -0 raftctl -h
	assert_match "$output" '  recover +Go on'
}

@test "status: says when nodes wait for a partsim that does not run" {
	raftctl init -n 3
	node_start 1
	run -69 raftctl status
	assert_eq "$stderr" ''
	node_kill KILL 1
	node_start 2 --links
	run -69 raftctl status
	assert_match "$stderr" 'n2 was started with --links, but no partsim runs'
	spawn_ready partsim -C raft up -n 3
	run -69 raftctl status
	assert_eq "$stderr" ''
}

@test "raftctl: init makes a cluster once" {
	run -0 raftctl init -n 3
	assert_eq "$output$stderr" ''
	assert_eq "$(sed -n 1p raft/n2/data/cluster)" 'dsutils-raft 1'
	assert_eq "$(sed -n 3,5p raft/n2/data/cluster | xargs -d '\n')" \
	    'node n2 state new voters n1 n2 n3'
	run -73 raftctl init -n 3
	# Nothing is left of what fails.
	mkdir once
	touch once/n3
	run -73 raftctl -C once init -n 3
	rm once/n3
	run -0 raftctl -C once init -n 3
	# All or none; a number alone is -n forgotten.
	mkdir partly
	cp -r raft/n3 partly/
	run -73 raftctl -C partly init -n 3
	assert_eq "$(ls partly)" n3
	run -64 raftctl -C fourth init 3
	run -0 raftctl -C other init -n 4
	assert_match "$stderr" 'no more failures than 3'
	run -0 raftctl -q -C quiet init -n 4
	assert_eq "$stderr" ''
	run -64 raftctl -C third init -n 33
	# All of it is on the disk, the name of the cluster's directory, too.
	mkdir parent
	run -0 strace -f -y -o trace \
	    -e trace=fsync raftctl -C parent/raft init -n 1
	grep -q "fsync([0-9]*<$PWD/parent>)" trace
	# Nobody runs yet.
	run -69 raftctl -W 0.3 get a
	run -69 raftctl -W 0.3 put a 1
	run -69 raftctl -W 0.3 wait
	run -69 raftctl status
	assert_match "$output" 'n1 +down'
	assert_match "$output" 'no node answers'
	run -69 raftctl -W 0.3 lock l true
	run -69 raftctl -W 0.3 watch
	run -69 raftctl snapshot
}

# The one that is made beside others would take a part of what is meant for them.
@test "raftctl: init refuses a directory with a node, whatever its number" {
	cluster 2
	node_kill KILL 1
	rm -r raft/n1
	run -73 raftctl init -n 1
	assert_match "$stderr" 'raft/n2 belongs to a cluster already'
	run -73 raftctl init n3=tcp:127.0.0.1:1
	assert_eq "$(ls raft)" n2
}

@test "raftctl: a directory with nodes of two clusters is refused" {
	cluster 1
	raftctl -C other init -n 2 2>/dev/null
	mv other/n2 raft/
	run -65 raftctl put a 1
	assert_match "$stderr" 'n1 and n2 belong to different clusters'
	mv raft/n2 other/
	run -1 raftctl get a
}

@test "raftctl: init twice at once makes one cluster" {
	local i other
	for i in {1..8}; do
		raftctl -C "c$i" init -n 3 3>&- &
		run raftctl -C "c$i" init -n 3
		wait $! && other=0 || other=$?
		assert_eq $((status + other)) 73
		assert_eq "$(cat "c$i"/n?/data/cluster | grep -c ^cluster)" 3
		assert_eq "$(cat "c$i"/n?/data/cluster | grep ^cluster | uniq |
		    wc -l)" 1
	done
	# Scripts have guarded it themselves.
	run -0 flock . raftctl -C guarded init -n 3
}

# --- keys ------------------------------------------------------------------------------

# bats test_tags=quick
@test "raftctl: put, get, del" {
	cluster 1
	run -0 raftctl put a 'x y'
	assert_eq "$output$stderr" ''
	run -0 raftctl get a
	assert_eq "$output" 'x y'
	assert_eq "$(raftctl get -l a)" "1	x y"
	printf 'no\nnewline' | raftctl put b
	assert_eq "$(raftctl get -w b | od -c)" "$(printf 'no\nnewline' | od -c)"
	assert_eq "$(raftctl get -0 b | tr '\0' '!')" 'no
newline!'
	raftctl put empty ''
	assert_eq "$(raftctl get empty)" ''
	run -1 raftctl get nothing
	assert_eq "$output$stderr" ''
	run -0 raftctl del a nothing
	run -1 raftctl del a
	run -1 raftctl get a
	run -64 raftctl put -r 1 a b
	run -64 raftctl get
	run -64 raftctl put a b c
	run -64 raftctl del
}

@test "raftctl: put warns when it takes the input of a loop" {
	cluster 1
	printf '%s\n' 'a 1' 'b ' 'c 3' >lines
	# shellcheck disable=SC2086	# not quoted, that is the point
	while read -r k v; do raftctl put $k $v; done <lines 2>said
	assert_match "$(cat said)" '^raftctl: b: no value given'
	echo 5 | raftctl put d 2>said
	assert_eq "$(cat said)" ''
}

@test "raftctl: any node, any consistency" {
	cluster 3
	raftctl put a 1
	for c in linear leader stale; do
		for i in 1 n2 3; do
			wait_until 30 raftctl -q -i $i -c $c get a
		done
	done
	run -69 raftctl -W 0.2 -i n9 get a
	run -69 raftctl -i n9 status
	assert_match "$stderr" '^raftctl: n9: no such member'
}

# bats test_tags=quick
@test "raftctl: cas by revision, value, absence" {
	cluster 1
	run -0 raftctl cas -a a 1
	run -1 raftctl cas -a a 2
	assert_eq "$output$stderr" ''
	run -0 raftctl cas -o 1 a 2
	run -1 raftctl cas -o 1 a 3
	run -0 raftctl cas -r 2 a 3
	run -1 raftctl cas -r 2 a 4
	assert_eq "$(raftctl get a)" 3
	echo 4 | raftctl cas -o 3 a
	assert_eq "$(raftctl get -w a)" 4
	# The shell drops the newline that is part of the value.
	run -0 raftctl cas -o "$(raftctl get a)" a 4
	run -64 raftctl cas a 5
	run -64 raftctl cas -a -r 1 a 5
	run -1 raftctl del -o 3 a
	run -1 raftctl del -r 1 a
	run -0 raftctl del -r 5 a
	echo 6 | raftctl put a
	run -1 raftctl del -o 5 a
	run -0 raftctl del -o 6 a
}

@test "raftctl: many at once count right" {
	local i pids=()
	cluster 3
	raftctl put n 0
	for i in {1..5}; do
		for _ in {1..4}; do
			until v=$(raftctl get n) &&
			    raftctl cas -o "$v" n $((v + 1)); do :; done
		done 3>&- &
		pids+=($!)
	done
	wait "${pids[@]}"
	assert_eq "$(raftctl get n)" 20
}

@test "raftctl: list" {
	local i
	cluster 1
	for i in 1 2 3; do raftctl put "p/$i" "v$i"; done
	raftctl put q x
	assert_eq "$(raftctl list p/ | xargs)" 'p/1 p/2 p/3'
	assert_eq "$(raftctl list -l p/2)" "p/2	2	v2"
	assert_eq "$(raftctl list -0 | tr '\0' ' ')" 'p/1 p/2 p/3 q '
	run -1 raftctl list nothing
	run -64 raftctl list a b
	# No value makes a line or a column of its own, but it is printed exactly.
	raftctl put f $'v\n9\tput\tq\tforged'
	assert_eq "$(raftctl list -l f | cut -f 1,3-)" 'f	v\n9	put	q	forged'
	assert_eq "$(raftctl watch -r 5 -n 1 f | cut -f 2-)" \
	    'put	f	v\n9	put	q	forged'
	assert_eq "$(raftctl get f)" $'v\n9\tput\tq\tforged'
	assert_eq "$(raftctl lock $'a\tb' raftctl lock | cut -f 1)" 'a\tb'
	# More than one page.
	seq 2500 | sed 's/.*/SET z\/& v/' | talk 1 >/dev/null
	assert_eq "$(raftctl list z/ | wc -l)" 2500
}

@test "raftctl: del takes as many keys as xargs gives it" {
	cluster 1
	seq 2500 | sed 's/.*/SET z& v/' | talk 1 >/dev/null
	raftctl list z | xargs raftctl del
	run -1 raftctl list
	run -1 raftctl del $(seq 2000)
}

# bats test_tags=timed
@test "raftctl: TTL" {
	cluster 1
	raftctl put -t 1h a 1
	assert_eq "$(raftctl get a)" 1
	raftctl put -t 300ms a 2
	gone() { raftctl get a; [ $? -eq 1 ]; }
	wait_until 30 gone
}

# --- who is not there -------------------------------------------------------------------

# bats test_tags=quick,timed
@test "raftctl: 69 surely not done, 79 perhaps" {
	cluster 3
	raftctl put a 1
	wait_until 30 agreed
	for i in 1 2; do node_kill KILL $i; done
	# n3 notices that it is alone.
	refuses() {
		run raftctl -i n3 -W 0.1 put a 2
		[ "$status" -eq 69 ]
	}
	wait_until 30 refuses
	run -69 raftctl -W 0.3 get a
	assert_eq "$(raftctl -c stale -i n3 get a)" 1
	# One that sleeps may have taken it.
	node_kill STOP 3
	run -79 raftctl -i n3 -W 0.5 put a 3
	assert_match "$stderr" 'may or may not'
	run -69 raftctl -i n3 -W 0.5 get a
	run -79 raftctl -i n3 -W 0 put a 3
}

@test "raftctl: a write that is sent again is known by its name and number" {
	fake_node '' '-UNKNOWN perhaps done' '-CLUSTERDOWN no leader' '-BUSY' +OK
	run -0 raftctl -W 30 put a 1
	assert_eq "$(wc -l <asked)" 5
	assert_match "$(sort -u asked)" '^REQ raftctl-[0-9a-f]{16} 1 SET a 1$'
}

# bats test_tags=quick,timed
@test "raftctl: once perhaps done, a refusal is no proof: 79" {
	fake_node '-UNKNOWN perhaps done' '-CLUSTERDOWN no leader'
	run -79 raftctl -W 1 put a 1
	# 79 too, if its last request has no time left for an answer.
	refused() { run raftctl -W 1 put a 1; [ "$status" -eq 69 ]; }
	wait_until 30 refused
	# No room to do it now, and yet it may be done.
	stop "$spawned"
	rm -r raft
	fake_node '' '-NOSPACE the disk is full'
	run -79 raftctl -W 1 put a 1
}

@test "raftctl: put, cas and del do not take their options for operands" {
	cluster 1
	raftctl put k precious
	run -64 raftctl del k -F job:99
	assert_match "$stderr" '^raftctl: -F: options go before'
	run -64 raftctl del k --old theirs
	run -64 raftctl del k --fen job:99
	run -64 raftctl del k -W 1
	run -64 raftctl del k --help
	run -64 raftctl put k -t10
	run -64 raftctl cas -o precious k -t 10
	run -64 raftctl cas -o -- k -t10
	run -1 raftctl cas -o -- -- k -t10
	assert_eq "$(raftctl get k)" precious
	raftctl put k -5
	assert_eq "$(raftctl get k)" -5
	raftctl put k -
	raftctl put -- k -t10
	assert_eq "$(raftctl get k)" -t10
	run -0 raftctl del -- -F k
}

# bats test_tags=quick,timed
@test "raftctl: a change of members that is perhaps done is 79" {
	fake_node +PONG '-UNKNOWN perhaps done' '-CLUSTERDOWN no leader'
	run -79 raftctl -W 1 member remove n2
}

# bats test_tags=timed
@test "raftctl: member add refuses a voter that lost its disk, and leaves nothing" {
	cluster 3
	node_kill KILL 3
	rm -r raft/n3
	run -65 raftctl -W 30 member add n3
	assert_match "$stderr" 'n3 is a member already.*member replace'
	run -65 raftctl -W 30 member add n1
	assert_eq "$(ls raft)" $'n1\nn2'
	# Without a leader it is surely not done, and leaves nothing, either.
	node_kill KILL 2
	refused() { run raftctl -W 0.1 put a 1; [ "$status" -eq 69 ]; }
	wait_until 30 refused
	run -69 raftctl -W 0.5 member add n4
	assert_eq "$(ls raft)" $'n1\nn2'
}

# bats test_tags=timed
@test "raftctl: member replace does the whole repair, in steps" {
	cluster 3
	raftctl put a 1
	node_kill KILL 3
	rm -r raft/n3
	run -64 raftctl member replace n3 n3
	run -65 raftctl member replace n7 n4
	run -75 raftctl -W 2 member replace n3 n4
	assert_match "$stderr" 'n4 is added, but does not run yet'
	assert_eq "$(raftctl member | cut -f 2 | xargs)" 'voter voter voter learner'
	node_start 4
	run -0 raftctl -W 30 member replace n3 n4
	assert_eq "$(raftctl member | xargs)" 'n1 voter n2 voter n4 voter'
	run -0 raftctl -W 30 member replace n3 n4
	assert_eq "$(raftctl -i 4 get a)" 1
}

@test "raftctl: member add refuses a directory whose log is gone" {
	cluster 1
	raftctl -W 30 member add n2
	node_start 2
	raftctl -W 30 member remove n2
	node_kill KILL 2
	mv raft/n2/data/log log
	run -73 raftctl -W 30 member add n2
	assert_match "$stderr" 'n2 has started before, and its log is gone'
	assert_eq "$(raftctl member)" 'n1	voter'
	mv log raft/n2/data/log
	run -0 raftctl -W 30 member add n2
}

@test "raftctl: init and member add refuse the log of another cluster" {
	cluster 1
	raftctl -W 30 member add n2
	node_start 2
	raftctl -W 30 member remove n2
	node_kill KILL 2
	rm raft/n2/data/{cluster,keyed,peer-keys,term}
	mkdir -p other/n2
	cp -a raft/n2/data other/n2
	run -73 raftctl -C other init -n 3
	assert_match "$stderr" 'other/n2/data/log is the log of another'
	assert_eq "$(ls other)" n2
	raftctl -C other init -n 1
	spawn_ready raftnode -C other -i 1
	run -73 raftctl -C other -W 30 member add n2
	assert_match "$stderr" 'other/n2/data/log is the log of another'
	assert_eq "$(ls other/n2/data)" log
	assert_eq "$(raftctl -C other -W 30 member)" 'n1	voter'
	# With its own log, the node can start.
	run -0 raftctl -W 30 member add n2
	node_start 2
}

# It would wait for the node where it does not listen.
@test "raftctl: member add with an address that the node does not have" {
	local port
	mapfile -t port < <(free_port 2)
	cluster 1
	run -0 raftctl member add "n2=tcp:127.0.0.1:${port[0]}"
	# On another machine, n2 could not answer it.
	assert_match "$stderr" 'n1 has no address'
	run -0 raftctl member remove n2
	run -73 raftctl member add "n2=tcp:127.0.0.1:${port[1]}"
	assert_match "$stderr" "listens at tcp:127.0.0.1:${port[0]}"
	assert_eq "$(raftctl member)" 'n1	voter'
	run -0 raftctl member add "n2=tcp:127.0.0.1:${port[0]}"
}

@test "raftctl: snapshot does not ask for a directory that is no member's" {
	cluster 1
	mkdir raft/n2		# as partsim makes them
	run -0 raftctl -W 30 snapshot
}

@test "raftctl: a snapshot that is refused is none" {
	fake_node '-BUSY too many wait for a snapshot'
	run -69 raftctl snapshot
	assert_match "$stderr" 'n1: BUSY'
	# Released nodes do not know how to wait.
	stop "$spawned"
	rm -r raft
	fake_node '-ERR wrong number of arguments' +OK
	run -0 raftctl -W 30 -i 1 snapshot
	assert_match "$stderr" 'n1 runs an older release, which does not say when'
}

@test "raftctl: a write survives the death of the leader" {
	local l
	cluster 3
	l=$(leader)
	node_kill STOP "${l#n}"
	run -0 raftctl -W 30 put a 1
	node_kill CONT "${l#n}"
	wait_until 30 agreed
	assert_eq "$(raftctl get -l a)" "1	1"
}

# bats test_tags=timed
@test "raftctl: status in words" {
	cluster 3
	raftctl put a 1
	wait_until 30 agreed
	run -64 raftctl get
	assert_match "$stderr" 'usage: raftctl get .* key'
	run -0 raftctl status
	assert_eq "$(awk 'length > 79' <<<"$output")" '' 'wider than a terminal'
	assert_match "$output" 'n[123] +follower .* [0-9]+ +[0-9]+ms +[0-9]+us [0-9a-f]{8}'
	assert_match "$output" '3 voters, a majority is 2, 3 answer: 1 more may fail'
	assert_eq "$(grep -c -E '^n[123] +(leader|follower)' <<<"$output")" 3
	node_kill KILL 1
	leader >/dev/null
	run -0 raftctl status
	assert_match "$output" 'n1 +down'
	assert_match "$output" '2 answer: 0 more may fail'
	# The others are not asked, so nothing is said of them.
	run -69 raftctl -i 1 status
	assert_eq "$(sed 1d <<<"$output")" $'n1    down\nn1 does not answer'
	node_kill KILL 2
	run -69 raftctl status
	assert_match "$output" 'nothing can be decided'
}

# The leader, asked first, has just heard the node that stops then.
# bats test_tags=timed
@test "raftctl: status does not count a node that was heard a moment ago" {
	cluster 3
	raftctl -W 30 transfer n1
	kill -STOP "${node_pid[3]}"
	run -0 raftctl status
	kill -CONT "${node_pid[3]}"
	assert_match "$output" 'n3 +no answer'
	assert_match "$output" '2 answer: 0 more may fail'
}

# --- locks ---------------------------------------------------------------------------------

@test "lock: the command's status, input, arguments, environment" {
	cluster 1
	run -7 raftctl lock l sh -c 'exit 7'
	run -0 raftctl lock l -- cat < <(echo in)
	assert_eq "$output" in
	run -0 raftctl lock l printf '%s|' -a --b 'c d'
	assert_eq "$output" '-a|--b|c d|'
	run -0 raftctl lock l sh -c 'echo $RAFT_LOCK_NAME $RAFT_LOCK_TOKEN'
	assert_eq "$output" 'l 4'
	run -127 raftctl lock l /no/such/command
	run -126 raftctl lock l /
	run -143 raftctl lock l sh -c 'kill -TERM $$'
	run -79 raftctl lock l sh -c 'exit 79'
	run -64 raftctl lock l
	run -64 raftctl lock -t 1ms l true
	run -1 raftctl lock
}

# bats test_tags=quick
@test "lock: one at a time, tokens rise" {
	local i pids=()
	cluster 1
	for i in {1..6}; do
		raftctl -W 30 lock l sh -c '
		    mkdir held || echo two holders >>wrong
		    echo $RAFT_LOCK_TOKEN >>tokens
		    s=0.05; sleep $s; rmdir held' 3>&- &
		pids+=($!)
	done
	wait "${pids[@]}"
	[ ! -e wrong ]
	assert_eq "$(wc -l <tokens)" 6
	sort -n -u -c tokens
	run -1 raftctl lock
}

# bats test_tags=timed
@test "lock: not obtained" {
	cluster 1
	spawn raftctl lock -t 30s l sh -c 'echo held; exec sleep 600'
	wait_until 30 grep -qx held "$spawn_out"
	run -75 raftctl -W 0.5 lock l true
	assert_match "$stderr" 'not obtained'
	run -9 raftctl -q -W 0 lock -E 9 l true
	assert_eq "$stderr" ''
	assert_match "$(raftctl lock)" '^l	.*	1		0$'
	# Who waits and is interrupted leaves the line.
	( trap - INT; exec raftctl -W 30 lock l true ) 3>&- &
	spawn_pids+=($!)
	queued() { raftctl lock | grep -q '	1$'; }
	wait_until 30 queued
	kill -TERM $!
	wait_status 143 $!
	assert_match "$(raftctl lock)" '	0$'
}

# bats test_tags=timed
@test "lock: signals reach the command" {
	cluster 1
	spawn raftctl lock l sh -c 'trap "echo usr1" USR1
	    trap "echo term; exit 5" TERM; echo held; s=0.02; while :; do sleep $s; done'
	wait_until 30 grep -qx held "$spawn_out"
	kill -USR1 "$spawned"
	wait_until 30 grep -qx usr1 "$spawn_out"
	kill -TERM "$spawned"
	wait_status 5
	grep -qx term "$spawn_out"
	run -0 raftctl -W 1 lock l true
}

@test "lock: what the command leaves in its group ends before the lock" {
	cluster 1
	run -0 raftctl lock l sh -c 'sleep 600 >&- 2>&- & echo $!'
	dead "$output"
	run -0 raftctl lock l sh -c 'trap "" TERM; { sleep 600 >&- 2>&- & echo $!; }'
	dead "$output"
}

# timeout(1), qpop(1) and an inner lock take their commands out of the group.
@test "lock: what leaves the command's group ends before the lock, too" {
	local pid
	cluster 1
	run -0 raftctl lock l sh -c 'trap "" TERM
	    (setsid sleep 600 >&- 2>&- & echo $!)'
	dead "$output"
	spawn raftctl lock -t 10s l raftctl lock -t 60s inner setsid -w sh -c '
	    trap "" TERM; echo $$; exec sleep 600'
	wait_until 30 grep -q . "$spawn_out"
	pid=$(cat "$spawn_out")
	kill -KILL "$spawned"
	run -0 raftctl -W 30 lock l true
	dead "$pid"
}

# bats test_tags=timed
@test "lock: raftctl ends the command when the guardian is killed, 79" {
	local pid
	cluster 1
	spawn raftctl lock -t 60s l sh -c 'setsid sleep 600 & echo $!; wait'
	wait_until 30 grep -q . "$spawn_out"
	pid=$(cat "$spawn_out")
	kill -KILL "$(cat "/proc/$spawned/task/$spawned/children")"
	wait_status 79
	dead "$pid"
	run -0 raftctl -W 1 lock l true
}

@test "lock: started with SIGCHLD ignored" {
	cluster 1
	run -3 perl -e '$SIG{CHLD} = "IGNORE"; exec @ARGV' \
	    raftctl lock l sh -c 'exit 3'
}

# A cluster of another user; "${somebody[@]}" runs a command as that user.
as_somebody() {
	somebody=(setpriv --reuid 64001 --regid 64001 --clear-groups)
	[ "$(id -u)" -eq 0 ] || skip 'needs root to be somebody else'
	while [ "$PWD" != / ]; do chmod o+x . 2>/dev/null || :; cd ..; done
	cd "$BATS_TEST_TMPDIR" || return
	cp -r "$DSUTILS_BIN" bin
	chmod -R a+rX bin
	PATH=$PWD/bin:$PATH
	install -d -o 64001 -g 64001 theirs
	export RAFT_DIR=$PWD/theirs/raft
	cluster 1
}

# bats test_tags=timed
@test "lock: held until its time is over when something cannot be ended, 79" {
	as_somebody
	install -m 4755 "$(command -v setpriv)" bin/as_root
	[ "$("${somebody[@]}" as_root --reuid 0 id -u)" = 0 ] || skip 'no suid here'
	run -79 "${somebody[@]}" raftctl lock -t 60s l sh -c '
	    as_root --reuid 0 --regid 0 --clear-groups sleep 600 >&- 2>&- & echo $!
	    s=0.02; until grep -q "^Uid:.0.0" /proc/$!/status; do sleep $s; done'
	kill "$output"
	assert_match "$stderr" 'cannot be ended'
	run -75 raftctl -W 1 lock l true
}

# It would be held for an hour, and nobody would know.
# bats test_tags=timed
@test "lock: says so when it may be held without a command, 79" {
	fake_node ''
	run -79 raftctl -W 0.5 lock -t 1h l touch ran
	assert_match "$stderr" 'l: no node answers; the lock may be held for .* s'
	[ ! -e ran ]
	stop "$spawned"
	rm -r raft
	fake_node :7 ''
	run -79 raftctl -W 0.5 lock -t 1h l echo ran
	assert_eq "$output" ran
	assert_match "$stderr" 'may be held'
}

# bats test_tags=timed
@test "lock: a lease that is over when we hear of it is none" {
	fake_node '600 :7' :8
	run -0 raftctl lock -t 500ms l sh -c 'echo $RAFT_LOCK_TOKEN'
	assert_eq "$output" 8
}

# bats test_tags=timed
@test "lock: renewed for as long as the command runs" {
	cluster 1
	run -0 raftctl lock -t 4s l sleep 5
	run -0 raftctl -W 1 lock l true
}

# bats test_tags=quick,timed
@test "lock: lost while running: the command is ended in time, 79" {
	cluster 1
	spawn raftctl lock -t 2s l sh -c 'trap "echo term" TERM; echo held
	    s=0.02; while :; do sleep $s; done'
	wait_until 30 grep -qx held "$spawn_out"
	kill_all
	wait_status 79
	grep -qx term "$spawn_out"
	grep -q lost "$spawn_err"
}

# bats test_tags=timed
@test "lock: renewals go on while the leader changes" {
	local l
	cluster 3
	spawn raftctl lock -t 3s l sh -c 'echo held; s=4; sleep $s; echo done'
	wait_until 30 grep -qx held "$spawn_out"
	l=$(leader)
	node_kill KILL "${l#n}"
	wait_status 0
	grep -qx 'done' "$spawn_out"
}

# bats test_tags=quick,timed
@test "lock: a guardian ends the command when raftctl is killed" {
	local pid
	cluster 1
	# That must not depend on spare descriptors.
	spawn prlimit --nofile=16 raftctl lock -t 2s l sh -c 'echo $$; exec sleep 600'
	wait_until 30 grep -q . "$spawn_out"
	pid=$(cat "$spawn_out")
	kill -KILL "$spawned"
	wait_until 30 dead "$pid"
	# The lease ends by itself.
	run -0 raftctl -W 10 lock l true
}

@test "lock: a guardian at its limit of open files finds what was left" {
	local left guardian
	cluster 1
	spawn raftctl lock -t 9s l sh -c 'setsid sleep 600 & echo $! $PPID; wait'
	wait_until 30 grep -q . "$spawn_out"
	read -r left guardian <"$spawn_out"
	spawn_pids+=("$left")
	# A search of /proc takes two descriptors, and the renewal has one of them.
	wait_until 30 test -S "/proc/$guardian/fd/3"
	prlimit --pid "$guardian" --nofile=5
	kill -KILL "$spawned"
	wait_until 30 dead "$guardian"
	dead "$left"
}

# bats test_tags=timed
@test "lock: kept while raftctl is stopped and its command runs" {
	cluster 1
	spawn raftctl lock -t 4s l sh -c 'echo held
	    until [ -e go ]; do sleep $poll; done; echo "done"'
	wait_until 30 grep -qx held "$spawn_out"
	kill -STOP "$spawned"
	run -75 raftctl -W 5 lock l true
	kill -CONT "$spawned"		# it gives the lock back
	touch go
	wait_status 0
	grep -qx 'done' "$spawn_out"
}

# What sleeps with the machine notices nothing until it is over.
# bats test_tags=timed
@test "lock: the machine slept while the command ran, 79" {
	local pids pid lock
	cluster 1
	spawn raftctl lock -t 2s l sh -c 'echo $PPID $$
	    until [ -e go ]; do sleep $poll; done'
	lock=$spawned
	wait_until 30 grep -q . "$spawn_out"
	read -ra pids <"$spawn_out"
	kill -STOP "$lock" "${pids[@]}"
	run -0 raftctl -W 30 lock l true
	touch go
	for pid in "${pids[1]}" "${pids[0]}"; do
		kill -CONT "$pid"
		wait_until 30 dead "$pid"
	done
	kill -CONT "$lock"
	wait_status 79 "$lock"
}

@test "lock: taken from the holder while the command ran, 79" {
	local owner
	cluster 1
	spawn raftctl lock -t 60s l sh -c 'until [ -e go ]; do sleep $poll; done'
	wait_until 30 raftctl lock
	owner=$(raftctl lock | cut -f 2)
	printf 'UNLOCK l %s\r\nQUIT\r\n' "$owner" | talk 1
	run -0 raftctl -W 30 lock l touch go
	wait_status 79
	assert_match "$(cat "$spawn_err")" 'lost while the command ran'
}

# So it is in some chroots, and with hidepid for what sudo(8) has started.
@test "lock: held until all has ended, also when /proc does not show it" {
	! sanitized || skip 'not with a sanitizer, which reads /proc'
	unshare -m sh -c 'mount -t tmpfs none /proc' 2>/dev/null ||
	    skip 'cannot mount'
	cluster 1
	run -79 unshare -m sh -c 'mount -t tmpfs none /proc && exec "$@"' - \
	    raftctl lock -t 60s l sh -c 'setsid sh -c "echo \$\$ >pid
	    exec sleep 600" >&- 2>&- & until [ -s pid ]; do sleep $poll; done'
	assert_match "$stderr" 'cannot be ended'
	run -75 raftctl -W 0 lock l true
	kill "$(cat pid)"
}

@test "lock: ends what is left when /proc denies the processes of others" {
	local hide='mount -t proc -o hidepid=1 none /proc'
	unshare -m sh -c "$hide" 2>/dev/null || skip 'cannot mount'
	as_somebody
	run -0 unshare -m sh -c "$hide"' && exec "$@"' - "${somebody[@]}" \
	    raftctl lock -t 60s l sh -c 'cd theirs; setsid sh -c "echo \$\$ >pid
	    exec sleep 600" >&- 2>&- & until [ -s pid ]; do sleep $poll; done'
	run ! kill -0 "$(cat theirs/pid)"
}

# It hides set-id programs, which the kernel does not kill with their parent either.
@test "lock: ends a command that /proc hides from its own user" {
	local guardian pid hide='mount -t proc -o hidepid=2 none /proc'
	unshare -m sh -c "$hide" 2>/dev/null || skip 'cannot mount'
	as_somebody
	[ "$(cat /proc/sys/fs/suid_dumpable)" != 1 ] || skip "nothing is hidden"
	install -m 2111 "$(command -v sleep)" bin/hidden
	hiding=(unshare -m sh -c "$hide"' && exec "$@"' - "${somebody[@]}")
	"${hiding[@]}" raftctl lock -t 60s l sh -c 'hidden 600 >&- 2>&- &
	    while [ -e /proc/$! ]; do sleep $poll; done'
	spawn "${hiding[@]}" raftctl lock -t 60s l sh -c 'echo $$; exec hidden 600'
	wait_until 30 grep -q . "$spawn_out"
	wait_until 30 grep -qx hidden "/proc/$(cat "$spawn_out")/comm"
	kill -KILL "$spawned"
	wait_until 30 dead "$(cat "$spawn_out")"
	# Without its guardian, and with an older child, as after "> >(tee log)".
	spawn "${hiding[@]}" sh -c 'setpriv --pdeathsig KILL sleep 600 & exec "$@"' - \
	    raftctl lock -t 60s m sh -c 'echo $PPID $$; exec hidden 600'
	wait_until 30 grep -q . "$spawn_out"
	read -r guardian pid <"$spawn_out"
	wait_until 30 grep -qx hidden "/proc/$pid/comm"
	kill -KILL "$guardian"
	wait_status 79
	dead "$pid"
}

# Run a script in a PID name space.  Its "stranger" takes the number of the command as
# soon as that is free, and "spared" says whether no other signal has ended it.
with_stranger() {
	unshare -pf --mount-proc sh -c 'echo 9 >/proc/sys/kernel/ns_last_pid' \
	    2>/dev/null || skip 'cannot choose process numbers'
	cluster 1
	unshare -pf --mount-proc --kill-child sh -ec '
	started() {
		until [ -s ids ]; do sleep $poll; done
		lock=$!; read -r guardian command <ids
	}
	stranger() {
		while [ -e /proc/$command ]; do sleep $poll; done
		echo $((command - 1)) >/proc/sys/kernel/ns_last_pid
		setsid sleep 600 &
	}
	spared() { wait $lock || :; kill -USR1 $!; wait $! || [ "$(kill -l $?)" = USR1 ]; }
	'"$1"
}

@test "lock: passes no signal to a process that got the number of the command" {
	with_stranger 'raftctl lock -t 60s l sh -c "echo \$PPID \$\$ >ids
	    exec sleep 600" &
	    started; kill -STOP $lock; kill $command
	    until grep -q "^State:.Z" /proc/$guardian/status; do sleep $poll; done
	    stranger; kill $lock; kill -CONT $lock; spared'
}

@test "lock: nor does it kill that process after the guardian was killed" {
	with_stranger 'raftctl lock -t 60s l sh -c "trap \"\" TERM
	    setsid sh -c \"echo \$PPID \$\$ >ids; exec sleep 600\" & wait" &
	    started; kill -KILL $guardian; stranger; spared'
}

@test "lock: under nohup the command survives a hangup" {
	cluster 1
	spawn nohup raftctl lock l sh -c 'echo held
	    until [ -e go ]; do sleep $poll; done; echo "done"'
	wait_until 30 grep -qx held "$spawn_out"
	kill -HUP "$spawned"
	touch go
	wait_status 0
	grep -qx 'done' "$spawn_out"
}

# bats test_tags=timed
@test "lock: waiting in line writes nothing to the log, whoever leads" {
	local before asked l
	cluster 3
	wait_level() { [ "$(info 1 level)" = 2 ]; }
	wait_until 30 wait_level
	spawn raftctl lock -t 600s l sleep 600
	held() { [ "$(raftctl lock | cut -f 5)" = "$1" ]; }
	wait_until 30 held 0
	spawn raftctl -W 1h lock -t 2s l true
	wait_until 30 held 1
	l=$(leader)
	before=$(info "${l#n}" commit) asked=$(info "${l#n}" commands)
	heard() { [ "$(info "${l#n}" commands)" -gt $((asked + 40)) ]; }
	wait_until 60 heard
	assert_eq "$(info "${l#n}" commit)" "$before"
	# The order is in the log.  The next leader knows it, and so does the one
	# that notices when somebody has gone without a word.
	raftctl -W 30 transfer
	raftctl -W 30 wait
	held 1
	kill -KILL "$spawned"
	wait_until 30 held 0
}

# bats test_tags=quick
@test "lock: a fence keeps former holders out" {
	cluster 1
	run -0 raftctl lock l sh -c 'raftctl put -F l:$RAFT_LOCK_TOKEN a 1'
	run -0 raftctl lock l sh -c '
	    raftctl put -F l:$RAFT_LOCK_TOKEN a 2 &&
	    ! raftctl put -F l:$((RAFT_LOCK_TOKEN - 1)) a 3'
	run -1 raftctl put -F l:2 a 4
	assert_match "$stderr" FENCED
	run -1 raftctl del -F l:2 a
	assert_eq "$(raftctl get a)" 2
	run -65 raftctl put -F nonsense a 5
	run -64 raftctl put -F l:1 -F m:1 a 5
}

@test "elect: a spare qpop takes over when the elected one stops" {
	need_programs qpush
	cluster 1
	spawn raftctl -W 60 elect sender qpop -f -x mails echo
	first=$spawned first_out=$spawn_out
	wait_until 30 raftctl elect sender
	spawn raftctl -W 60 elect sender qpop -f -x mails echo
	qpush mails ann
	qctl wait -W 60 mails
	stop "$first"
	qpush mails bob
	qctl wait -W 60 mails
	assert_eq "$(<"$first_out"),$(<"$spawn_out")" ann,bob
}

@test "elect: a lock elects nobody" {
	cluster 1
	run -1 raftctl lock job raftctl elect job
	assert_eq "$output" ''
}

# bats test_tags=timed
@test "elect: one leader at a time, its value can be seen" {
	cluster 1
	spawn raftctl elect -m host1 -t 5s e sh -c 'echo on; exec sleep 600'
	wait_until 30 grep -qx on "$spawn_out"
	assert_eq "$(raftctl elect e)" host1
	run -75 raftctl -W 0.3 elect e true
	kill -TERM "$spawned"
	wait_status 143
	run -1 raftctl elect e
	run -0 raftctl elect e sh -c 'raftctl elect e'
	assert_match "$output" ":[0-9]+\$"
	run -64 raftctl elect
	run -64 raftctl elect -m '' e true	# nobody could see it
}

watching() { [ "$(info "$1" waiting)" = 1 ]; }

anyone() {
	local i
	for ((i = 1; i <= nodes; i++)); do watching "$i" && return; done
	return 1
}

# --- streams ------------------------------------------------------------------------------

# bats test_tags=quick,timed
@test "watch: from now on, and again from a revision" {
	cluster 1
	raftctl put w/0 before
	spawn raftctl watch -n 3 w/
	wait_until 30 anyone
	raftctl put w/1 a
	raftctl put x b
	raftctl put -t 100ms w/2 c
	wait_status 0
	assert_eq "$(tr '\t' ' ' <"$spawn_out" | xargs -d '\n')" \
	    '2 put w/1 a 4 put w/2 c 5 expire w/2'
	raftctl del w/1
	run -0 raftctl watch -r 2 -n 4 w/
	assert_eq "$(tr '\t' ' ' <<<"$output" | xargs -d '\n')" \
	    '2 put w/1 a 4 put w/2 c 5 expire w/2 6 del w/1'
	run -0 raftctl watch -0 -r 6 -n 1
	assert_eq "$(raftctl watch -0 -r 6 -n 1 | tr '\0\t' '! ')" '6 del w/1!'
}

@test "watch: nodes come and go, nothing is missed or told twice" {
	local i n watcher seen
	cluster 3
	spawn raftctl -W 20 watch -n 100 s/
	watcher=$spawned seen=$spawn_out
	wait_until 30 anyone
	(for i in {1..100}; do
		raftctl -W 30 put s/k "$i" || exit
	done) 3>&- &
	n=$!
	spawn_pids+=("$n")
	for i in 1 2 3; do
		node_kill KILL "$i"
		node_start "$i"
		raftctl -W 30 wait
	done
	wait "$n"
	wait_status 0 "$watcher"
	cut -f 4 "$seen" | cmp - <(seq 100)
	raftctl watch -r 1 -n 100 s/ | cmp - "$seen"
}

@test "watch: what is no longer there is said" {
	cluster 1
	perl -e 'print "SET k v\r\n" x 100100' | talk 1 >/dev/null
	run -1 raftctl watch -r 1
	assert_match "$stderr" 'compacted: 101 is the oldest'
}

# A node that is cut off has nothing to say, and does not know it.
# bats test_tags=timed
@test "watch: goes to another node when its own is cut off" {
	local i out=() f
	cluster_links 3
	for i in {1..8}; do
		spawn raftctl watch
		out+=("$spawn_out")
	done
	watching() { [ "$(info 1 waiting)$(info 2 waiting)$(info 3 waiting)" != 000 ]; }
	wait_until 30 watching
	f=$(other)
	partsim -q isolate "$f"
	told() {
		raftctl -W 1 put k 1 || :
		for i in "${out[@]}"; do grep -q 'k	1' "$i" || return; done
	}
	wait_until 60 told
	cut_off() { raftctl status | grep -q "^$f: it does not hear the leader"; }
	wait_until 30 cut_off
	assert_match "$(raftctl status)" '3 answer, 2 count: 0 more may fail'
}

@test "watch, tail: from a number that does not exist yet" {
	cluster 1
	raftctl put a 1
	run -1 raftctl watch -r 9
	assert_match "$stderr" 'revision 9 does not exist yet; the last one is 1'
	echo one | raftctl propose
	run -1 raftctl tail -f -r 9
	assert_match "$stderr" 'record 9 does not exist yet; the last one is 1'
	run -0 raftctl tail -r 2
	assert_eq "$output" ''
	run -1 raftctl tail -r 3
}

@test "watch, tail -f: end when their reader has gone" {
	cluster 1
	spawn bash -c 'raftctl watch | true; raftctl tail -f | true
	    echo ${PIPESTATUS[0]}'
	wait_status 0
	assert_file "$spawn_out" 141
}

@test "propose: sends what a live stream has brought" {
	cluster 1
	mkfifo f
	exec 5<>f
	spawn raftctl propose <f 5>&-
	printf '%s\n' one two thr >&5
	arrived() { [ "$(raftctl tail | xargs)" = 'one two thr' ]; }
	wait_until 30 arrived
	exec 5>&-
	wait_status 0
}

@test "propose and tail: the same records in the same order everywhere" {
	cluster 3
	seq 1000 | sed 's/^/a/' | raftctl propose 3>&- &
	seq 1000 | sed 's/^/b/' | raftctl propose
	wait $!
	for i in 1 2 3; do raftctl -i n$i tail >tail.$i; done
	cmp tail.1 tail.2
	cmp tail.1 tail.3
	assert_eq "$(wc -l <tail.1)" 2000
	grep ^a tail.1 | cmp - <(seq 1000 | sed 's/^/a/')
	assert_eq "$(raftctl tail -l -n 1 -r 7 | cut -f 1)" 7
	printf 'x\0y\nz\0' | raftctl propose -0
	assert_eq "$(raftctl tail -0 -r 2001 | tr '\0' '!')" 'x!y
z!'
	run -0 raftctl tail -r 2003
	assert_eq "$output" ''
	run -64 raftctl propose x
	run -64 raftctl tail x
}

@test "tail -f: follows through the death of the leader" {
	local l
	cluster 3
	spawn raftctl -W 20 tail -f -n 20
	seq 10 | raftctl propose
	l=$(leader)
	node_kill KILL "${l#n}"
	seq 11 20 | raftctl -W 30 propose
	wait_status 0
	seq 20 | cmp - "$spawn_out"
}

# bats test_tags=timed
@test "propose: what was taken is counted when it fails" {
	cluster 1
	node_kill KILL 1
	run -69 raftctl -W 0.3 propose < <(seq 3)
	assert_match "$stderr" 'proposed 0'
	node_start 1
	head -c 1048577 /dev/zero >big
	run -65 raftctl propose -0 < <(printf 'a\0'; tr '\0' x <big)
	assert_match "$stderr" 'proposed'
}

# --- the page -------------------------------------------------------------------------------

# --- recover -------------------------------------------------------------------------

# bats test_tags=timed
@test "raftctl: recover goes on from the survivor that knows most" {
	local i
	cluster 3
	for i in 1 2 3; do raftctl put k$i v$i; done
	printf 'r1\nr2\n' | raftctl propose
	token=$(raftctl lock l sh -c 'echo $RAFT_LOCK_TOKEN')
	run -75 raftctl recover -y
	assert_match "$stderr" 'is running'
	# n1 misses what comes now; then n2 is lost for ever.
	node_kill KILL 1
	raftctl put late 1
	node_kill KILL 2
	node_kill KILL 3
	run -1 raftctl recover
	assert_match "$output" 'n1	term [0-9]+	index [0-9]+'
	assert_match "$stderr" 'nothing done'
	rm -r "$RAFT_DIR/n2/data/log"
	run -65 raftctl recover -y n1
	assert_match "$stderr" 'n1 does not have the newest log; n3 has'
	run -65 raftctl -i n1 recover -y
	run -64 raftctl -i n1 recover -y n3
	grep -q 'state started' "$RAFT_DIR/n3/data/cluster"
	run -0 raftctl recover -y
	assert_match "$output" 'n2	not readable'
	assert_match "$stderr" 'n3 is the only voter'

	node_start 3
	raftctl -W 30 wait
	assert_eq "$(raftctl list | xargs)" 'k1 k2 k3 late'
	assert_eq "$(raftctl get late)" 1
	# Nothing is numbered a second time, and who watched is told.
	assert_eq "$(raftctl tail -l)" "1000000001	r1
1000000002	r2"
	raftctl put new 1
	assert_eq "$(raftctl get -l new)" "1000000005	1"
	run -1 raftctl watch -r 2 -n 1
	assert_match "$stderr" compacted
	[ "$(raftctl lock l sh -c 'echo $RAFT_LOCK_TOKEN')" -gt \
	    $((1000000000 + token)) ]
	# It is done once, not at each start.
	node_kill TERM 3
	wait_until 30 gone "${node_pid[3]}"
	node_start 3
	raftctl put newer 1
	assert_eq "$(raftctl get -l newer)" "1000000006	1"

	# The old ones are refused, by themselves ...
	run -78 timeout 10 raftnode -C "$RAFT_DIR" -i 1
	assert_match "$stderr" 'recovered without'
	assert_eq "$(raftctl member)" 'n3	voter'
	run -73 raftctl member add n1
	# ... and by others, if somebody brings them back from a copy.
	sed -i 's/^state retired/state started/' "$RAFT_DIR/n1/data/cluster"
	node_start 1
	wait_until 30 grep -q 'peer_refused why=other_cluster' "${node_err[3]}"
	node_kill KILL 1
	rm -r "$RAFT_DIR/n1" "$RAFT_DIR/n2"

	# New ones join under new numbers.
	raftctl member add n4
	node_start 4
	wait_until 30 raftctl -q member promote n4
	assert_eq "$(raftctl -i 4 get k3)" v3
	wait_until 30 agreed
}

# On a machine with one node's directory the others may well be alive.
@test "raftctl: recover names the voters that it cannot see" {
	cluster 3
	raftctl put a STORED
	wait_until 30 grep -qr STORED raft/n3/data/log
	raftctl member add n4
	for i in 1 2 3; do node_kill KILL "$i"; done
	mkdir here
	cp -r raft/n3 here/
	export RAFT_DIR=$PWD/here
	run -1 raftctl recover -y
	assert_match "$stderr" 'n1,n2: voters without .* --lost n1,n2'
	run -1 raftctl recover -y --lost n1
	assert_match "$stderr" ' n2: voters without'
	run -64 raftctl recover -y --lost n1,n2,n3
	run -64 raftctl recover -y --lost n1,what
	grep -q 'state started' here/n3/data/cluster
	run -1 raftctl recover --lost 1,2
	assert_match "$stderr" 'nothing done'
	run -0 raftctl recover -y --lost 1,2
	node_start 3
	run -0 raftctl -W 30 get a
}

# It may know more, or be there again tomorrow.
@test "raftctl: recover does not take what it cannot read for lost" {
	cluster 3
	raftctl put a 1
	wait_until 30 agreed
	kill_all
	mv raft/n1/data/cluster away
	ln -s loop raft/n1/data/cluster
	run -1 raftctl recover -y
	assert_match "$stderr" 'nothing done: n1 cannot be read'
	rm raft/n1/data/cluster
	# Its log may be whole; and what is left may name a node that is another.
	sed 's/^state/which/' raft/n3/data/cluster >raft/n1/data/cluster
	run -1 raftctl recover -y
	assert_match "$stderr" 'nothing done: n1 cannot be read'
	mv away raft/n1/data/cluster
	# This file can be opened, but not read.
	mv raft/n2/data/log/owner away
	mkdir raft/n2/data/log/owner
	run -1 raftctl recover -y
	assert_match "$stderr" 'nothing done: n2 cannot be read'
	rmdir raft/n2/data/log/owner
	mv away raft/n2/data/log/owner
	mv raft/n2/data/log/last away
	mkdir raft/n2/data/log/last
	run -1 raftctl recover -y
	assert_match "$output" 'n2	unknown'
	assert_match "$stderr" 'nothing done: n2 cannot be read'
	grep -q 'state started' raft/n3/data/cluster
	run -0 raftctl recover -y --lost n2
	grep -q 'state retired' raft/n2/data/cluster
	# After a late election, the log of n3 is the newer one.
	assert_match "$stderr" 'n[13] is the only voter'
	node_start "$(sed -n 's/.* n\(.\) is the only voter.*/\1/p' <<<"$stderr")"
	run -0 raftctl -W 30 get a
}

# Whoever is overlooked is not retired, and may be the one that knows most.
@test "raftctl: recover sees all nodes among the directories of former ones" {
	cluster 1
	node_kill KILL 1
	mkdir raft/n{101..200}
	run -0 raftctl recover -y
	assert_eq "$(wc -l <<<"$output")" 101
}

@test "raftctl: recover without anything to recover" {
	run -64 raftctl recover a b
	run -64 raftctl recover n0
	run -66 raftctl recover -y
	raftctl init -n 3
	run -66 raftctl recover -y	# they know nothing
	assert_match "$output" 'n1	not readable'
	run -64 raftctl get -y a
}

# --- TCP --------------------------------------------------------------------------------

# So many ports that are free now, one after another.
free_port() {
	perl -MIO::Socket::INET -e '
	    my @s = map { IO::Socket::INET->new(Listen => 1,
		LocalAddr => "127.0.0.1") } 1 .. $ARGV[0];
	    print $_->sockport, "\n" for @s' "$1"
}

@test "raftctl: init with addresses; nodes talk over TCP" {
	local i ports
	mapfile -t ports < <(free_port 5)
	run -64 raftctl init n1=tcp:127.0.0.256:1
	run -64 raftctl init n1=tcp:127.0.0.1:0
	run -64 raftctl init n1=udp:127.0.0.1:1
	run -64 raftctl init n1=tcp:127.0.0.1:1 n1=tcp:127.0.0.1:2
	run -64 raftctl init n1=tcp:127.0.0.1:1 n2=tcp:127.0.0.1:1
	run -64 raftctl init -n 3 n1
	nodes=3
	raftctl init n1=tcp:127.0.0.1:"${ports[0]}" \
	    n2=tcp:127.0.0.1:"${ports[1]}" n3=tcp:127.0.0.1:"${ports[2]}"
	assert_eq "$(sed -n 3p raft/n2/data/cluster)" \
	    "node n2=tcp:127.0.0.1:${ports[1]}"
	for i in 1 2 3; do node_start $i; done
	# Not over the file system.
	for i in 1 2 3; do mv raft/n$i/raft raft/n$i/away; done
	raftctl -W 30 wait
	for i in 1 2 3; do
		raftctl -i $i put a$i 1
		assert_eq "$(raftctl -i $i get a$i)" 1
	done
	assert_match "$(raftctl member)" "n3	voter	tcp:127.0.0.1:${ports[2]}"
	wait_until 30 agreed
	# A leader lost; a new node.
	i=$(leader)
	node_kill KILL "${i#n}"
	raftctl -W 30 put b 2
	node_start "${i#n}"
	wait_until 30 raftctl member add n4=tcp:127.0.0.1:"${ports[3]}"
	node_start 4
	mv raft/n4/raft raft/n4/away
	wait_until 30 raftctl -q member promote n4
	assert_eq "$(raftctl -i 4 get b)" 2
	# What is not a node is turned away.
	printf '%048d' 0 >"/dev/tcp/127.0.0.1/${ports[3]}"
	wait_until 30 grep -q 'peer_refused .*needs a key' "${node_err[4]}"
	run -75 timeout 10 raftnode -C "$RAFT_DIR" -i 1 -a tcp:127.0.0.1:"${ports[3]}"
}

# Sockets of TCP that are connected, as a process sees them.
connected() { awk '$4 == "01"' "/proc/$1/net/tcp" | wc -l; }

none_connected() { [ "$(connected "$1")" -eq 0 ]; }

# The loopback of a network namespace goes down or up: no answer, no reset.
loopback() {
	nsenter -t "$1" -n perl -e '
	    socket(my $s, 2, 2, 0) or die;	# SIOCSIFFLAGS
	    ioctl($s, 0x8914, pack("a16 s x14", "lo", $ARGV[0])) or die' "$2"
}

# bats test_tags=timed
@test "raftnode: hosts that are silent over TCP are given up and found again" {
	local i net
	[ "$(id -u)" -eq 0 ] && unshare -n true 2>/dev/null ||
	    skip 'needs a network namespace'
	spawn unshare -n sleep 1000
	net=$spawned
	elsewhere() {
		[ "$(readlink /proc/self/ns/net)" != \
		    "$(readlink "/proc/$net/ns/net")" ]
	}
	wait_until 30 elsewhere
	loopback "$net" 1
	raftctl init n1=tcp:127.0.0.1:7001 n2=tcp:127.0.0.1:7002 \
	    n3=tcp:127.0.0.1:7003
	nodes=3
	for i in 1 2 3; do
		spawn_ready nsenter -t "$net" -n raftnode -C "$RAFT_DIR" -i $i
		node_pid[i]=$spawned node_err[i]=$spawn_err
	done
	raftctl -W 30 wait
	raftctl put a 1
	[ "$(connected "$net")" -gt 0 ]
	loopback "$net" 0
	refuses() { run raftctl -W 0.1 get a; [ "$status" -eq 69 ]; }
	wait_until 30 refuses
	# Those that write and those that only read: the kernel lets go of all.
	wait_until 40 none_connected "$net"
	loopback "$net" 1
	run -0 raftctl -W 20 put a 2
	wait_until 30 agreed
}

@test "raftnode: clients over TCP only where it is told to listen" {
	local port
	port=$(free_port 1)
	run -64 raftnode -C x -i 1 -a 127.0.0.1:1
	run -64 raftnode -C x -i 1 --listen tcp:here
	cluster 1
	[ -z "$(tcp_of "${node_pid[1]}")" ]
	node_kill TERM 1
	wait_until 30 gone "${node_pid[1]}"
	node_start 1 --listen "tcp:127.0.0.1:$port"
	[ -n "$(tcp_of "${node_pid[1]}")" ]
	exec 9<>"/dev/tcp/127.0.0.1/$port"
	printf 'SET a 1\r\nGET a\r\nQUIT\r\n' >&9
	assert_eq "$(tr -d '\r' <&9 | xargs)" '+OK $1 1 +OK'
	exec 9>&-
	assert_eq "$(raftctl get a)" 1
}

# --- forms of output -----------------------------------------------------------------

@test "raftctl: -J, as JSON lines" {
	cluster 1
	raftctl put a 1
	printf 'x\377' | raftctl put b
	raftctl put -t 1h c 3
	run -0 raftctl get -J a
	assert_eq "$output" '{"key":"a","value":"1","rev":1,"created":1}'
	assert_match "$(raftctl get --json c)" '"ttl_ms":3[56][0-9]{5}}$'
	run -0 raftctl list -J
	assert_eq "$output" '{"key":"a","value":"1","rev":1}
{"key":"b","value_b64":"eP8=","rev":2}
{"key":"c","value":"3","rev":3}'
	assert_eq "$(raftctl list -J -0 a | tr '\0' !)" \
	    '{"key":"a","value":"1","rev":1}!'
	assert_eq "$(raftctl watch -J -d , -r 1 -n 1)" \
	    '{"rev":1,"op":"put","key":"a","value":"1"},'
	assert_eq "$(raftctl get -J -L a | head -c 4 | od -An -tx1 | xargs)" \
	    '00 00 00 2b'
	raftctl del a
	run -0 raftctl watch -J -r 1 -n 4
	assert_eq "$(sed -n 1p <<<"$output")" \
	    '{"rev":1,"op":"put","key":"a","value":"1"}'
	assert_eq "$(sed -n 4p <<<"$output")" '{"rev":4,"op":"del","key":"a"}'
	run -0 raftctl status -J
	assert_match "$output" '^\{"node":"n1","role":"leader","term":[0-9]+,'
	assert_match "$output" '"rev":4,"digest":"[0-9a-f]{16}","peer_keys":"[0-9a-f]{16}"}'
	assert_eq "$(tail -n 1 <<<"$output")" \
	    '{"voters":1,"majority":1,"answer":1,"leaders":1}'
	run -1 raftctl get -J nothing
	assert_eq "$output" ''
	node_kill KILL 1
	run -69 raftctl status -J
	assert_eq "$output" '{"node":"n1","role":"down"}'
	run -64 raftctl put -J a b
}

@test "raftctl: output that cannot be written is 74" {
	local words
	[ -w /dev/full ] || skip 'no /dev/full'
	cluster 1
	raftctl put a 1
	echo r | raftctl propose
	for words in 'get a' list 'watch -r 1 -n 1' tail status member; do
		run -74 eval "raftctl $words >/dev/full"
	done
}

@test "raftctl: a stream ends when a later line cannot be written" {
	! sanitized || skip 'a library that is loaded first'
	cluster 1
	seq 1000 | raftctl propose
	run -74 timeout 20 sh -c 'trap "" XFSZ; ulimit -f 1
	    exec stdbuf -oL raftctl tail -f >out'
	assert_match "$stderr" 'stdout: File too large'
}

@test "raftctl: -d and -L where records are read or written" {
	cluster 1
	printf 'a;b;;c' | raftctl propose -d ';'
	assert_eq "$(raftctl tail -d , )" 'a,b,,c,'
	printf '\0\0\0\2x\n' | raftctl propose -L
	assert_eq "$(raftctl tail -L -r 5 | od -An -tx1 | xargs)" \
	    '00 00 00 02 78 0a'
	printf '\0\0\0\5xy' >short
	run -65 raftctl propose -L <short
	assert_match "$stderr" 'within a record'
	raftctl put k v
	assert_eq "$(raftctl get -d ! k)" 'v!'
	assert_eq "$(raftctl list --length | od -An -tx1 | xargs)" \
	    '00 00 00 01 6b'
	assert_eq "$(raftctl watch --delimiter '\t' -r 1 -n 1)" \
	    "1	put	k	v	"
	run -64 raftctl get -d xy k
	printf 'whole\n\n' | raftctl propose
	assert_eq "$(raftctl tail -0 -r 6 | tr '\0' '!')" 'whole!!'
}

@test "raftctl: -v says who is asked and why another" {
	cluster 3
	raftctl put a 1
	run -0 raftctl -v -i 2 get a
	assert_eq "$stderr" 'raftctl: asking n2'
	node_kill KILL 2
	node_kill KILL 3
	# The node holds requests for some election timeouts before it refuses them.
	run -69 raftctl -i 1 -W 5 --verbose get a
	assert_match "$stderr" 'raftctl: n1: CLUSTERDOWN'
}

# --- backups ---------------------------------------------------------------------------------

@test "dump and load: all keys of one revision, and when they end" {
	local i
	cluster 3
	seq 2500 | sed 's/.*/SET k& v&/' | talk 1 >/dev/null
	raftctl put -t 1h lease 1
	printf 'a\0b\377' | raftctl put $'two\nlines'
	raftctl put '' empty
	raftctl put value ''
	raftctl dump >one
	assert_eq "$(wc -l <one)" 2506
	assert_eq "$(sed -n '$p' one)" '{"keys":2504}'
	assert_match "$(grep lease one)" '"ttl_ms":35[0-9]{5}'
	run -73 raftctl load <one
	kill_all
	RAFT_DIR=other
	cluster 1
	run -65 raftctl load < <(head -n 9 one)
	run -65 raftctl load < <(sed 9d one)
	run -65 raftctl load < <(sed 1d one)
	run -65 raftctl load </dev/null
	run -65 raftctl load < <(cat one one)
	assert_match "$stderr" 'line 2507: .*nothing was loaded'
	run -65 raftctl load < <(sed 's/"ttl_ms":[0-9]*/&.0/' one)
	assert_match "$stderr" 'ttl_ms is not a whole number'
	run -1 raftctl list
	# Of two values of a key the last one counts.  Blank lines do not.
	run -0 raftctl load <<-'EOF'
		{"raft_dump":1}
		{"key":"a","value":"1"}

		{"key":"a","value":"2"}
		{"keys":2}

	EOF
	assert_eq "$(raftctl get a)" 2
	raftctl del a
	run -0 raftctl load <one
	assert_eq "$output$stderr" ''
	assert_eq "$(raftctl get k2500)" v2500
	assert_eq "$(raftctl get -w $'two\nlines' | od -c)" \
	    "$(printf 'a\0b\377' | od -c)"
	raftctl dump >two
	diff <(sed 1d one | grep -v lease) <(sed 1d two | grep -v lease)
}

# Two keys that always have the same value, and one that comes and goes.
@test "dump: is of one revision while others write" {
	local i
	cluster 1
	seq 3000 | sed 's/.*/SET m& v/' | talk 1 >/dev/null
	spawn perl -MIO::Socket::UNIX -e '
	    my $s = IO::Socket::UNIX->new(Peer => "$ARGV[0]/n1/client") or die;
	    for (my $i = 0;; $i++) {
		print $s "MSET a $i z $i\r\n", $i % 2 ? "SET mm x\r\n" : "DEL mm\r\n";
		<$s> for 1 .. 2;
	    }' "$RAFT_DIR"
	wait_until 30 raftctl get z
	for i in {1..10}; do
		raftctl dump >dump
		assert_eq "$(grep -c '"key":"[az]"' dump)" 2
		assert_eq "$(grep '"key":"[az]"' dump | cut -d , -f 2 |
		    sort -u | wc -l)" 1
	done
}
