#!/usr/bin/env bats
# shellcheck disable=SC2016,SC2154	# scripts for sh; bats sets status and stderr
# When a write or a sync fails, a message stays where it was until its copy or its
# output is safe.  ../unit/queue_fault_test.c does the same for a single queue.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/queue

setup() {
	setup_test
	export TMPDIR=$PWD/tmp
	mkdir tmp
}

# for_each_fault FUNCTION: call it with each file operation failing in turn.  It
# gets a new directory, and uses run_with_fault once.
for_each_fault() {
	local n
	for ((n = 1; n < 100; n++)); do
		attempt_with "any:$n:EIO" "$1"
		((faulty_status == 0)) || continue
		# The failure was harmless, or there are fewer operations.
		attempt_with "any:$n+:EIO" "$1"
		((faulty_status != 0)) || break
	done
	((n > 2 && n < 100))
}

attempt_with() {
	fault=$1
	mkdir "$BATS_TEST_TMPDIR/$fault"
	cd "$BATS_TEST_TMPDIR/$fault" || return
	"$2"
}

run_with_fault() {
	echo "with $fault:"
	DSUTILS_FAULT=$fault run "$@"
	faulty_status=$status
}

# Leave the file of --into with "1", and then the bytes of ./unrecorded.
interrupt_into() {
	touch out
	qpush q 1 2
	DSUTILS_FAULT=rename:2:killafter run -137 qpop --into out -n 1 q
	cat unrecorded >>out
}

@test "faults: qctl move stores each message once, and says 0 only when done" {
	attempt() {
		qpush -F 1 old 'a 1' 'b 2' 'a 3'
		qctl create new
		run_with_fault qctl move old new
		((status == 0)) || qctl move old new
		assert_eq "$(qpop -a new | xargs) $(qdepth old)" 'a 1 b 2 a 3 0'
	}
	for_each_fault attempt
}

# bats test_tags=quick
@test "faults: qctl move keeps the messages whose copies cannot be synced" {
	qpush old 1 2
	qpush new 0
	DSUTILS_FAULT=sync:1+:EIO run -74 qctl move old new
	assert_eq "$(qdepth old)" 2
}

@test "faults: a job leaves the queue only with a complete result" {
	attempt() {
		qpush q job
		run_with_fault qpop --results r q cat
		if [ "$(qdepth q)" = 1 ]; then
			((status != 0))
			qpop -W 60 --results r q cat
		fi
		assert_eq "$(cat r/0/{message,stdout,status})" jobjob0
	}
	for_each_fault attempt
}

# bats test_tags=quick
@test "faults: a result that cannot get its status leaves the job in the queue" {
	qpush q job
	run -74 traced -o trace -P "$PWD/r/0" -e inject=/rename:error=EIO \
	    qpop --results r q cat
	[ ! -e r/0/status ]
	assert_eq "$(qctl ls q | cut -f 2,4)" $'ready\t0'
}

@test "faults: output that waits for its turn is printed whole, or its job stays" {
	seq 3000 >long
	attempt() {
		qpush q 1 2
		run_with_fault sh -c 'exec qpop -k -P 2 q cat ../long >out'
		((status != 0)) || assert_eq "$(qdepth q)" 0
		finished=$((2 - $(qdepth q)))
		cmp -n $((finished * $(wc -c <../long))) out <(cat ../long ../long)
		assert_eq "$(qdepth -S dead q)" 0
	}
	for_each_fault attempt
}

# sink/into/target.c: CHUNK_SIZE
@test "faults: --into loses no unrecorded byte while it moves them aside" {
	attempt() {
		head -c 65537 <(seq 20000) >unrecorded
		interrupt_into
		run_with_fault qpop --into out q
		((status == 0)) || qpop --into out q
		assert_file out $'1\n2'
		[[ $(<out.qpop-cut) == *"$(<unrecorded)"* ]]
	}
	for_each_fault attempt
}

# bats test_tags=quick
@test "faults: --into cuts nothing off before the copy is synced" {
	echo foreign >unrecorded
	interrupt_into
	for fault in write:1:EIO sync:1:EIO sync:2:EIO; do
		DSUTILS_FAULT=$fault run -74 qpop --into out q
		assert_file out $'1\nforeign'
	done
}

# bats test_tags=quick
@test "faults: --into acknowledges nothing that it could not record" {
	touch out
	qpush q 1
	DSUTILS_FAULT=rename:2:EIO run -74 qpop --into out q
	assert_eq "$(qdepth q)" 1
	qpop --into out q
	assert_file out 1
	# The bytes of another program are never cut off.
	qpush q 2
	run -74 qpop --into out q sh -c 'echo foreign >>out; cat'
	grep -qx foreign out
	assert_eq "$(qdepth q)" 1
}

@test "faults: a temporary queue is kept while a message has not been printed" {
	attempt() {
		export TMPDIR=$PWD
		run_with_fault sh -c \
		    'seq 3 | env -u DSUTILS_FAULT qpush | qpop -k - cat >out'
		for kept in qpipe.*/queue; do
			[ ! -e "$kept" ] || qpop -a -k "${kept%/*}" cat >>out || :
		done
		assert_eq "$(fold -w 1 out | sort -u | xargs)" '1 2 3'
	}
	for_each_fault attempt
}

@test "faults: --resume stores each line once, and revives the dead" {
	attempt() {
		qpush --resume q a
		run -123 qpop -q -r 1 q false
		run_with_fault qpush --resume q a b a
		((status == 0)) || qpush --resume q a b a
		assert_eq "$(qpop -a q | xargs)" 'a b a'
	}
	for_each_fault attempt
}
