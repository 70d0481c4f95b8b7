#!/usr/bin/env bats
# shellcheck disable=SC2154,SC2034	# bats sets status, output, stderr
# Shaping and events, with real sockets.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/partsim

# --- shaping ------------------------------------------------------------------------------------

@test "partsim delay: old connections and new, opened by either, each direction" {
	up
	want='b: silent
a: silent
OTHER: silent
b: there
a: back
OTHER: new'
	each <<-'EOF'
		! partsim -q delay n1 n2 1h
		send a there
		send b back
		OPEN
		send NEW new
		TAKE
		recv b 40
		recv a 40
		recv OTHER 40
		! partsim -q delay n1 n2 1ms
		recv b
		recv a
		recv OTHER
		! partsim -q clear n1 n2
		close a
		close b
		close c
		close d
	EOF
	# Only from n1 to n2.
	want='b: silent
a: back'
	each <<-'EOF'
		! partsim -q delay n1 n2 1m oneway
		send a there
		send b back
		recv b 40
		recv a
		! partsim -q clear n2 n1
		close a
		close b
	EOF
}

@test "partsim clear: what was delayed comes at once" {
	up
	want='b: silent
b: x
b: y'
	both <<-'EOF'
		! partsim -q delay n1 n2 1h
		send a x
		recv b 40
		! partsim -q clear n1 n2
		recv b
		! partsim -q rate n1 n2 1bps
		! partsim -q slice n1 n2 1 gap 1h
		send a y
		! partsim -q clear
		recv b
		close a
		close b
	EOF
}

@test "partsim delay, rate, slice: a milder one holds for what is under way" {
	up
	want='b: x
b: y
b: silent
b: zz'
	both <<-'EOF'
		! partsim -q delay n1 n2 1h
		send a x
		! partsim -q wait bit n1 n2 within 30s
		! partsim -q delay n1 n2 1ms
		recv b
		! partsim -q clear
		! partsim -q rate n1 n2 1bps
		send a y
		! partsim -q rate n1 n2 1mbps
		recv b
		! partsim -q clear
		! partsim -q slice n1 n2 1 gap 1h
		send a zz
		recv b 40
		! partsim -q slice n1 n2 1 gap 1ms
		recv b
		! partsim -q clear
		close a
		close b
	EOF
}

@test "partsim rate, slice: open connections, Unix and TCP" {
	up
	local kind at via source out
	partsim -q link n1 n2 listen "tcp:127.0.0.1:$((port + 1))" \
	    to "tcp:127.0.0.1:$port"
	for kind in unix tcp; do
		case $kind in
		unix) at=net/n2/raft via=net/n1/to/n2 ;;
		tcp) at=tcp:127.0.0.1:$port via=tcp:127.0.0.1:$((port + 1)) ;;
		esac
		spawn_ready "$peer" drain "$at"
		local drain=$spawned out=$spawn_out
		# Under way before there is a rate, and all of it after.
		partsim -q cut n1 n2
		spawn "$peer" source "$via" 300000
		source=$spawned
		partsim -q wait bit n1 n2 within 30s
		partsim -q rate n1 n2 8mbit oneway
		# So large that the gaps leave the rate something to do.
		partsim -q slice n1 n2 10000
		partsim -q heal
		wait_status 0 "$drain"
		wait_status 0 "$source"
		assert_match "$(tail -n 1 "$out")" '^300000 bytes, [01] MB/s'
		run -0 partsim assert bit
		partsim -q clear
	done
}

@test "partsim limit-bytes: counts on whatever else is set, ends or resets" {
	up
	want='b: abc
b: defg
b: end in a line
a: end
d: 1
d: 2
d: reset
f: 1
f: 2
f: reset'
	plays <<-'EOF'
		listen L net/n2/raft
		open a net/n1/to/n2
		accept b L
		! partsim -q limit-bytes n1 n2 10
		send a abc
		recv b
		! partsim -q delay n1 n2 1ms
		! partsim -q slice n1 n2 100
		send a defg
		recv b
		send a hijk
		recv b
		recv a
		! partsim -q clear
		! partsim -q limit-bytes n1 n2 4 mode reset oneway count 1
		open c net/n1/to/n2
		accept d L
		send c 1
		recv d
		send d kept in the queue
		send c 2
		recv d
		recv d
		! partsim -q clear
		! partsim -q limit-bytes n1 n2 4 mode refuse oneway
		open e net/n1/to/n2
		accept f L
		send e 1
		recv f
		send f kept in the queue
		send e 2
		recv f
		recv f
		! partsim -q assert conns n1 n2 0
	EOF
}

# bats test_tags=timed
@test "partsim delay: both ways, the round trip is told and is so" {
	up
	run -0 partsim delay n1 n2 30ms
	assert_match "$output" 'rtt=60ms'
	run -0 partsim delay n1 n2 10ms oneway
	assert_match "$output" 'rtt=40ms'
	run -0 partsim delay n1 n2 30ms
	spawn_ready "$peer" echo net/n2/raft
	run -0 "$peer" rtt net/n1/to/n2 5
	assert_match "$output" '^(6[0-9]|[7-9][0-9]|1[0-9][0-9])[0-9]{3}\.'
	run -0 partsim clear
	run -0 "$peer" rtt net/n1/to/n2 5
	assert_match "$output" '^[0-9]{1,5}\.'
}

