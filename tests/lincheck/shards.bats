#!/usr/bin/env bats
# lincheck run: several keys, stores with shards, and reads of a set under load.

bats_require_minimum_version 1.8.0
load ../support/helpers

# n1 and n2 have every second key.  The test decides what n3 does with n1's.
TWO_SHARDS='return "fail" if ($node eq "n2") != $key_number % 2;'
# Each node has every third key, and refuses the others.
SHARDS='return "fail" if $node ne "n" . ($key_number % 3 + 1);'

setup() {
	setup_test
	export PARTSIM_NET=net
	spawn_ready partsim up -n 3
}

# drive status workload code [option ...]: see scripted_client.pl for the code.
# The first operations of so many clients reach all keys, however late they are.
drive() {
	run "-$1" lincheck run "$2" -n n1,n2,n3 -P 15 -s 1 -T 1m --time 1 -o h "${@:4}" \
	    "$BATS_TEST_DIRNAME/scripted_client.pl" '{node}' "$3"
}

# bats test_tags=timed
@test "shards: --keys finds the shard that keeps nothing" {
	drive 0 set "$SHARDS" --keys 5
	assert_eq "$(grep -P '\tadd\t.*ok$' h | cut -f 5 | sort -u | wc -l)$stderr" 5
	drive 1 set "$SHARDS"'return "ok" if $node eq "n3"' --keys 5 --settle 2
	lost=$(grep -cP '\tn3\S*\tadd\t.*ok$' h)
	assert_match "$output" "items: $lost of "
}

# bats test_tags=timed
@test "shards: a single key cannot tell shards from replicas that never sync" {
	drive 2 register 'return "fail" if $node eq "n3"' --settle 1
	drive 2 set "$SHARDS" --settle 2
	assert_match "$output" 'the final reads at n2 did not complete'
	assert_match "$stderr" '^lincheck: h: n2,n3 never took a write.*--keys$'
	# These replicas refuse writes, but they have the items.
	drive 0 set 'return "fail" if $writes && $node ne "n1"'
	assert_eq "$stderr" ''
}

# bats test_tags=timed
@test "shards: a register may be sharded, too" {
	drive 0 register "$SHARDS"
	assert_match "$output" ' [1-9][0-9]* failed.*verdict: linearizable'
}

# bats test_tags=timed
@test "shards: a key that no node reads leaves the verdict unknown" {
	unread='return "fail" if $key_number == 1 && !$writes;'
	drive 2 set "$unread$SHARDS" --keys 3 --settle 1
	assert_match "$output" 'every node refused the final read of the key k\w+_1\)'
	drive 2 register "$unread$SHARDS" --settle 1
	drive 2 set 'exit if $node eq "n3" && !$writes;'"$SHARDS" --keys 3 --settle 1
	assert_match "$output" 'the final reads at n3 did not complete'
}

# bats test_tags=timed
@test "shards: a replica that refuses at first is still read, and judged" {
	drive 1 set 'if ($node eq "n3") { return $writes || mkdir("once") ? "fail" : "ok" }' \
	    --settle 2
	assert_match "$output" 'missing from only some final reads'
}

# bats test_tags=timed
@test "shards: the replica of a shard is waited for, too" {
	drive 1 set "$TWO_SHARDS"'if ($node eq "n3") {
	    return $writes || mkdir("once$key_number") ? "fail" : "ok" }' --keys 4 --settle 2
	assert_match "$output" 'missing from only some final reads'
	drive 0 set "$TWO_SHARDS"'return "fail" if $node eq "n3"' --keys 4 --settle 1
	assert_match "$stderr" 'n3 never took a write'
}

# bats test_tags=timed
@test "shards: only a deposed primary may refuse a key that it has served" {
	once='return "fail" if $node eq "n3" && !mkdir("once");'
	drive 2 register "$TWO_SHARDS"'return "fail" if $node eq "n3" && $writes;'"$once" \
	    --settle 1
	assert_match "$output" 'the final reads at n3 did not complete'
	rmdir once
	drive 0 set "$TWO_SHARDS$once" --keys 4 --settle 1
	assert_match "$stderr" '^lincheck: h: n3 refused the final read of keys that it had served'
}

