# shellcheck shell=bash disable=SC2154,SC2034	# bats sets status, output, stderr
# helpers: what every .bats file loads, right after its version line:
#
#	bats_require_minimum_version 1.8.0
#	load ../support/helpers
#
# It brings setup and teardown; a file with its own calls setup_test first in
# the one and teardown_test last in the other.  A test begins in a directory
# of its own, with the programs first in PATH and LC_ALL=C.
#
#	run [-N | !] cmd ...	run and log it: $status, $output, $lines, $stderr;
#				with -N that status is required, with ! any but 0
#	assert_eq got want [what]
#	assert_match got regex [what]
#	assert_file file want [what]	the file holds these bytes, then a newline
#	spawn cmd ...		begin in the background; $spawned is its pid, its
#				streams are files $spawn_out and $spawn_err
#	spawn_ready cmd ...	the same, then wait for its line "ready"
#	wait_until secs cmd ...	until it succeeds; 1 when time is up, or at once
#				when $watch, a pid, is dead.  A busy machine is given
#				$slack seconds more, so that only a hang fails
#	wait_status want [pid]	the process (default $spawned) ends with this
#	stop pid ...		TERM, then KILL, then wait
#	free_ports n		$port is the first of n TCP ports that nobody uses; of
#				100 it ends in 00
#	nap			20 ms: only inside loops with a limit
#	sanitized		is this a build with a sanitizer?
#
# timing.bash says which failures earn a second try.

REPO=$(cd "${BASH_SOURCE[0]%/*}/../.." && pwd)	# the top of the source tree
poll=0.02			# seconds between two looks
slack=30			# seconds a busy machine may take for nothing

# shellcheck source=tests/support/timing.bash
. "${BASH_SOURCE[0]%/*}/timing.bash"

setup_test() {
	# bats notes each command it comes by, which takes longer than most of
	# them.  From here on only those of the test itself; failed_in has the
	# rest of the way to the one that failed.
	set +T
	# Newer versions of bats call setup before the test, and not from it.
	declare -ft "$BATS_TEST_NAME"
	trap 'bats_error_trap; note_failure "$BASH_COMMAND"; failed_in' ERR
	timing_note=$BATS_TEST_TMPDIR.timing

	export DSUTILS_BIN=${DSUTILS_BIN:-$REPO/build/bin}
	export PATH=$DSUTILS_BIN:$PATH LC_ALL=C SHELL=/bin/sh TERM=vt100
	unset DSUTILS_FAULT PARTSIM_NET NOTIFY_SOCKET

	cd "$BATS_TEST_TMPDIR" || return
	spawned='' spawn_out='' spawn_err='' watch=''
	spawn_pids=()

	# Whatever a test starts inherits this; teardown looks for it.
	export DSUTILS_TEST=$BATS_SUITE_TEST_NUMBER.$$.$RANDOM
	# At a server each test has names of its own: see again_on_nats.sh.
	unset DSQUEUE_AT
	[ -z "${QUEUES_AT-}" ] || export DSQUEUE_AT=$QUEUES_AT$DSUTILS_TEST.
	san_log=$BATS_TEST_TMPDIR/sanitizer
	[ -z "${TAP_LAST_LOG-}" ] || echo "$san_log" >"$TAP_LAST_LOG"
	export ASAN_OPTIONS=${ASAN_OPTIONS-}:log_path=$san_log
	# Looking for leaks takes longer than most programs run, so only every
	# fourth test does; with $LEAKS set all do.  Only those tests note where
	# memory was allocated, which is a quarter of the cost of a start.
	[ -n "${LEAKS-}" ] || ((BATS_TEST_NUMBER % 4 == 0)) ||
		ASAN_OPTIONS+=:detect_leaks=0:malloc_context_size=0
	export UBSAN_OPTIONS=${UBSAN_OPTIONS-}:log_path=$san_log
	export TSAN_OPTIONS=${TSAN_OPTIONS-}:log_path=$san_log
	export DSUTILS_CRASH_LOG=$san_log.crash
	export TEST_LACKS=$BATS_TEST_TMPDIR.lacks	# see missing.sh
}

