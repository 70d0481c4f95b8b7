#!/usr/bin/env bats
# shellcheck disable=SC2016	# programs for awk and perl
# lincheck reads and searches in steps, and changes its way at some sizes.  Each
# test names such thresholds, and wants both verdicts just beyond them.

bats_require_minimum_version 1.8.0
load ../support/helpers

# Turn lines "start end process function key argument result class" into ./h.
history() { tr ' ' '\t' >h; }

# judged STATUS [OPTION ...]
judged() { run "-$1" lincheck "${@:2}" h; }

# history/input_buffer.c: CHUNK
# bats test_tags=quick
@test "thresholds: the end of a long history counts, from a file or a pipe" {
	for last in 9000:0 8999:1; do
		awk -v last="${last%:*}" 'BEGIN {
			for (i = 1; i <= 9000; i++) {
				print 4 * i, 4 * i + 1, "a write k", i, "- ok"
				print 4 * i + 2, 4 * i + 3, "b read k -", i, "ok"
			}
			print "40000 40001 b read k -", last, "ok"
		    }' | history
		[ "$(wc -c <h)" -gt 524288 ]
		judged "${last#*:}"
		run "-${last#*:}" sh -c 'cat h | lincheck'
	done
}

# history/input_buffer.c: a record of more than the first buffer, twice CHUNK
# bats test_tags=quick
@test "thresholds: long values that differ only in their last byte differ" {
	for last in x:0 y:1; do
		perl -e '$long = "v" x 524288;
		    print "1 2 a write k ${long}x - ok\n";
		    print "3 4 b read k - $long$ARGV[0] ok\n"' "${last%:*}" | history
		judged "${last#*:}" -q
	done
}

# open_writes COUNT VALUE ...: writes of unknown outcome, and then these reads.
# The value 0 is written twice, so only a search can decide.
open_writes() {
	{
		printf '%s\n' '1 2 a write k 0 - ok' '3 4 a write k 0 - ok'
		seq "$1" | awk '{ print 5, 6, "w" $1, "write k", $1, "- info" }'
		printf '%s\n' "${@:2}" |
		    awk '{ print 10 * NR, 10 * NR + 1, "a read k -", $1, "ok" }'
	} | history
}

# search/visited.c: USED_MAX
# bats test_tags=quick
@test "thresholds: a write of unknown outcome is used once, however many are" {
	mapfile -t values < <(seq 258)
	open_writes 258 "${values[@]}"
	judged 0
	open_writes 258 "${values[@]}" 257
	judged 1
}

# search/candidates.c: EQUAL_LOOKBACK_MAX; explain/classify_anomaly.c: WINDOW_MAX
# bats test_tags=quick
@test "thresholds: many operations that are alike and concurrent are all counted" {
	for total in 66:0 65:1 67:1; do
		{
			seq 66 | awk '{ print 1, 2, "p" $1, "add k 1 - ok" }'
			echo "3 4 a read k - ${total%:*} ok"
		} | history
		judged "${total#*:}" -m counter
	done
}

# rules/eventual.c: RANGES_MAX.  These adds can make 8192 sums, all of them even.
# bats test_tags=quick
@test "thresholds: a counter with too many possible sums gets no false verdict" {
	for adds in 12:1 13:2; do
		for sum in 6 7; do
			{
				seq "${adds%:*}" |
				    awk '{ print 1, 2, "p" $1, "add k", 2 ^ $1, "- info" }'
				echo "3 4 a read k - $sum ok"
			} | history
			run lincheck -m counter -c eventual h
			assert_match "$sum:$status" "^(6:[0${adds#*:}]|7:${adds#*:})\$"
			[ "$adds:$sum:$status" != 12:1:6:1 ]
		done
	done
}

# rules/eventual.c: ranges of sums are merged when they touch, overlap or nest.
# bats test_tags=quick
@test "thresholds: a counter may have any sum of its indeterminate adds" {
	# Each key has its own random adds, and reads one of their sums.
	perl -e 'srand(1);
	    for my $key (1 .. 400) {
		my $sum = 0;
		for my $process (1 .. 7) {
			my $added = 1 + int(rand(12));
			$sum += $added if rand() < 0.7;
			print "1 2 p$key.$process add k$key $added - info\n";
		}
		print "3 4 r$key read k$key - $sum ok\n";
	    }' | history
	judged 0 -m counter -c eventual
}

# explain/classify_collections.c: LOST_MAX
# bats test_tags=quick
@test "thresholds: more items are lost than a proof names, and all are counted" {
	{
		seq 22 | awk '{ print 2 * $1, 2 * $1 + 1, "a add k", $1, "- ok" }'
		echo '100 101 a read k - 22 ok'
	} | history
	judged 1 -m set -c eventual
	assert_match "$output" '21 of 22 acknowledged are lost, 0 repeated, 0 invented'
}

# drive/client_process.c: READ_LEN and KEEP_MAX; drive/recorder.c: PIECE_LEN
# bats test_tags=quick
@test "thresholds: a long answer of a client is recorded whole" {
	cat >client <<-'END'
		#!/bin/bash
		printf -v blanks %065537d 0
		while read -r function key item; do
			if [ "$function" = write ]; then
				echo ok
			else
				echo "ok ${blanks}end"
			fi
		done >&3
	END
	chmod +x client
	spawn lincheck run register -P 1 -r 50 -s 1 --time 1h -T 1h -o h ./client
	has_two_reads() { [ "$(grep -cs 'end.ok$' h)" -ge 2 ]; } 2>/dev/null
	wait_until 10 has_two_reads
	stop "$spawned"
	assert_eq "$(awk '$4 == "read" && $8 == "ok" { print length($7) }' h | uniq)" \
	    65540
}

# explain/classify_collections.c: LOST_MAX; a search for each item takes minutes
@test "thresholds: many lost items are counted, and the first ones named" {
	{
		seq 150000 | awk '{ print 2 * $1, 2 * $1 + 1, "a add k", $1, "- ok" }'
		echo '400000 400001 b read k - - ok'
	} | history
	judged 1 -m set
	assert_match "$output" '150000 acknowledged items are lost: 1, 2, .* 20, \.\.\.'
}
