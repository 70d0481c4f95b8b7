#!/usr/bin/env bats
# shellcheck disable=SC2034,SC2154	# for raft.bash; bats sets the others
# raftnode: starting, refusing to start, and its two protocols.

# bats file_tags=long
bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/raft
load ../support/raftnode

# --- starting, stopping, refusing ---------------------------------------------

@test "raftnode: options and their limits" {
	run -64 raftnode
	run -64 raftnode -C raft
	run -64 raftnode -C raft -i 0
	run -64 raftnode -C raft -i x
	run -64 raftnode -C raft -i 1 operand
	run -64 raftnode -C raft -i 1 -e 5ms
	run -64 raftnode -C raft -i 1 -e 1s -b 600ms
	assert_match "$stderr" 'heartbeat'
	run -64 raftnode -C raft -i 1 -b x
	run -64 raftnode -C raft -i 1 -r x
	run -64 raftnode -C raft -i 1 --snapshot-entries 1
	run -64 raftnode -C raft -i 1 --ready-fd x
}

@test "raftnode: without data it does not start" {
	mkdir raft
	run -78 raftnode -C raft -i 1
	assert_match "$stderr" 'raftctl init'
	raftctl init -n 1
	echo rubbish >raft/n1/data/cluster
	run -78 raftnode -C raft -i 1
}

# bats test_tags=quick
@test "raftnode: one whose log is gone does not come back" {
	cluster 3
	raftctl put a 1
	node_kill KILL 2
	rm -r raft/n2/data/log
	run -78 raftnode -C raft -i 2
	assert_match "$stderr" 'may have voted'
	run -78 raftnode -C raft -i 2
	# Nor with the log of another node.
	rm -r raft/n2/data/log
	cp -r raft/n1/data/log raft/n2/data/log
	run -78 raftnode -C raft -i 2
	assert_match "$stderr" 'another node'
}

# A node may apply entries before it has stored them, and noted where they end.
has_stored_all() {
	[ "$(od -An -N 8 -t u8 "raft/n$1/data/log/last")" -ge "$(info "$1" last)" ]
}

# An entry in the middle of the log that was being written, and one behind it.
damage_log() {
	local file
	file=$(grep -l "$1" "raft/n$2/data/log/open-"*)
	sed -i "s/$1/DAMAGED/" "$file"
}

# bats test_tags=quick
@test "raftnode: one that has lost entries to damage does not come back" {
	cluster 3
	for i in 1 2 3; do raftctl put "k$i" "VALUE-$i"; done
	wait_until 10 agreed
	wait_until 30 has_stored_all 2
	node_kill KILL 2
	damage_log VALUE-2 2
	# Nor when it cannot read how much there was.
	ASAN_OPTIONS=$ASAN_OPTIONS:detect_leaks=0 run -74 timeout 20 strace -f \
	    -o trace -P "$PWD/raft/n2/data/log/last" -e trace=pread64 \
	    -e inject=pread64:error=EIO raftnode -C raft -i 2
	run -65 raftnode -C raft -i 2
	assert_match "$stderr" 'damaged, [1-9][0-9]* entries are lost'
	# By now libraft has made a whole log of what it found.
	run -65 raftnode -C raft -i 2
	assert_match "$stderr" 'must not come back'
	run -0 raftctl get k3
}

@test "raftnode: the entries after a damaged one are kept in a copy" {
	local id
	cluster 3
	for id in 1 2 3; do raftctl put "k$id" "VALUE-$id"; done
	wait_until 10 agreed
	for id in 1 2 3; do wait_until 30 has_stored_all "$id"; done
	for id in 1 2 3; do node_kill KILL "$id"; done
	damage_log VALUE-2 1
	damage_log VALUE-2 2
	run -65 raftnode -C raft -i 1
	assert_match "$stderr" 'log_truncated file=open-[0-9]+ copy=damaged-'
	run -1 raftctl recover
	assert_match "$stderr" 'nothing done'
	for id in 1 2; do
		run -0 grep -l VALUE-3 "raft/n$id/data/log/"*
		assert_match "$output" '/damaged-[0-9]+-open-[0-9]+$'
	done
	# A log that is merely open needs no copy.
	run -1 compgen -G 'raft/n3/data/log/damaged-*'
}

@test "raftnode: starts after a torn write even without room for the copy" {
	local file
	cluster 1
	raftctl put key VALUE
	node_kill KILL 1
	# A power cut can leave a later block of a write without the first one.
	file=$(grep -l VALUE raft/n1/data/log/open-*)
	printf torn | dd of="$file" bs=64k seek=1 conv=notrunc status=none
	DSUTILS_FAULT=write:1:ENOSPC node_start 1
	grep 'log_truncated .* copy=none error="No space' "${node_err[1]}"
	assert_eq "$(raftctl -W 30 get key)" VALUE
}

@test "raftnode: a damaged log can be recovered from when it is the last" {
	cluster 3
	for i in 1 2 3; do raftctl put "k$i" "VALUE-$i"; done
	wait_until 10 agreed
	wait_until 30 has_stored_all 3
	for i in 1 2 3; do node_kill KILL "$i"; done
	damage_log VALUE-2 3
	rm -r raft/n1/data/log raft/n2/data/log
	run -0 raftctl recover -y
	assert_match "$stderr" 'n3/data/log: the log is damaged'
	node_start 3
	raftctl -W 20 wait
	run -0 raftctl get k1
	assert_eq "$output" VALUE-1
	run -1 raftctl get k3
	# It is whole now, and stays so.
	node_kill KILL 3
	node_start 3
	raftctl -W 20 wait
}

