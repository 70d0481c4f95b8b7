#!/usr/bin/env bats
# shellcheck disable=SC2046	# lists of keys
# raftctl and raftnode send and answer in pages.  Each test names such thresholds,
# and takes the smallest input beyond them.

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

# state/read.c: LIST_MAX; data/backup.c: PAGE; client/words.h: CTL_ARGS_MAX
# bats test_tags=quick
@test "thresholds: list, dump and load have every key of more than a page" {
	fill 1001 4
	survives_backup 1001 4
}

# state/read.c: LIST_BYTES; data/backup.c: BATCH_BYTES; serve.h: NODE_ENTRY_BYTES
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

# data/stream.c: BATCH_CNT, BATCH_BYTES and READ_SIZE; state/ring.c: REPLY_CNT and
# REPLY_BYTES
# bats test_tags=quick
@test "thresholds: propose and tail have every record of several batches" {
	{ seq 1001; perl -e 'printf "%0200000d\n", $_ for 1 .. 6'; echo last; } >in
	ctl propose <in
	ctl tail -r 1 | cmp - in
}

# data/follow.c: PAGE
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
