#!/usr/bin/env bats
# shellcheck disable=SC2154	# bats sets status, output, stderr
# security: what dsutils(7) says under SECURITY, program by program.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/queue
load ../support/raft

# Every service, in ./s: pids in $services.
start_services() {
	mkdir -p s
	export RAFT_DIR=$PWD/s/raft PARTSIM_NET=$PWD/s/net
	cluster 1
	services=("$spawned")
	spawn_ready partsim up -n 2 -l s/log -t s/trace
	services+=("$spawned")
	spawn_ready cap-demo node -C s/cap -i 1 -n 1
	services+=("$spawned")
	qctl create s/q
	spawn qpop -f s/q true
	services+=("$spawned")
}

# Sockets of a process that are not Unix ones: their local addresses.
inet_sockets() {
	local inode
	find "/proc/$1/fd" -lname 'socket:*' -printf '%l\n' 2>/dev/null |
	    tr -dc '0-9\n' | while read -r inode; do
		awk -v i="$inode" '$10 == i { print FILENAME, $2 }' \
		    /proc/net/{tcp,tcp6,udp,udp6,raw,raw6}
	done
}

free_port() {
	perl -MIO::Socket::INET -e '
	    my $p = 10000 + $$ * 7 % 20000;
	    $p++ until IO::Socket::INET->new(Listen => 1,
		LocalAddr => "127.0.0.1", LocalPort => $p);
	    print $p'
}

# --- modes ----------------------------------------------------------------------

# bats test_tags=quick
@test "security: files and sockets are their owner's alone under any umask" {
	umask 0
	start_services
	raftctl put a 1
	raftctl -W 30 snapshot
	printf '%s\n' a b c | qpush -i x s/q 2>/dev/null || qpush s/q a b c
	qctl create s/held
	qpush s/held a b
	qpop -l 1m s/held >receipt
	lincheck record -o s/history read k '' cat /dev/null || :
	partsim link n1 n2 listen "unix:$PWD/s/net/more" \
	    to "unix:$PWD/s/net/n2/more" name more
	printf '0 1 a write k 1 - ok\n2 3 a read k - 2 ok\n' | tr ' ' '\t' >bad
	run -1 lincheck --svg s/svg bad
	cap-demo run -q -W 0.4 -C s/run --history s/cap.history \
	    --report s/report || :
	[ -s s/report ]
	[ -s s/cap.history ]
	[ -s s/svg ]
	[ "$(find s -type s | wc -l)" -ge 8 ]
	run -0 find s -mindepth 1 ! -type l -perm /7077 -printf '%M %p\n'
	assert_eq "$output" ''
}

