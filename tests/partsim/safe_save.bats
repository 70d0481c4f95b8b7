#!/usr/bin/env bats
# examples/safe-save.sh, as an ordinary user.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/hosts

setup() {
	setup_test
	need_disks
}

# try status [file command ...]
try() {
	rm -rf data
	run "-$1" "${as_user[@]}" partsim run --hosts -n 1 \
	    "$REPO/examples/safe-save.sh" "${@:2}"
}

# bats test_tags=slow
@test "safe-save.sh: of three ways to save a file, only the last is safe" {
	try 0
	assert_match "${lines[0]}" '^data/in-place: UNSAFE: .* destroyed the file$'
	assert_match "${lines[1]}" '^data/renamed: UNSAFE: .* lost that save$'
	assert_match "${lines[2]}" '^data/right: safe in [0-9]+ power cuts$'
}

@test "safe-save.sh: tries any command, on a copy of an existing file" {
	echo text >original
	FIRST=original try 1 'data/a b' sed -i s/t/T/ 'data/a b'
	assert_eq "$output" 'data/a b: UNSAFE: a power cut after a save lost that save'
	assert_file original text
}

@test "safe-save.sh: gives no verdict on a command that it could not try" {
	try 2 data/file false
	assert_match "$output" 'the command failed$'
	try 2 data/file true
	assert_match "$output" 'did not write this file$'
	try 64 file true
}

# bats test_tags=slow
@test "safe-save.sh: a save that only partsim has kept is not called safe" {
	try 2 data/file sh -c 'date >elsewhere; mv elsewhere data/file; sync data'
	assert_match "$output" 'no verdict: .* written before it came onto the disk'
}

# bats test_tags=slow
@test "safe-save.sh: a file that is synced long after its rename is unsafe" {
	try 1 data/file sh -c 'cd data; date >new; mv new file; sync .
	    timeout 1 tail -f /dev/null; sync file'
	assert_match "$output" 'UNSAFE: .* before its new content was synced$'
}