@test "partsim delay: existing connections, order kept under jitter" {
	up
	{
		printf 'listen L net/n2/raft\nopen a net/n1/to/n2\naccept b L\n'
		printf '! partsim -q delay n1 n2 5ms jitter 5ms dist uniform\n'
		for i in $(seq 50); do
			printf 'send a %s\n! :\n' "$i"
		done
		for _ in $(seq 50); do echo 'recv b'; done
	} >script
	want=$(seq -f 'b: %g' 50)
	plays <script
}

@test "partsim status: shows the jitter of a delay" {
	up
	partsim -q delay n1 n2 5ms jitter 2s
	assert_match "$(partsim status n1 n2)" ' delay:5ms\(0\) jitter=2s'
	assert_match "$(partsim -J status n1 n2)" '"with":"5ms".*"jitter":"2s"}'
	partsim -q delay n1 n2 5ms
	[[ $(partsim status) != *jitter* ]]
}

# bats test_tags=timed
@test "partsim delay: does not cap the rate" {
	up
	partsim -q delay n1 n2 20ms
	# If each piece waited for the one before, it would be 3.
	spawn_ready "$peer" drain net/n2/raft
	"$peer" source net/n1/to/n2 100000000
	wait_status 0
	run -0 tail -n 1 "$spawn_out"
	assert_match "$output" '^100000000 bytes, [0-9]{2,} MB/s'
}

@test "partsim delay: every distribution" {
	up
	local dist
	spawn_ready "$peer" echo net/n2/raft
	for dist in uniform normal exp pareto; do
		run -0 partsim delay n1 n2 2ms jitter 1ms dist $dist
		run -0 "$peer" rtt net/n1/to/n2 20
	done
}

@test "partsim rate: bytes a second of a link, all connections together" {
	up
	run -0 partsim rate n1 n2 8mbit
	assert_match "$output" 'rate=1000000B/s'
	spawn_ready "$peer" drain net/n2/raft
	"$peer" source net/n1/to/n2 500000
	wait_status 0
	run -0 tail -n 1 "$spawn_out"
	assert_match "$output" '^500000 bytes, [01] MB/s'
}

@test "partsim rate: connections of a link share it" {
	up
	partsim -q rate n1 n2 8mbit
	partsim -q socket api
	spawn_ready "$peer" drain net/n2/raft
	local one=$spawned start
	spawn_ready "$peer" drain net/n2/api
	local two=$spawned
	start=$(now_us)
	spawn "$peer" source net/n1/to/n2 250000
	"$peer" source net/n1/to/n2.api 250000
	wait_status 0 "$one"
	wait_status 0 "$two"
	[ $(($(now_us) - start)) -gt 450000 ]
}

