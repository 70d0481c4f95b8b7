#!/usr/bin/env bats
# shellcheck disable=SC2154,SC2034	# bats sets status, output, stderr
# What must not happen on a healthy link, nor once a fault has ended: lost bytes, a
# false end of file, waiting for ever.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/partsim

# bats test_tags=timed
@test "partsim: a reader that stops now and then gets every byte in order" {
	up 2
	spawn_ready "$peer" drain net/n2/raft
	local reader=$spawned
	spawn "$peer" source net/n1/to/n2 268435456
	for _ in 1 2 3 4 5; do
		wait_until 10 eval 'partsim -q assert carried n1 n2 1'
		kill -STOP "$reader"
		# What the sockets cannot hold goes into the net's own buffer.
		wait_until 10 eval '[[ $(partsim status) =~ buffered=[1-9][0-9]{6} ]]'
		kill -CONT "$reader"
	done
	wait_status 0 "$reader"
	run -0 cat "$BATS_TEST_TMPDIR/spawn.1.out"
	assert_match "$output" '268435456 bytes'
}

@test "partsim: a reset behind many bytes is no end of the data" {
	up 2
	partsim -q link n1 n2 listen tcp:127.0.0.1:$((port + 1)) \
	    to tcp:127.0.0.1:$port
	run -0 timeout 60 perl -MSocket -MErrno=ECONNRESET -e '
	    sub at { sockaddr_in($_[0], INADDR_LOOPBACK) }
	    socket(my $l, AF_INET, SOCK_STREAM, 0); setsockopt($l, SOL_SOCKET,
		SO_REUSEADDR, 1); bind($l, at($ARGV[0])) && listen($l, 5) or die;
	    socket(my $a, AF_INET, SOCK_STREAM, 0);
	    connect($a, at($ARGV[0] + 1)) && accept(my $b, $l) or die $!;
	    for (1 .. 50) {
		syswrite($a, "x" x 20000) == 20000 or die;
		for (my $n = 0; $n < 20000;) {
		    $n += sysread($b, my $got, 20000) || die "lost";
		}
	    }
	    setsockopt($a, SOL_SOCKET, SO_LINGER, pack("ii", 1, 0));
	    close($a);
	    defined sysread($b, my $got, 1) and die "an end of file";
	    print $! == ECONNRESET ? "reset" : $!' "$port"
	assert_eq "$output" reset
}

@test "partsim: a reset in answer to many bytes is no end of the data" {
	up 2
	partsim -q link n1 n2 listen tcp:127.0.0.1:$((port + 1)) \
	    to tcp:127.0.0.1:$port
	NET=$net PORT=$port perls <<-'EOF'
		my $l = tl($ENV{PORT}, 5); my $c = tc($ENV{PORT} + 1);
		my $s = a($l); my $other = tc($ENV{PORT});
		all($s, "y" x 20000);
		read($c, my $got, 20000) == 20000 or die "lost";
		kill STOP => $ENV{NET};
		1 until `cat /proc/$ENV{NET}/stat` =~ /\) T /;
		$_->blocking(0) for $c, $s;
		# Pieces that are apart in memory take the kernel several sends.
		syswrite($_, "y" x 500) for ($s, $other) x 60;
		# The client's kernel gives up the rest when the pieces come.
		while (my $n = syswrite($c, "x" x 65536)) { $left += $n }
		close $c;
		kill CONT => $ENV{NET};
		$s->blocking(1);
		$left -= $n while $n = sysread($s, $got, 1 << 18);
		print defined $n && $left > 0 ? "an end of file" : "no false end";
	EOF
	assert_eq "$output" 'no false end'
}

@test "partsim: a server that resets a call at once has answered it" {
	up 2
	partsim -q link n1 n2 listen tcp:127.0.0.1:$((port + 1)) \
	    to tcp:127.0.0.1:$port
	NET=$net PORT=$port perls <<-'EOF'
		my $l = tl($ENV{PORT}, 0);
		# The net's call waits until the backlog has room.
		my $first = tc($ENV{PORT}); my $c = tc($ENV{PORT} + 1);
		verb("wait conns n1 n2 1 within 30s");
		kill STOP => $ENV{NET};
		1 until `cat /proc/$ENV{NET}/stat` =~ /\) T /;
		a($l); my $s = a($l);
		all($s, "busy");
		setsockopt($s, SOL_SOCKET, SO_LINGER, pack("ii", 1, 0));
		close $s;
		kill CONT => $ENV{NET};
		print end($c), $!{ECONNRESET} ? ", reset" : ", end";
	EOF
	assert_eq "$output" 'busy, reset'
	assert_eq "$(partsim log | count 'does not answer')" 0
}

