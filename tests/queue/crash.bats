#!/usr/bin/env bats
# Crashes, power cuts, failing disks and damaged files: a sample of what
# tests/torture/queue_crash.sh does at length.  First that the tools find the
# mistakes planted in a toy, then the queue itself.

# bats file_tags=long
bats_require_minimum_version 1.8.0
load ../support/helpers

setup_file() {
	"$REPO/tests/torture/queue_crash.sh" build
}

setup() {
	setup_test
	T=$REPO/build/torture
	S=$REPO/tests/support/powercut
	if [[ $BATS_TEST_DESCRIPTION == queue:* ]]; then
		[ -x "$DSUTILS_BIN/qctl" ] || skip "qctl is not built"
		bin=$DSUTILS_BIN
	else
		bin=$T/toy
	fi
}

# cut, kill, fail, flip ... with a limit on the trials
torture() {
	local tool=powercut
	case $1 in
	flip | trim | grow | gone) tool=bitflip ;;
	*)
		# The shim and the sanitizers' runtimes both want to be first.
		! sanitized || skip "not with a sanitizer"
		;;
	esac
	# In memory where the tool finds some: what a disk keeps is its model's
	# to say, and ten thousand syncs of a real one take minutes.
	run "$T/$tool" -b "$bin" -k "$PWD/failed" -m 3 -n "$2" "${@:3}" \
	    "$1" "$S/$scn.scn"
	assert_eq "$status" "$expect" "$scn $1"
}

found() {
	local scn=${4:-basic} expect=1
	export TOY_BUG=$1
	torture "$2" "$3" "${@:5}"
	assert_match "$output" BAD
}

# A fifth of so many trials; with SLOW=1, as in .ci/run, all of them.
good() {
	local scn=$3 expect=0 trials=$2
	if sanitized || [ -z "${SLOW-}" ]; then trials=$(((trials + 4) / 5)); fi
	torture "$1" "$trials" "${@:4}"
}

# bats test_tags=slow
@test "torture: a sound toy stands every cut, kill and failure" {
	good cut 200 basic
	good cut 100 reuse -K 13
	good kill 30 basic
	good fail 5 basic
}

@test "torture: a missing sync of a file is found" {
	found nosync cut 400
	found rename cut 400
}

@test "torture: a missing sync of a directory is found" {
	found nodir cut 400
}

@test "torture: an acknowledgement before the delivery is found" {
	found ackfirst cut 400
	found ackfirst kill 0
}

@test "torture: an acknowledgement that is not synced is found" {
	found acklate cut 400
}

@test "torture: a missing checksum is found" {
	found nocrc cut 400
}

@test "torture: bytes left by a killed writer are found" {
	found notrim kill 0 basic -H torn
}

@test "torture: a failed sync that is believed is found" {
	found syncfail fail 0 basic -H sync -E EIO
}

@test "torture: a sequence number used twice after a cut is found" {
	found seqreuse cut 400 reuse -K 13
}

# bats test_tags=quick
@test "queue: power cuts lose nothing: streams" {
	good cut 100 basic
	good cut 65 reuse
}

# bats test_tags=quick
@test "queue: power cuts lose nothing: segments" {
	good cut 50 segments
	good cut 50 atomic
}

@test "queue: power cuts lose nothing: a long segment of the journal" {
	[ "$(df --output=avail -B 1G . | tail -n 1)" -gt 2 ] ||
	    skip 'the disk has little room'
	fallocate -l 1 probe || skip 'the disk cannot reserve blocks'
	! sanitized || skip "not with a sanitizer"
	# The scenario is of use only if it appends beyond the first MiB.
	run -0 "$T/powercut" -b "$bin" -d "$PWD" show "$S/long_journal.scn"
	assert_match "$output" 'write 0{16} at 1[1-9][0-9]{5}, 2[0-9]{5} bytes'
	good cut 100 long_journal -d "$PWD"
}

# bats test_tags=slow
@test "queue: power cuts lose nothing: the remains of old segments" {
	good cut 30 remains
}