# bats test_tags=timed
@test "partsim rate: each connection of a link gets its part" {
	up
	partsim -q rate n1 n2 1mbps
	perls <<-'EOF'
		my $l = l("net/n2/raft", 9);
		for (1..4) {
			my $c = c("net/n1/to/n2");
			$s[$_ - 1] = a($l);
			# It must not keep open what it writes to.
			if (!fork) { close $_ for @s; 1 while syswrite($c, "x" x 65536); exit }
		}
		while ($sum < 1000000) {
			my $r = "";
			vec($r, fileno($_), 1) = 1 for @s;
			select($r, undef, undef, undef);
			for (0..3) {
				next unless vec($r, fileno($s[$_]), 1);
				my $n = sysread($s[$_], my $b, 65536);
				$got[$_] += $n;
				$sum += $n;
			}
		}
		print join " ", sort { $a <=> $b } @got;
	EOF
	local least=${output%% *} most=${output##* }
	[ "$most" -lt $((least * 2)) ]
}

@test "partsim slice" {
	up
	partsim -q slice n1 n2 3 gap 1ms
	spawn_ready "$peer" echo net/n2/raft
	run -0 "$peer" rtt net/n1/to/n2 3
	# 64 bytes make 22 pieces.
	assert_match "$output" '^([2-9][0-9]{4}|[0-9]{6,})\.'
}

@test "partsim limit-bytes: the connection ends" {
	up
	want='ok links=2 conns=1
b: abcd
b: end in a line
a: end'
	plays <<-'EOF'
		listen L net/n2/raft
		open a net/n1/to/n2
		accept b L
		! partsim limit-bytes n1 n2 8
		send a abcd
		recv b
		send a efghij
		recv b
		recv a
	EOF
}

# Run perl with a TCP connection from $c to $s, which has little room to receive.
# The link ends it after 20000 bytes; operands are further words of limit-bytes.
limited_tcp() {
	up
	partsim -q link n1 n2 listen "tcp:127.0.0.1:$((port + 1))" \
	    to "tcp:127.0.0.1:$port"
	partsim -q limit-bytes n1 n2 20000 "$@"
	cat >pair.pl <<-'EOF'
		sub at { sockaddr_in($ENV{PORT} + $_[0], INADDR_LOOPBACK) }
		socket(my $l, AF_INET, SOCK_STREAM, 0);
		setsockopt($l, SOL_SOCKET, SO_REUSEADDR, 1);
		setsockopt($l, SOL_SOCKET, SO_RCVBUF, 4096);
		bind($l, at(0)) or die $!; listen($l, 8);
		socket(my $c, AF_INET, SOCK_STREAM, 0);
		connect($c, at(1)) or die $!;
		my $s = a($l);
	EOF
	cat >>pair.pl
	PORT=$port perls <pair.pl
}

@test "partsim limit-bytes: a reset does not overtake the bytes before the limit" {
	limited_tcp mode reset <<-'EOF'
		all($c, "x" x 30000);
		system("partsim -q wait carried n1 n2 20000 within 30s");
		all($s, "too late");
		print length end($s), $!{ECONNRESET} ? " reset" : " end";
		print ", ", length end($c);
	EOF
	assert_eq "$output" '20000 reset, 0' 'what the ends got'
}

@test "partsim limit-bytes: the bytes after the limit count as dropped" {
	up
	partsim -q limit-bytes n1 n2 10
	perls <<-'EOF'
		my $l = l("net/n2/raft", 8); my $c = c("net/n1/to/n2");
		all($c, "x" x 100);
		end(a($l));
	EOF
	run -0 partsim status n1 n2
	[[ ${lines[0]} == *' carried=10 '*' dropped=90 '* ]]
}

@test "partsim limit-bytes: the ends may talk on, and lose nothing of what came" {
	up
	want='b: 123456
b: end in a line
a: abc'
	both <<-'EOF'
		! partsim -q limit-bytes n1 n2 10 oneway
		send b abc
		! partsim -q wait carried n2 n1 4 within 30s
		send a 123456
		send a 789
		send a more
		recv b
		send b more
		send b more
		recv b
		send a more
		recv a
	EOF
}

# bats test_tags=slow
@test "partsim limit-bytes: a slow receiver that talks on gets all of the bytes" {
	limited_tcp oneway <<-'EOF'
		all($c, "x" x 30000);
		end($c);
		# The same, but this sender resets its connection.
		socket(my $d, AF_INET, SOCK_STREAM, 0);
		connect($d, at(1)) or die $!;
		my $t = a($l);
		all($d, "x" x 30000);
		end($d);
		setsockopt($d, SOL_SOCKET, SO_LINGER, pack("ii", 1, 0));
		close $d;
		# A later connection, with no bytes left to deliver, is closed.
		my ($m, $later) = (l("net/n2/raft", 8), c("net/n1/to/n2"));
		all($later, "x" x 30000);
		end($later);
		verb("wait 10ms") while syswrite($later, "x");
		verb("wait 6s");	# and it takes nothing for a second period
		all($_, "thanks") for $s, $t;
		print length end($s), " ", length end($t);
	EOF
	assert_eq "$output" '20000 20000'
}

@test "partsim limit-bytes: the end comes, whatever was under way behind the limit" {
	up
	want='b: 0123456789
b: end'
	# The end of the sender waits with its bytes.
	both <<-'EOF'
		! partsim -q delay n1 n2 50ms
		! partsim -q limit-bytes n1 n2 11
		send a 0123456789
		send a more
		shut a
		recv b
		recv b
		! partsim -q clear
	EOF
	# So does a message that is to change places with the next.
	partsim -q frame n1 n2 line
	partsim -q reorder n1 n2 1
	partsim -q limit-bytes n1 n2 8
	rm net/n2/raft
	perls <<-'EOF'
		my $l = l("net/n2/raft", 8); my $c = c("net/n1/to/n2");
		my $s = a($l);
		all($c, "one\ntwo\nsix\n");
		print end($s);
	EOF
	assert_eq "$output" $'two\none'
}

@test "partsim: loss, dup, reorder, corrupt of lines" {
	up
	partsim -q frame n1 n2 line
	want='b: 1
ok links=2 conns=1
b: 3
b: 3
ok links=2 conns=1
b: 5
b: 5
ok links=2 conns=1
b: 8
b: 7
ok links=2 conns=1
b: '$'\x19\n''ok
b: whole'
	NET=$net plays <<-'EOF'
		listen L net/n2/raft
		open a net/n1/to/n2
		accept b L
		send a 1
		recv b
		! partsim loss n1 n2 1 count 1
		raw a 2
		send a
		send a 3
		recv b
		! partsim -q clear
		! partsim -q dup n1 n2 0
		send a 3
		recv b
		! partsim dup n1 n2 100% count 1
		send a 5
		recv b
		recv b
		! partsim reorder n1 n2 1 count 1
		# Both must be there within 20 ms.
		! kill -STOP $NET
		send a 7
		send a 8
		! kill -CONT $NET
		recv b
		recv b
		! partsim corrupt n1 n2 1 count 1
		send a 9
		recv b
		! partsim assert bit
		send a whole
		recv b
	EOF
}

@test "partsim loss, dup, reorder, corrupt: over TCP, opened by either, one way" {
	up
	partsim -q frame n1 n2 line
	want='b: 2
b: 3
b: 3
b: 5
b: 4
a: back
b: whole'
	NET=$net each <<-'EOF'
		! partsim -q loss n1 n2 1 count 1 oneway
		send a 1
		send a 2
		recv b
		! partsim -q clear
		! partsim -q dup n1 n2 1 count 1 oneway
		send a 3
		recv b
		recv b
		! partsim -q clear
		! partsim -q reorder n1 n2 1 count 1 oneway
		# Both must be there within 20 ms.
		! kill -STOP $NET
		send a 4
		send a 5
		! kill -CONT $NET
		recv b
		recv b
		! partsim -q clear
		! partsim -q loss n1 n2 1 oneway
		send b back
		recv a
		! partsim -q clear
		send a whole
		recv b
		close a
		close b
	EOF
}

@test "partsim: messages of every framing" {
	up
	local one two frame
	for frame in u32be u32le resp; do
		partsim -q frame n1 n2 $frame
		partsim -q dup n1 n2 1
		partsim -q corrupt n1 n2 1 count 1
		case $frame in
		u32be) one='\0\0\0\3abc' two='\0\0\0\0' ;;
		u32le) one='\3\0\0\0abc' two='\0\0\0\0' ;;
		resp) one='*1\r\n$3\r\nabc\r\n' two='+OK\r\n' ;;
		esac
		spawn_ready perl -MSocket -e 'socket(L, AF_UNIX, SOCK_STREAM, 0);
		    unlink "net/n2/raft"; bind(L, sockaddr_un("net/n2/raft"));
		    listen(L, 5); $| = 1; print "ready\n"; accept(S, L);
		    print while sysread(S, $_, 1000)'
		# shellcheck disable=SC2059
		printf "$one$two" | perl -MSocket -e 'socket(S, AF_UNIX,
		    SOCK_STREAM, 0); connect(S, sockaddr_un("net/n1/to/n2"));
		    # Byte by byte: a message is one however it comes.
		    while (sysread(STDIN, $b, 1)) { syswrite(S, $b) }
		    shutdown(S, 1); sysread(S, $b, 1)'
		wait_status 0
		# shellcheck disable=SC2059
		printf "ready\n$one$one$two$two" >want
		# One bit of the content differs in both copies of the first.
		run -1 cmp want "$spawn_out"
		assert_eq "$(cmp -l want "$spawn_out" | wc -l)" 2 'bytes that differ'
		partsim -q clear
	done
}

