#!/usr/bin/env bats
# shellcheck disable=SC2154,SC2034	# bats sets status, output, stderr

# bats file_tags=long
bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/partsim
load ../support/terminal

# --- the program -------------------------------------------------------------

@test "partsim: -h and -V" {
	run -0 partsim -h
	assert_match "$output" '^usage: partsim'
	assert_match "$output" '--seed seed .*liveness CORE'
	run -0 partsim -V
	assert_match "$output" '^partsim [0-9]'
}

@test "partsim VERB -h: explains each verb, without a net" {
	local verbs verb
	verbs=$(partsim --h | sed -n 's/^  \([a-z][a-z-]*\).*/\1/p')
	assert_match "$verbs" '^node.*quit$'
	for verb in $verbs at every repeat exec; do
		run -0 partsim "$verb" -h
		assert_match "$output" "^usage: partsim $verb.*[.].See (partsim-[a-z]*)\((.)"
		grep -qE "(Ic|Cm|,) $verb\b" "$REPO/man/${BASH_REMATCH[1]}.${BASH_REMATCH[2]}"
	done
}

@test "partsim: help is -h without a net, and help VERB never obeys the verb" {
	assert_eq "$(PARTSIM_NET='' partsim help)" "$(partsim -h)"
	assert_eq "$(partsim help cut n1 n2)" "$(partsim cut -h)"
	assert_eq "$(partsim help up)" "$(partsim up -h)"
	assert_match "$(partsim help wait)" 'has affected traffic'
	local verb
	for verb in $(partsim -h | sed -n '/^Other verbs/,/^$/p' | tr -d ,); do
		[[ $verb = Other || $verb = verbs: ]] ||
		    assert_match "$(partsim help "$verb")" "^usage: partsim.* $verb"
	done
}

@test "partsim: the net that an error suggests suits the verb" {
	local line options
	while IFS=: read -r line options; do
		# shellcheck disable=SC2086
		PARTSIM_NET='' run -64 partsim $line
		assert_match "$stderr" "PARTSIM_NET=net; partsim up $options &\$"
	done <<-'EOF'
		status:-n 3
		cut n1 n5:-n 5
		reset a b:-n a,b
		partition a,b c,a:-n a,b,c
		loss n1 n2 5%:--hosts -n 3
		powercut all:--hosts -n 3
		exec web true:--hosts -n web
		start n1 true:--hosts -n 3
		disk n1 data:--hosts -n 3
	EOF
	run -69 partsim -C other exec n1 true
	assert_match "$stderr" 'partsim -C other up --hosts -n 3 &$'
}

@test "partsim: a wrong line shows the usage of its verb, with a net or without" {
	local net
	up
	for net in '' "$PARTSIM_NET"; do
		PARTSIM_NET=$net run -64 partsim delay n1 n2 fast
		assert_match "$stderr" 'usage: (partsim )?delay A B TIME'
		PARTSIM_NET=$net run -64 partsim loss n1 n2 200%
		assert_match "$stderr" 'usage: (partsim )?loss A B P'
		PARTSIM_NET=$net run -64 partsim exec n1
		assert_match "$stderr" '^usage: partsim [^'$'\n'']* exec node'
	done
}

@test "partsim: usage errors are 64" {
	run -64 partsim --nonsense
	run -64 partsim up operand
	run -64 partsim run
	run -64 partsim -s x up
	run -64 partsim -b 1 up
	# What would have no effect.
	local option
	for option in -b64k -ffile -llog -n3 -s1 -ttrace -v --ready-fd=1; do
		run -64 partsim "$option" </dev/null
		run -64 partsim "$option" status
		assert_match "$stderr" '^partsim: --[a-z-]+ does not apply here'
	done
	run -64 partsim run --ready-fd 1 true
	unset PARTSIM_NET
	run -64 partsim status
}

@test "partsim: no net is 69" {
	run -69 partsim status
	assert_eq "$output" ''
}

@test "partsim up: makes nodes, and removes only what it made" {
	mkdir -p net/n1
	echo mine >net/n1/file
	up 3
	[ -S net/control ]
	[ -S net/n1/to/n2 ]
	[ -S net/n3/to/n1 ]
	assert_eq "$(stat -c %a net/control net/n1/to/n2 net/n2 | xargs)" \
	    '600 600 700' modes
	run -0 partsim quit
	wait_status 0
	assert_eq "$(find net | sort | xargs)" 'net net/n1 net/n1/file' left
}

@test "partsim up: SIGTERM ends with 0, SIGINT with the signal" {
	up
	kill -TERM "$spawned"
	wait_status 0
	[ ! -e net ]
	up
	kill -INT "$spawned"
	wait_status 130
	[ ! -e net ]
}

@test "partsim up: a second one is refused with 75" {
	up
	run -75 partsim up -n 2
	assert_match "$stderr" 'or end it with: partsim -C .+ quit$'
	run -0 partsim status
}

# So many sockets take a while to remove.
@test "partsim quit: returns when the net is gone" {
	up 40
	run -0 partsim quit
	assert_eq "$output" ok
	[ ! -e net ]
	run -0 partsim run -n 1 true
	up 40
	run -0 sh -c 'printf "quit\n" | partsim; partsim run -n 1 echo free'
	assert_eq "$output" "ok
free"
}

@test "partsim up: clears what a killed one left" {
	up 3
	kill -KILL "$spawned"
	wait_status 137
	[ -S net/n1/to/n3 ]
	up 2
	[ ! -e net/n1/to/n3 ]
	want='b: hello'
	plays <<-EOF
		listen L net/n2/raft
		open a net/n1/to/n2
		accept b L
		send a hello
		recv b
	EOF
	partsim quit
	wait_status 0
}

@test "partsim up: --ready-fd, NOTIFY_SOCKET" {
	spawn partsim up -q -n 1 --ready-fd 7 7>fd7
	wait_until 5 test -s fd7
	assert_file fd7 ''
	stop "$spawned"
	[ ! -s "$spawn_out" ]

	spawn perl -MSocket -e 'socket(S, AF_UNIX, SOCK_DGRAM, 0);
	    bind(S, sockaddr_un("notify")); $| = 1; print "ready\n";
	    recv(S, $m, 100, 0); print "$m\n"'
	wait_until 5 test -S notify
	notified=$spawn_out watcher=$spawned
	NOTIFY_SOCKET=notify spawn_ready partsim up -n 1
	wait_status 0 "$watcher"
	run -0 cat "$notified"
	assert_match "$output" 'READY=1'
}

@test "partsim up: long socket paths" {
	local d=net
	for _ in 1 2 3 4 5 6; do d=$d/aaaaaaaaaaaaaaaaaaaaaaaaa; done
	mkdir -p "$d"
	export PARTSIM_NET=$d/net
	up
	run -0 partsim cut n1 n2
	[ -S "$d/net/n1/to/n2" ]
	partsim quit
	wait_status 0
	[ ! -e "$d/net" ]
}

@test "partsim link: a long address is told whole" {
	local d
	d=$(printf 'a%.0s' {1..200})
	d=$PWD/$d/$d/$d/$d
	mkdir -p "$d"
	up
	partsim -q link n1 n2 listen "unix:$d/in" to "unix:$d/out"
	(cd "$d" && perl -MSocket -e 'socket(S, AF_UNIX, SOCK_STREAM, 0);
	    connect(S, sockaddr_un("in")) or die $!; sysread(S, $b, 1)')
	run -0 partsim peers
	assert_match "$output" "n1 n2 unix:$d/in unix"
	run -0 partsim status n1 n2
	assert_match "$output" " down=unix:$d/out"
	run -0 partsim log
	assert_match "$output" "link n1 n2 listen unix:$d/in to unix:$d/out name unix"
}

@test "partsim up: -n takes names" {
	up alpha,beta
	[ -S net/alpha/to/beta ]
	local bad
	for bad in all 0 65 n1,,n2 'n1 pid 1' $'a\tpid\t1' '#'; do
		run -64 partsim -C other up -n "$bad"
		[ ! -e other ]
	done
}

@test "partsim: a net of somebody else is 77" {
	[ "$(id -u)" = 0 ] || skip 'not root'
	up
	chmod 711 net
	# It cannot even look into some directory above, or into ours.
	run -77 setpriv --reuid 65534 --clear-groups "$(command -v partsim)" status
}

@test "partsim: who is refused by the socket is told so, each time" {
	[ "$(id -u)" = 0 ] || skip 'not root'
	# Where everybody can look.
	local d
	d=$(mktemp -d)
	cp "$(command -v partsim)" "$d"
	chmod -R a+rx "$d"
	PARTSIM_NET=$d/net up
	chmod -R a+rwX "$d/net"
	for _ in 1 2 3 4 5 6 7 8 9; do
		run -77 setpriv --reuid 65534 --regid 65534 --clear-groups \
		    "$d/partsim" -C "$d/net" status
		assert_eq "$stderr" 'partsim: not your net'
	done
	partsim -C "$d/net" -q quit
	wait_status 0
	rm -r "$d"
}

@test "partsim: removes nothing but what it made" {
	mkdir -p net/n1/to
	up
	partsim -q link n1 n2 listen unix:front to unix:x
	partsim -q link n1 n2 listen unix:again to unix:x
	# Other servers take over an address, one of them while it refuses.
	partsim -q cut n1 n2 mode refuse
	spawn_ready perl -MSocket -e 'for (@ARGV) { unlink; socket(my $s, AF_UNIX,
	    SOCK_STREAM, 0); bind($s, sockaddr_un($_)) or die; listen($s, 1);
	    push @s, $s } $| = 1; print "ready\n"; sleep' front again
	rm net/control
	echo notes >net/control
	kill -TERM "$net"
	wait_status 0 "$net"
	[ -S front ]
	[ -S again ]
	assert_file net/control notes
	assert_eq "$(find net | sort | xargs)" 'net net/control net/n1 net/n1/to' left
}

