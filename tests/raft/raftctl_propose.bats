#!/usr/bin/env bats
# shellcheck disable=SC2016,SC2154	# inner shells expand; bats sets stderr
# qpop | raftctl propose: a message leaves its queue only once it is committed.
# tests/queue/conservation.bats adds signals and failing leaders.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/nats
load ../support/queue
load ../support/trial_cluster

setup() {
	setup_test
	need_programs qpush qpop qdepth qctl
	export TMPDIR=$PWD
}

# Print the statuses of "$1 | raftctl $2 propose".  The writer starts after the
# fork of its reader, for which qpop would wait only two seconds.
into_log() {
	rm -f forked
	export -f nap
	poll=$poll bash -c "{ until [ -e forked ]; do nap; done; $1; } |
	    { : >forked; exec ${as_reader-} raftctl ${2--W 60} propose; }"'
	    echo ${PIPESTATUS[*]}'
}

push_with_large_third() {	# queue
	{ seq 2; printf '%01048577d\n' 3; seq 4 5; } | qpush "$1"
}

follow_advice() { eval "${stderr##*"$1: "}"; }

# bats test_tags=quick
@test "propose: without a majority, the messages stay in their queue" {
	trial_cluster
	seq 100 | qpush q
	partsim -q partition n1 n2 n3
	run -0 into_log 'qpop -a q' '-W 0.2'
	assert_match "$output" '^74 [67]9$'
	assert_match "$stderr" 'raftctl propose has not confirmed message 0,'
	[[ $stderr != *qpush* ]]
	assert_eq "$(qdepth q)" 100

	partsim -q heal
	run -0 into_log 'qpop -a q' '-q -W 60'
	assert_eq "$output, $(qdepth q), $stderr" '0 0, 0, '
	assert_eq "$(raftctl -W 60 tail | sort -nu)" "$(seq 100)"
}

@test "propose: a mistyped cluster costs no message" {
	need_programs raftctl
	seq 100 | qpush q
	run -0 into_log 'qpop -a q' '-C mistyped'
	assert_eq "$(qdepth q)" 100
}

@test "propose: confirms in every framing, and to jobs of one key" {
	trial_cluster -n 1
	for framing in -0 -L '-d ,'; do
		seq 1200 | qpush q
		run -0 into_log "qpop -a $framing q" "-W 60 $framing"
		assert_eq "$output, $(qdepth q)" '0 0, 0'
	done
	assert_eq "$(raftctl -W 60 tail)" "$(seq 1200; seq 1200; seq 1200)"
	qpush -k key q a b c
	run -0 into_log "qpop -a -P 3 q sh -c 'raftctl -W 60 tail | wc -l'"
	assert_eq "$(raftctl -W 60 tail -r 3601)" "$(seq 3600 3602)"
}

@test "propose: an unfinished record is confirmed, and saved on failure" {
	trial_cluster -n 1
	qpush -k key q a b c
	run -0 into_log 'qpop -a -x q printf %s'
	assert_eq "$output, $(raftctl -W 60 tail)" '0 0, abc'
	run -1 compgen -G 'raftctl-saved.*'

	partsim -q kill n1
	qpush -k key q d e f
	run -0 into_log 'qpop -a -x q printf %s' '-W 0'
	assert_eq "$output, $(cat raftctl-saved.*)" '0 69, def'
	assert_match "$stderr" "saved in $PWD/raftctl-saved.*proposed 0\$"
}

@test "propose: the half record of a killed qpop stays out of the log" {
	trial_cluster -n 1
	qpush q message
	run -0 into_log "qpop q sh -c 'printf mess; kill -9 \$PPID'"
	assert_match "$stderr" 'middle of a record, which is not proposed'
	assert_eq "$(qdepth q), $(raftctl -W 60 tail)" '1, '
}

@test "propose: a record that is too large stays until the advice removes it" {
	trial_cluster -n 1
	qctl create 'my q' max-message=2M
	qctl group add 'my q' audit
	push_with_large_third 'my q'
	for group in audit main; do
		run -0 into_log "qpop -a -g $group 'my q'"
		assert_eq "$output" '74 65'
		assert_match "$stderr" 'raftctl propose stopped at message 2,'
		follow_advice 'to remove it'
		run -0 into_log "qpop -a -g $group 'my q'"
		assert_eq "$output" '0 0'
	done
	assert_eq "$(raftctl -W 60 tail | xargs)" '1 2 4 5 1 2 4 5'
}

@test "propose: on NATS, the advice takes the refused message and no other" {
	with_nats || skip 'libnats is missing'
	trial_cluster -n 1
	nats_path
	start_single
	local line="qpop -f -x $url/q sh -c 'printf \"%0\$0d\n\" 7'"
	# An older message of another key is ready again after the refusal.
	qpush -k b "$url/q" 3
	receipt=$(qpop -W 60 -l 1h "$url/q" | cut -f 1)
	qpush -k d "$url/q" 1 1048577 2
	run -0 into_log "$line"
	assert_eq "$output" '74 65'
	qctl nack "$url/q" "$receipt"
	qctl close "$url/q"
	run bash -c "${stderr##*'into a file: '}"
	assert_file refused 1048577
	run -0 into_log "$line"
	assert_eq "$(raftctl -W 60 tail | sort | xargs)" '007 07 7'
}

@test "propose: confirms nothing to -m, or through a filter" {
	trial_cluster -n 1
	partsim -q kill n1
	for writer in 'qpop -a -m q' 'qpop -a q | cat'; do
		seq 3 | qpush q
		run -0 into_log "$writer" '-W 0'
		assert_eq "$output, $(qdepth q)" '0 69, 0'
	done
	run -0 into_log 'printf unfinished' '-W 0'
	run -1 compgen -G 'raftctl-saved.*'
}

@test "propose: qpop warns of a raftctl that runs as another user" {
	need_programs raftctl
	need_nobody
	free_ports 1
	qpush q message
	as_reader='setpriv --reuid 65534 --regid 65534 --clear-groups' \
	    run -0 into_log 'qpop q' "-W 0 -C tcp:127.0.0.1:$port"
	assert_match "$stderr" 'raftctl propose runs as another user'
}

# bats test_tags=timed
@test "propose: loses no message when its link breaks after one batch" {
	trial_cluster -n 1
	mkdir -p proxy/n1
	spawn_ready perl -MIO::Socket -MIO::Select -e '$| = 1;
	    $listener = IO::Socket::UNIX->new(Local => "proxy/n1/client",
		Listen => 1) or die;
	    print "ready\n";
	    $client = $listener->accept;
	    $node = IO::Socket::UNIX->new("cluster/n1/client") or die;
	    while (($from) = IO::Select->new($client, $node)->can_read) {
		sysread $from, $_, 65536 or exit;
		exit if /PROPOSE/ && $batches++;
		syswrite $from == $node ? $client : $node, $_;
	    }'
	seq 900 | qpush q
	run -0 into_log 'qpop -a q' '-C proxy -W 1'
	assert_eq "$output" '74 79'
	raftctl -W 60 tail >committed
	[ -s committed ]
	qpop -a q >queued
	assert_eq "$(sort -u committed queued | wc -l)" 900
}
