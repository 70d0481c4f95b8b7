#!/bin/bash
# check.sh BIN_DIR: do the programs in BIN_DIR still keep what commit
# f2cfd2c (0.4.0) added to 1f7ee99?  Run the checks of the earlier releases too.
#
# It uses what is new in that manual, and opens files/stored.tar.xz, made
# by files/make.sh.  More members, more columns at the end and other
# words on the standard error do not count.  Hosts are skipped where namespaces are
# forbidden, and the queue on a server without nats-server in PATH or in
# BIN_DIR/../peers/bin; a line says so.  That server listens on a free port of the
# loopback, or on $CHECK_PORT.
# Prints a line for each failure and the number of checks; exits 0 when all hold.

export LC_ALL=C.UTF-8 TZ=UTC
unset "${!RAFT_@}" "${!NATS_@}" "${!PARTSIM_@}" "${!DSQUEUE_@}" NOTIFY_SOCKET DSUTILS_FAULT
bin=$([ $# = 1 ] && cd "$1" && pwd) || { echo "usage: check.sh BIN_DIR" >&2; exit 64; }
files=$(cd "$(dirname "$0")" && pwd)
for tool in jq perl xz "$bin"/{qpush,qpop,qdepth,qctl,partsim,raftnode,raftctl,cap-demo,lincheck}; do
	command -v "$tool" >/dev/null || { echo "check.sh needs $tool" >&2; exit 69; }
done
top=$(mktemp -d "${TMPDIR:-/tmp}/released.XXXXXX") && cd "$top" || exit 73
top=$PWD
stored=$top/stored
PATH=$bin:$PATH:$bin/../peers/bin
trap 'kill $(jobs -p) 2>/dev/null; wait; cd /; rm -rf "$top"' EXIT
trap 'exit 130' INT TERM HUP

# --- how to check; $S begins the names of a section's files ---

run() {
	cmd=$*
	timeout -k 1 "${limit-90}" "$@" >"$S.out" 2>"$S.err"
	status=$?
	out=$(<"$S.out")
}
tell() { # EXPECTED: record whether the test before it held
	[ $? = 0 ] && echo ok && return
	printf '%s: %.160s: expected %.300s, seen %s %.300s %.150s' \
	    "${S##*/}" "$cmd" "$1" "$status" "$out" "$(<"$S.err")" | tr '\n' '~'
	echo
	return 1
} >>"$S.log"
# Each takes STATUS (a pattern), what is to be printed, and the command.
is() { run "${@:3}"; [[ $status == $1 && $out == "$2" ]]; tell "$1 \"$2\""; }
like() { run "${@:3}"; [[ $status == $1 && $out =~ ^($2)$ ]]; tell "$1 /$2/"; }
json() { run "${@:3}"; [[ $status == $1 ]] && jq -es "$2" "$S.out" >/dev/null; tell "$1 $2"; }
does() { like "$1" '.*' "${@:2}"; }
# The status of a pipeline is the last one that is not 0.
pipeline() { is "$1" "$2" bash -o pipefail -c "$3"; }
soon() { # COMMAND: it succeeds within a minute
	local end=$((SECONDS + 60))
	until run "$@"; ((status == 0 || SECONDS > end)); do sleep 0.05; done
	((status == 0))
	tell 0
}
ends() { # STATUS PID
	cmd="the background job before line ${BASH_LINENO[0]}" out=''
	timeout 90 tail -s 0.05 -f --pid="$2" /dev/null || kill -9 "$2"
	wait "$2"
	status=$?
	[[ $status == $1 ]]
	tell "$1"
}
skip() { echo "skipped ${S##*/}: $1" >>"$top/skipped"; }
namespaces() { unshare -rnmpf --mount-proc true || { skip 'namespaces are forbidden'; false; }; }
prints() { soon sh -c '[ "$("$@")" = "$0" ]' "$@"; } # TEXT COMMAND: within a minute

# --- qpop ---

keep_order() {
	# Each job ends only after the next one.  -k implies -a.
	seq 3 | qpush q
	is 0 "$(printf 'a%s\nb%s\n' 1 1 2 2 3 3)" qpop -k -P 3 -x q sh -c '
	    echo a$0; until [ $0 = 3 -o -e $(($0 + 1)) ]; do sleep 0.05; done; echo b$0; : >$0' || return

	# A retry keeps its place and counts once for -n.  Only the standard output is held back.
	seq 4 | qpush q
	is 123 '1.2;3.1;' qpop --keep-order -n 3 -P 2 -B 50ms -x q sh -c 'printf "$0.$Q_ATTEMPT;"; echo said$0 >&2
	    case $0.$Q_ATTEMPT in 1.1) exit 1 ;; 2.*) exit 65 ;; esac'
	cp "$S.err" said
	does 0 grep -x said2 said
	is 0 1 qdepth -S dead q
	is 0 4 qpop -k q
	is 1 '' qpop -k q cat

	# Binary output stays whole.  After a failed batch each message runs alone.
	pipeline 0 "$(seq 9000 | cksum)" 'seq 9000 | qpush | qpop -k -P 3 -b 2500 - gzip | zcat | cksum'
	seq 3 | qpush batch
	is 0 $'1\n2\n3' qpop -k -b 3 -B 0 batch sh -c 'cat; echo 1 0 >&3; [ $Q_COUNT = 1 ]'

	# A kill costs no try.
	qpush killed m
	does 137 sh -c 'qpop -k -r 1 killed sh -c "kill -9 \$PPID"; exit'
	is 0 1 qpop -k -n 1 -W 60 -r 1 killed sh -c 'echo $Q_ATTEMPT'

	# qctl cancels a job of -k, and the later ones are printed.
	qpush cancelled 600 0
	qpop -k -x cancelled sh -c ': >began; sleep $0; echo slept $0' >printed &
	soon test -e began
	does 0 qctl cancel cancelled 0
	ends '@(0|123)' $!
	is 0 'slept 0' cat printed
}

