#!/usr/bin/env bats
# Each command under "The ideas" in dsutils(7) shows what the page says of it.
# shellcheck disable=SC2154	# bats sets status, output, stderr

bats_require_minimum_version 1.8.0
load ../support/helpers

setup() {
	setup_test
	need_programs qpush partsim raftnode raftctl cap-demo lincheck
}

print_idea() {
	sed -n "/^\.It Sy $1 ,/,/^\.Ed/p" "$REPO/man/dsutils.7" |
	    sed '1,/^\.Bd/d; $d'
}

type_idea() {
	print_idea "$1" >typed
	TMPDIR=$PWD TIMEFORMAT=%3R bash typed
}

# Set $first and $second to the milliseconds that the shell's "time" printed.
read_times() {
	assert_match "$stderr" '^([0-9]+)\.([0-9]{3}).([0-9]+)\.([0-9]{3})$'
	first=$((10#${BASH_REMATCH[1]}${BASH_REMATCH[2]}))
	second=$((10#${BASH_REMATCH[3]}${BASH_REMATCH[4]}))
}

@test "ideas: back-pressure" {
	run -75 type_idea Back-pressure
	assert_match "$stderr" 'full.*stored 3'
}

@test "ideas: delivery guarantees" {
	run -123 type_idea 'Delivery guarantees'
	assert_eq "$output" $'sent in try 1\nsent in try 2'
}

@test "ideas: idempotent consumers" {
	run -0 type_idea 'Idempotent consumers'
	assert_eq "$output" 'charged ann'
	assert_eq "$(qdepth bills)" 0
}

@test "ideas: order by key" {
	run -0 type_idea 'Order by key'
	assert_match "$output" 'a 2.*a 0'
	assert_match "$output" 'b 0.*a 0'
}

# bats test_tags=timed
@test "ideas: the price of order" {
	run -0 type_idea 'The price of order'
	read_times
	((first >= 8 * 300))
	((second < first)) || blame_timing 'a verdict is missing: a stall'
}

# bats test_tags=slow
@test "ideas: CP and AP" {
	run -0 type_idea 'CP and AP'
	assert_match "$output" 'behaved CP.*behaved AP'
}

# bats test_tags=slow
@test "ideas: PACELC" {
	run -0 type_idea PACELC
	assert_match "$output" '[Ss]trong .*wait.*[Ee]ventual .*wait'
}

# bats test_tags=slow
@test "ideas: consistency for each operation" {
	run -69 type_idea 'Consistency for each operation'
	assert_eq "$output" old
}

# bats test_tags=slow
@test "ideas: quorum" {
	run type_idea Quorum
	assert_eq "$output" 'three of five have written'
	assert_match "$status" '^(69|79)$'
}

# bats test_tags=slow
@test "ideas: election" {
	run -0 type_idea Election
	assert_match "$output" 'down.*lead'
}

# bats test_tags=timed
@test "ideas: what belongs in Raft" {
	run -65 type_idea 'What belongs in Raft'
}

# bats test_tags=timed
@test "ideas: the price of consensus" {
	run -0 type_idea 'The price of consensus'
	read_times
	assert_eq "$(qdepth bulk)" 100000
	((first < second)) || blame_timing 'a verdict is missing: a stall'
}

# bats test_tags=slow
@test "ideas: the ideas together" {
	run -0 type_idea 'The ideas together'
	assert_eq "$output" $'partitioned: 50 queued\nhealed: 50 in Raft'
}

@test "ideas: the jobs draw no hint or warning at a terminal" {
	local idea
	for idea in 'Delivery guarantees' 'Idempotent consumers' 'Order by key' \
	    'The price of order'; do
		print_idea "$idea"
	done >typed
	run -0 script -qec 'bash typed' /dev/null </dev/null
	assert_match "$output" 'sent in try 2.*charged ann.*a 0.*real.*real'
	run -1 grep -E 'hint|warning' <<<"$output"
}