teardown_test() {
	local pid file ends=() failed=0

	[ -n "${san_log-}" ] || return 0	# skipped before setup_test
	for pid in "${spawn_pids[@]}"; do
		! ours "$pid" || ends+=("$pid")
	done
	if [ -z "${BATS_TEST_COMPLETED-}" ]; then	# why, as the servers saw it
		tail -v -n 12 "$BATS_TEST_TMPDIR"/spawn.*.err 2>/dev/null | cut -c -200
		report_timing
	fi
	stop "${ends[@]}"
	if ! no_leftovers && ! wait_until 2 no_leftovers; then
		for pid in $(leftovers); do
			echo "still running: $pid $(tr '\0' ' ' <"/proc/$pid/cmdline")"
			kill -KILL "$pid" || :
			failed=1
		done
	fi
	if [ -d "${CPU_LOG-}" ]; then	# what each test took, beside its file's
		{ echo "$SECONDS s: $BATS_TEST_DESCRIPTION"; times; } \
		    >>"$CPU_LOG/${BATS_TEST_DIRNAME##*/}-${BATS_TEST_FILENAME##*/}.tests"
	fi
	for file in "$san_log".*; do
		[ -e "$file" ] || continue
		echo "crash report: $file"
		cat "$file"
		failed=1
	done
	if [ -e "$TEST_LACKS" ]; then
		BATS_TEST_SKIPPED="$(<"$TEST_LACKS") is missing"
		BATS_TEST_COMPLETED=1
	fi
	return "$failed"
}

# Skip the test unless these programs of ours were built.
need_programs() {
	local name
	for name; do
		[ -x "$DSUTILS_BIN/$name" ] || skip "$name is missing"
	done
}

setup() { setup_test; }

