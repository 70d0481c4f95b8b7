#!/usr/bin/env bats
# shellcheck disable=SC2154,SC2034	# bats sets status, output, stderr
# What blocks, with real sockets.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/partsim

# bats test_tags=quick
@test "partsim: each way to block holds both directions, old connections and new" {
	up 2
	local verb lift
	for verb in 'cut n1 n2' 'partition n1 n2' 'partition halves' 'isolate n2' \
	    'hold n1 n2' 'flap n1 n2 down'; do
		case $verb in
		hold*) lift='release n1 n2' ;;
		flap*) lift='flap n1 n2 up' ;;
		cut*) lift='heal n2 n1' ;;
		*) lift=heal ;;
		esac
		want='b: silent
a: silent
OTHER: nobody
b: one
a: two
OTHER: new'
		each <<-EOF
			! partsim -q $verb
			send a one
			send b two
			recv b 40
			recv a 40
			OPEN
			send NEW new
			TAKE 40
			! partsim -q assert bit n1 n2
			! partsim -q $lift
			recv b
			recv a
			TAKE
			recv OTHER
			close a
			close b
			close c
			close d
		EOF
	done
}

@test "partsim oneway: new connections, opened by either" {
	up
	# One that n2 opens is there at once; what n1 answers is not.
	want='c: hello
d: silent
d: late'
	conversation unix back '! partsim -q oneway n1 n2
		OPEN
		TAKE
		send d hello
		recv c
		send c late
		recv d 40
		! partsim -q heal
		recv d' "$want"
	want='d: nobody
d: hello'
	conversation tcp '' '! partsim -q oneway n1 n2
		OPEN
		send c hello
		TAKE 40
		! partsim -q heal
		TAKE
		recv d' "$want"
}

@test "partsim: a new connection is reset where its answers would be" {
	up
	want='NEW: END
d: hello'
	both <<-'EOF'
		! partsim -q oneway n2 n1 mode reset
		open c VIA
		recv c
		! partsim -q assert bit n1 n2
		! partsim -q heal
		open c VIA
		accept d L
		send c hello
		recv d
	EOF
}

@test "partsim: modes, old connections and new, opened by either" {
	up
	want='OTHER: nobody
a: reset
NEW: reset'
	each <<-'EOF'
		! partsim -q cut n1 n2 mode drop
		send a lost
		OPEN
		send NEW lost
		TAKE 40
		! partsim -q wait bit n1 n2 within 30s
		! partsim -q heal
		recv a
		recv NEW
		close a
		close b
		close c
	EOF
	want='a: x
b: y
a: reset
b: reset
NEW: END
OTHER: again'
	each <<-'EOF'
		send b x
		recv a
		send a y
		recv b
		! partsim -q cut n1 n2 mode reset
		recv a
		recv b
		OPEN
		recv NEW
		! partsim -q heal
		close NEW
		OPEN
		TAKE
		send NEW again
		recv OTHER
		close a
		close b
		close c
		close d
	EOF
	want='NEW: refused
OTHER: again'
	each <<-'EOF'
		! partsim -q cut n1 n2 mode refuse
		OPEN
		! partsim -q heal
		OPEN
		TAKE
		send NEW again
		recv OTHER
		close a
		close b
		close c
		close d
	EOF
}

@test "partsim: the strongest mode counts, any fault blocks, each lifts its own" {
	up
	want='b: silent
a: reset
d: hello'
	both <<-'EOF'
		! partsim -q hold n1 n2
		! partsim -q cut n1 n2 mode drop
		send a x
		recv b 40
		! partsim -q release n1 n2
		! partsim -q assert blocked n1,n2 n2,n1
		! partsim -q heal n1 n2
		recv a
		! partsim -q cut n1 n2
		! partsim -q partition n1 n2
		! partsim -q partition n1,n2
		! partsim -q assert blocked n1 n2
		! partsim -q heal
		open c VIA
		accept d L
		send c hello
		recv d
	EOF
}

