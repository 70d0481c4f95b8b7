# shellcheck shell=bash disable=SC2016,SC2034,SC2154	# for those who load it
# raft: clusters of real nodes, for the tests and the torture.
# Loaded behind helpers.
#
#	setup_raft		for setup(): setup_test(), and $RAFT_DIR
#	cluster N [option ...]	N nodes in $RAFT_DIR, started with these options
#	cluster_links N ...	the same behind partsim, with --links
#	node_start N [...]	start it (again) and wait until it is ready
#	node_kill SIG N		node_pid[N] is its pid
#	leader			prints the node that serves, n2
#	other			prints a node that does not lead, n1
#	agreed			do all nodes have the same digest?
#	info N FIELD		of INFO
#	add_entries N		to the log, a write each
#	fake_node TEXT ...	a node that is none, see there
#	load_start SECS [...]	clients in the background; history in $history

T=0.3		# the default election timeout

setup_raft() {
	setup_test
	[ -x "$DSUTILS_BIN/raftnode" ] || skip 'no libraft'
	export RAFT_DIR=$BATS_TEST_TMPDIR/raft poll
}

cluster() {
	local n=$1 i
	shift
	export RAFT_DIR=${RAFT_DIR:-$BATS_TEST_TMPDIR/raft}
	node_options=("$@")
	raftctl -q init -n "$n" 2>/dev/null
	nodes=$n
	for ((i = 1; i <= n; i++)); do
		node_start "$i"
	done
	raftctl -W 30 wait
}

cluster_links() {
	export RAFT_DIR=$BATS_TEST_TMPDIR/raft
	export PARTSIM_NET=$RAFT_DIR
	spawn_ready partsim up -s 42 -n "$1"
	cluster "$@" --links
}

node_start() {
	spawn_ready raftnode -C "$RAFT_DIR" -i "$1" "${node_options[@]}" "${@:2}"
	node_pid[$1]=$spawned
	node_err[$1]=$spawn_err
}

node_kill() {
	kill "-$1" "${node_pid[$2]}"
	[ "$1" != KILL ] || wait "${node_pid[$2]}" 2>/dev/null || :
}

info() { raftctl_info "$1" | tr -d '\r' | sed -n "s/^$2://p"; }

# Does n1 use the features that came after release 0.1?
leveled() { [ "$(info 1 level)" = 2 ]; }

# INFO without redis-cli: an inline command, closed by QUIT.
raftctl_info() {
	printf 'INFO\r\nQUIT\r\n' | talk "$1"
}

# Bytes to a node's client socket and what it answers until it hangs up.
talk() {
	perl -MIO::Socket::UNIX -e '
	    $SIG{PIPE} = "IGNORE";
	    my $s = IO::Socket::UNIX->new(Peer => $ARGV[0]) or exit 69;
	    local $/; my $in = <STDIN>; print $s $in; $s->flush;
	    shutdown($s, 1); print <$s>' "$RAFT_DIR/n$1/client" 2>/dev/null
}

