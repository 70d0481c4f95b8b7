#!/usr/bin/env bats
# qpop --into: each output exactly once; see qpop-output(7) and qpop-into(5).
# shellcheck disable=SC2016,SC2154

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/hosts
load ../support/nats

# Write out.qpop from the lines on standard input, with their checksum.
write_record() {
	perl -0777 -pe 'my $crc = 0xffffffff;
	    for my $byte (unpack "C*") {
		$crc ^= $byte;
		$crc = $crc >> 1 ^ ($crc & 1 ? 0x82f63b78 : 0) for 1 .. 8;
	    }
	    $_ .= sprintf "crc %08x\n", $crc ^ 0xffffffff' >record
	mv record out.qpop
}

# qpop stops with this status and cause, and changes neither file nor queue.
is_refused() {	# status cause [option ...]
	cp out before
	run "-$1" qpop --into out "${@:3}" q
	assert_match "$stderr" "^qpop: out: $2.*type: rm out.qpop\$"
	cmp before out
}

# Let each file operation fail in turn, and run the command again.
survives_each() {	# action [command ...]
	local n
	for ((n = 1; n < 100; n++)); do
		rm -rf q out*
		echo old >out
		qpush -F 1 q 'a 1' 'b 2' 'a 3'
		DSUTILS_FAULT=any:$n+:$1 qpop --into out "${@:2}" && break
		qpop --into out "${@:2}"
		assert_file out $'old\na 1\nb 2\na 3' "after fault $n"
	done
	assert_file out $'old\na 1\nb 2\na 3'
	((n > 12 && n < 100))
}

@test "--into: appends to what was there, and nothing to do is status 0" {
	echo old >out
	qpush q 1 2
	run -0 qpop --into out -P 2 -x q echo job
	assert_eq "$output$stderr" ''
	run -0 qpop --into out -P 2 -x q echo job
	qpush q 3 4
	qpop --into out -o '<%s>\n' q >&-
	run -0 qpop --into out q
	assert_file out $'old\njob 1\njob 2\n<3>\n<4>'
	assert_eq "$(echo out*)" 'out out.qpop'
}

@test "--into: jobs survive a kill at each file operation" {
	survives_each torn -r 1 -P 2 -x q echo
}

@test "--into: a stream survives an error at each file operation" {
	survives_each EIO q
}

# bats test_tags=quick
@test "--into: syncs the file, the record and its name, then acknowledges" {
	qpush q 1
	strace -y -o trace -e trace=fsync,fdatasync,pwrite64,/rename \
	    qpop --into out -x q echo
	run -0 sed -n '/^pwrite.*\/out>/,/^pwrite.*journal/p' trace
	assert_match "$output" \
	    'sync[^>]*/out>.*sync[^>]*qpop-new>.*rename.*fsync.*pwrite.*journal'
}

# Otherwise a power cut brings back a message that the record has forgotten.  With
# the gaps, the first batch exceeds RANGES_KEPT_MAX, so the second one drops it.
@test "--into: syncs the acknowledgements, then drops them from the record" {
	seq 141 | qpush q
	qctl cancel q $(seq 1 2 139)
	strace -f -y -o trace -e trace=fsync,fdatasync,pwrite64,/rename \
	    qpop --into out -b 70 q cat
	run -0 awk '/pwrite.*\/out>/ { printed = 1 }
	    printed && /pwrite.*\/journal\// { acknowledged = 1 }
	    acknowledged { print }
	    acknowledged && /rename/ { exit }' trace
	assert_match "$output" 'sync[^>]*/journal/.*rename'
	assert_match "$output" 'pwrite[^>]*/out>, "141'
}

# bats test_tags=quick
@test "--into: a recorded message is acknowledged, and does not run again" {
	touch out
	qpush q 1 2 3
	DSUTILS_FAULT=rename:2:killafter run -137 qpop --into out -n 2 q
	depth_is q 3
	run -0 qpop --into out -n 1 -x q echo job
	assert_file out $'1\n2\njob 3'
}