placeholders() {
	gives() { # OUTPUT MESSAGE WORD ...
		qpush q "$2"
		is 0 "$1" qpop -e q printf '%s|' "${@:3}"
	}
	gives 'music/o ne.wav|music/o ne|o ne.wav|music|<o ne>|1|1|' 'music/o ne.wav' {} {.} {/} {//} '<{/.}>' '{#}' {%} ||
	    return
	gives 'b,c|c|2|' 'a b,c' {2} '{2:,}' '{#}'
	gives '42|Ann {}|true|[1]|' '{"user":{"id":42},"first name":"Ann {}","b":true,"l":[1]}' \
	    {.user.id} '{."first name"}' {.b} {.l}
	gives '{{.Id}}|[0-9]{2}|m|' m {{.Id}} '[0-9]\{2}'
	gives '\m|' m '\\{}'

	# A missing field makes a dead letter, and a placeholder in a script is refused.
	qpush json '{}' '{"id":null}'
	is 123 '' qpop -a --expand json echo {.id}
	is 0 2 qdepth -S dead json
	qpush files a.gz b.gz
	is 64 '' qpop -e files sh -c 'echo {}'
	is 64 '' qpop -e -b 2 files sh -c 'echo "$1" "$2"' sh {} {.}
	is 0 '1 a.gz b.gz a b end' qpop -a -e -b 2 files echo '{#}' {} {.} end
}

arguments() {
	qpush q 'a b' c d
	is 0 $'2: a b|c|\n1: d|' qpop -a -x -b 2 q sh -c 'printf "$Q_COUNT: "; printf "%s|" "$@"; echo' sh || return
	qpush q a b
	is 0 '< a b >' qpop -a -x -b 9 q echo '<' {} '>'

	# A batch that fails is retried one by one; with -r 1 all of it is dead.
	qpush q good bad
	qctl close q
	is 123 good qpop -f -x -b 2 -r 2 -B 0 q sh -c '[ "$*" = good ] && echo $1' sh
	is 0 1 qdepth -S dead q
	qpush once good bad
	is 123 '' qpop -a -x -b 2 -r 1 once false
	is 0 2 qdepth -S dead once

	qpush statuses 0 1 3 4
	is 0 '' qpop -n 3 --ok 1,3 -x statuses sh -c 'exit $0'
	is 123 '' qpop --ok 1,3 -x statuses sh -c 'exit $0'
	is 0 1 qdepth statuses

	qpush direct m
	is 0 '' qpop --results r --direct direct sh -c 'test -f /dev/stdout && test -f /dev/stderr && echo files'
	is 0 $'files\n0\nm' cat r/0/{stdout,status,message}
}

into() {
	pipeline 0 '' 'seq 2 | qpush --resume job | qpop -P 8 -x --into out job echo' || return
	pipeline 0 '' 'seq 3 | qpush --resume job | qpop -P 8 -x --into out job echo'
	is 0 $'1\n2\n3' cat out
	is 0 600 stat -c %a out
	like 0 'qpop-into [0-9]+.queue [0-9a-f]{32}.group main.closed 1.length 6.*crc [0-9a-f]{8}' cat out.qpop

	# Without a command, messages are appended.
	echo title >plain
	qpush messages a b
	is 0 '' qpop --into plain messages
	is 0 $'title\na\nb' cat plain

	# There is one writer at a time, and another continues after a kill.
	seq 3 | qpush killed
	qpop -x --into once killed sh -c 'echo $0; [ $0 != 2 ] || { : >began; exec sleep 600; }' &
	soon test -e began
	is 75 '' qpop -x --into once killed echo
	kill -9 $!
	ends 137 $!
	qctl close killed
	is 0 '' qpop -f -x --into once killed echo
	is 0 $'1\n2\n3' cat once

	# A foreign record, a changed file and a damaged record are refused.
	qpush job 4
	is 73 '' qpop --into plain job
	cp -p out out.good
	echo foreign >>out
	is 73 '' qpop --into out job
	cp -p out.good out
	sed -i 's/^length 6/length 4/' out.qpop
	is 65 '' qpop --into out job
	rm out.qpop
	is 0 '' qpop --into out job
	is 0 $'1\n2\n3\n4' cat out
}

kept() {
	export TMPDIR=$PWD
	for input in whole:0 partial:74; do
		pipeline '@(0|141)' 1 'seq 3 | qpush | qpop -n 1'
		# The backoff is cut at random, so 3 fails only once 2 is due again.
		is "${input#*:}" $'2\n3' qpop --kept="${input%:*}" -x -B 50ms qpipe.* sh -c '
		    [ $0.$Q_ATTEMPT != 3.1 ] || sleep 0.1; [ $Q_ATTEMPT = 2 ] && echo $0' || return
		rm -rf qpipe.*
	done
}

# --- qpush and qdepth ---

chains() {
	export TMPDIR=$PWD
	# chain STATUSES 'QPOP' 'QPUSH' TARGET: qpop begins when qpush has stored a first line
	chain() {
		is 0 "$1" bash -c '{ echo "{\"id\":0}"; until [ "$(qdepth $0)" = 1 ]; do sleep 0.05; done 2>/dev/null
		    exec '"$2"'; } | '"$3"' $0; echo ${PIPESTATUS[@]}' "$4"
	}
	survivors() { is 0 "$1" sh -c 'for q; do qctl dump $q; done | jq -s "map(.payload) | unique | length"' sh "${@:2}"; }

	seq 3000 | qpush all
	chain '0 0' 'qpop -a all' qpush all-out
	is 0 $'0\tall\n3001\tall-out' qdepth all all-out

	# What qpush refuses stays in the first queue, and has used no try.
	seq 20 | sed '6!s/.*/{"id":&}/' | qpush bad
	chain '74 65' 'qpop -a -r 1 -x bad echo' 'qpush -F .id' bad-out || return
	survivors 21 bad bad-out
	json 0 'all(.attempt == 1) and any(.payload == "6")' qpop -a -J bad

	# Messages wait in the first queue while the second is full.
	seq 20 | qpush waiting
	qctl create full max-messages=5
	chain '74 75' 'qpop -a waiting' 'qpush -W 0' full
	survivors 21 waiting full
	qpop -a waiting | qpush full &
	prints 1 sh -c 'qdepth -J full | jq .producers_waiting'
	soon sh -c '[ $(qdepth waiting) -ge 16 ]'
	does 0 qctl set full max-messages=99
	ends 0 $!
	prints 0 qdepth waiting
	survivors 21 full

	# The output of a failed try is stored too, but not with -k.
	job='sh -c "echo try \$Q_ATTEMPT; [ \$Q_ATTEMPT = 2 ]"'
	qpush tries m
	chain '123 0' "qpop -r 1 tries $job" qpush every
	is 0 $'{"id":0}\ntry 1' qpop -a every
	qpush tries m
	chain '0 0' "qpop -k -B 0 tries $job" qpush successful
	is 0 $'{"id":0}\ntry 2' qpop -a successful

	# A released qpop looks for qpush at this address, and gets one byte.
	mkfifo pipe
	qpush listening <pipe &
	exec 4>pipe
	soon perl -MSocket -e 'socket S, AF_UNIX, SOCK_SEQPACKET, 0;
	    connect S, pack "S a108", AF_UNIX, "\0dsqueue-chain-1/$ARGV[0]" or exit 1;
	    exit(sysread(S, $_, 9) != 1)' "$(stat -c %d/%i pipe)"
}