@test "partsim: a held caller that only listens gets no empty answer" {
	up 2
	partsim -q link n1 n2 listen tcp:127.0.0.1:$port to unix:net/n2/raft
	partsim -q cut n1 n2
	PORT=$port perls <<-'EOF'
		my $l = l("net/n2/raft", 5);
		my @c = map tc($ENV{PORT}), 1 .. 3;
		shutdown($_, SHUT_WR) for @c;
		1 until `partsim status n1 n2` =~ /deferred=3/;
		# Two of them give up after all, one just before healing.
		close shift @c;
		verb("wait conns n1 n2 2 within 30s");
		close shift @c;
		verb("heal");
		all(a($l), "answer");
		print end($c[0]);
	EOF
	assert_eq "$output" answer
}

@test "partsim: a held caller that is recognised late can still give up" {
	up 2
	partsim -q node n2 listen tcp:127.0.0.1:$port to unix:net/n2/raft
	partsim -q cut '?,n1' n2
	PORT=$port perls <<-'EOF'
		my $c = tc($ENV{PORT});
		verb("wait conns '?' n2 1 within 30s");
		shutdown($c, SHUT_WR);
		# The net reads the end of the stream no later than this line.
		verb("assert conns '?' n2 1");
		verb("node n1 pid $$");
		verb("assert conns n1 n2 1");
		close $c;
		verb("wait conns n1 n2 0 within 20s");
		print "gone";
	EOF
	assert_eq "$output" gone
}

@test "partsim: a caller that waits for a descriptor gets no empty answer" {
	spawn_ready sh -c 'ulimit -n 60; exec partsim up -s 42 -n 2'
	partsim -q link n1 n2 listen tcp:127.0.0.1:$port to unix:net/n2/raft
	PORT=$port perls <<-'EOF'
		my $l = l("net/n2/raft", 99);
		my @c = map tc($ENV{PORT}), 1 .. 40;
		1 until `partsim log` =~ /callers of n2 wait/;
		verb("cut n1 n2 mode refuse");
		print scalar grep defined sysread($_, my $got, 1), @c;
	EOF
	assert_eq "$output" 0 'ends of file'
}

@test "partsim: an urgent byte behind many bytes arrives" {
	up 2
	partsim -q link n1 n2 listen tcp:127.0.0.1:$((port + 1)) \
	    to tcp:127.0.0.1:$port
	run -0 timeout 60 perl -MSocket -e '
	    sub at { sockaddr_in($_[0], INADDR_LOOPBACK) }
	    socket(my $l, AF_INET, SOCK_STREAM, 0); setsockopt($l, SOL_SOCKET,
		SO_REUSEADDR, 1); bind($l, at($ARGV[0])) && listen($l, 5) or die;
	    socket(my $a, AF_INET, SOCK_STREAM, 0);
	    connect($a, at($ARGV[0] + 1)) && accept(my $b, $l) or die $!;
	    for (1 .. 20) {
		syswrite($a, "x" x 20000) == 20000 or die;
		send($a, "!", MSG_OOB) == 1 or die;
		for (my $n = 0; $n < 20001;) {
		    $n += sysread($b, my $got, 20001 - $n) || die "lost";
		}
	    }
	    print "all"' "$port"
	assert_eq "$output" all
}

@test "partsim: many connections of every kind, and every byte of them" {
	TIME=4 SEED=$RANDOM run -0 "$REPO/tests/torture/partsim.sh"
	assert_match "$output" 'connections, .* nothing lost'
}

@test "partsim: what a client sent before it closed arrives, whatever the server says" {
	up
	perls <<-'EOF'
		my $l = l("net/n2/raft", 9);
		for (1..50) {
			my $c = c("net/n1/to/n2");
			if (!fork) { all($c, "x" x 150000); exit }
			close $c;
			my $s = a($l);
			syswrite($s, "220 hello\n");
			$n++ if length(end($s)) == 150000;
		}
		print $n;
	EOF
	assert_eq "$output" 50 'whole uploads'
}

