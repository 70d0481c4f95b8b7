# shellcheck shell=bash disable=SC2154	# bats sets its variables; run sets status
# timing: tell whether a busy machine may explain why a test has failed.  Loaded by
# helpers.  There are three such causes:
#
#	a wait ran out		that of wait_until, or a command's own
#	a verdict is missing	lincheck or cap-demo could conclude nothing
#	an unplanned election	another node leads than the test had arranged
#
# A helper that meets one notes it, and the next check that passes forgets it.  If
# the test fails in between, its output has the line "timing: CAUSE", and .ci/run
# tries it again.  Every other failure is a wrong answer, and is final.
#
#	check || blame_timing CAUSE	for a check that the helpers cannot judge

timing_note=/dev/null		# A file, so that subshells can write to it.
timing_cause=''			# What was noted when the test failed.

note_timing() { printf '%s\n' "$1" >"$timing_note"; }

forget_timing() { [ ! -s "$timing_note" ] || : >"$timing_note"; }

blame_timing() {
	note_timing "$1"
	return 1
}

# note_status STATUS COMMAND: the test did not expect this status.
note_status() {
	case $1:$2 in
	69:* | 75:* | 79:* | 124:* | 142:*)	# ours, timeout(1), and SIGALRM
		note_timing "a wait ran out (status $1)" ;;
	2:cmp* | 2:diff* | 2:grep* | 2:ls* | 2:\[*)	# A file is missing.
		;;
	2:*)
		note_timing 'a verdict is missing' ;;
	esac
}

# note_answer TEXT: the test did not expect this text, which may say that there
# was no answer in time.  A run that wanted no certain status is judged by now.
note_answer() {
	local no_answer='CLUSTERDOWN|NOANSWER|NOTLEADER|UNKNOWN'
	if [[ $1 =~ (^|$'\n')-?($no_answer)\  ]]; then
		note_timing "a wait ran out (${BASH_REMATCH[2]})"
	elif [[ $1 == *'No verdict'* ]]; then
		note_timing 'a verdict is missing'
	elif [ -n "${unjudged_run-}" ] && [[ $status == 2 || $status == "$1" ]]; then
		note_status "$status" "$unjudged_run"
	fi
}

# Print what may explain this entry of a report, or fail if nothing does.
cause_of_difference() {
	local statuses='2|69|75|79|124|none'
	if [[ $1 == *': not done after '[0-9]* || $1 =~ ', seen '($statuses)( |$) ||
	    $1 =~ came:.*(CLUSTERDOWN|NOANSWER|UNKNOWN|[Tt]imed\ out) ]]; then
		echo 'a wait ran out'
	elif [[ $1 =~ came:.*([Nn]o\ verdict|verdict:\ unknown) ]]; then
		echo 'a verdict is missing'
	elif [[ $1 =~ (came:|seen).*(leader|leads|follower) ]]; then
		echo 'an unplanned election'
	else
		return 1
	fi
}

# note_differences TEXT: this is the report of examples.pl, or of the check of a
# release.  An entry begins with its page or section and a colon.  The first entry
# of each needs a cause, and the later ones may follow from it.
note_differences() {
	local entry cause=''
	while IFS= read -r entry; do
		cause=$(cause_of_difference "$entry") || return 0
	done < <(awk -F : '
	    /^skipped / || /^[0-9]+ checks, / { next }
	    /^[^ ]/ { is_first = !seen[$1]++; if (is_first && entries++) print "" }
	    is_first { printf "%s", $0 }
	    END { if (entries) print "" }' <<<"$1")
	[ -z "$cause" ] || note_timing "$cause"
}

# note_run COMMAND ...: run did not expect the status of this command.
note_run() {
	case $1 in
	*/support/examples.pl | */released/*/check.sh)
		note_differences "$output" ;;
	*)
		note_status "$status" "$*" ;;
	esac
}

# Is this line of the running test an assertion that an election can make false?
# No election explains a learner that has another role, or a term beyond a bound.
asserts_leadership() {
	local asks='assert_eq "\$\((leader|info [^ ]+ (leader|role|term))[ )]'
	local compares='\[ "\$\(leader\)'
	local shows='assert_match "\$output" .*(leader|follower)'
	sed -n "$1p" "$BATS_TEST_FILENAME" | grep -v learner |
	    grep -Eq "^[[:space:]]*($asks|$compares|$shows)"
}

# A node whose data differs stops, so that a wait for "agreed" runs out.  One of an
# old release goes on, and the last status remarks on it.
nodes_have_diverged() {
	grep -qs ' stopped why="the data differs' "$BATS_TEST_TMPDIR"/spawn.*.err ||
	    grep -qs ': its data differs ' status.txt
}

# For the trap on ERR, which also runs in a command substitution that fails.
note_failure() {	# command
	local i
	note_status "$BATS_ERROR_STATUS" "$1"
	[ "$BASH_SUBSHELL" -eq 0 ] || return 0
	! nodes_have_diverged || return 0
	for ((i = 1; i < ${#FUNCNAME[@]}; i++)); do
		[ "${FUNCNAME[i]}" = "$BATS_TEST_NAME" ] || continue
		! asserts_leadership "${BASH_LINENO[i - 1]}" ||
		    note_timing 'an unplanned election'
	done
	[ ! -s "$timing_note" ] || timing_cause=$(<"$timing_note")
}

report_timing() { [ -z "$timing_cause" ] || echo "timing: $timing_cause"; }
