#!/usr/bin/env bats
# shellcheck disable=SC2154	# bats sets status, output, stderr
# Every message is handled, or still in a queue; see conservation/main.py.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/hosts
load ../support/nats

conservation=$REPO/tests/queue/conservation/main.py
cluster_faults=partition,isolate-leader,kill-leader

# Run so many trials of a kind, and five times as many with $SLOW.
run_trials() {	# count kind [choice=value ...]
	local count=$1
	[ -z "${SLOW-}" ] || count=$((5 * count))
	TMPDIR=$PWD run -0 python3 -B "$conservation" -n "$count" "${@:2}"
	assert_match "$output" "^$count trials, 0 failed"
}

# Only one test pays for a Raft cluster.
trials_in_any_language() {
	local pins=()
	[ "$2" != faults ] || pins=(destination=^propose "fault=^$cluster_faults")
	run_trials "$@" "${pins[@]}"
}

# Other people's programs take longer to start than the rest of a trial.
trials() {
	local pins=()
	[ "$2" != faults ] || pins=(job=own reader=own)
	trials_in_any_language "$@" "${pins[@]}"
}

need_small_disks() {
	unshare -rm mount -t tmpfs small . || skip 'cannot mount a small disk'
}

@test "conservation: the manual lists the same exceptions as the test" {
	python3 -B "$conservation" table >tested
	sed -n '/^\.Ss What can be lost/,/^\.El/ { / Sy /d; s/^\.It //p }' \
	    "$REPO/man/dsqueue-pipe.7" |
	    sed 's/ Ta /\t/; s/Fl /-/g; s/ , No /, /g; s/ No / /g' >listed
	[ -s listed ]
	diff tested listed
}

# bats test_tags=quick
@test "conservation: a few drawn faults lose nothing" {
	trials 5 faults queue=^nats fault=^powercut size=short \
	    destination=^full-disk,filling-disk,slow-reader moment=^start
}

@test "conservation: signals, kills and closed outputs lose nothing" {
	trials 60 faults queue=^nats fault=^powercut \
	    destination=^full-disk,filling-disk
}

@test "conservation: jobs and readers in other languages lose nothing" {
	need_small_disks
	local pins=(faults queue=^nats fault=^powercut)
	trials_in_any_language 6 "${pins[@]}" job=^own jobs=1 fault=none \
	    mode=command,batch,lines,worker destination=full-disk,filling-disk
	trials_in_any_language 6 "${pins[@]}" job=sh,node,ruby jobs=1 \
	    fault=kill-reader mode=command,batch,worker moment=job \
	    destination=reader reader=own
	trials_in_any_language 8 "${pins[@]}" reader=^own job=own size=long \
	    option=unbuffered moment=midway
}

@test "conservation: ^C and a hangup lose no job that then exits with 0" {
	trials 6 faults queue=^nats fault=control-c,hangup habit=trap jobs=1 \
	    moment=job mode=^lines,worker option=^once
}

@test "conservation: a job that goes round a retry queue is not lost" {
	trials 6 faults retries=queue destination=file,reader
}

@test "conservation: -u keeps what its reader has not finished" {
	trials 30 faults queue=^nats fault=^powercut option=unbuffered \
	    destination=reader,slow-reader,filter
}

@test "conservation: a full disk loses nothing" {
	need_small_disks
	trials 20 faults queue=^nats destination=full-disk,filling-disk
}

@test "conservation: a power cut loses nothing" {
	need_disks
	trials 20 faults queue=^nats fault=powercut
	trials 4 faults queue=named fault=powercut moment=end destination=file \
	    mode=ordered,ordered-batch option=none
}

@test "conservation: a queue on NATS loses nothing" {
	with_nats || skip 'libnats is missing'
	need_disks
	need_small_disks
	nats_path
	trials 20 faults queue=nats
}

@test "conservation: raftctl propose loses nothing, even without a leader" {
	need_programs raftnode raftctl partsim
	local pins=(faults destination=propose queue=^nats job=own reader=own)
	run_trials 6 "${pins[@]}" "fault=$cluster_faults"
	run_trials 8 "${pins[@]}" "fault=^powercut,$cluster_faults"
}

# A test that never sees a loss might be blind.
@test "conservation: the count notices the lines that are lost in a pipe" {
	trials 1 faults queue=named mode=print destination=reader option=none \
	    fault=reader-exits size=short
	assert_match "$output" 'met: pipe [1-9]'
}

@test "conservation: after a change of mind, qpop says what is missing" {
	trials 40 changes
	assert_match "$output" 'said-missing'
	trials 4 changes line=into,into-batch change=new-command
	assert_match "$output" 'said-command'
}
