#!/usr/bin/env bash
# users.sh: alice, bob and root share a queue, a net of partsim and a cluster of
# raftnode for TIME seconds (60) with SEED; they and their services are killed at
# random.  carol belongs to nothing and must get nothing.  It needs root, and
# makes no users: setpriv(1) takes numbers.
#
# The queue is that of the group team, which is alice's and bob's.  Net and
# cluster are alice's: they serve whoever started them and root, even when their
# sockets are open to all.  Every refusal is judged at once; the table at the end
# tells who was refused what.  In the end each message whose push succeeded was
# delivered once or is there; only in the group spare are messages purged.
#
# Exit status: 0 all good, 1 not; what failed is kept.

set -uo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)
time=${TIME:-60} seed=${SEED:-1}
bin=$(cd "${DSUTILS_BIN:-$root/build/bin}" && pwd) || exit 71
export LC_ALL=C
if [ "$(id -u)" != 0 ] || ! setpriv --reuid=61001 --clear-groups true 2>/dev/null
then
	echo 'left out: other users need root'
	exit 0
fi

work=$(mktemp -d)
cd "$work" || exit 73
export BATS_TEST_TMPDIR=$work
# shellcheck disable=SC2317	# helpers want that of bats
run() { :; }
# shellcheck source=tests/support/helpers.bash
. "$root/tests/support/helpers.bash"
pids=()

finish() {
	[ "$BASHPID" = $$ ] || return 0
	touch over judged	# then all of them end by themselves
	wait
	if [ -e failed ]; then
		echo "kept: $work" >&2
	else
		cd / && rm -rf "$work"
	fi
}
trap finish EXIT

nap_ms() {
	local until=$(($(now_us) + $1 * 1000))
	while [ "$(now_us)" -lt "$until" ] && [ ! -e over ]; do nap; done
}

# --- who ---------------------------------------------------------------------

# From now on $who is this user, and ${as[@]} makes a command his.
be() {
	local uid groups
	who=$1
	case $who in
	alice) uid=61001 groups=61001,61010 ;;
	bob) uid=61002 groups=61002,61010 ;;
	carol) uid=61003 groups=61003 ;;
	root) uid=0 groups=0 ;;
	esac
	as=(setpriv "--reuid=$uid" "--regid=$uid" "--groups=$groups")
}

wrong() {
	printf '%s\n' "$*" >>"wrong.$worker"
	touch failed
}

# Was this answer right?  Sets nothing; $by is who had begun the net, before the
# command and after it.
right() { # area verb status killed
	case $who.$1.$3 in
	*.137)	[ "$4" = yes ] ;;
	# What is down cannot refuse.
	carol.*.77 | bob.net.77 | bob.raft.77) [ ! -s "$out" ] ;;
	carol.net.69 | bob.net.69) [ ! -s "$out" ] ;;
	carol.rm.1) return 0 ;;
	carol.* | bob.net.* | bob.raft.*) return 1 ;;
	alice.net.77) [[ $by = *root* ]] ;;
	# The control page was removed during the sync: perhaps it is stored.
	*.queue.74) [[ $2 = push ]] && grep -q 'stored 0' "$out.err" ;;
	*.raft.65) grep -q 'not taken over in time' "$out.err" ;;
	*.0 | *.queue.1 | *.queue.123 | *.net.69 | *.raft.69 | *.raft.1 | \
	    *.raft.75 | *.raft.79)
		! grep -qi 'permission denied\|not permitted' "$out.err" ;;
	*)	return 1 ;;
	esac
}

