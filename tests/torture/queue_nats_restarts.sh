#!/usr/bin/env bash
# queue_nats_restarts.sh: COUNT keyed jobs (20,000 in a TIME of 600) wait until
# all are older than ack-wait.  Then four workers with --strict-hold do them,
# while three NATS servers are restarted in turn with SIGNAL (TERM).  No job may
# be lost, overtake one of its key, or run beside one of its key or itself.
# NATS_BIN names another server than the newest.

# shellcheck disable=SC2154	# nats.bash sets urls and server_pids
set -euo pipefail

here=$(cd "$(dirname "$0")" && pwd)
# shellcheck source=tests/support/helpers.bash
. "$here/../support/helpers.bash"
# shellcheck source=tests/support/nats.bash
. "$here/../support/nats.bash"
: "${NATS_BIN:=$("$here/../support/peers.sh" -s sid nats-server)/nats-server}"
: "${COUNT:=$((${TIME:-600} * 100 / 3))}"
export PATH=${DSUTILS_BIN:-$here/../../build/bin}:$PATH DSQUEUE_TIMEOUT=300s
RANDOM=${SEED:-1}
ack_wait=15

BATS_TEST_TMPDIR=$(mktemp -d) spawn_pids=() PARTSIM_NET=''
trap 'stop "${spawn_pids[@]}"; [ ! -d "$PWD" ] || echo "see $PWD"' EXIT
cd "$BATS_TEST_TMPDIR"
start_cluster >/dev/null
q=$urls/q
qctl create "$q" replicas=3 ack-wait=${ack_wait}s backoff=10ms tries=0
seq "$COUNT" | awk '{ print "k" $1 % 499, $1 }' >lines
qpush -q -F 1 "$q" <lines
qctl close "$q"
sleep $((ack_wait + 1))

# A job locks its key.  One in fifty outlasts an election, and so does every job
# that begins while a server stops: its hold is the newest.
mkdir locks
touch finished beside
cat >worker <<'END'
use Fcntl ':flock';
sub note { open(my $file, '>>', $_[0]) or die $!; print $file $_[1] }
open(my $answers, '>&=', 3) or die $!;
while (my $line = <STDIN>) {
	my ($key, $job) = split ' ', $line;
	open(my $lock, '>', "locks/$key") or die $!;
	flock($lock, LOCK_EX | LOCK_NB) or note('beside', $line);
	sleep 4 if $job % 50 == 0 || -e 'stopping';
	note('finished', $line);
	close $lock;
	syswrite $answers, "0\n";
}
END
workers=()
for _ in 1 2 3 4; do
	spawn qpop -f --strict-hold -P 6 --worker "$q" perl worker >/dev/null
	workers+=("$spawned")
done

restarts=0 before=0 moved=$SECONDS
while sleep $((4 + RANDOM % 4)); now=$(sort -u finished | wc -l)
    ((now < COUNT)); do
	((now == before)) || moved=$SECONDS before=$now
	((SECONDS - moved < 300)) || { echo 'no progress'; exit 1; }
	n=$((1 + restarts++ % 3))
	echo "$SECONDS s, $now jobs: restart n$n"
	: >stopping
	kill -"${SIGNAL:-TERM}" "${server_pids[n]}"
	wait "${server_pids[n]}" || :
	rm stopping
	restart $n >/dev/null
	wait_until 120 answers $n
	wait_until 120 qdepth "$q" >/dev/null
done
qctl wait -W 300 "$q"
for pid in "${workers[@]}"; do
	wait "$pid" || [ $? = 123 ]
done

echo "$("$NATS_BIN" -v), $COUNT jobs, $restarts restarts:" \
    "$(wc -l <beside) ran beside their key," \
    "$(($(wc -l <finished) - COUNT)) were done again later," \
    "$(cat spawn.*.err | grep -c 'not be renewed') were stopped"
delivered lines finished
[ ! -s beside ]
stop "${spawn_pids[@]}"
rm -r "$PWD"