@test "partsim: short connections to a busy server all arrive" {
	up
	perls <<-'EOF'
		my $l = l("net/n2/raft", 1);
		for (1..20) { my $c = c("net/n1/to/n2"); all($c, "$_\n") }
		# Nobody is left who could wait for an answer.
		$sum += end(a($l)) for 1..20;
		print $sum;
	EOF
	assert_eq "$output" 210 'sum of what arrived'
}

@test "partsim: bytes around a passed descriptor and an urgent byte arrive" {
	up
	local i
	want=$(for i in 1 2 3 4 5 6 7 8 9; do echo "b: one two"; done)
	for kind in unix tcp; do
		conversation $kind '' "$(for i in 1 2 3 4 5 6 7 8 9; do
			[ $kind = tcp ] || echo 'pass a one'
			[ $kind = unix ] || echo 'urgent a one'
			printf 'send a  two\nrecv b\n'
		done)" "$want"
	done
}

@test "partsim: a sender with the smallest buffer is never kept waiting" {
	up
	perls <<-'EOF'
		my $l = l("net/n2/raft", 9);
		for my $size (1, 100, 1000, 3000) {
			socket(my $c, AF_UNIX, SOCK_STREAM, 0);
			setsockopt($c, SOL_SOCKET, SO_SNDBUF, 1);
			connect($c, sockaddr_un("net/n1/to/n2")) or die $!;
			my $s = a($l);
			for (1..20) {
				# Writable means: three quarters of the buffer are free.
				my $w = "";
				vec($w, fileno($c), 1) = 1;
				select(undef, $w, undef, 30) or die "size $size";
				all($c, "x" x $size);
				for (my $n = 0; $n < $size;) {
					$n += sysread($s, my $b, $size) }
			}
		}
		print "done";
	EOF
	assert_eq "$output" 'done'
}

@test "partsim: no memory for a moment delays, and loses nothing" {
	sanitized && skip 'a library that is loaded first'
	cat >fail.c <<-'EOF'
		#define _GNU_SOURCE
		#include <dlfcn.h>
		#include <errno.h>
		#include <stdlib.h>
		#include <sys/socket.h>
		/* Each third call fails while there is a file "fail". */
		#include <unistd.h>
		static int fails(void) { static int n; return n++ % 3 == 0 && access("fail", F_OK) == 0; }
		int accept4(int s, struct sockaddr *a, socklen_t *l, int f) {
			int (*real)(int, struct sockaddr *, socklen_t *, int) = dlsym(RTLD_NEXT, "accept4");
			if (fails()) { errno = ENOMEM; return -1; }
			return real(s, a, l, f);
		}
		ssize_t send(int s, const void *b, size_t n, int f) {
			ssize_t (*real)(int, const void *, size_t, int) = dlsym(RTLD_NEXT, "send");
			if (fails()) { errno = ENOBUFS; return -1; }
			return real(s, b, n, f);
		}
		int inotify_init1(int f) { errno = EMFILE; return f - f - 1; }
		void *calloc(size_t n, size_t m) {
			static void *(*real)(size_t, size_t);
			static char early[4096];	/* dlsym calls it */
			static int asks;
			if (!real) {
				if (asks) return early;
				asks = 1;
				real = dlsym(RTLD_NEXT, "calloc");
			}
			if (n == 1 && fails()) { errno = ENOMEM; return NULL; }
			return real(n, m);
		}
	EOF
	${CC:-cc} -shared -fPIC -o fail.so fail.c -ldl
	LD_PRELOAD=$PWD/fail.so spawn_ready partsim up -n 2
	: >fail
	perls <<-'EOF'
		my $l = l("net/n2/raft", 9);
		for (1..60) {
			my $c = c("net/n1/to/n2");
			if (!fork) { all($c, "x" x 300000); exit }
			close $c;
			my $s = a($l);
			$n++ if length(end($s)) == 300000;
		}
		print $n;
	EOF
	assert_eq "$output" 60 'whole uploads'
	rm fail
	# Without inotify, sockets are looked for now and then.
	spawn_ready "$peer" echo net/n2/api
	wait_until 5 test -S net/n1/to/n2.api
}

