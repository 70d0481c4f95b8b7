#!/usr/bin/env bats
# shellcheck disable=SC2016
# Tables of the ways in which a job can end, and what becomes of its messages.
# interrupted.bats has ^C, and broken_output.bats has output that is lost.

bats_require_minimum_version 1.8.0
load ../support/helpers

# Print "state/tries" for each message, then "reason/status" for each dead one.
describe_queue() {
	qctl ls "$1" | cut -f 2,4
	qctl dead ls "$1" | cut -f 4,5
}

# A row is "options | script | qpop's status, and the rest of the queue".
check_table() {	# message ...
	local options script expected status row=0
	while IFS='|' read -r options script expected; do
		row=$((row + 1)) status=0
		echo "$options|$script"
		qpush "q$row" "$@"
		# shellcheck disable=SC2086
		qpop -q -n $# -B 10m $options "q$row" sh -c "$script" \
		    </dev/null || status=$?
		assert_eq "$(describe_queue "q$row" | tr '\t' / |
		    xargs echo $status)" "${expected# }"
	done
}

# bats test_tags=quick
@test "job end: the status of a command" {
	check_table a <<-'END'
	            | exit 0                  | 0
	            | exit 1                  | 123 delayed/1
	-r 1        | exit 1                  | 123 dead/1 tries/1
	-r 1        | kill -9 $$              | 123 dead/1 tries/signal 9
	-r 1        | exit 75                 | 123 delayed/0
	            | exit 100                | 123 dead/1 rejected/100
	            | exit 255                | 124 delayed/1
	--ok 255    | exit 255                | 0
	-m          | exit 75                 | 123
	--ok 2      | qctl snooze 1h; exit 2  | 123 delayed/0
	            | qctl snooze 1h; exit 1  | 123 delayed/1
	-r 1 -T 1ms | exec sleep 100          | 123 dead/1 time limit/signal 15
	-k          | exit 127                | 127 ready/1
	END
}

# bats test_tags=quick
@test "job end: the answers of a batch on descriptor 3" {
	check_table a b <<-'END'
	-b 2        | echo 1 65 >&3                | 0
	-b 2        | echo 1 0 >&3; exit 1         | 123 delayed/1
	-b 2 --ok 2 | echo 1 2 >&3; exit 75        | 123 delayed/0
	-b 2        | echo 1 0 >&3; qctl snooze 1h | 123 delayed/0
	-b 2        | echo 2 65 >&3; exit 1        | 123 delayed/1 dead/1 rejected/65
	END
}

# bats test_tags=quick
@test "job end: the answer or the exit of a worker" {
	check_table a <<-'END'
	--worker      | read m; echo 0 >&3; exit 1         | 0
	--worker      | read m; echo 65 bad >&3            | 123 dead/1 bad/65
	--worker      | read m; qctl snooze 1h; echo 0 >&3 | 123 delayed/0
	--worker      | read m; exit 65                    | 123 delayed/1
	--worker -r 1 | read m; qctl snooze 1h             | 123 dead/1 no answer/0
	END
}