@test "partsim: sockets made while a link refuses do so as well" {
	up
	want='a: refused
b: refused
a: reset'
	plays <<-EOF
		! partsim -q cut n1 n2 mode refuse
		! partsim -q socket api
		! partsim -q link n1 n2 listen tcp:127.0.0.1:$port to tcp:127.0.0.1:$((port + 1))
		open a net/n1/to/n2.api
		open b tcp:127.0.0.1:$port
		! partsim -q heal
		open a tcp:127.0.0.1:$port
		recv a
	EOF
}

@test "partsim heal: says what it had to reset" {
	up
	want='ok links=2 conns=1 reset=0 closed=1'
	plays <<-'EOF'
		listen L net/n2/raft
		open a net/n1/to/n2
		accept b L
		! partsim -q cut n1 n2 mode drop
		send a x
		! partsim -q wait bit within 30s
		! partsim heal
	EOF
}

# bats test_tags=quick
@test "partsim cut: holds both directions, old and new connections, heal delivers" {
	up 3
	want='ok links=2 conns=1
b: silent
a: silent
d: nobody
ok
ok
ok links=2 conns=2
b: one
a: two
d: new'
	both <<-'EOF'
		! partsim cut n1 n2
		send a one
		send b two
		recv b 100
		recv a 100
		open c VIA
		send c new
		accept d L 100
		! partsim assert bit
		! partsim assert blocked n1 n2
		! partsim heal
		recv b
		recv a
		accept d L
		recv d
		! partsim heal >/dev/null
		close a
		close b
		close c
		close d
	EOF
}

@test "partsim cut: a caller that gave up never called" {
	up
	want='c: nobody
c: nobody'
	plays <<-EOF
		listen L net/n2/raft
		listen T tcp:127.0.0.1:$port
		! partsim -q link n1 n2 listen tcp:127.0.0.1:$((port + 1)) to tcp:127.0.0.1:$port
		! partsim -q cut n1 n2
		open a net/n1/to/n2
		send a too late
		close a
		open b tcp:127.0.0.1:$((port + 1))
		close b
		! partsim wait conns n1 n2 0 within 30s >/dev/null
		! partsim -q heal
		accept c L 100
		accept c T 100
	EOF
}

@test "partsim status: a link whose bytes were all held or dropped has been used" {
	local mode
	for mode in hold drop; do
		up
		want=''
		plays <<-EOF
			listen L net/n2/raft
			open a net/n1/to/n2
			accept b L
			! partsim -q oneway n2 n1 mode $mode
			send b x
			! partsim -q wait bit within 30s
			! partsim -q reset n1 n2
		EOF
		run -0 partsim status n1 n2
		assert_match "${lines[1]}" '^n2 n1 blocked conns=0 carried=0 .*\)$'
		partsim -q quit
		rm -f net/n2/raft
	done
}

@test "partsim status: a link on which a fault has bitten has been used" {
	up
	want=''
	plays <<-'EOF'
		listen L net/n2/raft
		open a net/n1/to/n2
		accept b L
		! partsim -q delay n2 n1 1h oneway
		send b x
		! partsim -q wait bit within 30s
		! partsim -q reset n1 n2
	EOF
	run -0 partsim status n1 n2
	assert_match "${lines[1]}" '^n2 n1 open conns=0 carried=0 .*\)$'
	partsim -q delay n1 n2 1ms
	assert_eq "$(partsim status n1 n2 | count never-used)" 0
}

@test "partsim status: lists the answers that an unknown caller has lost" {
	up
	partsim -q node n2 listen unix:front to unix:back
	want=''
	plays <<-'EOF'
		listen L back
		open a front
		accept b L
		! partsim -q oneway n2 '?' mode drop
		send b x
		! partsim -q wait bit within 30s
		! partsim -q heal
	EOF
	assert_eq "$(partsim status | count '^n2 ? open .* dropped=2 ')" 1
}