@test "partsim: without memory an answer is refused, and lacks no line" {
	sanitized && skip 'a library that is loaded first'
	cat >fail.c <<-'EOF'
		#define _GNU_SOURCE
		#include <dlfcn.h>
		#include <errno.h>
		#include <stdlib.h>
		#include <unistd.h>
		/* Each third call for a line's worth fails while there is a file "fail". */
		void *realloc(void *p, size_t n) {
			static void *(*real)(void *, size_t);
			static int calls;
			if (!real) real = dlsym(RTLD_NEXT, "realloc");
			if (n >= 128 && n < 4096 && access("fail", F_OK) == 0 && calls++ % 3 == 0) {
				errno = ENOMEM;
				return NULL;
			}
			return real(p, n);
		}
	EOF
	${CC:-cc} -shared -fPIC -o fail.so fail.c -ldl
	LD_PRELOAD=$PWD/fail.so spawn_ready partsim up -n 3
	local verb all whole=0
	for verb in status 'status json' log 'log json'; do
		# shellcheck disable=SC2086	# several words
		all=$(partsim $verb | wc -l)
		: >fail
		for _ in 1 2 3 4 5 6 7 8 9; do
			# shellcheck disable=SC2086	# several words
			run partsim $verb
			[ "$status" -ne 0 ] || assert_eq "${#lines[@]}" "$all" "$verb"
			[ "$status" -eq 0 ] || whole=$((whole + 1))
		done
		rm fail
	done
	[ $whole -gt 0 ]
}

@test "partsim: nobody reads the log, and the net goes on" {
	mkfifo log
	exec 7<>log		# which nobody reads
	up 3 -l "$PWD/log"
	perls <<-'EOF'
		my $k = c("net/control");
		for (1..1500) { syswrite($k, "cut n1 n3\nheal\n"); <$k>; <$k> }
		my $l = l("net/n2/raft", 9);
		my $c = c("net/n1/to/n2");
		syswrite($c, "on\n");
		print scalar readline(a($l));
	EOF
	assert_eq "$output" on
	# What is missing in the log is no success.
	partsim -q quit
	wait_status 74
	grep -q 'log: not all of it could be written' "$spawn_err"
}

@test "partsim: calls that wait behind a cut arrive, however often it is set" {
	up
	perls <<-'EOF'
		my $l = l("net/n2/raft", 9);
		sub say { system("partsim", "-q", split / /, $_[0]) == 0 or die $_[0] }
		say("cut n1 n2");
		for (1..3) { $c[$_] = c("net/n1/to/n2"); syswrite($c[$_], "$_\n") }
		say("cut n1 n2 count 1");
		say("oneway n1 n2 connect");
		say("oneway n1 n2 connect count 1");
		say("heal");
		$sum += readline(a($l)) for 1..3;
		print $sum;
	EOF
	assert_eq "$output" 6
}

@test "partsim: a call that is under way when the link is cut does not arrive" {
	up
	want='d: nobody
d: late'
	plays <<-EOF
		! partsim -q link n1 n2 listen tcp:127.0.0.1:$port to tcp:127.0.0.1:$((port + 1))
		busy L tcp:127.0.0.1:$((port + 1))
		open c tcp:127.0.0.1:$port
		send c late
		! partsim -q cut n1 n2
		accept b L
		accept d L 2000
		! partsim -q heal
		accept d L
		recv d
	EOF
}

@test "partsim: with few descriptors callers wait, and no call passes a cut" {
	spawn_ready sh -c 'ulimit -n 60; exec partsim up -s 42 -n 3'
	partsim -q node n2 listen "tcp:127.0.0.1:$port" to unix:net/n2/raft
	perls <<-EOF
		my \$l = l("net/n2/raft", 99);
		system("partsim -q node n1 pid \$\$; partsim -q cut n1 n2");
		for (1..40) {
			socket(my \$s, PF_INET, SOCK_STREAM, 0);
			connect(\$s, sockaddr_in($port, INADDR_LOOPBACK)) or die \$!;
			syswrite(\$s, "\$_\\n");
			push @s, \$s;
		}
		# Verbs are obeyed, and nobody has come through.
		system("partsim -q wait bit n1 n2 within 30s; partsim -q wait 300ms") == 0 or die;
		my \$r = "";
		vec(\$r, fileno(\$l), 1) = 1;
		print scalar(select(\$r, undef, undef, 0)), " ";
		system("partsim -q heal") == 0 or die;
		@s = ();
		for (1..40) { my \$c = a(\$l); \$sum += readline(\$c); }
		print \$sum;
	EOF
	assert_eq "$output" '0 820'
}