@test "partsim up: a second one leaves log and trace of the first alone" {
	up 2 -l log -t trace
	partsim -q cut n1 n2
	cp log before
	run -75 partsim up -n 2 -l log -t trace
	run -0 cmp log before
	partsim -q quit
	wait_status 0
	run -0 grep -c 'cut n1 n2' log
	run -0 grep -c clock trace
}

@test "partsim up: what root makes belongs to the owner of the directory" {
	[ "$(id -u)" = 0 ] || skip 'not root'
	mkdir mine
	chown 65534:65534 mine
	PARTSIM_NET=mine/net up
	partsim -q -C mine/net cut n1 n2 mode refuse
	partsim -q -C mine/net heal
	kill -KILL "$net"
	wait_status 137 "$net"
	[ -S mine/net/n1/to/n2 ]
	run -0 find mine ! -user 65534 -o ! -group 65534
	assert_eq "$output" '' 'files of root'
}

@test "partsim: long options" {
	spawn_ready partsim --dir net up --seed 7 --nodes 2 --buffer 64k \
	    --log log --trace trace --verbose --json
	run -0 partsim --dir net --json log
	assert_match "$output" '"seed":7'
	run -0 partsim --dir net --quiet cut n1 n2
	assert_eq "$output" ''
	run -0 partsim --dir net -q quit
	wait_status 0
	grep -q '"ev":"cut"' log
	grep -q '"ev":"cut"' "$spawn_err"
	run -0 partsim --help
	run -0 partsim --version
	printf 'node n1\nquit\n' >file
	run -0 partsim --dir net up --file file
}

@test "partsim run: PARTSIM_NET, the command's status, nothing left" {
	# shellcheck disable=SC2016
	run -7 partsim run -n 2 sh -c \
	    'partsim cut n1 n2; test -S $PARTSIM_NET/n1/to/n2 && exit 7'
	assert_match "$output" 'ok links=2 conns=0'
	[ ! -e net ]
	run -127 partsim run -n 2 no-such-command
	run -126 partsim run -n 2 /
	# shellcheck disable=SC2016
	run -143 partsim run -n 2 sh -c 'kill -TERM $$'
}

