#!/usr/bin/env bats
# raftctl(1): lock and elect as a person uses them, at a real pseudo-terminal.
# shellcheck disable=SC2016

# bats file_tags=long
bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/terminal
load ../support/raft

setup() { setup_raft; }

# bats test_tags=timed
@test "lock: less has the terminal; ^Z stops both, the lock is kept, fg goes on" {
	seq 100 >notes
	cluster 1
	terminal
	keys 'raftctl lock -t 4s l less notes\r'
	sees 'less notes'
	sees 'notes'
	keys '\032'
	sees 'Stopped'
	sees '% '
	# For longer than the lease lasts.
	run -75 raftctl -W 5 lock l true
	keys 'fg\r'
	sees ':'
	keys 'G'
	sees '100'
	keys 'q'
	sees '% '
	keys 'echo st$?\r'
	sees 'st0'
	run -0 raftctl -W 0 lock l true
}

@test "lock: kill -9 of the job ends what has left its process group, too" {
	cluster 1
	echo 'timeout 600 sh -c "echo \$\$ >pid; exec sleep 600"; :' >job
	terminal
	keys 'raftctl lock l sh job\r'
	wait_until 30 test -s pid
	keys '\032'
	sees 'Stopped'
	keys 'kill -9 %%1\r'
	wait_until 10 dead "$(cat pid)"
}

@test "lock: keys reach a command that has left the terminal's process group" {
	local program
	cluster 1
	qpush q m
	echo 'echo $$ >pid; exec sleep 600' >job
	terminal
	for program in 'raftctl lock l' 'raftctl watch k' 'qpop -x q' \
	    'partsim -C net run' 'lincheck record -o h read k -'; do
		keys "$program timeout 600 sh job\\r"
		wait_until 30 test -s pid
		if [[ $program = raftctl* ]]; then
			keys '\032'
			sees 'Stopped.*% '
			wait_until 30 grep -q ') T' "/proc/$(cat pid)/stat"
			keys 'fg\r'
			wait_until 30 grep -q ') S' "/proc/$(cat pid)/stat"
		fi
		keys '\003'
		sees '% '
		wait_until 10 dead "$(cat pid)"
		rm pid
	done
}

@test "lock: a hangup reaches the command when no shell is there to pass it on" {
	local program
	cluster 1
	echo 'echo $$ >pid; exec sleep 600' >job
	for program in 'raftctl lock -t 1h l' 'partsim -C net run' \
	    'lincheck record -o h read k -'; do
		terminal "$program sh job"
		wait_until 30 test -s pid
		kill -KILL "$terminal_pid"
		wait_until 10 dead "$(cat pid)"
		rm pid keyboard
	done
	run -0 raftctl -W 30 lock l true
}

@test "lock: a process whose first thread has ended is ended, too" {
	cluster 1
	${CC:-cc} -pthread -o headless -x c - <<-'EOF'
		#include <pthread.h>
		#include <unistd.h>
		static void *rest(void *arg) { pause(); return arg; }
		int main(void) {
			pthread_t t;
			alarm(60);
			pthread_create(&t, NULL, rest, NULL);
			pthread_exit(NULL);
		}
	EOF
	run -0 raftctl lock l sh -c './headless >/dev/null &
	    until grep -q ") Z" /proc/$!/stat; do sleep $poll; done'
}

@test "lock: a command that stops by itself gives the prompt back" {
	cluster 1
	terminal
	keys "raftctl lock l sh -c 'echo up; kill -STOP \$\$; echo go''ne on'\r"
	sees 'Stopped'
	keys 'fg\r'
	sees 'gone on'
	sees '% '
}

@test "lock: ^Z stops nothing where no shell could continue it" {
	seq 100 >notes
	cluster 1
	terminal 'raftctl lock l less notes'
	sees 'notes'
	keys '\032'
	sees ':'		# it draws the screen again
	keys G
	sees '100'
	keys q
	wait_status 0
}

@test "lock: ^C ends the command, and the loop of a script around it" {
	cluster 1
	cat >often <<-'EOF'
	for i in 1 2 3; do
		raftctl lock l sh -c 'echo up; exec sleep 600'
	done
	echo after
	EOF
	terminal
	keys 'bash often\r'
	sees 'up'
	keys '\003'
	sees '% '
	keys 'echo st$?\r'
	sees 'st130'
	run -1 grep after "$screen"
	run -0 raftctl -W 0 lock l true
}