@test "partsim corrupt: a message without content is none of those counted" {
	up
	partsim -q frame n1 n2 resp
	partsim -q corrupt n1 n2 1 count 2
	perls <<-'EOF'
		my $l = l("net/n2/raft", 1); my $c = c("net/n1/to/n2"); my $s = a($l);
		my @sent = ("+OK\r\n", ":7\r\n", ("\$3\r\nabc\r\n") x 3);
		all($c, join("", @sent)); shutdown($c, 1);
		my $got = end($s);
		print substr($got, 0, length $_, "") eq $_ ? "whole\n" : "changed\n"
		    for @sent;
	EOF
	assert_eq "$output" 'whole
whole
changed
changed
whole'
	assert_eq "$(partsim log -d | grep conn)" 'n1 n2 conn 1 frame 3 corrupt
n1 n2 conn 1 frame 4 corrupt'
}

@test "partsim: half a message keeps its place before an end, a half-close, no frame" {
	up
	partsim -q frame n1 n2 line
	want='b: 7
b: end in a line
d: silent
d: end in a line
c: still
f: half
f: 8'
	plays <<-'EOF'
		listen L net/n2/raft
		open a net/n1/to/n2
		accept b L
		! partsim -q reorder n1 n2 1 count 1
		send a 7
		raw a half
		close a
		recv b
		recv b
		close b
		! partsim -q clear
		open c net/n1/to/n2
		accept d L
		raw c half
		recv d 40
		! partsim -q half-close n1 n2
		recv d
		send d still
		recv c
		close c
		close d
		open e net/n1/to/n2
		accept f L
		raw e ha
		! partsim -q wait conns n1 n2 1 within 30s
		raw e lf
		send e
		recv f
		raw e 8
		! partsim -q frame n1 n2 none
		send e
		recv f
	EOF
}

@test "partsim frame none: what there is of a message goes on at once" {
	up
	partsim -q frame n1 n2 line
	want='ok
b: abcdefg'
	plays <<-'EOF'
		listen L net/n2/raft
		open a net/n1/to/n2
		accept b L
		raw a abcde
		! partsim wait carried n1 n2 5 within 50ms 2>&-
		! partsim -q frame n1 n2 none
		! partsim wait carried n1 n2 5 within 30s
		send a fg
		recv b
	EOF
}

