#!/usr/bin/env bats
# shellcheck disable=SC2034,SC2154	# for raft.bash; bats sets the others
# raftnode, killed at each change that it makes to its log, while libraft changes
# it in several steps: it has to start again, and to agree with the others.
# The same after one of these steps has failed.

# bats file_tags=long
bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/raft

setup_file() {
	! sanitized || return 0
	read -ra cc <<<"${CC:-cc}"
	"${cc[@]}" -std=c11 -D_GNU_SOURCE -O2 -fPIC -shared -pthread \
	    -o "$BATS_FILE_TMPDIR/shim.so" \
	    "$REPO/tests/support/powercut/crashshim.c"
}

setup() {
	setup_test
	! sanitized || skip 'the shim must come before the sanitizer'
	export RAFT_DIR=$BATS_TEST_TMPDIR/raft
}

other_leads() {	# than now, and than this node
	local now
	now=$(leader) && raftctl transfer "n$((6 - $1 - ${now#n}))"
}

# Start the node with its directory as it is now, again and again, and kill it at
# one change later each time, until it lives to agree.
crash_everywhere() {	# node
	local at crashes=0
	cp -a "raft/n$1" saved
	for ((at = ${from:-1}; ; at += ${step:-1})); do
		rm -r "raft/n$1"
		cp -a saved "raft/n$1"
		# A leader that remembers more of it would not believe it.
		[ "$nodes" -eq 1 ] || wait_until 30 other_leads "$1"
		spawn env LD_PRELOAD="$BATS_FILE_TMPDIR/shim.so" \
		    CRASH_DIR="raft/n$1/data" CRASH_AT="$at" \
		    CRASH_OP=rename,link,unlink \
		    raftnode -C raft -i "$1" "${node_options[@]}"
		watch=$spawned
		if wait_until 60 "${good:-agreed}"; then
			watch=''
			stop "$spawned"
			break
		fi
		watch=''
		wait "$spawned" || :
		crashes=$((crashes + 1))
		node_start "$1" || { echo "killed at $at"; return 1; }
		wait_until 60 "${good:-agreed}" || { echo "killed at $at"; return 1; }
		node_kill KILL "$1"
	done
	echo "killed $crashes times"
	[ "$crashes" -gt 2 ]
}

# n1 leads, and stores an entry that nobody else gets.
write_alone() {
	node_kill KILL 2
	node_kill KILL 3
	spawn raftctl -W 30 -i 1 put ALONE 1
	wait_until 30 grep -qr ALONE raft/n1/data/log
	stop "$spawned"
}

# The node has applied the entry that turns the new features on.
decided() { [ "$(info "$1" level)" = 2 ]; }

failing_start() {	# node, then settings of the shim
	mkdir -p "raft/n$1/data/log"
	spawn_ready env LD_PRELOAD="$BATS_FILE_TMPDIR/shim.so" \
	    CRASH_DIR="raft/n$1/data/log" "${@:2}" raftnode -C raft -i "$1"
}

@test "raftnode: killed at its first start" {
	raftctl init -n 1
	nodes=1 good=written from=1
	written() { raftctl -W 1 put a 1 2>/dev/null; }
	crash_everywhere 1
}

# More than the others keep in their logs: n3 gets a snapshot.
# bats test_tags=timed
@test "raftnode: killed while it stores a snapshot that it was sent" {
	local i
	cluster 3 --snapshot-entries 16
	for i in {1..20}; do raftctl put "a$i" 1; done
	wait_until 30 agreed
	[ "$(leader)" != n3 ] || raftctl transfer n1
	node_kill KILL 3
	for i in {1..60}; do raftctl put "b$i" 1; done
	crash_everywhere 3
	grep -q snapshot_fetched "$spawn_err"
}