@test "partsim run: without a net it makes one, and removes it" {
	mkdir tmp
	unset PARTSIM_NET
	export TMPDIR=$PWD/tmp
	# shellcheck disable=SC2016
	run -3 partsim run -n 2 -- sh -c 'partsim status n1 n2 | grep -c open
	    case $PARTSIM_NET in $TMPDIR/*) exit 3 ;; esac'
	assert_eq "$output" 2
	run -127 partsim run no-such-command
	run -143 partsim run sh -c 'kill -TERM $PPID; read -r _ </dev/zero'
	run -0 ls -A tmp
	assert_eq "$output" '' 'left behind'
	run -64 partsim status
}

@test "partsim run: a signal is passed on" {
	mkfifo fifo
	spawn partsim run -n 2 sh -c 'trap "echo got; exit 3" TERM; echo ready
	    while :; do read -r _ <fifo; done'
	wait_until 5 grep -q ready "$spawn_out"
	kill -TERM "$spawned"
	wait_status 143
	grep -q got "$spawn_out"
}

# bats test_tags=timed
@test "partsim run: after a signal, the net outlasts the programs of a script" {
	# The program asks for the log only when the script has gone.
	cat >program <<-'END'
		script=$PPID
		trap 'while kill -0 $script; do :; done
		    partsim log >log; exit' TERM
		tail -f /dev/null & echo ready
		wait
	END
	spawn_ready partsim run -n 2 sh -c 'partsim cut n1 n2; sh program; :'
	kill -TERM "$spawned"
	wait_status 143
	grep 'cut n1 n2' log
}

@test "partsim run: each signal is passed on, not the first alone" {
	mkfifo fifo
	# A job in the background is started with SIGINT ignored.
	# shellcheck disable=SC2016
	spawn env --default-signal=INT partsim run -n 2 sh -c '
	    trap "echo got; n=\$((n + 1))" INT
	    echo ready; until [ "$n" = 2 ]; do read -r _ <fifo; done'
	wait_until 5 grep -q ready "$spawn_out"
	kill -INT "$spawned"
	wait_until 5 grep -q got "$spawn_out"
	kill -INT "$spawned"
	wait_status 130
	assert_eq "$(count got "$spawn_out")" 2 'signals'
}

@test "partsim run: on a terminal the command has it, and a key comes once" {
	mkfifo keys
	exec 7<>keys
	cat >prompt <<-'EOF'
		trap 'echo int' INT
		read -r line && echo "read $line"
		until [ -e over ]; do read -r _; done
		exit 0	# whatever the last read has said
	EOF
	spawn env --default-signal=INT script -qefc \
	    'exec partsim run -n 1 sh prompt' /dev/null <&7
	echo hello >&7
	wait_until 5 grep -q 'read hello' "$spawn_out"
	printf '\003' >&7
	wait_until 5 grep -q int "$spawn_out"
	# The net has turned since, so a second one would be there.
	run -0 partsim seed
	run -0 partsim seed
	touch over
	echo >&7
	wait_status 0
	assert_eq "$(count 'int' "$spawn_out")" 1 'signals'
	exec 7>&-
}

@test "partsim run -f: a failing assertion is the status" {
	cat >scenario <<-'EOF'
		cut n1 n2
		wait 50ms
		assert bit
	EOF
	run -1 partsim run -n 2 -f scenario timeout 30 sh -c '
	    until partsim log | grep -q failed:; do partsim -q wait 10ms; done'
	assert_match "$stderr" $'scenario:3: cut touched nothing\npartsim: again with -s [0-9]+'
}

@test "partsim run: nothing breaks the net while it delivers what is left" {
	printf '%s\n' 'wait carried n1 n2 1' 'cut n1 n2' 'at 1h heal' 'wait idle' \
	    'partition n1 n2' >scenario
	cat >client <<-'EOF'
		perl -MIO::Socket::UNIX -e 'my $l = IO::Socket::UNIX->new(Listen => 1,
		    Local => "net/n2/raft") or die; open(my $r, ">", "ready");
		    my $s = $l->accept; my $n = 0; while (read($s, my $b, 65536)) {
		    $n += length $b } open(my $f, ">", "part"); print $f $n; close $f;
		    rename "part", "got"' &
		until [ -e ready ]; do partsim -q wait 10ms; done
		perl -MIO::Socket::UNIX -e 'my $s = IO::Socket::UNIX->new(
		    Peer => "net/n1/to/n2") or die; print $s "x"; $s->flush;
		    until (`partsim status n1 n2` =~ /blocked/) { }
		    print $s "x" x 600000'
	EOF
	mkdir -p net/n2
	run -0 partsim -C net run -n 2 -f scenario sh client
	wait_until 30 test -e got
	assert_eq "$(cat got)" 600001
}

@test "partsim wait idle: a net that is taken down is no answer" {
	mkdir -p net/n2
	spawn_ready "$peer" echo net/n2/raft
	spawn_ready partsim -C net up -n 2
	spawn "$peer" rtt net/n1/to/n2 1000000
	partsim -q -C net wait conns n1 n2 1
	partsim -q -C net at +1h cut n1 n2
	spawn partsim -C net wait idle
	local waiter=$spawned
	partsim -q -C net wait 100ms
	partsim -q -C net quit
	wait_status 69 "$waiter"
}

@test "partsim run: in the background, a command that wants the terminal is reported" {
	terminal
	keys "partsim run -n 1 sh -c 'read a' &\r"
	sees 'partsim: the command has stopped, because it wants the terminal'
	keys 'kill $!; wait $!; echo st$?\r'
	sees 'st143'
}

@test "partsim run: a signal for the command ends the pauses, and status says so" {
	spawn_ready partsim -C net run -n 1 sh -c 'trap "" TERM
	    mkfifo over; cat over &
	    partsim -q node n1 pid $! && partsim -q pause n1 && echo ready; wait'
	kill -TERM "$spawned"
	wait_until 30 sh -c 'partsim -C net status | grep -q paused=no'
	: >over
	wait_status 143
}

@test "partsim run: a paused node that the command leaves behind continues" {
	mkfifo over
	run -0 partsim run -n 1 sh -c '{ : <over; echo >lived; } >out 2>&1 &
	    partsim -q node n1 pid $! && partsim -q pause n1
	    until grep -q "^State:.T" /proc/$!/status; do :; done'
	timeout 10 sh -c ': >over'
	wait_until 30 test -s lived
}

@test "partsim run: an orphan of the command does not stay as a zombie" {
	run -0 partsim run -n 1 sh -c 'pid=$(true & echo $!)
	    while kill -0 $pid; do :; done'
}

@test "partsim: a pause outlasts the SIGCONT that fg sends to the whole job" {
	up
	spawn sleep 600
	local node=$spawned
	partsim -q node n1 pid "$node"
	partsim -q pause n1
	wait_until 30 grep -q '^State:.T' "/proc/$node/status"
	kill -CONT "$node" "$net"
	wait_until 30 grep -q '^State:.T' "/proc/$node/status"
	partsim -q resume n1
	kill -CONT "$net"
	partsim -q version
	run -1 grep -q '^State:.T' "/proc/$node/status"
}

@test "partsim run: on a terminal pause stops the node alone" {
	printf '%s\n' 'node n1' 'wait conns n1 n2 1' 'pause n1' 'wait 100ms' \
	    'resume n1' >scenario
	cat >node <<-'EOF'
		partsim -q node n1 pid $$
		exec "$1" rtt net/n1/to/n2 1000
	EOF
	mkdir -p net/n2
	spawn_ready "$peer" echo net/n2/raft
	spawn script -qefc "exec partsim -C net run -n 2 -f scenario \
	    sh node '$peer'" /dev/null </dev/null
	wait_status 0
}

@test "partsim run -f: a scenario that failed says so at once, and breaks nothing more" {
	printf '%s\n' 'cut n1 n2' 'rate n1 n2 1bps' 'delay ? n2 1h' \
	    'at 1h cut n1 n2' 'wait bit within 100ms' 'heal' >scenario
	cat >client <<-'EOF'
		until grep -q 'again with -s' err; do partsim -q wait 10ms; done
		partsim log | grep -o 'failed: .*'
		partsim status | grep -o -e 'scheduled=.*chaos=no' -e ' delay.*'
		exec "$1" rtt net/n1/to/n2 1 >/dev/null
	EOF
	mkdir -p net/n2
	spawn_ready "$peer" echo net/n2/raft
	run -75 sh -c 'timeout 30 partsim run -n 2 -f scenario sh client "$1" 2>err' \
	    - "$peer"
	assert_eq "$output" 'failed: scenario:5: waited 100ms in vain: cut touched nothing
scheduled=0 chaos=no'
	assert_eq "$(wc -l <err)" 2 'lines of complaints'
}

@test "partsim run: a signal is passed on when the net has gone, too" {
	mkfifo fifo
	spawn partsim run -n 2 sh -c 'trap "echo got; exit 3" TERM
	    partsim quit; echo gone; while :; do read -r _ <fifo; done'
	wait_until 5 grep -q gone "$spawn_out"
	kill -TERM "$spawned"
	wait_status 143
	grep -q got "$spawn_out"
}

@test "partsim up -f: says when the net ended before a wait" {
	printf 'node n1\nnode n2\nwait carried n1 n2 1\nassert bit\n' >scenario
	spawn_ready partsim up -f scenario
	partsim -q quit
	wait_status 0
	assert_file "$spawn_err" 'partsim: scenario:3: the net ended before this line was done'
}

@test "partsim up -f: a scenario that quits says what was still to come" {
	printf 'node n1\nat 1h assert bit\nquit\n' >scenario
	run -0 partsim up -f scenario
	assert_eq "$stderr" 'partsim: scenario:2: the net ended before this line was done'
	printf 'node n1\nevery 20ms heal\nat +100ms quit\n' >scenario
	run -0 partsim up -f scenario
	assert_eq "$stderr" ''
}

@test "partsim run -f: says what the command did not wait for" {
	local line
	for line in 'wait 1h' 'at 1h assert bit' 'every 1h assert bit' \
	    'every 1ms repeat 1000000 heal'; do
		printf 'cut n1 n2\n%s\n' "$line" >scenario
		run -0 partsim run -n 2 -f scenario true
		assert_eq "$stderr" 'partsim: scenario:2: the command ended before this line was done'
	done
	printf 'every 1ms heal\nevery 1ms repeat 2 seed\n' >scenario
	run -0 partsim run -n 2 -f scenario partsim -q wait 100ms
	assert_eq "$stderr" ''
}

# --- control ---------------------------------------------------------------------

@test "partsim: verbs from stdin, errors go on and end with the last status" {
	up
	run -64 partsim <<-'EOF'
		# a comment

		seed
		frob
		version
	EOF
	assert_eq "$stderr" 'partsim: stdin:4: unknown word "frob"; partsim -h lists the verbs'
	# What the net does not answer is not waited for.
	printf '\r\n \t\n\r\r\n#\r\nseed' | run -0 timeout 60 partsim
	run -64 partsim ' ' ''
	run -64 partsim '#'
	run -64 partsim $'cut n1\nn2'
	printf 'seed\0\n' >nul
	run -65 partsim <nul
	run -64 partsim <<-'EOF'

		seed
		frob
		version
	EOF
	assert_eq "$output" $'ok seed=42\nok partsim '"$(partsim -V | cut -d' ' -f2)"
	assert_eq "$stderr" 'partsim: stdin:3: unknown word "frob"; partsim -h lists the verbs'
}

@test "partsim: a line too long for the memory is not the end of the verbs" {
	sanitized && skip 'memory is not ours'
	up
	run -74 bash -c '{ echo seed; head -c 200M /dev/zero | tr "\0" x
	    printf "\nfrob\n"; } 2>/dev/null | (ulimit -v 100000; exec partsim)'
	assert_eq "$output" 'ok seed=42'
	assert_eq "$stderr" 'partsim: stdin: Cannot allocate memory'
}

@test "partsim: a line without end on standard input is an error" {
	sanitized && skip 'memory is not ours'
	up
	run -65 bash -c '{ echo seed; yes xxxxxxx | tr "\n" x; } 2>/dev/null |
	    (ulimit -v 400000; exec partsim)'
	assert_eq "$output" 'ok seed=42'
	assert_match "$stderr" '^partsim: stdin:2: a line of more than 128M; '
}

@test "partsim: the verbs after a line that is too long are obeyed" {
	up
	# The last line is only a comment, which may have any length.
	printf 'seed #%08185d\nseed #%08186d\nseed\n#%09000d\n' 0 0 0 >verbs
	run -65 partsim <verbs
	assert_eq "$output" $'ok seed=42\nok seed=42'
	assert_eq "$stderr" 'partsim: stdin:2: a line of more than 8191 bytes'
}

@test "partsim: the control socket speaks lines" {
	up
	want='c: ok seed=42
c: err 64 unknown word "nonsense"; partsim -h lists the verbs
c: ok links=2 conns=0'
	plays <<-'EOF'
		open c net/control
		raw c see
		raw c d
		send c
		recv c
		send c nonsense # with a comment
		send c    cut	n1 n2
		recv c
		recv c
	EOF
}

@test "partsim: an oversized line is refused, others go on" {
	up
	head -c 20000 /dev/zero | tr '\0' x >long
	run -0 perl -MSocket -e 'socket(S, AF_UNIX, SOCK_STREAM, 0);
	    connect(S, sockaddr_un("net/control")) or die; open F, "long";
	    syswrite(S, join "", <F>); print <S>'
	assert_match "$output" '^err 65 a line of more than 8191 bytes'
	# With its end as well, in pieces, and behind one that is obeyed.
	run -0 perl -MSocket -e 'socket(S, AF_UNIX, SOCK_STREAM, 0);
	    connect(S, sockaddr_un("net/control")) or die; $l = "seed\n";
	    syswrite(S, $l); print scalar <S>; $l = "#" . "x" x 8190 . "\nseed\n";
	    syswrite(S, $l); print scalar <S>; $l = "#" . "x" x 8191 . "\nseed\n";
	    syswrite(S, $l); print while <S>'
	assert_eq "$output" 'ok seed=42
ok seed=42
err 65 a line of more than 8191 bytes'
	# All of it is there before it is looked at.
	run -0 perl -MSocket -e 'socket(S, AF_UNIX, SOCK_STREAM, 0);
	    connect(S, sockaddr_un("net/control")) or die;
	    syswrite(S, "wait 100ms\n#" . "x" x 8191 . "\nseed\n"); print while <S>'
	assert_eq "$output" $'ok\nerr 65 a line of more than 8191 bytes'
	run -0 partsim seed
}

@test "partsim: 10,000 idle control connections, and some that never read" {
	up 8
	# Half a line each, so that none of them asks for anything.
	spawn perl -MSocket -e 'for $i (1..10000) { my $s;
	    socket($s, AF_UNIX, SOCK_STREAM, 0);
	    connect($s, sockaddr_un("net/control")) or die $!;
	    syswrite($s, "sta"); push @s, $s; }
	    for $s (@s[9900..9999]) { fcntl($s, 4, 2048);
	        for (1..200) { syswrite($s, "tus\nlog\nhelp\n" x 50) or last } }
	    $| = 1; print "ready\n"; sysread(STDIN, $b, 1) while 1'
	wait_until 30 grep -q ready "$spawn_out"
	run -0 timeout 60 partsim seed
	assert_eq "$output" 'ok seed=42'
	# No more of them are kept than there is room for.
	[ "$(find "/proc/$net/fd" -lname 'socket:*' | wc -l)" -lt 600 ]
	sanitized || [ "$(awk '/^VmRSS/ { print $2 }' "/proc/$net/status")" -lt 65536 ]
}

@test "partsim: a client for which there is no room does not say that the net is down" {
	up
	perls <<-'EOF'
		open($in, "|-", "partsim -q 2>said") or die $!;
		syswrite($in, "cut n1 n2\n");
		verb("wait 1ms") until `partsim status` =~ /blocked/;
		for (1..256) { push @s, c("net/control");
		    syswrite($s[-1], "seed\n"); sysread($s[-1], $b, 99) }
		syswrite($in, "heal\n");
		close($in);
		exit($? >> 8 != 69);
	EOF
	assert_match "$(<said)" 'or has too many clients'
}

@test "partsim: answers that nobody takes are bounded" {
	up
	for _ in 1 2 3 4 5 6 7 8; do partsim -q repeat 1000 heal; done
	# The log is a megabyte; 200 ask for it, none reads.
	spawn perl -MSocket -e 'for $i (1..200) { my $s;
	    socket($s, AF_UNIX, SOCK_STREAM, 0);
	    connect($s, sockaddr_un("net/control")) or die $!;
	    syswrite($s, "log json\n"); push @s, $s; }
	    # The last of them looks at what it got.
	    sysread($s[199], $b, 3); $| = 1; print "$b\nready\n";
	    sysread(STDIN, $b, 1) while 1'
	wait_until 240 grep -q ready "$spawn_out"
	grep -qx err "$spawn_out"
	run -0 partsim seed
}

@test "partsim: words that are wrong" {
	up 3
	local line
	while read -r line; do
		# shellcheck disable=SC2086
		run -64 partsim $line
		[ -n "$stderr" ]
	done <<-'EOF'
		cut n1
		cut n1 n1
		cut n1 n2 mode nonsense
		cut n1 n2 p 2
		cut n1 n2 count 0
		delay n1 n2 50
		delay n1 n2 50ms dist normal
		rate n1 n2 12
		rate n1 n2 0bit
		node all
		node majority
		node cut
		node 1n
		node a.b
		partition n1,n2 n2,n3
		partition minority-third
		loss n1 n2 1.5
		flap n1 n2 up 1s
		flap n1 n2 up 1s down 10us
		wait 1
		every 10us heal
		at nonsense heal
		link n1 n2 listen tcp:nowhere to tcp:127.0.0.1:1
		link n1 n2 listen tcp:127.0.0.1:99999 to tcp:127.0.0.1:1
		node n1 addr 1.2.3
		assert nonsense
		chaos 1s faults nonsense
		log nonsense
	EOF
	run -66 partsim cut n1 n9
	run -66 partsim stop 77
	run -73 partsim link n1 n2 listen unix:/nonexistent/x to unix:y
	run -64 partsim link n1 n2 listen tcp:nowhere:1 to tcp:127.0.0.1:1
	assert_match "$stderr" '"tcp:nowhere:1" is not an address'
	partsim -q link n1 n2 listen unix:s to unix:y
	assert_eq "$(partsim peers n1 | grep unix:s)" 'n1 n2 unix:s unix'
	run -78 partsim loss n1 n2 0.5
	assert_match "$stderr" 'no framing is declared'
	run -69 partsim pause n1
	run -69 partsim node n1 pid 999999999
	run -75 partsim wait conns n1 n2 3 within 50ms
	run -1 partsim assert blocked n1 n2
	run -1 partsim assert bit
}

@test "partsim: an empty operand, as of a variable that is not set, is reported" {
	up 3
	run -0 partsim -q partition one ''
	assert_eq "$stderr" 'partsim: operand 2 of partition is empty, and is left out'
	run -0 partsim -q heal n1 ' ' n2
	assert_eq "$stderr" 'partsim: operand 2 of heal is empty, and is left out'
	run -0 partsim -q heal n1 n2
	assert_eq "$stderr" ''
}

@test "partsim: help, peers, status json, log json" {
	up
	run -0 partsim help
	assert_match "$output" 'partition GROUP'
	run -0 partsim peers n1
	assert_eq "$output" "n1 n2 unix:$PARTSIM_NET/n1/to/n2 raft"
	run -0 partsim cut n1 n2
	run -0 partsim status n1 n2
	assert_match "$output" 'n1 n2 blocked conns=0 .* never-used'
	run -0 partsim -J status
	run -0 perl -MJSON::PP -ne 'decode_json($_)' <<<"$output"
	printf 'status # now\nseed\nlog json\nlog\r\n' >lines
	run -0 partsim -qJ <lines
	assert_eq "$(grep -c '^{"net":"up"' <<<"$output")" 1 status
	assert_eq "$(grep -c '"ev":"up"' <<<"$output")" 2 logs
	assert_eq "$(grep -vc '^{' <<<"$output")" 0 'other lines'
	run -0 partsim -J log
	run -0 perl -MJSON::PP -ne '$n = decode_json($_)->{text} eq "cut n1 n2";
	    END { exit !$n }' <<<"$output"
	run -0 partsim link n1 n2 listen "unix:$PWD/ü" to "unix:$PWD/"$'\xff'
	run -0 partsim -J log
	assert_match "$output" "$PWD/ü to unix:$PWD/\\\\u00ff"
}

# --- nodes and links ------------------------------------------------------------------

@test "partsim: a newline in the name of a net ends no line" {
	export PARTSIM_NET=$'a\nok b'
	up
	run -0 partsim peers
	assert_eq "$output" 'n1 n2 unix:a\nok b/n1/to/n2 raft
n2 n1 unix:a\nok b/n2/to/n1 raft'
}

@test "partsim: sockets of other names appear when they are bound, or by verb" {
	up
	partsim -q socket early
	[ -S net/n1/to/n2.early ]
	want='b: named'
	plays <<-'EOF'
		listen L net/n2/api
		! partsim -q wait 20ms; for i in $(seq 100); do test -S net/n1/to/n2.api && break; partsim -q wait 10ms; done
		open a net/n1/to/n2.api
		accept b L
		send a named
		recv b
	EOF
}

@test "partsim: what could not be printed among words is no socket" {
	up
	want=''
	plays <<-'EOF'
		listen L net/n2/two words
		listen M net/n2/#1
		listen N net/n2/last
	EOF
	wait_until 5 test -S net/n1/to/n2.last
	run -0 ls net/n1/to
	assert_eq "$output" $'n2\nn2.last'
	run -64 partsim socket a/b
	run -64 partsim socket .a
}

@test "partsim: TCP to Unix and Unix to TCP" {
	up
	want='b: hello
d: there'
	plays <<-EOF
		listen L net/n2/raft
		listen T tcp:127.0.0.1:$port
		! partsim -q link n1 n2 listen tcp:127.0.0.1:$((port + 1)) to unix:net/n2/raft
		! partsim -q link n1 n2 listen unix:net/mixed to tcp:127.0.0.1:$port name mixed
		open a tcp:127.0.0.1:$((port + 1))
		accept b L
		open c net/mixed
		accept d T
		send a hello
		recv b
		send c there
		recv d
	EOF
}

@test "partsim: a destination whose backlog is full" {
	up
	mkfifo go
	exec 9<>go
	spawn_ready perl -MSocket -e 'socket(L, AF_UNIX, SOCK_STREAM, 0);
	    bind(L, sockaddr_un("net/n2/raft")); listen(L, 1); $| = 1;
	    print "ready\n"; <STDIN>; for (1..9) { accept(S, L); print <S> }' <go
	local called=$spawned heard=$spawn_out
	spawn perl -MSocket -e 'for (1..9) { socket($s[$_], AF_UNIX, SOCK_STREAM, 0);
	    connect($s[$_], sockaddr_un("net/n1/to/n2")) or die;
	    syswrite($s[$_], "$_\n"); shutdown($s[$_], 1) }
	    sysread($s[$_], $b, 1) for 1..9'
	wait_until 5 partsim -q assert conns n1 n2 9
	echo >&9
	wait_status 0 "$called"
	assert_eq "$(sort "$heard" | xargs)" '1 2 3 4 5 6 7 8 9 ready' heard
}

@test "partsim: a socket that could not be made is made when it is asked for again" {
	up
	mkdir net/n1/to/n2.api net/n1/to/n3
	run -73 partsim socket api
	[ -S net/n2/to/n1.api ]
	run -73 partsim node n3
	rmdir net/n1/to/n2.api net/n1/to/n3
	run -0 partsim socket api
	[ -S net/n1/to/n2.api ]
	run -0 partsim node n3
	[ -S net/n1/to/n3 ]
	for i in $(seq 63); do echo "socket s$i"; done >most
	run -0 partsim <most
	run -73 partsim socket more
	assert_match "$stderr" 'at most 64 names'
}

@test "partsim node: makes a removed directory and its sockets again" {
	up 3
	partsim -q cut n1 n3 mode refuse
	rm -r net/n1
	partsim -q node n2
	[ ! -e net/n1 ]
	assert_eq "$(partsim status | count '^n1 .* missing=1 ')" 2
	assert_eq "$(partsim -J status | count '"missing":1}')" 2
	partsim -q node n1
	assert_eq "$(partsim status | count missing)" 0
	perls <<-'EOF'
		my @l = map { l("net/$_", 1) } qw(n2/raft n3/raft n1/api);
		eval { c("net/n1/to/n3") } and die;
		print $@ =~ /refused/ ? "refused" : $@;
		system("partsim -q heal") == 0 or die;
		for my $to (2, 3) {
			all(my $s = c("net/n1/to/n$to"), " $to\n");
			print readline(a($l[$to - 2])) =~ s/\n//r;
		}
	EOF
	assert_eq "$output" 'refused 2 3'
	wait_until 30 test -S net/n2/to/n1.api
}

@test "partsim node: replaces the dead sockets of a restored backup" {
	up 3
	cp -a net/n1 backup
	rm -r net/n1
	mv backup net/n1
	assert_eq "$(partsim status | count '^n1 .* missing=1')" 2
	perls <<-'EOF'
		unlink "net/n1/to/n3";
		my @l = map { l("net/$_", 1) } qw(n2/raft n1/to/n3);
		my $other = (stat "net/n1/to/n3")[1];
		system("partsim -q node n1") == 0 or die;
		(stat "net/n1/to/n3")[1] == $other or die "replaced";
		all(my $s = c("net/n1/to/n2"), "through\n");
		print scalar readline(a($l[0]));
	EOF
	assert_eq "$output" through
}

@test "partsim node: makes the removed directory of the only node again" {
	up 1
	rm -r net/n1
	partsim -q node n1
	[ -d net/n1/to ]
}

@test "partsim assert open, socket: a link whose socket is gone is not open" {
	up
	partsim -q socket api
	rm net/n1/to/n2.api
	run -1 partsim assert open n1 n2
	assert_match "$stderr" 'n1 to n2 .* missing sockets: 1$'
	run -1 partsim assert blocked n1 n2
	run -0 partsim assert open n2 n1
	assert_eq "$(partsim status | count '^n1 n2 partly .* missing=1')" 1
	mkdir net/n1/to/n2.api
	run -73 partsim socket api
	run -73 partsim node n1
	mv net/n1 gone	# at once: the net keeps trying to make the socket
	partsim -q socket api
	run -0 partsim assert open n1 n2
	perls <<-'EOF'
		my $l = l("net/n2/api", 1);
		all(my $s = c("net/n1/to/n2.api"), "through\n");
		print scalar readline(a($l));
	EOF
	assert_eq "$output" through
	partsim -q link n1 n2 listen unix:own to unix:net/n2/api
	rm own
	run -1 partsim assert open n1 n2
}

@test "partsim assert open: a link whose socket could not be made is not open" {
	up
	mkdir net/n1/to/n2.api net/n1/to/n3
	run -73 partsim socket api
	run -73 partsim node n3
	run -1 partsim assert open n1 n2
	run -1 partsim assert open n1 n3
	run -0 partsim assert open n2,n3 all
	assert_eq "$(partsim status | count '^n1 n[23] partly .* missing=1')" 2
	rmdir net/n1/to/n2.api net/n1/to/n3
	partsim -q node n3
	run -0 partsim assert open all all
}

@test "partsim assert open: nor is one that lacks the socket for what a node has bound" {
	up 3
	mkdir net/n1/to/n2.api
	perls <<<'l("net/n2/api", 1)'
	wait_until 30 test -S net/n3/to/n2.api
	run -1 partsim assert open n1 n2
	run -73 partsim node n1
	run -73 partsim node n2
	run -0 partsim node n3
	assert_eq "$(partsim status | count missing)" 1
	assert_match "$(partsim status n1 n2)" '^n1 n2 partly .* missing=1 '
	rmdir net/n1/to/n2.api
	rm net/n2/api			# its server is down just now
	partsim -q node n2
	run -0 partsim assert open all all
}

@test "partsim node pid, addr, listen: work although a further socket is missing" {
	up
	mkdir net/n1/to/n2.api
	perls <<<'l("net/n2/api", 1)'
	spawn sleep 600
	run -0 partsim node n2 pid "$spawned"
	run -0 partsim node n2 addr 127.0.0.2
	run -0 partsim node n1 listen unix:front to unix:back
	run -73 partsim node n2
}

@test "partsim link: one at the usual path stands for the socket that a node binds" {
	up
	partsim -q link n1 n2 listen unix:net/n1/to/n2.api to unix:net/n2/api
	perls <<<'l("net/n2/api", 1)'
	run -0 partsim node n2
	run -0 partsim assert open n1 n2
}

@test "partsim link: an address of the net is neither called nor taken over" {
	local at mode
	up 3
	for at in unix:front "tcp:127.0.0.1:$port"; do
		partsim -q link n1 n2 listen "$at" to unix:back
		for mode in hold refuse; do
			partsim -q cut n1 n2 mode $mode
			run -73 partsim link n1 n3 listen "$at" to unix:back
			run -1 partsim assert bit
		done
		partsim -q heal
	done
}

@test "partsim link: a listener on all addresses does not take over one that refuses" {
	up 3
	partsim -q link n1 n2 listen "tcp:127.0.0.2:$port" to unix:back
	partsim -q cut n1 n2 mode refuse
	run -73 partsim link n1 n3 listen "tcp:0.0.0.0:$port" to unix:back
	run -0 partsim heal
}

@test "partsim link: a new socket replaces one of the link that was removed" {
	local at
	up
	partsim -q link n1 n2 listen unix:front to unix:back
	for at in front net/n1/to/n2; do
		rm $at
		partsim -q link n1 n2 listen unix:$at to unix:back
		run -0 partsim assert open n1 n2
		partsim -q cut n1 n2 mode refuse
		run -0 partsim heal
		partsim -q cut n1 n2
		partsim -q node n1
		run -1 partsim assert bit
		partsim -q heal
	done
}

@test "partsim link: a socket that was replaced leaves status and peers, and its name" {
	local verb
	up
	for verb in 'link n1 n2' 'node n2'; do
		partsim <<<"$verb listen unix:front to unix:back"
		perls <<<'end(c("front"))'
		run -0 partsim status
		assert_match "$output" ' down=unix:back'
		rm front
		partsim <<<"$verb listen unix:front to unix:back"
		perls <<<'$l = l("back", 1); $c = c("front"); a($l)'
		assert_eq "$(partsim status | count down=)" 0
		rm front back
	done
	for _ in 1 2; do
		rm -f api
		partsim -q link n2 n1 listen unix:api to unix:back name api
	done
	run -73 partsim link n2 n1 listen unix:api to unix:back name api
	run -73 partsim link n2 n1 listen unix:other to unix:back name api
	assert_eq "$(partsim peers n2 | count unix:api)" 1
}

@test "partsim link: the usual socket does not come back once it was replaced" {
	up 3
	for _ in 1 2; do
		rm net/n1/to/n2
		partsim -q link n1 n2 listen unix:net/n1/to/n2 to unix:back
	done
	rm -r net/n1
	spawn sleep 600
	run -0 partsim node n3 pid "$spawned"
	partsim -q node n1
	run -1 partsim assert open n1 n2
	run -0 partsim link n1 n2 listen unix:net/n1/to/n2 to unix:back
	run -0 partsim assert open n1 n2,n3
}

@test "partsim link: the usual socket does not appear where a link stood for it" {
	up
	partsim -q link n1 n2 listen unix:net/n1/to/n2.api to unix:back
	partsim -q socket api
	rm -r net/n1
	run -0 partsim node n2 addr 127.0.0.2
	partsim -q node n1
	run -0 partsim link n1 n2 listen unix:net/n1/to/n2.api to unix:back
	run -0 partsim assert open n1 n2
}

@test "partsim heal: a removed socket does not take its path back from another link" {
	up 3
	partsim -q link n1 n2 listen unix:front to unix:back
	rm front
	partsim -q link n1 n3 listen unix:front to unix:back
	partsim -q cut n1 n3 mode refuse
	partsim -q cut n1 n2 mode refuse
	run -73 partsim heal n1 n2
	run -1 partsim assert open n1 n2
	perls <<<'exit(eval { c("front") } ? 1 : 0)'
}

@test "partsim status: a file with the inode of a closed socket is not that socket" {
	up
	mkdir dir
	partsim -q link n1 n2 listen unix:dir/front to unix:back
	mv dir old
	partsim -q cut n1 n2 mode refuse
	# As if the file system had given the inode to another server.
	mv old dir
	run -0 partsim status n1 n2
	assert_match "$output" ' missing=1'
}

@test "partsim link: a call that the kernel connects to itself is no answer" {
	local box=(unshare --map-root-user --net)
	"${box[@]}" true 2>/dev/null || skip 'name spaces are not permitted'
	echo 'link n1 n2 listen unix:front to tcp:127.0.0.1:50000' >scenario
	cat >client <<-'EOF'
		use IO::Socket::UNIX; $SIG{PIPE} = "IGNORE";
		socket(my $s, AF_INET, SOCK_STREAM, 0);
		# SIOCSIFFLAGS; then all calls come from the port that they call.
		ioctl($s, 0x8914, my $up = pack("a16 s x22", "lo", 1)) or die $!;
		system("echo 50000 50000 >/proc/sys/net/ipv4/ip_local_port_range");
		$s = IO::Socket::UNIX->new("front") or die $!;
		print $s "ping\n";
		print scalar <$s>;
		exec "partsim status n1 n2";
	EOF
	run -0 "${box[@]}" partsim run -n 2 -f scenario perl client
	assert_match "${lines[0]}" '^n1 n2 open conns=0 carried=0 .* down='
}

@test "partsim wait conns: a TCP call that was refused is no connection" {
	up
	partsim -q link n1 n2 listen "tcp:127.0.0.1:$port" \
	    to "tcp:127.0.0.1:$((port + 1))"
	port=$port perls <<-'EOF'
		sub at { sockaddr_in($ENV{port} + $_[0], INADDR_LOOPBACK) }
		sub tcp { socket(my $s, AF_INET, SOCK_STREAM, 0); $s }
		my ($ctl, $early);
		# A busy kernel may put off its refusal, but not every time.
		for (1 .. 200) {
			all($ctl = c("net/control"), "seed\nwait conns n1 n2 1\n");
			sysread($ctl, $early, 99);
			my $s = tcp();
			end($s) if connect($s, at(0));
			system("partsim -q wait conns n1 n2 0") == 0 or die;
			recv($ctl, my $more, 99, MSG_DONTWAIT);
			last if ($early .= $more) !~ /^ok$/m;
		}
		die "the wait has ended" if $early =~ /^ok$/m;
		my ($l, $s) = (tcp(), tcp());
		bind($l, at(1)) && listen($l, 1) && connect($s, at(0)) or die $!;
		print scalar readline($ctl);
	EOF
	assert_eq "$output" ok
}

@test "partsim: port 0 is named in the answer" {
	up
	run -0 partsim link n1 n2 listen tcp:localhost:0 to tcp:127.0.0.1:1
	assert_match "$output" '^ok listen=tcp:127.0.0.1:[1-9][0-9]*$'
}

@test "partsim: nobody behind a link" {
	up
	local to=tcp:127.0.0.1:$((port + 1))
	partsim -q link n1 n2 listen "tcp:127.0.0.1:$port" to "$to"
	partsim -q node n2 listen unix:shared to unix:missing
	want='a: reset
a: end'
	plays <<-EOF
		open a tcp:127.0.0.1:$port
		recv a
		open a shared
		recv a
	EOF
	# Why, and for how long.
	run -0 partsim status
	assert_match "$output" "n1 n2 .* down=$to"
	assert_match "$output" 'node n2 down=unix:missing'
	run -0 partsim -J status
	run -0 perl -MJSON::PP -ne 'decode_json($_)' <<<"$output"
	run -0 partsim log
	assert_match "$output" "n2 does not answer at $to: Connection refused"
	want='b: here'
	plays <<-EOF
		listen L $to
		open a tcp:127.0.0.1:$port
		accept b L
		send a here
		recv b
	EOF
	run -1 grep down= <(partsim status n1 n2)
	run -64 partsim link n1 n2 listen "$to" to "$to"
	assert_match "$stderr" 'would call itself'
}

# bats test_tags=timed
@test "partsim: verbs wait for a net that comes up" {
	spawn partsim cut n1 n2
	local verb=$spawned
	# Not before it has looked in vain.
	wait_until 5 grep -q waiting "$spawn_err"
	spawn partsim up -q -n 2
	wait_status 0 "$verb"
}

# --- who calls ------------------------------------------------------------------------------------

@test "partsim: callers of one TCP address are told apart by process" {
	up 3
	local at=tcp:127.0.0.1:$port via=tcp:127.0.0.1:$((port + 1))
	partsim -q node n3 listen "$via" to "$at"
	spawn_ready "$peer" echo "$at"
	mkfifo in1 in2
	exec 7<>in1 8<>in2
	# n1 calls through a descendant of the registered process.
	spawn sh -c "$peer many $via 1 <in1; :"
	partsim -q node n1 pid "$spawned"
	local out1=$spawn_out
	wait_until 5 grep -q open "$out1"
	spawn "$peer" many "$via" 1 <in2
	local out2=$spawn_out
	wait_until 5 grep -q open "$out2"
	wait_until 5 partsim -q assert conns n1 n3 1
	run -0 partsim assert conns '?' n3 1
	run -0 partsim log
	assert_match "$output" 'caller \? of n3'
	# The unknown one is recognised once it is registered.
	run -0 partsim node n2 pid "$spawned"
	assert_match "$output" 'joined=1'
	run -0 partsim assert conns n2 n3 1
	partsim -q cut n1 n3
	echo >&7
	echo >&8
	wait_until 5 grep -q 'round 1: 1' "$out2"
	assert_eq "$(count round "$out1")" 0 'rounds of n1'
	partsim -q heal
	wait_until 5 grep -q 'round 1: 1' "$out1"
	echo q >&7
	echo q >&8
	wait_until 5 partsim -q assert conns n1,n2 n3 0
}

@test "partsim: callers of one Unix address are told apart by process" {
	up 2
	partsim -q node n2 listen unix:net/shared to unix:net/n2/raft
	spawn_ready "$peer" echo net/n2/raft
	mkfifo in1
	exec 7<>in1
	# It must be known before it calls, so it waits for a line.
	spawn sh -c "read -r _; exec $peer many net/shared 1" <in1
	partsim -q node n1 pid "$spawned"
	echo >&7
	wait_until 5 partsim -q assert conns n1 n2 1
	echo q >&7
}

@test "partsim: callers of an IPv6 address, over both protocols" {
	[ -e /proc/net/if_inet6 ] || skip 'no IPv6'
	up 3
	partsim -q node n3 listen "tcp:[::]:$((port + 1))" to "tcp:127.0.0.1:$port"
	run -0 partsim peers
	assert_match "$output" "all n3 tcp:\\[::\\]:$((port + 1)) shared"
	partsim -q node n2 addr 127.0.0.9
	spawn_ready "$peer" echo "tcp:127.0.0.1:$port"
	cat >call <<-'EOF'
		use Socket qw(:DEFAULT inet_pton pack_sockaddr_in6 AF_INET6);
		my ($six, $port, $from) = @ARGV;
		socket(S, $six ? AF_INET6 : AF_INET, SOCK_STREAM, 0);
		bind(S, sockaddr_in(0, inet_aton($from))) if $from;
		<STDIN>;
		connect(S, $six ? pack_sockaddr_in6($port, inet_pton(AF_INET6, "::1"))
		    : sockaddr_in($port, inet_aton("127.0.0.1"))) or die "$!";
		syswrite(S, "hi\n"); sysread(S, $b, 3); print $b; <STDIN>;
	EOF
	mkfifo in4 in6 in9
	exec 4<>in4 6<>in6 9<>in9
	spawn perl call 0 $((port + 1)) <in4
	local four=$spawned
	spawn perl call 1 $((port + 1)) <in6
	partsim -q node n1 pid "$four" "$spawned"
	spawn perl call 0 $((port + 1)) 127.0.0.9 <in9
	echo >&4
	echo >&6
	echo >&9
	wait_until 5 partsim -q assert conns n1 n3 2
	wait_until 5 partsim -q assert conns n2 n3 1
	run -0 partsim assert conns '?' n3 0
	echo >&4
	echo >&6
	echo >&9
}

@test "partsim: a caller recognised late is dialled, or turned away" {
	up 3
	local via=tcp:127.0.0.1:$((port + 1))
	partsim -q node n3 listen "$via" to "tcp:127.0.0.1:$port"
	spawn_ready "$peer" echo "tcp:127.0.0.1:$port"
	partsim -q cut '?' n3
	partsim -q cut n2 n3 mode reset
	mkfifo in1 in2
	exec 7<>in1 8<>in2
	spawn "$peer" many "$via" 1 <in1
	local one=$spawned out1=$spawn_out
	spawn "$peer" many "$via" 1 <in2
	local two=$spawned
	wait_until 5 partsim -q assert conns '?' n3 2
	echo >&7
	run -0 partsim node n1 pid "$one"
	assert_match "$output" 'joined=1'
	wait_until 5 grep -q 'round 1: 1' "$out1"
	run -0 partsim node n2 pid "$two"
	run -0 partsim assert conns n2 n3 0
	run -0 partsim status n2 n3
	assert_match "$output" 'n2 n3 .*refused=1 '
	# One that was through already is reset as well.
	partsim -q heal '?' n3
	mkfifo in3
	exec 9<>in3
	spawn "$peer" many "$via" 1 <in3
	echo >&9
	wait_until 5 grep -q 'round 1: 1' "$spawn_out"
	run -0 partsim node n2 pid "$spawned"
	assert_match "$output" 'joined=1'
	run -0 partsim assert conns '?,n2' n3 0
	echo q >&9
	echo q >&7
	echo q >&8
}

@test "partsim: node pid replaces, and lets go on what was paused" {
	up
	spawn sleep 60
	local one=$spawned
	spawn sleep 60
	partsim -q node n1 pid "$one"
	partsim -q pause n1
	run -0 partsim node n1 pid "$spawned" $$
	assert_match "$output" 'pids=2'
	assert_match "$(cut -d' ' -f3 "/proc/$one/stat")" '[SRD]'
	run -0 partsim status
	assert_eq "$(grep -c 'node n1 pid=.* paused=no' <<<"$output")" 2 'processes'
}

@test "partsim: a process or an address is one node only" {
	up 3
	spawn sleep 60
	partsim -q node n1 pid "$spawned"
	run -64 partsim node n2 pid $$ "$spawned"
	assert_eq "$stderr" "partsim: process $spawned is registered for n1, and \
can be one node only"
	run -0 partsim status
	assert_eq "$(count '^node n2' <<<"$output")" 0 'processes of n2'
	# For its own node it can be registered again, and for another later.
	run -0 partsim node n1 pid "$spawned" $$
	run -0 partsim node n1 pid $$
	run -0 partsim node n2 pid "$spawned"
	run -0 partsim node n1 addr 127.0.0.9
	run -0 partsim node n1 addr 127.0.0.9
	run -64 partsim node n2 addr ::ffff:127.0.0.9
	run -64 partsim node n2 addr 127.0.0.9
	assert_match "$stderr" '127.0.0.9 is the address of n1'
	run -0 partsim node n2 addr 127.0.0.8
}

@test "partsim: callers told apart by source address" {
	up 2
	local via=$((port + 1))
	partsim -q node n2 listen "tcp:127.0.0.1:$via" to "tcp:127.0.0.1:$port"
	partsim -q node n1 addr 127.0.0.9
	spawn_ready "$peer" echo "tcp:127.0.0.1:$port"
	run -0 perl -MSocket -e 'socket(S, AF_INET, SOCK_STREAM, 0);
	    bind(S, sockaddr_in(0, inet_aton("127.0.0.9")));
	    connect(S, sockaddr_in($ARGV[0], inet_aton("127.0.0.1"))) or die;
	    syswrite(S, "hi\n"); sysread(S, $b, 3); print $b;
	    system("partsim -q assert conns n1 n2 1") == 0 or die' "$via"
	assert_eq "$output" hi
	run -0 "$peer" rtt "tcp:127.0.0.1:$via" 1
	run -0 partsim status '?' n2
	assert_match "$output" '\? n2 .* opened=1 '
}

@test "partsim: the log says which node gets the callers that bind no address" {
	up 3
	local via=$((port + 1))
	partsim -q node n3 listen "tcp:127.0.0.1:$via" to "tcp:127.0.0.1:$port"
	spawn_ready "$peer" echo "tcp:127.0.0.1:$port"
	partsim -q node n1 addr 127.0.0.1
	partsim -q node n2 addr 127.0.0.2
	partsim -q node n2 pid $$
	partsim -q node n3 addr ::1
	run -0 "$peer" rtt "tcp:127.0.0.1:$via" 1
	partsim -q assert carried n1 n3
	assert_eq "$(partsim log | sed -n 's/.* bind no source address //p')" \
	    'come from 127.0.0.1 and count as n1
come from ::1 and count as n3'
}

@test "partsim: a caller that has sent a reset still has its source address" {
	up
	partsim -q node n2 listen "tcp:127.0.0.1:$port" to unix:nobody
	partsim -q node n1 addr 127.0.0.9
	PORT=$port NET=$net perls <<-'EOF'
		kill STOP => $ENV{NET};
		for ("127.0.0.9", "127.0.0.1") {
			socket(my $s, AF_INET, SOCK_STREAM, 0);
			bind($s, sockaddr_in(0, inet_aton($_)));
			setsockopt($s, SOL_SOCKET, SO_LINGER, pack("ii", 1, 0));
			connect($s, sockaddr_in($ENV{PORT}, INADDR_LOOPBACK));
			all($s, "gone");
		}
		kill CONT => $ENV{NET};
	EOF
	wait_until 30 sh -c 'partsim status | grep -q "^? n2 "'
	assert_match "$(partsim status | grep '^n1 n2 ')" ' opened=1 '
	assert_match "$(partsim status | grep '^? n2 ')" ' opened=1 .* vanished=1'
}

# --- load -----------------------------------------------------------------------------------------------

@test "partsim: a peer that never reads is held back, the rest goes on" {
	up 3
	want='a: full
ok links=2 conns=1
a: full
ok links=2 conns=2
d: fine'
	plays <<-'EOF'
		listen L net/n2/raft
		listen M net/n3/raft
		open a net/n1/to/n2
		accept b L
		stuff a
		! partsim cut n1 n2
		close a
		open a net/n1/to/n2
		stuff a
		# The first a is held as well, with its end.
		! partsim heal
		open c net/n1/to/n3
		accept d M
		send c fine
		recv d
	EOF
}

@test "partsim: peers that never read cost their links no more than the bound" {
	up 2 -b 64k
	local frame
	for frame in none line; do
		partsim -q frame n1 n2 $frame
		spawn_ready "$peer" deaf net/n2/raft
		local deaf=$spawned
		spawn_ready "$peer" flood net/n1/to/n2 300
		# Until nothing moves any more.
		local now=0 before=-1
		while [ "$now" != "$before" ]; do
			before=$now
			nap
			now=$(partsim -J status n1 n2 | head -n 1 |
			    grep -o '"carried":[0-9]*')
		done
		run -0 partsim status
		assert_match "$output" 'conns=300 '
		[[ $output =~ buffered=([0-9]+) ]]
		[ "${BASH_REMATCH[1]}" -lt 4000000 ]
		stop "$spawned"
		stop "$deaf"
		wait_until 5 partsim -q assert conns n1 n2 0
	done
}

@test "partsim: verbs are obeyed while hundreds of connections send all they can" {
	up
	spawn_ready "$peer" sink net/n2/raft
	spawn_ready "$peer" flood net/n1/to/n2 500
	run -0 partsim wait conns n1 n2 500 within 30s
	run -0 "$peer" ask net/control seed 50
	run -0 partsim cut n1 n2
	assert_match "$output" 'conns=500'
	run -0 partsim wait bit n1 n2 within 30s
	run -0 partsim reset n1 n2
	assert_match "$output" 'conns=500'
}

@test "partsim up -b: a link holds so much, then the sender waits" {
	up 2 -b 64k
	want='ok links=2 conns=1
a: full'
	plays <<-'EOF'
		listen L net/n2/raft
		open a net/n1/to/n2
		accept b L
		! partsim cut n1 n2
		stuff a
		! partsim -J status n1 n2 >status
	EOF
	run -0 perl -MJSON::PP -ne '$j = decode_json($_);
	    print "$j->{held}\n" if $j->{from} eq "n1"' status
	[ "$output" -gt 32768 ]
	[ "$output" -le 69632 ]
}

@test "partsim up -v: the log on stderr" {
	up 2 -v
	partsim -q cut n1 n2
	partsim -q quit
	wait_status 0
	run -0 grep -c 'cut n1 n2 # links=2' "$spawn_err"
}

@test "partsim: 1,000 connections cut, held and healed" {
	up
	spawn_ready "$peer" echo net/n2/raft
	mkfifo in
	exec 8<>in
	spawn "$peer" many net/n1/to/n2 1000 <in
	local out=$spawn_out
	wait_until 10 grep -q 'open 1000' "$out"
	echo >&8
	wait_until 10 grep -q 'round 1: 1000' "$out"
	run -0 partsim cut n1 n2
	assert_eq "$output" 'ok links=2 conns=1000'
	echo >&8
	run -0 partsim wait bit within 30s
	assert_eq "$(count 'round 2' "$out")" 0 'rounds while cut'
	run -0 partsim heal
	wait_until 20 grep -q 'round 2: 1000' "$out"
	echo q >&8
}

# From n1 to n2 by one way, to another.
transfer() {	# to via
	spawn_ready "$peer" drain "$1"
	local drain=$spawned out=$spawn_out
	spawn "$peer" source "$2" 1073741824
	partsim -q wait carried n1 n2 100000000 within 60s
	for _ in 1 2 3 4 5; do
		partsim -q cut n1 n2
		partsim -q wait 20ms
		partsim -q heal
		partsim -q hold n1 n2
		partsim -q wait 20ms
		partsim -q release n1 n2
	done
	wait_until 300 dead "$drain"
	wait_status 0 "$drain"
	run -0 grep bytes "$out"
	assert_match "$output" '^1073741824 bytes'
	run -0 partsim assert bit
	run -0 partsim assert carried n1 n2 1073741824
}

# bats test_tags=slow
@test "partsim: 1 GiB over a Unix socket, cut, held and healed, not a byte lost (slow)" {
	up
	transfer net/n2/raft net/n1/to/n2
}

# bats test_tags=slow
@test "partsim: 1 GiB over TCP, cut, held and healed, not a byte lost (slow)" {
	up
	partsim -q link n1 n2 listen "tcp:127.0.0.1:$port" \
	    to "tcp:127.0.0.1:$((port + 1))"
	transfer "tcp:127.0.0.1:$((port + 1))" "tcp:127.0.0.1:$port"
}

@test "partsim -f: says that only the last one is read" {
	run -0 partsim run -f first -f /dev/null true
	assert_match "$stderr" 'first is not read'
}

@test "partsim node pid: a child takes its connections from its parent's node" {
	up 3
	spawn_ready "$peer" echo server
	partsim -q node n1 listen "unix:$PWD/shared" to "unix:$PWD/server"
	partsim -q node n3 pid $$
	spawn perl -MIO::Socket::UNIX -e '$s = IO::Socket::UNIX->new("shared"); <$s>'
	partsim -q wait conns n3 n1 1 within 30s
	partsim -q node n2 pid "$spawned"
	run -0 partsim assert conns n2 n1 1
	run -0 partsim assert conns n3 n1 0
}

@test "partsim node pid: the connections of a dead child stay behind their cut" {
	up 3
	spawn_ready "$peer" echo server
	partsim -q node n1 listen "unix:$PWD/shared" to "unix:$PWD/server"
	spawn sleep 600
	export next=$spawned
	perls <<-'EOF'
		my $child = fork or do { my $c = c("shared"); end($c); exit };
		for ("node n3 pid $$", "node n2 pid $child", "wait conns n2 n1 1",
		    "cut n1 n2", "kill n2") { system("partsim -q $_") == 0 or die }
		1 until `cat /proc/$child/stat` =~ /\) Z/;
		print `partsim node n2 pid $ENV{next}`;
	EOF
	assert_eq "$output" 'ok pids=1 joined=0'
}

@test "partsim node pid: process 1 of a container is a node like any other" {
	local box=(unshare --map-root-user --pid --fork --mount-proc)
	"${box[@]}" true 2>/dev/null || skip 'name spaces are not permitted'
	cat >scenario <<-'EOF'
		node n1 pid 1
		node n2 listen unix:shared to unix:nobody
	EOF
	run -0 "${box[@]}" sh -c '"$@"; exit' sh partsim run -f scenario \
	    perl -MIO::Socket::UNIX -e '$s = IO::Socket::UNIX->new("shared");
	    <$s>; exec "partsim status"'
	assert_match "$output" $'\nn1 n2 open [^\n]* opened=1 '
}

@test "partsim node pid: the log names a process that may not be examined" {
	local modest=()
	[ "$(id -u)" -ne 0 ] || modest=(setpriv --bounding-set -sys_ptrace)
	"${modest[@]}" true || skip 'capabilities cannot be dropped'
	spawn_ready "${modest[@]}" partsim up -n 2
	partsim -q node n2 listen "tcp:127.0.0.1:$port" to unix:nobody
	PORT=$port perls <<-'EOF'
		require "syscall.ph";
		syscall(SYS_prctl(), 4, 0, 0, 0, 0) == 0 or die; # not dumpable
		system("partsim -q node n1 pid $$");
		socket(my $c, AF_INET, SOCK_STREAM, 0);
		connect($c, sockaddr_in($ENV{PORT}, INADDR_LOOPBACK));
		end($c);
		print $$;
	EOF
	assert_match "$(partsim log)" \
	    "caller \\? of n2 conn 1: no permission to examine process $output"
}

@test "partsim status: counts callers that sent bytes and were gone too soon" {
	up
	partsim -q node n2 listen "tcp:127.0.0.1:$port" to unix:nobody
	partsim -q node n2 listen unix:shared to unix:nobody
	PORT=$port NET=$net perls <<-'EOF'
		sub t { socket(my $s, AF_INET, SOCK_STREAM, 0);
		    connect($s, sockaddr_in($ENV{PORT}, INADDR_LOOPBACK)); $s }
		kill STOP => $ENV{NET};
		all(t(), "gone");
		send(t(), "x" x 1e6, MSG_DONTWAIT);	# its end is still under way
		fork or all(c("shared"), "gone"), exit;
		wait;
		t();				# sends nothing
		all(c("shared"), "its process lives");
		all(my $waits = t(), "waits for an answer");
		shutdown($waits, 1);
		kill CONT => $ENV{NET};
		end($waits);
		# Stay alive until the Unix callers have been looked up, too.
		1 until (qx(partsim status) or die) =~ / opened=6 /;
	EOF
	assert_match "$(partsim status)" ' opened=6 [^?]* vanished=3'
	assert_match "$(partsim -J status)" '"down":\[\],"vanished":3\}'
	assert_eq "$(partsim log | count 'gone before it could be')" 3
}

@test "partsim socket: is made although a link has the same name" {
	up
	partsim -q link n1 n2 listen unix:front to unix:back name api
	run -0 partsim socket api
	[ -S net/n1/to/n2.api ]
}

@test "partsim run: a number in place of the command leads to -n" {
	run -127 partsim run 3 sh -c 'partsim assert open n1 n3'
	assert_match "$stderr" "type: partsim run -n 3 sh -c 'partsim assert open n1 n3'\$"
	run -0 eval "${stderr#*type: }"
	printf '#!/bin/sh\necho "$1"\n' >./3
	chmod +x 3
	run -0 env PATH="$PWD:$PATH" partsim run 3 found
	assert_eq "$output" found
}