resume() {
	# Equal lines are counted, the order may change, and dead letters are requeued.
	is 0 '' qpush --resume q <<<$'a\nbad\na\nb' || return
	is 123 $'a\na' qpop -n 3 -x q sh -c '[ $0 != bad ] || exit 65; echo $0'
	is 0 '' qpush --resume q <<<$'c\nb\na\na\na\nbad'
	pipeline 0 $'a\nb\nbad\nc' 'qpop -a q | sort'
	is 0 '' qpush --resume q a b c
	is 0 0 qdepth q

	# The ids are those of dsqueue(5).
	qpush --resume -k key ids m m
	hash=$(printf '%skkey\0m' "$(sed -n 's/^id //p' ids/queue)" | sha256sum | cut -c -32)
	is 0 "$hash-1;$hash-2;" qpop -a -o '%i;' ids

	# What was purged is stored again.
	qpush --resume purged m
	qctl purge purged
	qpush --resume purged m
	is 0 m qpop -a purged

	pipeline 65 '' 'printf "whole\nhal" | qpush --resume cut'
	is 0 whole qpop -a cut
	qpush used m
	is 78 '' qpush --resume used m
	does 0 qctl set ids dedup-count=2
	is 65 '' qpush --resume ids another
}

figures() {
	qpush -D 1h q later
	json 0 '.[0] | .paused == false and (., .groups[0] | has("oldest_ready_seconds") and .oldest_ready_seconds == null)' \
	    qdepth -J q || return
	metrics() { pipeline 0 "$1" 'qdepth -o prom q | grep -E "^queue_(paused|oldest_ready_age_seconds)" | sort | '"$2"; }
	metrics $'queue_oldest_ready_age_seconds{queue="q",group="main"} 0\nqueue_paused{queue="q"} 0' cat

	qpush -J q <<<'{"ts":"2001-01-01T00:00:00Z","payload":"old"}'
	json 0 '.[0] | [., .groups[0] | .oldest_ready_seconds | numbers] | length == 2 and min > 1e8' qdepth -J q
	metrics 1 "awk '/ready/ { print (\$2 > 1e8) }'"
	qctl set q paused=yes
	json 0 '.[0].paused == true' qdepth -J q
	metrics 'queue_paused{queue="q"} 1' 'grep paused'
}