@test "raftnode: one whose snapshot is damaged is not recovered from" {
	cluster 2
	raftctl -W 30 put a 1
	raftctl -W 30 snapshot
	wait_until 30 agreed
	stop "${node_pid[@]}"
	rm raft/n1/data/log/state-*
	run -65 raftnode -C raft -i 1 --last
	run -0 raftctl recover -y
	assert_match "$output" 'n1.not readable'
	node_start 2
	assert_eq "$(raftctl -W 30 get a)" 1
}

@test "raftnode: an unreadable snapshot stops recover only with the newest log" {
	local i f
	cluster 3
	raftctl -W 30 put a 1
	wait_until 30 agreed
	for i in 1 3; do raftctl -W 30 -i "$i" snapshot; done
	stop "${node_pid[3]}"
	cp -a raft/n3 behind
	raftctl -W 30 put a 2
	stop "${node_pid[1]}" "${node_pid[2]}"
	for f in raft/n3/data/log/state-*; do ln -sf "${f##*/}" "$f"; done
	cp -a raft other
	run -0 raftctl recover -y
	rm -r other/n2 other/n3
	mv behind other/n3
	for f in other/n1/data/log/state-*; do ln -sf "${f##*/}" "$f"; done
	run -1 raftctl -C other recover -y --lost n2
	assert_match "$stderr" 'n1 cannot be read'
}

