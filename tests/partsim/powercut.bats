#!/usr/bin/env bats
# shellcheck disable=SC2016	# the shell of a host expands these
# partsim disk, powercut and sync, as an ordinary user.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/hosts

# The writer is static where that is possible: no library can then intervene.
setup_file() {
	export WRITER=$BATS_FILE_TMPDIR/writer
	set -- -D_GNU_SOURCE -o "$WRITER" "$REPO/tests/partsim/disk_writer.c"
	${CC:-cc} -static "$@" || ${CC:-cc} "$@"
}

setup() {
	setup_test
	need_disks
	mkdir want
}

# Run the script on standard input in a net whose node n1 has the disk ./disk.
experiment() {
	run -0 "${as_user[@]}" partsim run --hosts -n 2 -l log "$@" bash -ec '
	    on() { partsim exec "$1" sh -ec "$2"; }
	    partsim disk n1 disk
	    '"$(cat)"
}

# bats test_tags=quick
@test "partsim powercut: undoes each kind of write, and keeps each kind of sync" {
	experiment <<-'EOF'
		partsim exec n1 "$WRITER" calls
		partsim powercut n1
	EOF
	assert_match "$output" '^ok processes=0 writes=[0-9]+ files=11 bytes=44$'
	diff -r want disk
	grep '^# at [0-9.]* powercut n1 # processes=0 .* bytes=44$' log
}

# bats test_tags=quick
@test "partsim powercut: a call that is refused spares no file" {
	experiment <<-'EOF'
		partsim exec n1 "$WRITER" refused
		partsim powercut n1
	EOF
	assert_match "$output" ' files=6 bytes=24$'
	assert_eq "$stderr" ''
	diff -r want disk
}

@test "partsim powercut: names the files that it emptied or rolled back" {
	local undone='emptied a b, d/1, d/2, d/3 and 2 more; rolled back log'
	experiment <<-'EOF'
		on n1 'cd disk; mkdir d; echo a >kept; echo a >log; sync kept log
		    for f in log d/5 d/4 d/3 d/2 d/1 "a
		b"; do echo lost >>"$f"; done'
		partsim -q powercut n1
		partsim status json | grep -o '"undone".*'
		partsim -q powercut n1
		partsim status json | grep -c undone || :
	EOF
	assert_eq "$output" "\"undone\":\"$undone\"}"$'\n0'
	assert_eq "$(sed -n 's/^# at [0-9.]* undone //p' log)" "n1 # $undone"
}

@test "partsim powercut: a terminal sees the names for the nodes of this cut" {
	experiment <<-'EOF'
		partsim disk n2 disk2
		on n1 'echo lost >disk/one'
		on n2 'echo lost >disk2/two'
		partsim -q powercut n1
		script -qec 'partsim powercut n2' /dev/null
	EOF
	assert_eq "${lines[*]:1}" $'partsim: n2: emptied two\r'
}

# These calls wait for all that the other tests have written.
# bats test_tags=slow
@test "partsim powercut: sync, syncfs and msync keep the writes" {
	experiment <<-'EOF'
		for call in sync syncfs msync; do
			partsim exec n1 "$WRITER" $call
			partsim powercut n1
		done
	EOF
	diff -r want disk
}

@test "partsim powercut: random writes go back to the last sync, cut after cut" {
	experiment <<-'EOF'
		for seed in 1 2; do
			partsim exec n1 "$WRITER" random $seed
			partsim powercut n1
			diff -r want disk
		done
	EOF
}

@test "partsim powercut: the writers are dead before their writes are undone" {
	experiment <<-'EOF'
		on n1 'echo kept >disk/file; sync disk/file'
		for _ in 1 2 3; do
			partsim start n1 bash -c 'while :; do echo lost; done >>disk/file'
		done
		until grep -q lost disk/file; do partsim -q wait 10ms; done
		partsim powercut n1
	EOF
	assert_match "$output" '^ok processes=3 writes=[0-9]+ files=1 bytes=[0-9]+$'
	assert_file disk/file kept
}

@test "partsim powercut: keeps the setup, and all writes before the verb sync" {
	experiment <<-'EOF'
		echo setup >disk/file
		on n1 'echo synced >>disk/file'
		partsim -q sync n1
		on n1 'echo lost >>disk/file; cp /bin/true disk; disk/true'
		partsim -q powercut n1
	EOF
	assert_file disk/file $'setup\nsynced'
	assert_eq "$(wc -c <disk/true)" 0
}