stored_queues() {
	cd "$stored" || return
	is 73 '' qpop -x --into into/finished.out into/finished echo
	is 0 '' qpop -g report -x --into into/finished.out into/finished echo
	is 0 "title"$'\n'"$(seq 5)" cat into/finished.out

	# The recorded jobs appear once, and the half output is set aside.
	is 0 '' qpop -x --into into/cut.out into/cut sh -c 'echo $0 again'
	is 0 $'1\n2\n3\n4 again\n5 again\n6 again' cat into/cut.out
	is 0 half cat into/cut.out.qpop-cut
	is 0 0 qdepth into/cut

	is 0 '' qpush --resume resume/plain <<<$'a\nbad\na\nb\nc\na'
	is 0 '' qpop -x --into resume/plain.out resume/plain echo
	is 0 $'a\na\na\nb\nbad\nc' sort resume/plain.out
	resumed() { # QUEUE 'KEY/MESSAGE;...' INPUT OPTION ...
		is 0 '' qpush --resume "${@:4}" "resume/$1" <<<"$3"
		is 0 "$2" qpop -a -o '%k/%s;' "resume/$1"
	}
	resumed keyed 'l/a;m/a;' $'m:a\nl:a\nk:a' -K :
	resumed fields 'l/l a;m/m a;' $'k a\nl a\nm a' -F 1
	resumed ids '/2 b;/3 c;' $'1 changed\n2 b\n3 c' -I 1

	# The claim of the killed qpop has used no try.
	is 0 0 qdepth -g done claims
	json 0 'map(.payload | tonumber) == [range(8001; 10001)] and all(.attempt == 1)' qpop -a -J -g killed claims

	# The compacted queue has its dead letters, and the ids of its finished messages.
	is 0 '' qpush -I 1 compacted "$(printf %0200d 1)" "$(printf %0200d 599)"
	is 0 last qpop -a compacted
	does 0 qctl dead requeue -a compacted
	is 0 "$(seq -f %0200g 100 100 600)" qpop -a compacted

	is 0 '' qpop --results results direct sh
	is 0 $'out\nerr\n0\nlater' cat results/0/{stdout,stderr,status} results/1/stdout
	for queue in into/{finished,cut} resume/{plain,keyed,fields,ids} claims compacted direct; do
		is 0 '' qctl verify -q $queue
	done
}