@test "partsim: a doubled message is not reordered, a reordered one not for ever" {
	up
	partsim -q frame n1 n2 line
	partsim -q dup n1 n2 1
	partsim -q reorder n1 n2 1
	want='b: 1
b: 1
b: 2'
	plays <<-'EOF'
		listen L net/n2/raft
		open a net/n1/to/n2
		accept b L
		send a 1
		recv b
		recv b
		! partsim -q clear
		! partsim -q reorder n1 n2 1
		send a 2
		recv b
	EOF
	# It was late, but changed places with none.
	run -1 partsim assert bit
	assert_match "$stderr" 'reorder touched nothing'
}

@test "partsim: half a message waits for its other half, and is not lost with it" {
	up
	partsim -q frame n1 n2 u32be
	want='b: silent
b: abcd'
	plays <<-'EOF'
		listen L net/n2/raft
		open a net/n1/to/n2
		accept b L
		! perl -e 'print "x"' >/dev/null
		raw a ab
		recv b 100
		raw a cd
		send a
		close a
		recv b
	EOF
}

@test "partsim: p=0 changes nothing" {
	up
	partsim -q frame n1 n2 line
	for fault in loss dup reorder corrupt; do
		partsim -q $fault n1 n2 0
	done
	partsim -q delay n1 n2 5s p 0
	partsim -q cut n1 n2 mode reset p 0
	spawn_ready "$peer" drain net/n2/raft
	"$peer" source net/n1/to/n2 20000000
	wait_status 0
	run -0 tail -n 1 "$spawn_out"
	assert_match "$output" '^20000000 bytes'
}

# --- events ------------------------------------------------------------------------------------

@test "partsim reset: open connections only, RST and ECONNRESET" {
	up
	want='b: x
a: y
ok conns=1 reset=1 closed=0
a: reset
b: reset
d: new'
	both <<-'EOF'
		send a x
		recv b
		send b y
		recv a
		! partsim reset n1 n2
		recv a
		recv b
		open c VIA
		accept d L
		send c new
		recv d
		close c
		close d
	EOF
}

@test "partsim reset, half-close: opened by either" {
	up
	want='a: x
b: y
a: reset
b: reset'
	each <<-'EOF'
		send b x
		recv a
		send a y
		recv b
		! partsim -q reset n2 n1
		recv a
		recv b
		close a
		close b
	EOF
	want='b: end
a: still'
	each <<-'EOF'
		! partsim -q half-close n1 n2
		recv b
		send b still
		recv a
		close a
		close b
	EOF
}

@test "partsim reset p: drawn anew each time" {
	up
	spawn_ready "$peer" echo net/n2/raft
	mkfifo in
	exec 8<>in
	spawn "$peer" many net/n1/to/n2 64 <in
	wait_until 5 partsim -q assert conns n1 n2 64
	for _ in $(seq 40); do partsim -q reset n1 n2 p 20%; done
	# 64 * 0.8^40 are 0.008.
	run -0 partsim assert conns n1 n2 0
	run -0 partsim log -d
	assert_match "$output" 'conn [0-9]+ event 2 reset'
	echo q >&8
}

@test "partsim reset count and p" {
	up
	spawn_ready "$peer" echo net/n2/raft
	mkfifo in
	exec 8<>in
	spawn "$peer" many net/n1/to/n2 20 <in
	wait_until 5 grep -q 'open 20' "$spawn_out"
	wait_until 5 partsim -q assert conns n1 n2 20
	run -0 partsim reset n1 n2 p 0
	assert_match "$output" 'conns=0'
	run -0 partsim reset n1 n2 count 3
	assert_match "$output" 'conns=3'
	run -0 partsim assert conns n1 n2 17
	run -0 partsim reset n1 n2 p 50%
	assert_match "$output" 'conns=([3-9]|1[0-4]) '
	echo q >&8
}

@test "partsim half-close: one side sees the end, the other way goes on" {
	up
	want='ok conns=1
b: end
a: still'
	both <<-'EOF'
		! partsim half-close n1 n2
		recv b
		send a into the void
		send b still
		recv a
	EOF
}

@test "partsim: what one end does to a connection reaches the other" {
	up
	want='b: last
b: reset'
	both <<-'EOF'
		send a last
		send b not taken
		recv b
		! partsim -q delay n1 n2 50ms
		# TCP says RST, a Unix socket that something was not read.
		reset a
		recv b
		! partsim -q clear
		close b
	EOF
}

# bats test_tags=timed
@test "partsim: ends and resets travel in order with the bytes" {
	up
	want='b: silent
b: last
b: end'
	both <<-'EOF'
		! partsim -q delay n1 n2 500ms
		send a last
		close a
		recv b 20
		recv b
		recv b
		! partsim -q clear
	EOF
}

