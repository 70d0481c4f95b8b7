#!/usr/bin/env bats
# shellcheck disable=SC2154,SC2016,SC2034	# bats sets status, output, stderr
# raftctl: what it says is so, also when something was lost on the way or a node
# knows less than the others.

# bats file_tags=long
bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/raft

no_token=$'$7\r\ntoken:0'	# INFO, which dump asks for first

setup() { setup_raft; }

says() { raftctl status >status.txt; grep -q "$1" status.txt; }

# --- one node does not speak for all -------------------------------------------------

@test "recover: a directory that was copied away and left here is no node" {
	free_ports 3
	raftctl init "n1=tcp:127.0.0.1:$port" "n2=tcp:127.0.0.1:$((port + 1))" \
	    "n3=tcp:127.0.0.1:$((port + 2))"
	node_start 1
	node_kill KILL 1
	run -1 raftctl recover -y
	assert_match "$stderr" ' n2,n3: voters .* --lost n2,n3'
	grep -q 'state started' raft/n1/data/cluster
	run -1 raftctl recover -y --lost n2
	assert_match "$stderr" 'add --lost n3'
	run -0 raftctl recover -y --lost n2 --lost n3
}

@test "recover: a copy that was left here is no node after a failed start, either" {
	free_ports 2
	raftctl init "n1=tcp:127.0.0.1:$port" "n2=tcp:127.0.0.1:$((port + 1))"
	mkdir away
	cp -r raft/n2 away
	node_start 1
	spawn_ready raftnode -C away -i 2
	run -75 raftnode -C raft -i 2
	wait_until 30 raftctl status
	node_kill KILL 1
	run -1 raftctl recover -y
	assert_match "$stderr" 'add --lost n2'
}

@test "recover: a copy that was left here is no node when a read fails, either" {
	local n
	free_ports 2
	raftctl init "n1=tcp:127.0.0.1:$port" "n2=tcp:127.0.0.1:$((port + 1))"
	node_start 1
	node_kill KILL 1
	preload fail <<-'EOF'
		int openat(int dir, const char *name, int flags, ...) {
			int (*real)(int, const char *, int, ...) = dlsym(RTLD_NEXT, "openat");
			static int n;
			if (strcmp(program_invocation_short_name, "raftctl") ||
			    strcmp(name, "cluster") || ++n != atoi(getenv("FAIL_AT")))
				return real(dir, name, flags, 0600);
			close(creat("failed", 0600));
			errno = EIO;
			return -1;
		}
	EOF
	for ((n = 1; ; n++)); do
		FAIL_AT=$n LD_PRELOAD=$PWD/fail.so run -1 raftctl recover -y
		rm failed || break
	done
	[ "$n" -gt 1 ]
}

@test "recover: the same command finishes a recovery that was interrupted" {
	free_ports 3
	raftctl init "n1=tcp:127.0.0.1:$port" "n2=tcp:127.0.0.1:$((port + 1))" \
	    "n3=tcp:127.0.0.1:$((port + 2))"
	node_start 1
	node_kill KILL 1
	DSUTILS_FAULT=rename:2:EIO run -74 raftctl recover -y --lost n2,n3
	grep -q 'state retired' raft/n2/data/cluster
	run -0 raftctl recover -y --lost n2,n3
	node_start 1
	raftctl -W 30 wait
}