# bats test_tags=quick
@test "partsim powercut: touches no file outside the disk, and follows renames" {
	experiment <<-'EOF'
		mkdir disk2
		: >linked
		on n1 'ln -s ../target disk/symlink; ln linked disk/linked
		    cd disk
		    for f in ../disk2/file symlink linked moved relinked old swapped; do
			echo text >>$f
		    done
		    mv moved ..; ln relinked ..; rm relinked
		    mv old new; ln -sf ../target swapped'
		echo text >disk/old
		partsim powercut n1
	EOF
	assert_match "$output" 'files=1 bytes=5$'
	for file in disk2/file target linked moved relinked disk/old; do
		assert_file $file text
	done
	assert_eq "$(wc -c <disk/new)" 0
}

@test "partsim powercut: each node has its own disk, also with --private" {
	mkdir private
	experiment --private private <<-'EOF'
		partsim disk n2 'private/a b/c'
		on n1 'echo one >disk/file'
		on n2 'echo second >"private/a b/c/file"'
		partsim powercut n2
		cat disk/file
		partsim powercut all
	EOF
	assert_match "$output" 'bytes=7.one.ok .* bytes=4$'
	rmdir private
}

@test "partsim powercut: with too many open files, writes survive and it says so" {
	ulimit -n 100
	experiment <<-'EOF'
		on n1 'for i in $(seq 60); do echo text >disk/$i; done'
		partsim powercut n1
	EOF
	assert_match "$output" 'files=9 bytes=45 missed=1$'
	assert_file disk/1 text
}

@test "partsim powercut: assert bit fails until the node has used its disk" {
	experiment <<-'EOF'
		on n1 'echo text >elsewhere'
		partsim -q powercut n1
		partsim assert bit || echo $?
		on n1 'echo text >disk/file; sync disk/file'
		partsim -q powercut n1
		partsim assert bit
	EOF
	assert_eq "${lines[*]}" '1 ok'
	assert_eq "$stderr" 'partsim: powercut touched nothing'
}

@test "partsim disk: a full directory, a late disk and a missing one are errors" {
	experiment <<-'EOF'
		: >want/.precious
		partsim disk n2 want || echo $?
		partsim disk n1 second || echo $?
		partsim start n2 tail -f /dev/null
		partsim disk n2 late || echo $?
		partsim powercut all || echo $?
		partsim sync n2 || echo $?
		partsim chaos 1s faults powercut || echo $?
		partsim kill n2
	EOF
	assert_eq "${lines[*]}" '73 78 78 78 78 78 ok processes=1'
	assert_match "$stderr" 'want: not empty.*disk already.*before them.*disk n2 DIR'
}

@test "partsim disk: names the cause where seccomp notification is refused" {
	experiment <<-'EOF'
		for error in EBUSY EINVAL EPERM; do
			strace -o /dev/null -e inject=seccomp:error=$error \
			    partsim disk n2 refused || echo $?
		done
		partsim disk n2 accepted
	EOF
	assert_eq "${lines[*]}" '77 77 77'
	assert_match "$stderr" 'needs seccomp notification: another.*lacks it.*forbids it'
	[ ! -e refused ]
}

@test "partsim chaos: cuts the power of nodes with a disk, and restarts them" {
	experiment -s 1 <<-'EOF'
		on n1 'echo lost >disk/file'
		partsim start n1 tail -f /dev/null
		partsim start n2 tail -f /dev/null
		partsim -q chaos 200ms faults powercut min 10ms max 20ms
		partsim -q wait idle
		partsim -q assert bit
		partsim kill all
	EOF
	assert_eq "$output" 'ok processes=2'
	grep 'powercut n1 .* bytes=5 by chaos' log
	grep 'n2: left as it is' log
}

@test "partsim powercut: raftnode and a queue keep what they have acknowledged" {
	[ -x "$DSUTILS_BIN/raftnode" ] || skip 'no libraft'
	experiment <<-'EOF'
		raftctl -q -C disk/cluster init -n 1
		partsim start n1 raftnode -C disk/cluster -i 1
		raftctl -q -C disk/cluster -W 60 put key value >/dev/null
		partsim exec n1 qpush disk/queue message
		partsim -q powercut n1
		partsim -q restart n1
		raftctl -q -C disk/cluster -W 60 get key
		partsim exec n1 qpop disk/queue
	EOF
	assert_eq "${lines[*]}" 'value message'
}