# bats test_tags=timed
@test "shards: a warning names a key that takes no writes" {
	drive 0 set 'return "fail" if $writes && $key_number == 1' --keys 3
	assert_match "$stderr" '^lincheck: h: the key k\w+_1 never took a write$'
	drive 0 register 'return "fail" if $writes && $key_number == 1 && !mkdir("once")' \
	    -n n1 -P 1 --time 3
	assert_match "$stderr" '^lincheck: h: the key k\w+_1 took no writes at the end$'
}

# bats test_tags=timed
@test "shards: a warning names a client that ignores the key" {
	run -1 lincheck run set --keys 2 -P 1 --time 1 --settle 1 sh -c '
	    while read -r f key n; do
	        if [ $f = add ]; then echo $n >>all; echo ok; else echo ok $(cat all); fi
	    done >&3'
	assert_match "$stderr" 'the client must not ignore the key'
}

# bats test_tags=quick
@test "shards: --keys is for sets, and --ver is still --version" {
	for words in 'set --keys 0' 'set --keys 1025' 'queue --keys 2'; do
		run -64 lincheck run $words true
	done
	for option in --v --ve --ver --vers; do
		assert_eq "$(lincheck run set $option)" "$(lincheck -V)"
	done
}

# bats test_tags=timed
@test "sets: above eventual, a replica that lags during the load is found" {
	# n2 is empty for as long as anybody writes.
	lags='return "ok" if !$writes && $node eq "n2" && time <= (stat("items"))[9] + 1'
	drive 1 set "$lags" -c linearizable --settle 10 -P 3 --time 4
	assert_eq "$(awk -F '\t' '$4 == "read" { reads++ } $4 == "add" { early = reads }
	    END { print (early > 0) }' h)" 1
	drive 0 set "$lags" --settle 10
	drive 0 set "$SHARDS" -c linearizable --keys 4
}

# bats test_tags=timed
@test "sets: among many keys, the one that was just written is read" {
	drive 0 set '' -c linearizable --keys 1024 -n n1 -P 1 --time 2
	assert_eq "$(awk -F '\t' '/final reads/ { exit } $4 == "add" { key = $5 }
	    $4 == "read" { reads++; others += $5 != key }
	    END { print (reads > 0), others }' h)" '1 0'
}

# bats test_tags=timed
@test "sets: a read during the load is never a final one" {
	drive 0 set '' -c sequential
	# One more client lagged, and read between the last add and the final reads.
	awk -v OFS='\t' '{ print } $4 == "add" { key = $5; end = $2 }
	    END { time = sprintf("%.9f", end + 1e-7)
	        print time, time, "late", "read", key, "-", "-", "ok" }' h >lagged
	run -0 lincheck -m set -c eventual lagged
	sort -r lagged >sorted
	run -0 lincheck -m set -c eventual sorted
	grep -v '^#' lagged >unmarked
	run -1 lincheck -m set -c eventual unmarked
}

# bats test_tags=timed
@test "sets: reads grow rarer, and stay under 16 MiB" {
	cat >client <<-'END'
		open(my $answers, '>&=', 3) or die;
		while (<STDIN>) {
			$items .= " $1" if /^add\t\S+\t(\d+)/;
			syswrite($answers, /^add/ ? "ok\n" : "ok$items\n");
		}
	END
	spawn lincheck run set -c linearizable -P 1 -r 0 --time 1h -o h perl client
	wait_until 120 grep -qsP '\tadd\t\S+\t40000\t' h
	stop "$spawned"
	read -r early late len < <(awk -F '\t' '$4 == "add" { half = int($6 / 20000) }
	    $4 == "read" { reads[half]++; len += length($0) }
	    END { print reads[0], reads[1], len }' h)
	[ "$late" -gt 0 ]
	[ "$early" -gt $((10 * late)) ]
	[ "$len" -lt $((16 << 20)) ]
}

@test "sets: a long history of a lagging replica is judged without a search" {
	# Five clients add in turn, and a sixth reads what was there 50 adds ago.
	history() {
		awk -v OFS='\t' -v skipped="$1" 'BEGIN { for (i = 1; i <= 2000; i++) {
		    print i, i + 0.4, i % 5, "add", "k", i, "-", "ok"
		    if (i > 50 && i - 50 != skipped)
		        items = items " " i - 50
		    if (i % 20 == 0 && i > 50)
		        print i + 0.5, i + 0.9, 5, "read", "k", "-", substr(items, 2), "ok"
		} }' >h
	}
	history 0
	run -0 lincheck -m set -c sequential --states 100000 h
	history 1000
	run -1 lincheck -m set -c sequential --states 100000 h
}