@test "partsim pause, resume, kill" {
	up
	mkfifo never
	spawn sh -c 'read -r _ <never'
	local pid=$spawned
	run -0 partsim node n1 pid "$pid"
	assert_match "$output" 'pids=1'
	run -0 partsim pause n1
	wait_until 5 grep -q ') T ' "/proc/$pid/stat"	# once it is scheduled
	run -0 partsim status
	assert_match "$output" "node n1 pid=$pid paused=yes"
	run -0 partsim resume n1
	assert_match "$(cut -d' ' -f3 "/proc/$pid/stat")" '[SRD]'
	run -0 partsim kill n1
	wait_status 137 "$pid"
	run -69 partsim pause n1
}

@test "partsim pause: a thread that waits in the kernel lets no other one run" {
	up
	cat >threads.c <<-'EOF'
		#include <pthread.h>
		#include <signal.h>
		#include <sys/prctl.h>
		#include <unistd.h>
		static void *idle(void *arg) { for (;;) pause(); }
		int main(void) {
			pthread_t t;
			pthread_create(&t, 0, idle, 0);
			if (vfork() == 0) {	/* like a long fsync(2) */
				prctl(PR_SET_PDEATHSIG, SIGKILL);
				write(1, "ready\n", 6);
				idle(0);
			}
		}
	EOF
	${CC:-cc} -pthread -o threads threads.c
	spawn_ready ./threads
	partsim -q node n1 pid "$spawned"
	partsim -q pause n1
	wait_until 5 grep -q ') T ' "/proc/$spawned"/task/*/stat
	partsim -q resume n1
	run -1 grep -q ') T ' "/proc/$spawned"/task/*/stat
	partsim -q kill n1
}

@test "partsim pause, kill: process 1, which would ignore them, is an error" {
	local verb box=(unshare --map-root-user --pid --fork --mount-proc)
	"${box[@]}" true 2>/dev/null || skip 'name spaces are not permitted'
	echo 'node n1 pid 1' >scenario
	for verb in pause kill; do
		run -77 "${box[@]}" sh -c '"$@"; exit' sh \
		    partsim run -f scenario partsim $verb n1
	done
}

@test "partsim resume, liveness: dead processes, and nodes without, stop nothing" {
	up 3
	spawn sleep 60
	local dead=$spawned
	spawn sleep 60
	partsim -q node n2 pid "$dead" "$spawned"
	partsim -q pause n2
	kill -KILL "$dead"
	wait_status 137 "$dead"
	run -0 partsim resume all
	assert_eq "$output" 'ok processes=1'
	assert_match "$(cut -d' ' -f3 "/proc/$spawned/stat")" '[SRD]'
	partsim -q pause n2
	run -0 partsim liveness n1,n2
	assert_match "$(cut -d' ' -f3 "/proc/$spawned/stat")" '[SRD]'
	# Who was named and has none is told, after the others.
	run -69 partsim pause n1,n2
	assert_eq "$stderr" 'partsim: no process of n1 is registered (node n1 pid P)'
	wait_until 5 grep -q ') T ' "/proc/$spawned/stat"	# once it is scheduled
}

@test "partsim: a process that nobody has waited for has ended" {
	up
	run -0 perl -e '
	    $SIG{ALRM} = sub { die "not yet" }; alarm 60;
	    my $pid = fork // die;
	    exec "sleep", 60 if !$pid;
	    sub say { system("partsim @_ 2>&1; echo status \$?") }
	    say("node n1 pid $pid"); say("kill n1");
	    until (`cat /proc/$pid/stat` =~ /\) Z /) { }
	    say("pause n1"); say("node n2 pid $pid");
	    say("status | grep ^node");
	    say("status json | grep pid | cut -d , -f 3,4")'
	assert_eq "$(sed 's/pid=[0-9]*/pid=P/; s/process [0-9][0-9]*/process P/' \
	    <<<"$output")" 'ok pids=1 joined=0
status 0
ok processes=1
status 0
partsim: no process of n1 is left (node n1 pid P)
status 69
partsim: no process P
status 69
node n1 pid=P paused=no ended=yes
status 0
"paused":false,"ended":true}
status 0'
}

@test "partsim: what it paused goes on when it ends" {
	up
	local net=$spawned
	spawn sleep 60
	partsim -q node n1 pid "$spawned"
	partsim -q pause n1
	partsim -q quit
	wait_status 0 "$net"
	assert_match "$(cut -d' ' -f3 "/proc/$spawned/stat")" '[SRD]'
}

