#!/usr/bin/env bats
# The output of qpop -k is safe before its message is acknowledged.
# shellcheck disable=SC2016,SC2154

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/hosts

# fail_stdout_sync_after N: later syncs of standard output fail with EIO.
fail_stdout_sync_after() {
	preload sync <<-END
	int fdatasync(int fd) {
		static int cnt;
		if (fd == 1 && ++cnt > $1) { errno = EIO; return -1; }
		return ((int (*)(int))dlsym(RTLD_NEXT, "fdatasync"))(fd);
	}
	END
}

# bats test_tags=quick
@test "-k: jobs whose output meets a closed stdout stay in the queue" {
	seq 3 | qpush q
	run -74 sh -c 'qpop -k -x q echo >&-'
	assert_eq "$stderr" 'qpop: stdout: Bad file descriptor'
	assert_eq "$(qpop -k -x q sh -c 'echo "$1 $Q_ATTEMPT"' sh)" \
	    $'1 1\n2 1\n3 1'
}

@test "-k: jobs without output need no stdout" {
	qpush q a b
	run -0 sh -c 'qpop -k -x q touch >&-'
	assert_eq "$(qdepth q) $(echo [ab])" '0 a b'
}

# bats test_tags=quick
@test "-k: a job is acknowledged only after its file is synced" {
	fail_stdout_sync_after 1
	seq 50 | qpush q
	run -74 sh -c 'LD_PRELOAD=$PWD/sync.so qpop -k -x q echo >out'
	assert_eq "$stderr" 'qpop: stdout: Input/output error'
	assert_eq "$(qpop -k -x q sh -c 'echo "$1 $Q_ATTEMPT"' sh)" \
	    "$(seq -f '%g 1' 2 50)"
}

# bats test_tags=timed
@test "-k: jobs share the syncs of their file; without -k there are none" {
	seq 200 | qpush q
	strace -o calls -e trace=fdatasync qpop -k -n 190 -x q echo >out
	[ "$(grep -c '^fdatasync(1)' calls)" -lt 95 ]
	strace -o calls -e trace=fdatasync qpop -a -x q echo >>out
	run -1 grep '^fdatasync(1)' calls
	seq 200 | cmp - out
}

@test "-k: jobs of one key do not wait for a sync that is put off" {
	seq 20 | qpush -k key q
	qpop -k -P 4 -x q echo >out
	seq 20 | cmp - out
}

@test "-k: after a power cut, the output of acknowledged jobs is in the file" {
	need_disks
	run -0 partsim -q -C net run --hosts -n 2 sh -ec '
	    partsim -q disk n1 data
	    partsim exec n1 sh -c "cd data && seq 100 | qpush q &&
		qpop -k -P 4 -x q echo >out"
	    partsim powercut n1'
	seq 100 | cmp - data/out
}
