#!/usr/bin/env bats
# The rules that all programs follow at a terminal; see dsutils(7).
# shellcheck disable=SC2016,SC2154

bats_require_minimum_version 1.8.0
load ../support/helpers

setup() {
	setup_test
	need_programs qpush partsim raftctl raftnode cap-demo lincheck
}

at_terminal() {
	env --default-signal SHELL="$BASH" script -qec "$1" /dev/null </dev/null
}

# --- progress ----------------------------------------------------------------

# Each of these jobs works for more than the second after which progress shows.
long_jobs=(long_qpush long_qpop long_move long_search long_run long_cap_demo)

pause_for() { timeout "$1" tail -f /dev/null || :; }

await_first_message() {
	until [ "$(qdepth q 2>/dev/null)" = 1 ]; do pause_for 0.1; done
}

long_qpush() { { echo a; await_first_message; pause_for 1.2; echo b; } | qpush q; }

long_qpop() {
	qpush q a
	qpop -P 2 q bash -c 'pause_for 2'
}

long_move() {
	qctl create q max-messages=1
	qpush old a b
	{ await_first_message; pause_for 1.2; qpop q >/dev/null; } &
	qctl move old q
	wait
}

long_search() {
	local i
	for ((i = 0; i < 60; i++)); do
		printf '0\t10\tp%d\tput\tx\tv%d\t-\tok\n' $i $i
		printf '0\t10\tq%d\tappend\tx\ta%d\t-\tok\n' $i $i
	done >history
	printf '11\t12\tr\tget\tx\t-\tv1a1v2\tok\n' >>history
	lincheck -W 2s history || [ $? -eq 2 ]
}

long_run() {
	lincheck run register -P 1 -r 20 --time 2s \
	    sh -c 'while read -r _; do echo ok >&3; done' || [ $? -le 2 ]
}

long_cap_demo() { cap-demo -s 1 -W 500ms || [ $? -le 2 ]; }

# Run the line once for each $job, side by side.  JOB/screen gets the terminal's
# bytes.
run_long_jobs() {
	local job pid pids=()
	# shellcheck disable=SC2163
	export -f "${long_jobs[@]}" pause_for await_first_message
	for job in "${long_jobs[@]}"; do
		mkdir "$job"
		(cd "$job" && job=$job at_terminal "$1" >screen) 3>&- &
		pids+=($!)
	done
	for pid in "${pids[@]}"; do wait "$pid"; done
}

assert_nothing_drawn() { assert_eq "$(grep -la $'\e' ./*/screen)" ''; }

@test "progress: fits a narrow terminal, and is erased before other text" {
	local job
	run_long_jobs 'stty cols 16; $job >/dev/null'
	for job in "${long_jobs[@]}"; do
		cat -v "$job/screen"
		if [ "$job" = long_cap_demo ]; then
			# Its chart has whole lines, and stays.
			grep -aoP '\e\[K\K[^\r]+' "$job/screen" >drawn
		else
			grep -aoP '\e\[K\K[^\r]+(?=\r\e)' "$job/screen" >drawn
			# Only diagnostics stay on the screen.
			run -1 grep -avE '^(qctl|lincheck): |^$' \
			    <(sed 's/.*\r.\[K//' "$job/screen")
		fi
		[ "$(wc -L <drawn)" -lt 16 ]
	done
}

@test "progress: is not drawn from the background" {
	run_long_jobs 'set -m; $job & wait $!'
	assert_nothing_drawn
}

@test "progress: is not drawn while a pipe's reader may use the terminal" {
	run_long_jobs 'set -o pipefail; $job | cat'
	assert_nothing_drawn
}

@test "progress: is not drawn on a terminal that cannot erase a line" {
	run_long_jobs 'TERM=dumb $job'
	assert_nothing_drawn
}

# --- users' text ---------------------------------------------------------------