@test "partsim node pid: says when a caller could not be looked up" {
	up
	partsim -q node n2 listen "tcp:127.0.0.1:$port" to unix:net/n2/raft
	perls <<-EOF
		my \$l = l("net/n2/raft", 1);
		my \$control = c("net/control");
		sub ask { all(\$control, "@_\\n"); scalar readline(\$control) }
		sub limit { system("prlimit --pid $net --nofile=@_:") == 0 or die }
		socket(my \$s, PF_INET, SOCK_STREAM, 0);
		connect(\$s, sockaddr_in($port, INADDR_LOOPBACK)) or die \$!;
		my \$accepted = a(\$l);
		ask("version") for 1, 2;	# earlier clients are gone by then
		my @free = grep { !-l "/proc/$net/fd/\$_" } 0..99;
		limit(\$free[1]);		# one is left, for the process
		print ask("node n1 pid \$\$");
		limit(100);
		print ask("node n1 pid \$\$");
	EOF
	assert_match "${lines[0]}" '^err 71 node n1: .* of 1 connections; repeat'
	assert_eq "${lines[1]}" 'ok pids=1 joined=1'
}

@test "partsim: bytes that the net has not noticed arrive before it is gone" {
	up
	NET=$net perls <<-'EOF'
		my $l = l("net/n2/raft", 8);
		my @pairs = map { [c("net/n1/to/n2"), a($l)] } 1 .. 400;
		kill STOP => $ENV{NET};
		1 until `cat /proc/$ENV{NET}/stat` =~ /\) T /;
		all($_->[0], "bye"), close $_->[0] for @pairs;
		kill $_ => $ENV{NET} for qw(TERM CONT);
		print scalar grep { end($_->[1]) eq "bye" } @pairs;
	EOF
	assert_eq "$output" 400
	wait_status 0
}

# A busy machine may not recognize 200 callers in the 2 s that a net has to end.
# bats test_tags=slow
@test "partsim: callers that wait at a listener arrive before the net is gone" {
	local files
	# A shared listener takes few callers in a turn; so do few descriptors.
	for files in 1024 100; do
		spawn_ready prlimit --nofile=$files partsim up -n 2
		partsim -q node n2 listen unix:net/shared to "tcp:127.0.0.1:$port"
		NET=$spawned PORT=$port perls <<-'EOF'
			socket(my $l, AF_INET, SOCK_STREAM, 0);
			setsockopt($l, SOL_SOCKET, SO_REUSEADDR, 1);
			bind($l, sockaddr_in($ENV{PORT}, INADDR_LOOPBACK)) or die $!;
			listen($l, 400);
			my $control = c("net/control");
			kill STOP => $ENV{NET};
			1 until `cat /proc/$ENV{NET}/stat` =~ /\) T /;
			all(c("net/shared"), "bye") for 1 .. 200;
			kill $_ => $ENV{NET} for qw(TERM CONT);
			end($control);	# the net is gone
			$l->blocking(0);
			while (accept(my $s, $l)) { $cnt++ if end($s) eq "bye" }
			print $cnt;
		EOF
		assert_eq "$output" 200
		wait_status 0
	done
}

# A net has 2 s to end.  A busy machine uses them up now and then, a fault always.
delivers() {	# count function
	local got
	for _ in 1 2 3 4 5; do
		rm -rf net
		"$2"
		got=$output
		wait_status 0
		[ "$got" != "$1" ] || break
	done
	assert_eq "$got" "$1"
}

