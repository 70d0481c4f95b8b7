#!/usr/bin/env bats
# shellcheck disable=SC2154	# bats sets status, output, stderr
# The report that tests/bench.sh writes from the tables of its scripts.

bats_require_minimum_version 1.8.0
load ../support/helpers

setup() { setup_test; }

@test "bench: the report gives every ratio as our time divided by theirs" {
	printf '%s\n' 'frob: Frobbing' $'\tfrobs/s' $'\tseconds for a frob' >kept
	cat >tables <<-'END'
	## frob

	Peer: frobd 1.0

	frobs/s | ours | peer | ratio | target
	--------|-----:|-----:|-------|-------
	frobd   | 2.0M | 500k | 4.0 (2.0-5.0) | >= 2
	MiB     | 12   |      | (11-13) |

	seconds for a frob | ours | peer | ratio | target
	--------|-----:|-----:|-------|-------
	frobd   | 1.0  | 4.0  | 0.25 (0.20-0.50) |

	not kept | ours | peer | ratio | target
	--------|-----:|-----:|-------|-------
	END
	run -0 awk -f "$REPO/tests/bench/keep.awk" kept tables
	assert_match "$output" '## Frobbing..Measured by `frob.sh`, with frobd 1.0'
	assert_eq "$(awk -F '|' '/^(frobd|MiB) / { print $4 $5 }' <<<"$output")" \
	    $' 0.25 (0.20-0.50)\n (11-13)\n 0.25 (0.20-0.50)'
	[[ $output != *'not kept'* ]]
	printf '\tmissing\n' >>kept
	run -1 awk -f "$REPO/tests/bench/keep.awk" kept tables
	assert_eq "$stderr" 'not measured: frob: missing'
}
