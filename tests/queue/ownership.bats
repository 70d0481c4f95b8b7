#!/usr/bin/env bats
# Whose files a queue's are: in a directory that holds other things, copied,
# put back over another queue, and shared by several users.  These need root
# and make no users: setpriv(1) takes numbers.
# shellcheck disable=SC2034,SC2154

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/queue

# alice 61001, bob 61002, carol 61003; alice and bob are in team, 61010.
need_users() {
	[ "$(id -u)" = 0 ] || skip 'other users need root'
	setpriv --reuid=61001 --clear-groups true 2>/dev/null ||
	    skip 'no other users here'
	chmod 755 . .. ../..
	umask 022
	programs=$PWD/bin
	mkdir bin
	cp "$(command -v qpush)" "$(command -v qpop)" "$(command -v qdepth)" \
	    "$(command -v qctl)" bin
	as_nobody "$programs/qpush" -V >/dev/null || skip 'they may not enter'
}

as() { # uid groups command...
	local uid=$1 groups=$2 prog=$3
	shift 3
	setpriv --reuid="$uid" --regid="$uid" --groups="$groups" \
	    "$programs/$prog" "$@"
}
alice() { as 61001 61001,61010 "$@"; }
bob() { as 61002 61002,61010 "$@"; }
carol() { as 61003 61003 "$@"; }

whose() { stat -c '%u:%g %a' "$@" | sort -u; }

# --- which files are ours ----------------------------------------------------

@test "queue: a directory that holds log/ or state/ of others is no queue" {
	mkdir -p app/log app/state part
	echo mine >app/log/access
	cp -r app/log part
	run -65 qpush app x
	assert_match "$stderr" 'not a queue'
	run -65 qpush part x
	run -73 qctl create app tries=1
	run -65 qctl rm app
	assert_file app/log/access mine
	assert_eq "$(ls app part)" "$(printf 'app:\nlog\nstate\n\npart:\nlog')"
}

@test "queue: an interrupted create is taken over, its files only" {
	local n rc
	for ((n = 1; ; n++)); do
		[ "$n" -lt 60 ]
		rc=0
		DSUTILS_FAULT=any:$n:kill qctl create "q$n" tries=7 || rc=$?
		[ "$rc" -ne 0 ] || break
		[ ! -e "q$n" ] || [ -e "q$n/queue" ] || run -66 qdepth "q$n"
		run -0 qpush "q$n" x
		assert_eq "$(qpop "q$n")" x "kill at call $n"
		run -0 qctl rm "q$n"
	done
	[ "$n" -gt 5 ]
	assert_match "$(qctl info "q$n")" 'tries	7'

	# What somebody has put there since is not removed.
	DSUTILS_FAULT=rename:7:kill run -137 qctl create half tries=7
	[ -e half/making ]
	echo mine >half/log/notes
	run -73 qpush half x
	assert_match "$stderr" 'log/notes'
	assert_file half/log/notes mine
}

@test "queue: a create that is refused leaves nothing, and a directory as it was" {
	mkdir -m 755 ready
	run -64 qctl create ready tries=many
	assert_eq "$(stat -c %a ready; ls -A ready)" 755
	run -0 qctl create ready tries=3
	assert_eq "$(stat -c %a ready)" 700
	assert_match "$(qctl info ready)" 'tries	3'
	run -64 qctl create other tries=many
	run -64 qctl create other groups=a,b,a
	run -64 qctl create other "groups=$(seq -s, 1001 1900)"
	assert_eq "$(ls -A)" ready
}

@test "qctl rm: what does not belong to the queue is named, and nothing is removed" {
	qpush q one
	echo mine >q/log/notes
	run -71 qctl rm q
	assert_match "$stderr" 'log/notes does not belong to this queue'
	rm q/log/notes
	echo mine >q/notes
	run -71 qctl rm q
	rm q/notes
	ln -s q link
	run -65 qctl rm link
	run -65 qctl rm link/
	assert_eq "$(qpop q)" one
	run -0 qctl rm q
	assert_eq "$(ls)" link
}

@test "qctl rm: a name that cannot be removed leaves the queue as it is" {
	local name
	qpush q a
	for name in q/. q/log/..; do
		run -64 qctl rm "$name"
		assert_match "$stderr" 'name the queue itself; nothing was removed'
	done
	cd q
	run -64 qctl rm .
	run -0 qpop .
	assert_eq "$output" a
}

@test "qctl rm: what cannot be read is not taken for its own" {
	local i
	seq 9 | qpush old
	qctl repair old
	qpush q x
	cp old/state/0* q/state
	for ((i = 1; i < 50; i++)); do
		run ! traced -o trace -P q/queue -P "$(echo q/state/0*)" \
		    -e inject=pread64:error=EIO:when=$i qctl rm q
		[ -e q/queue ]
		grep -q INJECTED trace || break
	done
	((i > 4))
	assert_match "$stderr" 'state/[0-9a-f]+ does not belong to this queue'
}