quit_beside_callers() {
	up 3 -b 16M
	partsim -q node n3 listen unix:net/shared to unix:net/n3/raft
	NET=$net perls <<-'EOF'
		my $l = l("net/n2/raft", 1); my $c = c("net/n1/to/n2"); my $s = a($l);
		verb("cut n1 n2");
		all($c, "x" x 12000000);
		close $c;
		my $n3 = l("net/n3/raft", 100);
		my $server = fork or do { alarm 60; close a($n3) while 1 };
		pipe(my $begun, my $tell);
		for (1 .. 2) {
			next if fork;
			alarm 60;
			for (my $i = 1;; $i++) {
				socket(my $d, AF_UNIX, SOCK_STREAM, 0);
				connect($d, sockaddr_un("net/shared")) or exit;
				all($d, "hello");
				close $tell if $i == 1000;
			}
		}
		close $tell;
		end($begun);
		kill TERM => $ENV{NET};
		print length end($s);
		kill KILL => $server;
		1 until wait == -1;
	EOF
}

@test "partsim quit: callers that never stop do not keep held bytes back" {
	delivers 12000000 quit_beside_callers
}

# These system calls take so many microseconds longer, as with much to do.
up_slowed() {	# call:time ...
	local inject=("${@/:/:delay_exit=}") calls=${*%:*}
	spawn_ready env ASAN_OPTIONS="${ASAN_OPTIONS-}:detect_leaks=0" strace -Df \
	    --seccomp-bpf -o /dev/null --trace="${calls// /,}" \
	    "${inject[@]/#/--inject=}" partsim up -n 2 -b 16M
}

quit_with_long_turns() {
	up_slowed accept4:10000 epoll_pwait2:400000
	partsim -q node n2 listen unix:net/shared to unix:net/n2/.server
	NET=$spawned perls <<-'EOF'
		my $l = l("net/n2/.server", 100);
		my $control = c("net/control");
		all(c("net/shared"), "bye") for 1 .. 30;
		kill TERM => $ENV{NET};
		end($control);	# the net is gone
		$l->blocking(0);
		while (accept(my $s, $l)) { $cnt++ if end($s) eq "bye" }
		print $cnt;
	EOF
}

@test "partsim quit: long turns do not keep waiting callers back" {
	delivers 30 quit_with_long_turns
}

quit_beside_stuck() {
	up_slowed getsockopt:100000
	partsim -q link n2 n1 listen unix:net/stuck to "tcp:127.0.0.1:$port"
	NET=$spawned PORT=$port perls <<-'EOF'
		socket(my $deaf, AF_INET, SOCK_STREAM, 0);
		setsockopt($deaf, SOL_SOCKET, $_, 1) for SO_REUSEADDR, SO_RCVBUF;
		bind($deaf, sockaddr_in($ENV{PORT}, INADDR_LOOPBACK)) or die $!;
		listen($deaf, 1);
		all(my $stuck = c("net/stuck"), "x" x 10000);
		verb("wait carried n2 n1 10000");
		my $l = l("net/n2/raft", 1); my $c = c("net/n1/to/n2"); my $s = a($l);
		verb("cut n1 n2");
		all($c, "x" x 12000000);
		close $c;
		kill TERM => $ENV{NET};
		print length end($s);
	EOF
}

@test "partsim quit: looking at stuck connections does not keep held bytes back" {
	delivers 12000000 quit_beside_stuck
}

@test "partsim quit: half a message arrives, even if no fault had held it" {
	up
	partsim -q frame n1 n2 line
	perls <<-'EOF'
		my $l = l("net/n2/raft", 1); my $c = c("net/n1/to/n2"); my $s = a($l);
		all($c, "whole\nhalf");
		sysread($s, my $b, 99);
		verb("quit");
		print end($s);
	EOF
	assert_eq "$output" half
}

@test "partsim quit: a finished stream arrives, even from its sender's kernel" {
	up
	partsim -q link n1 n2 listen "tcp:127.0.0.1:$port" to unix:net/n2/raft
	NET=$net PORT=$port perls <<-'EOF'
		my $l = l("net/n2/raft", 1);
		socket(my $c, AF_INET, SOCK_STREAM, 0);
		# Small segments at SO_MAX_PACING_RATE: gaps, as BBR makes them.
		setsockopt($c, Socket::IPPROTO_TCP, Socket::TCP_MAXSEG, 1000) or die $!;
		setsockopt($c, SOL_SOCKET, 47, 200000) or die $!;
		setsockopt($c, SOL_SOCKET, SO_SNDBUF, 100000) or die $!;
		connect($c, sockaddr_in($ENV{PORT}, INADDR_LOOPBACK)) or die $!;
		my $s = a($l);
		all($c, "x" x 60000);
		close $c;
		kill TERM => $ENV{NET};
		print length end($s);
	EOF
	assert_eq "$output" 60000
	wait_status 0
}

