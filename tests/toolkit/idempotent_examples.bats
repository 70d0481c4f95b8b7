#!/usr/bin/env bats
# A job that the manual calls idempotent has its effect once, wherever it is killed.
# shellcheck disable=SC2016

bats_require_minimum_version 1.8.0
load ../support/helpers

setup() {
	setup_test
	need_programs qpush qpop
}

# kill_at_every_step CHECK: in a new directory each time, kill the script ./job before
# one of its system calls, run it again as qpop would, and call CHECK.  The message
# is "ann", which is also the name of a file.
kill_at_every_step() {
	local call count kills=0
	export Q_ID=7
	for call in write '/^rename' '/^mkdir' fsync wait4 exit_group; do
		for count in {1..20}; do
			mkdir "try$kills" && cd "try$kills" || return
			seq 1000 >ann
			printf ann | Q_ATTEMPT=1 strace -f -o trace -e "trace=$call" \
			    -e "inject=$call:signal=KILL:when=$count" sh ../job ann || :
			printf ann | Q_ATTEMPT=2 sh ../job ann
			"$1"
			cd ..
			grep -q 'killed by SIGKILL' "try$kills/trace" || break
			kills=$((kills + 1))
		done
		rm -rf "try$kills"
	done
	[ "$kills" -ge 2 ]
}

@test "idempotent: the consumer of dsutils(7) charges once" {
	perl -0ne "print /-x bills sh -c '(.*?)'/s" "$REPO/man/dsutils.7" >job
	is_charged_once() { assert_eq "$(cat charge.*)" 'charged ann'; }
	kill_at_every_step is_charged_once
}

@test "idempotent: pack of dsutils-queues(7) leaves the whole file" {
	sed -n '/^\[ ! -e "$1.gz" \]/,/^\.Ed/{ /^\./!p; }' \
	    "$REPO/man/dsutils-queues.7" >job
	is_packed() { zcat ann.gz | cmp - ann; }
	kill_at_every_step is_packed
}

@test "idempotent: the forwarder of dsqueue-nats(7) stores its message once" {
	! sanitized || skip 'the leak checker cannot run under strace'
	sed -n "s|^ *'\(qpush -w -i .*\) nats:///payments'|\1 payments|p" \
	    "$REPO/man/dsqueue-nats.7" >job
	is_stored_once() { assert_eq "$(qpop -a payments)" ann; }
	kill_at_every_step is_stored_once
}
