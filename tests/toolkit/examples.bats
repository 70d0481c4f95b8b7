#!/usr/bin/env bats
# Every page does what it says: its sessions are typed and compared.  How a page
# writes them down is told in examples.pl.

# bats file_tags=long
bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/hosts

# What pages take for granted to be there.
setup_file() {
	PEERS=$("$REPO/tests/support/peers.sh" curl nats-server \
	    redis-server redis-tools socat)
	export PEERS
}

replay() {
	[ -x "$DSUTILS_BIN/raftnode" ] ||
	    ! grep -qE '^ *\$ .*(raftnode|raftctl.* run)' "$REPO/$1" ||
	    skip 'no libraft'
	with_nats || ! grep -q '^\$ .*nats' "$REPO/$1" ||
	    skip 'built without libnats'
	# Root runs PostgreSQL in a name space; see peers.sh.
	[ "$(id -u)" -ne 0 ] || unshare --user true 2>/dev/null ||
	    ! grep -q '^\$ initdb' "$REPO/$1" ||
	    skip 'name spaces are not permitted'
	# Those first: some refuse to run as root, but for the wrappers there.
	PATH=$DSUTILS_BIN:$PEERS:$PATH run -0 "$REPO/tests/support/examples.pl" \
	    "$REPO/$1"
}

# bats test_tags=quick,timed
@test "examples: README.md" { replay README.md; }
@test "examples: dsutils(7)" { replay man/dsutils.7; }
@test "examples: dsqueue-pipe(7)" { replay man/dsqueue-pipe.7; }
@test "examples: dsutils-queues(7)" { replay man/dsutils-queues.7; }
# bats test_tags=slow
@test "examples: dsutils-partitions(7)" { replay man/dsutils-partitions.7; }
# bats test_tags=timed
@test "examples: dsutils-consensus(7)" { replay man/dsutils-consensus.7; }
# bats test_tags=slow
@test "examples: dsutils-stores(7)" { need_disks; replay man/dsutils-stores.7; }
# bats test_tags=timed
@test "examples: dsutils-recipes(7)" { need_hosts; replay man/dsutils-recipes.7; }
@test "examples: qpush(1)" { replay man/qpush.1; }
@test "examples: qpop(1)" { replay man/qpop.1; }
@test "examples: qdepth(1)" { replay man/qdepth.1; }
@test "examples: qctl(1)" { replay man/qctl.1; }
@test "examples: qctl-create(1)" { replay man/qctl-create.1; }
@test "examples: qctl-dead(1)" { replay man/qctl-dead.1; }
@test "examples: qctl-group(1)" { replay man/qctl-group.1; }
@test "examples: qpop-jobs(7)" { replay man/qpop-jobs.7; }
@test "examples: qpop-output(7)" { replay man/qpop-output.7; }
@test "examples: qpop-xargs(7)" { replay man/qpop-xargs.7; }
@test "examples: qctl-move(1)" { replay man/qctl-move.1; }
@test "examples: qctl-snooze(1)" { replay man/qctl-snooze.1; }
@test "examples: qpop-worker(1)" { replay man/qpop-worker.1; }
@test "examples: dsqueue(5)" { replay man/dsqueue.5; }
@test "examples: dsqueue-space(7)" { replay man/dsqueue-space.7; }
@test "examples: dsqueue-nats(7)" { replay man/dsqueue-nats.7; }
@test "examples: partsim(1)" { need_hosts; replay man/partsim.1; }
@test "examples: partsim-proxy(7)" { replay man/partsim-proxy.7; }
@test "examples: partsim-exec(1)" { need_hosts; replay man/partsim-exec.1; }
@test "examples: partsim-start(1)" { need_disks; replay man/partsim-start.1; }
# bats test_tags=slow
@test "examples: partsim-ci(7)" {
	"$REPO/tests/support/peers.sh" postgresql
	replay man/partsim-ci.7
}
# bats test_tags=timed
@test "examples: cap-demo(1)" { replay man/cap-demo.1; }
# bats test_tags=timed
@test "examples: cap-demo-node(1)" { replay man/cap-demo-node.1; }
# bats test_tags=timed
@test "examples: raftnode(8)" { need_hosts; replay man/raftnode.8; }
# bats test_tags=timed
@test "examples: raftctl(1)" { replay man/raftctl.1; }
# bats test_tags=timed
@test "examples: raftctl-run(1)" { replay man/raftctl-run.1; }
# bats test_tags=timed
@test "examples: raftctl-lock(1)" { replay man/raftctl-lock.1; }
# bats test_tags=timed
@test "examples: raftctl-status(1)" { replay man/raftctl-status.1; }
# bats test_tags=timed
@test "examples: raftctl-member(1)" { replay man/raftctl-member.1; }
@test "examples: raft-dump(5)" { replay man/raft-dump.5; }
@test "examples: lincheck(1)" { replay man/lincheck.1; }
@test "examples: lincheck-record(1)" { replay man/lincheck-record.1; }
# bats test_tags=timed
@test "examples: lincheck-run(1)" { replay man/lincheck-run.1; }
@test "examples: lincheck-transactions(7)" { replay man/lincheck-transactions.7; }
@test "examples: lincheck-history(5)" { replay man/lincheck-history.5; }