# bats test_tags=timed
@test "partsim rate: a connection that finds the buffer full gets its part" {
	up 2 -b 1M
	partsim -q rate n1 n2 1mbps
	partsim -q delay n1 n2 50ms
	perls <<-'EOF'
		my $l = l("net/n2/raft", 9);
		sub sender {
			my $c = c("net/n1/to/n2");
			push @s, a($l);
			if (!fork) { close $_ for @s; 1 while syswrite($c, "x" x 65536); exit }
		}
		sub take {
			@got = (0, 0);
			while ($got[0] + $got[1] < $_[0]) {
				my $r = "";
				vec($r, fileno($_), 1) = 1 for @s;
				select($r, undef, undef, undef);
				vec($r, fileno($s[$_]), 1) and
				    $got[$_] += sysread($s[$_], my $b, 65536) for 0..$#s;
			}
		}
		sender; 1 until `partsim status` =~ /buffered=\d{7}/;
		sender; take(1) until $got[1];
		take(500000) for 1, 2;
		print "@got";
	EOF
	[ "${output% *}" -lt $((${output#* } * 2)) ]
}

# bats test_tags=timed
@test "partsim rate: a slow link saves nothing up while it rests" {
	up
	partsim -q rate n1 n2 1kbps
	partsim -q wait 200ms
	perls <<-'EOF'
		my $l = l("net/n2/raft", 1); my $c = c("net/n1/to/n2"); my $s = a($l);
		my $start = Time::HiRes::time;
		all($c, "x" x 200); shutdown($c, 1); end($s);
		print int 1000 * (Time::HiRes::time - $start);
	EOF
	[ "$output" -ge 180 ]
}

@test "partsim frame oneway: half a message passes in the other direction" {
	up
	partsim -q frame n1 n2 line oneway
	perls <<-'EOF'
		my $l = l("net/n2/raft", 1); my $c = c("net/n1/to/n2"); my $s = a($l);
		all($c, "whole\nhalf");
		all($s, "back");
		sysread($c, my $back, 99);
		sysread($s, my $there, 99);
		print "$back $there";
	EOF
	assert_eq "$output" 'back whole'
}

@test "partsim frame: counts an open connection once" {
	up
	want='b: x
a: y
ok links=2 unframed=1'
	conversation unix '' 'send a x
		recv b
		send b y
		recv a
		! partsim frame n1 n2 line' "$want"
}

@test "partsim rate: a heartbeat takes no part of the buffer, recognised late or not" {
	up 2 -b 1M
	partsim -q node n2 listen unix:shared to unix:net/n2/raft
	partsim -q rate n1 n2 1mbps
	partsim -q delay '?,n1' n2 1h
	perls <<-'EOF'
		sub buffered { `partsim status` =~ /buffered=(\d+)/; $1 }
		my $l = l("net/n2/raft", 9);
		for my $via ("net/n1/to/n2", "shared") {
			my $before = buffered;
			push @s, c($via), a($l);
			all($s[-2], "beat\n");
			1 until buffered > $before;
		}
		print `partsim node n1 pid $$`;
		my $bulk = c("net/n1/to/n2");
		my $pid = fork or do { all($bulk, "x" x 2000000); exit };
		1 until buffered > 1000000 or time - $^T > 20;
		kill 9, $pid;
		wait;
		print buffered > 1000000 ? "full" : buffered;
	EOF
	assert_eq "$output" $'ok pids=1 joined=1\nfull'
}

@test "partsim half-close: half a message for a dead peer costs the link no buffer" {
	up
	partsim -q frame n1 n2 line
	perls <<-'EOF'
		my $l = l("net/n2/raft", 8); my $c = c("net/n1/to/n2");
		my $s = a($l);
		verb("half-close n1 n2"); verb("hold n1 n2");
		shutdown($c, SHUT_RD);
		all($s, "whole\n" . "x" x 30000);
		1 until `partsim status n1 n2` =~ / held=30006 /;
		verb("heal"); verb("wait conns n1 n2 0 within 30s");
		close($c); close($s);
		1 until `partsim status` =~ / conns=0 buffered=0 /;
		verb("frame n1 n2 none");
		$c = c("net/n1/to/n2"); $s = a($l);
		verb("hold n1 n2");
		all($s, "x" x 20000);
		1 until `partsim status n1 n2` =~ / held=20000 /;
	EOF
}

# bats test_tags=timed
@test "partsim rate: a slow link carries bytes while other verbs come" {
	up
	perls <<-'EOF'
		my $l = l("net/n2/raft", 1); my $c = c("net/n1/to/n2");
		my $s = a($l);
		verb("rate n1 n2 1kbps");
		verb("every 5ms rate n1 n2 1kbps");
		verb("flap n1 n2 up 5ms down 1ms");
		all($c, "x" x 300);
		verb("wait carried n1 n2 300 within 20s");
	EOF
}

# bats test_tags=timed
@test "partsim rate: a slow link carries bytes while its rate changes" {
	up
	partsim -q rate n1 n2 8000bit
	partsim -q every 7ms rate n1 n2 9600bit
	partsim -q every 11ms rate n1 n2 8000bit
	perls <<-'EOF'
		my $l = l("net/n2/raft", 1); my $c = c("net/n1/to/n2");
		all($c, "x" x 600);
		verb("wait carried n1 n2 600 within 20s");
	EOF
}

@test "partsim rate: a piece that waits shrinks with the rate" {
	up
	partsim -q rate n1 n2 200mbps
	partsim -q slice n1 n2 1 gap 1h
	perls <<-'EOF'
		my $l = l("net/n2/raft", 1); my $c = c("net/n1/to/n2");
		my $s = a($l);
		verb("cut n1 n2"); all($c, "x" x 20000);
		1 until `partsim status n1 n2` =~ / held=20000 /;
		verb("heal"); verb("wait carried n1 n2 1");
		verb("rate n1 n2 1bps"); verb("slice n1 n2 1M");
		verb("wait carried n1 n2 257");
		print `partsim status n1 n2` =~ / carried=(\d+)/;
	EOF
	assert_eq "$output" 257
}

# bats test_tags=timed
@test "partsim rate: a link saves nothing up while it is cut" {
	up
	partsim -q rate n1 n2 1kbps
	perls <<-'EOF'
		my $ctl = c("net/control");
		sub ask { all($ctl, "@_\n"); readline($ctl) =~ /^ok/ or die "@_" }
		my $l = l("net/n2/raft", 1); my $c = c("net/n1/to/n2");
		my $s = a($l);
		my $start = Time::HiRes::time;
		all($c, "x" x 200); shutdown($c, 1);
		ask("wait bit"); ask("cut n1 n2");
		my $open = Time::HiRes::time - $start;
		ask("wait 300ms");
		$start = Time::HiRes::time;
		ask("heal"); end($s);
		print int 1000 * ($open + Time::HiRes::time - $start);
	EOF
	[ "$output" -ge 180 ]
}

@test "partsim loss, node: say when a connection escapes the message faults" {
	up
	partsim -q node n2 listen unix:shared to unix:net/n2/raft
	partsim -q frame n1 n2 line
	perls <<-'EOF'
		my $l = l("net/n2/raft", 1); my $c = c("shared"); my $s = a($l);
		all($c, "early\n"); readline($s);
		print `partsim node n1 pid $$`, `partsim loss n1 n2 1`;
		print `partsim loss n2 n1 1 oneway`;
	EOF
	assert_eq "$output" 'ok pids=1 joined=1 unframed=1
ok links=2 conns=1 unframed=1
ok links=1 conns=1'
	assert_eq "$(partsim log | count 'n1 n2 conn 1 .* mid-stream')" 1
}

@test "partsim rate: bytes that are thrown away take no time of the link" {
	up
	partsim -q rate n1 n2 4bps
	perls <<-'EOF'
		my $l = l("net/n2/raft", 2);
		all(my $first = c("net/n1/to/n2"), "x" x 256);
		verb("wait bit"); verb("reset n1 n2");
		verb("limit-bytes n1 n2 1");
		all(my $second = c("net/n1/to/n2"), "x" x 256);
		verb("wait carried n1 n2 1 within 20s");
	EOF
}

@test "partsim rate: connections that healing resets leave no turns behind" {
	up
	partsim -q rate n1 n2 4bps
	perls <<-'EOF'
		my $l = l("net/n2/raft", 3);
		my @c = map { c("net/n1/to/n2") } 1, 2;
		all($_, "x" x 256) for @c;
		1 until `partsim status` =~ / buffered=(\d+)/ and $1 > 4096;
		verb("cut n1 n2 mode drop");
		all($_, "x") for @c;
		1 until `partsim status n1 n2` =~ / dropped=2 /;
		verb("heal");
		all(my $new = c("net/n1/to/n2"), "x");
		verb("wait carried n1 n2 1 within 20s");
	EOF
}

@test "partsim status: held-ever counts what message faults leave to be held" {
	up
	partsim -q frame n1 n2 line
	perls <<-'EOF'
		my $l = l("net/n2/raft", 1); my $c = c("net/n1/to/n2");
		my $s = a($l);
		verb("cut n1 n2"); verb("dup n1 n2 1"); all($c, "abc\n");
		1 until `partsim status n1 n2` =~ / held=8 held-ever=(\d+)/;
		print "$1 ";
		verb("loss n1 n2 1"); all($c, "de\n");
		1 until `partsim status n1 n2` =~ /held-ever=(\d+) dropped=3 /;
		print $1;
	EOF
	assert_eq "$output" '8 8'
}

@test "partsim rate: a connection that is blocked takes no time of the link" {
	up
	partsim -q rate n1 n2 4bps
	perls <<-'EOF'
		my $l = l("net/n2/raft", 2);
		all(my $first = c("net/n1/to/n2"), "x" x 256);
		verb("wait bit"); verb("cut n1 n2 count 1");
		all(my $second = c("net/n1/to/n2"), "x");
		verb("wait carried n1 n2 1 within 20s");
	EOF
}

@test "partsim rate: the net ends well right after a reset, while other lines wait" {
	up
	partsim -q rate n1 n2 1bps
	NET=$net perls <<-'EOF'
		my $l = l("net/n2/raft", 1); my $c = c("net/n1/to/n2"); my $s = a($l);
		my @ctl = map { c("net/control") } 1, 2;
		all($c, "x" x 256);
		for (@ctl) { all($_, "wait bit\n"); sysread($_, my $ok, 3) }
		kill "STOP", $ENV{NET};
		1 until `cat /proc/$ENV{NET}/stat` =~ /\) T/;
		all($ctl[0], "\n" x 4000);
		all($ctl[1], "reset n1 n2\nquit\n");
		kill "CONT", $ENV{NET};
		end($ctl[1]);
	EOF
	wait_status 0 "$net"
}
