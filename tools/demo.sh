#!/usr/bin/env bash
# demo.sh: the main job on real input.  The names of this machine's files pass
# through "qpush | qpop", and a slow reader is interrupted and resumed.  Then
# workers count the lines of dsutils' own source, and one of them is killed in
# the middle of a message.
#
# demo.sh cap: cap-demo counts what a partition costs.
#
# demo.sh cluster: orders wait in a queue while a Raft cluster is partitioned, and
# then survive the death of its leader.
#
# `make demo` runs all three, and builds the other programs after the first.

set -euo pipefail

root=$(cd "$(dirname "$0")/.." && pwd)
bin=$(realpath -m "${DSUTILS_BIN:-$root/build/bin}")
PATH=$bin:$PATH
mkdir -p "$root/build"
work=$(mktemp -d "$root/build/demo.XXXXXX")
pids=()
finish() {
	for pid in "${pids[@]}"; do
		kill -- "$pid" 2>/dev/null || :
		wait "$pid" 2>/dev/null || :
	done
	rm -rf "$work"
}
trap finish EXIT
cd "$work"
export LC_ALL=C TMPDIR=$work
unset DSQUEUE_AT

say() { printf '\n# %s\n' "$*"; }

# Show a command line, then run it.
show() {
	printf '$ %s\n' "$1"
	eval "$1"
}

seconds_since() {
	local ms=$(((${EPOCHREALTIME/./} - ${1/./}) / 1000))
	printf '%d.%02d s' $((ms / 1000)) $((ms % 1000 / 10))
}

# run_part FUNCTION TITLE PROGRAM ...
run_part() {
	local program
	for program in "${@:3}"; do
		[ ! -x "$bin/$program" ] || continue
		echo "# skipped $2: $program was not built"
		return
	done
	"$1"
}

until_true() {
	local limit=$((SECONDS + 30))
	until "$@"; do
		if [ "$SECONDS" -ge "$limit" ]; then
			echo "demo: waited in vain for: $*" >&2
			exit 1
		fi
		sleep 0.02
	done
}

depth_is() { [ "$(qdepth jobs)" -eq "$1" ]; }

show_pipe() {
	local begin
	# find fails at directories that it may not read, and when head leaves.
	find /usr /etc "$root/lib" 2>/dev/null | head -n 100000 >names || :
	say "A pipe with a disk behind it, on $(wc -l <names) names of files here:"
	begin=$EPOCHREALTIME
	show 'cat names | qpush | qpop | cksum'
	echo "# stored, synced and delivered in $(seconds_since "$begin")"
	show 'cksum <names'
}

has_lines() { [ -e "$1" ] && [ "$(wc -l <"$1")" -ge "$2" ]; }

show_slow_reader() {
	local line pipeline resume
	cat >slow <<-'END'
	#!/bin/sh
	while read -r n; do sleep 0.01; echo "$n" >>handled; done
	END
	chmod +x slow

	say 'With -u, each line stays in the queue until a slow reader has handled it:'
	line='seq 100 | qpush | qpop -u | ./slow'
	echo "\$ $line"
	# ^C reaches a whole process group, so the pipeline gets its own.
	setsid env --default-signal sh -c "$line" 2>said &
	pipeline=$! pids=("-$!")
	until_true has_lines handled 18
	echo '^C'
	kill -INT -- "-$pipeline"
	wait "$pipeline" || :
	until_true grep -q 'to remove' said
	pids=()
	cat said
	show 'wc -l <handled'

	say 'The line that qpop has printed resumes the work:'
	resume=$(sed -n 's/^.*to resume: //p' said)
	show "$resume | ./slow"
	show 'sort -u handled | wc -l'
	sort -nu handled | cmp - <(seq 100)
	echo '# no line is missing'
}

show_pipes() {
	show_pipe
	show_slow_reader
}