# Killed between cutting its log and writing on, it would else seem to have lost
# what it cut: where the log ends is on disk before.
# bats test_tags=timed
@test "raftnode: what is cut from a log is not taken for lost" {
	local n l others
	cluster 3
	alone() {
		l=$(leader)
		l=${l#n} others=${others_of[$l]}
		for n in $others; do node_kill KILL "$n"; done
		rc=0
		raftctl -W 1 -i "n$l" put alone 1 || rc=$?
		[ "$rc" -ne 79 ] || return 0
		for n in $others; do node_start "$n"; done
		return 1
	}
	local others_of=('' '2 3' '1 3' '1 2')
	wait_until 30 alone
	node_kill KILL "$l"
	for n in $others; do node_start "$n"; done
	raftctl -W 20 put together 1
	raftnode() {
		export ASAN_OPTIONS=$ASAN_OPTIONS:detect_leaks=0
		exec strace -f -D -o trace -e trace=fdatasync \
		    -P "$PWD/raft/n$l/data/log/last" "$(type -P raftnode)" "$@"
	}
	node_start "$l"
	wait_until 20 agreed
	grep -q 'fdatasync(.*= 0' trace
}

# n2 has the write, and has noted that it is committed: it never takes it back.
sure_on_n2() {
	has() { [ "$(raftctl -i 2 -c stale get a)" = acknowledged ]; }
	noted() { [ "$(od -An -j 16 -N 8 -t u8 raft/n2/data/log/last)" -gt "$1" ]; }
	wait_until 30 has
	wait_until 30 noted $(($(info 2 commit) - 1))
}

# bats test_tags=timed
@test "raftnode: one from an older copy does not make the others forget" {
	local i
	cluster 3
	raftctl put a old
	raftctl -W 30 transfer n2
	wait_until 30 agreed
	node_kill KILL 1
	cp -r raft/n1 copy
	node_start 1
	wait_until 30 agreed
	node_kill KILL 3
	raftctl -W 30 put a acknowledged
	both() { [ "$(raftctl -i 1 -c stale get a)" = acknowledged ]; }
	wait_until 30 both
	sure_on_n2
	for i in 1 2; do
		node_kill TERM $i
		wait_status 0 "${node_pid[i]}"
	done
	# n1 has forgotten it, and n3 was away.  They are a majority.
	rm -r raft/n1
	mv copy raft/n1
	for i in 1 3; do node_start $i; done
	raftctl -W 30 put b 1
	node_start 2
	wait_status 65 "${node_pid[2]}"
	assert_match "$(cat "${node_err[2]}")" 'from an older copy'
	# The log of n2 is whole.
	assert_match "$(raftnode -C "$RAFT_DIR" -i 2 --last)" '^[0-9]+ [0-9]+$'
}

# Not a second later: it may be killed before.
@test "raftnode: what is committed is noted before a client hears of it" {
	local before
	cluster 1
	raftctl put a 1
	before=$(info 1 commit)
	raftctl put b 2
	node_kill KILL 1
	[ "$(od -An -j 16 -N 8 -t u8 raft/n1/data/log/last)" -gt "$before" ]
}

# Nodes 1 and 2 acknowledge $1 writes, then n1 forgets them, and votes a second
# time: for n3, which was away.  These two run the command, if there is one, and
# acknowledge another write.
# n1 votes a second time in a term, and there are two leaders of it.  Their entries
# have the same numbers and terms.
vote_twice() {
	local i
	cluster 3 --snapshot-entries 16
	# Before that, snapshots do not tell who made the entries.
	wait_until 30 leveled
	raftctl put a old
	raftctl -W 30 transfer n1
	wait_until 30 agreed
	for i in 1 3; do node_kill KILL $i; done
	cp -r raft/n1 copy
	node_start 1
	for ((i = 1; i < $1; i++)); do raftctl -W 30 put b $i; done
	raftctl -W 30 put a acknowledged
	sure_on_n2
	for i in 1 2; do
		node_kill TERM $i
		wait_status 0 "${node_pid[i]}"
	done
	last=$(raftnode -C raft -i 2 --last)
	rm -r raft/n1
	mv copy raft/n1
	for i in 1 3; do node_start $i; done
	"${@:2}"
	raftctl -W 30 put a forged
	# If it stood for election and won, the others would stop instead.
	node_start 2 -e 30s
	wait_until 30 noticed
}

@test "raftnode: one that voted twice does not go unnoticed" {
	vote_twice 1
	wait_status 65 "${node_pid[2]}"
	# If systemd started it again, it could be elected and stop the others.
	grep -qE '^RestartPreventExitStatus=.*\<65\>' \
	    "$REPO/systemd/raftnode@.service"
}

# Not every entry is a change: the same number of entries, of changes another.
@test "raftnode: nor when other entries are between the writes" {
	vote_twice 4 raftctl -W 30 member add n4
}

# What n2 needs has left the others' logs, so it gets a snapshot.
@test "raftnode: nor when a snapshot takes the place of the log" {
	local i
	go_on() {
		local i
		for i in {1..60}; do raftctl -W 30 put b -$i; done
	}
	vote_twice 1 go_on
	wait_status 65 "${node_pid[2]}"
	run -0 raftnode -C raft -i 2 --last
	assert_eq "$output" "$last"
	# As the page says.
	for i in 1 3; do node_kill KILL $i; done
	mkdir away
	mv raft/n[13] away
	run -0 raftctl recover --lost n1,n3 -y
	run -1 grep debug <<<"$stderr"
	node_start 2
	assert_eq "$(raftctl -W 30 get a)" acknowledged
}

# The others' last snapshot may be older than what was committed on n2.
# bats test_tags=slow
@test "raftnode: nor when the others have had another leader since" {
	go_on() {
		local end=${last#* }
		raftctl -W 30 transfer n1
		raftctl -W 30 transfer n3
		while [ "$(info 3 last)" -le "$end" ]; do
			raftctl -W 30 put b -1
		done
	}
	vote_twice 60 go_on
	wait_status 65 "${node_pid[2]}"
}

@test "raftnode: one that has forgotten its vote starts only after recover" {
	cluster 3
	node_kill TERM 1
	wait_status 0 "${node_pid[1]}"
	rm raft/n1/data/log/metadata?
	run -65 raftnode -C raft -i 1
	assert_match "$stderr" 'forgotten how it voted'
	# As the only voter it needs no votes, but a term that fits its log.
	stop "${node_pid[2]}" "${node_pid[3]}"
	rm -r raft/n2 raft/n3
	raftctl recover -y --lost n2,n3
	node_start 1
	raftctl -W 20 put a 1
}

# It would go on writing to files that are gone when it ends.
@test "raftnode: one whose log is deleted under it stops, 74" {
	cluster 1
	raftctl put a 1
	rm -r raft/n1/data/log
	wait_status 74 "${node_pid[1]}"
	assert_match "$(cat "${node_err[1]}")" 'the log was deleted'
}

@test "raftnode: nor does it go on beside a copy of its log" {
	cluster 1
	raftctl put a 1
	cp -r raft/n1/data/log copy
	mv raft/n1/data/log away
	mv copy raft/n1/data/log
	wait_status 74 "${node_pid[1]}"
}

@test "raftnode: a cluster file that is deleted under it is written again" {
	cluster 1
	raftctl put a 1
	mv raft/n1/data/cluster before
	wait_until 30 grep -q cluster_file_restored "${node_err[1]}"
	cmp before raft/n1/data/cluster
	node_kill KILL 1
	node_start 1
	assert_eq "$(raftctl -W 30 get a)" 1
}

# As it comes with the directory, copied to its machine once more.
@test "raftnode: a cluster file from before the first start leaves the log alone" {
	raftctl init -n 1
	cp raft/n1/data/cluster first
	for i in 1 2; do
		node_start 1
		raftctl -W 30 put "a$i" 1
		node_kill TERM 1
		wait_status 0 "${node_pid[1]}"
	done
	cp first raft/n1/data/cluster
	run -0 raftnode -C raft -i 1 --last
	assert_match "$output" '^[1-9][0-9]* [1-9][0-9]*$'
	grep -qx 'state started' raft/n1/data/cluster
	node_start 1
	assert_eq "$(raftctl -W 30 get a1)" 1
}

@test "raftnode: two processes cannot be one node" {
	cluster 1
	run -75 raftnode -C raft -i 1
	assert_match "$stderr" 'running already'
	raftctl put a 1
}

@test "raftnode: ready, --ready-fd, NOTIFY_SOCKET, TERM, INT" {
	raftctl init -n 1
	perl -MIO::Socket::UNIX -MSocket -e '
	    my $s = IO::Socket::UNIX->new(Type => SOCK_DGRAM, Local => "notify")
		or die; open(my $f, ">", "listening"); close $f;
	    $s->recv(my $m, 100); print "$m\n"' >notified 3>&- &
	spawn_pids+=($!)
	wait_until 30 test -e listening
	NOTIFY_SOCKET=$PWD/notify spawn_ready raftnode -C raft -i 1 \
	    --ready-fd 5 5>ready.fd
	wait_until 30 grep -qx READY=1 notified
	assert_eq "$(wc -l <ready.fd)" 1
	raftctl wait
	kill -TERM "$spawned"
	wait_status 0
	spawn_ready raftnode -C raft -i 1 -q
	kill -INT "$spawned"
	wait_status 130
	run -1 grep -v slow_disk "$spawn_err"	# -q tells warnings only
}

@test "raftnode: a path that is too long for a socket works" {
	local long
	long=$(printf 'd%.0s' {1..120})
	mkdir -p "$long"
	export RAFT_DIR=$PWD/$long/raft
	cluster 1
	raftctl put a 1
	assert_eq "$(raftctl get a)" 1
}

@test "raftnode: modes keep others out" {
	local verb
	cluster 1
	assert_eq "$(stat -c %a raft/n1 raft/n1/data raft/n1/client raft/n1/raft |
	    xargs)" '700 700 600 600'
	[ "$(id -u)" -eq 0 ] || skip 'needs root to be somebody else'
	chmod 755 . raft raft/n1
	chmod 666 raft/n1/client
	while [ "$PWD" != / ]; do chmod o+x . 2>/dev/null || :; cd ..; done
	cd "$BATS_TEST_TMPDIR"
	run setpriv --reuid 65534 --regid 65534 --clear-groups perl -MIO::Socket::UNIX -e '
	    my $s = IO::Socket::UNIX->new(Peer => $ARGV[0]) or die;
	    print scalar <$s>' "$PWD/raft/n1/client"
	assert_match "$output" '^-NOPERM'
	# Nobody is down: he is told that he may not, whatever he asks.
	cp "$DSUTILS_BIN/raftctl" .
	chmod 755 raftctl
	for verb in status 'get a' 'put a 1' lock snapshot; do
		# shellcheck disable=SC2086	# words
		run -77 setpriv --reuid 65534 --regid 65534 --clear-groups \
		    ./raftctl -C raft $verb
	done
	chmod 600 raft/n1/client
	run -77 setpriv --reuid 65534 --regid 65534 --clear-groups \
	    ./raftctl -C raft status
}

@test "raftnode: what root starts or makes belongs to the directory's owner" {
	local somebody=(setpriv --reuid 64001 --regid 64001 --clear-groups)
	[ "$(id -u)" -eq 0 ] || skip 'needs root to be somebody else'
	while [ "$PWD" != / ]; do chmod o+x . 2>/dev/null || :; cd ..; done
	cd "$BATS_TEST_TMPDIR"
	cp -r "$DSUTILS_BIN" bin
	chmod -R a+rX bin
	PATH=$PWD/bin:$PATH
	install -d -o 64001 -g 64001 theirs
	export RAFT_DIR=$PWD/theirs/raft
	raftctl init -n 1
	node_start 1
	run -0 raftctl -W 30 put a 1
	run -0 raftctl member add n2
	raftctl -i 1 snapshot
	written() { compgen -G 'theirs/raft/n1/data/log/snapshot-*.meta'; }
	wait_until 30 written
	run -0 find theirs ! -uid 64001 -o ! -gid 64001
	assert_eq "$output" ''
	node_kill TERM 1
	wait_status 0 "${node_pid[1]}"
	spawn_ready "${somebody[@]}" raftnode -C "$RAFT_DIR" -i 1
	run -0 "${somebody[@]}" raftctl -W 30 get a
}

# --- the protocol ----------------------------------------------------------------

# bats test_tags=timed
@test "raftnode: redis-cli talks to any node" {
	cluster 3
	for n in n1 n2 n3; do
		run -0 cli $n PING
		assert_eq "$output" PONG
		run -0 cli $n SET "k$n" v
		assert_eq "$output" OK
	done
	assert_eq "$(cli n1 MGET kn1 kn2 kn3 | xargs)" 'v v v'
	assert_eq "$(cli n2 INCR c)" 1
	assert_eq "$(cli n3 INCR c)" 2
	assert_eq "$(cli n1 ECHO hello)" hello
	assert_eq "$(cli n1 SELECT 0)" OK
	assert_match "$(cli n1 SELECT 1)" '^ERR'
	assert_match "$(cli n1 HELLO 4)" '^NOPROTO'
	assert_match "$(cli n1 HELLO 2)" raftnode
	assert_eq "$(cli n1 SET t 1 PX 60000)" OK
	assert_match "$(cli n3 TTL t)" '^(59|60)$'
	assert_eq "$(cli n2 DBSIZE)" 5
	assert_eq "$(cli n2 KEYS 'kn*' | sort | xargs)" 'kn1 kn2 kn3'
	assert_eq "$(cli n2 TYPE c)" string
	assert_eq "$(cli n2 EXISTS c nothing)" 1
	assert_eq "$(cli n2 DEL c nothing)" 1
	assert_match "$(cli n1 NOSUCH)" '^ERR unknown command'
	assert_match "$(cli n1 GET)" '^ERR wrong number'
	assert_eq "$(cli n1 CLIENT SETNAME me)" OK
	assert_eq "$(cli n1 COMMAND COUNT)" 0
	run -0 cli n1 --scan --pattern 'kn*'
	assert_eq "$(sort <<<"$output" | xargs)" 'kn1 kn2 kn3'
	# After a name that is before all of them, too.
	assert_eq "$(cli n1 SET b 1)" OK
	assert_eq "$(cli n1 LIST kn a | grep -c '^kn')" 3
}

@test "raftnode: options of Redis, and the differences that the page lists" {
	says() { printf '%s\r\n' "$@" | talk 1 | tr -d '\r' | paste -sd ' '; }
	cluster 1
	assert_eq "$(says 'CLIENT GETNAME')" '$-1'
	assert_match "$(says 'HELLO 2 SETNAME me' 'CLIENT GETNAME')" ' me$'
	assert_eq "$(says 'CONFIG GET nothing save appendonly save')" \
	    '*4 $10 appendonly $3 yes $4 save $0 '
	assert_eq "$(says 'SET a 01' 'INCR a' 'SET - -0' 'INCR -')" '+OK :2 +OK :1'
	assert_eq "$(says 'SCAN 0 MATCH a COUNT 9 TYPE string')" '*2 $1 0 *1 $1 a'
	assert_eq "$(says 'SCAN 0 TYPE list')" '*2 $1 0 *0'
	assert_eq "$(says 'KEYS [x-]')" '*1 $1 -'
	assert_match "$(says 'EXPIRE a 9 NX NX' 'EXPIRE a 1000000001' 'TTL a')" \
	    '^-ERR .* -ERR .* :-1$'
}

@test "raftnode: redis-cli gives the password over TCP" {
	local p
	echo sesame >password
	raftctl init -n 1
	free_ports 1
	spawn_ready raftnode -C "$RAFT_DIR" -i 1 -a "tcp:127.0.0.1:$port" \
	    --password-file password
	raftctl -W 30 wait
	p=("$peers/redis-cli" -h 127.0.0.1 -p "$port" --no-auth-warning)
	assert_match "$("${p[@]}" GET a)" '^NOAUTH'
	assert_match "$("${p[@]}" -a wrong GET a)" NOAUTH
	assert_eq "$("${p[@]}" -a sesame SET a 1)" OK
	assert_eq "$("${p[@]}" --user default -a sesame GET a)" 1
	assert_eq "$(printf 'HELLO 2 AUTH default sesame\nGET a\n' |
	    "${p[@]}" | tail -n 1)" 1
	assert_eq "$(printf 'HELLO 2 SETNAME me AUTH default sesame\nGET a\n' |
	    "${p[@]}" | tail -n 1)" 1
	# Who has the socket in the file system is this user.
	assert_eq "$(raftctl get a)" 1
}

