#!/bin/bash
# check.sh BIN_DIR: do the programs in BIN_DIR still keep what commit
# f2e134f (0.7.0) added to 1c58fe4?  Run the checks of the earlier releases too.
#
# It uses what is new in that manual, and opens stored.tar.xz, made
# by make.sh.  More members, more columns at the end and other
# words on the standard error do not count; of a warning, only its presence does.
# Hosts and their names are skipped where namespaces are forbidden, and the queue
# on a server without nats-server in PATH or in BIN_DIR/../peers/bin; a line says so.
# That server listens on a free port of the loopback, or on $CHECK_PORT.
# Prints a line for each failure and the number of checks; exits 0 when all hold.

export LC_ALL=C.UTF-8 TZ=UTC
unset "${!RAFT_@}" "${!NATS_@}" "${!PARTSIM_@}" "${!DSQUEUE_@}" "${!Q_@}" NOTIFY_SOCKET DSUTILS_FAULT
bin=$([ $# = 1 ] && cd "$1" && pwd) || { echo "usage: check.sh BIN_DIR" >&2; exit 64; }
files=$(cd "$(dirname "$0")" && pwd)
for tool in jq perl script xz "$bin"/{qpush,qpop,qdepth,qctl,partsim,raftnode,raftctl,cap-demo,lincheck}; do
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

# Each takes what is to be printed and the command, which must succeed.
silent() { run "${@:2}"; [[ $status == 0 && $out == "$1" && ! -s $S.err ]]; tell "0 \"$1\" and no warning"; }
warns() { run "${@:2}"; [[ $status == 0 && $out == "$1" && -s $S.err ]]; tell "0 \"$1\" and a warning"; }

# QUEUE LIST: each message that is not dead, as PAYLOAD:COUNTED_TRIES:HOURS_TO_WAIT
waits() {
	json 0 'def hours: if .ready_at then (.ready_at | sub("\\.[0-9]+"; "") | fromdate - now) / 3600 | round else 0 end;
	    map(select(.state != "dead") | "\(.payload):\(.attempt - 1):\(hours)") | join(" ") == "'"$2"\" qctl ls -J "$1"
}

# --- qctl snooze ---

snooze() {
	# The message keeps its id, its tries and its place in its key.  The last delay applies.
	qpush -i id -k key q first
	qpush -k key q behind
	does '*' qpop q sh -c 'cd /; qctl snooze 1h && qctl snooze 2d'
	waits q 'first:0:48 behind:0:0' || return
	is '[01]' '' qpop -a q
	does 0 qctl kick q 0
	is 0 'id 1 first' qpop -x q sh -c 'echo $Q_ID $Q_ATTEMPT $0'
	is 0 behind qpop q

	# The status decides whether the try counts, and whether there is another.
	qpush ends 0 75 111 9 1 65 100
	does 123 qpop -a -P 3 --ok 9 -x ends sh -c 'qctl snooze 3h; exit $0'
	waits ends '0:0:3 75:0:3 111:0:3 9:0:3 1:1:3'
	json 0 'map(.payload) | sort == ["100", "65"]' qctl dead ls -J ends

	qpush forms 3650d 7200 "$(date -d '+5 hours' +%H:%M)" "$(date -d '+30 hours' +%FT%H:%M)"
	does '*' qpop -a -x forms qctl snooze
	json 0 'map((.ready_at | sub("\\.[0-9]+"; "") | fromdate - now) / 3600 | round) == [87600, 2, 5, 30]' qctl ls -J forms
}

snooze_modes() {
	qpush batch a b c d
	does '*' qpop -a -b 4 batch sh -c 'echo 2 0 >&3; qctl snooze 2h'
	waits batch 'a:0:2 c:0:2 d:0:2' || return
	qpush worker later now
	does '*' qpop -a --worker worker sh -c 'while read -r m; do [ $m = now ] || qctl snooze 2h; echo 0 >&3; done'
	waits worker later:0:2
	qpush kept m
	does '*' qpop --results results kept qctl snooze 2h
	pipeline 0 75 'cat results/*/status'
	qpush ordered a b
	is 0 $'a\nb' qpop -k -x ordered sh -c 'echo $0; if mkdir $0.tried; then qctl snooze 10ms; fi'

	# It reaches only the innermost job.
	qpush outer m
	qpush inner m
	does 0 qpop outer sh -c 'qpop inner qctl snooze 2h; exit 0'
	waits inner m:0:2
	is 0 0 qdepth outer

	does 64 qctl snooze 1h
	qpush q m m m
	is 0 64 qpop q sh -c 'qctl snooze nonsense; echo $?'
	is 0 64 qpop -m q sh -c 'qctl snooze 1h; echo $?'
	# The job of an older qpop has no DSQUEUE_JOB, or that of an outer job.
	is 0 $'69\n69' qpop q sh -c 'env -u DSQUEUE_JOB qctl snooze 1h; echo $?; Q_QUEUE=inner qctl snooze 1h; echo $?'

	# Those who need snooze are told.
	qpush -i id again m
	warns '' qpop again qpush -D 1h -i id again m
	qpush q m m
	warns '' qpop -v -B 4h q true
	silent '' qpop -B 4h q true
}

# The sum of DSQUEUE_JOB, and the socket, as in dsqueue-handshake(5).
handshake='use Socket;
	sub crc { my $c = 0xffffffff;
		for my $byte (unpack "C*", shift) { $c ^= $byte; $c = $c >> 1 ^ ($c & 1) * 0x82f63b78 for 1 .. 8 }
		$c ^ 0xffffffff }
	sub sum { my $sum = 0;
		$sum += crc "$_=$ENV{$_}" for grep { exists $ENV{$_} }
		    qw(Q_QUEUE Q_SLOT Q_SEQ Q_TIMESTAMP Q_COUNT Q_ANSWER DSQUEUE_PARENT);
		sprintf "%x", $sum & 0xffffffff }
	sub address { pack "S a108", AF_UNIX, "\0dsqueue-snooze-1/$_[0]" }
	socket S, AF_UNIX, SOCK_SEQPACKET, 0;'

released_qctl() {
	# OFFSET_OF_JOB DELAY TIME: it prints the answer
	call=(perl -e "$handshake"'($random, $job) = map { hex } split "/", $ENV{DSQUEUE_JOB};
	    $ENV{DSQUEUE_JOB} eq sprintf "%x/%x/%s", $random, $job, sum or die;
	    connect S, address sprintf "%x", $random or die; $job += shift; syswrite S, pack "Q q q", $job, @ARGV;
	    sysread S, $_, 1 or die; print ord')
	qpush q delay time other once
	is '*' 0 qpop q "${call[@]}" 0 7200000000000 0 || return
	is '*' 0 qpop -n 1 -b 2 q "${call[@]}" 0 0 "$(date -d '+3 hours' +%s%N)"
	is 0 1 qpop q "${call[@]}" 99 7200000000000 0
	is 0 2 qpop -m q "${call[@]}" 0 7200000000000 0
	waits q 'delay:0:2 time:0:3'
}

released_qpop() {
	# ANSWER DELAY: it prints the request, and has the status of qctl
	serve=(perl -e "$handshake"'$random = sprintf "%x%08x", $$, rand 2**32; bind S, address $random or die; listen S, 1;
	    @ENV{qw(Q_QUEUE Q_SLOT Q_SEQ Q_TIMESTAMP Q_COUNT Q_ANSWER DSQUEUE_PARENT Q_ID Q_GROUP)} = 1 .. 9;
	    $ENV{DSQUEUE_JOB} = "$random/1f/" . sum;
	    $SIG{CHLD} = sub { exit 1 }; $pid = fork or exec qw(qctl snooze), $ARGV[1];
	    accept C, S; $SIG{CHLD} = "DEFAULT"; sysread(C, $_, 99) == 24 or die; print join " ", unpack "Q q q";
	    syswrite C, chr $ARGV[0]; waitpid $pid, 0; exit $? >> 8')
	time=$(date -d tomorrow +%s)
	is 0 '31 90000000000 0' "${serve[@]}" 0 90s
	is 0 "31 0 ${time}000000000" "${serve[@]}" 0 "$(date -d "@$time" +%FT%TZ)"
	does 69 "${serve[@]}" 1 90s
	does 64 "${serve[@]}" 2 90s
	does 64 "${serve[@]}" 3 90s
}

stored_queue() {
	cd "$stored" || return
	(($(date +%Y) < 2036)) || { skip 'its waits are over'; return; }
	does 0 qctl verify snoozed
	json 0 'map(select(.ready_at // "" | startswith("2036-12-01T00:00:00")) | [.id, .attempt]) == [["one", 1], ["two", 2]]' \
	    qctl ls -J snoozed
	is 0 free qpop -a snoozed
	does 0 qctl kick snoozed 0
	is 0 $'first\nbehind' qpop -a snoozed
}

server() {
	command -v nats-server || { skip 'no nats-server'; return; }
	nats-server -js -sd nats -a 127.0.0.1 -p "${CHECK_PORT:--1}" -l log &
	soon grep 'Server is ready' log || return
	queue=nats://$(sed -n 's/.*client connections on //p' log)/work
	does 0 qctl create "$queue" partitions=1
	qpush "$queue" 2d 10ms
	is '*' $'2d\n10ms' qpop -n 2 -W 60 -B 1ms -x "$queue" sh -c 'qctl snooze $0 && echo $0' || return
	is 0 '10ms 1' qpop -W 60 -x "$queue" sh -c 'echo $0 $Q_ATTEMPT'
	is '[1-9]*' '' qpop -W 1 "$queue"
	is 0 1 qdepth "$queue"
}

# --- when a job is finished ---

late_output() {
	job=(bash -c 'exec > >(sleep 0.3; exec cat); echo $0')
	for queue in ordered parallel into; do qpush $queue m m; done
	silent $'m\nm' qpop -k -x ordered "${job[@]}"
	silent $'m\nm' qpop -a -P 2 -x parallel "${job[@]}"
	silent '' qpop --into out -x into "${job[@]}"
	is 0 $'m\nm' cat out

	# A daemon is neither awaited for ever, nor killed.
	qpush q m
	does 0 qpop -k q sh -c 'sleep 120 & echo $! >pid'
	is 0 0 qdepth q
	does 0 sh -c 'kill $(cat pid)'
}

interrupt() {
	typed() { # QUEUE TRAP: type ^C while its job runs
		qpush "$1" m
		echo "trap '$2' INT; : >$1.begun; until grep -q '\\^C' $1.screen; do sleep 0.05; done; exit 0" >"$1.sh"
		does '*' env SHELL=/bin/sh bash -c '{ until [ -e $0.begun ]; do sleep 0.05; done; printf "\3"; } |
		    script -qfec "exec qpop -x $0 sh $0.sh" $0.screen' "$1"
	}
	typed caught 'exit 0'
	waits caught m:0:0
	typed ignored ''
	is 0 0 qdepth ignored
}

# --- clusters ---

start_node() { # DIRECTORY
	export RAFT_DIR=$1
	raftnode -q -e 2s -i 1 &
	does 0 raftctl -W 60 wait
}

propose() {
	raftctl -C cluster init -n 1
	start_node cluster
	seq 3 | qpush -k key q
	pipeline 0 '' 'qpop -a -x q echo | raftctl -W 60 propose'
	is 0 0 qdepth q

	# A record that is too large stays, with those behind it.
	{ echo 4; printf '%01100000d\n' 0; echo 5; } >lines
	qctl create large max-message=2M
	qpush large <lines
	is 0 '65 2' sh -c 'qpop -a large | raftctl -W 60 propose; echo $? $(qdepth large)'
	is 0 "$(seq 4)" raftctl -W 60 tail

	# A released qpop finds the socket of a qpush, and a read lock on byte 0.
	mkfifo pipe
	raftctl -W 60 propose <pipe &
	exec 4>pipe
	echo 5 >&4
	soon sh -c 'raftctl -W 60 tail | grep -x 5'
	does 0 grep -E "POSIX +ADVISORY +READ +$! [^ ]+ 0 0$" /proc/locks
	does 0 perl -MSocket -e 'socket S, AF_UNIX, SOCK_SEQPACKET, 0;
	    connect S, pack "S a108", AF_UNIX, "\0dsqueue-chain-1/$ARGV[0]" or exit 1;
	    exit(sysread(S, $_, 9) != 1)' "$(stat -c %d/%i pipe)"
	exec 4>&-
	ends 0 $!
}

no_majority() {
	export RAFT_DIR=cluster TMPDIR=$PWD
	raftctl init -n 3
	raftnode -q -i 1 &
	soon test -S cluster/n1/client
	seq 5 | qpush q
	like 0 '74 (69|79)' bash -c 'qpop -a q | raftctl -W 2 propose; echo ${PIPESTATUS[@]}'
	is 0 "$(seq 5)" qpop -a q

	# An unfinished record is in the queue or in a file.
	qpush q half
	does '[1-9]*' sh -c 'qpop q cat | raftctl -W 2 propose'
	like 0 '(half)+' sh -c 'cat raftctl-saved.*; qpop q; exit 0'
}

stored_nodes() {
	cd "$stored" || return
	start_node recovered
	pipeline 0 'k1 k2 k4' 'raftctl -W 60 list | cut -f 1 | xargs'
	limit=20 does 65 raftnode -C truncated -i 1
	does 0 raftctl -C truncated recover -y || return
	start_node truncated
	pipeline 0 'k1 k2' 'raftctl -W 60 list | cut -f 1 | xargs'
}

# --- partsim ---

names() {
	namespaces || return
	printf '%s\n' '::1 db.test six.test' '127.0.0.7 db.test' >hosts
	echo 'hosts: files' >nsswitch.conf
	cat >inside <<-'END'
		partsim -q link app db listen unix:link to tcp:db.test:7000 || exit
		partsim -q node db listen unix:node to tcp:db.test:7000
		partsim -q link app db listen unix:six to tcp:six.test:7000 name six
		perl -MIO::Socket -le '$server = IO::Socket::INET->new(Listen => 9, LocalAddr => "127.0.0.7:7000") or die;
		    for (qw(link node)) { $c = IO::Socket::UNIX->new($_) or die; $server->accept->print($_); print <$c> =~ s/\n//r }'
		partsim -q link app db listen unix:typo to tcp:typo.test:7000 name typo
		echo $?
	END
	# The proxy runs on a host that has only these names, and no way out.
	is 0 $'link\nnode\n66' partsim -q -C outer run --hosts -n 2 partsim exec n1 unshare -rm sh -ec '
	    mount --bind hosts /etc/hosts; mount --bind nsswitch.conf /etc/nsswitch.conf
	    unset PARTSIM_NET PARTSIM_NODE; partsim -q -C proxy run -n app,db -l log sh inside' || return
	does 0 grep -E '^# at [0-9.]+ resolved tcp:db.test:7000 to 127.0.0.7' log
	does 0 grep -E '^at .* link app db .* to tcp:127.0.0.7:7000' log
	does 0 grep -E '^at .* link app db .* to tcp:\[::1\]:7000' log
}

disk() {
	namespaces || return
	# The sync of a directory counts, and one beside the disk does not.
	json 0 'map(select(.disk) | .syncs) == [1, 0]' partsim -q -C net run --hosts -n 2 -l log sh -ec '
	    partsim -q disk --strict n1 one; partsim -q disk n2 two
	    partsim exec n1 sh -c "mkdir one/made; sync one"
	    partsim exec n2 sh -c "echo a >two/file; echo a >beside; sync beside"
	    partsim status json'
	is 0 n1 sed -nE 's/^# at [0-9.]+ strict ([^ ]+).*/\1/p' log
}

stored_logs() {
	for name in kept resolved; do
		partsim -C $name up -q -f "$stored/$name.log" -l $name.replayed &
		soon grep '^at .* isolate n1' $name.replayed
		does 0 partsim -C $name quit
		ends 0 $!
		begin=$(sed -n '1s/.*clock=\([0-9]*\).*/\1/p' "$stored/$name.log")
		printf '%s\t%s\ta\t%s\tk\t%s\t-\tok\n' $begin $((begin + 1)) add 7 $((begin + 8)) $((begin + 9)) read - >lost
		json 1 'any(.[0].faults[]; .text == "isolate n1")' lincheck -J -m set -c eventual --faults "$stored/$name.log" lost
	done
}

# --- cap-demo and lincheck ---

eventual() {
	does 0 sh -c 'cap-demo -c eventual -W 3s -r 100 -s 1 --history - >history'
	does 0 grep -q 'ok$' history
	does '[01]' lincheck history
}

report() {
	# UPGRADING.md sends scripts to the title.
	printf '%s\t%s\ta\t%s\tk\t%s\t%s\tok\n' 1 2 put 7 - 3 4 get - 8 >wrong
	does 1 lincheck --report page wrong
	does 0 grep -q '<title>wrong: not-linearizable' page

	client='while read -r function key item; do
		if [ $function = read ]; then echo ok $(cat set); else echo $item >>set; echo ok; fi >&3
	done'
	: >set
	does '[02]' lincheck run set -r 20 -T 60 --time 1s -o h --report page sh -c "$client" shownword MYSQL_PWD=opensesame \
	    redis-cli -a opensesame mysql -popensesame curl -u ann:opensesame etcdctl --user ann:opensesame
	does 0 grep -q shownword page
	does 1 grep -q opensesame page
}

# All sections run at once, each in a directory of its own.
mkdir stored && tar -xJf "$files/stored.tar.xz" -C stored --no-same-owner && : >skipped || exit 1
for section in snooze snooze_modes released_qctl released_qpop stored_queue server late_output interrupt \
    propose no_majority stored_nodes names disk stored_logs eventual report; do (
	S=$top/$section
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