# bats test_tags=quick
@test "partsim run: what was held arrives before the net is gone" {
	mkdir -p net/n2
	cat >held <<-'EOF'
		perl -MSocket -e 'socket(S, AF_UNIX, SOCK_STREAM, 0);
		    connect(S, sockaddr_un("net/n1/to/n2")) or die $!;
		    syswrite(S, "first,"); system("partsim -q cut n1 n2");
		    syswrite(S, "second")'
	EOF
	perls <<-'EOF'
		my $l = l("net/n2/raft", 9);
		system("partsim run -n 2 sh held") == 0 or die;
		print end(a($l));
	EOF
	assert_eq "$output" 'first,second'
}

@test "partsim quit: delivers what is there, and resets what is not finished" {
	local kind
	for kind in unix tcp; do
		up
		conversation $kind '' 'send b x
			recv a
			send a x
			recv b
			! partsim -q cut n1 n2
			send a held
			! partsim -q quit
			recv b
			recv b
			recv a' 'a: x
b: x
b: held
b: reset
a: reset'
		wait_status 0
	done
}

@test "partsim: bytes that an unknown caller has lost are missing when he is known" {
	up
	partsim -q node n2 listen unix:net/shared to unix:net/n2/raft
	perls <<-'EOF'
		my $l = l("net/n2/raft", 9);
		my $c = c("net/shared");
		my $s = a($l);
		sub say { system("partsim", "-q", split / /, $_[0]) == 0 or die $_[0] }
		say("cut ? n2 mode drop");
		syswrite($c, "lost\n");
		say("wait bit ? n2 within 30s");
		say("node n1 pid $$");
		print defined(sysread($c, my $b, 1)) ? "an end" : $!;
	EOF
	assert_eq "$output" 'Connection reset by peer'
}

@test "partsim: a message that has begun before its caller is known arrives" {
	up
	partsim -q node n2 listen unix:net/shared to unix:net/n2/raft
	partsim -q frame n1 n2 u32be
	perls <<-'EOF'
		my $l = l("net/n2/raft", 9);
		my $c = c("net/shared");
		my $s = a($l);
		my $body = "\0\0\1\0 and so on";
		syswrite($c, pack("N", length $body));
		sysread($s, my $b, 4);
		system("partsim", "-q", "node", "n1", "pid", $$) == 0 or die;
		syswrite($c, $body);
		sysread($s, $b, 99);
		print $b eq $body ? "whole" : "cut";
	EOF
	assert_eq "$output" whole
}

@test "partsim quit: a paused node gets what was sent to it" {
	up
	perls <<-'EOF'
		my $l = l("net/n2/raft", 1); my $c = c("net/n1/to/n2"); my $s = a($l);
		my $pid = fork // die;
		if (!$pid) { close $c; print length end($s); exit }
		system("partsim -q node n2 pid $pid && partsim -q pause n2") == 0 or die;
		all($c, "x" x 600000); close $c;
		system("partsim -q quit");
		wait;
	EOF
	assert_eq "$output" 600000
}

@test "partsim link: a circle is refused, however it is spelt" {
	up
	local at=tcp:127.0.0.1:$port host
	for host in localhost 0.0.0.0 '[::ffff:127.0.0.1]'; do
		run -64 partsim link n1 n2 listen "$at" to "tcp:$host:$port"
		assert_match "$stderr" 'would call itself'
	done
	run -64 partsim node n2 listen "tcp:0.0.0.0:$port" to "$at"
	run -64 partsim link n1 n2 listen unix:one to unix:./one
	[ ! -e one ]
	# A chain is fine until it closes.
	run -0 partsim link n1 n2 listen "$at" to unix:net/n1/to/n2
	run -64 partsim link n2 n1 listen unix:net/n2/raft to "$at"
}