server() {
	command -v nats-server || { skip 'no nats-server'; return; }
	nats-server -js -sd "$stored/nats" -a 127.0.0.1 -p "${CHECK_PORT:--1}" -l log &
	soon grep 'Server is ready' log || return
	url=nats://$(sed -n 's/.*client connections on //p' log)

	# The word "held" has expired, and the try beside it counts.
	for expected in 'first 2' 'next 1'; do
		is 0 "$expected" qpop -W 60 -x --strict-hold "$url/jobs" sh -c 'echo $0 $Q_ATTEMPT'
	done

	# -k, -e and a chain work on a server too.
	qctl create "$url/files" partitions=1
	qpush -k k "$url/files" a.gz b.gz
	qctl close "$url/files"
	pipeline 0 '' "qpop -f -k -P 2 -e $url/files echo {.} | qpush names"
	is 0 $'a\nb' qpop -a names
	json 0 '.[0] | .paused == false and has("oldest_ready_seconds")' qdepth -J "$url/files"
}

# --- partsim ---

proxy_servers() {
	export PARTSIM_NET=net
	partsim up -q -n 2 -l log &
	net=$!
	soon partsim status
	serve=(sh -c 'echo $$ >$WORD.pid; echo $WORD; exec sleep 600')
	gone() { soon sh -c '! grep -s ") [^Z]" /proc/$0/stat' "$1"; }

	# A server runs again with its environment, and its output is appended.
	WORD=one does 0 partsim start n1 "${serve[@]}" || return
	WORD=two does 0 partsim start -o output n2 "${serve[@]}"
	prints $'one\ntwo' cat n1.log output
	first=$(<one.pid)
	like 0 'ok .*servers=1.*' partsim restart n1
	gone "$first"
	prints $'one\none' cat n1.log
	like 0 '.*node n1 [^'$'\n'']*processes=1 servers=1.*' partsim status
	does 0 partsim kill n2
	gone "$(<two.pid)"
	does 0 partsim restart n2
	prints $'two\ntwo' cat output

	# chaos restarts what it has killed, and the servers end with the net.
	does 0 partsim chaos 10m faults kill min 100ms max 200ms
	soon sh -c '[ $(cat n1.log output | wc -l) -gt 4 ]'
	does 0 partsim chaos stop
	does 0 partsim start n1 sh -c 'exit 3'
	soon sh -c 'partsim log | grep -E "^# at [0-9.]+ exit n1 # status=3"'
	does 78 partsim powercut n1
	does 0 partsim quit
	ends 0 $net
	gone "$(<one.pid)"
	gone "$(<two.pid)"

	# The stored log replays its cuts, and none of its servers or kills.
	partsim -C old up -q -f "$stored/runs/net.log" -l replayed &
	soon grep '^at .* isolate n1' replayed
	does 1 grep -Ew 'start|kill' replayed
	does 0 partsim -C old quit
	ends 0 $!
}

