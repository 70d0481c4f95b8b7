#!/usr/bin/env bats
# shellcheck disable=SC2154,SC2034	# bats sets status, output, stderr
# What happens when, and what proves it.

# bats file_tags=long
bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/partsim

# A net whose two nodes have a process each, which chaos can pause.
up_with_processes() {
	local node
	up
	for node in n1 n2; do
		spawn sleep 600
		partsim -q node $node pid "$spawned"
	done
}

# --- time, evidence, log -----------------------------------------------------------------------------

# bats test_tags=timed
@test "partsim: at, every, repeat, stop, wait idle" {
	up
	run -0 partsim at +2s cut n1 n2
	assert_match "$output" '^ok id=1 at='
	run -0 partsim assert open n1 n2
	# Nothing but the clock tells that it is so.
	run -0 partsim wait idle within 1h
	run -0 partsim assert blocked n1 n2
	partsim -q heal
	partsim -q every 10ms repeat 3 hold n1 n2
	run -0 partsim wait idle within 30s
	run -0 partsim log
	assert_eq "$(grep -c ' hold n1 n2 #' <<<"$output")" 3 holds
	run -0 partsim every 10ms heal
	run -0 partsim stop
	assert_eq "$output" 'ok stopped=1'
	run -0 partsim repeat 3 heal
	# What nobody could want, or wait for.
	run -64 partsim repeat 1001 heal
	run -64 partsim repeat 2 log
	run -0 partsim stop
	run -0 partsim at +1h cut n1 n2
	assert_match "$output" 'id=4 at=36'
	run -66 partsim stop 0
	run -0 partsim at +1h repeat 2 cut n1 n2
	run -0 partsim stop 4
	assert_eq "$output" 'ok stopped=1'
	run -0 partsim status
	assert_match "$output" 'scheduled=1 '
	# From the beginning of the connection, which has not been a minute.
	run -0 partsim at 60s cut n1 n2
	run -0 partsim assert open n1 n2
	printf 'at 1h heal\nwait 300ms\nat 1h heal\n' >lines
	run -0 partsim <lines
	assert_eq "$(grep -o 'at=[0-9]*\.[0-9]' <<<"$output" | sort -u | wc -l)" 1 \
	    'times, from the beginning of the connection'
	run -0 partsim at 0 cut n1 n2
	run -0 partsim assert blocked n1 n2
}