@test "partsim: heal of a pair leaves others" {
	up 3
	partsim -q isolate n1
	run -0 partsim heal n1 n2
	assert_eq "$output" 'ok links=2 conns=0'
	run -0 partsim assert open n1 n2
	run -0 partsim assert blocked n1,n3 n3,n1
}

# bats test_tags=quick
@test "partsim oneway: bytes of one direction only" {
	up
	want='ok links=1 conns=1
b: silent
a: back
ok links=1 conns=1
b: there'
	both <<-'EOF'
		! partsim oneway n1 n2
		send a there
		send b back
		recv b 100
		recv a
		! partsim heal n1 n2
		recv b
	EOF
}

@test "partsim oneway connect: n1 may not open, all else goes on" {
	up
	want='ok links=1 conns=0
b: old
d: nobody
f: other way
ok links=1 conns=1
d: new'
	plays <<-'EOF'
		listen L net/n2/raft
		listen M net/n1/raft
		open a net/n1/to/n2
		accept b L
		! partsim oneway n1 n2 connect
		send a old
		recv b
		open c net/n1/to/n2
		send c new
		accept d L 100
		open e net/n2/to/n1
		accept f M
		send e other way
		recv f
		! partsim heal
		accept d L
		recv d
	EOF
}

@test "partsim hold and release, apart from cut" {
	up
	want='ok links=2 conns=1
ok links=2 conns=1
ok links=2 conns=1
b: silent
ok links=2 conns=1
b: x'
	both <<-'EOF'
		! partsim hold n1 n2
		! partsim cut n1 n2
		send a x
		! partsim release n1 n2
		recv b 100
		! partsim heal
		recv b
	EOF
}

@test "partsim cut mode drop: what was lost resets the connection on healing" {
	up
	want='ok links=2 conns=1
b: silent
ok links=2 conns=1 reset=0 closed=1
a: reset
b: end'
	plays <<-'EOF'
		listen L net/n2/raft
		open a net/n1/to/n2
		accept b L
		! partsim cut n1 n2 mode drop
		send a x
		recv b 100
		send a y
		! partsim heal
		recv a
		recv b
	EOF
}

@test "partsim cut mode drop: nothing sent, nothing lost" {
	up
	want='ok links=2 conns=1
ok links=2 conns=1
b: later'
	both <<-'EOF'
		! partsim cut n1 n2 mode drop
		! partsim heal
		send a later
		recv b
	EOF
}

@test "partsim cut mode reset: old and new connections" {
	up
	want='b: x
a: y
ok links=2 conns=1 reset=1 closed=0
a: reset
b: reset
c: END
ok links=2 conns=0
d: again'
	both <<-'EOF'
		send a x
		recv b
		send b y
		recv a
		! partsim cut n1 n2 mode reset
		recv a
		recv b
		open c VIA
		recv c
		! partsim heal
		close c
		open c VIA
		accept d L
		send c again
		recv d
	EOF
}

@test "partsim cut mode refuse: refused, then listening again" {
	up
	want='ok links=2 conns=1 reset=0 closed=1
c: refused
ok links=2 conns=0
d: again'
	plays <<-'EOF'
		listen L net/n2/raft
		open a net/n1/to/n2
		accept b L
		! partsim cut n1 n2 mode refuse
		open c net/n1/to/n2
		! partsim heal
		open c net/n1/to/n2
		accept d L
		send c again
		recv d
	EOF
	want='ok links=2 conns=1 reset=1 closed=0
c: refused
ok links=2 conns=0
d: again'
	partsim -q link n1 n2 listen "tcp:127.0.0.1:$port" to unix:net/n2/api
	plays <<-EOF
		listen L tcp:127.0.0.1:$((port + 2))
		! partsim -q link n1 n2 listen tcp:127.0.0.1:$((port + 1)) to tcp:127.0.0.1:$((port + 2))
		open a tcp:127.0.0.1:$((port + 1))
		accept b L
		! partsim cut n1 n2 mode refuse
		open c tcp:127.0.0.1:$((port + 1))
		! partsim heal
		open c tcp:127.0.0.1:$((port + 1))
		accept d L
		send c again
		recv d
	EOF
}