power_cuts() {
	namespaces || return
	export PARTSIM_NET=net
	partsim up -q --hosts -n 2 -l log &
	net=$!
	soon partsim status
	does 0 partsim disk n1 data || return
	does 0 partsim disk n2 empty

	# This server answers before it syncs.  On a busy machine a cut may find it asleep.
	does 0 partsim start n1 perl -MIO::Handle -e 'open DATA, ">", "data/file"; open ANSWERS, ">", "answers";
	    while (1) { syswrite DATA, "x"; syswrite ANSWERS, "x"; DATA->sync; select undef, undef, undef, 0.02 }'
	for _ in {1..30}; do
		soon test -s answers
		does 0 partsim powercut n1
		cmp -s answers data/file || break
		rm answers
		does 0 partsim restart n1
	done
	does 0 test "$(wc -c <answers)" -gt "$(wc -c <data/file)"

	like 0 '.*n1 [^'$'\n'']*syncs=[1-9].*' partsim status
	does 0 partsim powercut n2
	does 0 partsim quit
	ends 0 $net
	does 0 grep -E '^# at [0-9.]+ unused n2' log
}

# --- lincheck; the store is in make.sh ---

limit_of_runs=600
attack() { # STATUS FILTER NODES FAULTS OPTION ...
	limit=$limit_of_runs json "$1" ".[0] | $2" lincheck run set -J -n "$3" --nemesis "$4" -r 20 -T 60 -o h "${@:5}" \
	    "$stored/store" client '{node}'
}
# A lost item is known only when --settle is over.  On a busy machine a short time may
# rightly give "unknown" (2); only then does the run get more.
attack_loses() { # FILTER NODES FAULTS
	for settle in 4s 15s 60s; do
		limit=$limit_of_runs run lincheck run set -J -n "$2" --nemesis "$3" -P 2 -r 20 -T 60 --settle $settle \
		    -o h --report page "$stored/store" client '{node}'
		[ $status = 2 ] || break
	done
	[ $status = 1 ] && jq -es '.[0] | .verdict == "not-eventual" and .items.lost > 0 and '"$1" "$S.out" >/dev/null
	tell "1 $1"
}
rows='[.run.nemesis[] | "\(.fault) \(.victims | join(","))"]'
# A round of faults may be repeated; only the first of equal rows counts.
firsts="($rows"' | reduce .[] as $row ([]; . + ([$row] - .)))'
net() { # OPTION ...
	export PARTSIM_NET=net
	partsim up -q -s 42 "$@" &
	soon partsim status
}

# A proxy net reads all of /proc for each status, and lincheck waits only 10 seconds for
# that.  Where it is allowed, a section therefore gets a /proc of its own.
apart() { # SECTION ...
	local own_proc=(unshare -rpf --mount-proc --kill-child)
	"${own_proc[@]}" true || { "$@"; return; }
	"${own_proc[@]}" bash -c "$(declare -p S stored firsts limit_of_runs; declare -f); $*; exit 0" ||
	    echo "$*: did not come to its end" >>"$S.log"
}

nemesis() { # FAULT: a correct store passes
	declare -A expected=(
	    [isolate]='== ["isolate n1", "isolate n2", "isolate n3"]'
	    [pause]='== ["pause n1", "pause n2", "pause n3"]'
	    [kill]='| .[:3] + [.[3:][] | split(",") | length] == ["kill n1", "kill n2", "kill n3", 2, 3]'
	    [stale]='| map(select(startswith("stale"))) | length >= 3')
	net -n 3
	for node in n1 n2 n3; do
		does 0 partsim start $node "$stored/store" never-syncs $node items n1 n2 n3 || return
	done
	attack 0 '.verdict == "eventual" and ('"$firsts ${expected[$1]}"') and (.run |
	    .seed == 7 and .partsim_seed == 42 and (.command | strings) and (.warnings | arrays) and
	    all(.nemesis[]; (.time | strings) and ([.at, .victim_writes, .other_writes, .lasted, .recovery | numbers] |
	    length == 5)))' n1,n2,n3 "$1" -P 3 -s 7
	does 0 partsim assert open n1 n2
	does 0 grep -E 'at [0-9.]+ (isolate|pause|kill) n3' h.faults
	json 0 '.[0].verdict == "eventual"' lincheck -J -c eventual h
}

nemesis_fails() {
	net -n 1
	does 0 partsim start n1 "$stored/store" forgets n1 items || return
	attack_loses "$firsts"' == ["kill n1"] and (.run.violation_time | strings)' n1 kill
	does 0 grep not-eventual page
}

