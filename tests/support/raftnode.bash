# shellcheck shell=bash disable=SC2034,SC2154	# for those who load it
# raftnode: what its test files share.  Loaded after helpers and raft.

setup_file() {
	[ -x "${DSUTILS_BIN:-build/bin}/raftnode" ] || skip 'no libraft'
	build_load "$BATS_FILE_TMPDIR/load"
	"$REPO/tests/support/peers.sh" redis-tools >/dev/null
}

setup() {
	setup_test
	export RAFT_DIR=$BATS_TEST_TMPDIR/raft
	load=$BATS_FILE_TMPDIR/load
	peers=$REPO/build/peers/bin
}

teardown() {
	stop "${spawn_pids[@]}"
	[ -z "${mounted-}" ] || umount -q "$mounted" || umount -ql "$mounted" || :
	teardown_test
}

cli() { "$peers/redis-cli" -s "$RAFT_DIR/$1/client" "${@:2}"; }

# Send a request to n1, which may be stopped; the answer will end $spawn_out.
spawn_request() {
	# shellcheck disable=SC2016	# perl's variables
	spawn_ready perl -MIO::Socket::UNIX -e '$| = 1;
	    my $s = IO::Socket::UNIX->new(Peer => "raft/n1/client") or die;
	    print $s "$ARGV[0]\r\n";
	    print "ready\n";
	    print scalar <$s>' "$1"
}

nobody_waits() { [ "$(cli n1 LOCKS | awk 'NR % 6 == 0' | sort -u)" = 0 ]; }

# Two nodes or more with different histories are together: one stops and says why.
noticed() {
	local i
	for i in 1 2 3; do
		! grep -q 'from an older copy' "${node_err[i]}" || return 0
	done
	return 1
}
