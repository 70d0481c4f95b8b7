#!/usr/bin/env bats
# shellcheck disable=SC2154	# bats sets status, output, stderr
# cap-demo node, get and put: the replicas by hand.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/cap-demo

put() { cap-demo put -C d "$@"; }
get() { cap-demo get -C d "$@"; }
has() { [ "$(get -c eventual -i "$1" "$2")" = "$3" ]; }

was_reset() { [[ $(partsim status n1 n2) == *limit-bytes:12288\([1-9]* ]]; }

refused_at_once() {
	local rc=0
	put -W 300ms k v >/dev/null 2>err || rc=$?
	[ $rc -eq 69 ] || return
	grep -q 'no majority in sight' err
}

@test "cap-demo node: what one replica took, all tell" {
	start_nodes 3
	run -0 put k one
	assert_eq "$output$stderr" ''
	for n in 1 2 3; do
		run -0 get -i n$n k
		assert_eq "$output" one "n$n"
	done
	run -0 put -c eventual -i 2 e two
	run -0 get -c eventual -i 2 e
	assert_eq "$output" two
	wait_until 5 has 1 e two
	wait_until 5 has 3 e two
	printf 'from stdin' | put s
	run -0 get -v s
	assert_eq "$output" 'from stdin'
	assert_match "$stderr" '^cap-demo: n1 at [0-9.]+, strong$'
	run -0 put empty ''
	run -0 get empty
	assert_eq "$output" ''
}

@test "cap-demo get: nothing there is 1 and silent" {
	start_nodes 1
	run -1 get nothing
	assert_eq "$output$stderr" ''
	run -1 get -c eventual nothing
	assert_eq "$output$stderr" ''
}

@test "cap-demo: without a majority strong is refused at once, eventual accepted" {
	start_nodes 3
	put k old
	stop "${node[2]}"
	run -0 put k two-of-three
	stop "${node[3]}"
	wait_until 5 refused_at_once
	run -69 get k
	assert_match "$stderr" 'refused: no majority in sight$'
	run -0 put -c eventual k new
	run -0 get -c eventual k
	assert_eq "$output" new
	# They come back, and agree.
	spawn_ready cap-demo node -C d -i 2
	wait_until 5 put x y
	run -0 get -i 2 k
	assert_eq "$output" new
}

# bats test_tags=slow
@test "cap-demo node: a replica catches up on more than fits in a buffer" {
	local big n
	big=$(head -c 16000 /dev/zero | tr '\0' x)
	spawn_ready cap-demo node -C d -i 1
	for n in {1..250}; do
		put -c eventual "k$n" "$big"
	done
	spawn_ready cap-demo node -C d -i 2
	for n in {1..250}; do
		wait_until 20 get -c eventual -i 2 "k$n" >/dev/null
	done
}

# bats test_tags=timed
@test "cap-demo put: a timeout while storing is 79, before that 69" {
	start_net 3
	put k old
	partsim -q delay all all 600ms
	# The nodes lose sight of each other until the first delayed pings arrive.
	wait_until 20 get k
	# The question takes 1.2 s, storing another 1.2 s.
	run -69 put -W 200ms k refused
	assert_match "$stderr" 'refused: timed out$'
	run -79 put -W 2s k unknown
	assert_match "$stderr" 'timed out: the write may or may not happen$'
	partsim -q clear
	wait_until 5 has 3 k unknown
	run -0 get k
	assert_eq "$output" unknown
}

@test "cap-demo put: a connection lost half-way is none of the client's business" {
	start_net 2
	head -c 16000 /dev/zero | tr '\0' x >big
	partsim -q limit-bytes n1 n2 12k mode reset oneway
	spawn cap-demo put -C d -W 20s k <big
	local put=$spawned
	wait_until 5 was_reset
	partsim -q clear
	wait "$put"
	get -i 2 k | cmp - <(cat big; echo)
}

@test "cap-demo node: what was acknowledged survives kill -9 of all" {
	start_nodes 3
	for i in 1 2 3 4 5; do
		put k$i v$i
		put -c eventual -i 2 e$i v$i
	done
	for i in 1 2 3; do
		kill -KILL "${node[i]}"
		wait "${node[i]}" || :
	done
	start_nodes 3
	for n in 1 2 3 4 5; do
		assert_eq "$(get k$n)" v$n
		assert_eq "$(get -i 2 -c eventual e$n)" v$n
	done
}

# shellcheck disable=SC2034	# wait_until reads $watch
@test "cap-demo node: a crash at any write or sync loses nothing acknowledged" {
	local n acked i
	for fault in write sync; do
		for n in 1 2 3 4 5 6; do
			rm -rf d
			mkdir -p d/n1/data	# so that its syncs are not counted
			spawn env DSUTILS_FAULT=$fault:$n:kill \
			    cap-demo node -q -C d -i 1 -n 1
			local victim=$spawned
			watch=$spawned
			acked=0
			wait_until 5 test -S d/n1/client || :
			while [ $acked -lt 8 ] && alive "$victim" &&
			    put k $((acked + 1)) 2>/dev/null; do
				acked=$((acked + 1))
			done
			watch=''
			stop "$victim"
			spawn_ready cap-demo node -C d -i 1 -n 1
			i=$(get k || [ $? -eq 1 ])
			[ "${i:-0}" -ge $acked ] || {
				echo "$fault:$n: acknowledged $acked, have '$i'"
				return 1
			}
			stop "$spawned"
		done
	done
}

@test "cap-demo node: a full disk ends it with 75, a log that is none is 65" {
	mkdir -p d/n1/data
	echo nonsense, and not a log >d/n1/data/log
	run -65 cap-demo node -C d -i 1 -n 1
	assert_match "$stderr" '^cap-demo: d/n1/data/log: '
	assert_file d/n1/data/log 'nonsense, and not a log'
	rm -r d
	spawn env DSUTILS_FAULT=write:3:ENOSPC cap-demo node -C d -i 1 -n 1
	wait_until 5 grep -q ready "$spawn_out"
	put k 1
	run put k 2
	assert_match "$status" '^(69|79)$'
	wait_status 75
}

@test "cap-demo node: syncs the directories that it makes before it serves" {
	local above
	run -75 strace -y -o trace -e trace=fsync,listen \
	    -e inject=listen:error=EADDRINUSE cap-demo node -C d -i 1 -n 1
	for above in . d d/n1; do
		grep -F "<$(realpath $above)>)" trace
	done
}

@test "cap-demo node: says how much of a damaged log it has removed" {
	start_nodes 1
	put k v
	stop "${node[1]}"
	start_nodes 1
	assert_eq "$(cat "$spawn_err")" ''
	stop "${node[1]}"
	printf X | dd of=d/n1/data/log bs=1 seek=40 conv=notrunc status=none
	local size
	size=$(stat -c %s d/n1/data/log)
	start_nodes 1
	assert_match "$(cat "$spawn_err")" "log-damaged removed-bytes=$((size - 8))\$"
}

@test "cap-demo node: a log that is taken away under it is written again" {
	local log=d/n1/data/log accident
	start_nodes 1
	for accident in "rm $log" "mv $log old" "cp old $log" "mv old $log"; do
		put before "$accident"
		$accident
		put after "$accident"
		stop "${node[1]}"
		start_nodes 1
		assert_eq "$(get before), $(get after)" "$accident, $accident"
	done
}

@test "cap-demo node: it acknowledges nothing once its directory is gone, 74" {
	local data=d/n1/data accident
	for accident in "rm -r $data" "mv $data a" "mv $data b; cp -r b $data"; do
		start_nodes 1
		eval "$accident"
		run -79 put k v
		wait_status 74
		assert_match "$(cat "$spawn_err")" 'n1: the log: No such file'
	done
}

@test "cap-demo node: one replica a directory, 75" {
	start_nodes 1
	run -75 cap-demo node -C d -i 1 -n 1
	assert_match "$stderr" 'a replica runs there already'
	run -0 put still there
}

@test "cap-demo node: hostile bytes end their connection and nothing else" {
	start_nodes 1
	put k v
	for socket in client store; do
		for seed in 1 2 3 4 5; do
			perl -MSocket -e 'srand($ARGV[1]);
			    socket(S, AF_UNIX, SOCK_STREAM, 0);
			    connect(S, sockaddr_un($ARGV[0])) or die;
			    $SIG{PIPE} = "IGNORE";
			    # A length that is right, and noise behind it.
			    syswrite(S, pack("V", 64) . join "", map { chr rand
				256 } 1 .. 64 + rand 2000);
			    sysread(S, $b, 1) and exit 1' d/n1/$socket $seed
		done
	done
	run -0 get k
	assert_eq "$output" v
}

@test "cap-demo node: it leaves the sockets of its successor alone" {
	start_nodes 1
	local first=${node[1]}
	rm -r d
	start_nodes 1
	stop "$first"
	run -0 put still there
}

@test "cap-demo run: a replica that ends at once was not waited for, 69" {
	start_nodes 1
	run -69 cap-demo -C d -W 1s
	assert_match "$stderr" 'a replica ended before it was ready'
}

@test "cap-demo node: --ready-fd, NOTIFY_SOCKET, -q, TERM is 0, INT kills" {
	perl -MSocket -e 'socket(S, AF_UNIX, SOCK_DGRAM, 0);
	    bind(S, sockaddr_un("notify")) or die; $| = 1; print "ready\n";
	    recv(S, $b, 99, 0); print "$b\n"' >told &
	local listener=$!
	wait_until 5 grep -qs ready told
	NOTIFY_SOCKET=$PWD/notify spawn bash -c \
	    'exec cap-demo node -q -C d -i 1 -n 1 --ready-fd 7 7>fd'
	wait_until 5 test -s fd
	assert_file fd ''
	wait_until 5 grep -qs READY=1 told
	wait $listener
	assert_eq "$(cat "$spawn_out")" '' 'stdout with -q'
	kill -TERM "$spawned"
	wait_status 0
	[ ! -e d/n1/client ]
	[ ! -e d/n1/store ]
	spawn_ready cap-demo node -C d -i 1 -n 1
	# bats has INT ignored in the background, and that is inherited.
	kill -HUP "$spawned"
	wait_status 129
	spawn_ready nohup cap-demo node -C d -i 1 -n 1
	kill -HUP "$spawned"
	run -0 put k v
}

# bats test_tags=timed
@test "cap-demo node --links: the net may come up after the replicas" {
	spawn_ready cap-demo node -C d -i 1 -n 2 --links
	spawn_ready cap-demo node -C d -i 2 -n 2 --links
	run -69 cap-demo get -C d -W 300ms k
	spawn_ready partsim -C d up -n 2
	wait_until 5 put k v
}

# Does it end with that status, and within so many ms?  A busy machine gets
# several tries: ends_within ms status command ...
ends_within() {
	local ms=$1 want=$2 from took
	shift 2
	for _ in 1 2 3 4 5; do
		from=${EPOCHREALTIME/./}
		run "-$want" "$@"
		took=$(((${EPOCHREALTIME/./} - from) / 1000))
		echo "$took ms"
		[ $took -ge "$ms" ] || return 0
	done
	return 1
}

# bats test_tags=timed
@test "cap-demo get, put: -W is the limit of all attempts together" {
	# It is new, and sees nobody: they try again until time is up.
	spawn_ready cap-demo node -C d -i 1 -n 3
	ends_within 2000 69 cap-demo put -C d -W 1500ms k v
	# It does not answer.
	kill -STOP "$spawned"
	ends_within 900 69 cap-demo get -C d -W 500ms k
	ends_within 900 79 cap-demo put -C d -W 500ms k v
	kill -CONT "$spawned"
	# The time that standard input takes is not counted.
	{ for _ in {1..40}; do nap; done; echo v; } | run -0 cap-demo put -C d \
	    -c eventual -W 300ms k
}

@test "cap-demo node --siblings: concurrent writes stay until seen" {
	start_net 3 --siblings
	put k base
	partsim -q isolate n3
	put -c eventual -i 1 k left
	put -c eventual -i 3 k right
	partsim -q heal
	both() { [ "$(get -c eventual -i "$1" k | sort | xargs)" = 'left right' ]; }
	for i in 1 2 3; do
		wait_until 5 both $i
	done
	put -c eventual -i 2 k merged
	wait_until 5 has 3 k merged
}

@test "cap-demo node: without --siblings the newest wins everywhere" {
	start_net 3
	partsim -q isolate n3
	put -c eventual -i 3 k older
	put -c eventual -i 1 k newer
	partsim -q heal
	for i in 1 2 3; do
		wait_until 5 has $i k newer
	done
}

# bats test_tags=timed
@test "cap-demo node --max-skew: a clock too far ahead is not believed" {
	spawn_ready cap-demo node -C d -i 1 -n 3
	spawn_ready cap-demo node -C d -i 2 -n 3
	spawn_ready cap-demo node -C d -i 3 -n 3 --skew +10s
	local fast=$spawned
	wait_until 5 put k v
	put -c eventual -i 3 k fast
	put -c eventual -i 3 other fast
	put -c eventual -i 1 last gossip
	wait_until 5 has 3 last gossip
	# Digests went round meanwhile, and still:
	wait_until 2 get -i 2 last
	run -0 get -c eventual -i 1 k
	assert_eq "$output" v
	stop "$fast"
	# One that may is believed, and then wins over what comes later.
	rm -rf d/n3/data
	spawn_ready cap-demo node -C d -i 3 -n 3 --skew 500ms
	put -c eventual -i 3 k slightly
	wait_until 5 has 1 k slightly
}

@test "cap-demo node: a clock that was set back costs no acknowledged write" {
	start_nodes 3
	stop "${node[1]}"
	spawn_ready cap-demo node -C d -i 1 --skew -1h
	# Its stamps stay ahead of its clock, so it cannot store its own write.
	declined() { ! put k one 2>err && grep -q 'too far ahead' err; }
	wait_until 10 declined
	put -c eventual k two
	wait_until 10 has 2 k two
}

# bats test_tags=timed
@test "cap-demo node: a replica beyond its -n gets no majority from it" {
	start_nodes 1
	local log=$spawn_err
	spawn_ready cap-demo node -C d -i 2 -n 3
	wait_until 5 grep -q 'replica-ignored from=n2' "$log"
	run -69 put -i 2 -W 500ms k v
}

# bats test_tags=timed
@test "cap-demo put: a request that was sent at the last moment may be done, 79" {
	start_nodes 1
	run -79 strace -o trace -e inject=sendto:delay_exit=300ms \
	    cap-demo put -C d -W 0 -c eventual late v
	run -0 cap-demo get -C d -c eventual late
}