@test "partsim cut count and p: some connections only" {
	up
	want='ok links=2 conns=1
b: silent
d: open
ok links=2 conns=0
b: silent
d: open'
	plays <<-'EOF'
		listen L net/n2/raft
		open a net/n1/to/n2
		accept b L
		open c net/n1/to/n2
		accept d L
		! partsim cut n1 n2 count 1
		send a x
		send c open
		recv b 100
		recv d
		! partsim hold n1 n2 p 0
		recv b 50
		send c open
		recv d
	EOF
}

@test "partsim partition: groups, the rest is one, a new one replaces" {
	up 5
	run -0 partsim partition n1,n2
	assert_eq "$output" 'ok links=12 conns=0 groups=n1,n2/n3,n4,n5'
	run -0 partsim assert blocked n1,n2 n3,n4,n5
	run -0 partsim assert open n1 n2
	run -0 partsim assert open n3 n4,n5
	run -0 partsim partition n1 n2,n3
	assert_eq "$output" 'ok links=16 conns=0 groups=n1/n2,n3/n4,n5'
	run -0 partsim assert open n2 n3
	run -0 partsim heal
	run -0 partsim assert open all all
}

@test "partsim partition: shapes" {
	up 5
	run -0 partsim partition halves
	assert_match "$output" 'links=12 .*groups=n1,n2/n3,n4,n5'
	run -0 partsim partition majority
	assert_match "$output" 'links=12 '
	run -0 partsim partition minority-third
	assert_match "$output" 'links=8 '
	run -0 partsim partition one
	assert_match "$output" 'links=8 '
	run -0 partsim partition one n4
	assert_match "$output" 'groups=n4/n1,n2,n3,n5'
	run -0 partsim partition bridge n3
	assert_match "$output" 'links=8 '
	run -0 partsim assert open n3 n1,n2,n4,n5
	run -0 partsim partition majorities-ring
	assert_match "$output" 'links=10 '
	run -0 partsim partition primaries n1,n2
	assert_match "$output" 'links=14 .*groups=n3,n4,n5/n1/n2'
	run -0 partsim log
	assert_match "$output" 'partition pairs n'
	# A new choice each time.
	for _ in $(seq 12); do partsim partition majority; done | sort -u >chosen
	[ "$(wc -l <chosen)" -gt 4 ]
}

@test "partsim isolate" {
	up 3
	run -0 partsim isolate n2
	assert_eq "$output" 'ok links=4 conns=0'
	run -0 partsim assert open n1 n3
	run -0 partsim assert blocked n2 n1,n3
}

# bats test_tags=timed
@test "partsim flap" {
	up
	partsim -q flap n1 n2 up 20ms down 20ms
	wait_until 5 eval '[ "$(partsim log | grep -c "flap n1 n2 down")" -ge 3 ]'
	run -0 partsim heal
	local before after
	before=$(partsim log | grep -c 'flap n1 n2')
	partsim -q wait 100ms 2>/dev/null || :
	after=$(partsim log | grep -c 'flap n1 n2')
	assert_eq "$after" "$before" 'changes after healing'
	run -0 partsim assert open n1 n2
}

# bats test_tags=timed
@test "partsim flap: traffic stops and goes, p and count spare some" {
	up
	want='b: silent
b: x
d: spared'
	plays <<-'EOF'
		listen L net/n2/raft
		open a net/n1/to/n2
		accept b L
		! partsim -q flap n1 n2 up 1ms down 1h count 1
		! for i in 1 2 3 4 5 6 7 8 9; do partsim -q assert blocked n1 n2 2>&- && break; partsim -q wait 10ms; done
		send a x
		recv b 40
		open c net/n1/to/n2
		accept d L
		! partsim -q flap n1 n2 stop
		recv b
		send c spared
		recv d
	EOF
	run -0 partsim log
	assert_match "$output" 'flap n1 n2 down count 1 # links=2 conns=1 by flap'
	run -0 partsim flap n1 n2 up 1ms down 1ms p 0
	run -0 partsim flap n1 n2 down p 0
	run -0 partsim assert open n1 n2
}

