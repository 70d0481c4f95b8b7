#!/usr/bin/env bats
# The power cuts of partsim beside those of a real ext4; see ext4/oracle.py.
# SEED and SEQUENCES choose other sequences, and more of them.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/hosts

setup() {
	setup_test
	[ "$EUID" -eq 0 ] || skip 'needs root'
	need_disks
}

# need_image type size: make the file system ./image, which fits on ./mounted.
need_image() {
	command -v "mkfs.$1" || skip "needs mkfs.$1"
	truncate -s "$2" image
	"mkfs.$1" -q image
	mkdir mounted
	unshare --mount mount -o loop image mounted || skip 'cannot mount'
}

# bats test_tags=slow
@test "partsim powercut: keeps what is promised, and logs what only ext4 loses" {
	command -v git || skip 'needs git'
	rsync --version
	need_image ext4 8M
	run -0 unshare --mount python3 -B "$BATS_TEST_DIRNAME/ext4/oracle.py" \
	    "${SEED:-1}" "${SEQUENCES:-30}"
	# The copy of the image did lose data.
	assert_match "$output" 'partsim keeps more data, and logs'
}

# ext4 has no clones.
# bats test_tags=slow
@test "partsim powercut: undoes a copy that is a clone, on XFS" {
	need_image xfs 300M
	run -0 unshare --mount sh -ec 'mount -o loop image mounted; cd mounted
	    partsim run --hosts -n 1 sh -ec "$0"' '
	    partsim disk n1 disk
	    seq 9000 | tee old >disk/part
	    seq 2 9001 >new
	    partsim exec n1 cp --reflink=always new disk/whole
	    partsim exec n1 xfs_io -c "reflink -q new 0 8k 4k" disk/part
	    partsim -q powercut n1
	    cmp old disk/part
	    partsim log'
	assert_match "$output" 'undone n1 # emptied whole; rolled back part'
}