@test "recover: a directory retired long ago is not the voter of that number" {
	cluster 2
	node_kill KILL 1
	node_kill KILL 2
	rm -r raft/n2/data/log/*
	raftctl recover -y n1
	node_start 1
	# The new n2 runs on another machine, and the old one stays here.
	mv raft/n2 retired
	raftctl -W 30 member add n2
	node_start 2
	wait_until 30 raftctl member promote n2
	node_kill KILL 1
	node_kill KILL 2
	mv raft/n2 elsewhere
	mv retired raft/n2
	run -1 raftctl recover -y
	assert_match "$stderr" 'two clusters.*--lost n2'
	run -0 raftctl recover -y --lost n2
	run -0 raftctl recover -y --lost n2
}

@test "recover: a removed member's directory is not the voter of that number" {
	free_ports 3
	raftctl init "n1=tcp:127.0.0.1:$port"
	node_start 1
	raftctl -W 30 member add "n2=tcp:127.0.0.1:$((port + 1))"
	node_start 2
	raftctl -W 30 member remove n2
	node_kill KILL 2
	# The new n2 runs on another machine, and the old one stays here.
	mv raft/n2 removed
	raftctl -W 30 member add "n2=tcp:127.0.0.1:$((port + 2))"
	node_start 2
	wait_until 30 raftctl member promote n2
	node_kill KILL 1
	node_kill KILL 2
	run -1 raftctl recover
	[[ $stderr != *'two clusters'* ]]
	mv raft/n2 elsewhere
	mv removed raft/n2
	run -1 raftctl recover -y
	assert_match "$stderr" 'two clusters.*--lost n2'
	# The same when only the end of the old log is known.
	printf '#!/bin/sh\n[ "$4" = n2 ] || exec "%s/raftnode" "$@"\n' \
	    "$DSUTILS_BIN" >raftnode
	echo 'echo 1 1; exit 74' >>raftnode
	chmod +x raftnode
	PATH=$PWD:$PATH run -1 raftctl recover -y
	assert_match "$stderr" 'two clusters.*--lost n2'
	run -0 raftctl recover -y --lost n2
	run -0 raftctl recover -y --lost n2
}

@test "recover: the chosen node may have got another address" {
	free_ports 2
	raftctl init "n1=tcp:127.0.0.1:$port"
	node_start 1
	raftctl -W 30 put a 1
	node_kill KILL 1
	sed -i "/^node /s/:$port/:$((port + 1))/" raft/n1/data/cluster
	run -0 raftctl recover -y
	node_start 1
	assert_eq "$(raftctl -W 30 get a)" 1
	assert_eq "$(raftctl -W 30 member | cut -f 3)" "tcp:127.0.0.1:$((port + 1))"
}

@test "recover: refuses to go on when the voters are not known" {
	raftctl init -n 1
	node_start 1
	node_kill KILL 1
	printf '#!/bin/sh\necho 1 2\n' >raftnode
	chmod +x raftnode
	PATH=$PWD:$PATH run -78 raftctl recover -y
	grep -q 'state started' raft/n1/data/cluster
}

@test "recover: of nodes with equal logs, any can be chosen" {
	raftctl init -n 3
	printf '#!/bin/sh\necho 1 2\necho voters n1,n2,n3\n' >raftnode
	chmod +x raftnode
	PATH=$PWD:$PATH run -1 raftctl recover n3
	assert_match "$stderr" 'With -y, n3 becomes'
}

@test "recover: an answer of raftnode that is none tells nothing of a log" {
	cluster 3
	for i in 1 2 3; do node_kill KILL $i; done
	printf '#!/bin/sh\n[ "$4" = n2 ] || exec "%s/raftnode" "$@"\n' \
	    "$DSUTILS_BIN" >raftnode
	chmod +x raftnode
	PATH=$PWD:$PATH run -1 raftctl recover -y
	assert_match "$output" 'n2	unknown'
	assert_match "$stderr" 'nothing done: n2 cannot be read'
	# Its disk is full.  That is no reason to look for a node that runs.
	echo 'exit 75' >>raftnode
	PATH=$PWD:$PATH run -1 raftctl recover -y
	assert_match "$output" 'n2	unknown'
}

@test "wait, dump, load: ask the cluster, whatever -c says" {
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

# It does not say that a key is missing, a lock free, or a write done.
@test "raftctl: an answer of another kind than expected is none, 70" {
	local verb
	fake_node '$4'$'\r\n'odd!
	for verb in 'get a' 'put a 1' 'cas -a a 1' 'del a' list 'watch -r 1' \
	    'watch a true' 'lock l true' lock 'unlock l 1' 'elect e' propose \
	    tail dump member wait; do
		run -70 raftctl $verb <<<record
		assert_match "$stderr" 'unexpected answer'
	done
}

@test "raftctl: the last try gets the time for its refusal, 69" {
	fake_node '100 -CLUSTERDOWN there is no leader'
	run -69 raftctl -W 0.55 put a 1
	run -69 raftctl -W 0.55 lock l true
}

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

@test "status: a voter that the leader does not hear is none to rely on" {
	raftctl init -n 3
	node_start 1
	node_start 2
	node_start 3 --links	# there are none: it only listens
	wait_until 30 says '^n3: the leader does not hear it'
	wait_until 30 says '3 answer, 2 count: 0 more may fail'
}

# As behind a firewall: n3 reaches the others, and they do not find it.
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

# The learner is asked first as often as not.
@test "lock: of two nodes the one that sleeps is not asked again and again" {
	local i
	cluster 1
	raftctl member add n2
	node_start 2
	kill -STOP "${node_pid[2]}"
	for i in {1..6}; do run -0 raftctl -W 5 lock l true; done
}

@test "a node that uses up -W is named: the other one was not asked" {
	local n
	for n in n1 n2; do
		mkdir -p raft/$n
		spawn_ready perl -MIO::Socket::UNIX -e '$| = 1;
		    my $l = IO::Socket::UNIX->new(Local => $ARGV[0], Listen => 9)
			or die; print "ready\n"; sleep' raft/$n/client
	done
	run -69 raftctl -W 0.1 get k
	assert_match "$stderr" 'n[12] does not answer, and not every node'
	stop "${spawn_pids[@]}"
	run -69 raftctl -W 0.1 get k
	assert_match "$stderr" 'no node answers'
}

@test "lock: definitely not obtained, 69; the lock is free" {
	fake_node '-CLUSTERDOWN there is no leader'
	run -69 raftctl -W 0.3 lock l true
	assert_match "$stderr" 'l: CLUSTERDOWN there is no leader'
	stop "$spawned"
	run -69 raftctl -W 0.1 elect l true
	assert_match "$stderr" 'l: no node answers'
}

# On a busy machine, the answer to UNLOCK may come too late as well: 79.
@test "lock: one that is granted too late was not busy" {
	fake_node '300 :7'
	run raftctl -W 0.7 lock -t 500ms -E 0 l true
	assert_match "$status $stderr" '^69 .*was granted, but|^79 '
}

# The node sleeps beyond -W, and wakes up in time for UNLOCK.
# bats test_tags=slow
@test "lock: one that was busy before a long silence may have been free" {
	fake_node :0 '6000 :7' :1
	run raftctl -W 5 lock -E 0 l true
	assert_match "$status $stderr" '^69 .*l: no node answers|^79 '
}

# bats test_tags=slow
@test "lock: one that was busy before raftctl was stopped may have been free" {
	fake_node :0 '6000 :7' :1
	stopped_in_line LOCKWAIT
}

# bats test_tags=slow
@test "lock: an answer that came while raftctl was stopped is an old one" {
	fake_node '1500 :0' :1
	stopped_in_line ' LOCK '
}

# Stop a client at this request until its -W is over: it must not say "busy".
stopped_in_line() {
	local rc=0
	spawn raftctl -W 5 lock -E 0 l true
	wait_until 30 grep -q "$1" asked
	kill -STOP "$spawned"
	nap_ms 5000
	kill -CONT "$spawned"
	wait "$spawned" || rc=$?
	assert_match "$rc" '^[67]9$'
}

@test "elect: a standby says when it has lost the cluster, and found it again" {
	local standby said
	cluster 1
	raftctl -W 30 lock --hold -t 1h e
	spawn raftctl -W 1h elect e true
	standby=$spawned said=$spawn_err
	says() { [[ $(tail -n 1 "$said") = *"$1" ]]; }
	wait_until 30 says '; waiting'
	node_kill KILL 1
	wait_until 30 says 'e: no node answers; trying again'
	node_start 1
	wait_until 30 says '; waiting'
	stop "$standby"
}

@test "lock: a refusal of somebody who waits in line takes him out of it" {
	fake_node :0 :0 '-NOSPACE full' :1
	run -75 raftctl -W 30 lock l true
	assert_match "$stderr" 'NOSPACE full'
	assert_match "$(tail -n 1 asked)" ' UNLOCK l '
	stop "$spawned"
	rm -r raft
	fake_node '' '-NOSPACE full' '-CLUSTERDOWN no leader'
	run -79 raftctl -W 0.3 lock l true
	assert_match "$stderr" 'l: CLUSTERDOWN no leader; the lock may be held'
	stop "$spawned"
	rm -r raft
	fake_node '-NOSPACE full'
	run -75 raftctl lock l true
	assert_eq "$(wc -l <asked)" 1
}

# The second request gets the answer to the first.
@test "lock: was lost, even if the answer that says so comes late, 79" {
	fake_node :7 '' :0
	run -79 raftctl lock l true
	assert_match "$stderr" 'l: lost while the command ran'
	assert_eq "$(sed 1d asked | sort -u)" "$(tail -n 1 asked)"
	assert_match "$(tail -n 1 asked)" '^REQ raftctl-[0-9a-f]{16} 2 UNLOCK l '
}

# --- a part is done ------------------------------------------------------------------

@test "put: what may be done is asked after for longer than what is not" {
	cluster 1
	kill -STOP "${node_pid[1]}"
	spawn raftctl put a 1
	run -69 raftctl -W 5.5 get a
	kill -CONT "${node_pid[1]}"
	wait_status 0
	run -0 raftctl get a
	assert_eq "$output" 1
}

# The machine sleeps for an hour after the request.  The cluster would take the same
# request for a new one, and say that the key exists.
@test "cas: is not sent again when the cluster has forgotten it, 79" {
	! sanitized || skip 'it is loaded first'
	cat >clock.c <<'C'
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>
int clock_gettime(clockid_t id, struct timespec *t)
{
	struct stat st;
	long rc = syscall(SYS_clock_gettime, id, t);
	if (id == CLOCK_BOOTTIME && stat("asked", &st) == 0 && st.st_size > 0)
		t->tv_sec += 3600;
	return (int)rc;
}
C
	${CC:-cc} -shared -fPIC -o clock.so clock.c
	fake_node '' '$-1'
	run -79 env LD_PRELOAD="$PWD/clock.so" raftctl -W 30d cas -a k v
	assert_eq "$(wc -l <asked)" 1
}

# As while a password is changed: one node has the old one still.
@test "raftctl: a node with another password neither ends it nor is a proof" {
	local here i
	free_ports 2
	here=tcp:127.0.0.1:$port,tcp:127.0.0.1:$((port + 1))
	echo old >old
	echo new >new
	raftctl -C other init -n 1
	spawn_ready raftnode -C other -i 1 -a "tcp:127.0.0.1:$((port + 1))" \
	    --password-file new
	raftctl -q init -n 2 2>/dev/null
	node_start 1 -e 3s -a "tcp:127.0.0.1:$port" --password-file old
	node_start 2 -e 3s
	raftctl -W 30 transfer n1
	for i in {1..8}; do
		run -0 raftctl -C "$here" --password-file old put a "$i"
	done
	# n1 takes it and cannot say what comes of it.
	kill -STOP "${node_pid[2]}"
	run -79 raftctl -C "$here" --password-file old -W 4 put a 9
	echo none >none
	run -77 raftctl -C "$here" --password-file none put a 9
}

@test "raftctl: an empty variable is one that is not set" {
	free_ports 1
	cluster 1 -a "tcp:127.0.0.1:$port"
	RAFT_DIR='' run -64 raftctl wait
	assert_match "$stderr" 'no cluster is given'
	RAFT_PASSWORD_FILE='' run -0 raftctl -C "tcp:127.0.0.1:$port" -W 30 wait
	RAFT_PASSWORD_FILE=absent run -0 raftctl -C "tcp:127.0.0.1:$port" -W 30 \
	    --password-file '' wait
}

@test "lock: the lines after a password are the command's" {
	free_ports 1
	echo secret >password
	cluster 1 -a "tcp:127.0.0.1:$port" --password-file password
	run -0 raftctl -C "tcp:127.0.0.1:$port" -W 30 --password-file /dev/stdin \
	    lock l cat < <(echo $'secret\ninput')
	assert_eq "$output" input
	run -65 raftctl -C "tcp:127.0.0.1:$port" --password-file /dev/null get a
	assert_match "$stderr" 'the first line is empty'
}

@test "lock: a password from a pipe is good for every connection" {
	free_ports 1
	echo secret >password
	cluster 1 -a "tcp:127.0.0.1:$port" --password-file password
	run -0 raftctl -C "tcp:127.0.0.1:$port" -W 30 \
	    --password-file <(echo secret) lock l true
	# To open this one again would wait for a writer.
	mkfifo fifo
	spawn sh -c 'echo secret >fifo'
	run -0 timeout -s KILL 20 raftctl -C "tcp:127.0.0.1:$port" -W 30 \
	    --password-file fifo lock l true
	run -1 raftctl lock
}

@test "lock: nobody is asked to take back what is free by now" {
	cluster 1
	spawn raftctl -W 30d lock -t 1s l sh -c 'echo; exec sleep 1000'
	wait_until 30 test -s "$spawn_out"
	node_kill KILL 1
	kill -TERM "$spawned"
	wait_status 79
	assert_match "$(cat "$spawn_err")" 'l: no node answers'
}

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

@test "propose: once some records are in the log, a failure is 79" {
	fake_node :499 '-CLUSTERDOWN no leader'
	seq 600 >records
	run -79 raftctl -W 0.3 propose <records
	assert_match "$stderr" 'proposed 499'
}

# timeout(1) and ^C: what is under way ends, and nothing else begins.
@test "propose, load, del: a signal ends them between two parts, with a count" {
	asked() { [ "$(wc -l <asked)" -ge "$1" ]; }
	mkfifo records
	cluster 1
	exec 8<>records
	spawn raftctl propose <records
	seq 3 >&8
	there() { [ "$(raftctl tail | wc -l)" = 3 ]; }
	wait_until 30 there
	kill -TERM "$spawned"
	wait_status 143
	assert_match "$(cat "$spawn_err")" 'proposed 3'
	exec 8>&-
	node_kill KILL 1
	rm -r raft
	# The last part may be all of it.
	seq 2 >two
	fake_node '1000 :2'
	spawn raftctl propose <two
	wait_until 30 asked 1
	kill -TERM "$spawned"
	wait_status 143
	assert_match "$(cat "$spawn_err")" 'proposed 2'
	stop "${spawn_pids[@]}"
	rm -r raft asked
	{
		echo '{"raft_dump":1}'
		seq -f '{"key":"%g","value":"","ttl_ms":9000}' 9
		echo '{"keys":9}'
	} >dump
	fake_node :1 :0 +OK '1000 +OK' +OK
	spawn raftctl load <dump
	wait_until 30 asked 4
	kill -TERM "$spawned"
	wait_status 143
	assert_match "$(cat "$spawn_err")" 'loaded only 2 keys'
	asked 4
	run ! asked 5
	stop "${spawn_pids[@]}"
	rm -r raft
	fake_node '1000 :500' :500
	spawn raftctl del $(seq 1500)
	wait_until 30 asked 1
	kill -TERM "$spawned"
	wait_status 143
	assert_match "$(cat "$spawn_err")" '500 keys are deleted'
}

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

# [[n1, voter, n1], [n2, $1, n2]]
members() {
	printf '*2\r\n*3\r\n$2\r\nn1\r\n$5\r\nvoter\r\n$2\r\nn1\r\n'
	printf '*3\r\n$2\r\nn2\r\n$%d\r\n%s\r\n$2\r\nn2' ${#1} "$1"
}

@test "member: a refusal of what an earlier request has done is none" {
	local info
	info=$'cluster:0123456789abcdef0123456789abcdef\r\n'
	fake_node "$(members voter | sed 's/n2/n3/g')" \
	    "\$${#info}"$'\r\n'"$info" '' '-ERR it is a member already' \
	    "$(members learner)"
	run -0 raftctl -W 30 member add n2
	[ -e raft/n2/data/cluster ]
	stop "$spawned"
	rm -r raft
	# Somebody else adds the same node, and finds our directory.
	fake_node "$(members voter | sed 's/n2/n3/g')" \
	    "\$${#info}"$'\r\n'"$info" '-ERR it is a member already' \
	    "$(members learner)"
	run -0 raftctl -W 30 member add n2
	[ -e raft/n2/data/cluster ]
	stop "$spawned"
	rm -r raft
	fake_node +PONG '' '-ERR it is not a member' "$(members voter)"
	run -0 raftctl -W 30 member remove n3
	stop "$spawned"
	rm -r raft
	fake_node +PONG '-ERR it is not a member' "$(members voter)"
	run -65 raftctl -W 30 member remove n3
	assert_match "$stderr" 'it is not a member'
	stop "$spawned"
	rm -r raft
	fake_node +PONG '-ERR there would be 1 voters' "$(members voter)"
	run -65 raftctl -W 30 member remove n2
}

@test "member replace: once the new node votes, a failure is 79" {
	local all
	all="$(members learner | sed 's/n1/n3/g')"
	fake_node "$all" +OK '-CLUSTERDOWN no leader'
	run -79 raftctl -W 0.3 member replace n3 n2
	stop "$spawned"
	rm -r raft
	fake_node "$all" +OK '-ERR there would be 3 voters' "$all"
	run -79 raftctl -W 30 member replace n3 n2
	assert_match "$stderr" 'run the same command again'
}

@test "transfer: one that was not done in time may still happen, 79" {
	local info=$'\r\nleader:n1\r\nrole:leader\r\nserving:1\r\n'
	info=\$${#info}$'\r\n'$info
	fake_node "$info" "$info" :7 '-ERR leadership was not taken over in time'
	run -79 raftctl -W 1 transfer n2
}

@test "member: a refusal after a request without an answer is 79" {
	fake_node +PONG '' '-ERR there would be 3 voters' "$(members learner)"
	run -79 raftctl -W 30 member promote n2
}

@test "member, transfer: with -W 0 the answer is still waited for" {
	fake_node +PONG '200 +OK'
	run -0 raftctl -W 0 member remove n3
	stop "$spawned"
	rm -r raft
	cluster 3
	run -0 raftctl -W 0 transfer "$(other)"
}

@test "unlock: done once, and the second request gets the answer to the first" {
	fake_node $'*6\r\n$1\r\nl\r\n$10\r\nh:1:hold-2\r\n:7\r\n$0\r\n\r\n:9\r\n:0' '' :1
	run -0 raftctl -W 30 unlock l 7
	assert_eq "$(sed 1d asked | sort | uniq -c | wc -l)" 1
	assert_match "$(tail -n 1 asked)" '^REQ raftctl-[0-9a-f]{16} 1 UNLOCK l h:1:hold-2$'
}

# The command that ended with 79 is run again, and a node that has just begun is asked
# before it has said that it is there.
@test "member promote, demote, remove: waits for the node; again, it is done" {
	cluster 1
	raftctl member add n2
	spawn raftnode -C raft -i 2
	for _ in 1 2; do run -0 raftctl -W 30 member promote n2; done
	for _ in 1 2; do run -0 raftctl -W 30 member demote n2; done
	assert_match "$stderr" 'nothing to do: n2 is a learner'
	for _ in 1 2; do run -0 raftctl -W 30 member remove n2; done
	assert_match "$stderr" 'nothing to do: n2 is not a member'
}

@test "member replace: root begins it, and the owner ends it" {
	[ "$(id -u)" -eq 0 ] || skip 'not root'
	cluster 1
	chown 65534:65534 raft
	run -75 raftctl -W 2 member replace n1 n2
	assert_eq "$(stat -c '%u %a' raft/n2/replaces)" '65534 600'
}

@test "put: says after a second that there is no leader, but not with -q" {
	fake_node '-CLUSTERDOWN no leader'
	run -69 raftctl -W 4 put a 1
	assert_match "$stderr" 'CLUSTERDOWN no leader; trying again'
	run -69 raftctl -q -W 4 put a 1
	assert_eq "$stderr" 'raftctl: CLUSTERDOWN no leader'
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
@test "tail: without -f it does not wait for longer than -W" {
	fake_node $'*2\r\n:1\r\n:3' $'*2\r\n:1\r\n:3' $'400 *1\r\n:1' \
	    $'$5\r\nid:n1'
	run -69 timeout 60 raftctl -W 0.3 tail
	assert_match "$stderr" 'has record 1'
}

@test "member replace: an old voter replaces nobody" {
	cluster 3
	node_kill KILL 3
	run -65 raftctl -W 30 member replace n3 n2
	assert_match "$stderr" 'n2 is a voter already.* finish with: .* remove n3'
	run -65 raftctl -W 30 member replace n9 n2
	assert_eq "$(raftctl member | cut -f 2 | xargs)" 'voter voter voter'
}

# --- time ----------------------------------------------------------------------------

# The key ends between the change that is read and the question for its time.
@test "dump: a key that has ended is not kept for ever" {
	fake_node "$no_token" :1 $'*1\r\n:0' :2 "$(changes 3 '2 put k v')" '*-1' \
	    :3 "$(changes 4 '3 expire k')" $'$5\r\nid:n1'
	run -0 raftctl dump
	assert_eq "$output" $'{"raft_dump":1,"rev":3}\n{"keys":0}'
}

# changes NEXT 'REVISION WHAT KEY [VALUE]' ...: what RWATCH answers
changes() {
	local change rev what key value
	printf '*%d\r\n:%d' $# "$1"
	for change in "${@:2}"; do
		read -r rev what key value <<<"$change"
		printf '\r\n*4\r\n:%d\r\n$%d\r\n%s\r\n$%d\r\n%s\r\n' "$rev" \
		    ${#what} "$what" ${#key} "$key"
		if [ -n "$value" ]; then
			printf '$%d\r\n%s' ${#value} "$value"
		else
			printf '$-1'
		fi
	done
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

@test "raftctl: -q prints no hint at a terminal" {
	run -64 script -qec 'raftctl -C raft init n1 -n 1' log
	assert_match "$output" 'not read as an option'
	run -64 script -qec 'raftctl -q -C raft init n1 -n 1' log
	run -1 grep 'not read' log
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

ttl() { raftctl "$@" | sed -n 's/.*"ttl_ms":\([0-9]*\).*/\1/p'; }

under() { [ "$(ttl "$@")" -le 3599000 ]; }

@test "a TTL counts down while nothing is written, and when the leader changes" {
	local i
	cluster 3
	# From then on nothing is written by itself.
	wait_until 30 leveled
	raftctl put -t 1h a 1
	wait_until 30 agreed
	wait_until 30 under get -J a
	under dump
	for i in 1 2 3; do wait_until 30 under -i $i -c stale get -J a; done
	raftctl -W 30 transfer
	under get -J a
	raftctl put b 1
	under get -J a
}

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

@test "transfer: an older node that cannot ask the leader is believed" {
	local info=$'$11\r\nleader:n2\r\n' unknown='-ERR unknown command'
	fake_node "$info" "$unknown" '-CLUSTERDOWN there is no leader' \
	    "$info" "$unknown" :7
	run -0 raftctl -W 20 transfer n2
	assert_eq "$(grep -c REVISION asked)" 2
}

@test "member add: a full disk leaves no directory behind" {
	cluster 1
	DSUTILS_FAULT=write:1+:ENOSPC run -75 raftctl -W 30 member add n2
	[ ! -e raft/n2 ]
}

@test "member add: a sync that fails leaves no directory behind" {
	local i
	cluster 1
	for i in {1..20}; do
		DSUTILS_FAULT=sync:$i:EIO run raftctl -W 30 member add n2
		[ "$status" -eq 74 ] || break
		[ ! -e raft/n2 ]
	done
	assert_eq "$status" 0
	[ "$i" -gt 2 ]
}

@test "del: a refusal after a part that is done is 79" {
	fake_node '-NOSPACE full' :500 '-NOSPACE full'
	run -75 raftctl del {1..600}
	run -79 raftctl del {1..600}
	assert_match "$stderr" 'NOSPACE full.*500 keys are deleted'
}

@test "raftnode --last: output that is lost is 74, however it is buffered" {
	! sanitized || skip 'stdbuf is loaded before the sanitizer'
	raftctl init -n 1
	run -74 sh -c 'stdbuf -oL raftnode -C raft -i 1 --last >/dev/full'
}

@test "raftnode -a: says that it ignores all but the last" {
	raftctl init -n 1
	run -0 raftnode -C raft -i 1 --last -a tcp:127.0.0.1:1 -a tcp:127.0.0.1:2
	assert_match "$stderr" 'tcp:127.0.0.1:1 is ignored'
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

# Clients take all connections of node N, which has few.
crowd() {
	spawn_ready perl -MIO::Socket::UNIX -e '$| = 1; $SIG{PIPE} = "IGNORE";
	    for (my ($told, @all); ; select undef, undef, undef, $told ? 0.2 : 0) {
		my $s = IO::Socket::UNIX->new(Peer => $ARGV[0]) or die;
		print $s "PING\r\n";
		if (<$s> =~ /PONG/) { push @all, $s }
		elsif (!$told++) { print "ready\n" }
	    }' "raft/n$1/client"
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

@test "put: a node that has too many clients has done nothing, 69" {
	ulimit -n 200
	cluster 1
	crowd 1
	# So long that the node hangs up before all is written.
	run -69 raftctl -W 1 put a < <(head -c 1000000 /dev/zero)
	assert_match "$stderr" 'too many connections'
}

@test "raftctl: a node that has too many clients is not said to be silent" {
	ulimit -n 200
	free_ports 1
	echo secret >password
	cluster 1 -a "tcp:127.0.0.1:$port"
	crowd 1
	crowded() { raftctl -W 0 "$@" 2>&1 | grep -q 'BUSY too many conn'; }
	wait_until 20 crowded status
	wait_until 20 crowded -c stale get a
	export RAFT_DIR=tcp:127.0.0.1:$port
	wait_until 20 crowded status
	wait_until 20 crowded get a
	wait_until 20 crowded --password-file password get a
	wait_until 20 crowded snapshot
	wait_until 20 crowded -i 1 snapshot
	wait_until 20 crowded -W 0.1 transfer
}

@test "raftctl: nor is one on another machine, and it logs no refusal" {
	ulimit -n 200
	free_ports 2
	raftctl -q init n1=tcp:127.0.0.1:"$port" n2=tcp:127.0.0.1:$((port + 1))
	mkdir other
	mv raft/n2 other
	node_start 1
	crowd 1
	crowded() { raftctl -C other -W 0 get a 2>&1 | grep -q 'BUSY too many'; }
	wait_until 20 crowded
	run -1 grep peer_refused "${node_err[1]}"
}

@test "transfer: a node that cannot reach the leader is not the only one asked" {
	local list
	free_ports 2
	export PARTSIM_NET=$RAFT_DIR
	spawn_ready partsim up -s 42 -n 3
	raftctl init -n 3
	node_options=(--links -e 1s)
	node_start 1
	node_start 2 -a "tcp:127.0.0.1:$port"
	node_start 3 -a "tcp:127.0.0.1:$((port + 1))"
	list=tcp:127.0.0.1:$port,tcp:127.0.0.1:$((port + 1))
	wait_until 30 raftctl -q transfer n1
	partsim -q oneway n2 n1 connect mode refuse
	for _ in 1 2 3 4 5 6 7 8; do		# the first address is drawn
		run -0 raftctl -C "$list" -W 20 transfer n1
	done
}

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

@test "transfer: a leader is believed when it has confirmed a read" {
	local info=$'\r\nleader:n1\r\nrole:leader\r\nserving:1\r\n'
	info=\$${#info}$'\r\n'$info
	fake_node "$info" "$info" '' "$info" "$info" :7
	run -0 raftctl -W 20 transfer n1
	assert_eq "$(grep -c REVISION asked)" 2
}

# On slow links, the read before the request and the request use up -W.
# bats test_tags=slow
@test "transfer: the new leader gets time of its own to be confirmed" {
	local old=$'\r\nleader:n1\r\nrole:leader\r\nserving:1\r\n'
	old=\$${#old}$'\r\n'$old
	local new=${old/n1/n2}
	fake_node "$old" "$old" :7 '4000 ' "$old" "$old" :7 "$new" "$new" :7
	run -0 raftctl -W 4 transfer n2
}

@test "transfer: the new leader is known by its term, without a read" {
	local old=$'\r\nleader:n1\r\nterm:5\r\nrole:leader\r\nserving:1\r\n'
	old=\$${#old}$'\r\n'$old
	local new=${old/n1/n2}
	fake_node "$old" "$old" :7 +OK "${new/:5/:4}" "${new/:5/:4}" "${new/:5/:6}"
	run -0 raftctl -W 20 transfer n2
	assert_eq "$(grep -c REVISION asked) $(wc -l <asked)" '1 8'
}

@test "transfer: a leader that is slow to serve is not said to be none" {
	local info=$'\r\nleader:n1\r\nrole:leader\r\nserving:1\r\n'
	fake_node "\$${#info}"$'\r\n'"$info"	# also to a read
	run -69 raftctl -W 1 transfer n1
	assert_match "$stderr" 'n1 is said to be the leader, but did not serve a read'
}

@test "transfer: silent nodes are not said to have no leader" {
	raftctl init -n 1
	run -69 raftctl -W 0.1 transfer
	assert_match "$stderr" 'no node answers'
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

# --- the feeder of dsutils-recipes(7) ------------------------------------------------

# Create its queues and define feed(), with the lines of the page.
feeder() {
	eval "$(sed -n '/^.Ss One stream/,/^$ feed east/{ /feed east/d; s/^[$>] //p; }' \
	    "$REPO/man/dsutils-recipes.7")"
}

@test "recipes: the feeder fails when raftctl does" {
	feeder
	run -66 feed east
}

# bats test_tags=slow
@test "recipes: a feeder that is started again stores no record twice" {
	cluster 1
	feeder
	seq 100002 | raftctl -W 60 propose
	raftctl() { command raftctl "$@" -n 100002; }
	feed east
	feed east
	assert_eq "$(qdepth east)" 100002
}

# --- other examples of the manual, when something has failed ---------------------------

# The commands of a page, from the line that matches $2 to the one that matches $3.
typed() { sed -n "/$2/,/$3/{ s/^[\$>] //; s/\\\\(aq/'/g; /^\\./!p; }" "$REPO/man/$1"; }

@test "recipes: the counter fails when it has not counted" {
	eval "$(typed raftctl.1 '^$ increment()' '^> }')"
	run -66 increment
	cluster 1
	run -1 increment
	raftctl put count 7
	increment
	assert_eq "$(raftctl get count)" 8
}

@test "recipes: a key that does not exist leaves its file alone" {
	line=$(typed dsutils-recipes.7 '^$ raftctl .*watch app.greeting' ' &$' |
		sed 's/-W 30d watch/-W 30 watch -n 1/; s/ &$//')
	cluster 1
	raftctl put app/greeting hello
	eval "$line"
	assert_eq "$(cat greeting)" hello
	raftctl del app/greeting
	eval "$line"
	assert_eq "$(cat greeting)" hello
}

@test "recipes: a dump that fails leaves the backup alone" {
	line=$(typed dsutils-consensus.7 '^raftctl dump' '^.Ed')
	cluster 1
	raftctl put a b
	eval "$line"
	RAFT_DIR=none run -66 eval "$line"
	assert_eq "$(tail -qn 1 backup*)" '{"keys":1}'
}

@test "recipes: cron hears of a nightly job that hangs" {
	line=$(typed dsutils-recipes.7 '^0 3 ' '^.Ed' | sed 's/^0 3 [* ]*//; s/1h/0/')
	cluster 1
	raftctl lock --hold -t 1h nightly
	run -0 sh -c "$line"
	assert_eq "$output" 'status 75'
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

@test "recipes: the check of a cluster notices one dead node" {
	healthy() { raftctl status --check || return 1; }
	run -1 healthy
	cluster 5
	wait_until 30 healthy
	node_kill KILL 3
	wait_until 30 says '1 more may fail'
	run -1 healthy
}

@test "status --check: a cluster without a spare node gives 1, a dead one 69" {
	cluster 1
	wait_until 30 raftctl status
	run -1 raftctl status --check
	node_kill KILL 1
	run -69 raftctl status --check
}

# --- as process 1 of a container -----------------------------------------------------

# Start raftctl so; $first is its pid out here.
spawn_first() {
	local box=(unshare --map-current-user --pid --kill-child)
	"${box[@]}" true 2>/dev/null || skip 'name spaces are not permitted'
	spawn "${box[@]}" raftctl "$@"
	wait_until 30 pgrep -P "$spawned"
	first=$(pgrep -P "$spawned")
}

@test "raftctl: SIGTERM ends it as process 1, too" {
	cluster 1
	echo one | raftctl propose
	spawn_first tail -f
	wait_until 30 grep -q one "$spawn_out"
	kill "$first"
	wait_until 30 test ! -e "/proc/$first"
	wait "$spawned" || assert_eq $? 143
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