@test "security: every file of a queue follows its mode and group" {
	need_nobody
	local member=(setpriv --reuid 64001 --regid 64001 --groups 64000)
	local other=(setpriv --reuid 64002 --regid 64002 --groups 64000)
	umask 077
	qctl create q mode=660 group=64000 segment=1M max-message=100k
	"${member[@]}" qpush q one two three
	run -0 "${other[@]}" qpop q
	assert_eq "$output" one
	"${other[@]}" qpop -r 1 -n 1 q false || :
	"${member[@]}" qpop -l 1m q >/dev/null
	# What a reboot and damage make anew, and new segments.
	rm -r q/control q/index/*
	head -c 3000000 /dev/zero | tr '\0' 'x' | fold -w 50000 |
	    "${other[@]}" qpush q
	"${member[@]}" qpop -a q >/dev/null
	"${member[@]}" qctl compact q
	"${other[@]}" qctl repair q
	run -0 find q \( ! -group 64000 -o -type d ! -perm 770 \
	    -o ! -type d ! -perm 660 \) -printf '%M %g %p\n'
	assert_eq "$output" ''
	run -77 as_nobody qdepth "$PWD/q"
}

# --- a hostile writer of a queue ----------------------------------------------------

# Everything one does with a queue; statuses do not matter here.
use_queue() {
	local command
	for command in 'qdepth q' 'qpush -W 0 q new' 'qpop q' 'qpop q true' \
	    'qctl compact q' 'qctl verify q' 'qctl repair q' 'qctl rm q'; do
		timeout 20 $command >/dev/null 2>&1 || [ $? -lt 124 ] ||
		    { echo "$command: $?"; return 1; }
	done
}

@test "security: a link put into a queue leads nobody out of it" {
	local name victims
	qctl create pristine mode=666
	qpush pristine a b c
	qpop pristine true
	mkdir victim
	echo secret >victim/file
	chmod 755 victim
	chmod 600 victim/file
	victims=$(find victim -type f -printf '%M %s %p\n' -o -printf '%M %p\n')
	# Names that are there, and those the next files are to have.
	(cd pristine && find . -mindepth 1 ! -name queue -printf '%P\n') >names
	printf 'index/%s\n' {1..4} >>names
	printf 'log/.%016x\n' 0 >>names
	sort -u names -o names
	[ "$(wc -l <names)" -ge 10 ]
	while read -r name; do
		rm -rf q
		cp -a pristine q
		if [ -d "q/$name" ]; then
			rm -r "q/${name:?}"
			ln -s "$PWD/victim" "q/$name"
		else
			rm -f "q/${name:?}"
			ln -s "$PWD/victim/file" "q/$name"
		fi
		echo "# $name"
		use_queue </dev/null
		assert_eq "$(find victim -type f -printf '%M %s %p\n' -o \
		    -printf '%M %p\n')" "$victims" "$name"
		assert_file victim/file secret "$name"
	done <names
}

# --- who may connect ---------------------------------------------------------------

# bats test_tags=quick
@test "security: services refuse other users, whatever the sockets' modes" {
	local path ask='
	    my $s = IO::Socket::UNIX->new(Peer => $ARGV[0]) or die "$ARGV[0]: $!";
	    $SIG{PIPE} = "IGNORE";
	    syswrite($s, $ARGV[1]); shutdown($s, 1); local $/; print <$s>'
	need_nobody
	start_services
	chmod -R a+rwX s
	run -0 as_nobody perl -MIO::Socket::UNIX -e "$ask" \
	    "$PWD/s/raft/n1/client" $'PING\r\n'
	assert_match "$output" '^-NOPERM'
	run -0 as_nobody perl -MIO::Socket::UNIX -e "$ask" \
	    "$PWD/s/net/control" $'status\n'
	assert_eq "$output" 'err 77 not your net'
	run as_nobody perl -MIO::Socket::UNIX -e "$ask" "$PWD/s/raft/n1/raft" x
	assert_eq "$output" ''
	grep 'peer_refused uid=65534' "${node_err[1]}"
	for path in s/cap/n1/*; do
		[ -S "$path" ] || continue
		run as_nobody perl -MIO::Socket::UNIX -e "$ask" "$PWD/$path" x
		assert_eq "$output" ''
	done
	[ "$(grep -c refused-peer "$BATS_TEST_TMPDIR"/spawn.2.err)" -ge 1 ]
	run -77 as_nobody raftctl -C "$PWD/s/raft" get a
	run -77 as_nobody raftctl -C "$PWD/s/raft" -c stale get a
	# The same questions of ours are answered.
	run -0 perl -MIO::Socket::UNIX -e "$ask" s/raft/n1/client $'PING\r\n'
	assert_match "$output" PONG
	run -0 perl -MIO::Socket::UNIX -e "$ask" s/net/control $'status\n'
	assert_match "$output" 'ok'
}

# bats test_tags=quick
@test "security: no service has a socket of TCP or UDP unless told to" {
	local pid port
	start_services
	for pid in "${services[@]}"; do
		alive "$pid"
		run -0 inet_sockets "$pid"
		assert_eq "$output" '' "$(tr '\0' ' ' <"/proc/$pid/cmdline")"
	done
	port=$(free_port)
	stop "${services[0]}"
	node_start 1 -a "tcp:127.0.0.1:$port"
	run -0 inet_sockets "$spawned"
	assert_match "$output" "/tcp 0100007F:$(printf %04X "$port")"
}

# --- programs ------------------------------------------------------------------------

@test "security: programs are hardened, and have no rights of their own" {
	! sanitized || skip 'not with a sanitizer'
	command -v readelf >/dev/null || skip 'no readelf'
	local file n=0 all
	for file in "$DSUTILS_BIN"/*; do
		[ -f "$file" ] || continue
		echo "# $file"
		all=$(readelf -W -h -l -d "$file"; readelf -W -s "$file")
		[[ $all = *'Flags: '*NOW*PIE* ]]
		[[ $all = *GNU_RELRO* ]]
		[[ $all =~ GNU_STACK[^$'\n']*' RW ' ]]
		[[ $all = *__stack_chk_fail* ]]
		[[ $all =~ __[a-z]+_chk@ ]]
		[[ $all != *RPATH* && $all != *RUNPATH* ]]
		run -0 find "$file" -perm /7000
		assert_eq "$output" ''
		n=$((n + 1))
	done
	[ "$n" -ge 8 ]
}