# A command of $who, which may be killed: $rc is its status, $out has its output.
# It reads $in, and is killed after $life seconds, if these are set.
try() { # area verb command...
	local area=$1 verb=$2 limit=120 killed=no said='' env=(env)
	shift 2
	out=out/$worker.$((count += 1))
	case $((RANDOM % 8)) in
	0)	killed=yes
		printf -v limit '0.%03d' $((RANDOM % 500 + 1)) ;;
	1)	killed=yes
		env+=("DSUTILS_FAULT=any:$((RANDOM % 25 + 1)):kill") ;;
	esac
	[ -z "${life-}" ] || killed=yes limit=$life
	by=$(<net.by)
	(
		umask "0$((RANDOM % 2 * 2))$((RANDOM % 2 * 7))"
		exec timeout --foreground -s KILL "$limit" "${as[@]}" \
		    "${env[@]}" "$@"
	) <"${in:-/dev/null}" >"$out" 2>"$out.err"
	rc=$?
	# timeout(1) says so of one that ended while it was being killed.
	[ "$rc" -ne 124 ] || rc=137
	by+=" $(<net.by)"
	read -r said <"$out.err"
	printf '%s\t%s\t%s\t%s\t%s\n' "$who" "$area" "$verb" "$rc" "$said" \
	    >>"log.$worker"
	right "$area" "$verb" "$rc" "$killed" ||
	    wrong "$who: $*: status $rc (killed: $killed, net by $by): $said"
}

# --- the queue ---------------------------------------------------------------

# A run of qpop's command: what it has noted is done when it exits with 0.
cat >take <<'TAKE'
#!/bin/bash
read -rd '' text
case $text in junk*) exit 65 ;; esac
[ $((SRANDOM % 9)) -gt 0 ] || exit 75
[ $((SRANDOM % 9)) -gt 0 ] || exit 1
printf '%s\n' "$text" >>"$1.take.$$"
TAKE

# Messages end with a dot, so that half of one is none.
push() {
	local i stored pad=x
	[ $((RANDOM % 4)) -gt 0 ] || pad=$big
	in=in.$worker
	for ((i = RANDOM % 12; i >= 0; i--)); do
		printf '%s.%d.%d key%d %s .\n' "$worker" "$count" "$i" \
		    $((RANDOM % 5)) "$pad"
	done >"$in"
	case $((RANDOM % 3)) in
	0)	try queue push qpush srv/q ;;
	1)	try queue push qpush -F 2 srv/q ;;
	2)	try queue push qpush -A srv/q ;;
	esac
	stored=0
	[ "$rc" -ne 0 ] || stored=13
	head -n "$stored" "$in" | cut -d ' ' -f 1 >>"pushed.$worker"
	in=''
}

# What a consumer wrote, or noted by its command, is surely acknowledged if it was
# not killed.
note() { # file
	local list=taken
	[ "$rc" -ne 137 ] || list=perhaps
	echo "$1" >>"$list.$worker"
}

lease() {
	local receipt message
	try queue lease qpop -l 10s srv/q
	message=$out
	IFS=$'\t' read -r receipt _ <"$message" || return
	if [ -z "$receipt" ] || [ "$rc" -ne 0 ]; then
		return
	fi
	case $((RANDOM % 3)) in
	0)	try queue nack qctl nack srv/q "$receipt" ;;
	*)	try queue ack qctl ack srv/q "$receipt"
		cut -f 2- "$message" >"$message.text"
		# A stale receipt: it comes again.
		[ "$rc" -eq 1 ] || note "$message.text" ;;
	esac
}

# Take by a command, which notes what it got beside $out.
take() { # verb option ...
	try queue "$1" qpop "${@:2}" srv/q ./take "$work/out/$worker.$((count + 1))"
	note "$out"
}

queue() {
	local n=$((RANDOM % 9 + 1)) life=''
	case $((RANDOM % 34)) in
	[0-9])	push ;;
	10 | 11) try queue pop qpop -n "$n" srv/q; note "$out" ;;
	12)	try queue 'pop -a' qpop -a srv/q; note "$out" ;;
	13)	take 'pop command' -n "$n" -P 2 ;;
	14 | 15) take 'pop -b' -b 4 -n "$n" ;;
	16)	lease ;;
	17)	try queue 'pop spare' qpop -a -g spare srv/q ;;
	18)	try queue purge qctl purge -g spare srv/q ;;
	19)	try queue push qpush -k "junk.$who" srv/q junk ;;
	20)	try queue 'dead rm' qctl dead rm -k "junk.$who" srv/q ;;
	21)	try queue 'dead requeue' qctl dead requeue -a srv/q ;;
	22 | 23) try queue compact qctl compact srv/q ;;
	24)	try queue repair qctl repair srv/q ;;
	25)	try queue verify qctl verify srv/q ;;
	26)	try queue depth qdepth srv/q ;;
	27)	try queue 'depth -a' qdepth -a srv/q ;;
	28)	try queue peek qctl peek -n 2 srv/q ;;
	29)	try queue info qctl info srv/q ;;
	30)	try queue set qctl set srv/q "tries=$n" ;;
	31)	try rm control rm -f srv/q/control ;;
	32)	life=$n take 'pop -f' -f ;;
	33)	life=$n try queue 'pop -f' qpop -f srv/q; note "$out" ;;
	esac
}