# bats test_tags=quick
@test "--into: a record of version 1 opens, and tells numbers apart by epoch" {
	local epoch
	qpush q a b c
	epoch=$((16#$(qctl peek -J q | jq -r .id | head -n 1 | cut -d - -f 2)))
	printf 123456789torn >out
	write_record <<-EOF
	qpop-into 1
	queue $(sed -n 's/^id //p' q/queue)
	group main
	closed 0
	length 9
	content 3808858755
	modified 0
	messages 1 0 2
	messages $epoch 1 1
	EOF
	printf earlier, >out.qpop-cut
	run -0 qpop --into out q
	assert_match "$stderr" 'moved 4 unrecorded bytes to out.qpop-cut$'
	assert_file out $'123456789a\nc'
	assert_eq "$(<out.qpop-cut)" earlier,torn
	run -1 grep messages out.qpop
}

# bats test_tags=quick
@test "--into: a changed file stops qpop, but a copy does not" {
	qpush q 1 2 3
	qpop --into out -n 1 q
	echo more >>out
	is_refused 73 'the file was changed: it has 7 bytes, but qpop left 2'
	: >out
	is_refused 73 'the file was changed'
	echo 9 >out
	is_refused 73 'the file was changed'
	rm out
	run -73 qpop --into out q
	[ ! -e out ]
	echo 1 >out
	run -0 qpop --into out -n 1 q
	echo more >>out
	rm out.qpop
	run -0 qpop --into out q
	assert_file out $'1\n2\nmore\n3'
}

# bats test_tags=quick
@test "--into: a foreign, damaged or newer record leaves the file alone" {
	qctl create q groups=main,other
	qpush q 1
	qpop --into out q
	is_refused 73 'holds the output of another group' -g other
	qctl rm q
	qpush q 2
	is_refused 73 'holds the output of another queue'
	sed -i 's/^length 2/length 0/' out.qpop
	is_refused 65 'its record is damaged'
	: >out.qpop
	is_refused 65 'its record is damaged'
	echo qpop-into 2 | write_record
	run -78 qpop --into out q
	assert_file out 1
	depth_is q 1
}

@test "--into: one qpop has the file, and notices when it is taken away" {
	qpush q 1
	spawn qpop -f --into out q
	wait_until 10 depth_is q 0
	ln -s out link
	run -75 qpop --into link q
	mv out rotated
	qpush q 2
	wait_status 74
	depth_is q 1
}

@test "--into: a link that the kernel does not follow is refused" {
	mkdir shared
	unshare -rm mount -t tmpfs -o nosymfollow tmp shared ||
	    skip 'cannot mount with nosymfollow'
	echo precious >profile
	qpush q 1 2
	run -73 unshare -rm sh -c 'mount -t tmpfs -o nosymfollow tmp shared &&
	    ln -s "$PWD/profile" shared/out && exec qpop --into shared/out q'
	assert_match "$stderr" '^qpop: shared/out: Too many levels'
	assert_file profile precious
	assert_eq "$(echo profile*)" profile
	depth_is q 2
}

# fs.protected_regular is a setting of the whole machine, so a library acts it.
@test "--into: a file that the kernel protects from O_CREAT is refused" {
	preload protect <<'C'
int open(const char *path, int flags, ...)
{
	if (strcmp(path, "out") == 0 && (flags & O_CREAT) != 0) {
		errno = EACCES;
		return -1;
	}
	return openat(AT_FDCWD, path, flags, 0600);
}
C
	echo planted >out
	qpush q secret
	LD_PRELOAD=$PWD/protect.so run -77 qpop --into out q
	assert_file out planted
	depth_is q 1
}

# bats test_tags=quick
@test "--into: a requeued dead letter is appended when it succeeds" {
	qpush q a b c
	echo A >a
	echo C >c
	run -123 qpop --into out -r 1 -x q cat
	echo B >b
	qctl dead requeue q 1
	run -0 qpop --into out -r 1 -x q cat
	assert_file out $'A\nC\nB'
}

# bats test_tags=quick
@test "--into: a message that qctl nack makes run twice is appended once" {
	mkfifo gate
	qpush q 'echo once; if mkdir first; then
	    qctl nack --force q 0 >&2; cat gate; else : >gate; fi'
	run qpop --into out -P 2 q sh
	assert_match "$stderr" 'mkdir.*first'
	assert_file out once
	depth_is q 0
}

@test "--into: a full disk is status 75, and the next run completes the file" {
	unshare -rm true 2>/dev/null || skip 'namespaces are not permitted'
	mkdir disk
	seq -f %0999.0f 2000 >input
	unshare -rm bash -exc 'mount -t tmpfs -o size=16m tmpfs disk
	    cd disk
	    for form in q "-r 1 -P 2 -b 200 q cat"; do
		qpush q <../input
		cat /dev/zero >filler || :
		for room in 0 8K 700K; do
			truncate -s "-$room" filler
			qpop --into out $form && exit 1
			[ $? = 75 ]
		done
		rm filler
		qpop --into out $form
		cmp out ../input
		rm -r q out*
	    done'
}

@test "--into needs a regular file, and a named queue in a directory" {
	qpush q 1
	run -73 qpop --into /dev/null q
	run -73 qpop --into missing/out q
	run -64 qpop --into out - cat
	run -64 qpop --into out -m q
	run -64 qpop --into out nats://127.0.0.1:1/q
	[ ! -e out ]
}

@test "--into: a line that is typed again after kills gives the same file" {
	SEED=1 KILLS=12 CUTS=0 run -0 "$REPO/tests/torture/qpop_into.sh"
}

# bats test_tags=quick
@test "--into: a line that is typed again after power cuts gives the same file" {
	need_programs partsim
	need_disks
	SEED=1 KILLS=0 CUTS=4 run -0 "$REPO/tests/torture/qpop_into.sh"
}

# bindfs cannot rename without replacing, so a new file gets its name by a link.
@test "--into: a new file on FUSE is whole for the next program that reads it" {
	command -v bindfs >/dev/null || skip 'bindfs is missing'
	mkdir real mount
	unshare -rm sh -c 'bindfs real mount && umount mount' ||
		skip 'needs FUSE and user namespaces'
	qctl create q
	# The kernel keeps a wrong size for a second, so try more than once.
	run -0 unshare -rm sh -c 'bindfs real mount || exit
	    for name in a b c; do
		seq 100 | qpush q
		qpop --into mount/$name q
		sed -n \$= mount/$name
	    done
	    umount mount'
	assert_eq "${lines[*]}$stderr" '100 100 100'
}

# exfat-fuse gives these two answers.  Mounting it would need a loop device.
@test "--into: a new file is created on a file system without links" {
	qpush q a b
	run -0 strace -o trace -e inject=renameat2:error=EINVAL:when=1 \
	    -e inject=linkat:error=EPERM qpop --into out q
	grep 'linkat.*"out".*INJECTED' trace
	assert_file out $'a\nb'
	assert_eq "$stderr$(stat -c %a out)" 600
}