@test "partsim: what blocks some connections only is neither blocked nor open" {
	up
	want='d: open
n1 n2 partly
partsim: 1 of 1 links from n1 to n2 are open to some connections
partsim: 1 of 1 links from n1 to n2 are blocked for some connections'
	plays <<-'EOF'
		listen L net/n2/raft
		open a net/n1/to/n2
		accept b L
		open c net/n1/to/n2
		accept d L
		! partsim -q cut n1 n2 count 1
		close a
		send c open
		recv d
		! partsim status n1 n2 | head -n 1 | cut -d ' ' -f 1-3
		! partsim assert blocked n1 n2 2>&1
		! partsim assert open n1 n2 2>&1
	EOF
}

@test "partsim: who may not open, or is reset by its answers, has no open link" {
	up
	want='n1 n2 partly held=3 held-ever=3
1
n1 n2 blocked held=0 held-ever=3
1'
	plays <<-'EOF'
		listen L net/n2/raft
		! partsim -q oneway n1 n2 connect
		open a net/n1/to/n2
		send a hi
		! partsim -q wait bit n1 n2 within 30s
		! for i in 1 2 3 4 5 6 7 8 9; do partsim status n1 n2 | grep -q held=3 && break; partsim -q wait 50ms; done
		! partsim status n1 n2 | head -n 1 | cut -d ' ' -f 1-3,6,7
		! partsim -q assert open n1 n2 2>&-; echo $?
		! partsim -q heal
		! partsim -q oneway n2 n1 mode reset
		! partsim status n1 n2 | head -n 1 | cut -d ' ' -f 1-3,6,7
		! partsim -q assert open n1 n2 2>&-; echo $?
		! partsim -q assert blocked n1 n2
	EOF
}

@test "partsim: chaos ends its own faults, and no others" {
	up
	partsim -q hold n1 n2
	partsim -q delay n1 n2 1ms
	partsim -q flap n1 n2 up 1h down 1h
	local fault
	for fault in cut oneway partition delay rate; do
		partsim -q chaos 1h faults $fault min 1ms
		wait_until 10 eval 'partsim log | grep -q "$fault .*chaos # "'
		partsim -q chaos stop
	done
	run -0 partsim status n1 n2
	assert_match "$output" 'frame=none hold:hold\([^ ]*\) delay:1ms\([^ ]* never-used$'
	run -0 partsim release n1 n2
	run -0 partsim assert open n1 n2
	# As it is in the log, for the next net.
	run -0 partsim cut n1 n2 chaos
	run -0 partsim rate n1 n2 1mbit chaos
	run -0 partsim assert blocked n1 n2
	run -0 partsim heal chaos
	run -0 partsim assert open n1 n2
	run -0 partsim status n1 n2
	assert_match "$output" 'frame=none delay:1ms\([^ ]* never-used$'
}

@test "partsim heal: listens again when others have used up the descriptors" {
	spawn_ready sh -c 'ulimit -n 60; exec partsim up -s 42 -n 3'
	want='ok links=2 conns=0
b: again'
	{
		echo 'listen L net/n2/raft'
		echo 'listen M net/n3/raft'
		echo '! partsim -q cut n1 n2 mode refuse'
		for i in $(seq 30); do echo "open c$i net/n1/to/n3"; done
		echo '! partsim heal'
		for i in $(seq 30); do echo "close c$i"; done
		echo 'close M'
		printf 'open a net/n1/to/n2\naccept b L\nsend a again\nrecv b\n'
	} >script
	plays <script
}