# bats test_tags=timed
@test "raftnode: redis-benchmark runs unchanged" {
	cluster 3
	run -0 "$peers/redis-benchmark" -s "$RAFT_DIR/$(other)/client" \
	    -t ping,set,get,incr,mset -n 500 -c 10 -P 4 --csv
	assert_eq "$(grep -c '^"' <<<"$output")" 7
	[[ $stderr != *rror* ]]
}

# bats test_tags=quick,timed
@test "raftnode: inline commands, pipelined, answered in order" {
	local f
	cluster 3
	f=$(other)
	run talk "${f#n}" < <(printf 'SET a 1\r\nPING\r\nGET a\r\nINCR a\r\nECHO "x y"\r\nREADCONSISTENCY stale\r\nPING\r\nQUIT\r\n')
	assert_eq "$(tr -d '\r' <<<"$output" | xargs -d '\n')" \
	    '+OK +PONG $1 1 :2 $3 x y +OK +PONG +OK'
}

@test "raftnode: an answer at once counts what was asked for before it" {
	cluster 1
	wait_until 30 leveled
	run talk 1 <<<$'READCONSISTENCY leader\r\nSET a 1\r\nGET a\r'
	assert_eq "$(tr -d '\r' <<<"$output" | xargs)" '+OK +OK $1 1'
	assert_eq "$(cli n1 LOCK l holder 60000)" 1
	assert_eq "$(cli n1 LOCK l me 60000)" 0
	run talk 1 <<<$'UNLOCK l me\r\nLOCK l me 60000\r'
	assert_eq "$(tr -d '\r' <<<"$output" | xargs)" ':1 :0'
	assert_eq "$(cli n1 KEEPALIVE l me)" 0
}