@test "queue: what another queue left in the directory is moved aside and named" {
	local id
	seq 100 | qpush old
	qpop -a old >/dev/null
	qctl compact -q old
	id=$(qctl info old | sed -n 's/^id\t//p')
	mkdir backup
	cp -a old/. backup
	qctl rm old
	seq 1000 | qpush new
	cp -a new/. backup
	run -0 qpop -a backup
	assert_eq "$output" "$(seq 1000)"
	assert_match "$stderr" 'belongs to another queue'
	# shellcheck disable=SC2012
	[ "$(ls backup/*/*."$id" | wc -l)" -ge 1 ]
	run -0 qctl verify backup
	run -71 qctl rm backup
}

@test "queue: pushed to while it is copied back: the push is refused" {
	seq 5 | qpush saved
	mkdir q
	cp -a saved/log q
	run -65 qpush q new
	cp -a saved/state saved/journal q
	run -65 qpush q new
	cp -a saved/queue q
	run -0 qpop -a q
	assert_eq "$output" "$(seq 5)"
}

# --- several users -----------------------------------------------------------

@test "queue: what root does in a queue belongs to its owner" {
	need_users
	install -d -o 61001 -g 61001 home
	alice qpush home/q one
	rm home/q/control home/q/index/*
	qpush home/q two
	qpop -n 1 home/q >/dev/null
	qctl compact -q home/q
	qctl repair home/q
	qpush home/root three
	qctl create home/bounded max-messages=5
	assert_eq "$(find home/* -printf '%U:%G\n' | sort -u)" 61001:61001
	run -0 alice qpop -a home/q
	assert_eq "$output" two
	run -0 alice qpop -a home/root
	run -0 alice qpush home/bounded x
}

@test "queue: without group= the group of the directory is written down" {
	need_users
	install -d -o 61001 -g 61010 -m 755 dir
	install -d -g 61010 -m 2775 setgid
	setpriv --reuid=61001 --regid=61010 --clear-groups \
	    bin/qctl create dir/q mode=660
	alice qctl create setgid/q mode=660
	for q in dir/q setgid/q; do
		assert_match "$(cat "$q/queue")" 'group 61010'
		bob qpush "$q" one
		rm "$q/control"
		bob qpush "$q" two
		rm "$q/control"
		run -0 alice qpop -a "$q"
		assert_eq "$output" $'one\ntwo'
		run -77 carol qpush "$q" three
		assert_eq "$(find "$q" -type f -printf '%G %m\n' | sort -u)" \
		    '61010 660'
	done
}

@test "queue: two members push first at once, and one is killed" {
	need_users
	install -d -g 61010 -m 2775 dir
	local i a b
	for i in {1..15}; do
		alice qctl create "dir/$i" mode=660
		rm -f "dir/$i/control"
		alice qpush "dir/$i" a &
		a=$!
		bob qpush "dir/$i" b &
		b=$!
		wait "$a"
		wait "$b"
		assert_eq "$(alice qdepth "dir/$i")" 2
	done
	for i in {1..25}; do
		DSUTILS_FAULT=any:$i:kill bob qpush dir/1 x || :
		run -0 alice qpush dir/1 y
	done
	run -0 alice qpop -a dir/1
}

@test "qctl rm: refused before anything is gone when the name must stay" {
	need_users
	install -d -m 755 lib
	install -d -o 61001 -g 61001 -m 700 lib/q
	alice qpush lib/q one
	run -77 alice qctl rm lib/q
	assert_match "$stderr" 'nothing was removed'
	run -0 alice qpop lib/q
	assert_eq "$output" one
}

@test "queue: below a directory that one may not list a push is stored once" {
	need_users
	qctl create q mode=666
	chmod 711 .
	run -0 carol qpush "$PWD/q" one
	run -0 qpop -a q
	assert_eq "$output" one
}

@test "queue: who may read is told the depth of a new queue, and after a boot" {
	need_users
	install -d -o 61001 -g 61001 home
	cd home || return
	alice qctl create new mode=644
	alice qctl create q mode=644
	DSUTILS_BOOT_ID=1 alice qpush q a b
	DSUTILS_BOOT_ID=1 alice qpop q
	assert_eq "$(carol qdepth new)" 0
	assert_eq "$(DSUTILS_BOOT_ID=1 carol qdepth q)" 1
	assert_eq "$(DSUTILS_BOOT_ID=2 carol qdepth q)" 1
	run -77 carol qpop q
}
