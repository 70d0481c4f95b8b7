#!/usr/bin/env bats
# shellcheck disable=SC2016	# the shell of a host expands these
# Which calls sync a write, which only spare it, and what a power cut says of it.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/hosts

setup() {
	setup_test
	need_disks
	export PYTHONPATH=$BATS_TEST_DIRNAME/ext4:$BATS_TEST_DIRNAME
}

# experiment [--strict]: run the script on standard input in a net whose node n1 has
# the disk ./disk.  "on" runs shell commands there, and "py" a program in Python.
experiment() {
	run -0 "${as_user[@]}" partsim run --hosts -n 1 -l log bash -ec '
	    on() { partsim exec n1 sh -ec "cd disk; $1"; }
	    py() { partsim exec n1 python3 -SBc "from sparing import *'$'\n''$1"; }
	    syncs() { partsim status | grep -o "syncs=[0-9]*"; }
	    partsim disk '"$*"' n1 disk
	    '"$(cat)"
}

comments() { sed -n "s/^# at [0-9.]* $1 n1 # //p" log; }

# bats test_tags=quick
@test "partsim status: a call that only spares a write is no sync" {
	experiment <<-'EOF'
		py 'os.ftruncate(dirty("resized"), 1)
		os.posix_fallocate(dirty("allocated"), 0, 99)
		linux.call("sync_file_range", dirty("flushed"), 0, 0, 2)
		linux.msync(mmap.mmap(dirty("mapped"), 0), linux.MS_ASYNC)
		linux.aio(linux.AIO_PWRITE, dirty("aio"), b"x")
		os.fsync(dirty("../outside", os.O_SYNC))
		mmap.mmap(dirty("../outside"), 0).flush()
		linux.call("syncfs", os.open("/proc", os.O_RDONLY))'
		syncs
	EOF
	assert_eq "$output" syncs=0
}

# bats test_tags=quick
@test "partsim status: counts each real sync of a file or directory once" {
	experiment <<-'EOF'
		py 'fd, directory = dirty("file"), os.open(".", os.O_RDONLY)
		os.ftruncate(fd, 1)
		os.fsync(fd)
		os.fdatasync(fd)
		os.fsync(directory)
		mmap.mmap(fd, 0).flush()
		os.pwritev(fd, [b"x"], 0, os.RWF_DSYNC)
		linux.aio(linux.AIO_FDSYNC, fd)
		linux.aio(linux.AIO_FSYNC, directory)
		synchronous = dirty("synchronous", os.O_DSYNC)
		linux.aio(linux.AIO_PWRITE, synchronous, b"x")'
		syncs
	EOF
	assert_eq "$output" syncs=9
}

# lincheck would otherwise pass a store whose file ext4 fills with zeros.
@test "partsim status: a directory's sync does not count for unsynced renamed data" {
	experiment --strict <<-'EOF'
		on 'echo old >file; echo new >next; mv next file; sync . .'
		syncs
		on 'echo newer >next; sync next; mv next file; sync .'
		syncs
		on 'echo resized >next; truncate -s 3 next; mv next file; sync .'
		syncs
		partsim -q powercut n1
	EOF
	assert_eq "$output" $'syncs=0\nsyncs=2\nsyncs=2'
	assert_eq "$(comments spared)" 'file: renamed over another file, but not synced'
}

# These calls wait for all that the other tests have written.
# bats test_tags=slow
@test "partsim status: counts sync and syncfs" {
	experiment <<-'EOF'
		on 'mkdir d; sync; sync -f .; sync -f ..'
		syncs
	EOF
	assert_eq "$output" syncs=3
}

# bats test_tags=quick
@test "partsim powercut: MS_ASYNC and an ftruncate to the same size spare nothing" {
	experiment --strict <<-'EOF'
		on 'touch file; sync .; mkdir lost'
		py 'fd = dirty("file")
		os.ftruncate(fd, os.fstat(fd).st_size)
		linux.msync(mmap.mmap(dirty("../outside"), 0), linux.MS_ASYNC)'
		partsim -q powercut n1
	EOF
	assert_eq "$(comments undone)" 'emptied file; removed lost'
}