# A follower passes on the requests of all its clients over one connection.
@test "raftnode: clients that keep their places together write nothing" {
	local before hour=3600000
	cluster 1
	wait_until 30 leveled
	printf "LOCK l %s $hour\r\n" holder a b | talk 1
	before=$(info 1 last)
	run talk 1 < <(printf '%s\r\n' 'GET k' 'KEEPALIVE l a' "LOCK l b $hour")
	assert_eq "$(tr -d '\r' <<<"$output" | xargs)" '$-1 :0 :0'
	assert_eq "$(info 1 last)" "$before"
}

# Requests beside a write go into the log with it, but draw in no further ones.
@test "raftnode: clients that keep their places stop writing after a write" {
	local before
	cluster 1
	wait_until 30 leveled
	printf 'LOCK l %s 3600000\r\n' holder a | talk 1
	before=$(info 1 last)
	perl -e 'print "*3\r\n\$3\r\nSET\r\n\$1\r\nk\r\n\$600000\r\n",
	    "x" x 600000, "\r\n", "KEEPALIVE l a\r\n" x 3000' | talk 1 >answers
	assert_eq "$(grep -c '^:0' answers)" 3000
	[ "$(info 1 last)" -le $((before + 2)) ]
}

# Programs like nc(1) close their side when their input ends.
@test "raftnode: who says no more still hears an answer to each request" {
	cluster 2
	run talk 1 <<<$'RWATCH a 0 60000\r\nNODE n2 30000 INFO\r\nPING\r'
	assert_match "$output" $'^\\*1\r\n:[0-9]+\r\n\\$.*id:n2.*\\+PONG'
}

# A follower hears with the next heartbeat what the leader has committed.
# bats test_tags=timed
@test "raftnode: LOCKWAIT loses nobody whom its node does not know yet" {
	local f
	cluster 3 -b 500ms -e 2s
	f=$(other)
	assert_eq "$(cli "$f" LOCK l holder 60000)" 1
	assert_eq "$(cli "$f" LOCK l me 60000)" 0
	assert_eq "$(cli "$f" LOCKWAIT l me 3000)" 0
}

