#!/usr/bin/env bats
# shellcheck disable=SC2016,SC2046	# Perl's variables, and lists of keys
# raftctl and raftnode send and answer in pages.  Each test names such thresholds,
# and takes the smallest input beyond them.
#
# Other files cross these:
#	consensus/log_retention.c: TRAILING, BACKLOG_BYTES	catch_up.bats
#	consensus/send.c: PART_BYTES, SENDING_BYTES	raftnode_load.bats
#	consensus/snapshot.c: EARLY_BYTES		raftnode_load.bats
#	serve/serve.h: NODE_CONNS_MAX, NODE_WAITS_MAX	raftnode_load.bats
#	serve/serve.h: NODE_OUT_MAX, NODE_REQUEST_MAX	raftnode_load.bats
#	state/fsm.h: FSM_TXN_BYTES, FSM_TXN_CNT		redis_transactions.bats
#	state/resp.h: RESP_ARGS_MAX, RESP_SKIP_MAX	redis_connections.bats
#	state/inside.h: ORIGIN_RUNS_MAX		../unit/fsm_test.c
#	net/stream.c: CROWD; tls.c: REKEY_RECORDS	peer_keys.bats

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/raft

setup() {
	setup_raft
	cluster 1
}

ctl() { raftctl -W 60 "$@"; }

# fill COUNT SIZE: set the keys k0001 and so on, to their numbers with so many digits.
fill() {
	perl -e 'my ($count, $size) = @ARGV;
	    for (1 .. $count) {
		printf "*3\r\n\$3\r\nSET\r\n\$5\r\nk%04d\r\n", $_;
		printf "\$%d\r\n%0*d\r\n", $size, $size, $_;
	    }' "$1" "$2" | talk 1 >answers
	assert_eq "$(grep -c OK answers)" "$1"
}

pairs() { ctl dump | jq -r 'select(.key) | "\(.key) \(.value)"'; }

# The dump has all that fill has set, and so has a new cluster that loads it.
survives_backup() {
	perl -e 'printf "k%04d %0*d\n", $_, $ARGV[1], $_ for 1 .. $ARGV[0]' "$@" >want
	ctl list | cmp - <(cut -d ' ' -f 1 want)
	pairs | cmp - want
	ctl dump >backup
	export RAFT_DIR=$PWD/new
	cluster 1
	ctl load <backup
	pairs | cmp - want
}

# state/read_commands.c: LIST_MAX; data/dump.c: PAGE; client/request_arguments.h: CTL_ARGS_MAX
# bats test_tags=quick
@test "thresholds: list, dump and load have every key of more than a page" {
	fill 1001 4
	survives_backup 1001 4
}

# state/read_commands.c: LIST_BYTES; data/load_dump.c: BATCH_BYTES; serve.h: NODE_ENTRY_BYTES
@test "thresholds: dump and load have every value of more bytes than a page" {
	fill 22 200000
	survives_backup 22 200000
}

# data/kv.c: DEL_MAX
# bats test_tags=quick
@test "thresholds: del deletes each key of several requests, and no other" {
	fill 502 4
	ctl del $(seq -f k%04g 501)
	assert_eq "$(ctl list)" k0502
}

# data/propose_records.c: BATCH_CNT, BATCH_BYTES and READ_SIZE; state/history_ring.c: REPLY_CNT and
# REPLY_BYTES
# bats test_tags=quick
@test "thresholds: propose and tail have every record of several batches" {
	{ seq 1001; perl -e 'printf "%0200000d\n", $_ for 1 .. 6'; echo last; } >in
	ctl propose <in
	ctl tail -r 1 | cmp - in
}

# data/run_on_change.c: PAGE
# bats test_tags=quick
@test "thresholds: watch prints every change of more than a page" {
	fill 1001 4
	ctl watch -J -r 1 -n 1001 k | jq -r .key | cmp - <(seq -f k%04g 1001)
}

# serve/eval.c: SCRIPTS_MAX
@test "thresholds: a script that was forgotten is refused, and the others run" {
	seq -f 'EVAL return(%g) 0' 513 | talk 1 | tr -d ':\r' | cmp - <(seq 513)
	for number in 1 2 513; do
		echo "EVALSHA $(printf 'return(%d)' $number | sha1sum | cut -c -40) 0"
	done | talk 1 >answers
	assert_match "$(tr -d '\r' <answers)" $'^-NOSCRIPT[^\n]*\n:2\n:513$'
}

# serve/serve.h: NODE_SLOTS_MAX and NODE_ENTRY_CNT; net/stream.c: READ_SIZE
@test "thresholds: more requests than a connection or an entry holds count once" {
	local client pids=()
	yes $'INCR n\r' | head -n 1025 >requests
	for client in {1..9}; do
		talk 1 <requests >"answers$client" 3>&- &
		pids+=($!)
	done
	wait "${pids[@]}"
	for client in {1..9}; do
		tr -d ':\r' <"answers$client" | sort -c -n
	done
	cat answers? | tr -d ':\r' | sort -n | cmp - <(seq 9225)
}

