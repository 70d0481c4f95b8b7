# shellcheck shell=bash
# bench: what every tests/bench/NAME.sh shares.  One that measures frobs beside
# frobd, from Debian's package frobd:
#
#	set -euo pipefail
#	# shellcheck source=tests/bench/bench.bash
#	. "$(dirname "$0")/bench.bash"
#	bench 'qpush qpop' frobd	# programs of ours; packages of the peers
#	n=${N:-$(full 1000000 50000)}	# the second when QUICK is set
#	seq -f %099.0f "$n" >input
#	ours() { rm -rf q; rate "$n" qpush q <input; }
#	theirs() {
#		start '[ -S sock ]' frobd "$@" sock
#		rate "$n" frobc sock <input
#	}
#	compare 'pushes a second' ours \
#	    'frobd, synced' '>= 10' 'theirs -s' \
#	    'frobd, not synced' - theirs
#
# Ours and every peer are measured in turns, RUNS times (5; quick 1), so that
# what disturbs one disturbs all of them.  A row has the two medians, their
# ratio with the lowest and the highest of a single turn, and the target of that
# ratio; one that is missed says so.  Tables are Markdown.  A title has at most 48
# characters, and makes sense to a reader who has not seen the script.
# make bench adds the machine and keeps them when asked (tests/bench.sh).
#
# A target is there to show a regression.  Set it just beyond the worst turn on a
# quiet machine.
#
# Their files in that directory have hidden names.
#
#	bench 'PROG ...' [package ...]	begin, in a directory of our own ($work)
#					on the disk to be measured (WORK, build/),
#					with the programs of both in PATH; ends
#					here when one of ours was not built
#	peer_version NAME VERSION	name a peer; one that is in PATH already
#					is preferred to Debian's package
#	version_of cmd ...		prints the first version in its output
#	full FULL QUICK			prints one of them
#	compile OUT SOURCE [flag ...]	a client in C, from this directory
#
# A measurement is a word for eval that prints one number, of what is better
# or worse by its ratio to the peer's.  It runs in a subshell; what it starts
# ends with it.
#
#	start CONDITION cmd ...		in the background, until CONDITION, a word
#					for eval, holds; $started is its pid, and
#					$log has what it says
#	stop				what was started here; done at exit, too
#	ports N				$port is the first of N that nobody uses
#	rate N cmd ...			N things done by cmd: how many a second
#	seconds cmd ...			how long cmd takes
#
# Tables:
#
#	about TEXT ...			a sentence that explains the next table
#	compare HEADING OURS TITLE TARGET PEER [TITLE TARGET PEER ...]
#					OURS and each PEER, in turns; TARGET is
#					'>= N', '<= N' or - for none
#	versus TITLE TARGET OURS PEER	one row more, with an OURS of its own
#	figure TITLE TARGET OURS	one row more without a peer: TARGET is of
#					the figure itself
#	columns HEADING NAME ...	a table of another kind, for figures that
#	row TITLE FIGURE ...		grow with something
#	value OURS			measures once and prints it, for a row
#	median OURS			the same with the median of RUNS turns
#
# For what comes several figures at a time: measure FILE OURS adds a line to a
# file, tell TITLE TARGET FILE [FILE] makes a row of one or two such files, and
# heading HEADING begins their table.

root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
runs=${RUNS:-${QUICK:+1}} runs=${runs:-5}
pids=() under=''
rule=-------------------------------------------------	# under the first column
export LC_ALL=C

