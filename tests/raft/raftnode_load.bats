#!/usr/bin/env bats
# shellcheck disable=SC2034,SC2154	# for raft.bash; bats sets the others
# raftnode under load and with age: long entries, snapshots, many clients.

# bats file_tags=long
bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/raft
load ../support/raftnode

# bats test_tags=timed
@test "raftnode: leadership is handed over through a follower" {
	local f
	cluster 3
	for _ in 1 2 3; do
		f=$(other)
		assert_eq "$(cli "$f" MEMBER TRANSFER "$f")" OK
		wait_until 30 raftctl -q put "$f" 1
	done
}

# bats test_tags=quick
@test "raftnode: snapshots keep the log short; all is there after kill -9 of all" {
	local i l
	cluster 3 --snapshot-entries 64
	l=$(leader)
	"$peers/redis-benchmark" -s "$RAFT_DIR/$l/client" -t set -n 3000 -c 2 \
	    -P 4 -r 1000 -q >/dev/null
	raftctl put last 1
	wait_until 30 grep -q snapshot_taken "${node_err[${l#n}]}"
	wait_until 30 agreed
	for i in 1 2 3; do node_kill KILL "$i"; done
	for i in 1 2 3; do node_start "$i"; done
	assert_eq "$(raftctl -W 30 get last)" 1
	wait_until 30 agreed
	grep -q snapshot_restored "${node_err[${l#n}]}"
}

# So many values of a megabyte to a node.
fill() {	# count [node]
	perl -e '
	    my $v = "x" x 1000000;
	    for (1 .. $ARGV[0]) {
		my @a = ("SET", "big$_", $v);
		print "*3\r\n", map { "\$" . length($_) . "\r\n$_\r\n" } @a;
	    }' "$1" | talk "${2:-1}" >/dev/null
}

count() { grep -c "$1" "$2" || :; }

@test "raftnode: 4 MiB of log are enough for a snapshot when there is time for it" {
	cluster 1
	fill 6
	wait_until 30 grep -q snapshot_taken "${node_err[1]}"
}

# Stop the child that writes a snapshot while the file has no name yet.  It is quick,
# so this may fail.
caught() {
	raftctl put again "$RANDOM"
	cli n1 SNAPSHOT		# which does not wait for it
	for _ in {1..50}; do
		read -r child <"/proc/${node_pid[1]}/task/${node_pid[1]}/children"
		kill -STOP "$child" || continue
		stat -L -c %h "/proc/$child/fd"/* | grep -qx 0 && return
		kill -CONT "$child"
	done 2>/dev/null
	return 1
}

@test "raftnode: SNAPSHOT takes another one if one is being written" {
	local child applied
	cluster 1
	fill 3
	wait_until 30 caught
	raftctl -W 30 put a 1
	applied=$(info 1 applied)
	assert_eq "$(cli n1 SNAPSHOT)" OK
	kill -CONT "$child"
	wait_until 30 grep -q "snapshot_taken index=$applied " "${node_err[1]}"
}

@test "raftnode: a snapshot is written beside the work, by a child that may die" {
	local child taken
	cluster 1
	raftctl put a 0
	fill 30
	wait_until 30 caught
	taken=$(count snapshot_taken "${node_err[1]}")
	for _ in 1 2 3; do cli n1 INCR a; done
	assert_eq "$(raftctl get a)" 3
	assert_eq "$(count snapshot_taken "${node_err[1]}")" "$taken"
	kill -KILL "$child"
	wait_until 30 grep -q snapshot_failed "${node_err[1]}"
	later() { [ "$(count snapshot_taken "${node_err[1]}")" -gt "$taken" ]; }
	wait_until 30 later
	written() { compgen -G "raft/n1/data/log/snapshot-*-$1-*.meta"; }
	wait_until 30 written "$(sed -n \
	    's/.*snapshot_taken index=\([0-9]*\).*/\1/p' "${node_err[1]}" | tail -n 1)"
	# The second one had those INCR already, and they are in the log as well.
	node_kill KILL 1
	node_start 1
	grep -q snapshot_restored "${node_err[1]}"
	assert_eq "$(raftctl get a)" 3
	# Old states are deleted.
	few() { [ "$(ls raft/n1/data/log/state-* | wc -l)" -le 2 ]; }
	for _ in 1 2 3; do
		taken=$(count snapshot_taken "${node_err[1]}")
		raftctl put a 1
		raftctl -W 30 snapshot
		wait_until 30 later
	done
	wait_until 30 few
}

# n1 begins a snapshot, and cannot write it until snapshot_ends.  Then its state has
# the entries after its index, too.
snapshot_begins() {
	wait_until 30 leveled
	add_entries 60
	fill 3
	obstacle=raft/n1/data/log/state-$(info 1 applied)
	mkdir "$obstacle"
	run ! raftctl -i n1 snapshot
}