@test "examples: no page is left out" {
	local page
	cd "$REPO"
	for page in $(grep -lE '^(\.Sh EXAMPLES|\$ )' man/*.[1-8]); do
		[ "$page" != man/cap-demo-probe.1 ] || continue	# real_stores.bats
		echo "$page"
		grep -qwF "replay $page" "$BATS_TEST_FILENAME"
	done
}

@test "examples: no continuation prompt turns into a redirection when pasted" {
	run -1 grep -nE '^ *> ' "$REPO/README.md" "$REPO"/man/*.[1-8]
}

# bats test_tags=slow
@test "README: the sessions work when they are typed twice" {
	need_programs raftnode raftctl partsim qpop
	cat "$REPO/README.md" "$REPO/README.md" >twice.md
	run -0 "$REPO/tests/support/examples.pl" twice.md
}

@test "README: the pipelines find their files where they are typed" {
	local pages=("$REPO"/man/*.1)
	mkdir -p build/try man
	cp "${pages[@]:0:3}" man
	cd build/try
	grep '^    .* \.\./\.\./man.* | qpush' "$REPO/README.md" >typed
	TMPDIR=$PWD run -0 bash -e -o pipefail typed
	assert_eq "$stderr" ''
	assert_eq "$(sort -k 2 <<<"$output")" \
	    "$(printf '%s\n' ../../man/* | xargs -n 1 wc -l)"
	assert_eq "$(sort -k 2 sums)" "$(sha256sum ../../man/*)"
	ls sums.qpop sums.qpop-mem
}

# --- recipes, beyond what their sessions show ------------------------------------

# The lines of dsutils-recipes(7) from the first that matches to the end of its block.
recipe() {
	sed -n "/$1/,/^.Ed/{ s/\\\\e%/%/; s/\\\\e/\\\\/g; s,/srv/,,
	    s/^[\$ ] //; /^\\./!p; }" \
	    "$REPO/man/dsutils-recipes.7"
}

@test "recipes: a dead letter of any group raises the alarm" {
	qctl create jobs groups=main,mail
	qpush jobs one
	run -123 qpop -g mail jobs sh -c 'exit 65'
	run -1 sh -c "$(recipe '^. qdepth .*-A 10m' | head -n 2)"
}

@test "recipes: a backup that fails says so, and spares the last one" {
	local backup
	backup=$(recipe '^. backup() ')
	seq 100000 | qpush jobs
	bash -c "$backup"
	run ! bash -c "ulimit -f 100; $backup"
	run -0 bash -c "$(recipe '^. qctl rm jobs' | sed '$d')"
	assert_eq "$output" 100000
}

@test "recipes: damage to a backup shows, and a damaged queue replaces none" {
	local backup check
	backup=$(recipe '^. backup() ')
	check=$(recipe '^. sha256sum -c' | head -n 1)
	damage() {
		perl -e 'open(FILE, "+<", $ARGV[0]) or die; read(FILE, $_, 1 << 20);
		    seek(FILE, index($_, "payload"), 0) or die; print FILE "P"' "$1"
	}
	qpush jobs payload
	bash -c "$backup"
	damage jobs/log/*
	run -1 bash -c "$backup"
	run -0 bash -c "$check"
	damage jobs.tar
	run -1 bash -c "$check"
}

@test "recipes: a backup that the consumers overtake is not kept" {
	local backup before
	backup=$(recipe '^. backup() ')
	qpush jobs one
	bash -c "$backup"
	before=$(cksum jobs.tar)
	# The queue drops a part of the journal after tar has read the checkpoints.
	tar() {
		[ "${*: -2}" = 'journal queue' ] || { command tar "$@"; return; }
		command tar "${@:1:$#-2}"
		for _ in 1 2; do
			seq 15000 | qpush -F 1 jobs
			qpop -a -b 1000 jobs true
			qctl compact -q jobs
		done
		command tar -rf jobs.new -C jobs journal queue
	}
	run -1 bash -c "$(declare -f tar); $backup"
	assert_eq "$(cksum jobs.tar)" "$before"
}

@test "recipes: a remote job arrives whole, and its crash is a try" {
	local job=$'ann\'s "file" #7 & $5 \\ *\n'
	# As the real one: a shell reads the joined words, and a signal gives 255.
	ssh() { perl -e 'system "bash", "-c", "@ARGV"; exit($? & 127 ? 255 : $? >> 8)' "${@:2}"; }
	export -f ssh
	printf '%s\n' '#!/bin/sh' 'printf "[%s]" "$@" >got' 'kill -9 $$' >process
	chmod +x process
	PATH=$PWD:$PATH run -137 bash -c "$(recipe '^... file: remote')" remote "$job"
	assert_eq "$(cat got)" "[$job]"
}

# bats test_tags=timed
@test "recipes: a move leaves no message that waits for its time" {
	qpush jobs one
	run -123 qpop -B 2s jobs false
	qpush -D 1s jobs two
	run -0 qctl move jobs far
	assert_eq "$(qdepth jobs) $(qdepth far)" '0 2'
}

@test "recipes: status 69 uses up tries, but not with -r 0" {
	local outage='[ "$Q_ATTEMPT" -gt 5 ] || exit 69'
	qpush limited job
	run -123 qpop -f -n 5 -B 1ms limited sh -c "$outage"
	assert_eq "$(qdepth -S dead limited)" 1
	qpush endless job
	run qpop -f -n 6 -B 1ms -r 0 endless sh -c "$outage"
	assert_eq "$(qdepth endless) $(qdepth -S dead endless)" '0 0'
}

@test "recipes: a webhook outlasts an outage, but a refusal is final" {
	local consume url
	recipe '^... file: post' >post
	consume=$(recipe '^qpop .* hooks ')
	cat >receiver.py <<-'END'
	import http.server

	class Handler(http.server.BaseHTTPRequestHandler):
	    outage = [503, 429, 500, 408, 502, 503]

	    def do_POST(self) -> None:
	        body = self.rfile.read(int(self.headers["Content-Length"]))
	        if self.outage:
	            self.send_response(self.outage.pop())
	        else:
	            print(body.decode(), flush=True)
	            self.send_response(400 if b"bad" in body else 204)
	        self.end_headers()

	server = http.server.HTTPServer(("127.0.0.1", 0), Handler)
	print(f"http://127.0.0.1:{server.server_port}/", flush=True)
	server.serve_forever()
	END
	spawn sh -c 'exec python3 receiver.py >received'
	wait_until 30 test -s received
	url=$(head -n 1 received)
	qctl create hooks backoff=1ms
	qpush -k ann hooks '{"good":1}' '{"bad":2}'
	qctl close hooks
	url=$url no_proxy=127.0.0.1 PATH=$PEERS:$PATH run -123 sh -c "$consume"
	assert_eq "$(sed 1d received)" $'{"good":1}\n{"bad":2}'
	assert_eq "$(qctl dead peek hooks)" '{"bad":2}'
	# Without a connection, curl prints the code 000.
	PATH=$PEERS:$PATH run -1 sh post "file://$PWD/no/such" </dev/null
}

@test "recipes: a webhook waits within bounds, whatever the server asks" {
	local url
	# This function shows the wait, which is gone a second later.
	echo 'qctl() { echo "$2"; }' >post
	recipe '^... file: post' >>post
	cat >receiver.py <<-'END'
	import http.server

	class Handler(http.server.BaseHTTPRequestHandler):
	    def do_POST(self) -> None:
	        body = self.rfile.read(int(self.headers["Content-Length"]))
	        self.send_response(429)
	        self.send_header("Retry-After", body.decode().strip())
	        self.end_headers()

	server = http.server.HTTPServer(("127.0.0.1", 0), Handler)
	print(f"http://127.0.0.1:{server.server_port}/", flush=True)
	server.serve_forever()
	END
	spawn sh -c 'exec python3 receiver.py >url'
	wait_until 30 test -s url
	url=$(<url)
	ask() { no_proxy=127.0.0.1 PATH=$PEERS:$PATH sh post "$url" <<<"$1"; }
	assert_eq "$(ask 0) $(ask 90) $(ask 3601)" '1 90 3600'
	assert_eq "$(ask 99999999999999999999999)" 3600
	assert_eq "$(ask 'Thu, 01 Jan 2015 00:00:00 GMT')" 1
	assert_eq "$(ask "$(date -R -d '2 days')")" 3600
	run -1 ask nonsense
}

@test "recipes: a curl that lacks an option makes no dead letter" {
	recipe '^... file: post' | sed 's/--json/--no-such-option/' >post
	qpush hooks '{}'
	PATH=$PEERS:$PATH run -123 qpop -r 1 hooks sh post "file://$PWD/none"
	assert_eq "$(qctl ls hooks | cut -f 2,4)" $'delayed\t0'
}

# The first run has read the source before the burst, and writes its target after.
@test "recipes: a watch folder builds the last save, in few runs" {
	inotifywait --help | grep close_write
	mkdir src
	cat >Makefile <<-'END'
	out: src/text; cp src/text seen; echo >>runs; flock gate cp seen out
	END
	exec 8>gate
	flock 8
	TMPDIR=$PWD spawn setsid sh -c "$(recipe '^inotifywait ')" 8>&-
	save_until_seen() { echo 0 >src/text && [ -e runs ]; }
	wait_until 30 save_until_seen
	for save in {1..200}; do echo "$save" >src/text; done
	flock -u 8
	wait_until 30 grep -sx 200 out
	kill -- "-$spawned"
	(($(wc -l <runs) < 20))
	wait_until 30 no_leftovers
}

@test "recipes: the jobs of two nights do not overlap" {
	line=$(recipe '^30 3 ' | sed 's/^30 3 [* ]*//')
	eval "${line/\%F/monday}"
	eval "${line/\%F/tuesday}"
	assert_eq "$(qdepth jobs)" 2
	run -0 qpop jobs sh -c 'qpop jobs; echo $?'
	assert_eq "$output" 1
}

# --- the judge itself ------------------------------------------------------------

page() {
	printf '%s\n' '.Sh EXAMPLES' "$@" >page.1
}

@test "examples: what differs is told, with its line" {
	page '.Bd -literal' '$ echo one' two '$ true' '.Ed'
	run -1 "$REPO/tests/support/examples.pl" page.1
	assert_eq "$output" 'page.1:3: $ echo one
    told: two
    came: one'
	page '.Bd -literal' '$ echo one >&2' one '$ exit' '$ true' '.Ed'
	run -1 "$REPO/tests/support/examples.pl" page.1
	assert_eq "$output" 'page.1:6: not reached: $ true'
	page '.Bd -literal' 'true' '.Ed'
	run ! "$REPO/tests/support/examples.pl" page.1
	assert_match "$stderr" 'page.1:3: neither a session nor marked'
}

@test "examples: a failure shows its log, and waiting for a leader is none" {
	page '.Bd -literal' '$ echo "raftctl: no leader; trying again"' \
	    '$ { echo why >&2; } 2>a.log' 'more' '.Ed'
	run -1 "$REPO/tests/support/examples.pl" page.1
	assert_eq "$output" 'page.1:4: $ { echo why >&2; } 2>a.log
    told: more
    a.log: why'
}

@test "examples: files, waiting, what varies, what is not run" {
	page '.\" file: say' '.Bd -literal' '#!/bin/sh' "printf '1\\en%s\\en3\\en' \$1" \
	    '.Ed' '.\" not run: it says why' '.Bd -literal' 'false' '.Ed' \
	    '.\" varies: [0-9]+ ms' '.Bd -literal' '$ { sleep .1; echo 7 ms >f; } &' \
	    '.\" until: test -s f' '$ cat f' '9 ms' '$ cat f \e' '  say' '9 ms' \
	    '#!/bin/sh' '...' '$ sh say 2' '1' '...' '3' '.Ed'
	run -0 "$REPO/tests/support/examples.pl" page.1
	assert_eq "$output$stderr" ''
}

@test "examples: a page that hangs is ended" {
	page '.Bd -literal' '$ cat </dev/zero >/dev/null' '.Ed'
	EXAMPLES_LIMIT=1 run -1 "$REPO/tests/support/examples.pl" page.1
	assert_match "$output" 'not done after 1 s'
}

@test "examples: a hang is reported before the differences that follow from it" {
	page '.Bd -literal' '$ cat </dev/zero >/dev/null' 'done' '$ true |' '  cat' '.Ed'
	EXAMPLES_LIMIT=1 run -1 "$REPO/tests/support/examples.pl" page.1
	assert_eq "${lines[0]}" 'page.1: not done after 1 s'
	timing_note=cause note_differences "$output"
	assert_file cause 'a wait ran out'
}

@test "examples: ports of the page are others, and look the same" {
	page '.\" ports: 23' '.Bd -literal' '$ i=79; echo 127.0.0.1:2379 :23$i >f' \
	    '$ cat f' '127.0.0.1:2379 :2379' '.Ed'
	run -0 "$REPO/tests/support/examples.pl" page.1
	page '.\" ports: 23' '.Bd -literal' '$ test 2379 -lt 10000 || echo other' \
	    'other' '.Ed'
	run -0 "$REPO/tests/support/examples.pl" page.1
}