net() {
	case $((RANDOM % 6)) in
	0)	try net status partsim -C home/net status ;;
	1)	try net cut partsim -C home/net cut n1 n2 ;;
	2)	try net heal partsim -C home/net heal ;;
	3)	try net delay partsim -C home/net delay n1 n3 5ms ;;
	4)	try net log partsim -C home/net log ;;
	5)	[ "$who" = carol ] || [ "$who" = bob ] || return
		try net quit partsim -C home/net quit ;;
	esac
}

raft() {
	local key
	case $((RANDOM % 9)) in
	[0-2])	key=$worker.$count
		try raft put raftctl -C home/raft put "$key" x
		[ "$rc" -ne 0 ] || echo "$key" >>"put.$worker" ;;
	3)	try raft get raftctl -C home/raft get "$worker.0" ;;
	4)	try raft status raftctl -C home/raft status ;;
	5)	try raft lock raftctl -C home/raft -W 2 lock -t 2s one true ;;
	6)	try raft snapshot raftctl -C home/raft snapshot ;;
	7)	try raft transfer raftctl -C home/raft transfer ;;
	8)	[ "$who" = carol ] || [ "$who" = bob ] || return
		try raft node raftnode -C home/raft -i 1 ;;
	esac
}

# A service of $who, until it says that it is ready; its sockets are then open to
# everybody.  $pid is its process.
serve() { # name directory command...
	local name=$1 dir=$2
	shift 2
	"${as[@]}" "$@" >"$name.ready" 2>>"$name.err" &
	pid=$!
	watch=$pid wait_until 60 grep -qsx ready "$name.ready" >/dev/null ||
	    wrong "$who: $* does not start: $(tail -n 1 "$name.err")"
	find "$dir" -name data -prune -o -exec chmod a+rwX {} + 2>/dev/null
}

end() { # pid
	local how=KILL
	[ $((RANDOM % 2)) -eq 0 ] || how=TERM
	kill "-$how" "$1"
	wait "$1"
}

somebody() { if [ $((RANDOM % 3)) -eq 0 ]; then be root; else be alice; fi; }

keep_net() {
	while [ ! -e over ]; do
		somebody
		echo "$who" >net.by
		serve net home/net partsim -C home/net up -n 3
		nap_ms $((RANDOM % 5000 + 1000))
		end "$pid"
	done
}

keep_nodes() {
	local i node=()
	be alice
	for i in 1 2 3; do
		serve "n$i" "home/raft/n$i" raftnode -C home/raft -i "$i"
		node[i]=$pid
	done
	touch begun
	while nap_ms $((RANDOM % 3000 + 500)); [ ! -e over ]; do
		i=$((RANDOM % 3 + 1))
		end "${node[i]}"
		somebody
		serve "n$i" "home/raft/n$i" raftnode -C home/raft -i "$i"
		node[i]=$pid
	done
	wait_until 60 test -e judged >/dev/null
	kill "${node[@]}"
	wait
}

# --- all at once ---------------------------------------------------------------

work_as() { # user
	be "$1"
	while [ ! -e over ]; do
		case $((RANDOM % 6)) in
		0)	net ;;
		1)	raft ;;
		*)	queue ;;
		esac
	done
}

