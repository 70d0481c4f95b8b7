#!/usr/bin/env bats
# shellcheck disable=SC2154,SC2016	# bats sets status, output, stderr
# Output that comes after the command of a job has exited.

bats_require_minimum_version 1.8.0
load ../support/helpers

setup() {
	setup_test
	mkfifo gate
	echo 'exec sleep 0.01' >tick
	# The filter prints only when qpop has seen the end of the script.
	cat >job <<-'EOF'
	exec > >(while kill -0 $$ 2>&-; do sh tick; done; exec tee -a log)
	echo "$1"
	exit "${STATUS-0}"
	EOF
}

# bats test_tags=quick,nats,timed
@test "late output: a job that logs through tee loses nothing" {
	seq 6 | qpush q
	run -0 qpop -k -x q bash job
	assert_eq "$(sort <<<"$output")$stderr" "$(seq 6)"
	seq 6 | qpush q
	run -0 qpop -a -P 2 -x q bash job
	assert_eq "$(sort <<<"$output")$stderr" "$(seq 6)"
}

# bats test_tags=no-nats,timed
@test "late output: --into and a qpush get it, in the order of a key" {
	seq 6 | qpush q
	run -0 qpop -P 2 -x --into out q bash job
	assert_file out "$(seq 6)"
	seq 6 | qpush -k key q
	qpop -a -P 2 -x q bash job | qpush next
	assert_eq "$(qpop -a next)" "$(seq 6)"
}

# bats test_tags=timed
@test "late output: a failed job completes its log, and 255 starts no other" {
	qpush -k key q a
	qpush q b
	STATUS=255 run -124 qpop -k -x q bash job
	assert_eq "$output" ''
	assert_match "$(<log)" '^[ab]$'
}

# bats test_tags=timed
@test "late output: the filter of a worker is awaited at the end" {
	qpush q a
	run -0 qpop -P 2 --worker q bash -c 'exec > >(tac | sort)
	    while read -r line; do echo "$line"; echo 0 >&3; done'
	assert_eq "$output$stderr" a
}

# bats test_tags=no-nats,timed
@test "late output: the waiting job frees its slot" {
	qpush q 'cat gate &' 'echo first >gate; echo "slot $Q_SLOT"'
	run -0 qpop -k q sh
	assert_eq "$output$stderr" $'first\nslot 1'
}

@test "late output: a daemon survives, and its job is acknowledged" {
	qpush q a
	run -0 qpop -k q sh -c 'cat; cat gate & echo $! >pid'
	alive "$(<pid)"
	: >gate
	assert_eq "$output $(qdepth q)" 'a 0'
	assert_match "$stderr" '^qpop: output may be missing: a background'
}

# bats test_tags=no-nats
@test "late output: under -P, more daemons than descriptors can print later" {
	seq 70 | qpush q
	exec 8<>gate
	spawn prlimit --nofile=64 qpop -f -P 4 -x q sh -c \
	    '{ head -c 1 gate >/dev/null; echo "$1"; } &' sh
	qctl wait -W 60 q
	printf '%70s' '' >&8
	wait_until 10 eval '[ "$(sort -n "$spawn_out")" = "$(seq 70)" ]'
}

# bats test_tags=timed
@test "late output: a slow reader does not use up the wait" {
	qpush q a
	qpop -P 2 -x q bash -c 'exec > >(tac); seq 200000; : >ended' | {
		wait_until 10 test -e ended
		nap_ms 3300
		wc -l >count
	}
	assert_file count 200000
}

# The numbers keep the filter busy after its input has ended.
@test "late output: the manual's trap waits for a filter of standard error" {
	{
		echo 'exec 2> >(cat - <(seq 200000) | sort -r | sed -n 1p >&2)'
		sed -n '/^.Dl trap/ { s/^.Dl //; s/\\(dq/"/g; p; }' \
		    "$REPO/man/qpop-output.7"
		echo 'echo why >&2; exit 65'
	} >job
	qpush filtered a
	run -123 qpop -q filtered bash job
	assert_eq "$stderr" why
}
