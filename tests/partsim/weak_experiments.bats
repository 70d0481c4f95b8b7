#!/usr/bin/env bats
# shellcheck disable=SC2016	# the shell of a host expands these
# A power cut strikes before a sync, and partsim says what it could not do.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/hosts

# Run the script on standard input in a net of two hosts with disks.
experiment() {
	need_disks
	run -0 "${as_user[@]}" partsim run --hosts -n 2 -l log bash -ec '
	    on() { partsim exec "$1" sh -ec "$2"; }
	    partsim disk n1 n1
	    partsim disk n2 n2
	    '"$(cat)"
}

# ./strike KIND cuts the power of two servers under load, and prints how many of
# them have lost a line that they had acknowledged.
write_store() {
	cat >server.pl <<-'EOF'
		use Fcntl;
		use IO::Socket::INET;
		my ($kind, $file) = @ARGV;
		my $flags = $kind eq "dsync" ? Fcntl::O_DSYNC : 0;
		sysopen my $log, $file, O_WRONLY | O_CREAT | $flags or die;
		my $client = IO::Socket::INET->new(LocalPort => 80,
		    Listen => 1, ReuseAddr => 1)->accept;
		while (my $line = <$client>) {
			syswrite $client, $line if $kind ne "careful";
			syswrite $log, $line;
			$log->sync if $kind ne "dsync";
			syswrite $client, $line if $kind eq "careful";
		}
	EOF
	cat >strike <<-'EOF'
		#!/bin/bash -e
		load() {
			exec <>"/dev/tcp/$1/80"
			while echo line >&0 && read -r; do echo line; done
		}
		for n in n1 n2; do
			rm -f $n/log $n.acks
			partsim start $n perl server.pl $1 $n/log
			partsim -q wait port $n 80
			load $n >$n.acks &
			until [ -s $n.acks ]; do partsim -q wait 10ms; done
		done
		partsim -q powercut all
		wait
		for n in n1 n2; do
			[ $(wc -l <$n.acks) -le $(wc -l <$n/log) ] || echo $n
		done | wc -l
	EOF
	chmod +x strike
}

# On a busy machine, a server may not get a processor during a cut.
# bats test_tags=quick,timed
@test "partsim powercut: all victims lose what they answer before a sync" {
	write_store
	experiment <<-'EOF'
		partsim -q delay '?' all 10ms
		for kind in fsync dsync; do
			for _ in $(seq 8); do
				lost=$(./strike $kind)
				[ $lost != 2 ] || break
			done
			echo $lost
		done
		./strike careful
	EOF
	assert_eq "${lines[*]}" '2 2 0'
}

@test "partsim powercut: undoes a file whose names are all on the disk" {
	experiment <<-'EOF'
		on n1 'cd n1; mkdir new
		    echo letter >tmp; ln tmp new/1; rm tmp
		    echo letter >one; ln one two'
		partsim powercut n1
	EOF
	assert_match "$output" 'files=2 bytes=14$'
	assert_eq "$stderr$(cat n1/new/1 n1/two)" ''
}

@test "partsim powercut: names spared files, and disks that were never used" {
	local spared='big one and 1 more: written with O_SYNC or O_DSYNC'
	experiment <<-'EOF'
		export BIG=$'big\none'
		on n1 'echo a | dd status=none oflag=dsync of=n1/small
		    echo abc | dd status=none oflag=dsync of="n1/$BIG"
		    echo a >n1/shared; ln n1/shared .'
		partsim powercut all
		partsim powercut n1
		partsim status | grep -o 'disk=.*'
	EOF
	assert_eq "$stderr" "partsim: n1: not undone: $spared; n1: not undone:\
 shared: linked or moved outside the disk; n2: never wrote to its disk"
	assert_eq "${lines[*]:2}" 'disk=yes syncs=2 disk=yes syncs=0'
	grep "^# at [0-9.]* spared n1 # $spared\$" log
	grep '^# at [0-9.]* unused n2 # ' log
}

@test "partsim powercut: says that it spares the log of raftnode" {
	need_programs raftnode
	experiment <<-'EOF'
		raftctl -q -C n1/cluster init -n 1
		partsim start n1 raftnode -C n1/cluster -i 1
		raftctl -q -C n1/cluster -W 60 put key value
		partsim powercut n1
	EOF
	assert_match "$stderr" 'not undone: cluster/n1/[^;]*: written with Linux AIO'
}

@test "partsim: a fault that fails is logged, and reported if it was scheduled" {
	run -0 partsim run -n 2 -l log sh -c '
	    partsim cut n1 n9 2>/dev/null
	    partsim every 1ms repeat 12 kill n1
	    partsim wait idle'
	grep 'failed: cut n1 n9: no node "n9"$' log
	assert_eq "$(grep -c 'failed: kill n1: no process' log)" 12
	assert_eq "$(grep -c '"kill n1" has failed: no process' <<<"$stderr")" 10
	assert_match "$stderr" 'only in the log$'
}

@test "partsim: a replay says that it leaves out the faults of processes" {
	partsim run -n 2 -l log sh -c '
	    partsim start n1 tail -f /dev/null; partsim restart n1'
	run -0 partsim run -f log partsim wait idle
	assert_match "$stderr" '^partsim: log:6: .* restarts are comments in a log'
}