# bats test_tags=timed
@test "partsim every, flap: a net that was stopped skips the turns it has missed" {
	up
	partsim -q every 20ms reset n1 n2
	partsim -q flap n1 n2 up 20ms down 20ms
	kill -STOP "$net"
	partsim -C other run partsim -q wait 400ms
	kill -CONT "$net"
	partsim -q wait 200ms
	run -0 partsim log json
	# However late the net is, six turns take more than one interval.
	# shellcheck disable=SC2016
	run -0 perl -MJSON::PP -ne '$e = decode_json($_);
	    next unless ($e->{by} // "") =~ /^(every|flap$)/;
	    $t = $times{$1} //= []; push @$t, $e->{t};
	    die "too soon: $_" if @$t > 5 && $$t[-1] - $$t[-6] < 0.019;
	    END { $? ||= keys %times != 2 }' <<<"$output"
}

@test "partsim: wait for bytes, connections, bites" {
	up
	want='ok
ok
ok'
	plays <<-'EOF'
		listen L net/n2/raft
		open a net/n1/to/n2
		! partsim wait conns n1 n2 1 within 30s
		send a 0123456789
		! partsim wait carried n1 n2 11 within 30s
		! partsim -q cut n1 n2
		send a x
		! partsim wait bit n1 n2 within 30s
	EOF
}

@test "partsim: an idle connection is no evidence" {
	up
	want='partsim: cut touched nothing
ok
partsim: cut touched nothing'
	plays <<-'EOF'
		listen L net/n2/raft
		open a net/n1/to/n2
		accept b L
		! partsim -q cut n1 n2
		! partsim assert bit 2>&1
		send a x
		! partsim wait bit within 30s
		! partsim -q heal
		! partsim -q cut n1 n2
		! partsim assert bit 2>&1
	EOF
}

@test "partsim: a delay of nothing is no evidence" {
	up
	want='b: x
partsim: delay touched nothing'
	plays <<-'EOF'
		listen L net/n2/raft
		open a net/n1/to/n2
		accept b L
		! partsim -q delay n1 n2 0
		send a x
		recv b
		! partsim assert bit 2>&1
	EOF
}

@test "partsim assert bit: a fault that is repeated, a partition that is ended" {
	up
	want='b: x
partsim: nothing between n1 and n2 was touched
b: y'
	plays <<-'EOF'
		listen L net/n2/raft
		open a net/n1/to/n2
		accept b L
		! partsim -q oneway n2 n1
		! partsim -q delay n1 n2 1ms
		send a x
		recv b
		! partsim -q clear
		! partsim -q oneway n2 n1
		! partsim assert bit n1 n2 2>&1
		! partsim -q partition n1 n2
		send a y
		! partsim -q wait bit n1 n2 within 30s
		! partsim -q partition pairs n1/n1
		recv b
		! partsim -q assert bit n1 n2
	EOF
}

@test "partsim -t: bytes are sent once, and received as far as they arrive" {
	up 2 -t trace
	partsim -q frame n1 n2 line
	want='b: bb
b: bb
b: end in a line'
	plays <<-'EOF'
		listen L net/n2/raft
		open a net/n1/to/n2
		accept b L
		! partsim -q loss n1 n2 1 count 1
		! partsim -q dup n1 n2 1 count 1
		send a a
		send a bb
		recv b
		recv b
		! partsim -q limit-bytes n1 n2 7
		send a cccccccc
		recv b
	EOF
	run -0 partsim assert bit
	partsim -q loss n1 n2 1 count 1
	run -1 partsim assert bit
	partsim -q quit
	assert_match "$(grep -oE '(send|receive) [0-9]+' trace | xargs)" \
	    '^send 2 send 3 receive 3 receive 3 send 9 receive 7$'
}

@test "partsim diagram: bytes that wait for a slow reader are counted once" {
	up
	perls <<-'EOF'
		my $l = l("net/n2/raft", 1);
		my $c = c("net/n1/to/n2");
		my $s = a($l);
		if (!fork) { all($c, "x" x (2 << 20)); exit }
		close $c;
		select(undef, undef, undef, .002) while sysread($s, $b, 65536);
	EOF
	assert_match "$(partsim diagram)" '-2(.0)?M'
}

@test "partsim assert bit A B: what ended before the last fault is no evidence of it" {
	up
	want='b: x
ok
ok
partsim: nothing between n1 and n2 was touched
ok
ok
partsim: nothing between n1 and n2 was touched'
	plays <<-'EOF'
		listen L net/n2/raft
		open a net/n1/to/n2
		accept b L
		! partsim -q delay n1 n2 1ms
		send a x
		recv b
		! partsim assert bit n1 n2
		! partsim -q clear
		! partsim assert bit n1 n2
		! partsim -q cut n1 n2
		! partsim assert bit n1 n2 2>&1
		! partsim -q heal
		! partsim reset n1 n2 | cut -c 1-2
		! partsim assert bit n1 n2
		! partsim -q oneway n2 n1
		! partsim assert bit n1 n2 2>&1
	EOF
}

@test "partsim assert bit: a delayed end of file is no evidence" {
	up
	partsim -q delay n1 n2 1ms
	want='b: end
partsim: delay touched nothing'
	both <<-'EOF'
		close a
		recv b
		! partsim assert bit 2>&1
	EOF
}

@test "partsim assert bit: a cut that was healed is no evidence of the others" {
	up 3
	want='ok
partsim: cut touched nothing'
	plays <<-'EOF'
		listen L net/n2/raft
		open a net/n1/to/n2
		accept b L
		! partsim -q cut n1 n2
		send a x
		! partsim wait bit within 30s
		! partsim -q cut n1 n3
		! partsim -q heal n1 n2
		! partsim -q cut n2 n3
		! partsim assert bit 2>&1
	EOF
}

@test "partsim assert bit A B,C: the newest fault of all these links counts" {
	up 3
	want='ok
partsim: nothing between n1 and n2,n3 was touched
partsim: nothing between n1 and n3 was touched
ok
partsim: nothing between all and all was touched'
	plays <<-'EOF'
		listen L net/n2/raft
		open a net/n1/to/n2
		accept b L
		! partsim -q cut n1 n2
		send a x
		! partsim wait bit within 30s
		! partsim -q heal
		! partsim -q cut n1 n3
		! partsim assert bit n1 n2,n3 2>&1
		! partsim assert bit n1 n3 2>&1
		! partsim -q heal
		! partsim -q partition n1 n2,n3
		send a x
		! partsim wait bit n1 n2 within 30s
		! partsim -q partition n1,n2 n3
		! partsim assert bit all all 2>&1
	EOF
}

@test "partsim assert bit: a flap or chaos to come has touched nothing" {
	up
	want='partsim: chaos touched nothing
partsim: chaos touched nothing
partsim: flap touched nothing
partsim: nothing between n1 and n2 was touched'
	plays <<-'EOF'
		listen L net/n2/raft
		open a net/n1/to/n2
		accept b L
		! partsim -q reset n1 n2
		! partsim -q assert bit
		! partsim -q chaos 1h min 1m max 1m
		! partsim assert bit 2>&1
		! partsim -q chaos stop
		! partsim assert bit 2>&1
		open c net/n1/to/n2
		accept d L
		! partsim -q reset n1 n2
		! partsim -q assert bit n1 n2
		! partsim -q flap n1 n2 up 1h down 1s
		! partsim assert bit 2>&1
		! partsim assert bit n1 n2 2>&1
	EOF
}

@test "partsim assert bit: a flap is one fault, however often it comes" {
	up
	want='ok'
	plays <<-'EOF'
		listen L net/n2/raft
		open a net/n1/to/n2
		accept b L
		! partsim -q flap n1 n2 up 1ms down 300ms
		! until partsim -q assert blocked n1 n2; do partsim -q wait 20ms; done
		send a x
		! partsim -q wait bit within 30s
		! until partsim log | grep -c 'n1 n2 down' | grep -q 3; do partsim -q wait 20ms; done
		! partsim assert bit 2>&1
	EOF
}

@test "partsim assert bit: chaos is one fault, whatever its last turn touched" {
	up
	perls <<-'EOF'
		my $l = l("net/n2/raft", 1); my $c = c("net/n1/to/n2");
		my $s = a($l);
		verb("chaos 2h faults reset min 1ms max 1ms");
		verb("wait 50ms"); verb("chaos stop");
	EOF
	grep -q ' reset n. n. chaos # conns=1 ' <(partsim log)
	# More turns, as the log has them, on links that nobody uses.
	printf '%s chaos\n' 'reset n1 n2' 'cut n1 n2' heal 'delay n1 n2 1s' heal \
	    'rate n1 n2 1kbps' heal 'partition n1' heal | partsim -q
	run -0 partsim assert bit
	partsim -q <<<$'chaos 2h faults cut min 1ms max 1ms\nwait 50ms'
	run -1 partsim assert bit
	assert_eq "$stderr" 'partsim: chaos touched nothing'
}

@test "partsim assert bit: chaos that has only paused does not count as touching" {
	up_with_processes
	perls <<-'EOF'
		my $l = l("net/n2/raft", 1); my $c = c("net/n1/to/n2");
		my $s = a($l);
		verb("reset n1 n2"); verb("assert bit");
	EOF
	partsim -q <<<$'chaos 20ms faults pause\nwait idle'
	run -1 partsim assert bit
	assert_eq "$stderr" 'partsim: chaos touched nothing'
}

@test "partsim chaos: a new one begins without the fault that liveness has kept" {
	up
	partsim -q chaos 2h faults cut min 1ms max 1h
	wait_until 30 partsim assert blocked n1 n2
	partsim -q liveness n1
	run -0 partsim assert blocked n1 n2
	partsim -q chaos 2h min 1h
	run -0 partsim assert open n1 n2
}

@test "partsim reset: one of nobody is no fault" {
	up
	run -66 partsim reset n1 n9
	run -1 partsim assert bit
	assert_eq "$stderr" 'partsim: no fault was ever set'
}

@test "partsim partition: what the one before has touched is no evidence of the next" {
	up 3
	want='ok
ok
b: x
partsim: partition touched nothing'
	plays <<-'EOF'
		listen L net/n2/raft
		open a net/n1/to/n2
		accept b L
		! partsim -q partition n1 n2,n3
		send a x
		! partsim wait bit within 30s
		! partsim -q partition n1 n2 n3
		! partsim assert bit
		! partsim -q partition n1,n2 n3
		recv b
		! partsim assert bit 2>&1
	EOF
}

@test "partsim at: a line that fails later is in the log, and is no fault there" {
	up
	run -0 partsim at +1ms cut n1 n9
	run -0 partsim wait idle within 30s
	run -0 partsim log
	assert_match "$output" '# at [0-9.]+ failed: cut n1 n9: no node "n9"'
}

@test "partsim -f: a scenario; an unknown word is told with its line" {
	printf 'node n1\nnode n2\n\nfrobnicate n1\n' >bad
	run -65 partsim up -f bad
	assert_eq "$stderr" 'partsim: bad:4: unknown word "frobnicate"; partsim -h lists the verbs'
	[ ! -e net ]
	printf 'node n1\nnode n2\ncut n1 n9\n' >bad
	run -66 partsim up -f bad
	assert_eq "$stderr" 'partsim: bad:3: no node "n9"'
	printf 'node n1\nnode n2\nat +50ms quit\n' >good
	run -0 partsim up -f good
	assert_eq "$output" ready
	run -66 partsim up -f missing
}

@test "partsim -f: a directory is no file, 66" {
	mkdir scenarios
	run -66 partsim run -n 2 -f scenarios touch ran
	assert_eq "$stderr" 'partsim: scenarios: Is a directory'
	run -66 partsim up -f scenarios
	[ ! -e ran ]
	[ ! -e net ]
}

@test "partsim: the log replays as it is" {
	up 5
	partsim -q partition majority
	partsim -q partition bridge
	partsim -q delay n1 n2 5ms jitter 1ms
	partsim -q cut n1 n2 mode drop p 0.5 count 7
	partsim -q heal
	partsim -q cut n1 n2 chaos
	partsim -q heal chaos
	# There will be other processes.
	spawn sleep 60
	partsim -q node n1 pid "$spawned"
	partsim -q pause n1
	partsim -q resume n1
	partsim log >log
	partsim log -d >decisions
	partsim -q quit
	wait_status 0 "$net"
	up 1 -f "$PWD/log"
	run -0 partsim wait idle within 30s
	partsim log -d >again
	# The second net brought a seed and a node of its own.
	run -0 diff <(grep -Ev '^(seed|node n1$)' decisions) \
	    <(grep -Ev '^(seed|node n1$)' again)
}

@test "partsim -f: the scenario is not overwritten by the log or the trace" {
	local to
	printf 'assert bit\n' >scenario
	ln scenario link
	for to in '-l scenario' '-t scenario' '-l link' '-t ./scenario'; do
		# shellcheck disable=SC2086
		run -64 partsim run -n 2 -f scenario $to true
		assert_match "$stderr" 'this file holds the scenario'
		# shellcheck disable=SC2086
		run -64 partsim up -n 2 $to -f - <scenario
	done
	assert_file scenario 'assert bit'
	run -1 partsim run -n 2 -f scenario -l log -t trace true
}

@test "partsim -f: a new log is not taken for a missing scenario" {
	run -66 partsim run -n 2 -f again -l again true
	run -66 partsim run -n 2 -f again -t again true
	[ ! -e again ]
}

@test "partsim -s: counts more than the seed of a scenario" {
	printf 'node n1\n at 0 seed 7 # as in a log\nassert bit\n' >scenario
	run -1 partsim up -f scenario
	assert_match "$stderr" 'again with -s 7$'
	run -1 partsim up -s 8 -f scenario
	assert_match "$stderr" 'again with -s 8$'
	# Whoever asks the net itself is obeyed.
	up
	run -0 partsim seed 9
	assert_eq "$output" 'ok seed=9'
}

# bats test_tags=slow
@test "partsim: the log replays, however many nodes there are" {
	local shape
	up 64
	for shape in bridge majorities-ring; do
		partsim -q partition $shape
		partsim status | grep -c ' blocked ' >cut.$shape
		partsim status | awk '$3 == "blocked" { print $1, $2 }' >$shape
		partsim log >log.$shape
	done
	partsim -q quit
	wait_status 0 "$net"
	for shape in bridge majorities-ring; do
		up 1 -f "$PWD/log.$shape"
		run -0 partsim wait idle within 30s
		partsim status | awk '$3 == "blocked" { print $1, $2 }' |
		    cmp - $shape
		[ "$(wc -l <$shape)" -gt 1900 ]
		partsim -q quit
		wait_status 0 "$net"
	done
	up 4
	run -64 partsim partition majorities-ring n1
	run -64 partsim partition bridge n1,n2
	run -64 partsim partition bridge n1,n2,n3,n1
	run -66 partsim partition bridge n1,n2,n3,n5
	run -0 partsim partition bridge n3,n1,n2,n4
	run -0 partsim assert blocked n1 n2,n4
	run -0 partsim assert open n3 all
}

# bats test_tags=slow
@test "partsim: the log replays, however long the requests were" {
	local long list='' pairs i
	printf -v long 'x%.0s' {1..20}
	for i in {10..63}; do list+=,n$i$long; done
	up "${list#,}"
	printf -v pairs " n%d$long/n63$long" {10..62} {10..62} {10..62}
	partsim -q "partition pairs$pairs"
	list=${list#,}$list
	partsim -q flap "$list" "$list" down
	partsim -q flap "$list" "$list" up 1h down 1h
	partsim log >log
	partsim -q quit
	wait_status 0
	grep -q 'flap .* stop' log
	up 1 -f log
	run -0 partsim wait idle within 30s
	run -0 partsim assert blocked "n10$long" "n63$long"
}

@test "partsim: a line that a carriage return ends is refused, not left out" {
	printf 'cut n1 n2\rassert open n1 n2\r' >mac
	run -65 partsim run -n 2 -f mac true
	assert_match "$stderr" 'mac:1: a carriage return within the line'
	printf '# first\rassert bit\r\n' >mac
	run -65 partsim run -n 2 -f mac true
	printf '# first\r\nassert open n1 n2\r\n\r\n' >windows
	run -0 partsim run -n 2 -f windows true
	up
	run -64 partsim <mac
	run -64 partsim < <(printf '\rassert bit\n')
	run -0 partsim <windows
	assert_eq "$output" ok
}

@test "partsim: the log has each node, and what a new flap lifted" {
	spawn_ready partsim up
	net=$spawned
	partsim -q node a pid $$
	run -69 partsim node b pid 999999999
	partsim -q flap a b down
	partsim -q flap a b up 1h down 1s
	run -0 partsim assert open a,b b,a
	partsim log >log
	partsim -q quit
	wait_status 0 "$net"
	spawn_ready partsim up -f log
	run -0 partsim wait idle within 30s
	run -0 partsim assert open a,b b,a
}

@test "partsim: same seed, same traffic, same decisions, byte for byte" {
	local round
	for round in 1 2 3; do
		up 3
		partsim -q frame all all line
		partsim -q loss all all 0.3
		partsim -q dup all all 0.2
		partsim -q reorder all all 0.1
		partsim -q corrupt all all 0.1
		partsim -q partition majority
		partsim -q heal
		partsim -q cut n1 n3 p 0.5
		{
			printf 'listen L net/n2/raft\nlisten M net/n3/raft\n'
			for i in 1 2 3 4; do
				printf 'open a%d net/n1/to/n2\n' "$i"
				printf 'accept b%d L\n' "$i"
				printf 'open c%d net/n1/to/n3\n' "$i"
				for j in $(seq 50); do
					printf 'send a%d line %d\n' "$i" "$j"
				done
				[ "$round" != 2 ] || printf '! sleep 0.02\n'
			done
			for i in 1 2 3 4; do
				printf 'shut a%d\n' "$i"
			done
			for i in 1 2 3 4; do
				printf 'recv b%d\n' "$i"
			done
			# All of it has passed when the stream has ended.
			printf '! partsim wait carried n1 n2 1000 within 30s\n'
		} >script
		run -0 "$peer" play <script
		wait_until 5 partsim -q assert conns n1 n2 0
		partsim log -d >"decisions.$round"
		partsim -q quit
		wait_status 0
	done
	grep -q 'n1 n2 conn 4 frame' decisions.1
	cmp decisions.1 decisions.2
	cmp decisions.1 decisions.3
}

@test "partsim: decisions do not depend on time, nor on what the others do" {
	local round
	for round in 1 2; do
		up 3
		partsim -q frame n1 n2 line
		partsim -q reorder n1 n2 0.5
		partsim -q loss n1 n2 0.2
		partsim -q delay n1 n2 1ms jitter 1ms
		{
			printf 'listen L net/n2/raft\nopen a net/n1/to/n2\naccept b L\n'
			for i in $(seq 12); do
				printf 'send a %s\n' "$i"
				# Longer than a reordered message waits.
				[ $round != 2 ] || printf '! partsim -q wait 25ms\n'
			done
			printf 'shut a\n'
		} >script
		run -0 "$peer" play <script
		wait_until 5 partsim -q assert conns n1 n2 0
		partsim log -d >"decisions.$round"
		partsim -q quit
		wait_status 0
	done
	grep -q reorder decisions.1
	run -0 diff decisions.1 decisions.2
	# Another seed decides otherwise.
	spawn_ready partsim up -s 43 -n 3
	sed -i '/wait/d' script
	partsim -q frame n1 n2 line
	partsim -q reorder n1 n2 0.5
	partsim -q loss n1 n2 0.2
	partsim -q delay n1 n2 1ms jitter 1ms
	run -0 "$peer" play <script
	wait_until 5 partsim -q assert conns n1 n2 0
	run -1 diff <(partsim log -d | grep conn) <(grep conn decisions.1)
}

@test "partsim: what waits for the same is answered at the same time" {
	up
	mkfifo in
	exec 8<>in
	# They stay when they have their answer, so that nothing else happens.
	cat >waiter <<-'EOF'
		use Socket; $| = 1; socket(S, AF_UNIX, SOCK_STREAM, 0);
		connect(S, sockaddr_un("net/control")) or die;
		syswrite(S, "wait conns n1 n2 1\n"); print scalar <S>; <STDIN>;
	EOF
	spawn perl waiter <in
	local one=$spawn_out
	spawn perl waiter <in
	local two=$spawn_out
	wait_until 5 controls 2
	spawn_ready "$peer" echo net/n2/raft
	spawn "$peer" many net/n1/to/n2 1 <in
	wait_until 5 grep -qx ok "$one"
	wait_until 5 grep -qx ok "$two"
	printf 'q\nq\nq\n' >&8
}

# So many control connections there are, beside the listening socket.
controls() { [ "$(grep -c " $PARTSIM_NET/control\$" /proc/net/unix)" -gt "$1" ]; }

# Processor time of the net, in hundredths of a second.
ticks() { awk '{ print $14 + $15 }' "/proc/$net/stat"; }

@test "partsim: a wait behind many verbs waits" {
	up 8
	# Enough for several turns, and enough work to look for more in each.
	perls <<-'EOF'
		my $c = c("net/control");
		all($c, join("", map { sprintf "%-62s\n", $_ }
		    (("cut all all", "heal") x 40,
		    "wait conns n1 n2 7 within 300ms")));
		open(my $in, "<&", $c);
		my $last; $last = <$in> for 1..81;
		print $last;
	EOF
	assert_match "$output" '^err 75 '
}

@test "partsim: verbs behind a wait cost nothing meanwhile" {
	up
	local before
	before=$(ticks)
	spawn perl -MSocket -e 'socket(S, AF_UNIX, SOCK_STREAM, 0);
	    connect(S, sockaddr_un("net/control")) or die;
	    syswrite(S, "wait 1s\n" . ("seed # " . "x" x 80 . "\n") x 400);
	    shutdown(S, 1); $n++ while <S>; print "$n\n"'
	wait_status 0
	assert_file "$spawn_out" 401
	# Spinning takes 100.
	[ $(($(ticks) - before)) -lt 40 ]
}

@test "partsim: who waits cannot fill the net with verbs" {
	up
	run -0 perl -MSocket -e 'socket(S, AF_UNIX, SOCK_STREAM, 0);
	    connect(S, sockaddr_un("net/control")) or die;
	    syswrite(S, "wait 1h\n"); fcntl(S, 4, 2048);
	    for (1..100) { for (1..1000) { $n += syswrite(S, "seed 1\n" x 100) }
	        select(undef, undef, undef, 0.001) } print "$n\n"'
	# What the kernel holds for it, and two lines of the longest.
	[ "$output" -lt 2000000 ]
}

@test "partsim run: a scenario that failed costs nothing either" {
	printf 'assert bit\n' >scenario
	spawn partsim run -n 2 -f scenario perl -e 'select(undef, undef, undef, 1)'
	net=$spawned
	# shellcheck disable=SC2016
	wait_until 5 eval '[ -e net/control ] || dead "$net"'
	local last=0 now
	while now=$(ticks 2>/dev/null) && [ -n "$now" ]; do
		last=$now
		nap
	done
	[ "$last" -lt 40 ]
	wait_status 1
	grep -q 'scenario:1: no fault was ever set' "$spawn_err"
}

@test "partsim -f: a line that fails later is told with its number" {
	printf 'node n1\nnode n2\n\nat +20ms cut n1 n3\nwait 1h\n' >scenario
	run -66 partsim up -f scenario
	assert_eq "$stderr" 'partsim: scenario:4: no node "n3"'
	printf 'node n1\nnode n2\nwait conns n1 n2 1 within 20ms\n' >scenario
	run -75 partsim up -f scenario
	assert_match "$stderr" '^partsim: scenario:3: waited'
}

@test "partsim -f -: a scenario from standard input" {
	printf 'node n1\nnode n2\ncut n1 n2\nat +20ms quit\n' |
	    run -0 partsim up -f -
	printf 'node n1\nnode n2\ncut n1 n2\n' >in
	run -0 partsim run -f - partsim assert blocked n1 n2 <in
}

@test "partsim -f: a signal ends the wait for a scenario, and nothing is run" {
	local pipe
	mkfifo open unopened
	exec {pipe}<>open
	echo 'node n1' >&"$pipe"
	spawn partsim up -n 1 -f - <open
	wait_until 10 test -d net/n1
	kill "$spawned"
	wait_status 0
	assert_eq "$(<"$spawn_out")" ''
	assert_eq "$(<"$spawn_err")" \
	    'partsim: -: the net ended before the scenario was read'
	[ ! -e net ]
	spawn partsim run -n 1 -f unopened touch ran
	wait_until 10 test -d net/n1
	kill "$spawned"
	wait_status 143
	[ ! -e net ]
	[ ! -e ran ]
}

@test "partsim -f: waits for a file server that has a lease on the scenario" {
	echo 'cut n1 n2' >scenario
	run perl -MFcntl=F_SETLEASE,F_WRLCK -e '
	    open(my $f, "+<", "scenario") or die $!;
	    $SIG{IO} = sub { close $f };
	    fcntl($f, F_SETLEASE, F_WRLCK) or exit 99;
	    my $pid = fork or exec @ARGV;
	    waitpid($pid, 0);
	    exit $? >> 8' partsim run -n 2 -f scenario partsim assert blocked n1 n2
	[ "$status" != 99 ] || skip 'this file system has no leases'
	assert_eq "$output" ok
}

@test "partsim -l, -J: the log as it happens" {
	up 2 -l log.json -J
	partsim -q cut n1 n2
	partsim -q quit
	wait_status 0
	run -0 perl -MJSON::PP -ne '$n++ if decode_json($_)->{ev} eq "cut";
	    END { exit($n != 1) }' log.json
}

@test "partsim log: says how many lines it has not kept, as JSON, too" {
	up
	for _ in {1..33}; do echo 'repeat 1000 assert open n1 n2'; done | partsim -q
	partsim log | tail -n 1 >last
	assert_match "$(cat last)" '^# [1-9][0-9]* lines were not kept$'
	partsim log json | tail -n 1 >last
	assert_match "$(cat last)" '"ev":"lost","text":"[1-9][0-9]* lines were not kept"'
}

@test "partsim -t, -l: what cannot be written is told" {
	local option
	for option in -t -l; do
		spawn partsim up -q -n 2 $option /dev/full --ready-fd 7 7>"fd$option"
		wait_until 5 test -s "fd$option"
		partsim -q cut n1 n2
		partsim -q quit
		wait_status 74
		grep -q '/dev/full: not all of it' "$spawn_err"
	done
	run -73 partsim up -t nowhere/trace
}

@test "partsim wait within 0: asks once" {
	up
	run -75 partsim wait bit within 0
	assert_match "$stderr" 'waited 0s in vain: no fault was ever set'
}

@test "partsim wait: says what it has waited for" {
	up 2
	run -75 partsim wait carried n1 n2 1k within 20ms
	assert_match "$stderr" 'waited 20ms in vain: .* 0 bytes, not 1024'
	run -75 partsim wait 1h within 20ms
	assert_match "$stderr" 'waited 20ms in vain: the time is not over'
}

@test "partsim -t: a ShiViz trace whose clocks grow" {
	up 2 -t trace
	want='b: one
a: two'
	plays <<-'EOF'
		listen L net/n2/raft
		open a net/n1/to/n2
		accept b L
		send a one
		recv b
		send b two
		recv a
	EOF
	partsim -q quit
	wait_status 0
	# How ShiViz is to read it, and a line between executions: none.
	assert_eq "$(head -n 2 trace)" \
	    '(?<timestamp>\d+) (?<host>\S+) (?<clock>\{.*\}) (?<event>.*)'
	run -0 sed -n '3,$p' trace
	assert_eq "$(cut -d' ' -f2- <<<"$output")" \
	    'n1 {"n1":1} send 4 bytes to n2 conn 1
n2 {"n1":1,"n2":1} receive 4 bytes from n1 conn 1
n2 {"n1":1,"n2":2} send 4 bytes to n1 conn 1
n1 {"n1":2,"n2":2} receive 4 bytes from n2 conn 1'
}

@test "partsim -t: says when a trace is too long for ShiViz" {
	up 2 -t trace
	spawn_ready "$peer" echo net/n2/raft
	run -0 "$peer" rtt net/n1/to/n2 3000
	partsim -q quit
	wait_status 0 "$net"
	assert_match "$(cat "$BATS_TEST_TMPDIR"/spawn.0.err)" \
	    'trace: 1[2-9][0-9]{3} events .* head -n 10000 trace'
}

@test "partsim diagram: nothing crosses a cut, and a verb comes before its effects" {
	up
	spawn sleep 600
	partsim -q node n2 pid "$spawned"
	perls <<-'EOF'
		my $l = l("net/n2/raft", 8);
		verb("cut n1 n2");
		my $c = c("net/n1/to/n2");
		all($c, "abc");
		1 until `partsim status n1 n2` =~ / held=3 /;
		verb("heal"); verb("cut n1 n2 mode reset"); verb("heal");
		verb("limit-bytes n1 n2 10 mode hold count 1000000 p 1.0 oneway");
		a($l); $c = c("net/n1/to/n2");
		all($c, "x" x 100);
		end(a($l));
		verb("kill n2");
	EOF
	run -0 partsim diagram
	run -0 sed -E '1,/node n2/d; s/^ *[0-9.]+ +//; s/ \+[0-9a-z.]+s-/-/
	    s/[ |]*$//; s/^\|[.-]+//; s/[.-]+([x>])$/ \1/' <<<"$output"
	assert_eq "$output" '== cut n1 n2
held #1 x
held 3 x
== heal
open #1 >
3 >
== cut n1 n2 mode reset
reset #1 x
== heal
== limit-bytes n1 n2 10 mode hold count 1000000...
open #2 >
10 >
lost 90 x
== kill n2'
}

# bats test_tags=slow
@test "partsim -t: the last line counts all events that were not written" {
	up 2 -t trace
	partsim -q frame n1 n2 line
	partsim -q dup n1 n2 1
	perls <<-'EOF'
		my $l = l("net/n2/raft", 1); my $c = c("net/n1/to/n2");
		alarm 280;	# a million events take a busy machine over a minute
		if (!fork) {	# three events a line, and some after the million
			all($c, "\n" x 334000);
			system("partsim -q wait carried n1 n2 668000");
			all($c, "\n" x 1000);
			exit;
		}
		close $c;
		end(a($l));
	EOF
	partsim -q quit
	wait_status 0 "$net"
	assert_match "$(tail -n 1 trace)" \
	    '^[0-9]+ n1 \{"n1":[0-9]+\} 5000 more events were not written$'
}

@test "partsim diagram: 80 columns, and SVG" {
	up 7
	want=''
	plays <<-'EOF'
		listen L net/n2/raft
		open a net/n1/to/n2
		accept b L
		send a one
		! partsim -q cut all all
		send a two
	EOF
	run -0 partsim diagram
	assert_match "$output" '\|\.+open #1\.*>\|'
	assert_match "$output" '\|-+4-+>\|'
	assert_match "$output" '== cut all all'
	assert_match "$output" '\|-*held 4-+x\|'
	assert_eq "$(awk 'length > 80' <<<"$output")" '' 'lines too wide'
	run -0 partsim diagram svg
	assert_match "$output" '^<svg .*</svg>$'
	assert_match "$output" '>cut all all</text>'
	assert_match "$output" '>held 4</text>'
	# Every element is closed.
	run -0 perl -0777 -ne 'while (m{<(/?)(\w+)[^>]*?(/?)>}g) {
	    next if $3; $1 ? (pop @s eq $2 or die $2) : push @s, $2 }
	    END { $? ||= @s != 0 }' <<<"$output"
	partsim -q quit
	wait_status 0
	# As many lanes as there is room for, and no more columns.
	up 20
	run -0 partsim diagram
	assert_match "$output" '== node n20'
	perl -MSocket -e 'for (2 .. 20) { socket(S, AF_UNIX, SOCK_STREAM, 0);
	    connect(S, sockaddr_un("net/n1/to/n$_")) or die }'
	partsim -q wait conns all all 0
	run -0 partsim diagram
	assert_match "$output" ' n17'
	assert_eq "$(awk 'length > 80' <<<"$output")" '' 'lines too wide'
}

