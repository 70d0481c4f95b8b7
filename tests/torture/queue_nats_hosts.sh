#!/usr/bin/env bash
# queue_nats_hosts.sh: COUNT keyed jobs (30 for each second of TIME) pass through a
# bounded queue to eight workers, while three NATS servers on hosts of partsim are
# cut off and killed at random (SEED).  No job may be lost or overtake one of its
# key, and only those that always fail may be dead.  NATS_BIN names another server
# than 2.10.

set -euo pipefail

if [ "${1-}" != inside ]; then
	self=$(realpath "$0") repo=$(realpath "$(dirname "$0")/../..")
	: "${NATS_BIN:=$("$repo/tests/support/peers.sh" -s trixie nats-server)/nats-server}"
	export NATS_BIN PATH=${DSUTILS_BIN:-$repo/build/bin}:$PATH LC_ALL=C
	cd "$(mktemp -d)"
	partsim -q run --hosts -n 3 "$self" inside ||
	    { echo "failed with $?; see $PWD"; exit 1; }
	rm -r "$PWD"
	exit
fi

count=${COUNT:-$((30 * ${TIME:-600}))} q=nats://n1,n2,n3/q workers=() faults=0
RANDOM=${SEED:-1}
export DSQUEUE_TIMEOUT=300s
trap 'jobs -p | xargs -r kill -KILL 2>/dev/null || :' EXIT

serve() {
	partsim exec "$1" "$NATS_BIN" -js -sd "$1" -n "$1" --cluster_name c \
	    --cluster nats://0.0.0.0:6222 \
	    --routes nats://n1:6222,nats://n2:6222,nats://n3:6222 2>>"$1.log" &
	disown
}

for node in n1 n2 n3; do
	serve $node
done
until qctl create $q replicas=3 max-messages=2000 ack-wait=5s backoff=10ms \
    dedup-time=10m 2>create.log; do
	[ $SECONDS -lt 100 ]
	sleep 1
done

# One job in a hundred fails once, and one in a thousand always.
mkdir failed
touch tried
for _ in {1..8}; do
	# shellcheck disable=SC2016
	qpop -f --worker $q sh -c 'while read -r key job; do
		case $job in
		*000)	status=1 ;;
		*00)	status=0; [ -e failed/$job ] || status=1; : >failed/$job ;;
		*)	status=0 ;;
		esac
		echo $key $job $status >>tried
		echo $status >&3
	done' 2>>workers.log &
	workers+=($!)
done
seq "$count" | awk '{ print "k" $1 % 499, $1 }' | qpush -q -F 1 $q &
producer=$!

moved=$SECONDS before=0
while kill -0 $producer 2>/dev/null; do
	node=n$((1 + RANDOM % 3))
	case $((RANDOM % 3)) in
	0) fault=(kill "$node") ;;
	1) fault=(isolate "$node") ;;
	2) fault=(cut "$node" "n$((1 + ${node#n} % 3))") ;;
	esac
	now=$(wc -l <tried)
	[ "$now" = "$before" ] || moved=$SECONDS before=$now
	((SECONDS - moved < 300)) || { echo 'no progress'; exit 1; }
	echo "$SECONDS s, $now tries: ${fault[*]}"
	partsim -q "${fault[@]}"
	sleep $((2 + RANDOM % 10))
	partsim -q heal
	[ "${fault[0]}" != kill ] || serve "$node"
	sleep $((10 + RANDOM % 10))
	faults=$((faults + 1))
done
wait $producer
qctl wait -W 300 $q
kill "${workers[@]}"
for pid in "${workers[@]}"; do
	wait "$pid"
done

qctl dead peek -a $q >dead || [ $? = 1 ]
awk -v count="$count" -v faults=$faults '
    FILENAME == "dead" { dead[$2]; buried++; wrong += $2 % 1000 || !failed[$2]; next }
    $3 { failed[$2]++; next }
    $2 in done { twice++; next }
    { done[$2]; late += $2 < last[$1]; last[$1] = $2 }
    END {
	for (job = 1; job <= count; job++)
		lost += !(job in done || job in dead)
	printf "%d jobs, %d faults: %d lost, %d out of order, %d dead (%d wrongly), " \
	    "%d done twice\n", count, faults, lost, late, buried, wrong, twice
	exit lost + late + wrong > 0
    }' tried dead