# One write after the other, through n1.  A busy machine may elect in between.
add_entries() {
	poll=$poll perl -MIO::Socket::UNIX -e '
	    my $s = IO::Socket::UNIX->new(Peer => $ARGV[0]) or die;
	    alarm 120;
	    for (1 .. $ARGV[1]) {
		print $s "SET a $_\r\n";
		next if (<$s> // die) =~ /OK/;
		select undef, undef, undef, $ENV{poll};
		redo;
	    }' "$RAFT_DIR/n1/client" "$1"
}

# On a busy machine there may be none for a moment.
leader() {
	local l
	leads() {
		l=$(raftctl status | awk '$2 == "leader" { l = $1 } END { print l }')
		[ -n "$l" ]
	}
	wait_until 30 leads
	echo "$l"
}

other() {
	raftctl status | awk '$2 == "follower" { print $1; exit }'
}

# The digests are equal, and status has no remark about any node.
agreed() {
	raftctl status >status.txt || return
	! grep -q down status.txt || return
	[ "$(awk '/^n[0-9]/ && !/older release$/ { print $NF }' status.txt |
	    sort -u | wc -l)" -eq 1 ]
}

build_load() {
	local out=${1:-$BATS_FILE_TMPDIR/load}
	local cc flags
	read -ra cc <<<"${CC:-cc}"
	read -ra flags < <(pkg-config --cflags --libs hiredis)
	"${cc[@]}" -std=c11 -O2 -g -D_GNU_SOURCE -pthread -o "$out" \
	    "$REPO/tests/support/raft_load.c" "${flags[@]}"
	load=$out
}

load_start() {
	history=$BATS_TEST_TMPDIR/history.tsv
	"$load" -C "$RAFT_DIR" -W "$1" "${@:2}" >"$history" \
	    2>"$BATS_TEST_TMPDIR/load.err" 3>&- &
	load_pid=$!
	spawn_pids+=("$load_pid")
}

# The load has ended; it did something, and what it saw is linearizable.
load_judge() {
	local is_thin=''
	wait "$load_pid" || { cat "$BATS_TEST_TMPDIR/load.err"; return 1; }
	cat "$BATS_TEST_TMPDIR/load.err"
	[ "$(grep -c 'ok$' "$history")" -gt "${1:-50}" ] || is_thin=yes
	run -0 lincheck -m cas-register -W 20 "$history"
	assert_match "$output" '^linearizable'
	[ -z "$is_thin" ] || blame_timing 'a verdict is missing: too few operations'
}

# A node that is none: it answers each request with the next of these, and for
# ever with the last; "" hangs up, "N text" comes after N ms.  What it was asked
# is in the file "asked".
fake_node() {
	[ -d raft/n1 ] || raftctl -C raft init -n 1
	spawn_ready perl -MIO::Socket::UNIX -e '
	    $| = 1; $SIG{PIPE} = "IGNORE";
	    my $l = IO::Socket::UNIX->new(Local => "raft/n1/client",
		Listen => 9) or die;
	    open(my $asked, ">", "asked") or die; $asked->autoflush;
	    print "ready\n";
	    while (my $c = $l->accept) {
		while (my $n = <$c>) {
			my @words = map { <$c>; <$c> =~ /(.*)\r/ } 1 .. substr $n, 1;
			print $asked "@words\n";
			my ($ms, $text) = $ARGV[0] =~ /^(?:(\d+) )?(.*)/s;
			shift if @ARGV > 1;
			select undef, undef, undef, $ms / 1000 if $ms;
			last if $text eq "";
			print $c "$text\r\n";
		}
		close $c;
	    }' -- "$@"
}

# Node N gets to know of this member, and knows that the change is committed: that
# list goes into its snapshots.
has_member_for_good() {
	listed() { [[ $(info "$1" members) = *"$2"* ]]; }
	wait_until 30 listed "$@"
	wait_until 30 raftctl -q transfer "$1"
	assert_match "$(raftctl -W 30 member | tr '\t' =)" "$2"
}

# From here on raftnode uses the shared libraft, in which preload can replace
# functions.  The objects of the build are only linked again.
use_shared_libraft() {
	local libs
	libs="$(pkg-config --libs raft) -Wl,-rpath,$(pkg-config --variable=libdir raft)"
	env -u MAKEFLAGS make -s -C "$REPO" V="${DSUTILS_BIN##*/}" \
	    BIN="$PWD/shared" LIBS_raft.h="$libs" "$PWD/shared/raftnode"
	PATH=$PWD/shared:$PATH
}

# before_writes NAME STATEMENT: NAME.so runs this C before each write of libraft.
before_writes() {
	preload "$1" <<-EOF
		#include <linux/aio_abi.h>
		#include <stdarg.h>
		#include <sys/syscall.h>
		long syscall(long nr, ...) {
			long (*real)(long, ...) = dlsym(RTLD_NEXT, "syscall"), a[6];
			va_list v;
			va_start(v, nr);
			for (int i = 0; i < 6; i++) a[i] = va_arg(v, long);
			va_end(v);
			if (nr == SYS_io_submit) { $2 }
			return real(nr, a[0], a[1], a[2], a[3], a[4], a[5]);
		}
	EOF
}

# hang.so: libraft's writes wait while the file "hang" exists; the node goes on
# answering.
build_hang() {
	before_writes hang 'while (!access("hang", F_OK)) {
	    if (gettid() == getpid()) { errno = EAGAIN; return -1; }
	    usleep(20000); }'
}

# late.so: libraft's next file is not ready while the file "late" exists.
build_late() {
	preload late <<-'EOF'
		int posix_fallocate(int fd, off_t at, off_t len) {
			int (*real)(int, off_t, off_t) =
			    dlsym(RTLD_NEXT, "posix_fallocate");
			while (gettid() != getpid() && !access("late", F_OK))
				usleep(20000);
			return real(fd, at, len);
		}
		int posix_fallocate64(int fd, off64_t at, off64_t len) {
			return posix_fallocate(fd, at, len);
		}
	EOF
}