@test "partsim diagram: a verb that is cut off within a character is still UTF-8" {
	local long
	long=$(printf '\303\251%.0s' {1..30})
	up
	partsim -q link n1 n2 listen "unix:$long" to unix:there
	partsim -q link n1 n2 listen "unix:x$long" to unix:there
	partsim diagram >drawn
	# A name that is no UTF-8 itself would spoil the XML.
	partsim -q link n1 n2 listen $'unix:\351' to unix:there
	partsim diagram svg >>drawn
	assert_eq "$(count "unix:x\\?${long:0:8}" drawn)" 4
	run -0 iconv -f UTF-8 -t UTF-8 drawn
}

# bats test_tags=timed
@test "partsim chaos: seeded, with floors, ends healed" {
	up 3
	run -0 partsim chaos 600ms min 50ms max 100ms
	run -0 partsim wait idle within 30s
	run -0 partsim log
	assert_match "$output" 'by chaos'
	run -0 partsim assert open all all
	# Stopped in the middle, it mends what it broke; heal stops it too.
	local stop
	for stop in 'chaos stop' heal; do
		partsim -q chaos 1h faults partition min 20ms max 1h
		wait_until 5 eval 'partsim status | grep -q blocked'
		run -0 partsim $stop
		run -0 partsim wait idle within 30s
		run -0 partsim assert open all all
	done
}