# Were queues on servers built, too?
with_nats() { [[ $("$DSUTILS_BIN/qpush" nats:// 2>&1 </dev/null) != *libnats* ]]; }
teardown() { teardown_test; }

# Print the calls that led from the test to the command that failed.  bats sees only
# the line of the test, and with bash 5.3 it takes that of the trap for it.
failed_in() {
	local i file name
	[ "$BASH_SUBSHELL" -eq 0 ] || return 0	# its output may be somebody's
	for ((i = 1; i < ${#FUNCNAME[@]} - 1; i++)); do
		name=${FUNCNAME[i]} file=${BASH_SOURCE[i]}
		[ "$name" != "$BATS_TEST_NAME" ] || name='the test'
		[ "$file" != "${BATS_TEST_SOURCE-}" ] || file=$BATS_TEST_FILENAME
		printf 'in %s, %s:%d\n' "$name" "${file##*/}" "${BASH_LINENO[i - 1]}"
		[ "$name" != 'the test' ] || break
	done
}

# The leak checker cannot look at a program that is traced.
strace() {
	ASAN_OPTIONS=${ASAN_OPTIONS-}:detect_leaks=0 command strace "$@"
}

# --- running and comparing -------------------------------------------------

# In place of bats' own, which starts several processes for each.
run() {
	local want='' flags=$- words file=$BATS_TEST_TMPDIR.err.$BASHPID
	case $1 in
	'!')	want=$1; shift ;;
	-[0-9]*) want=${1#-}; shift ;;
	esac
	printf -v words ' %q' "$@"
	printf '$%s\n' "$words"
	forget_timing
	unjudged_run=''

	set +eET
	output=$("$@" 2>"$file") && status=0 || status=$?
	set "-$flags"
	IFS= read -rd '' stderr <"$file" || :
	[ -z "${EXPECTED_WARNING-}" ] || stderr=$(diagnostics_in "$file")
	while [[ $stderr = *$'\n' ]]; do stderr=${stderr%$'\n'}; done
	IFS=$'\n' read -rd '' -a lines <<<"$output" || :

	[ -z "$output" ] || printf '%.4000s\n' "$output"
	[ -z "$stderr" ] || printf '2> %s\n' "${stderr:0:4000}"
	printf '[status %s]\n' "$status"
	case $want in
	'')	unjudged_run=$*; return 0 ;;
	'!')	[ "$status" -ne 0 ] ;;
	*)	[ "$status" -eq "$want" ] ;;
	esac && { forget_timing; return 0; }
	printf 'wanted: status %s\n' "${want/\!/other than 0}"
	note_run "$@"
	return 1
}

assert_eq() {
	[ "$1" = "$2" ] && { forget_timing; return 0; }
	note_answer "$1"
	printf '%s differs\n   got: %q\n  want: %q\n' "${3:-value}" "$1" "$2"
	return 1
}

assert_match() {
	[[ $1 =~ $2 ]] && { forget_timing; return 0; }
	note_answer "$1"
	printf '%s does not match\n   got: %q\n regex: %s\n' "${3:-value}" \
	    "$1" "$2"
	return 1
}

assert_file() {
	printf '%s\n' "$2" | cmp - "$1" && { forget_timing; return 0; }
	printf '%s differs\n   got: %q\n  want: %q\n' "${3:-$1}" \
	    "$(head -c 4000 "$1")" "$2"
	return 1
}

# Take a hundred ports until this test ends, unless another test of this tree has
# them.  Its server may be down for now, and its clients would come to ours.
claim_ports() {
	local claim=${PORT_CLAIMS-}/$(($1 / 100)) owner=$$
	[ -d "${PORT_CLAIMS-}" ] || return 0
	[ ! -e "$claim" ] || read -r owner <"$claim" || return
	[ "$owner" = $$ ] || dead "$owner" || return
	echo $$ >"$claim"
}

# Below those the kernel picks from.  Tests that run at the same time begin to
# look at different places.
free_ports() {
	local used try i hex step=$(($1 > 20 ? 100 : 20))
	used=$(awk 'FNR > 1 { n = split($2, part, ":"); print " " part[n] " " }' \
	    /proc/net/tcp /proc/net/tcp6 2>/dev/null) || :
	for ((try = 0; try < 1000; try++)); do
		port=$((10000 + ($$ * 7 + try * 101) * step % 22000))
		for ((i = 0; i < $1; i++)); do
			printf -v hex ' %04X ' $((port + i))
			[[ $used != *"$hex"* ]] || continue 2
		done
		claim_ports "$port" || continue
		return
	done
	echo "no $1 free ports in a row"
	return 1
}

# A test that hears yes checks less, so it is listed for a run on the plain build.
# If setup_file asks, the whole file is listed.
sanitized() {
	[[ $DSUTILS_BIN == */[at]san ]] || return
	[ -d "${CPU_LOG-}" ] && [ -n "${BATS_TEST_FILENAME-}" ] || return 0
	printf '%s\t%s\n' "${BATS_TEST_FILENAME#"$REPO"/}" \
	    "${BATS_TEST_DESCRIPTION-}" >>"$CPU_LOG/plain"
}

# Build NAME.so from the C on standard input.
preload() {
	! sanitized || skip 'a library that is loaded first'
	{
		printf '#include <%s.h>\n' dlfcn errno fcntl stdlib string unistd
		cat
	} >"$1.c"
	${CC:-cc} -D_GNU_SOURCE -shared -fPIC -o "$1.so" "$1.c" -ldl
}

# --- waiting ---------------------------------------------------------------

now_us() { printf '%s' "${EPOCHREALTIME/./}"; }

# Nobody writes to the FIFO of tap.sh; that saves a process for each look.
nap() {
	if [ -p "${TAP_SILENCE-}" ]; then
		read -rt "$poll" _ <>"$TAP_SILENCE" || :
	else
		sleep "$poll"
	fi
}

alive() {
	local stat='' threads
	# "PID (NAME) STATE ..."; a zombie has ended, even if nobody has waited
	# for it yet.  But its files and locks stay until its last thread ends.
	{ IFS= read -rd '' stat <"/proc/$1/stat" || :; } 2>/dev/null
	stat=${stat##*) }
	# In a trap, a bare return would give the status from before the trap.
	[ -n "$stat" ] || return 1
	[[ $stat == [ZX]* ]] || return 0
	threads=("/proc/$1"/task/*)
	[ ${#threads[@]} -gt 1 ]
}

dead() { ! alive "$1"; }

wait_until() {
	local secs=$1 limit
	shift
	forget_timing
	limit=$((${EPOCHREALTIME/./} + (secs + slack) * 1000000))
	until "$@"; do
		[ ! -s "${TEST_LACKS-}" ] || return 1
		if [ -n "${watch-}" ] && dead "$watch"; then
			"$@" && return 0	# it may have done it and ended
			printf 'waited for: %s; but %s is dead\n' "$*" "$watch"
			return 1
		fi
		if [ "${EPOCHREALTIME/./}" -ge "$limit" ]; then
			printf 'waited %s s for: %s\n' $((secs + slack)) "$*"
			note_timing 'a wait ran out'
			return 1
		fi
		nap
	done
	forget_timing
}

# Only where time itself is what a test needs.
nap_ms() {
	local until=$(($(now_us) + $1 * 1000))
	while [ "$(now_us)" -lt "$until" ]; do nap; done
}

# --- processes -------------------------------------------------------------

spawn() {
	local n=${#spawn_pids[@]}
	spawn_out=$BATS_TEST_TMPDIR/spawn.$n.out
	spawn_err=$BATS_TEST_TMPDIR/spawn.$n.err
	"$@" <&0 >"$spawn_out" 2>"$spawn_err" 3>&- &
	spawned=$!
	spawn_pids+=("$spawned")
	printf '$ %s & [pid %s]\n' "$*" "$spawned"
}

spawn_ready() {
	local watch
	spawn "$@"
	watch=$spawned
	wait_until 10 grep -qsx ready "$spawn_out" && return
	cat "$spawn_out" "$spawn_err"
	return 1
}

wait_status() {
	local want=$1 pid=${2:-$spawned} rc=0 watch=''
	wait_until 10 dead "$pid" || return
	wait "$pid" || rc=$?
	note_status "$rc" wait
	assert_eq "$rc" "$want" "status of pid $pid"
}

stop() {
	local pid watch='' slack=8 timing_note=/dev/null
	for pid; do
		# In this order: CONT would hang a leak checker that has begun.
		dead "$pid" || kill -CONT "$pid" 2>/dev/null || :
		dead "$pid" || kill -TERM "$pid" 2>/dev/null || :
	done
	for pid; do
		wait_until 2 dead "$pid" || kill -KILL "$pid" 2>/dev/null || :
		wait "$pid" 2>/dev/null || :
	done
}

# Is it what this test began, and not another that was given its number?  Our
# child, or one that a script of ours left running.
ours() {
	local stat='' mark="^DSUTILS_TEST=$DSUTILS_TEST\$"
	{ IFS= read -rd '' stat <"/proc/$1/stat" || :; } 2>/dev/null
	[[ ${stat##*) } = ?" $$ "* ]] ||
	    DSUTILS_TEST='' grep -qsz "$mark" "/proc/$1/environ"
}

# Processes of this test that still run; the shell of bats itself was started
# before the mark was made and does not bear it.
leftovers() {
	local file pid mark="^DSUTILS_TEST=$DSUTILS_TEST\$"
	for file in $(DSUTILS_TEST='' grep -lsz "$mark" /proc/[0-9]*/environ); do
		pid=${file#/proc/}
		pid=${pid%/environ}
		if alive "$pid"; then
			printf '%s\n' "$pid"
		fi
	done
}

# Every test asks this, so the usual answer takes only one process.
no_leftovers() {
	local mark="^DSUTILS_TEST=$DSUTILS_TEST\$"
	! DSUTILS_TEST='' grep -qsz "$mark" /proc/[0-9]*/environ ||
	    [ -z "$(leftovers)" ]
}

# Print a file without the warning that start_cluster of nats.bash expects.
diagnostics_in() { sed "${EXPECTED_WARNING:+/$EXPECTED_WARNING/d}" "$1"; }