@test "lock: a command that survives ^C keeps the lock" {
	cluster 1
	terminal
	keys "raftctl lock l sh -c 'trap \"\" INT; echo up; read a; echo got \$a'\r"
	sees 'up.*up'
	keys '\003'
	sees '\^C'
	run -75 raftctl -W 0 lock l true
	keys 'x\r'
	sees 'got x'
}

@test "lock: a password is read from the terminal, without an echo" {
	cluster 1
	terminal
	keys 'seq 3 | raftctl lock l bash -c '\''read -rsp "password""? " p </dev/tty
echo ${#p}'\'' | cat\r'
	sees 'password\? '
	keys 'secret\r'
	sees '6'
	sees '% '
	run -1 grep -q secret "$screen"
}

@test "lock: a pager behind it has the terminal, too" {
	cluster 1
	terminal
	keys 'raftctl lock l seq 100 | less\r'
	sees '23'
	sees ':'
	keys 'G'
	sees '100'
	keys 'q'
	sees '% '
}

# bats test_tags=timed
@test "lock: one that was begun in the background stops and goes on, too" {
	cluster 1
	terminal
	keys "raftctl lock -t 4s l sh -c 'echo \$\$ >pid; until [ -e go ]; do sleep $poll; done' &\r"
	wait_until 30 test -s pid
	keys 'fg\r'
	sees 'fg.*raftctl'
	keys '\032'
	sees 'Stopped'
	wait_until 10 grep -q '^State:.T' "/proc/$(cat pid)/status"
	run -75 raftctl -W 5 lock l true
	touch go
	keys 'fg; echo st$?\r'
	sees 'st0'
}

@test "lock, watch: a command in the background that wants the terminal is reported" {
	cluster 1
	terminal
	keys "raftctl lock l sh -c 'read a' &\r"
	sees 'raftctl: sh: stopped, because it wants the terminal'
	keys 'kill $!; wait $!; echo st$?\r'
	sees 'st143'
	run -1 raftctl lock
	keys "raftctl watch k sh -c 'read a </dev/tty' &\r"
	sees 'raftctl: sh: stopped, because it wants the terminal'
	keys 'kill -HUP $!; kill $!; wait $!; echo st$?\r'
	sees 'st143'
}

@test "elect: the command has the terminal" {
	cluster 1
	terminal
	keys "raftctl elect e sh -c 'echo up; read a; echo got \$a'\r"
	sees 'up.*up'
	keys 'x\r'
	sees 'got x'
}

@test "lock: nohup holds while it waits in line, too" {
	cluster 1
	spawn raftctl lock l sh -c 'echo held; until [ -e go ]; do sleep $poll; done'
	wait_until 30 grep -qx held "$spawn_out"
	spawn nohup raftctl -W 60 lock l echo ran
	queued() { raftctl lock | grep -q '	1$'; }
	wait_until 30 queued
	kill -HUP "$spawned"
	touch go
	wait_status 0
	grep -qx ran "$spawn_out"
}

# bats test_tags=timed
@test "lock: renewed over TCP, with a password, while raftctl is stopped" {
	free_ports 1
	echo 'open sesame' >password
	export RAFT_PASSWORD_FILE=password
	cluster 1 -a "tcp:127.0.0.1:$port" --password-file password
	spawn raftctl -C "tcp:127.0.0.1:$port" lock -t 4s l sh -c 'echo held
	    until [ -e go ]; do sleep $poll; done; echo "done"'
	wait_until 30 grep -qx held "$spawn_out"
	kill -STOP "$spawned"
	run -75 raftctl -W 5 lock l true
	kill -CONT "$spawned"
	touch go
	wait_status 0
	grep -qx 'done' "$spawn_out"
}

# Each answer takes longer than the guardian waits before it asks again.
# bats test_tags=timed
@test "lock: kept on a slow cluster" {
	cluster 1
	export PARTSIM_NET=net
	spawn_ready partsim up -n 2
	mkdir -p far/n1
	partsim -q link n1 n2 listen "unix:$PWD/far/n1/client" \
	    to "unix:$RAFT_DIR/n1/client"
	run -0 raftctl -C far lock -t 6s l sh -c 'partsim delay n1 n2 350ms
	    s=5; sleep $s; partsim clear'
	assert_match "$output" 'rtt=700ms'
}

# The guardian begins at the node that gave the lock: the only one that was there.
# bats test_tags=timed
@test "lock: kept when a node takes the renewal and never answers" {
	cluster 1
	mkdir -p two/n1 two/n2
	ln -s "$RAFT_DIR/n1/client" two/n1/client
	spawn_ready perl -MIO::Socket::UNIX -e '
	    my $l = IO::Socket::UNIX->new(Local => "silent", Listen => 9) or die;
	    $| = 1; print "ready\n"; my $c = $l->accept; print scalar <$c>; sleep'
	run -0 raftctl -C two lock -t 6s l sh -c 'mv two/n1/client two/n2
	    ln -s "$PWD/silent" two/n1/client; s=5; sleep $s; rm two/n1/client'
	assert_match "$(cat "$spawn_out")" '\*3'
}

# As on a busy machine with many processes.
@test "lock: what is left behind is ended in time when /proc is slow" {
	cluster 1
	run -0 strace -f -o /dev/null -P /proc -e inject=openat:delay_enter=200000 \
	    raftctl lock l sh -c 'trap "" TERM; tail -f /dev/null >log 2>&1 & echo $!'
	dead "$output"
}

# The command ends before the first renewal, so the lease is nearly over when
# its child gets SIGKILL.  A busy machine may really lose the lock: try again.
# bats test_tags=slow
@test "lock: is not lost because what is left behind ignores SIGTERM" {
	cluster 1
	kept() {
		raftctl lock -t 1200ms l sh -c 'trap "" TERM
		    tail -f /dev/null >log 2>&1 & exit 3'
		[ $? -eq 3 ]
	}
	wait_until 20 kept
}

# bats test_tags=timed
@test "lock: says after a second who has the lock, but not with -q" {
	cluster 1
	spawn raftctl lock l sleep 600
	wait_until 30 raftctl lock
	run -75 raftctl -W 3 lock l true
	assert_match "$stderr" "^raftctl: l: held by $HOSTNAME:$spawned; waiting"
	assert_eq "$(grep -c waiting <<<"$stderr")" 1
	run -75 raftctl -q -W 2 lock l true
	assert_eq "$stderr" ''
	spawn raftctl elect -m 'host
	1' e sleep 600
	wait_until 30 raftctl elect e
	run -75 raftctl -W 3 elect e true
	assert_match "$stderr" 'e: held by host.n.t1; waiting'
}

# --- without a command ---------------------------------------------------------------------

@test "lock: a command that cannot be started leaves no lock behind" {
	cluster 1
	# With so few descriptors, the leak checker would hang.
	ASAN_OPTIONS+=:detect_leaks=0
	run -71 sh -c 'ulimit -n 6; exec raftctl lock -t 1h l true'
	assert_match "$stderr" 'true: Too many open files'
	run -1 raftctl lock
}

# Its whole process group got it instead, raftctl too, which sent it again.
@test "lock: a signal for a command that cannot be started is for nobody" {
	cluster 1
	run -127 setsid -w perl -MPOSIX -e '
	    my $pid;
	    $SIG{USR1} = sub { kill KILL => $pid };
	    unless ($pid = fork) {
		sigprocmask(SIG_BLOCK, POSIX::SigSet->new(SIGUSR1));
		kill USR1 => $$;
		exec @ARGV;
	    }
	    waitpid $pid, 0;
	    exit($? & 127 ? 99 : $? >> 8)' raftctl lock l /no/such/command
}

# bats test_tags=timed
@test "lock: ends with the lease, even when the guardian is stopped" {
	cluster 1
	spawn raftctl lock -t 1s l sleep 1000
	guardian() { pgrep -P "$spawned" lock-guardian >guardian; }
	wait_until 30 guardian
	kill -STOP "$(cat guardian)"
	wait_status 79
	assert_match "$(cat "$spawn_err")" 'lost while the command ran'
}

@test "lock --hold: held until unlock, for steps that are not one command" {
	cluster 1
	token=$(raftctl lock --hold -t 5m l)
	run -75 raftctl -W 0 lock l true
	run -0 raftctl put -F "l:$token" k 1
	run -1 raftctl unlock l $((token + 1))
	assert_match "$stderr" 'not held with token'
	run -75 raftctl -W 0 lock l true
	run -0 raftctl unlock l "$token"
	run -1 raftctl unlock l "$token"
	run -0 raftctl -W 0 lock l true
	run -75 raftctl -W 0 lock l raftctl lock --hold -t 1m l
	run -64 raftctl lock --hold l
	run -64 raftctl lock --hold -t 1m l true
	run -64 raftctl unlock l
	run -64 raftctl unlock l x
}

# The name or the command was in a variable, and that is empty.
@test "lock, elect: with options of a command, and no command, 64" {
	cluster 1
	run -0 raftctl elect -m me e sh -c '
	    raftctl elect -m me e; echo $?
	    raftctl elect -t 5s e; echo $?
	    raftctl lock -t 5s; echo $?
	    raftctl lock -E 9; echo $?'
	assert_eq "$(xargs <<<"$output")" '64 64 64 64'
}

# bats test_tags=timed
@test "lock --hold: ends by itself; a token that is not printed holds nothing" {
	cluster 1
	run -0 raftctl lock --hold -t 500ms l
	run -0 raftctl -W 30 lock l true
	run -74 sh -c 'raftctl lock --hold -t 1h l >/dev/full'
	run -0 raftctl -W 0 lock l true
}

# bats test_tags=timed
@test "lock --hold: a token that is printed after its time holds nothing, 79" {
	cluster 1
	mkfifo pipe
	exec 8<>pipe
	dd if=/dev/zero of=pipe bs=4096 oflag=nonblock 2>/dev/null || :	# full
	spawn sh -c 'exec raftctl lock --hold -t 500ms l >pipe'
	# A look at the lock could miss it; with the lock, signals are blocked.
	had_it() { grep -zq '^Name:.raftctl.*SigBlk:.0*[1-9a-f]' "/proc/$spawned/status"; }
	ended() { ! raftctl lock >locks; }
	wait_until 30 had_it
	wait_until 30 ended
	head -c 4096 <&8 >/dev/null
	wait_status 79
	assert_match "$(cat "$spawn_err")" 'lost before the token'
}

@test "unlock: refused while the command of the lock runs, 75" {
	cluster 1
	run -0 raftctl lock l sh -c 'raftctl unlock l $RAFT_LOCK_TOKEN; echo $?
	    raftctl -q -W 0 lock l true; echo $?'
	assert_eq "$output" $'75\n75'
	assert_match "$stderr" 'l: a command runs under this lock'
}

# Clients of the first release have no mark for what runs, nor --hold.
@test "unlock: refused under a command of the first release, 75" {
	cluster 1
	printf 'LOCK l host:1:0123456789abcdef 60000\r\nQUIT\r\n' | talk 1
	run -75 raftctl unlock l 1
	# One that was taken in the words of the protocol has no command.
	printf 'LOCK other me 60000\r\nQUIT\r\n' | talk 1
	run -0 raftctl unlock other 2
	run -0 raftctl lock
}

# --- watch with a command ------------------------------------------------------------------

@test "watch: runs a command at the start and after each change" {
	cluster 1
	spawn raftctl watch -n 4 conf sh -c 'echo "$RAFT_REV:$(cat)" >>log'
	wait_until 30 grep -qsx 0: log
	raftctl put conf/other x
	raftctl put conf 'two
	lines'
	wait_until 30 grep -qs lines log
	raftctl del conf
	wait_until 30 eval '[ "$(grep -cx 0: log)" = 2 ]'
	raftctl put conf three
	wait_status 0
	assert_file log '0:
2:two
	lines
0:
4:three'
}

@test "watch: only the newest value, when many came during a run" {
	cluster 1
	raftctl put k first
	spawn raftctl watch -n 2 k sh -c 'cat >>log; echo >>log
	    until [ -e go ]; do sleep $poll; done'
	wait_until 30 test -s log
	for i in 1 2 3 4 5; do raftctl put k "$i"; done
	touch go
	wait_status 0
	assert_file log $'first\n5'
}

@test "watch: -- may come before the command" {
	cluster 1
	raftctl put conf one
	run -0 raftctl watch -n 1 conf -- cat
	assert_eq "$output" one
}

@test "watch: changes that are no longer kept do no harm to a command" {
	cluster 1
	raftctl put k first
	spawn raftctl watch -n 2 k sh -c 'cat >>log; echo >>log
	    until [ -e go ]; do sleep $poll; done'
	wait_until 30 test -s log
	perl -e 'print "SET k v\r\n" x 100100' | talk 1 >/dev/null
	touch go
	wait_status 0
	assert_file log $'first\nv'
}

# The cluster is made again, and counts from 1: its revisions are below the old ones.
@test "watch, tail: a cluster that was made again is another one" {
	cluster 1
	for i in 1 2 3; do raftctl put conf $i; done
	seq 3 | raftctl propose
	spawn raftctl -W 1h watch conf cat
	local i seen=$spawn_out all tail err
	spawn raftctl -W 1h tail -f
	tail=$spawned
	spawn raftctl -W 1h watch
	all=$spawned err=$spawn_err
	waiting() { [ "$(info 1 waiting)" = 3 ]; }
	wait_until 30 waiting
	node_kill KILL 1
	rm -r raft
	raftctl init -n 1
	node_start 1
	wait_status 1 "$all"
	assert_match "$(cat "$err")" 'compacted: these nodes are another cluster now'
	wait_status 1 "$tail"
	raftctl put conf new
	wait_until 30 grep -q new "$seen"
	raftctl put conf newer
	wait_until 30 grep -q newer "$seen"
}

@test "watch: a command that fails is reported, not repeated" {
	cluster 1
	run -1 raftctl watch -n 1 k false
	assert_eq "$stderr" 'raftctl: false: exit status 1 at revision 0'
	spawn raftctl watch k sh -c 'cat >>log; echo >>log; exit 3'
	wait_until 30 grep -q 'exit status 3 at revision 0' "$spawn_err"
	raftctl put k v
	wait_until 30 grep -q 'exit status 3 at revision 1' "$spawn_err"
	assert_file log $'\nv'
	kill -TERM "$spawned"
	wait_status 143
	run -7 raftctl watch -n 1 k sh -c 'exit 7'
	run -127 raftctl watch k /no/such/command
	run -126 raftctl watch k /
	run -64 raftctl watch -J k true
}

@test "watch: the command can ask for a password; ^Z and ^C are for both" {
	cluster 1
	terminal
	keys "raftctl watch -n 1 k sh -c 'echo Pass''word:; read x </dev/tty; echo =\$x'\r"
	sees 'Password:'
	keys '\032'
	sees 'Stopped'
	keys 'fg\r'
	sees 'fg'
	keys 'secret\r'
	sees '=secret'
	sees '% '
	keys "raftctl watch k sh -c 'echo u''p; exec sleep 1000'\r"
	sees 'up'
	keys '\003'
	sees '% '
	keys 'echo st$?\r'
	sees 'st130'
}

# less(1) and vi(1) restore the screen first; a prompt before that would vanish.
# bats test_tags=timed
@test "watch: after ^Z the prompt comes only when the command has stopped" {
	cluster 1
	cat >tidy <<-'EOF'
	$| = 1;
	$SIG{TSTP} = sub { $key = 1 };
	print "up\n";
	select undef, undef, undef, 0.02 until $key;
	print "tidying\n";
	select undef, undef, undef, 0.02 until -e "go";
	open my $stat, "<", "/proc/" . getppid . "/stat" or die;
	print <$stat> =~ /\) T/ ? "too late\n" : "in time\n";
	kill STOP => $$;
	print "gone on\n";
	EOF
	terminal
	keys 'raftctl watch -n 1 k perl tidy\r'
	sees 'up'
	keys '\032'
	sees 'tidying'
	touch go
	sees 'in time'
	sees 'Stopped'
	keys 'fg\r'
	sees 'gone on'
	sees '% '
}