@test "partsim powercut: routine gaps get a comment until they are synced" {
	experiment --strict <<-'EOF'
		calls='os.ftruncate(dirty("resized"), 1)
		linux.call("sync_file_range", dirty("flushed"), 0, 0, 2)'
		py "$calls"
		on 'rm resized'		# It comes back as a copy.
		partsim powercut n1
		py "$calls"
		on 'sync * .'
		partsim powercut n1
	EOF
	assert_eq "$stderr" ''
	assert_eq "$(comments kept)" 'resized: resized, but not synced
flushed: a range was flushed, but the file was not synced
earlier changes of names: no directory was synced after them'
}

@test "partsim powercut: warns of unsynced data, however it came onto the disk" {
	experiment <<-'EOF'
		on 'cd ..; mkdir d
		    for f in moved linked d/file before after gone; do echo a >$f; done
		    echo more >>moved; echo a | dd status=none oflag=sync of=dsync
		    sync before; mv moved d before after dsync disk; sync disk/after disk
		    ln linked disk; rm linked gone'
		partsim -q wait 20ms
		echo 'this may get the inode of "gone"' >disk/setup
		partsim powercut n1
		# Deleted files are forgotten while others are written.
		py 'fd = os.open(".", os.O_TMPFILE | os.O_RDWR); os.write(fd, b"x")
		for i in range(40): dirty(str(i))
		os.link(str(fd), "late", src_dir_fd=os.open("/proc/self/fd", 0))'
		partsim powercut n1
		py 'dirty("bystander"); mmap.mmap(dirty("../outside"), 0).flush()
		os.rename("../outside", "synced")'
		partsim powercut n1
	EOF
	local imported='written before it came onto the disk, and not synced'
	assert_eq "$(comments spared)" "moved and 2 more: $imported
late: $imported
bystander: not synced, but an msync or syncfs of other files followed"
	assert_eq "$(grep -c 'n1: not undone: ' <<<"$stderr")" 3
}

# The sync of another file satisfies lincheck, but it warns of this comment.
@test "partsim powercut: logs renamed data as spared until it is synced" {
	experiment --strict <<-'EOF'
		save='truncate -s 1 next; echo new >>next; mv next file; sync other .'
		on "touch file other; $save"
		partsim powercut n1
		on "$save; sync file"
		partsim powercut n1
	EOF
	assert_eq "$(comments spared)" 'file: renamed over another file, but not synced'
	assert_eq "$stderr" ''
}

@test "partsim powercut: resized files take no descriptors" {
	ulimit -n 100
	experiment <<-'EOF'
		on 'echo lost >file; truncate -s 1 $(seq 200)'
		partsim powercut n1
	EOF
	assert_match "$output$stderr" ' files=1 bytes=5$'
	assert_eq "$(comments kept)" '1 and 199 more: resized, but not synced'
}

# bats test_tags=slow
@test "partsim powercut: remembers 65536 spared files, and says if there were more" {
	experiment <<-'EOF'
		on 'seq 65537 | xargs truncate -s 1'
		partsim -q powercut n1
	EOF
	assert_eq "$(comments kept)" '65537: resized, but not synced
other files: too many to remember'
}

# The store saves by O_TRUNC, write and fsync, once the syncs of another process hang.
# On a busy machine, it may miss the 100 ms.  partsim_disk_syncs_test.c has the other truncations.
# bats test_tags=timed
@test "partsim disk --strict: a cut empties a file that is overwritten in place" {
	experiment --strict <<-'EOF'
		on 'echo old >db; sync db'
		for _ in $(seq 50); do
			py 'import select
		memory, (read, write) = os.memfd_create(""), os.pipe()
		if os.fork() == 0:
		    while True: os.fsync(memory); os.write(write, b".")
		if os.fork() == 0:
		    while select.select([read], [], [], 0.03)[0]: os.read(read, 4096)
		    os.fsync(dirty("db", os.O_TRUNC))'
			partsim -q powercut n1
			[ -s disk/db ] || break
		done
	EOF
	assert_eq "$(wc -c <disk/db)" 0
}

# bats test_tags=slow
@test "experiment: a store that calls only ftruncate or MS_ASYNC does not pass" {
	export CALL
	for CALL in ftruncate msync; do
		rm -rf disk
		experiment <<-'EOF'
			truncate -s 64k disk/db
			partsim start n1 python3 -SBc \
			    "import sparing; sparing.serve_without_sync('$CALL')"
			partsim -q wait port n1 7000
			lincheck run set -n n1 --nemesis powercut -P 1 -r 40 --fault-limit 1ms \
			    sh -c 'exec socat - tcp:{node}:7000 >&3' || :
		EOF
		assert_match "$output" 'verdict: unknown \(writes succeeded without a sync'
	done
}
