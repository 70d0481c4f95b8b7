#!/usr/bin/env bats
# Consumers look past busy keys without entering the backlog into the index.
# shellcheck disable=SC2016

bats_require_minimum_version 1.8.0
load ../support/helpers

# Lines "KEY NUMBER" from 1 to $1, with $2 keys at random.
keyed() { seq "$1" | awk -v keys="$2" '{ print int(rand() * keys), $1 }'; }

index_is_small() { [ "$(cat q/index/* | wc -c)" -lt 1500000 ]; }

# Key "busy" has $1 messages, and $receipt holds the first.
block_one_key() {
	seq "$1" | qpush -k busy q
	receipt=$(qpop -l 1h q | cut -f 1)
}

# bats test_tags=quick
@test "keys: a free key is found behind a long backlog of a busy one" {
	block_one_key 200000
	qpush -k free q one two three
	assert_eq "$(qpop q)" one
	assert_eq "$(qpop q cat)" two
	assert_eq "$(qpop -a q)" three
	index_is_small
	qctl ack q "$receipt"
	qpop -a q | cmp - <(seq 2 200000)
	run -0 qctl verify q
}

@test "keys: a new process does not read the blocked backlog again" {
	block_one_key 200000
	qpush -k free q one two
	qpop q
	run -0 strace -o calls -e trace=pread64 qpop q
	assert_eq "$output" two
	[ "$(awk '{ sum += $NF } END { print sum }' calls)" -lt 1000000 ]
}

@test "keys: behind a backlog, retries, kicks and requeues keep a key's order" {
	block_one_key 20000
	qpush -k free q one two three
	run -123 qpop -q -r 1 q false
	run -123 qpop -q -B 1h q false
	run -1 qpop q
	qctl kick q 20001
	assert_eq "$(qpop q)" two
	qctl dead requeue -a q
	assert_eq "$(qpop -a q | xargs)" 'one three'
}

@test "keys: qdepth counts blocked keys and retries behind a backlog" {
	block_one_key 20000
	keyed 1000 50 | qpush -F 1 q
	qpush -k lone q only
	run -123 qpop -q -B 1h q false
	qpop -a -l 1h q >leased
	assert_eq "$(qdepth -J q | jq '.groups[0].blocked_keys')" 51
	assert_eq "$(qdepth -S delayed q)" 1
}

@test "keys: a damaged message behind a backlog hides no later one" {
	local file
	block_one_key 5000
	qpush -k free q victim last
	file=$(echo q/log/0*)
	printf X | dd of="$file" bs=1 conv=notrunc status=none \
	    seek="$(grep -abo victim "$file" | cut -d : -f 1)"
	run -0 qpop -a q
	assert_eq "$output" last
	assert_match "$stderr" 'message 5000 is damaged'
}

@test "keys: a stream that finds every key busy leaves the index small" {
	keyed 100000 100 | tee input | qpush -F 1 q
	qpop -a -l 1h q >leased
	run -1 qpop -a q
	index_is_small
	cut -f 1 leased | xargs qctl nack q
	qpop -a q | sort -s -k 1,1 | cmp - <(sort -s -k 1,1 input)
}

@test "keys: streams with and without parts keep each key in order" {
	local options pid pids=()
	keyed 100000 1000 | tee input | qpush -F 1 q
	qctl close q
	for options in -f -f -fp1/2 -fp2/2; do
		spawn sh -c 'exec qpop "$1" q >>got' sh "$options"
		pids+=("$spawned")
	done
	for pid in "${pids[@]}"; do wait_status 0 "$pid"; done
	cmp <(sort -s -k 1,1 got) <(sort -s -k 1,1 input)
	run -0 qctl verify q
}

# bats test_tags=quick
@test "keys: an index that refuses every commit ends a take with an error" {
	block_one_key 5000
	qpush q free
	DSUTILS_FAULT=index:1+:ENOSPC run -75 qpop -a -P 2 q cat
	assert_eq "$(qpop q cat)" free
}

# bats test_tags=slow
@test "keys: more delayed keys than a consumer remembers hide no free one" {
	block_one_key 5000
	seq 140000 | qpush -D 1h -F 1 q
	qpush q free
	assert_eq "$(qpop q)" free
	run -0 qctl verify q
}
