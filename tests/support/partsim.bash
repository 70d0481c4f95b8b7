# shellcheck shell=bash disable=SC2154,SC2034	# bats sets status, output, stderr
# partsim: what the tests of partsim share, loaded after helpers.
#
#	up [N|names] [option ...]	a net with so many nodes, seed 42;
#				$net is its pid
#	plays			play the script on stdin (see partsim_peer.c);
#				what happens must be the text in $want
#	both			the same conversation over Unix and over TCP: a is
#				n1's end, b is n2's, opened by n1; VIA is how
#	each			and also opened by n2; OPEN opens one more, TAKE
#				accepts it: c is n1's end, d is n2's; NEW is the
#				one of them that opened it, OTHER the other
#	perls			run the Perl program on stdin, with these: c PATH
#				connects, l PATH BACKLOG listens, a LISTENER accepts,
#				all SOCKET BYTES sends, end SOCKET reads to the end;
#				tc and tl are c and l for a TCP port
#
# $peer is that program, $port the first of ten ports of this test alone.

setup_file() {
	${CC:-cc} -D_GNU_SOURCE -o "$BATS_FILE_TMPDIR/peer" \
	    "$REPO/tests/support/partsim_peer.c"
}

setup() {
	setup_test
	peer=$BATS_FILE_TMPDIR/peer
	export PARTSIM_NET=$BATS_TEST_TMPDIR/net
	free_ports 10
}

up() {
	spawn_ready partsim up -s 42 -n "${1:-2}" "${@:2}"
	net=$spawned
}

plays() {
	run "$peer" play
	assert_eq "$status" 0 status
	assert_eq "$output" "$want" 'what happened'
}

# A Unix socket of which nothing was read has no reset: END is what is seen.
conversation() {	# kind back script want
	local at via here=n1 there=n2 open='open a' take='accept b'
	local script=$3 new=c other=d
	want=$4
	if [ "$2" = back ]; then
		here=n2 there=n1 open='open b' take='accept a' new=d other=c
	fi
	case $1 in
	unix)
		at=net/$there/raft via=net/$here/to/$there
		want=${want//END/end} ;;
	tcp)
		at=tcp:127.0.0.1:$port via=tcp:127.0.0.1:$((port + 1))
		[ "$2" != back ] || via=tcp:127.0.0.1:$((port + 2))
		want=${want//END/reset}
		partsim peers | grep -q "$via" ||
		    partsim -q link "$here" "$there" listen "$via" to "$at" ;;
	esac
	want=${want//NEW/$new} want=${want//OTHER/$other}
	script=${script//OPEN/open $new $via}
	script=${script//TAKE/accept $other L}
	script=${script//VIA/$via} script=${script//NEW/$new}
	echo "# $1 ${2:-}"
	plays <<-EOF
		listen L $at
		$open $via
		$take L
		${script//OTHER/$other}
	EOF
}

both() {
	local kind script say=$want
	script=$(cat)
	for kind in unix tcp; do
		conversation $kind '' "$script" "$say"
	done
}

each() {
	local kind back script say=$want
	script=$(cat)
	for kind in unix tcp; do
		for back in '' back; do
			conversation $kind "$back" "$script" "$say"
			partsim -q wait conns n1 n2 0 within 30s
			partsim -q wait conns n2 n1 0 within 30s
		done
	done
}

perls() {
	cat >script.end
	cat >script <<-'EOF'
		use Socket; use Time::HiRes "sleep"; $| = 1; $SIG{PIPE} = "IGNORE";
		alarm 60;		# what hangs ends here
		sub l { socket(my $s, AF_UNIX, SOCK_STREAM, 0);
		    bind($s, sockaddr_un($_[0])) or die $!; listen($s, $_[1]); $s }
		sub c { socket(my $s, AF_UNIX, SOCK_STREAM, 0);
		    connect($s, sockaddr_un($_[0])) or die $!; $s }
		sub lo { sockaddr_in($_[0], INADDR_LOOPBACK) }
		sub tl { socket(my $s, AF_INET, SOCK_STREAM, 0);
		    setsockopt($s, SOL_SOCKET, SO_REUSEADDR, 1);
		    bind($s, lo($_[0])) or die $!; listen($s, $_[1]); $s }
		sub tc { socket(my $s, AF_INET, SOCK_STREAM, 0);
		    connect($s, lo($_[0])) or die $!; $s }
		sub a { accept(my $s, $_[0]) or die $!; $s }
		sub all { my ($s, $b) = @_; while (length $b) {
		    my $n = syswrite($s, $b) or return; substr($b, 0, $n) = "" } }
		sub end { my ($s, $b) = ($_[0], "");
		    1 while sysread($s, $b, 1 << 18, length $b); $b }
		sub verb { system("partsim -q @_") == 0 or die "@_" }
	EOF
	cat script.end >>script
	run -0 perl script
}

count() { grep -c "$1" "${2--}" || :; }
