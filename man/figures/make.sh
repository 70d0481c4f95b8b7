#!/usr/bin/env bash
# make.sh [queues|partitions|consensus|stores ...]: make the figures of the
# tutorials anew.  Each is a real run, drawn as text into its page, and as SVG
# for README.md.  The programs are those of build/bin.

set -euo pipefail

here=$(cd "$(dirname "$0")" && pwd)
PATH=${DSUTILS_BIN:-$here/../../build/bin}:$PATH
export LC_ALL=C
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

soon() { until "$@" >/dev/null 2>&1; do sleep 0.02; done; }
say() { (IFS=$'\t'; printf '%s\n' "$*"); }
now() { say "$EPOCHREALTIME" "$@"; }
# One run, in a directory of its own, and the end of all that it started.
run() (
	end() {
		local pids
		mapfile -t pids < <(jobs -p)
		kill "${pids[@]}" || :
		kill "${pids[@]}" || :	# for those who let their command end
		wait
	} 2>/dev/null
	trap end EXIT
	mkdir "$1"
	cd "$1"
	"$1"
)
is() { [ "$("${@:2}")" = "$1" ]; }

consumers() { qdepth -a jobs | awk '$1 == "consumers" { print $2 }'; }

queues() {
	say title "A worker dies, its message does not"
	say lanes producer "queue jobs" "worker 1" "worker 2"
	cat >worker <<-'EOF'
		#!/bin/bash
		line() { printf '%s\t%s\t>\t%s\t%s\n' "$EPOCHREALTIME" "$@" >>events; }
		line "queue jobs" "$1" "$(cat) try $Q_ATTEMPT"
		[ "$1" != "worker 1" ] || exec sleep 1000
		sleep 0.1
		line "$1" "queue jobs" "exit 0"
	EOF
	chmod +x worker
	qctl create jobs
	now producer '>' "queue jobs" "thu.log"
	qpush jobs thu.log
	now "queue jobs" '>' producer "on disk"
	qpop jobs ./worker "worker 1" &
	soon test -s events
	qpop -W 30 jobs ./worker "worker 2" &
	soon is 2 consumers
	sleep 0.2
	now "worker 1" '!' "kill -9"
	kill -9 %1
	soon is 0 qdepth jobs
	now "queue jobs" = "done"
	cat events
}

# ask CLIENT NODE WORDS cap-demo-arguments: question and answer
ask() {
	local out
	now "$1" '>' "$2" "$3"
	out=$(cap-demo "${@:4}" 2>&1) || out=refused
	now "$2" '>' "$1" "${out:-ok}"
}

refuses() { [[ $(cap-demo get -W 0.1 "$@" motd 2>&1) == *"in sight"* ]]; }

partitions() {
	local a=(-C net -i 1) b=(-C net -i 3) i
	say title "What each side of a cut answers"
	say lanes "client A" "n1, n2" n3 "client B"
	export PARTSIM_NET=net
	partsim -q up -n 3 &
	soon partsim status
	for i in 1 2 3; do cap-demo node -q -C net -i $i --links & done
	soon cap-demo put "${a[@]}" motd hello
	soon is hello cap-demo get "${b[@]}" -c eventual motd
	now all "the cable of n3 is cut"
	partsim -q partition n1,n2 n3
	soon refuses "${b[@]}"
	now all "strong operations"
	ask "client A" "n1, n2" "motd = bye" put "${a[@]}" motd bye
	partsim -q wait bit n1 n3
	now "n1, n2" x n3 "bye"
	ask "client B" n3 "motd ?" get "${b[@]}" motd
	now all "eventual operations"
	ask "client A" "n1, n2" "cart = tea" put "${a[@]}" -c eventual cart tea
	ask "client B" n3 "cart = milk" put "${b[@]}" -c eventual cart milk
	now all "healed"
	partsim -q heal
	soon is milk cap-demo get "${a[@]}" -c eventual cart
	now n3 '>' "n1, n2" "milk is newer"
	soon is bye cap-demo get "${b[@]}" -c eventual motd
	now "n1, n2" '>' n3 "bye"
	ask "client A" "n1, n2" "cart ?" get "${a[@]}" -c eventual cart
	ask "client B" n3 "motd ?" get "${b[@]}" motd
}

# The nodes tell each step; the time is when the line was read.
consensus() {
	local i first pids=()
	export RAFT_DIR=cluster
	raftctl init -n 3
	for i in 1 2 3; do
		raftnode -v -C cluster -i $i >/dev/null 2> >(perl -MTime::HiRes=time \
		    -ne 'BEGIN { $| = 1 } printf "%.6f %s", time, $_' >>log) &
		pids[i]=$!
	done
	raftctl -W 30 wait
	raftctl put x 0			# the first entry waits for a heartbeat
	sleep 0.3
	first=$(raftctl status | awk '$2 == "leader" { print $1 }')
	{
		echo "$EPOCHREALTIME client put x=1"
		raftctl put x 1
		echo "$EPOCHREALTIME client ok"
		sleep 0.3
		echo "$EPOCHREALTIME client kill $first"
		kill -9 "${pids[${first#n}]}"
		sleep 0.1
		echo "$EPOCHREALTIME client put x=2"
		raftctl -W 30 put x 2
		echo "$EPOCHREALTIME client ok"
	} >>log
	sort -n log | perl "$here/consensus.pl"
}

stores() {
	PATH=$PATH:$("$here/../../tests/support/peers.sh" redis-server redis-tools)
	partsim run --hosts -n 3 "$here/../../examples/redis-sentinel.sh" >&2 ||
	    [ $? = 1 ]
}

draw() {	# name svg|text
	if [ "$1" = stores ]; then
		(cd stores && "$here/stores.sh" "$2")
	else
		perl "$here/draw.pl" "$2" <"$1.events"
	fi
}

[ $# -gt 0 ] || set -- queues partitions consensus stores
for name; do
	run "$name" >"$name.events"
	draw "$name" svg >"$here/$name.svg"
	draw "$name" text >"$name.text"
	NAME=$name perl -0pi -e '
	    open(my $f, "<", "$ENV{NAME}.text") or die;
	    my $text = do { local $/; <$f> };
	    s/(\.\\" figure: $ENV{NAME}\n).*?(?=\.\\" end of figure)/$1.Bd -literal\n$text.Ed\n/s
		or die "no place for the figure\n"' "$here/../dsutils-$name.7"
done