@test "partsim heal: says when it cannot listen again" {
	up
	want='partsim: net/n1/to/n2: it cannot listen again yet: Address already in use
b: again'
	plays <<-'EOF'
		! partsim -q cut n1 n2 mode refuse
		! rm net/n1/to/n2
		listen O net/n1/to/n2
		! partsim -q heal 2>&1 | sed "s|: .*/net/|: net/|"
		! partsim -q assert open n1 n2 2>/dev/null && echo open
		close O
		listen L net/n2/raft
		! until partsim -q node n2 && grep -q "00010000 0001 01 .* $PARTSIM_NET/n1/to/n2$" /proc/net/unix; do partsim -q wait 10ms; done
		open a net/n1/to/n2
		accept b L
		send a again
		recv b
	EOF
}

@test "partsim isolate: neither a cut nor another isolation replaces it" {
	up 3
	local verb
	partsim -q isolate n1 mode drop
	for verb in 'cut n1 n2 count 1' 'isolate n2 p 0'; do
		partsim -q <<<"$verb"
		run -0 partsim assert blocked n1 n2
		run -0 partsim assert blocked n2 n1
		run -0 partsim status n1 n2
		assert_match "${lines[0]}" 'frame=none cut:drop\(0\) never-used'
	done
	run -0 partsim isolate n1,n2 p 0
	assert_eq "$output" 'ok links=6 conns=0'
	run -0 partsim assert open n1 n3
}

@test "partsim: a TCP caller belongs to its nearest registered ancestor" {
	up 3
	partsim -q node n3 listen "tcp:127.0.0.1:$port" to unix:net/n3/raft
	PORT=$port perls <<-'EOF'
		my $l = l("net/n3/raft", 1);
		for ("n1", "n2") {
			system("partsim -q node $_ pid $$") == 0 or die;
			if (fork) { wait; exit }
		}
		socket(my $c, AF_INET, SOCK_STREAM, 0);
		connect($c, sockaddr_in($ENV{PORT}, INADDR_LOOPBACK)) or die $!;
		my $s = a($l);
		system("partsim assert conns n2 n3 1");
	EOF
	assert_eq "$output" ok
}

@test "partsim: a TCP caller that moves its socket to another descriptor is known" {
	sanitized && skip 'a library that is loaded first'
	# The net has listed descriptor 99, and reads it only when it is closed.
	cat >late.c <<-'EOF'
		#include <fcntl.h>
		#include <string.h>
		#include <sys/syscall.h>
		#include <unistd.h>
		ssize_t readlinkat(int dir, const char *name, char *b, size_t n) {
			ssize_t r;
			while ((r = syscall(SYS_readlinkat, dir, name, b, n)) > 0 &&
			    strcmp(name, "99") == 0) {
				close(open("listed", O_WRONLY | O_NONBLOCK));
				usleep(1000);
			}
			return r;
		}
	EOF
	${CC:-cc} -shared -fPIC -o late.so late.c
	mkfifo listed
	LD_PRELOAD=$PWD/late.so up
	partsim -q node n2 listen "tcp:127.0.0.1:$port" to unix:net/n2/raft
	PORT=$port perls <<-'EOF'
		use POSIX ();
		my $l = l("net/n2/raft", 1);
		verb("node n1 pid $$");
		socket(my $s, AF_INET, SOCK_STREAM, 0);
		POSIX::dup2(fileno $s, 99);
		close $s;
		open(my $c, "+<&=", 99) or die $!;
		connect($c, lo($ENV{PORT})) or die $!;
		open(my $listed, "<", "listed") or die $!;
		POSIX::dup2(99, 0);	# as a shell does for </dev/tcp/...
		close $c;
		my $accepted = a($l);
		system("partsim assert conns n1 n2 1");
	EOF
	assert_eq "$output" ok
}

@test "partsim oneway connect mode drop: the bytes of a new caller are lost" {
	up
	partsim -q oneway n1 n2 connect mode drop
	perls <<-'EOF'
		my $l = l("net/n2/raft", 1); my $c = c("net/n1/to/n2");
		all($c, "lost");
		1 until `partsim status n1 n2` =~ /(held|dropped)=4/ and print "$1 ";
		system("partsim heal");
	EOF
	assert_match "$output" '^dropped ok .* reset=1'
}