# An attempt that is under way has an older state, so it must fail first.
snapshot_ends() {
	local failures
	failures=$(count snapshot_failed "${node_err[1]}")
	failed_again() {
		[ "$(count snapshot_failed "${node_err[1]}")" -gt "$failures" ]
	}
	wait_until 30 failed_again
	rmdir "$obstacle"
	wait_until 30 grep -q snapshot_taken "${node_err[1]}"
}

# Node N, which was added before the snapshot, stores it.  It dies when it deletes the
# file "joining", so it has no entry after the snapshot.
gets_snapshot_only() {
	local i=0
	until compgen -G "raft/n$1/data/log/snapshot-*.meta"; do
		DSUTILS_FAULT=unlink:$((++i)):kill spawn raftnode -C raft -i "$1"
		wait_status 137
	done
}

# n2 takes its own snapshot while it still skips entries.
# bats test_tags=slow
@test "raftnode: a snapshot of a state that is ahead of the log repeats nothing" {
	cluster 1
	snapshot_begins
	cli n1 -r 150 INCR n >counted
	snapshot_ends
	raftctl -W 30 member add n2
	node_start 2 --snapshot-entries 100
	wait_until 30 grep -q snapshot_taken "${node_err[2]}"
	grep -q snapshot_fetched "${node_err[2]}"
	stop "${node_pid[@]}"
	# Without a leader, it has nothing but its snapshot.
	node_start 2
	[ "$(info 2 applied)" -ge $((${obstacle##*-} + 150)) ]
	stop "${node_pid[2]}"
	node_start 1
	raftctl -W 30 put end 1
	node_start 2
	wait_until 30 raftctl -q -i n2 -c stale get end
	assert_eq "$(raftctl -i n2 -c stale get n)" 150
}

# bats test_tags=slow
@test "raftnode: recovery from a state that is ahead of the log skips nothing" {
	local applied last
	cluster 1
	raftctl -W 30 member add n2
	snapshot_begins
	cli n1 -r 150 INCR n >counted
	applied=$(info 1 applied)
	snapshot_ends
	gets_snapshot_only 2
	stop "${node_pid[1]}"
	rm -r raft/n1
	last=$(raftnode -C raft -i 2 --last)
	raftctl recover -y --lost n1
	node_start 2
	[ "$(raftctl -W 30 lock l printenv RAFT_LOCK_TOKEN)" -gt 1000000000 ]
	assert_eq "$(cli n2 INCR n)" 151
	assert_eq "${last#* }" "$applied"
	stop "${node_pid[2]}"
	node_start 2
	assert_eq "$(raftctl -W 30 get n)" 151
}

# bats test_tags=slow
@test "raftnode: a snapshot older than the node's state is no other history" {
	cluster 1
	raftctl -W 30 member add n2
	node_start 2
	raftctl -W 30 member add n3
	snapshot_begins
	add_entries 60
	fill 6
	# Only a snapshot after the big entries leaves a log that is short enough.
	has_all() { [ "$(info 2 applied)" = "$(info 1 applied)" ]; }
	wait_until 30 has_all
	raftctl -W 30 -i n2 snapshot
	cli n1 -r 10 INCR n >counted
	snapshot_ends
	gets_snapshot_only 3
	wait_until 30 raftctl -q member promote n2
	wait_until 30 raftctl -q transfer n2
	raftctl -W 30 put end 1
	node_start 3
	wait_until 30 raftctl -q -i n3 -c stale get end
	grep -q snapshot_fetched "${node_err[3]}"
	assert_eq "$(raftctl -i n3 -c stale get n)" 10
}

# bats test_tags=slow
@test "raftnode: a leader that lacks entries of a fetched state is noticed" {
	cluster 1
	raftctl -W 30 member add n2
	snapshot_begins
	cp -a raft/n1/data copy
	cli n1 -r 10 INCR n >counted
	snapshot_ends
	gets_snapshot_only 2
	stop "${node_pid[1]}"
	rm -r raft/n1/data
	mv copy raft/n1/data
	node_start 1
	node_start 2
	wait_status 65
	grep -q 'from an older copy' "${node_err[2]}"
}

# The leader has read them from its disk, and sends 128 of them at once.
# bats test_tags=slow
@test "raftnode: entries on their way to a slow node outlive a snapshot" {
	local i
	export PARTSIM_NET=$RAFT_DIR
	spawn_ready partsim up -b 64k -n 3
	cluster 3 --links --snapshot-entries 300
	wait_until 30 agreed
	node_kill KILL 3
	wait_until 30 raftctl -q transfer 1
	cli n1 -r 180 SET big "$(printf %15000s x)" >/dev/null
	stop "${node_pid[1]}" "${node_pid[2]}"
	for i in 1 2; do
		partsim -q rate "n$i" n3 100kbit
		partsim -q rate n3 "n$i" 100kbit
		node_start "$i"
	done
	raftctl -W 30 wait
	node_start 3
	follows() { [ -n "$(info 3 leader)" ]; }
	wait_until 30 follows
	add_entries 400
	for i in 1 2; do raftctl -W 30 -i "$i" snapshot; done
	partsim -q clear
	wait_until 30 agreed
}

# Each copy of the value gets new pages.  The wakeups of the leader are the clock.
# bats test_tags=slow
@test "raftnode: entries are not copied again and again for a node that is down" {
	local proc before until
	export MALLOC_MMAP_THRESHOLD_=65536
	cluster 3 -e 1s
	wait_until 30 raftctl -q transfer 2
	node_kill KILL 3
	wait_until 30 raftctl -q transfer 1
	printf %1000000s x | raftctl -W 30 put big
	proc=/proc/${node_pid[1]}
	wakeups() { awk '/^voluntary/ { print $2 }' "$proc/status"; }
	woke() { (($(wakeups) > until)); }
	before=$(cut -d' ' -f10 "$proc/stat")
	until=$(($(wakeups) + 200))
	wait_until 60 woke
	(($(cut -d' ' -f10 "$proc/stat") - before < 1000))
	node_start 3
	wait_until 30 agreed
}

# The state is one slice, and that takes longer than a node waits in silence.
# bats test_tags=slow
@test "raftnode: a node far behind gets the state over a slow link" {
	cluster_links 3 --snapshot-entries 20
	node_kill KILL 3
	head -c 450000 /dev/zero | raftctl -W 30 put big
	add_entries 50
	raftctl -i 1 snapshot
	raftctl -i 2 snapshot
	partsim -q rate all n3 1000kbit
	node_start 3
	wait_until 60 grep -q snapshot_restored "${node_err[3]}"
}

# bats test_tags=timed
@test "raftnode: a node far behind hears its leader while it gets the state" {
	local i late log offered
	cluster_links 3
	late=$(other) late=${late#n}
	node_kill KILL "$late"
	# More entries than are kept for who is a little behind, then big ones.
	for ((i = 0; i < 150; i++)); do echo "r$i"; done |
	    while read -r i; do printf 'PROPOSE %s\r\n' "$i"; done >one
	slowly() { perl -MIO::Socket::UNIX -e '
	    my $s = IO::Socket::UNIX->new(Peer => $ARGV[0]) or exit 1;
	    while (<STDIN>) { print $s $_; $s->flush; <$s> =~ /^:/ or exit 1 }' \
	    "$RAFT_DIR/n$((late % 3 + 1))/client" <one; }
	wait_until 30 slowly
	fill 10 $((late % 3 + 1))
	for i in 1 2 3; do
		[ "$i" = "$late" ] && continue
		raftctl -i "$i" snapshot
		wait_until 30 grep -q snapshot_taken "${node_err[i]}"
		partsim -q rate "n$i" "n$late" 8mbit
		partsim -q rate "n$late" "n$i" 8mbit
	done
	node_start "$late"
	log=${node_err[late]}
	wait_until 30 grep -q snapshot_offered "$log"
	offered=$(now_us)
	# Long after it would have looked for another one.
	hears() {
		[ "$(now_us)" -gt $((offered + 1500000)) ] &&
		    [ -n "$(info "$late" leader)" ]
	}
	wait_until 30 hears
	run ! grep snapshot_fetched "$log"
	# What has come before a connection breaks need not come again.
	goes_on() {
		for i in 1 2 3; do
			[ "$i" = "$late" ] || partsim -q reset "n$late" "n$i"
		done
		nap_ms 3000
		grep -q 'snapshot_offered.* have=[1-9]' "$log"
	}
	wait_until 30 goes_on
	# The node cannot take a snapshot now; the one that it fetches will do.
	spawn raftctl -W 10m -i "$late" snapshot
	partsim -q clear
	wait_until 30 agreed
	grep -q snapshot_restored "$log"
	wait_status 0
}

# One bit of a file is another, in the middle.
flip() {
	perl -e '
	    open(my $f, "+<", $ARGV[0]) or die; seek($f, (-s $f) / 2, 0);
	    read($f, my $c, 1); seek($f, (-s $f) / 2, 0); print $f $c ^ "\1"' "$1"
}

@test "raftnode: a damaged log or state is refused, 65" {
	local file
	cluster 1
	for i in 1 2 3; do raftctl put "k$i" "v$i"; done
	node_kill TERM 1
	wait_status 0 "${node_pid[1]}"
	cp -r raft/n1/data/log whole
	for file in raft/n1/data/log/0*-0*; do flip "$file"; done
	run -65 timeout 10 raftnode -C raft -i 1
	assert_match "$stderr" 'stopped why='
	rm -r raft/n1/data/log
	mv whole raft/n1/data/log
	node_start 1
	assert_eq "$(raftctl -W 30 get k3)" v3
	raftctl -W 30 snapshot
	written() { compgen -G 'raft/n1/data/log/snapshot-*.meta'; }
	wait_until 30 written
	node_kill KILL 1
	for file in raft/n1/data/log/state-*; do flip "$file"; done
	run -65 timeout 10 raftnode -C raft -i 1
	assert_match "$stderr" 'missing or damaged'
	# What cannot be opened may be whole.
	for file in raft/n1/data/log/state-*; do ln -sf "${file##*/}" "$file"; done
	run -71 timeout 10 raftnode -C raft -i 1
	assert_match "$stderr" 'stopped why="Too many levels'
}

# A million locks with long names make such a state.  Keys with holes for values
# are quicker.
# bats test_tags=slow
@test "raftnode: a state of more than 1 GiB is read again" {
	local lib=$REPO/lib log=raft/n1/data/log
	cat >grow.c <<-'EOF'
		#include <sys/mman.h>
		#include <fcntl.h>
		#include <string.h>
		#include <unistd.h>
		#include "lib/base/buf.h"
		#include "lib/base/crc.h"
		enum { HEAD = 120, KEYS = 1025, VALUE = 1 << 20, KEY = VALUE + 36 };
		int main(int argc, char *argv[])
		{
			int state = open(argv[1], O_RDWR), record = open(argv[2], O_RDWR);
			size_t old = lseek(state, 0, SEEK_END), len = old + KEYS * KEY;
			unsigned char r[48], *p;
			if (ftruncate(state, len) || read(record, r, 48) != 48)
				return 1;
			p = mmap(0, len, PROT_READ | PROT_WRITE, MAP_SHARED, state, 0);
			memcpy(p + HEAD + KEYS * KEY, p + HEAD, old - HEAD);
			memset(p + HEAD, 0, old - HEAD);
			for (int i = 0; i < KEYS; i++) {
				unsigned char *k = p + HEAD + i * KEY;
				le_put32(k, 4);
				k[4] = i / 256;
				k[5] = i % 256;
				le_put32(k + 8, VALUE);
			}
			le_put64(p + 8, len);
			le_put64(p + 56, KEYS);
			le_put32(p + 4, hash64(p + 8, len - 8, 0) >> 32);
			le_put64(r + 24, len);
			le_put64(r + 32, le_get32(p + 4));
			le_put32(r + 4, hash64(r + 8, 40, 0) >> 32);
			return pwrite(record, r, 48, 0) != 48;
		}
	EOF
	${CC:-cc} -O2 -D_GNU_SOURCE -iquote "$lib/.." -o grow grow.c \
	    "$lib"/base/{buf,crc}.c -lisal -lxxhash
	cluster 1
	assert_eq "$(cli n1 LOCK l holder 3600000)" 1
	raftctl -W 30 snapshot
	stop "${node_pid[1]}"
	./grow $log/state-* $log/snapshot-*[0-9]
	node_start 1
	raftctl -W 30 wait
	assert_eq "$(cli n1 DBSIZE)" 1025
}

# The layers of a container, on older kernels.
@test "raftnode: says so where the file system allows no snapshots" {
	raftctl init -n 1
	DSUTILS_FAULT=tmpfile:1+:EOPNOTSUPP node_start 1 --snapshot-entries 16
	assert_match "$(cat "${node_err[1]}")" 'no_snapshots .*volume'
	seq 100 | sed 's/^/SET a /' | talk 1 >/dev/null
	raftctl -W 30 put b 1
	run -69 raftctl snapshot
	assert_match "$stderr" 'n1: ERR .*volume'
	assert_match "$(cli n1 SNAPSHOT)" '^ERR .*volume'
	run -0 raftctl status
	assert_match "$output" 'n1: it can take no snapshots'
	node_kill KILL 1
	node_start 1
	assert_eq "$(raftctl -W 30 get a)" 100
	run -0 raftctl snapshot
}

# For example when the data is larger than the free space.
@test "raftnode: status reports snapshots that fail, until one is written" {
	cluster 1
	raftctl -W 30 put a 1
	mkdir raft/n1/data/log/state-{1..50}
	run -69 raftctl -W 30 snapshot
	run -0 raftctl status
	assert_match "$output" 'n1: it cannot write a snapshot.*: Is a directory'
	remark=$(sed -n 's/^n1: //p' <<<"$output")
	run -0 raftctl status -J
	assert_eq "$(sed -n 's/.*,"remark":"\(.*\)"}$/\1/p' <<<"$output")" \
	    "$remark"
	rmdir raft/n1/data/log/state-*
	wait_until 30 grep -q snapshot_taken "${node_err[1]}"
	run -0 raftctl status
	[[ $output != *snapshot* ]]
}

@test "raftnode: SNAPSHOT takes one" {
	cluster 1
	raftctl put a 1
	run -0 raftctl -W 30 snapshot
	compgen -G 'raft/n1/data/log/snapshot-*.meta'
	run -0 raftctl -W 30 snapshot	# there is nothing new
	node_kill KILL 1
	node_start 1
	grep -q snapshot_restored "${node_err[1]}"
	assert_eq "$(raftctl get a)" 1
}

@test "raftnode: NODE waits no longer than it is told, also for itself" {
	cluster 2
	assert_eq "$(cli n1 NODE n1 0 SNAPSHOT WAIT)" 'NOANSWER from n1'
	assert_eq "$(cli n1 NODE n1 60000 SNAPSHOT WAIT)" OK
	assert_match "$(cli n1 NODE n1 60000 INFO)" 'id:n1'
}

# bats test_tags=timed
@test "raftnode: an idle cluster writes nothing and stays small" {
	local i before=() kb
	cluster 3
	raftctl put a 1
	wait_until 30 agreed
	# The last thing is to write down what was committed, within a second.
	nap_ms 2500
	for i in 1 2 3; do
		before[i]=$(awk '/^write_bytes/ { print $2 }' \
		    "/proc/${node_pid[i]}/io")
	done
	nap_ms 1000
	for i in 1 2 3; do
		assert_eq "$(awk '/^write_bytes/ { print $2 }' \
		    "/proc/${node_pid[i]}/io")" "${before[i]}" "n$i wrote"
		sanitized && continue
		kb=$(awk '/^VmRSS/ { print $2 }' "/proc/${node_pid[i]}/status")
		[ "$kb" -lt 20480 ] || { echo "n$i: $kb kB"; false; }
	done
}

@test "raftnode: what is too big is refused" {
	cluster 1
	head -c 1048577 /dev/zero | tr '\0' x >big
	run -65 raftctl put a <big
	head -c 1048576 big >fits
	run -0 raftctl put a <fits
	raftctl get -w a | cmp - fits
	run -65 raftctl put "$(head -c 66000 big)" v
	assert_match "$stderr" TOOBIG
}

# propose N: one request with N records of 1 MiB, to the leader
propose() {
	perl -MIO::Socket::UNIX -e '
	    my $s = IO::Socket::UNIX->new(Peer => $ARGV[0]) or die;
	    my $n = $ARGV[1] + 1; my $v = "x" x 1048576;
	    print $s "*$n\r\n\$7\r\nPROPOSE\r\n";
	    print $s "\$1048576\r\n$v\r\n" for 2 .. $n;
	    $s->flush; print <$s> =~ s/\r\n//r' "$RAFT_DIR/$(leader)/client" "$1"
}

@test "raftnode: a request that other nodes would refuse is not taken" {
	cluster 1
	assert_eq "$(propose 31)" :31
	assert_match "$(propose 32)" '^-TOOBIG .*32 MiB'
	run -0 raftctl put a 1
}

# Heartbeats wait behind it.  The link is slow rather than the entry long: a node
# is silent while it computes the checksum, for a second on a busy machine.
# bats test_tags=timed
@test "raftnode: an entry that takes longer than an election arrives" {
	local term
	cluster_links 3 -e 1s -b 100ms
	wait_until 30 leveled
	term=$(info 1 term)
	partsim -q rate all all 2500kbit
	assert_eq "$(propose 1)" :1
	assert_eq "$(info 1 term)" "$term"
}

# A message has at most 256 MiB, and libraft sends all that a follower lacks.
# bats test_tags=slow
@test "raftnode: a follower that lacks many long entries gets them" {
	local f
	cluster 3 -e 4s -b 100ms
	for _ in 1 2 3; do propose 20; done
	f=$(other)
	f=${f#n}
	node_kill TERM "$f"
	for _ in {1..14}; do propose 20; done
	node_start "$f"
	wait_until 60 agreed
	run -1 grep peer_refused "${node_err[$f]}"
}

# Also where a process may open no more than 1024 files at first.
@test "raftnode: 1024 clients are served, the next is told BUSY" {
	raftctl init -n 1
	spawn_ready bash -c 'ulimit -Sn 1024; exec raftnode -C raft -i 1'
	raftctl -W 30 wait
	run -0 bash -c 'ulimit -Sn 2048; exec perl -MIO::Socket::UNIX -e "
	    my @s = map { IO::Socket::UNIX->new(Peer => q(raft/n1/client)) or die }
		1 .. 1030;
	    print scalar readline(\$s[1029]);
	    for (0, 1000, 1023) {
		print { \$s[\$_] } qq(INCR n\r\n);
		print scalar readline(\$s[\$_]);
	    }"'
	assert_eq "$(tr -d '\r' <<<"$output" | xargs -d '\n')" \
	    '-BUSY too many connections :1 :2 :3'
	run -0 raftctl -W 30 put a 1
}

@test "raftnode: clients leave it the descriptors that it needs" {
	raftctl init -n 1
	spawn_ready bash -c 'ulimit -n 200; exec raftnode -C "$RAFT_DIR" -i 1 \
	    --snapshot-entries 16'
	raftctl -W 30 wait
	grep -q 'few_descriptors limit=200' "$spawn_err"
	# They are held while it takes snapshots and makes new segments.
	run -0 perl -MIO::Socket::UNIX -e '
	    my @s = map { IO::Socket::UNIX->new(Peer => "raft/n1/client",
		Timeout => 9) // () } 1 .. 300;
	    my $v = "x" x 500000;
	    for (1 .. 40) {
		print { $s[$_] } "*3\r\n\$3\r\nSET\r\n\$1\r\na\r\n\$500000\r\n$v\r\n";
		print scalar readline($s[$_]);
	    }
	    print readline($s[-1])'
	assert_eq "$(grep -c OK <<<"$output")" 40
	assert_match "$output" 'BUSY too many connections'
	run -0 raftctl -W 30 snapshot
}

# Each of these requests takes a descriptor for as long as n2 is silent.
@test "raftnode: nor do they use them up with NODE" {
	raftctl init -n 2
	spawn_ready bash -c 'ulimit -n 100; exec raftnode -C "$RAFT_DIR" -i 1'
	spawn_ready perl -MIO::Socket::UNIX -e '$| = 1;
	    my $s = IO::Socket::UNIX->new(Local => "raft/n2/raft", Listen => 999)
		or die;
	    print "ready\n"; sleep'
	run -0 perl -MIO::Socket::UNIX -e '
	    my ($s, $next) = map {
		IO::Socket::UNIX->new(Peer => "raft/n1/client") or die } 1, 2;
	    print $s "PING\r\n" . "NODE n2 3600000 INFO\r\n" x 20;
	    <$s>;
	    print $next "NODE n1 3600000 INFO\r\n";
	    print scalar <$next>'
	assert_match "$output" 'BUSY too many requests'
}

@test "raftnode: with very few descriptors, one NODE request is allowed" {
	raftctl init -n 1
	spawn_ready bash -c 'ulimit -n 31; exec raftnode -C "$RAFT_DIR" -i 1'
	assert_match "$(cli n1 NODE n1 60000 INFO)" 'id:n1'
}

@test "raftnode: hostile clients disturb nobody" {
	cluster 1
	raftctl put a 1
	run talk 1 < <(printf '*1\r\n$999999999999\r\n')
	assert_match "$output" '^-ERR Protocol error'
	run talk 1 < <(printf '*99999999\r\n')
	assert_match "$output" '^-ERR Protocol error'
	run talk 1 < <(head -c 100000 /dev/zero)
	assert_match "$output" '^-ERR Protocol error'
	run talk 1 < <(printf 'FWD linear "" 0 GET a\r\n')
	assert_match "$output" '^-ERR unknown command'
	# Asks for a gigabyte and reads none of it.
	head -c 1000000 /dev/zero | tr '\0' x | raftctl put big
	perl -MIO::Socket::UNIX -e '
	    my $s = IO::Socket::UNIX->new(Peer => $ARGV[0]) or die;
	    $SIG{PIPE} = "IGNORE"; syswrite($s, "GET big\r\n" x 1000);
	    open(my $f, ">", "asked"); close $f; select(undef, undef, undef, 60)' \
	    "$RAFT_DIR/n1/client" 3>&- &
	spawn_pids+=($!)
	wait_until 30 test -e asked
	run -0 raftctl put b 2
	sanitized || [ "$(awk '/^VmRSS/ { print $2 }' \
	    "/proc/${node_pid[1]}/status")" -lt 100000 ]
}

# bats test_tags=timed
@test "raftnode: long answers all arrive, also through a follower" {
	local f n
	# Copying 60 MB can stall a leader for longer than the usual timeout, and
	# an election would rightly end the requests.
	cluster 3 -e 3s
	head -c 1000000 /dev/zero | tr '\0' x | raftctl put big
	f=$(other)
	yes $'GET big\r' | head -n 60 >gets
	echo $'INCR a\r' >>gets
	for n in "${f#n}" 1 2 3; do
		talk "$n" <gets >answers
		assert_eq "$(wc -c <answers)" $((60 * 1000012 + 4))
	done
	assert_eq "$(raftctl get a)" 4
}

@test "raftnode: so many requests may wait, the next is told BUSY" {
	cluster 1
	perl -MIO::Socket::UNIX -e '
	    my $s = IO::Socket::UNIX->new(Peer => $ARGV[0]) or die;
	    print $s "RWATCH none 0 600000\r\n" x 1000; $s->flush;
	    <$s>' "$RAFT_DIR/n1/client" 3>&- &
	spawn_pids+=($!)
	full() { [ "$(info 1 waiting)" = 1000 ]; }
	wait_until 30 full
	run talk 1 < <(perl -e 'print "RWATCH none 0 100\r\n" x 100')
	assert_eq "$(grep -c '^-BUSY' <<<"$output")" 76
	raftctl put a 1
}

@test "raftnode: peers must say hello, and of which cluster" {
	cluster 1
	printf 'GET / HTTP/1.0\r\n\r\nxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx' |
	    perl -MIO::Socket::UNIX -e '
		my $s = IO::Socket::UNIX->new(Peer => $ARGV[0]) or die;
		local $/; print $s <STDIN>; $s->flush; print <$s>' raft/n1/raft
	wait_until 30 grep -q 'peer_refused why=not_a_node' "${node_err[1]}"
	printf 'RAFTNODE\1\0\0\0\1\0\0\0xxxxxxxxxxxxxxxx\2\0\0\0\0\0\0\0\1\0\0\0\0\0\0\0' |
	    perl -MIO::Socket::UNIX -e '
		my $s = IO::Socket::UNIX->new(Peer => $ARGV[0]) or die;
		local $/; print $s <STDIN>; $s->flush; print <$s>' raft/n1/raft
	wait_until 30 grep -q 'peer_refused why=other_cluster' "${node_err[1]}"
	run -0 raftctl put a 1
}

# bats test_tags=timed
@test "raftnode: -e and -b set the pace, -v tells more" {
	cluster 1 -e 100ms -b 20ms -v
	raftctl put a 1
	grep -q debug "${node_err[1]}"
}

# bats test_tags=timed
@test "raftnode: TTLs end on all nodes alike, also when the leader changes" {
	local l
	cluster 3
	raftctl put -t 1s a 1
	raftctl put -t 60s b 1
	l=$(leader)
	node_kill KILL "${l#n}"
	gone() { raftctl -W 30 get a; [ $? -eq 1 ]; }
	wait_until 30 gone
	node_start "${l#n}"
	wait_until 30 agreed
	assert_eq "$(raftctl get b)" 1
}

# Leases end by a clock in the log, not by that of whoever leads.
# bats test_tags=timed
@test "raftnode: the clock of TTLs goes on where it was" {
	local before start took
	cluster 1
	clock() { raftctl put tick 1 && info 1 clock_ms; }
	old() { [ "$(clock)" -gt 1500 ]; }
	wait_until 30 old
	node_kill KILL 1
	node_start 1
	raftctl -W 30 wait
	before=$(clock) start=$(now_us)
	[ "$before" -gt 1500 ]
	nap_ms 300
	took=$((($(now_us) - start) / 1000))
	[ $(($(clock) - before)) -ge "$took" ]
}

# bats test_tags=timed
@test "raftnode: one that hung does nothing for clients that have gone" {
	local f
	cluster 3
	f=$(other)
	f=${f#n}
	kill -STOP "${node_pid[$f]}"
	perl -MIO::Socket::UNIX -e '
	    my $s = IO::Socket::UNIX->new(Peer => $ARGV[0]) or die;
	    print $s "SET late 1\r\n"' "$RAFT_DIR/n$f/client"
	nap_ms 1000
	kill -CONT "${node_pid[$f]}"
	wait_until 30 grep -q 'client_closed .*why=too_late' "${node_err[$f]}"
	run -0 raftctl -i "n$f" -W 30 put after 1
	run -1 raftctl get late
}

# bats test_tags=timed
@test "raftnode: one that hung throws nobody out of the line for a lock" {
	cluster 1
	wait_until 30 leveled
	assert_eq "$(cli n1 LOCK l holder 60000)" 1
	assert_eq "$(cli n1 LOCK l me 1500)" 0
	assert_eq "$(cli n1 KEEPALIVE l me)" 0
	kill -STOP "${node_pid[1]}"
	nap_ms 2000
	kill -CONT "${node_pid[1]}"
	nap_ms 500
	assert_eq "$(cli n1 KEEPALIVE l me)" 0
	gone() { [ -z "$(cli n1 KEEPALIVE l other)" ] &&
	    [ "$(cli n1 HOLDER l | tail -n 1)" = 0 ]; }
	wait_until 30 gone
}

# With a long heartbeat, nothing wakes the node after it has accepted a connection.
# bats test_tags=timed
@test "raftnode: one that is idle does not think that it hung" {
	raftctl init -n 1
	node_start 1 -b 20s -e 1m
	wait_until 30 leveled
	assert_eq "$(cli n1 LOCK l holder 3600000)" 1
	assert_eq "$(cli n1 LOCK l dead 4000)" 0
	left() {
		[[ $({ nap_ms 1300; echo HOLDER l; } | talk 1) == *$'\n:0\r' ]]
	}
	wait_until 30 left
}

# The first stop makes a sweep overdue, so another is due during the second stop.
# bats test_tags=timed
@test "raftnode: nor does one that stood still for only a moment" {
	local began
	cluster 1
	wait_until 30 leveled
	assert_eq "$(cli n1 LOCK l holder 3600000)" 1
	age_ms() { echo $((($(now_us) - began) / 1000)); }
	mkfifo go sent
	asks_in_time() {
		# The client is started first, because that can take too long.
		spawn_ready perl -MIO::Socket::UNIX -e '$| = 1; print "ready\n";
		    open(GO, "<", "go") or die;
		    my $s = IO::Socket::UNIX->new("raft/n1/client") or die;
		    print $s "KEEPALIVE l me\r\n";
		    open(SENT, ">", "sent") or die;
		    print scalar <$s>' || return
		node_kill STOP 1
		nap_ms 1100
		began=$(now_us)
		node_kill CONT 1
		for _ in 1 2; do cli n1 LOCK l me 1900; done
		nap_ms $((1680 - $(age_ms)))
		node_kill STOP 1
		: >go
		: <sent
		[ "$(age_ms)" -lt 1900 ]
	}
	wait_until 30 asks_in_time
	nap_ms $((2060 - $(age_ms)))
	node_kill CONT 1
	wait_status 0
	assert_eq "$(tail -n 1 "$spawn_out")" $':0\r'
}

# bats test_tags=timed
@test "raftnode: a client that waits for NODE keeps no silent one in line" {
	cluster 3 -e 2s
	wait_until 30 leveled
	raftctl -q -W 30 transfer n1
	assert_eq "$(cli n1 LOCK l holder 3600000)" 1
	node_kill STOP 2
	spawn_ready perl -MIO::Socket::UNIX -e '$| = 1;
	    my $s = IO::Socket::UNIX->new(Peer => "raft/n1/client") or die;
	    print $s "PING\r\nNODE n2 3600000 INFO\r\n" . "PING\r\n" x 1100;
	    <$s>;
	    print "ready\n"; sleep'
	assert_eq "$(cli n1 LOCK l dead 500)" 0
	wait_until 30 nobody_waits
	node_kill CONT 2
}

# A leader that searches for too long is replaced, and the next one begins again.
# bats test_tags=slow
@test "raftnode: silent clients leave the lines of very many locks" {
	cluster 3 -e 3s
	wait_until 30 leveled
	perl -MIO::Socket::UNIX -e '
	    my $s = IO::Socket::UNIX->new(Peer => "raft/n1/client") or die;
	    for my $i (1 .. 80) {
		print $s map "LOCK $i.$_ holder 3600000\r\n" .
		    "LOCK $i.$_ dead 3000\r\n", 1 .. 500;
		<$s> for 1 .. 1000;
	    }'
	wait_until 30 nobody_waits
}

# Two commands under one lock would be worse than a lock that is free too late.
# bats test_tags=quick,timed
@test "raftnode: nothing ends early, whoever leads next" {
	local begin left
	cluster 3
	raftctl -q -W 30 transfer n2
	raftctl put a 1
	nap_ms 3000
	kill -STOP "${node_pid[2]}"
	for i in 1 3; do node_kill KILL $i; done
	for i in 1 3; do node_start $i; done
	begin=$(now_us)
	raftctl -W 30 put -t 1h k 1
	kill -CONT "${node_pid[2]}"
	raftctl -q -W 30 transfer n2
	raftctl -W 30 put b 1
	left=$(cli n2 PTTL k)
	[ $((left + ($(now_us) - begin) / 1000)) -ge 3600000 ]
}

# The timer of what expires next stands still meanwhile.
# bats test_tags=timed
@test "raftnode: what expired while the machine slept is gone when it wakes up" {
	! sanitized || skip 'not with a sanitizer'
	cat >sleep.c <<-'EOF'
		#include <dlfcn.h>
		#include <time.h>
		#include <unistd.h>
		int clock_gettime(clockid_t id, struct timespec *t)
		{
			static int (*real)(clockid_t, struct timespec *);
			if (!real)
				real = dlsym(RTLD_NEXT, "clock_gettime");
			int rc = real(id, t);
			if (id == CLOCK_BOOTTIME && access("slept", F_OK) == 0)
				t->tv_sec += 7200;
			return rc;
		}
	EOF
	${CC:-cc} -D_GNU_SOURCE -shared -fPIC -o sleep.so sleep.c -ldl
	raftctl init -n 1
	LD_PRELOAD=$PWD/sleep.so node_start 1 -b 5s -e 10s	# it seldom looks
	raftctl -W 30 put -t 1h a 1
	run -0 raftctl get a
	# Also for a read that is answered at once, or goes with a write.
	run -0 perl -MIO::Socket::UNIX -e '
	    my $s = IO::Socket::UNIX->new(Peer => "raft/n1/client") or die;
	    print $s "PING\r\n"; <$s>; select(undef, undef, undef, 0.05);
	    open(my $f, ">", "slept");
	    print $s "READCONSISTENCY $_\r\nGET a\r\n" for qw(leader linear);
	    print $s "SET b 1\r\n"; $s->flush; print scalar <$s> for 1 .. 4'
	assert_eq "$(tr -d '\r' <<<"$output" | xargs)" '+OK $-1 +OK $-1'
	run -1 raftctl get a
}
