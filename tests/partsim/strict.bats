#!/usr/bin/env bats
# shellcheck disable=SC2016	# the shell of a host expands these
# partsim disk --strict, as an ordinary user.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/hosts

setup() {
	setup_test
	need_disks
}

# Run the script on standard input in a net whose node n1 has the strict disk
# ./disk.  "on" runs shell commands there, and "py" a program in Python.
experiment() {
	run -0 "${as_user[@]}" partsim run --hosts -n 2 -l log bash -ec '
	    on() { partsim exec n1 sh -ec "cd disk; $1"; }
	    py() { partsim exec n1 python3 -Sc "import os; os.chdir(\"disk\")
'$'\n''$1"; }
	    list() { (cd "${1-disk}"; find . -mindepth 1 -printf "%P\n" | sort | xargs); }
	    partsim disk --strict n1 disk
	    '"$(cat)"
}

# bats test_tags=quick
@test "partsim disk --strict: a rename is lost until the directory is synced" {
	experiment <<-'EOF'
		on 'echo old >file; sync file'
		on 'echo new >next; sync next; mv next file'
		partsim powercut n1
		cat disk/file disk/next
		on 'mv next file; sync .'
		partsim powercut n1
		cat disk/*
	EOF
	assert_eq "$output" 'ok processes=0 writes=2 files=0 bytes=0 names=1
old
new
ok processes=0 writes=0 files=0 bytes=0 names=0
new'
	assert_eq "$stderr" ''
	grep 'powercut n1 # .* names=1$' log
	grep 'undone n1 # renamed file back to next$' log
}

@test "partsim disk --strict: other nodes keep their names, and --s is --seed" {
	experiment <<-'EOF'
		partsim disk n2 plain
		partsim exec n2 sh -c 'echo a >plain/a; mv plain/a plain/b'
		partsim powercut n2
		list plain
		partsim status | grep -c ' strict='
		partsim -C other run --s 7 partsim seed
		partsim --strict status || echo $?
	EOF
	assert_eq "${lines[*]}" 'ok processes=0 writes=1 files=1 bytes=2 b 1 ok seed=7 64'
	assert_eq "$(sed -n 's/^# at [0-9.]* strict //p' log)" n1
}

# bats test_tags=quick
@test "partsim disk --strict: random calls end as a naive model says, cut after cut" {
	export ROUNDS=${ROUNDS:-12} MODEL=$REPO/tests/partsim/strict_model.py
	experiment <<-'EOF'
		for seed in $(seq "$ROUNDS"); do
			partsim exec n1 python3 -S "$MODEL" $seed
			partsim powercut n1
		done
	EOF
	assert_eq "$stderr" ''
	grep 'undone n1 .*renamed .*restored .*removed ' log
}

@test "partsim disk --strict: a rename over a file keeps the data before it" {
	experiment <<-'EOF'
		on 'echo old >file; echo new >next; mv next file; echo lost >>file
		    echo lost >next; mv next other; sync .'
		partsim -q powercut n1
	EOF
	assert_file disk/file new
	assert_eq "$(wc -c <disk/other)" 0
}

@test "partsim disk --strict: the log names a synced file that unsynced data replaced" {
	experiment <<-'EOF'
		try() {
			on "f=$1; echo old >\$f; sync \$f; $2"
			partsim -q powercut n1
		}
		try renamed-over 'echo new >next; mv next $f'
		try deleted-twice 'rm $f; echo new >$f; rm $f; echo newer >$f'
		try moved-aside 'mv $f backup; echo new >$f'
		try synced-first 'echo new >next; sync next; mv next $f'
		try only-deleted 'rm $f; echo new >other'
		try empty ': >$f; sync $f; rm $f; echo new >$f'
		try never-synced 'echo 1 >pid; sync .; rm pid; echo 2 >pid'
	EOF
	assert_eq "$stderr" ''
	assert_eq "$(sed -n 's/^# at [0-9.]* replaced n1 # //p' log | xargs)" \
	    'renamed-over deleted-twice moved-aside'
}

@test "partsim disk --strict: each kind of sync on the disk keeps names, and none elsewhere" {
	experiment <<-'EOF'
		on ': >file; sync file; : >../outside'
		try() {
			py "fd = os.open('file', os.O_RDWR); os.mkdir('$1'); $2"
			partsim -q powercut n1 2>/dev/null
		}
		try truncate 'os.truncate("file", 0)'
		try fallocate 'os.posix_fallocate(fd, 0, 9)'
		try o-sync 'os.write(os.open("file", os.O_RDWR | os.O_SYNC), b"x")'
		try write 'os.write(fd, b"x")'
		try outside 'os.fsync(os.open("../outside", os.O_RDWR | os.O_TRUNC))'
		on 'mkdir verb'
		partsim -q sync n1
		partsim -q powercut n1
		list
	EOF
	assert_eq "$output" 'fallocate file o-sync truncate verb'
}

@test "partsim disk --strict: a deleted file comes back as it was" {
	experiment <<-'EOF'
		look() { (cd disk; stat -c '%N %A %s %h %y' d/*; cksum d/sparse); }
		on 'mkdir d; mkfifo d/fifo; ln -s nowhere d/symlink; echo a >d/sparse
		    truncate -s 9M d/sparse; echo b >>d/sparse; chmod 440 d/sparse
		    ln d/sparse d/twin; sync d/sparse'
		# Not every file system has extended attributes.
		py 'os.setxattr("d", "user.key", b"value")' 2>/dev/null && has_key=1
		look >before
		on 'rm -rf d'
		partsim powercut n1
		look | diff before -
		[ -z "$has_key" ] || py 'assert os.getxattr("d", "user.key") == b"value"'
	EOF
	assert_match "$output" ' names=5$'
	[ "$(du -k disk/d/sparse | cut -f 1)" -lt 1024 ]
}

@test "partsim disk --strict: a deleted file loses its unsynced writes, many files later" {
	experiment <<-'EOF'
		on 'echo kept >file; sync file; echo lost >>file; rm file
		    for i in $(seq 50); do echo text >$i; done'
		partsim -q powercut n1
	EOF
	assert_file disk/file kept
}

@test "partsim disk --strict: follows descriptors, /proc/self and O_TMPFILE" {
	experiment <<-'EOF'
		on 'mkdir d; sync d'
		py 'd = os.open("d", os.O_RDONLY)
		os.mkdir("one", dir_fd=d)
		os.mkdir(f"/proc/self/fd/{d}/two")
		fd = os.open(".", os.O_TMPFILE | os.O_RDWR)
		os.link(f"/proc/self/fd/{fd}", "three", dst_dir_fd=d)'
		partsim powercut n1
		partsim assert bit
		list
	EOF
	assert_match "${lines[*]}" ' names=3 ok d$'
	assert_eq "$stderr" ''
	grep 'undone n1 # removed d/three, d/two, d/one$' log
}

@test "partsim disk --strict: the log marks a path that it has shortened" {
	experiment <<-'EOF'
		on 'd=$(printf "\303\251%.0s" $(seq 100)); mkdir $d; : >$d/file; sync .
		    echo lost >>$d/file; mv $d/file $d/newer; mv $d/newer top; : >$d/made'
		partsim -q powercut n1
	EOF
	local cut='\.\.\.(é)+'
	grep -E "# emptied $cut/file; renamed top back to $cut/newer, " log
	grep -E ", $cut/newer back to $cut/file; removed $cut/made\$" log
}

@test "partsim disk --strict: processes that race for the same names are all undone" {
	experiment <<-'EOF'
		on 'mkdir d; echo a >a; echo b >d/b; sync a d/b'
		py 'import random
		os.fork(); os.fork(); random.seed(os.getpid())
		for _ in range(200):
		    names = random.sample(["a", "b", "c", "d", "e", "d/a", "d/b", "e/b"], 2)
		    try: random.choice([os.rename, os.link, lambda a, b: os.mkdir(a),
		        lambda a, b: os.rmdir(a), lambda a, b: os.unlink(a),
		        lambda a, b: open(a, "a")])(*names)
		    except OSError: pass
		try:
		    while True: os.wait()
		except OSError: pass'
		partsim -q powercut n1
		list
		cat disk/a disk/d/b
	EOF
	assert_eq "${lines[*]}" 'a d d/b a b'
	run -1 grep spared log
}

@test "partsim disk --strict: after a call without effect, a process holds up no other" {
	mkfifo fifo
	experiment <<-'EOF'
		on 'mkdir d; touch file; sync .'
		for then in 'while True: pass' 'open("../fifo")'; do
			py "read, write = os.pipe()
		if os.fork() == 0:
		    os.open('file', os.O_CREAT); os.close(write)
		    $then
		os.close(write); os.read(read, 1); os.rmdir('d')"
			partsim powercut n1
		done
	EOF
	assert_match "${lines[*]}" ' names=1 .* names=1$'
	assert_eq "$stderr" ''
}

@test "partsim disk --strict: a sync or truncation that the cut stalls keeps no name" {
	experiment <<-'EOF'
		on 'touch file; sync .'
		for call in 'os.fsync(fd)' 'open("file", "w")'; do
			# The call is made once the syncs of another process hang.
			# On a busy machine, it may miss the 100 ms.
			for try in $(seq 50); do
				py "import select
		fd, memory, (read, write) = os.open('.', 0), os.memfd_create(''), os.pipe()
		if os.fork() == 0:
		    while True: os.fsync(memory); os.write(write, b'.')
		if os.fork() == 0:
		    while select.select([read], [], [], 0.03)[0]: os.read(read, 4096)
		    os.mkdir(str(os.getpid())); $call"
				partsim powercut n1 | grep -o 'names=1$' && break
			done
		done
	EOF
	assert_eq "${lines[*]}" 'names=1 names=1'
}

# bats test_tags=slow
@test "partsim disk --strict: keeps at most 65536 changes, in 64M of memory" {
	experiment <<-'EOF'
		py 'names = ["a" * 255, "b" * 255]; os.mkdir(names[0])
		for i in range(65536): os.rename(*names); names.reverse()'
		init=$(partsim status | sed -n 's/.*n1 pid=\([0-9]*\).*/\1/p')
		partsim powercut n1
		awk '/^VmHWM/ { print $2 }' /proc/$init/status
	EOF
	assert_match "${lines[0]}" ' names=1$'
	assert_match "$stderr" 'too many without a sync$'
	sanitized || [ "${lines[1]}" -lt 65536 ]
}

@test "partsim disk --strict: beyond its limits, older changes survive and it says so" {
	ulimit -n 100
	experiment <<-'EOF'
		on 'touch $(seq 40); sync .; rm $(seq 40)'
		partsim powercut n1
		list
		on 'touch $(seq 40); sync .; rm $(seq 40); sync .'
		partsim powercut n1
	EOF
	assert_eq "${lines[1]}" "$(seq 23 40 | xargs)"
	assert_eq "$stderr" 'partsim: n1: not undone: earlier changes of names: too many without a sync'
}

@test "partsim disk --strict: more than 1G of deleted files is not kept" {
	fallocate -l 1025M room || skip 'no room, or no fallocate'
	rm room
	experiment <<-'EOF'
		on 'fallocate -l 1025M large; rm large; mkdir later'
		partsim powercut n1
		list
	EOF
	assert_match "$output" ' names=1$'
	assert_match "$stderr" 'too much was deleted without a sync$'
}

# --- connections -----------------------------------------------------------

# bats test_tags=quick
@test "partsim disk --strict: peers hear nothing until the node returns and they send" {
	export PEERS=$REPO/tests/partsim/strict_peers.py
	experiment <<-'EOF'
		for return in 'restart n1' 'exec n1 true' 'start n1 true'; do
			partsim start n1 python3 -S "$PEERS" serve
			partsim -q wait port n1 7000
			python3 -S "$PEERS" $return
			partsim -q kill n1 2>/dev/null || :
		done
	EOF
}

# --- nothing outside the disk is removed or replaced -----------------------

# bats test_tags=quick
@test "partsim disk --strict: changes through a symbolic link to elsewhere stay" {
	mkdir out disk2
	echo precious >out/target
	chmod 640 out/target
	stat -c '%A %y' out/target >before
	experiment <<-'EOF'
		on 'ln -s ../out dir; ln -s ../out/target link; ln -s ../out/made dangling
		    : >../out/gone; sync .
		    : >dir/new; mv dir/new dir/renamed; rm dir/gone; : >dangling
		    : >../disk2/new; rm link; ln -s ../out/target second'
		partsim powercut n1
		list; list out; list disk2
	EOF
	assert_match "${lines[*]}" ' names=2 dangling dir link made renamed target new$'
	assert_eq "$stderr" ''
	assert_file out/target precious
	stat -c '%A %y' out/target | diff before -
}

# bats test_tags=quick
@test "partsim disk --strict: a directory that was swapped or moved away is left alone" {
	experiment <<-'EOF'
		for swapped in disk/d disk; do
			mkdir -p precious/d; touch precious/new precious/d/new
			on 'mkdir -p d; touch d/old; sync .; rm d/old; touch d/new'
			mv $swapped away
			ln -s "$PWD/precious" $swapped
			partsim powercut n1 >/dev/null
			list away; list precious
			rm -r away precious $swapped
		done
	EOF
	assert_eq "$output" $'new\nd d/new new\nd d/new\nd d/new new'
	assert_eq "$(grep -c 'up to new: changed outside the node' <<<"$stderr")" 2
}

# bats test_tags=quick
@test "partsim disk --strict: a rename across the disk's edge stays, with all before it" {
	echo precious >incoming
	experiment <<-'EOF'
		on 'mkdir first; mv ../incoming .; mkdir lost'
		partsim powercut n1 >/dev/null
		on 'mkdir d; : >d/file; mv d ..; : >../d/later; mkdir lost'
		partsim powercut n1 >/dev/null
		list; list d
	EOF
	assert_eq "$output" $'first incoming\nfile later'
	assert_file disk/incoming precious
	assert_match "$stderr" 'up to incoming: moved onto or off.*up to d: moved'
}

# bats test_tags=quick
@test "partsim disk --strict: a file that is linked from outside keeps a name and its data" {
	echo precious | tee kept >moved
	experiment <<-'EOF'
		on 'ln ../moved .; rm ../moved; ln ../kept .; echo more >>kept
		    echo text >new; ln new ../copy'
		partsim powercut n1
		list
	EOF
	assert_match "${lines[*]}" ' names=2 moved$'
	assert_file kept $'precious\nmore'
	assert_file disk/moved precious
	assert_file copy text
	assert_match "$stderr" 'up to moved: changed outside'
}

@test "partsim disk --strict: a file that was put there from outside is not replaced" {
	experiment <<-'EOF'
		on 'touch a; sync .; rm a'
		partsim exec n1 mkdir disk/lost
		echo precious >disk/a
		partsim powercut n1
		on 'touch b; mv b c; echo >/dev/null'
		echo precious >disk/b
		partsim powercut n1
		list
	EOF
	assert_match "${lines[*]}" ' names=1 .* names=0 a b c$'
	assert_file disk/a precious
	assert_file disk/b precious
}