write_jobs() {
	cat >count-lines <<-'END'
	#!/bin/sh
	printf '%s\t%s\t%s\n' "$1" "$(wc -l <"$1")" "$Q_ATTEMPT"
	END
	cat >stuck <<-'END'
	#!/bin/sh
	echo "$1" >taken
	exec sleep 1000
	END
	chmod +x count-lines stuck
}

show_killed_worker() {
	local producer worker begin total lost
	write_jobs
	find cmd/ -name '*.c' | sort >sources
	total=$(wc -l <sources)

	say 'A queue with a name outlives its programs.  This one holds 100 jobs:'
	show 'qctl create jobs max-messages=100'
	say "A producer pushes $total source files, keyed by program, and must wait."
	show 'qpush -q -F 2:/ jobs <sources &'
	producer=$! pids=($!)
	until_true depth_is 100
	show 'qdepth jobs'

	say 'A worker takes one, and is killed with kill -9 in the middle of it.'
	show 'qpop -x jobs ./stuck &'
	worker=$! pids+=($!)
	disown "$worker"
	until_true test -s taken
	lost=$(<taken)
	show "kill -9 $worker"
	show 'qdepth jobs'
	echo "# $lost is not lost, and nobody waits for a timeout"

	say 'Two workers do the rest; the producer goes on as room appears.'
	begin=$EPOCHREALTIME
	show 'qpop -f -P 2 -x jobs ./count-lines >counted &'
	worker=$! pids=("$producer" $!)
	wait "$producer"
	show 'qctl close jobs'
	wait "$worker"
	pids=()
	if [ "$(cut -f 1 counted | sort)" != "$(<sources)" ]; then
		echo 'demo: a job is missing, or ran twice' >&2
		exit 1
	fi
	echo "# each of the $total jobs was done once, in $(seconds_since "$begin")"
	echo "# $lost was done in try $(grep "^$lost" counted | cut -f 3)"
}

show_cap_theorem() {
	local status=0
	say 'The CAP theorem: one of three replicas is cut off for two seconds.'
	show 'cap-demo -W 4' || status=$?
	[ "$status" -eq 2 ] || return "$status"
	echo '# this run was too short for a verdict on this machine; try: cap-demo -W 30'
}

# This runs under "raftctl run".
forward_orders() {
	local found
	say 'The network splits, so no node has a majority.'
	show 'partsim -q partition n1 n2 n3'
	show 'qpop -f orders | raftctl -q -W 1m propose &'
	say 'The queue still takes orders, and keeps each until it is committed.'
	show 'seq 1 500 | qpush orders; sleep 1; qdepth orders'
	show 'seq 501 1000 | qpush orders; sleep 1; qdepth orders'
	say 'The network heals, and the backlog drains.'
	show 'partsim -q heal'
	show 'qctl close orders; wait; qdepth orders'
	say 'The leader is killed.  The other two nodes elect one, and have all orders.'
	show 'leader=$(raftctl -q -W 1m leader); echo $leader'
	show 'partsim -q kill $leader'
	show 'raftctl -q -W 1m leader'
	show 'raftctl -q -W 1m tail >committed; wc -l <committed'
	found=$(seq 1000 | grep -cxFf committed) || :
	if [ "${found:-0}" -ne 1000 ]; then
		echo "demo: $((1000 - found)) of 1000 orders are missing" >&2
		exit 1
	fi
	echo '# all 1000 orders are in the cluster; examples/orders.sh adds a standby'
}

show_cluster() {
	say 'A queue feeds a Raft cluster of three nodes, on a network that can break:'
	echo '$ raftctl run'
	export -f say show forward_orders
	raftctl run -q bash -euo pipefail -c forward_orders
}

if [ "${1-}" = cap ]; then
	run_part show_cap_theorem 'the CAP theorem' cap-demo partsim lincheck
elif [ "${1-}" = cluster ]; then
	run_part show_cluster 'the cluster' raftnode raftctl partsim \
	    qpush qpop qctl qdepth
else
	ln -s "$root/cmd" .
	run_part show_pipes 'the pipe' qpush qpop
	run_part show_killed_worker 'the workers' qpush qpop qctl qdepth
fi