@test "watch: a signal lets the command end, the next one reaches it" {
	cluster 1
	spawn raftctl watch k sh -c 'echo up; until [ -e go ]; do sleep $poll; done
	    echo "done"'
	wait_until 30 grep -qx up "$spawn_out"
	kill -TERM "$spawned"
	nap
	alive "$spawned"
	touch go
	wait_status 143
	grep -qx 'done' "$spawn_out"
	rm go
	spawn raftctl watch k sh -c 'trap "echo told; exit" TERM
	    echo up; while :; do sleep $poll; done'
	wait_until 30 grep -qx up "$spawn_out"
	wait_until 30 eval 'kill -TERM "$spawned"; dead "$spawned"'
	wait_status 143
	grep -qx told "$spawn_out"
}

@test "lock: says at a terminal or with -v that it has ended a daemon" {
	cluster 1
	run -0 raftctl -W 30 -v lock l true
	[[ $stderr != *--hold* ]]
	run -0 raftctl -W 30 lock l setsid -f sleep 600
	[[ $stderr != *--hold* ]]
	run -0 raftctl -W 30 -v lock l setsid -f sleep 600
	assert_match "$stderr" 'l: ended the processes .* --hold'
	terminal
	keys 'raftctl -W 30 lock l setsid -f sleep 600\r'
	sees 'use lock --hold'
}