nemesis_proves_nothing() {
	unknown='.verdict == "unknown"'
	net -n 3

	# The store is never ready.
	attack 2 "$unknown" n1 pause --fault-limit 1s --settle 1s

	# A fault cannot be injected, or a cut meets no traffic.
	does 0 partsim start n1 "$stored/store" never-syncs n1 items || return
	does 0 partsim start n2 "$stored/store" never-syncs n2 items
	attack 2 "$unknown" n1 powercut -P 1
	attack 2 "$unknown and $firsts"' == ["isolate n1", "isolate n2"]' n1,n2 isolate -P 2

	# The store does not recover.
	does 0 partsim start n3 sh -c 'mkdir once && exec "$0" never-syncs n3 items' "$stored/store"
	soon test -S n3.socket
	limit=$limit_of_runs run lincheck run set -J -n n3 --nemesis kill -P 1 -r 20 --fault-limit 5s --settle 1s \
	    "$stored/store" client n3
	[ $status = 2 ] && jq -es 'all(.[0].run.nemesis[]?; .recovery == null)' "$S.out" >/dev/null
	tell '2, and no recovery'
	does 64 lincheck run set -n n1 --nemesis typo true
}

nemesis_power() { # syncs | never-syncs
	namespaces || return
	net --hosts -n 1
	does 0 partsim disk n1 disk
	does 0 partsim start n1 "$stored/store" "$1" n1 disk/items
	thrice="$rows"'[:3] == ["powercut n1", "powercut n1", "powercut n1"]'
	case $1 in
	syncs) attack 0 '.verdict == "eventual" and '"$thrice" n1 powercut -P 2 ;;
	*) attack_loses "$thrice" n1 powercut ;;
	esac
}

histories() {
	for run in all:0 lost:1; do
		history=$stored/runs/${run%:*}.tsv
		said=$(jq -c '{verdict, items: (.items | {acknowledged, lost, repeated, invented})}' "${history%tsv}json")
		json "${run#*:}" ".[0] | contains($said)" lincheck -J -c eventual --faults "$history.faults" "$history"
		does "${run#*:}" lincheck -c eventual --report page "$history"
		like 0 '.*<html.*eventual.*<svg.*' cat page
	done
	json 1 'any(.[0].faults[]; .text == "powercut n1")' lincheck -J -c eventual --faults "$history.faults" "$history"

	printf '%s\t%s\t%s\ttxn\t-\t%s\t%s\tok\n' 1 2 a 'append x 1' - 3 4 a 'append x 2' - 5 6 b 'r x' 1 >appends
	json 0 '.[0].missing_appends == 1' lincheck -J -c serializable appends
}

# --- cap-demo ---

cap_history() {
	# A busy machine may leave cap-demo without a verdict, but not without a history.
	does '[012]' cap-demo -J -s 1 -r 100 -W 2s --history -
	cp "$S.out" history
	cp "$S.err" result
	is 0 linearizable lincheck history || return
	does 0 grep '^{.*"verdict"' result
	does '[02]' cap-demo pacelc -l -r 100 -W 200ms --delays 0,2ms --history -
	cp "$S.out" history
	is 0 linearizable lincheck history
	does 1 test -e ./- -o -e ./-.operations
	does '[012]' cap-demo -q -s 1 -r 100 -W 1s --history ./-
	does 0 test -s ./- -a -s ./-.eventual -a -s ./-.operations
}

# --- clusters ---

one_command() {
	mkdir spool
	export TMPDIR=$PWD/spool
	is 7 $'n1\nv' raftctl run -q -n 1 -e 1s sh -c '[ "$RAFT_DIR" = "$PARTSIM_NET" -a -s "$RAFT_DIR/nodes.log" ] || exit
	    sleep 600 & echo $! >left
	    raftctl -W 60 leader; raftctl -W 60 put k v; raftctl -W 60 get k; exit 7' || return
	is 0 '' ls spool
	does '[12]' grep -s ') [^Z]' "/proc/$(<left)/stat"
	SHELL=/bin/sh is 0 typed raftctl run -q -n 1 -e 1s <<<'echo typed'
	does 127 raftctl run -n 1 -e 1s ./none
	does 126 raftctl run -n 1 -e 1s "$PWD/left"
	does 64 raftctl run -n 33 true
	does 64 raftctl run -e 1ms true
	does 69 raftctl run -e 1m -W 100ms true
	does 73 raftctl run -C "$PWD" true

	raftctl -C single init -n 1
	raftnode -C single -i 1 --times >printed 2>logged &
	soon grep -E '^[0-9]{2}:[0-9]{2}:[0-9]{2}.* ready' logged
	is 0 '' cat printed
}