# It has ESC, CSI as UTF-8 and as one byte, and a letter whose UTF-8 ends in CSI.
export text=$'a\e[1mb\xc2\x9bc\x9bd\xc4\x9b'
shown='a\x1b[1mb\xc2\x9bc\x9bd'$'\xc4\x9b'

assert_harmless() {
	at_terminal "$1" >screen || :
	cat -v screen
	grep -aqF "$shown" screen
	run -1 grep -a -e $'\e' -e $'[^\xc4]\x9b' screen
}

# bats test_tags=quick
@test "control characters: no diagnostic passes them to the terminal" {
	local prog
	for prog in "$REPO"/cmd/*; do
		assert_harmless "${prog##*/}"' "--$text"'
	done
	assert_harmless 'echo "\"$text" | qpush -F 1:, q'
	assert_harmless 'lincheck "$text"'
	# A script gets the name as it is.
	run -66 qdepth "$text"
	[[ $stderr == *"$text"* ]]
}

@test "control characters: no listing passes them to the terminal" {
	qpush -k "$text" q "$text"
	qpush "$text" a
	assert_harmless 'stty cols 200; LC_ALL=C.UTF-8 qctl ls q'
	assert_harmless 'qdepth q "$text"'
	assert_harmless 'qdepth -a q "$text"'
	run -123 qpop -r 1 q sh -c 'cat >&2; exit 1'
	assert_harmless 'qctl dead ls q'
	assert_harmless 'qctl dead peek -v q >/dev/null'
	export RAFT_DIR=cluster
	raftctl init -n 1
	spawn_ready raftnode -C cluster -i 1
	raftctl -W 60 put "$text" "$text"
	raftctl lock --hold -t 1h "$text"
	assert_harmless 'raftctl list -l'
	assert_harmless 'raftctl lock'
	assert_harmless 'raftctl watch -n 1 -r 1'
}

# paste_suggestion LINE REGEX: type the command that LINE suggests.
paste_suggestion() {
	at_terminal "$1" | tr -d '\r' | tee /dev/stderr | grep -aoP "$2" >pasted
	run -0 sh pasted
}

@test "suggested commands can be pasted, whatever the names in them" {
	export name="-it's \$(false) *"$'\t'$text
	qpush -- "$name" job
	for line in 'qpop -- "$name"' 'qctl ls -- "$name"'; do
		qctl set -- "$name" paused=yes
		paste_suggestion "$line" 'qctl set .*paused=no'
	done
	for line in 'qpop -r 1 -- "$name" false' 'qctl wait -- "$name"' \
	    'qctl move -- "$name" other'; do
		paste_suggestion "$line" 'see "\Kqctl dead ls .*(?="$)'
		assert_match "$output" $'^0\t'
	done
	export TMPDIR=$PWD/$name.tmp
	mkdir "$TMPDIR"
	paste_suggestion 'seq 2 | qpush | qpop -n 1 - printf %s "$name" >/dev/null' \
	    'to resume: \K.*'
	assert_eq "$output" "$name"
	paste_suggestion 'partsim -C "$name.net" status 2>&1 |
	    sed "s/ up \(-n [0-9]*\) &$/ run \1 true/"' 'partsim -C .*'
}

# --- a file named - --------------------------------------------------------------

@test "an option that creates a file named - warns" {
	local line
	printf '0\t1\tp\twrite\tk\t1\t-\tok\n2\t3\tp\tread\tk\t-\t2\tok\n' >history
	qpush q a b
	echo 'while read -r _; do echo ok >&3; done' >client
	while read -r line; do
		run sh -c "$line" </dev/null
		[ -e ./- ]
		assert_match "$stderr" 'file named -, not standard output' "$line"
		rm -r ./-*
	done <<-'END'
	qpop --results - q true
	qpop --into - q
	lincheck --report - history
	lincheck --svg - history
	lincheck record -o - read k - true
	lincheck run register --time 100ms --report - sh client
	cap-demo -q -W 400ms --report -
	partsim run -n 1 partsim start -o - n1 true
	END
	run -1 lincheck --svg ./- history
	assert_eq "$stderr" ''
}