@test "raftnode: LOCKWAIT refuses a time that is not in milliseconds" {
	local ms
	cluster 1
	assert_eq "$(cli n1 LOCK l holder 600000)" 1
	assert_eq "$(cli n1 LOCK l me 600000)" 0
	for ms in 5s 1.5 -1 ''; do
		assert_match "$(cli n1 LOCKWAIT l me "$ms")" '^ERR .*not an integer'
	done
	assert_eq "$(cli n1 LOCKWAIT l me 0)" 0
}

# A browser sends what a page tells it to, to any port of its machine.
@test "raftnode: a web page that posts to a node is hung up on" {
	local request
	cluster 1
	run talk 1 < <(printf 'POST / HTTP/1.1\r\n\r\nSET page 1\r\n')
	assert_eq "$output" ''
	run talk 1 < <(printf 'PUT / HTTP/1.1\r\nhost: x\r\n\r\nSET page 1\r\n')
	assert_eq "$output" ''
	run -1 raftctl get page
	grep -q 'client_closed .*why=http' "${node_err[1]}"
}

# bats test_tags=timed
@test "raftnode: NOFORWARD names the leader, a lone node has none" {
	local f l
	cluster 3
	f=$(other) l=$(leader)
	run talk "${f#n}" < <(printf 'CLIENT NOFORWARD\r\nGET a\r\nSET a 1\r\n')
	assert_match "$output" "-MOVED 0 unix:$RAFT_DIR/$l/client"
	# As if the leader were on another machine.
	rm "$RAFT_DIR/$l/client"
	run talk "${f#n}" < <(printf 'CLIENT NOFORWARD\r\nGET a\r\n')
	assert_match "$output" "-MOVED 0 $l"$'\r'
	for i in 1 2 3; do [ "n$i" = "$f" ] || node_kill KILL "$i"; done
	lonely() { cli "$f" GET a | grep -q CLUSTERDOWN; }
	wait_until 30 lonely
	assert_match "$(cli "$f" SET a 1)" '^CLUSTERDOWN'
	alone() { [ -z "$(info "${f#n}" leader)" ]; }
	wait_until 30 alone
	wait_until 30 grep -q 'no_leader' "${node_err[${f#n}]}"
	assert_eq "$(cli "$f" PING)" PONG
	run talk "${f#n}" < <(printf 'READCONSISTENCY stale\r\nGET a\r\n')
	assert_match "$output" '\$-1'
}

# bats test_tags=timed
@test "raftnode: INFO" {
	local text
	cluster 3
	raftctl put a 1
	wait_until 30 agreed
	text=$(raftctl_info 1 | tr -d '\r')
	for field in id:n1 voters:3 quorum:2 revision:1 keys:1 term: commit: \
	    applied: digest: "leader:$(leader)" role: fsync_p99_us:; do
		grep -q "^$field" <<<"$text" || { echo "no $field"; false; }
	done
}

# bats test_tags=quick
@test "raftnode: REQ applies once, whatever node is asked" {
	cluster 3
	for n in n1 n2 n3 n1; do
		assert_eq "$(cli $n REQ me 1 INCR c)" 1
	done
	assert_eq "$(cli n2 REQ me 2 INCR c)" 2
	assert_match "$(cli n2 REQ me 1 INCR c)" '^UNKNOWN an older request'
}

# bats test_tags=timed
@test "raftnode: a condition that is given twice is refused" {
	local n
	cluster 2
	raftctl put a 2
	for n in n1 n2; do
		assert_match "$(cli $n DELIF a IFEQ zz IFEQ 2)" '^ERR .*twice'
		assert_match "$(cli $n SET a 3 FENCE l:9 FENCE l:1)" '^ERR .*twice'
		assert_match "$(cli $n SET a 3 EX 9 PX 9)" '^ERR .*twice'
	done
	assert_eq "$(cli n1 SET a IFEQ IFEQ 2 IFREV 1 EX 99)" OK
	assert_eq "$(cli n1 SET a EX IFEQ IFEQ)" OK
	assert_eq "$(cli n1 DELIF a IFEQ EX)" 1
}

# --- hostile peers ---------------------------------------------------------------------

# Run perl code in which peer(KIND) connects to n1 and says hello as n2.  Kind 1
# is for messages, kind 2 for requests that are answered.
as_peer() {
	perl -MIO::Socket::UNIX -e '
	    $SIG{PIPE} = "IGNORE";
	    my ($dir, $code) = splice @ARGV, 0, 2;
	    my ($c) = `sed -n "s/^cluster //p" $dir/n1/data/cluster` =~ /(.*)/;
	    sub q64 { pack "Q<*", @_ }
	    sub message { my ($t, $h) = @_;
		pack("CxCxx4Q<", $t, 2, length $h) . $h }
	    sub dial { IO::Socket::UNIX->new(Peer => "$dir/n1/$_[0]") or die }
	    sub peer { my $s = dial "raft";
		print $s "RAFTNODE" . pack("VVH*", 1, $_[0], $c) . q64(2, 1); $s }
	    eval $code;
	    die $@ if $@' "$RAFT_DIR" "$@"
}

# A hello as n2 to n1, and bytes after it, as a perl expression; behind it the
# kind of the connection.
peer_says() {
	as_peer '
	    my $s = peer $ARGV[1];
	    print $s eval $ARGV[0];
	    die $@ if $@;
	    $s->flush; shutdown $s, 1; print <$s>' "$1" "${2:-1}"
}

# n2 leads in this term and hands over to n1, whose log ends with that index and term.
elect_n1() {
	peer_says "message(1, q64($1, $2, $3, 1, 0, 0)) .
	    message(6, q64($1, $2, $3)) . message(4, q64($1 + 1, 1, 0))"
	assert_eq "$(info 1 role) $(info 1 term)" "leader $(($1 + 1))"
}

@test "raftnode: who is in another term does not confirm a leader" {
	local term
	cluster 1
	term=$(info 1 term)
	run peer_says "\"CONFIRM $term 7\\r\\n\"" 2
	assert_eq "$output" $':7\r'
	run peer_says "\"CONFIRM $((term - 1)) 7\\r\\n\"" 2
	assert_eq "$output" $':0\r'
}

# n2 was cut off as a candidate, and has missed its removal and the demotion of n1.
# bats test_tags=timed
@test "raftnode: a former voter does not unseat a leader through a learner" {
	cluster 3
	wait_until 30 raftctl -q transfer n3
	wait_until 30 raftctl -q member remove n2
	node_kill KILL 2
	wait_until 30 raftctl -q member demote n1
	demoted() { [ "$(info 1 role)" = learner ]; }
	wait_until 30 demoted
	peer_says 'message(3, q64(1000, 2, 1, 1, 0))'
	[ "$(info 1 term)" -lt 1000 ]
	# After a start, the learner has not heard of the leader yet.
	node_kill STOP 3
	node_kill KILL 1
	node_start 1
	peer_says 'message(3, q64(1000, 2, 1, 1, 0))'
	node_kill CONT 3
	[ "$(info 1 term)" -lt 1000 ]
}

# n1 stands still while a vote, a request and news of a later leader arrive.  It
# was asleep with nothing to read, so epoll(7) reports the three in that order.
# bats test_tags=timed
@test "raftnode: a request to a leader of one moment is answered" {
	raftctl -q init -n 3
	node_start 1 -e 60s
	run -0 as_peer '
	    alarm 30;
	    my $pid = shift;
	    my ($voter, $leader, $client) = (peer(1), peer(1), dial "client");
	    sub await { select undef, undef, undef, 0.02 until $_[0]->() }
	    sub info { print $client "INFO\r\n";
		read $client, my $text, 2 + substr <$client>, 1; $text }
	    sub status { open my $f, "<", "/proc/$pid/stat" or die;
		(split " ", <$f>)[2] }
	    print $leader message(1, q64(2, 1, 1, 1, 0, 0));
	    await sub { info() =~ /leader:n2/ };
	    print $voter message(6, q64(2, 1, 1));
	    await sub { info() =~ /role:candidate/ };
	    await sub { status() eq "S" };
	    kill "STOP", $pid;
	    await sub { status() eq "T" };
	    print $voter message(4, q64(3, 1, 0));
	    print $client "SET a 1\r\n";
	    print $leader message(1, q64(4, 1, 1, 1, 0, 0));
	    kill "CONT", $pid;
	    print scalar <$client>' "${node_pid[1]}"
	assert_eq "$output" $'-CLUSTERDOWN leadership was lost\r'
}

# After a power cut n1 has the whole log, but does not know that it is committed.
# It is offered the state of n2, and is elected before n2 sends that.
# bats test_tags=timed
@test "raftnode: a node that is elected while it fetches takes snapshots" {
	local term last
	cluster 2 -e 1s
	wait_until 30 raftctl -q transfer 2
	raftctl -W 30 put a 1
	raftctl -i 2 snapshot
	wait_until 30 agreed
	node_kill STOP 2
	node_kill KILL 1
	: >raft/n1/data/log/last	# It was never synced.
	node_start 1 -e 60s
	term=$(info 1 term) last=$(info 1 last)
	peer_says "my \$r = \`cat raft/n2/data/log/snapshot-*[0-9]\`;
	    my \$c = pack('CQ<(Q<Z*C)2x7', 1, 2, 1, 'n1', 1, 2, 'n2', 1);
	    message(1, q64($term, 0, 0, 0, 0, 0)) .
	    message(5, q64($term, unpack('x8Q<', \$r), $term, 1, length \$c) .
		\$c . q64(length \$r, 0)) . \$r .
	    message(6, q64($term, $last, $term)) . message(4, q64($term + 1, 1, 0))"
	grep -q snapshot_offered "${node_err[1]}"
	node_kill CONT 2
	raftctl -W 30 -i 1 put a 2
	wait_until 30 grep -q snapshot_fetch "${node_err[1]}"
	raftctl -W 20 -i 1 snapshot
}

# Figure 8 of the Raft paper.  The messages of three leaders arrive at once, so the
# first write of the entry has not ended when the entry comes back.
# bats test_tags=timed
@test "raftnode: an entry that is replaced and comes back is stored" {
	# The term of the leader, and that of its entry 2, a barrier
	entry() { echo "message(1, q64($1, 1, 1, 1, 1, $2, 2 | 8 << 32, 0)) . q64(0)"; }
	raftctl -q init -n 5
	node_start 1
	peer_says "$(entry 2 2) . $(entry 3 3) . $(entry 4 2)"
	stored() {
		peer_says "$(entry 4 2) . message(1, q64(4, 2, 2, 2, 0, 0))"
		[ "$(info 1 commit) $(info 1 disk_wait_ms)" = '2 0' ]
	}
	wait_until 30 stored
	stop "${node_pid[1]}"
	assert_eq "$(raftnode -C raft -i 1 --last)" '2 2'
}

# libraft loses the second of two requests to take entries back, if that one waits
# for a new file when a snapshot is stored.
# bats test_tags=timed
@test "raftnode: entries are taken back twice while new files are scarce" {
	local term
	# The leader's term, the index and term of the entry before, the entry's term
	entry() {
		peer_says "message(1, q64($1, $2, $3, 1, 1, $4, 2 | 8 << 32, 0)) . q64(0)"
	}
	stored() { [ "$(info 1 last) $(info 1 disk_wait_ms)" = "$1 0" ]; }
	whole() {
		entry 6 1 1 4 && entry 6 2 4 5 && entry 6 3 5 6 && entry 6 4 6 6 &&
		    stored 5
	}
	preload scarce <<-'EOF'
		int posix_fallocate(int fd, off_t at, off_t len) {
			int (*real)(int, off_t, off_t) =
			    dlsym(RTLD_NEXT, "posix_fallocate");
			while (len > 1000000 && gettid() != getpid() &&
			    access("all", F_OK) && unlink("one"))
				usleep(20000);
			return real(fd, at, len);
		}
	EOF
	raftctl -q init -n 5
	LD_PRELOAD=$PWD/scarce.so node_start 1 -e 1m
	for term in 2 3; do	# these use up the files that were made at the start
		entry "$term" 1 1 "$term"
		wait_until 30 stored 2
	done
	entry 4 1 1 4
	nap_ms 300		# entry 2 is taken back
	entry 4 2 4 4
	entry 5 2 4 5
	entry 5 3 5 5
	whole || :
	assert_eq "$(info 1 leader) $(info 1 term)" 'n2 6'
	: >one
	nap_ms 500		# and entry 3
	peer_says 'message(1, q64(6, 2, 4, 2, 0, 0))'
	talk 1 <<<$'SNAPSHOT\r'
	peer_says 'message(1, q64(6, 2, 4, 2, 0, 0))'
	nap_ms 500		# the snapshot waits for the log
	: >all
	wait_until 30 whole
	wait_until 30 grep -q snapshot_taken "${node_err[1]}"
	node_kill KILL 1
	run -0 raftnode -C raft -i 1 --last
	assert_eq "$output" '6 5'
}

# Until it commits, n1 cannot know that no other leader has begun another change.
# bats test_tags=timed
@test "raftnode: a leader that was elected again promotes nobody before it serves" {
	local term
	raftctl -q init -n 2
	node_start 1 -e 1m
	node_start 2
	raftctl -W 30 member add n3
	node_start 3
	decided() { [ "$(info 1 level)" = 2 ]; }
	wait_until 30 decided
	wait_until 30 raftctl -q transfer 1
	raftctl -W 30 put a 1
	wait_until 30 agreed
	node_kill KILL 2
	node_kill STOP 3
	term=$(info 1 term)
	spawn sh -c '"$0" -s raft/n1/client MEMBER PROMOTE n3 >answer' "$peers/redis-cli"
	asked() { [ -s answer ] || [[ $(cli n1 MEMBER REMOVE n9) = BUSY* ]]; }
	wait_until 30 asked
	elect_n1 $((term + 1)) "$(info 1 last)" "$term"
	node_kill CONT 3
	wait_until 30 test -s answer
	assert_match "$(info 1 members)" n3=learner
}

# Two earlier leaders still have messages for two former members with this number.
# bats test_tags=timed
@test "raftnode: old heartbeats and old entries together do not end a join early" {
	goal() { od -An -tu8 -N16 raft/n1/data/log/joining | xargs; }
	cluster 2
	wait_until 30 raftctl -q member remove n1
	node_kill KILL 1
	rm -r raft/n1/data
	raftctl -W 30 member add n1
	node_kill KILL 2
	node_start 1
	# The term, the index and term of the entry before, the commit index
	peer_says 'message(1, q64(2, 5, 2, 5, 0, 0))'
	assert_eq "$(goal)" '2 5'
	peer_says 'message(1, q64(3, 0, 0, 9, 0, 0))'
	assert_eq "$(goal)" '3 9'
	# The goal of one leader stays before the promotion.
	peer_says 'message(1, q64(3, 0, 0, 12, 0, 0))'
	assert_eq "$(goal)" '3 9'
}

@test "raftnode: what is not a message of a peer is refused" {
	local what n=0 log
	cluster 1
	raftctl put a 1
	log=${node_err[1]}
	for what in '"x" x 16' 'message(9, q64(1, 2, 3))' \
	    'pack("CxCxx4Q<", 1, 2, 1 << 40)' 'message(3, q64(9, 3, 5, 1, 0))' \
	    'message(3, q64(1 << 60, 2, 5, 1, 0))' 'message(2, q64(1, 2, 3))' \
	    'message(1, q64(9, 5, 1, 5, 1 << 32, 0))' \
	    'message(1, q64(9, 5, 1, 5, 1, 9, 1 | 7 << 32, 0))' \
	    'message(1, q64(9, 5, 1, 5, 1, 9, 3 | 8 << 32, 0)) . q64(1)' \
	    'message(5, q64(9, 5, 1, 1, 999, 1, 0))' \
	    'message(5, q64(9, 5, 1, 1, 16, 1, 0, 8, 0)) . q64(1)'; do
		peer_says "$what"
		n=$((n + 1))
		wait_until 30 eval "[ \$(grep -c why=not_a_message '$log') -eq $n ]"
	done
	# The log of release 0.1 may have an entry as long as this.
	peer_says 'message(1, q64(9, 5, 1, 5, 1, 9, 1 | 300 << 52, 0)) . "x"'
	wait_until 30 raftctl -q -i 1 get a
	assert_eq "$(grep -c why=not_a_message "$log")" "$n"
	assert_eq "$(raftctl -i 1 get a)" 1
	raftctl put b 2
	wait_until 30 agreed
}