begin() { # worker command...
	worker=$1 count=0 in='' out=''
	shift
	(
		RANDOM=$((seed * 100 + ${#pids[@]}))
		"$@"
	) 2>"worker.$worker" &
	pids+=("$!")
}

mkdir bin
cp "$bin"/{q*,partsim,raft*} bin
chmod -R a+rX . && chmod a+x take
PATH=$work/bin:$PATH
install -d -m 1777 out
install -d -g 61010 -m 2775 srv
install -d -o 61001 -g 61001 -m 755 home
big=$(head -c 60000 /dev/zero | tr '\0' x)
echo alice >net.by
be alice
"${as[@]}" qctl create srv/q mode=660 groups=main,spare segment=1M \
    backoff=100ms && "${as[@]}" raftctl -q -C home/raft init -n 3 || exit 1
chmod 755 home/raft

begin nodes keep_nodes
nodes=$!
watch=$nodes wait_until 60 test -e begun >/dev/null || exit 1
begin net keep_net
for name in alice bob root carol alice bob; do
	begin "$name${#pids[@]}" work_as "$name"
done
worker=end
nap_ms $((time * 1000))
touch over
for pid in "${pids[@]:1}"; do wait "$pid"; done

# --- the end -------------------------------------------------------------------

texts() { # list: the names of the messages in the files listed
	local file
	cat "$1".* 2>/dev/null | while read -r file; do
		# One by one: what was killed may have left half a line.
		for file in "$file" "$file".take.*; do
			[ ! -s "$file" ] || awk '$NF == "." { print $1 }' "$file"
		done
	done | sort
}

as_alice() { be alice; "${as[@]}" "$@"; }

# Commands that outlived their qpop still hold messages.
no_commands() { ! pgrep -f "^/bin/bash ./take $work/" >/dev/null; }
wait_until 30 no_commands >/dev/null
texts taken >all.taken
texts perhaps >all.perhaps
{
	as_alice qctl peek -a srv/q
	as_alice qctl dead peek -a srv/q
} | awk '$NF == "." { print $1 }' | sort >there
cat pushed.* | sort >pushed
uniq -d all.taken >twice
comm -12 all.taken there >again
sort -u all.taken all.perhaps there | comm -23 pushed - >lost
for list in twice again lost; do
	[ ! -s $list ] || wrong "messages $list: $(wc -l <$list), $(head -n 3 $list | xargs)"
done
found=$(as_alice qctl verify srv/q 2>&1) || wrong "verify: $found"
[ -z "$found" ] || wrong "verify says: $found"

same_digests() {
	as_alice raftctl -C home/raft status 2>&1 | tee cluster |
	    awk '/^n[0-9]/ { n++; seen[$NF] } END { exit n != 3 || length(seen) != 1 }'
}
wait_until 60 same_digests >/dev/null || wrong "digests: $(cat cluster)"
as_alice raftctl -C home/raft list | sort >keys
cat put.* 2>/dev/null | sort | comm -23 - keys >lost.keys
[ ! -s lost.keys ] || wrong "keys lost: $(wc -l <lost.keys)"

# A process that was killed may leave a file that has no name yet.
{
	find srv/q ! -name '.tmp-*' \( ! -gid 61010 -o -uid 0 -o -type d ! -perm 770 \
	    -o ! -type d ! -perm 660 \) -printf '%M %U:%G %p\n'
	find home ! -name '.tmp-*' \( ! -uid 61001 -o ! -gid 61001 \) \
	    -printf '%M %U:%G %p\n'
} >foreign
[ ! -s foreign ] || wrong "files: $(wc -l <foreign), $(head -n 3 foreign | xargs)"
touch judged
wait

echo 'who, where, commands, killed, refused'
cat log.* | awk -F '\t' '{
	n[$1 "\t" $2]++
	killed[$1 "\t" $2] += $4 == 137
	refused[$1 "\t" $2] += $4 == 77
}
END { for (i in n) print i "\t" n[i] "\t" killed[i] "\t" refused[i] }' | sort
echo 'refused: times, who, what, status, message'
cat log.* | awk -F '\t' '$4 == 77 || $1 == "carol" && $4 != 137 {
	n[$1 "\t" $2 " " $3 "\t" $4 "\t" $5]++
}
END { for (i in n) print n[i] "\t" i }' | sort -t $'\t' -k 2,3
if [ -e failed ]; then
	cat wrong.* | sort | uniq -c | sort -rn | head -n 20 >&2
	echo "again: TIME=$time SEED=$seed $0"
fi
echo "$(cat log.* | wc -l) commands, $(cut -f 4 log.* | grep -c 137) killed," \
    "$(cut -f 4 log.* | grep -c 77) refused, $(wc -l <pushed) messages," \
    "$(cat put.* | wc -l) keys, $(cat wrong.* 2>/dev/null | wc -l) wrong"
[ ! -e failed ]