# serve/script_txn.c: ACTIVE_MAX and UNSENT_MAX; serve/script_runner_process.c, script/script_process_main.c: CHUNK
@test "thresholds: more scripts than run at once each write their long value" {
	perl -MIO::Socket::UNIX -e '
	    my @clients = map { IO::Socket::UNIX->new(Peer => $ARGV[0]) } 1 .. 65;
	    for my $n (1 .. 65) {
		my @words = ("EVAL", "return redis.call(\"SET\", KEYS[1], ARGV[1])",
		    1, sprintf("k%04d", $n), sprintf("%065537d", $n));
		print { $clients[$n - 1] } "*5\r\n",
		    map { "\$" . length . "\r\n$_\r\n" } @words;
	    }
	    print scalar readline($_) for @clients' "$RAFT_DIR/n1/client" >answers
	assert_eq "$(grep -c '^+OK' answers)" 65
	pairs | cmp - <(perl -e 'printf "k%04d %065537d\n", $_, $_ for 1 .. 65')
}

# script/sandbox.c: KEEP_BYTES; script/lua_value.c: DEPTH_MAX
@test "thresholds: scripts still run after much garbage, or too deep a result" {
	cat >requests <<-'END'
		EVAL "return #string.rep('x', 4194305)" 0
		EVAL "return #string.rep('x', 4194305)" 0
		EVAL "local t = 7 for i = 1, 33 do t = {t} end return t" 0
		EVAL "local t = 7 for i = 1, 20 do t = {t} end return t" 0
	END
	talk 1 <requests | tr -d '\r' | grep -vx '\*1' >answers
	assert_match "$(<answers)" $'^:4194305\n:4194305\n-ERR.*too deeply\n:7$'
}

# state/read_commands.c: CURSORS.  Each scan is held up after another key.
@test "thresholds: more scans than a node remembers all go on where they were" {
	fill 1026 4
	seq -f 'SCAN 0 COUNT %g MATCH none' 1025 | talk 1 >answers
	awk 'NR % 4 == 3 { print "SCAN", $1, "COUNT 1" }' RS='\r\n' answers |
	    talk 1 | tr -d '\r' | grep '^k' | cmp - <(seq -f k%04g 2 1026)
}

# state/snapshot_format.c: BLOCK
# bats test_tags=quick
@test "thresholds: a value that lies in two blocks of a snapshot stays whole" {
	fill 2 600000
	ctl snapshot
	node_kill KILL 1
	node_start 1
	for number in 1 2; do
		ctl get "k000$number" | cmp - <(printf '%0600000d\n' "$number")
	done
}

# state/snapshot_format.c: WRITEBACK_BYTES
@test "thresholds: a snapshot of many blocks has every value" {
	fill 9 1000000
	pairs >want
	ctl snapshot
	node_kill KILL 1
	node_start 1
	ctl wait
	pairs | cmp - want
}

# consensus/snapshot.c: SNAPSHOT_BYTES; peer/snapshot_transfer.c: SLICE, and a sync after eight
@test "thresholds: a new member gets a state of many slices" {
	fill 17 1000000
	pairs >want
	ctl snapshot
	add_entries 1025
	ctl del a
	ctl snapshot
	ctl member add n2
	node_start 2
	wait_until 60 agreed
	grep -q snapshot_fetched "${node_err[2]}"
	ctl -i 2 -c stale get k0017 | cmp - <(sed -n '$s/.* //p' want)
}

# --- through a follower -------------------------------------------------------

# n2 follows n1, and stays with it however long that is silent.
add_patient_follower() {
	ctl member add n2
	node_start 2 -e 10s
	wait_until 60 agreed
}

# flood_follower CLIENTS COUNT SIZE: n1 stands still while each client of n2 asks to
# set so many keys to values of this size.  It goes on once a further client is
# refused.  Print each key with the first word of its answer.
flood_follower() {
	node_kill STOP 1
	perl -MIO::Socket::UNIX -MIO::Select -e '
	    my ($socket, $leader, $clients, $count, $size) = @ARGV;
	    my @asked;
	    sub ask {
		my ($count, $size) = @_;
		my $client = IO::Socket::UNIX->new(Peer => $socket) or die;
		for (1 .. $count) {
		    my $number = @asked + 1;
		    printf $client "*3\r\n\$3\r\nSET\r\n\$5\r\nk%04d\r\n" .
			"\$%d\r\n%0*d\r\n", $number, $size, $size, $number;
		    push @asked, $client;
		}
		return $client;
	    }
	    alarm 120;
	    ask($count, $size) for 1 .. $clients;
	    until (IO::Select->new(ask(1, $size))->can_read(0.05)) {}
	    kill CONT => $leader;
	    while (my ($index, $client) = each @asked) {
		printf "k%04d %s\n", $index + 1, readline($client) =~ /(\w+)/;
	    }' "$RAFT_DIR/n2/client" "${node_pid[1]}" "$@"
}

# has_just_what_was_accepted SIZE: of the keys in the file "answers".
has_just_what_was_accepted() {
	assert_eq "$(cut -d ' ' -f 2 answers | sort -u | xargs)" 'BUSY OK'
	pairs | cmp - <(perl -sne 'printf "k$1 %0*d\n", $size, $1 if /^k(\d+) OK/' \
	    -- -size="$1" answers)
}

# serve/forward.c: WAITING_MAX.  A new connection may have 32 unanswered requests.
# bats test_tags=timed
@test "thresholds: of more requests than a follower holds, the refused stay undone" {
	add_patient_follower
	flood_follower 257 32 4 >answers
	[ "$(grep -c OK answers)" -ge 8192 ]
	has_just_what_was_accepted 4
}

# serve/forward.c: BYTES_MAX, of what is unwritten and then of what is held
# bats test_tags=timed
@test "thresholds: of more bytes than a follower holds, the refused stay undone" {
	add_patient_follower
	flood_follower 34 1 1000000 >answers
	has_just_what_was_accepted 1000000
}