# bats test_tags=timed
@test "partsim chaos: a short one breaks something, too, or is refused" {
	up 3
	run -0 partsim chaos 500ms faults cut
	run -0 partsim wait idle within 30s
	assert_eq "$(partsim log | grep -c ' cut .* by chaos')" 1 faults
	# States of at most 50ms, although the least is 500ms where nothing is said.
	run -0 partsim chaos 1s faults cut max 50ms
	run -0 partsim wait idle within 30s
	[ "$(partsim log | grep -c ' cut .* by chaos')" -gt 9 ]
	run -0 partsim chaos 200ms faults cut min 0 max 1ms
	run -0 partsim wait idle within 30s
	[ "$(partsim log | grep -c ' cut .* by chaos')" -gt 60 ]
	run -64 partsim chaos 500ms min 500ms
	assert_eq "$stderr" \
	    'partsim: chaos: 500ms is too short to break something after 500ms'
	run -64 partsim chaos 0s
}

# bats test_tags=timed
@test "partsim chaos: the same seed breaks the same, and mends nothing else" {
	local round
	for round in 1 2; do
		up 4
		partsim -q delay n1 n2 5ms
		partsim -q hold n3 n4
		partsim -q chaos 800ms min 10ms max 30ms
		partsim -q wait idle within 30s
		run -0 partsim assert blocked n3,n4 n4,n3
		run -0 partsim status n1 n2
		assert_eq "$(grep -c delay:5ms <<<"$output")" 2 'delays that were there'
		partsim -q release n3 n4
		run -0 partsim assert open all all
		partsim log -d | grep -v -e '^delay n1 n2 5ms' -e '^hold' \
		    -e '^release' >"chaos.$round"
		partsim -q quit
		wait_status 0
	done
	[ "$(wc -l <chaos.1)" -gt 20 ]
	# The last may have come just before the end or not.
	run -0 diff <(head -n 20 chaos.1) <(head -n 20 chaos.2)
}