stored_cluster() {
	cp -a "$stored/cluster" .
	does 64 raftctl run -C cluster -n 5 true
	raftctl run -q -e 2s -C cluster sh -c ': >began; until [ -e end ]; do sleep 0.2; done' &
	cluster=$!
	until [ -e began ]; do
		kill -0 $cluster || { ends 0 $cluster; return; }
		sleep 0.05
	done
	export RAFT_DIR=cluster PARTSIM_NET=cluster
	does 75 raftctl run -C cluster true
	is 0 $'after\nbefore' raftctl -W 60 list
	is 0 record raftctl -W 60 tail
	prints snapshot raftctl -i 3 -c stale get after

	# The command of watch --prefix runs now, and after a change below the prefix.
	raftctl -W 60 watch --prefix -n 2 app/ sh -c 'echo "$RAFT_REV:$(cat):$(raftctl -W 60 list app/)"' >watched &
	watch=$!
	soon test -s watched
	does 0 raftctl -W 60 put other v
	does 0 raftctl -W 60 put app/k v
	ends 0 $watch
	like 0 '[0-9]+::.[1-9][0-9]*::app/k' cat watched

	raftctl status -f -J >events &
	follow=$!
	raftctl status --follow >lines &
	followers="$follow $!"
	seen() { soon sh -c 'jq -es "$0" events' "$1"; }
	seen 'any(.event == "role" and .role == "leader") and
	    any(.event == "quorum" and .voters == 3 and .majority == 2 and .answer == 3)'
	soon grep -E '^[0-9]{2}:[0-9]{2}:[0-9]{2}.* n[1-3] leads in term [0-9]+' lines

	# The others replace an isolated leader; its clients still reach it.
	like 0 'n[1-3]' raftctl -W 60 leader
	old=$out
	does 0 partsim isolate "$old"
	soon sh -c 'new=$(raftctl leader) && [ $new != $0 ]' "$old"
	does 69 raftctl -i "$old" -W 1 leader
	is 0 snapshot raftctl -W 60 -i "$old" -c stale get before
	seen "any(.event == \"role\" and .role == \"leader\" and .node != \"$old\")"
	does 0 partsim heal
	does 0 partsim kill "$old"
	seen 'any(.event == "quorum" and .answer == 2)'
	does 0 raftctl -W 60 put last v
	does 0 partsim restart "$old"
	prints v raftctl -i "$old" -c stale get last
	kill $followers
	wait $followers
	json 0 'all((.time_ms > 1e12) and (.text | strings) and (.event | strings)) and
	    all(.[] | select(.role | IN("leader", "follower"));
	    ["node", "role", "term", "voted_for", "leader", "commit", "last"] - keys == []) and
	    all(.[] | select(.event == "quorum"); has("leader"))' cat events

	: >end
	ends 0 $cluster
	does 0 test -e cluster/made-by-raftctl-run -a -s cluster/nodes.log
}

options() {
	while read -r line; do
		like 0 'usage: .*' $line -h </dev/null
	done <"$stored/abbreviations"
}

# All sections run at once, each in a directory of its own.
mkdir stored && tar -xJf "$files/stored.tar.xz" -C stored --no-same-owner && : >skipped || exit 1
for section in keep_order placeholders arguments into kept chains resume figures stored_queues server \
    proxy_servers power_cuts 'apart nemesis '{isolate,pause,kill,stale} 'apart nemesis_'{fails,proves_nothing} \
    'nemesis_power '{syncs,never-syncs} histories cap_history one_command stored_cluster options; do (
	S=$top/${section##* }
	echo "$section: did not come to its end" >"$S.end"
	mkdir "$S.d" && cd "$S.d" || exit
	trap 'kill -9 $(jobs -p); wait' EXIT
	trap exit TERM
	$section
	: >"$S.end"
) </dev/null >/dev/null 2>&1 & done
wait
cat ./*.log ./*.end >all
cat skipped
grep -avx ok all
bad=$(grep -avcx ok all)
echo "$(wc -l <all) checks, $bad failed"
[ "$bad" = 0 ]