@test "partsim: the last descriptor is enough for a verb, and no process is missing" {
	local free=0
	up
	spawn sleep 600
	while [ -L "/proc/$net/fd/$free" ]; do free=$((free + 1)); done
	prlimit --pid "$net" --nofile=$((free + 1))
	run -0 partsim version
	run -71 partsim node n1 pid "$spawned"
	assert_match "$stderr" "process $spawned: Too many open files"
	partsim -q quit
	wait_status 0 "$net"
}

@test "partsim: without memory a scheduled assertion still fails" {
	sanitized && skip 'a library that is loaded first'
	cat >fail.c <<-'EOF'
		#include <errno.h>
		#include <stddef.h>
		#include <unistd.h>
		void *__libc_malloc(size_t), *__libc_realloc(void *, size_t);
		/* Small calls fail once "ready" has been written. */
		static int fails(size_t n) {
			return n < 256 && lseek(1, 0, SEEK_CUR) > 0 && (errno = ENOMEM);
		}
		void *malloc(size_t n) { return fails(n) ? NULL : __libc_malloc(n); }
		void *realloc(void *p, size_t n) {
			return fails(n) ? NULL : __libc_realloc(p, n);
		}
	EOF
	${CC:-cc} -shared -fPIC -o fail.so fail.c
	local when
	for when in 'at +50ms' 'every 50ms'; do
		printf '%s assert bit\nat +200ms quit\n' "$when" >scenario
		run -1 sh -c 'LD_PRELOAD=./fail.so partsim up -n 2 -f scenario >out'
		assert_match "$stderr" 'scenario:1: no fault was ever set'
	done
}

@test "partsim -l: a limit of file size or a reader who has gone gives 74" {
	echo quit >scenario
	run -74 bash -o pipefail -c '(ulimit -f 0
	    exec partsim up -q -n 2 -f scenario -l log) 2>&1 | cat'
	assert_eq "$output" 'partsim: log: not all of it could be written'
	[ ! -e net ]
	run -74 perl -e '$SIG{PIPE} = "DEFAULT"; pipe R, W; close R;
	    open STDOUT, ">&W"; exec @ARGV' partsim up -q -n 2 -f scenario -l -
	[ ! -e net ]
}

@test "partsim -l, -t: a line for which there is no memory gives 74" {
	sanitized && skip 'a library that is loaded first'
	cat >fail.c <<-'EOF'
		#include <stddef.h>
		#include <string.h>
		void *__libc_malloc(size_t);
		/* The text of one line, and the clock of a piece: 65 numbers. */
		char *strdup(const char *s) {
			return strcmp(s, "cut n1 n2") == 0 ? NULL :
			    strcpy(__libc_malloc(strlen(s) + 1), s);
		}
		void *malloc(size_t n) { return n == 260 ? NULL : __libc_malloc(n); }
	EOF
	${CC:-cc} -shared -fPIC -o fail.so fail.c
	mkdir -p net/n2
	spawn_ready "$peer" echo net/n2/raft
	LD_PRELOAD=$PWD/fail.so run -74 partsim run -n 2 -l log partsim cut n1 n2
	assert_eq "$stderr" 'partsim: log: not all of it could be written'
	LD_PRELOAD=$PWD/fail.so run -74 partsim run -n 2 -t trace \
	    "$peer" rtt net/n1/to/n2 1
	assert_eq "$stderr" 'partsim: trace: not all of it could be written'
}

@test "partsim -l /dev/stdout: the log and the output of a job share a file" {
	local fd
	for fd in 1 2; do
		sh -c "{ echo before; partsim run -n 1 -l /dev/fd/$fd \
		    sh -c 'echo tests >&$fd'; } >job 2>&1"
		assert_match "$(cat job)" $'^before\n# at 0.000 partsim .*node n1\ntests\nat .* heal'
	done
	partsim run -n 1 -l /dev/stderr sh -c 'echo tests >&2' 2>job
	assert_match "$(cat job)" $'^# at 0.000 partsim .*node n1\ntests\n'
}

@test "partsim run: sees its command end although SIGCHLD was blocked" {
	run -3 timeout -s KILL 20 perl -MPOSIX -e 'sigprocmask(SIG_BLOCK,
	    POSIX::SigSet->new(SIGCHLD)); exec @ARGV' partsim run sh -c 'exit 3'
}