# bats test_tags=timed
@test "partsim chaos: only the faults asked for, each state long enough" {
	up 3
	spawn sleep 60
	partsim -q node n1 pid "$spawned"
	partsim -q chaos 700ms faults pause,reset min 40ms max 60ms
	# partsim catches up after a stall, so times count from the start.
	kill -STOP "$net"
	nap_ms 150
	kill -CONT "$net"
	partsim -q wait idle within 30s
	run -0 partsim log json
	# shellcheck disable=SC2016
	run -0 perl -MJSON::PP -ne '$e = decode_json($_);
	    $earliest //= $e->{t} + 0.039 if $e->{ev} eq "chaos";
	    next unless ($e->{by} // "") eq "chaos";
	    die $_ unless $e->{ev} =~ /^(pause|resume|reset)$/;
	    die "too soon: $_" if $e->{t} < $earliest;
	    # The healthy state after a reset has no line of its own.
	    $earliest += $e->{ev} eq "reset" ? 0.08 : 0.04;
	    $n++; END { $? ||= $n < 3 }' <<<"$output"
	assert_match "$(cut -d' ' -f3 "/proc/$spawned/stat")" '[SRD]'
}

@test "partsim liveness: the core is healed, the rest stays as it is" {
	up 5
	spawn sleep 60
	partsim -q node n2 pid "$spawned"
	partsim -q pause n2
	partsim -q partition n1 n2 n3 n4 n5
	partsim -q flap n1,n4 n2,n5 up 5ms down 5ms
	partsim -q chaos 1h min 5ms max 5ms
	partsim -q delay all all 5ms
	run -0 partsim liveness n1,n2,n3
	run -0 partsim wait idle within 30s
	partsim log >before
	partsim -q wait 50ms
	partsim log >after
	assert_eq "$(count flap after)" "$(count flap before)" 'flaps afterwards'
	assert_match "$(cut -d' ' -f3 "/proc/$spawned/stat")" '[SRD]'
	run -0 partsim assert open n1,n2,n3 n1,n2,n3
	run -0 partsim assert blocked n4,n5 n1,n2,n3
	run -0 partsim status n1 n2
	assert_eq "$(grep -c delay <<<"$output")" 0 'delays in the core'
}

@test "partsim assert bit: a new fault inherits no evidence" {
	up 3
	perls <<-'EOF'
		my $l = l("net/n2/raft", 9); my $k = c("net/control");
		sub ask { syswrite($k, "$_[0]\n"); <$k> =~ /^ok/ }
		for (["delay n1 n2 1ms", "delay n1 n2 5s"],
		    ["limit-bytes n1 n2 2", "limit-bytes n1 n2 1M"],
		    ["partition n1 mode drop", "partition n2 mode drop"],
		    ["partition n1", "heal", "partition n1,n2,n3"],
		    ["cut n1 n2", "heal", "chaos 2h min 1h"]) {
			my ($first, @then) = @$_;
			my $c = c("net/n1/to/n2"); push @open, $c, a($l);
			ask($first); all($c, "abc");
			# The same line again is no new fault, unless it counts.
			ask($_) or die $_ for "wait bit n1 n2", grep(!/limit/, $first),
			    "assert bit n1 n2", @then;
			ask($_) and print "@then: $_\n" for "assert bit", "assert bit n1 n2";
			ask($_) for "heal", "clear";
		}
	EOF
	assert_eq "$output" ''
}

@test "partsim seed: a fault that chooses other connections is a new one" {
	up
	perls <<-'EOF'
		my $l = l("net/n2/raft", 20);
		verb("cut n1 n2 p 0.5");
		my @c = map { c("net/n1/to/n2") } 1 .. 20;
		verb("wait conns n1 n2 20");
	EOF
	partsim -q wait conns n1 n2 0 within 30s
	partsim -q cut n1 n2 p 0.5
	run -0 partsim assert bit
	partsim -q seed 7
	partsim -q cut n1 n2 p 0.5
	run -1 partsim assert bit
	assert_match "$(partsim status)" ' changes=2 '
}

@test "partsim log: the opening faults of a replay come before its command" {
	echo 'cut n1 n2' >scenario
	run -0 partsim run -n 12 -f scenario -l log true
	grep -q '^at 0.000 cut n1 n2' log
	# The closing heal comes at its time, however slow the command is.
	grep -v heal log >opening
	run -0 partsim run -f opening partsim assert blocked n1 n2
}

@test "partsim chaos: does not end a pause that the user has added" {
	up_with_processes
	partsim -q chaos 2h faults pause min 1ms max 1h
	wait_until 30 eval 'partsim status | grep -q paused=yes'
	partsim -q pause all
	partsim -q chaos stop
	run -0 partsim status
	partsim -q resume all
	assert_eq "$(count paused=yes <<<"$output")" 2
}

@test "partsim -l, -t: one file for both is refused" {
	run -64 partsim run -n 2 -l out -t ./out true
	assert_match "$stderr" 'overwrite each other'
	run -0 partsim run -n 2 -l /dev/null -t /dev/null true
	assert_eq "$stderr" ''
	run -0 partsim run -n 2 -l - -t - true
	assert_match "$stderr" 'are mixed'
}

@test "partsim -f: a scenario saved on Windows runs, and its log replays" {
	printf '\357\273\277' >windows
	printf '%s\r\n' '# a comment' 'cut n1 n2' 'assert blocked n1 n2 # sure' \
	    'at 1h heal' 'chaos 1h' >>windows
	run -0 partsim run -n 2 -f windows -l log true
	assert_eq "$(count $'\r' log)" 0 'carriage returns'
	assert_eq "$(count 'assert blocked n1 n2 holds$' log)" 1 assertions
	run -0 partsim run -f log true
	up
	run -0 partsim -q <windows
}

@test "partsim log -d: a connection between two isolated nodes is chosen once" {
	up
	want='n1 n2 conn 1 cut
n2 n1 answers conn 1 cut'
	plays <<-'EOF'
		listen L net/n2/raft
		open a net/n1/to/n2
		accept b L
		! partsim -q isolate n1,n2 count 1
		! partsim log -d | grep conn
	EOF
}

@test "partsim chaos: one that found nothing to pause has failed" {
	up
	run -0 partsim chaos 20ms faults pause
	assert_eq "$output" 'ok seed=42 processes=0'
	run -69 partsim wait idle within 30s
	assert_match "$stderr" 'chaos has broken nothing'
	assert_eq "$(partsim log | count 'failed: chaos')" 1 failures
	partsim -q heal
	run -0 partsim wait idle within 30s
	# A process that has ended is none.
	spawn sleep 600
	partsim -q node n1 pid "$spawned"
	partsim -q kill n1
	wait_status 137
	run -69 partsim <<<$'chaos 100ms faults pause max 1ms\nwait idle'
	assert_match "$output" 'processes=0'
	local at
	for at in '' 'at +1ms'; do
		echo "$at chaos 20ms faults pause" >scenario
		run -69 partsim -C other up -n 2 -f scenario
		assert_match "$stderr" 'scenario:1: chaos has broken nothing'
	done
}

@test "partsim run -f: says when the command ended before chaos or a flap began" {
	local line
	for line in 'chaos 2h min 1h' 'flap n1 n2 up 1h down 1s'; do
		echo "$line" >scenario
		run -0 partsim run -n 2 -f scenario true
		assert_eq "$stderr" \
		    'partsim: scenario:1: the command ended before this line was done'
	done
	for line in 'chaos 2h faults cut max 1ms' 'flap n1 n2 up 1ms down 1h'; do
		echo "$line" >scenario
		run -0 partsim run -n 2 -f scenario \
		    sh -c 'until partsim log | grep -q links=2; do :; done'
		assert_eq "$stderr" ''
	done
}

@test "partsim run: a command that waits for a failed scenario is answered" {
	printf 'at 1h heal\nwait bit within 300ms\n' >scenario
	run -75 partsim run -n 2 -f scenario partsim wait idle
	assert_eq "$output" ok
}

@test "partsim chaos: a pause that was not permitted has broken nothing" {
	spawn sleep 600
	printf 'node n1 pid %d\nchaos 50ms faults pause max 1ms\nwait idle\nquit\n' \
	    "$spawned" >scenario
	run -69 strace -o /dev/null -e inject=pidfd_send_signal:error=EPERM \
	    partsim up -n 2 -s 42 -f scenario -l log
	assert_match "$stderr" 'scenario:2: chaos has broken nothing'
	grep -q 'failed: pause n1: .*not permitted' log
}

@test "partsim pause: a signal to the net does not make a process count as ended" {
	sanitized && skip 'a library that is loaded first'
	cat >signal.c <<-'EOF'
		#include <errno.h>
		int poll(void) { errno = EINTR; return -1; }
	EOF
	${CC:-cc} -shared -fPIC -o signal.so signal.c
	LD_PRELOAD=$PWD/signal.so up
	spawn sleep 600
	run -0 partsim node n1 pid "$spawned"
	run -0 partsim pause all
	assert_eq "$output" 'ok processes=1'
	partsim -q resume all
}

@test "partsim log json: a line keeps the seed of its time" {
	up 3 -J -l written
	partsim -q partition majority
	partsim -q seed 7
	partsim log json >shown
	grep -q '"ev":"partition".*"seed":42}' shown
	cmp written shown
}

@test "partsim quit: hides neither a failure nor a wait of its own turn" {
	# Both are due when the first turn begins.
	printf 'at +0 quit\nat +0 assert bit\n' >scenario
	run -1 partsim up -n 2 -f scenario
	assert_match "$stderr" 'scenario:2: no fault was ever set'
	printf 'at +10ms quit\nwait idle\nassert bit\n' >scenario
	run -0 partsim up -n 2 -f scenario
	assert_eq "$stderr" 'partsim: scenario:2: the net ended before this line was done'
}

@test "partsim status: counts the verbs that changed a fault, and no others" {
	up 3
	spawn sleep 600
	local cnt by line pid=$spawned
	while read -r cnt by line; do
		partsim -q <<<"$line"
		assert_match "$(partsim status)" " changes=$cnt changed-by=$by"$'\n'
	done <<-EOF
		0 none heal
		0 none reset n1 n2
		0 none frame all all line
		0 none node n1 pid $pid
		0 none resume n1
		0 none liveness all
		1 partition partition n1
		1 partition partition n2,n3
		2 partition partition n1 mode drop
		3 partition partition pairs n1/n1
		4 loss loss n1 n2 1
		5 frame frame all all none
		6 pause pause n1
		7 node node n1 pid $pid
		8 pause pause n1
		9 liveness liveness n1
		10 kill kill n1
	EOF
	partsim -q flap n1 n2 up 1ms down 1h
	partsim -q wait 2ms
	assert_match "$(partsim status json)" '"changes":11,"changed_by":"flap"}'
	mkdir -p net/n3
	spawn_ready "$peer" echo net/n3/raft
	spawn socat -u UNIX:net/n1/to/n3 -
	partsim -q wait conns n1 n3 1
	partsim -q reset n1 n3
	assert_match "$(partsim status)" ' changes=12 changed-by=reset'
}

@test "partsim status: counts a declaration that changes what a fault hits" {
	up 3
	spawn_ready "$peer" echo net/n3/raft
	partsim -q node n3 listen unix:net/shared to unix:net/n3/raft
	spawn socat -u UNIX:net/shared -
	partsim -q wait conns '?' n3 1
	local cnt by line pid=$spawned
	spawn sleep 600
	while read -r cnt by line; do
		partsim -q <<<"$line"
		assert_match "$(partsim status)" " changes=$cnt changed-by=$by"$'\n'
	done <<-EOF
		0 none node n1 pid $pid
		0 none node n1 pid $spawned
		1 cut cut n2 n3
		2 node node n2 pid $pid
		2 node node n2 pid $pid
		2 node node n1 pid $$
		2 node node n2 pid $spawned
		3 node node n1 pid $pid
		3 node frame n1 n2 line
		3 node frame n1 n2 resp
		4 loss loss n1 n2 1
		4 loss frame n1 n2 resp
		5 frame frame n1 n2 line
	EOF
}