# bats test_tags=quick
@test "queue: power cuts lose nothing: commands, at most once, purge" {
	good cut 50 commands
	good cut 50 once
	good cut 30 purge
}

@test "queue: power cuts lose nothing: several at once, several boots" {
	good cut 50 together
	good cut 50 reboots
}

# bats test_tags=quick
@test "queue: power cuts after a kill lose nothing" {
	local n
	for n in 5 29 53 77; do
		good cut 20 reuse -K "$n"
	done
	# The queue was there, but not on disk yet.
	good cut 60 reuse -K 12
}

# bats test_tags=quick
@test "queue: kill -9 at any call loses nothing: streams" {
	good kill 30 basic
}

# bats test_tags=slow
@test "queue: kills and power cuts lose nothing: keyed streams" {
	good kill 20 keys
	good cut 30 keys
}

# bats test_tags=slow
@test "queue: kill -9 at any call loses nothing: segments" {
	good kill 20 segments
}

# bats test_tags=slow
@test "queue: kill -9 at any call loses nothing: commands" {
	good kill 20 commands
	good kill 15 once
}

@test "queue: a disk that fails or is full loses nothing" {
	good fail 5 basic
}

@test "queue: a sync that fails and loses bytes is not forgotten" {
	good fail 0 forget -H sync -E EIO
}

# bats test_tags=quick
@test "queue: a flipped bit costs its record and no more" {
	good flip 150 basic
}

# The disk has lost 100 bytes of file $1, from $2 on, for every read from now on.
# The link keeps a new file from getting its number.
lose() {
	! sanitized || skip "not with a sanitizer"
	ln "$1" "$(mktemp -u lost.XXXXXX)"
	FAIL_BAD=$(stat -c %i "$1"):$2:$(($2 + 100))
	export FAIL_BAD CRASH_DIR=$PWD LD_PRELOAD=$T/crashshim.so
}

@test "queue: messages that a disk has lost are named by qctl repair" {
	local at boot
	for boot in 0 1; do
		rm -rf q
		for at in 0 10 20; do
			seq -f "%g $(printf %03000d 0)" $at $((at + 9)) |
			    qpush q
		done
		qpop -n 2 q >/dev/null
		# The last message of all, then one in the middle, and its file
		# is a compact one by then.
		for at in 90000 30000; do
			lose q/log/0000000000000000 $at
			[ $boot = 0 ] || rm q/control
			run -74 qctl dump q
			assert_match "$stderr" 'qctl repair'
			run -74 qctl verify q
			run -74 qctl compact q
			run -0 qctl repair q
			assert_match "$output" '^message [0-9]+ is lost'
			tr -dc '0-9\n' <<<"$output" >>lost
			run -0 qctl verify q
			unset LD_PRELOAD
		done
		[ "$(wc -l <lost)" -le 4 ]
		qpush q after
		run -0 qpop -a q
		diff <(cut -d ' ' -f 1 <<<"$output") \
		    <(seq 2 29 | grep -vxFf lost; echo after)
		run -0 qctl verify q
		rm lost
	done
}

@test "queue: what a disk has lost of the journal is forgotten by qctl repair" {
	local file
	for file in journal state; do
		rm -rf q
		qctl create q groups=main,audit
		seq 9 | qpush q
		qpop -n 4 q >/dev/null
		run -0 qctl repair q
		qpop -n 2 q >/dev/null
		run -0 qctl repair q
		lose "$(find q/$file -name '0*' | sort | tail -n 1)" 40
		rm q/control
		run -74 qpop q
		run -0 qctl repair q
		assert_match "$output" 'part of the journal is lost'
		run -0 qctl verify q
		run -0 qctl repair q
		assert_eq "$output" ''
		unset LD_PRELOAD
		run -0 qctl group ls q
		assert_match "$output" $'^main\t[3-9]\t0\naudit\t9\t0$'
	done
}

@test "queue: a file that ends early, goes on or is gone" {
	good trim 100 basic
	good grow 0 basic
	good gone 0 basic
}