bench() {
	local prog
	PATH=$(cd "${DSUTILS_BIN:-$root/build/bin}" && pwd):$PATH
	for prog in $1; do
		command -v "$prog" >/dev/null && continue
		echo "no $prog: skipped"
		exit 0
	done
	[ $# -eq 1 ] || PATH=$PATH:$("$root/tests/support/peers.sh" "${@:2}")
	mkdir -p "${WORK:=$root/build}"
	work=$(mktemp -d "$WORK/bench.XXXXXX")
	trap 'stop; rm -rf "$work"' EXIT
	cd "$work"
}

peer_version() { printf '\nPeer: %s %s\n' "$1" "$2"; }

version_of() { "$@" 2>&1 | grep -oE '[0-9]+(\.[0-9]+)+|20[0-9]{6}' | sed -n 1p; }

full() { if [ -z "${QUICK-}" ]; then echo "$1"; else echo "$2"; fi; }

compile() {
	# shellcheck disable=SC2086	# it may be "ccache gcc"
	${CC:-cc} -O2 -std=c11 -D_GNU_SOURCE -o "$1" \
	    "$root/tests/bench/$2" "${@:3}"
}

# --- measuring ------------------------------------------------------------------

start() {
	local condition=$1 limit=$((SECONDS + 60))
	shift
	log=$work/log.$BASHPID.${#pids[@]}
	"$@" <&0 >"$log" 2>&1 &
	started=$!
	pids+=("$started")
	until eval "$condition"; do
		if ! kill -0 "$started" 2>/dev/null; then
			echo "$1 has ended: $(tail -n 1 "$log")" >&2
			exit 1
		fi
		if [ "$SECONDS" -ge "$limit" ]; then
			echo "$1 is not ready after 60 s" >&2
			exit 1
		fi
		sleep 0.01
	done
}

stop() {
	local pid
	for pid in "${pids[@]}"; do kill "$pid" 2>/dev/null || :; done
	for pid in "${pids[@]}"; do wait "$pid" 2>/dev/null || :; done
	pids=()
}

ports() {
	local i=0
	port=$((10000 + RANDOM % 20000))
	while [ "$i" -lt "$1" ]; do
		i=$((i + 1))
		(: <"/dev/tcp/127.0.0.1/$((port + i - 1))") 2>/dev/null || continue
		port=$((10000 + RANDOM % 20000)) i=0
	done
}

seconds() {
	local begin=$EPOCHREALTIME
	"$@" >/dev/null
	awk -v b="$begin" -v e="$EPOCHREALTIME" 'BEGIN { printf "%.6f\n", e - b }'
}

rate() { seconds "${@:2}" | awk -v n="$1" '{ printf "%.1f\n", n / $1 }'; }

# Not behind || or in an if: there, set -e would not hold in what is measured.
measure() {
	local rc
	set +e
	(
		pids=()
		trap stop EXIT
		set -e
		eval "$2"
	) >.out 2>.err
	rc=$?
	set -e
	if [ "$rc" -ne 0 ] || ! grep -Eqx '[0-9.]+' .out; then
		echo "${0##*/}: $2: failed, status $rc:" >&2
		tail -q -n 3 .out .err >&2
		exit 1
	fi
	cat .out >>"$1"
}

value() {
	rm -f .value
	measure .value "$1"
	cat .value
}

median() {
	local i
	rm -f .value
	for ((i = 0; i < runs; i++)); do measure .value "$1"; done
	spread .value | cut -d ' ' -f 1
}

# --- tables ---------------------------------------------------------------------

# Median, lowest, highest of a file's lines.
spread() {
	sort -g "$1" | awk '{ v[NR] = $1 }
	    END { print v[int((NR + 1) / 2)], v[1], v[NR] }'
}

# Three digits that count: 1234567 is 1.23M.
short='function short(x,  unit) {
	if (x !~ /^-?[0-9.]+$/)
		return x
	unit = x >= 999500 ? "M" : x >= 9999.5 ? "k" : ""
	x /= unit == "M" ? 1000000 : unit == "k" ? 1000 : 1
	return sprintf(x >= 99.95 || x == int(x) && unit == "" ? "%.0f%s" : \
	    x >= 9.995 ? "%.1f%s" : x >= 0.001 ? "%#.3g%s" : "%.2f%s", x, unit)
    }'

# Turns differ by far more than a third digit of their ratio: 154.3 is 150.
two_digits='function two_digits(x) {
	x = sprintf("%.1e", x) + 0
	return sprintf(x >= 10 ? "%.0f" : "%#.2g", x)
    }'

about() { printf '\n%s\n' "$*" | fmt -w 88; }

heading() {
	under=$1
	printf '\n%-48s | %6s | %6s | %-16s | %s\n' "$1" ours peer ratio target
	printf '%s|-------:|-------:|------------------|--------------\n' \
	    "$rule"
}

tell() {
	local title=$1 target=$2 peer='' ratio missed
	if [ $# -gt 3 ]; then
		peer=$(spread "$4" | cut -d ' ' -f 1)
		paste "$3" "$4" | awk '{ print $1 / $2 }' >.ratios
		ratio=$(spread .ratios)
	fi
	missed=$(awk -v title="$title" -v want="${target#-}" -v peer="$peer" \
	    -v ours="$(spread "$3")" -v ratio="${ratio-}" "$short$two_digits"'
	BEGIN {
		split(ours, o, " ")
		split(ratio, r, " ")
		split(want, w, " ")
		is = peer == "" ? o[1] : o[1] / peer
		met = w[1] == ">=" ? is >= w[2] + 0 : is <= w[2] + 0
		if (peer == "")
			low = o[2] < o[3] ? "(" short(o[2]) "-" short(o[3]) ")" : ""
		else
			low = two_digits(is) (r[2] < r[3] ? \
			    " (" two_digits(r[2]) "-" two_digits(r[3]) ")" : "")
		line = sprintf("%-48s | %6s | %6s | %-16s | %s", title,
		    short(o[1]), short(peer), low,
		    want == "" || met ? want : want " MISSED")
		sub(/ +$/, "", line)
		print line >"/dev/stderr"
		if (want != "" && !met)
			printf "%.4g, target %s\n", is, want
	}' 2>&3)
	[ -z "$missed" ] || printf '%s: %s, %s: %s\n' "$(basename "$0" .sh)" \
	    "$under" "$title" "$missed" >>"${BENCH_MISSED:-/dev/null}"
} 3>&1

versus() {
	local i
	rm -f .ours .peer
	for ((i = 0; i < runs; i++)); do
		measure .ours "$3"
		measure .peer "$4"
	done
	tell "$1" "$2" .ours .peer
}

figure() {
	local i
	rm -f .ours
	for ((i = 0; i < runs; i++)); do measure .ours "$3"; done
	tell "$1" "$2" .ours
}

compare() {
	local i j ours=$2
	heading "$1"
	shift 2
	rm -f .ours .peer.*
	for ((i = 0; i < runs; i++)); do
		measure .ours "$ours"
		for ((j = 1; j < $#; j += 3)); do
			measure ".peer.$j" "${@:j+2:1}"
		done
	done
	for ((j = 1; j < $#; j += 3)); do
		tell "${@:j:2}" .ours ".peer.$j"
	done
}

columns() {
	printf '\n%-48s' "$1"
	width=$((53 / ($# - 1) - 3))
	[ "$width" -le 12 ] || width=12
	printf " | %${width}s" "${@:2}"
	printf '\n%s' "$rule"
	for ((i = 1; i < $#; i++)); do
		printf '|-%*s:' "$width" '' | tr ' ' -
	done
	echo
}

row() {
	local number
	printf '%-48s' "$1"
	shift
	for number; do
		printf " | %${width}s" "$(awk -v x="$number" \
		    "$short"'BEGIN { print short(x) }')"
	done
	echo
}
