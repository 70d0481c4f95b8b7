#!/usr/bin/env bats
# examples/safe-save.sh, as an ordinary user.

# bats file_tags=long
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
	run "${as_user[@]}" partsim run --hosts -n 1 \
	    "$REPO/examples/safe-save.sh" "${@:2}"
	assert_match "$status $output" "^$1 "
}

# bats test_tags=slow
@test "safe-save.sh: of three ways to save a file, only the last is safe" {
	try 0
	assert_match "${lines[0]}" '^data/in-place: UNSAFE: .* destroyed the file$'
	assert_match "${lines[1]}" '^data/renamed: UNSAFE: .* lost that save$'
	assert_match "${lines[2]}" '^data/right: no loss in [0-9]+ power cuts$'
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

@test "safe-save.sh: a command that leaves an existing file alone does not pass" {
	echo text >original
	FIRST=original try 2 data/f true
	assert_match "$output" 'did not write this file$'
	try 2 data/f sh -c 'cp -u original data/f; sync data/f data'
	assert_match "$output" 'did not write this file$'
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

# bats test_tags=slow
@test "safe-save.sh: a journal that is emptied without a sync does not pass" {
	sqlite3 database 'create table t (id)'
	FIRST=database try 2 data/f sqlite3 data/f 'pragma journal_mode = truncate;
	    pragma synchronous = normal; insert into t values (1)'
	assert_match "$output" 'f-journal: resized, but not synced$'
}

# bats test_tags=slow
@test "safe-save.sh: a file that is only half synced at its rename does not pass" {
	try 2 data/f sh -c 'cd data; date >new; sync new; date >>new; mv new f
	    timeout 0.2 tail -f /dev/null; sync f .'
	assert_match "$output" 'no verdict: .* only partly synced$'
}

@test "safe-save.sh: names a file that came back and may have stopped the command" {
	try 2 data/f sh -Cec 'cd data; date >swap; date >>f; sync swap f .; rm swap'
	assert_match "$output" 'failed after a power cut brought back swap$'
}

# Each row has a pattern for the status, and a command that saves data/f.  The order of
# the command's system calls must show it to be $1: safe or unsafe.
try_table() {
	local expected command
	printf '[a]\nb = c\n' >text
	sqlite3 database 'create table t (id)'
	while read -r expected command <&4; do
		echo "row: $command"
		export FIRST=text
		[[ $command != sqlite3* ]] || FIRST=database
		rm -rf data
		mkdir data
		cp "$FIRST" data/f
		strace -fyz -s 0 -e trace=%file,%desc -o trace sh -ec "$command"
		assert_match "$(python3 "$BATS_TEST_DIRNAME/judge_save.py" <trace)" "^$1"
		try "$expected" data/f sh -ec "$command"
	done 4<&0 </dev/null
}

# bats test_tags=slow
@test "safe-save.sh: no safe way to save is called unsafe" {
	try_table safe <<-'END'
	0 date | dd of=data/new conv=fsync status=none; mv data/new data/f; sync data
	0 date >>data/f; sync data/f
	0 rsync -I --fsync text data/f; sync data
	0 sqlite3 data/f 'pragma synchronous = extra; insert into t values (1)'
	0 cd data; mkdir -p d; : >lock; date >n; sync n; mv n f; sync .; rm -r d lock; date >>log
	2 cd data; ln -f f backup; date >new; sync new; mv new f; sync .; rm backup
	END
}

# bats test_tags=slow
@test "safe-save.sh: unsafe ways do not pass, even with a sync at their end" {
	try_table unsafe <<-'END'
	1 date >>data/f
	1 cp text data/f; sync data/f data
	1 rsync -I --fsync text data/f
	1 rsync -I text data/f; sync data/f data
	1 date >data/new; mv data/new data/f; sync data
	1 rm data/f; date >data/f; sync data/f data
	1 mv data/f data/old; date >data/f; sync data/f data
	1 sed -i s/c/cc/ data/f; sync data/f data
	1 perl -pi -e s/c/cc/ data/f; sync data/f data
	1 install text data/f; sync data/f data
	1 rm -f data/f.lock; git config -f data/f a.b $$; sync data/f data
	2 sqlite3 data/f 'insert into t values (1)'
	END
	assert_match "$output" 'no verdict: .* brought back f-journal$'
}

# bats test_tags=slow
@test "safe-save.sh: the unsafe ways that its first lines name can pass" {
	try_table unsafe <<-'END'
	[01] date >data/new; sync data/new; rm data/f; mv data/new data/f; sync data
	[01] date >data/new; sync data/new; mv -b data/new data/f; sync data
	0 seq $$ 1 $(($$ + 9999)) | dd of=data/f conv=notrunc,fsync status=none
	0 date >outside; mv outside data/f; sync data/f data
	END
}
