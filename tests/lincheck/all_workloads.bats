#!/usr/bin/env bats
# What holds for every workload of lincheck run.  A new one is tested unasked.

bats_require_minimum_version 1.8.0
load ../support/helpers

FILES=$BATS_TEST_DIRNAME/file_client.pl

list_workloads() {
	lincheck run -h | sed -En '/^A client reads/,$ s/^  ([a-z][a-z-]*) .*/\1/p'
}

# judge status store [option ...]: run $workload against a store of its $model.
judge() {
	echo "$workload with a $2 store"
	run "-$1" lincheck run "$workload" -n a,b -s 1 --time 0.5 "${@:3}" \
	    "$FILES" "$2" "$model"
}

# A busy machine needs longer for the operations that show a loss.
convict_lossy_store() {
	local time count
	for time in 0.5 2 8; do
		run lincheck run "$workload" -n a,b -s 1 --time $time --settle 1 \
		    "$FILES" broken "$model"
		read -r _ count _ <<<"$output"
		if [ "$status" = 1 ] || [ "$count" -ge 80 ]; then break; fi
	done
	assert_eq "$status" 1 "$workload with a broken store"
	assert_match "$output" 'verdict: not-'
}

# bats test_tags=quick,timed
@test "table: each workload tells correct, late, lossy and refusing stores apart" {
	[ "$(list_workloads | wc -l)" -ge 5 ]
	for workload in $(list_workloads); do
		model=''
		judge 2 refusing -J
		assert_eq "$(jq -r .verdict <<<"$output")" unknown
		model=$(jq -r .model <<<"$output")

		judge 0 correct
		assert_match "$output" ' 0 indeterminate'
		assert_eq "${lines[-1]}" "history: $workload-2.tsv"
		assert_eq "$stderr" ''

		convict_lossy_store

		# Only a workload that cannot be judged as eventual refuses this.
		run lincheck run "$workload" -c eventual ./absent
		[ "$status" != 64 ] || continue
		rm -f first_write
		judge 0 late -c eventual
	done
}

@test "table: each workload can be judged as linearizable" {
	for workload in $(list_workloads); do
		run -127 lincheck run "$workload" -c linearizable ./absent
	done
}

has_lines() { [ "$(wc -l <h)" -gt "$1" ]; } 2>/dev/null

# Print a checksum of the first 100 requests of one client.
first_requests() {
	rm -f h
	spawn lincheck run "$@" -P 1 -r 0 -s 7 --time 1h -o h "$FILES"
	wait_until 10 has_lines 101
	stop "$spawned"
	sed -n 2,101p h | cut -f 4-6 | sed -E 's/k[0-9a-f]{6}_/k/g' | cksum >sum
}

@test "table: a seed gives the same operations as in 0.5.0" {
	while read -r wanted words; do
		# shellcheck disable=SC2086
		first_requests $words
		assert_eq "$(cut -d ' ' -f 1 sum)" "$wanted" "$words"
	done <<-END
		244611403 register
		2296468368 set --keys 3
		2358163186 set --keys 3 -c linearizable
		3682781566 queue
		3216225108 list-append
	END
}