@test "partsim count: a fault that resets ends as many connections as it says" {
	up
	want='b: end
d: old
f: new'
	local fault
	for fault in 'cut n1 n2' 'isolate n1,n2' 'partition n1' 'flap n1 n2 down'; do
		plays <<-EOF
			listen L net/n2/raft
			open a net/n1/to/n2
			accept b L
			open c net/n1/to/n2
			accept d L
			! partsim -q $fault mode reset count 1
			recv b
			send c old
			recv d
			open e net/n1/to/n2
			accept f L
			send e new
			recv f
		EOF
		partsim -q heal
		partsim -q wait conns n1 n2 0 within 30s
	done
}

@test "partsim partition: says that it leaves unknown callers alone" {
	up 3
	run -0 partsim partition 'n1,? n2'
	assert_match "$output" 'groups=n1/n2/n3 ignored=\?$'
	run -0 partsim log
	assert_match "$output" 'partition n1 n2 n3 .*ignored.\?'
	run -0 partsim partition n1 '# why not?'
	assert_match "$output" 'groups=n1/n2,n3$'
}

@test "partsim partition: says when a link that it opens cannot listen again" {
	up 3
	partsim -q partition n1 mode refuse
	rm net/n1/to/n2
	mkdir net/n1/to/n2
	run -73 partsim partition n3
	assert_match "$stderr" 'n1/to/n2: it cannot listen again yet'
	run -0 partsim assert blocked n3 n1,n2
}

@test "partsim status: a byte that is held twice counts once" {
	up
	partsim -q delay n1 n2 1h
	perls <<-'EOF'
		my $l = l("net/n2/raft", 1); my $c = c("net/n1/to/n2");
		my $s = a($l);
		verb("cut n1 n2"); all($c, "abc");
		1 until `partsim status n1 n2` =~ / held=3 /;
		verb("heal"); all($c, "de");
		1 until `partsim status n1 n2` =~ / delay:\w+\(2@/;
		verb($_) for ("cut n1 n2", "heal") x 2;
		print `partsim status n1 n2` =~ /held-ever=(\d+)/;
	EOF
	assert_eq "$output" 5
}

@test "partsim node: the cut of a late node holds the bytes that are under way" {
	up
	partsim -q node n2 listen unix:shared to unix:net/n2/raft
	partsim -q delay '?' n2 1h
	partsim -q cut n1 n2
	perls <<-'EOF'
		my $l = l("net/n2/raft", 1); my $c = c("shared"); my $s = a($l);
		all($c, "abc");
		system("partsim -q wait bit '?' n2; partsim -q node n1 pid $$");
		print `partsim status n1 n2`;
	EOF
	assert_match "${lines[0]}" ' held=3 held-ever=3 .* cut:hold\(1@'
}

@test "partsim oneway connect count: an open connection of a late node is not counted" {
	up
	partsim -q node n2 listen unix:shared to unix:net/n2/raft
	partsim -q oneway n1 n2 connect count 1
	perls <<-'EOF'
		my $l = l("net/n2/raft", 1); my $c = c("shared"); my $s = a($l);
		system("partsim -q node n1 pid $$");
		my $new = c("shared");
		print `partsim -q wait conns n1 n2 2; partsim status n1 n2`;
	EOF
	assert_match "${lines[0]}" ' deferred=1 .* connect:hold\(1@'
}

@test "partsim oneway connect: holds the waiting call of a late node" {
	up
	partsim -q node n2 listen unix:shared to unix:net/n2/raft
	partsim -q cut '?' n2
	partsim -q oneway n1 n2 connect
	perls <<-'EOF'
		my $c = c("shared");
		all($c, "abc");
		1 until `partsim status '?' n2` =~ /held=3/;
		print `partsim -q node n1 pid $$; partsim status n1 n2`;
	EOF
	assert_match "${lines[0]}" ' held=3 held-ever=3 .* deferred=1 .* connect:hold\(1@'
}
