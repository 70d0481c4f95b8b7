#!/usr/bin/env bats
# A consumer that waits for messages writes nothing, and misses nothing.
# shellcheck disable=SC2016,SC2154

bats_require_minimum_version 1.8.0
load ../support/helpers

# Start a consumer on a new queue, and let it finish one message.
follow() {	# queue command-line
	qpush "$1" first
	spawn sh -c "exec qpop -f $2"
	qctl wait -W 40 "$1"
	queues+=("$1")
}

# A store into the control page does not always change the file's time.
describe_files() {
	find "${queues[@]}" -printf '%p %T@\n'
	cksum ./*/control
}

# Consumers wake once a second.
files_stay_unchanged() {
	describe_files >before
	nap_ms 1200
	describe_files | diff before -
}

@test "idle: a waiting consumer changes no file, in any mode" {
	local queues=() name
	echo 'while read -r _; do echo 0 >&3; done' >worker.sh
	qctl create urgent
	follow stream 'stream'
	follow command 'command true'
	follow once '-m once true'
	follow batch '-b 500 batch cat'
	follow ordered '-k -P 2 ordered cat'
	follow into '--into out into cat'
	follow worker '--worker worker sh worker.sh'
	follow second '--first urgent second true'
	follow delayed 'delayed true'
	follow paused 'paused true'
	qpush -D 1h delayed later
	qctl set paused paused=yes
	qpush paused held
	wait_until 5 files_stay_unchanged

	qctl kick delayed 1
	qctl set paused paused=no
	for name in "${queues[@]}" urgent; do
		qpush -D 50ms "$name" last
		qctl wait -W 40 "$name"
	done
}

@test "idle: a consumer makes no FIFO while another one has the only message" {
	qpush q taken
	qpop -l 1h q
	run -1 strace -o calls -e trace=mknodat qpop -W 100ms q true
	# One is the consumer's own, and one was for its first take.
	assert_eq "$(grep -c S_IFIFO calls)" 2
}

@test "idle: a waiting consumer gets the message of an expired lease" {
	qpush q leased
	qpop -l 300ms q
	run -0 qpop -W 40 q
	assert_eq "$output" leased
}