# What a leader wrote for itself alone has to go when it comes back.
# bats test_tags=quick,timed
@test "raftnode: killed while it takes back entries" {
	local l others_of=('' '2 3' '1 3' '1 2') n
	cluster 3
	for i in {1..5}; do raftctl put "a$i" 1; done
	l=$(leader) l=${l#n}
	for n in ${others_of[l]}; do node_kill KILL "$n"; done
	run raftctl -W 0 -i "$l" put alone 1
	node_kill KILL "$l"
	for n in ${others_of[l]}; do node_start "$n"; done
	raftctl -W 30 put together 1
	crash_everywhere "$l"
}

# Three segments, of which the second is deleted: libraft does that when it takes
# back entries, and notes before where the log will end.
@test "raftnode: a gap in the log is damage, unless entries were taken back there" {
	local i segments end
	cluster 3
	# An entry that comes late would be in an open segment, where libraft has
	# none when it takes back others.
	wait_until 30 decided 3
	for i in 1 2 3; do
		raftctl put "a$i" 1
		wait_until 30 agreed
		node_kill KILL 3
		node_start 3
	done
	wait_until 30 agreed
	node_kill KILL 3
	segments=(raft/n3/data/log/0*-0*)
	end=${segments[0]##*-}
	rm "${segments[1]}"
	run -65 raftnode -C raft -i 3
	perl -e 'print pack("QQ", $ARGV[0] + 0, ~($ARGV[0] + 0))' "$end" \
	    >raft/n3/data/log/last
	wait_until 30 other_leads 3
	node_start 3
	wait_until 30 agreed
}

# Left open, it would be read after the later ones: a would be "old" again.
@test "raftnode: a segment that cannot be closed ends the node" {
	raftctl init -n 1
	failing_start 1 FAIL_OP=truncate FAIL_AT=1
	raftctl -W 30 put a old
	run -69 raftctl snapshot
	wait_status 74
	grep -q 'disk_error op=close_segment' "$spawn_err"
	node_start 1
	raftctl -W 30 put a new
	node_kill KILL 1
	node_start 1
	run -0 raftctl -W 30 get a
	assert_eq "$output" new
}

# bats test_tags=timed
@test "raftnode: entries that cannot be taken back end the node" {
	raftctl init -n 3
	node_start 1 -e 1m
	node_start 2 -e 1m
	node_start 3
	wait_until 30 raftctl -q transfer 1
	raftctl -W 30 put a 1
	write_alone
	node_kill KILL 1
	node_start 2
	node_start 3
	raftctl -W 30 put a 2
	raftnode -C raft -i 1 --last	# closes its segments
	failing_start 1 FAIL_OP=rename FAIL_AT=1 FAIL_ERRNO=ENOSPC
	wait_until 30 grep -q 'disk_error op=truncate' "$spawn_err"
	wait_status 74
	node_start 1
	wait_until 30 agreed
	run -1 raftctl -i 1 -c stale get ALONE
}

# The first allocation is libraft's probe of the disk.
@test "raftnode: one that started without room serves when there is some" {
	raftctl init -n 1
	failing_start 1 FAIL_OP=allocate FAIL_AT=2 FAIL_ERRNO=ENOSPC
	wait_until 30 raftctl put a 1	# it refuses until it has looked again
}

# bats test_tags=slow
@test "raftnode: a new segment that cannot be synced ends the node" {
	cluster 1
	raftctl -W 30 put a 1
	node_kill KILL 1
	raftnode -C raft -i 1 --last	# closes its segments
	failing_start 1 FAIL_OP=sync FAIL_AT=2
	wait_until 60 grep -q 'disk_error.*creating segment' "$spawn_err"
	wait_status 74
	node_start 1
	run -0 raftctl -W 30 get a
}

# kill -9 cannot show a missing sync, so this test reads the system calls.
# bats test_tags=quick
@test "raftnode: a state is durable before a snapshot refers to it" {
	raftctl init -n 1
	raftnode() {
		exec strace -f -D -y -o trace -e trace=fsync,fdatasync,linkat \
		    "$(type -P raftnode)" "$@"
	}
	node_start 1
	raftctl -W 30 put a 1
	raftctl -W 30 snapshot
	saver=$(awk '/linkat.*"state-/ { print $1; exit }' trace)
	run -0 awk -v saver="$saver" '
	    $1 == saver && /sync\(.*deleted/ { print "sync-state" }
	    $1 == saver && /linkat\(/ { print "name-state" }
	    $1 == saver && /sync\(.*\/log>/ { print "sync-directory" }
	    /linkat.*snapshot-/ { print "name-snapshot"; exit }' trace
	assert_eq "${lines[*]}" \
	    'sync-state name-state sync-directory name-snapshot'
}

@test "raftnode: a snapshot that cannot be read does not damage the log" {
	local meta file
	cluster 3 --snapshot-entries 16
	raftctl -W 30 put a 1
	wait_until 30 agreed
	raftctl -i 3 snapshot
	node_kill KILL 3
	add_entries 60
	raftctl -W 30 -i 1 snapshot
	raftctl -W 30 -i 2 snapshot
	node_start 3 --snapshot-entries 8192
	wait_until 30 grep -q snapshot_fetched "$spawn_err"
	raftctl -W 30 put a 2
	wait_until 30 agreed
	node_kill KILL 3
	meta=$(printf '%s\n' raft/n3/data/log/*.meta | sort -V | tail -n 1)
	for file in "$meta" "${meta%.meta}"; do
		mv "$file" saved
		ln -s "${file##*/}" "$file"
		run -74 raftnode -C raft -i 3 --last
		assert_match "$stderr" 'a snapshot cannot be read'
		mv saved "$file"
	done
	node_start 3
	wait_until 30 agreed
}

# n1 leads, stores a snapshot slowly, and writes an entry that nobody else gets.
# bats test_tags=timed
@test "raftnode: entries are taken back although a snapshot is being stored" {
	preload slow <<-'EOF'
		int linkat(int a, const char *b, int c, const char *to, int e) {
			int (*real)(int, const char *, int, const char *, int) =
			    dlsym(RTLD_NEXT, "linkat");
			while (strstr(to, "/snapshot-") && access("go", F_OK)) {
				close(creat("storing", 0600));
				usleep(20000);
			}
			return real(a, b, c, to, e);
		}
	EOF
	raftctl init -n 3
	LD_PRELOAD=$PWD/slow.so node_start 1 -e 1m
	node_start 2 -e 1m
	node_start 3
	wait_until 30 raftctl -q transfer 1
	raftctl -W 30 put a 1
	talk 1 <<<$'SNAPSHOT\r'
	wait_until 30 test -e storing
	write_alone
	node_kill STOP 1
	node_start 2
	node_start 3
	raftctl -W 30 -i 2 put a 2
	node_kill CONT 1
	follows() { [ "$(info 1 role)" = follower ]; }
	wait_until 30 follows
	nap_ms 300	# the leader sends what replaces the entry
	: >go
	wait_until 30 agreed
	gone() { ! grep -qr ALONE raft/n1/data/log; }
	wait_until 30 gone
	node_kill KILL 1
	node_start 1
	wait_until 30 agreed
	run -1 raftctl -i 1 -c stale get ALONE
}

# The long entry waits for the write before it, so libraft has nobody to tell when
# it finds no buffer.
# bats test_tags=quick,timed
@test "raftnode: no write is acknowledged that libraft had no memory for" {
	preload scarce <<-'EOF'
		void *aligned_alloc(size_t align, size_t len) {
			void *(*real)(size_t, size_t) =
			    dlsym(RTLD_NEXT, "aligned_alloc");
			return len > 500000 ? NULL : real(align, len);
		}
	EOF
	build_hang
	raftctl init -n 3
	node_start 1 -e 1m
	node_start 2
	LD_PRELOAD=$PWD/scarce.so:$PWD/hang.so node_start 3 -e 1m
	wait_until 30 raftctl -q transfer 1
	raftctl -W 30 put a 1
	wait_until 30 agreed
	: >hang
	raftctl -W 30 -i 1 put a 2
	has_all() { [ "$(info 3 last)" = "$(info 1 last)" ]; }
	wait_until 30 has_all
	head -c 1000000 /dev/zero | raftctl -W 30 -i 1 put big
	wait_until 30 has_all
	rm hang
	raftctl -W 30 -i 1 put a 3
	wait_status 71 "${node_pid[3]}"
	node_start 3
	wait_until 30 agreed
}

# libraft would report a failure of a write that is in its log already.
@test "raftnode: no memory to store or send an entry ends the node, 71" {
	local n
	preload scarce <<-'EOF'
		static __thread int left;
		int raft_apply(void *r, void *req, void *b, unsigned n, void *cb) {
			int (*real)(void *, void *, void *, unsigned, void *) =
			    dlsym(RTLD_NEXT, "raft_apply");
			int rv;
			left = access("fail", F_OK) ? 0 : atoi(getenv("FAIL_AT"));
			rv = real(r, req, b, n, cb);
			left = 0;
			return rv;
		}
		void *__libc_calloc(size_t, size_t);
		void *calloc(size_t cnt, size_t len) {
			if (left > 0 && --left == 0 && !unlink("fail")) return NULL;
			return __libc_calloc(cnt, len);
		}
	EOF
	use_shared_libraft
	failed() {
		add_entries 3 || :
		[ ! -e fail ]
	}
	raftctl -q init -n 2
	node_start 2 -e 1m
	for n in 1 2 3 4 5 6; do
		LD_PRELOAD=$PWD/scarce.so FAIL_AT=$n node_start 1
		raftctl -W 30 put a "$n"
		: >fail
		wait_until 30 failed
		wait_status 71 "${node_pid[1]}"
		stop "${node_pid[2]}"
		node_start 2 -e 1m
	done
}

# 6 MB in one entry: libraft writes beyond the room that it has allocated.
long_write() {
	perl -e 'print "*13\r\n\$4\r\nMSET\r\n";
	    print "\$1\r\n$_\r\n\$1000000\r\n", "x" x 1e6, "\r\n" for 1 .. 6' | talk 1
}

@test "raftnode: a write that finds no room ends the node, which starts again" {
	raftctl init -n 1
	spawn_ready prlimit --fsize=$((5 << 20)) raftnode -C raft -i 1
	raftctl -W 30 put a 1
	run long_write
	wait_status 74
	grep -q 'disk_error.*short write' "$spawn_err"
	node_start 1
	assert_eq "$(raftctl -W 30 get a)" 1
	run -1 raftctl get 1
}

@test "raftnode: an open segment that is almost full is read, a cut one is damage" {
	local segments
	cluster 1
	wait_until 30 decided 1
	stop "${node_pid[1]}"
	DSUTILS_FAULT=tmpfile:1+:EOPNOTSUPP node_start 1	# no snapshots
	raftctl -W 30 wait
	run -0 long_write
	assert_match "$output" OK
	stop "${node_pid[1]}"
	segments=(raft/n1/data/log/0*-0*)
	mv "${segments[-1]}" raft/n1/data/log/open-1
	cp -a raft damaged
	truncate -s +8 raft/n1/data/log/open-1
	node_start 1
	run -0 raftctl -W 30 get 6
	truncate -s 5M damaged/n1/data/log/open-1
	run -65 raftnode -C damaged -i 1
}

@test "raftnode: a leader that cannot read its snapshot for another node stops" {
	local file
	cluster 1 --snapshot-entries 16
	wait_until 30 decided 1
	add_entries 40
	raftctl -W 30 snapshot
	stop "${node_pid[1]}"
	node_start 1 --snapshot-entries 8192
	for file in raft/n1/data/log/*.meta; do
		rm "$file"
		mkdir "$file"
	done
	raftctl -W 30 member add n2
	node_start 2
	wait_status 74 "${node_pid[1]}"
	grep -q 'disk_error op=snapshot_get' "${node_err[1]}"
}

# The shim marks the addresses of a list of members instead of freeing them.
@test "raftnode: the members change while a snapshot is read for another node" {
	preload slow <<-'EOF'
		#include <stdio.h>
		#include <sys/stat.h>
		void __libc_free(void *);
		int open64(const char *path, int flags, ...) {
			int (*real)(const char *, int, ...) =
			    dlsym(RTLD_NEXT, "open64");
			if (strstr(path, ".meta") && !rename("hold", "held")) {
				while (!access("held", F_OK)) usleep(20000);
				mkdir("went_on", 0700);
			}
			return real(path, flags, 0600);
		}
		void free(void *p) {
			if (p && !memcmp(p, "n2", 3)) memcpy(p, "\1\1", 3);
			else __libc_free(p);
		}
		int strcmp(const char *a, const char *b) {
			if (b[0] == 1 && b[1] == 1) abort();
			return strncmp(a, b, strlen(a) + 1);
		}
	EOF
	cluster 1 --snapshot-entries 16
	wait_until 30 decided 1
	add_entries 40
	raftctl -W 30 snapshot
	stop "${node_pid[1]}"
	LD_PRELOAD=$PWD/slow.so node_start 1 --snapshot-entries 8192
	raftctl -W 30 member add n2
	: >hold
	node_start 2
	wait_until 30 test -e held
	raftctl -W 30 member add n3
	rm held
	wait_until 30 test -e went_on
	add_entries 10
	node_kill TERM 1
	wait_status 0 "${node_pid[1]}"
}
