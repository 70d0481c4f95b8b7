#!/usr/bin/env bats
# shellcheck disable=SC2154	# bats sets status, output, stderr
# cap-demo run with options that change or break the store, and pacelc.

bats_require_minimum_version 1.8.0
load helpers
load cap-demo

@test "cap-demo run --siblings: merging clients lose nothing of a set" {
	run -0 cap-demo -J -s 17 -W 4s --siblings -c eventual
	printf '%s\n' "$output" >out
	assert_eq "$(json type=set level=eventual lost <out)" 0
	[ "$(json type=end siblings_max <out)" -gt 1 ]
	[ "$(json type=set level=eventual acked <out)" -gt 10 ]
}

@test "cap-demo run --amnesia: replicas that forget break strong reads" {
	local seed
	for seed in {18..25}; do
		run cap-demo -s $seed -W 4s --amnesia
		[ "$status" -ne 1 ] || break
	done
	assert_eq "$status" 1
	assert_match "$output" '--amnesia: replicas forgot'
	assert_match "$output" 'meet: key s[123]: (stale read|new/old inversion)'
	# What the moved partition refused was not refused after healing.
	assert_match "$output" $'\nmoved  majority strong +[0-9]+ +[0-9]+ +[0-9]'
	no_line_longer_than_80 "$output"
}

@test "cap-demo run --amnesia: no eventual write is blamed for what is forgotten" {
	cap-demo -J -s 18 -W 2s -c strong --amnesia --history h >out ||
	    [ $? -le 2 ]
	assert_eq "$(json type=writes undone <out)" 0
	figures h out
}

# bats test_tags=slow
@test "cap-demo run --no-write-back: some seed shows an inversion" {
	local seed
	# Not every violation has a name.
	local named='regular: key s[123]: (new/old inversion|stale read)'
	for seed in 1 2 3 4 5 6; do
		run cap-demo -s $seed -W 5s --no-write-back -c strong
		assert_match "$status" '^[01]$'
		[[ ! $output =~ $named ]] || break
	done
	assert_eq "$status" 1
	assert_match "$output" "$named"
}

@test "cap-demo run --weak-writer: an eventual write undoes strong ones" {
	local seed
	for seed in {1..8}; do
		run cap-demo -s $seed -W 4s --weak-writer
		[ "$status" -ne 1 ] || break
	done
	assert_eq "$status" 1
	assert_match "$output" '--weak-writer: a key is as strong as its weakest writer: key s'
	assert_match "$output" $'\nstrong: behaved CP in this run\n'
}

@test "cap-demo run --skew: what came later loses to a fast clock" {
	run -1 cap-demo -s 20 -W 3s --skew n1=+5s --report r.html
	grep -e '^--skew: the newest stamp wins' r.html
	assert_match "$output" '--skew: .* [1-9][0-9]* acknowledged writes'
	# Its entries are declined where such a clock is not believed.
	run cap-demo -J -s 20 -W 2s --skew n1=+5s --max-skew 1s
	printf '%s\n' "$output" >out
	[ "$(json type=end declined <out)" -gt 0 ]
}

# bats test_tags=slow
@test "cap-demo run: without a verdict, it names the option to change" {
	advice() { cap-demo -J -s 1 -c strong "$@" | json type=verdict summary; }
	# No operation can end in the 100 ms before the partition.
	run -0 advice -n 2 -W 400ms --delay 200ms
	assert_match "$output" 'went unanswered; try a longer run \(-W\)[.]$'
	run -0 advice -n 2 -W 400ms --delay 200ms --timeout 300ms
	assert_match "$output" 'try a longer --timeout[.]$'
	run -0 advice -W 1s --skew n1=+2s --max-skew 1ms
	assert_match "$output" 'try a larger --max-skew[.]$'
}

# --- pacelc ----------------------------------------------------------------------------

# Is every fitted b within 15 % of what is expected?
fits() {
	perl -MJSON::PP -e '
	    while (<STDIN>) {
		$o = decode_json($_);
		next if $o->{type} ne "fit" || !defined $o->{b};
		$n++;
		print "$o->{operation}: b = $o->{b}, $o->{expected} expected\n";
		$off = abs($o->{b} - $o->{expected});
		$bad = 1 if $off > ($o->{expected} > 0 ? 0.15 *
		    $o->{expected} : 0.15);
	    }
	    exit($bad || $n < 4)'
}

# bats test_tags=slow
@test "cap-demo pacelc: b is the number of one-way delays, within 15 %" {
	# A busy machine only ever adds: one run that fits is proof enough.
	local try
	for try in 1 2 3 4; do
		cap-demo pacelc -J -s "2$try" -W 2s \
		    --delays 0,10ms,25ms,50ms >out || [ $? -eq 2 ]
		! fits <out || break
	done
	fits <out
	# The price of no wait: with 50 ms between them reads are stale.
	run -0 json type=delay delay_ms=50 stale_eventual <out
	awk "BEGIN { exit !($output > 0) }"
	assert_eq "$(json type=delay stale_strong <out | sort -u)" 0
}

@test "cap-demo pacelc: the table fits 80 columns, its options work" {
	run -0 pacelc_with_lines -s 23 -n 5 -r 60 -W 1s --delays 0,100ms \
	    --timeout 2s -C kept
	assert_match "${lines[0]}" '^Strong writes waited [0-9.]+ one-way delays, '
	assert_match "${lines[1]}" '^Eventual writes waited [0-9.]+ one-way delays, '
	assert_match "$output" 'fastest tenth = a \+ b x d'
	assert_match "$output" '5 replicas, no partition, 60 operations/s, seed 23'
	no_line_longer_than_80 "$output"
	[ -d kept/n5/data ]
	run -0 pacelc_with_lines -q -s 23 -W 1s --delays 0,100ms --report r.html
	assert_eq "$output" ''
	assert_eq "$(grep -c '<svg' r.html)" 3 plots
	assert_match "$(cat r.html)" 'fastest tenth = a \+ b x d'
	pacelc_with_lines -J -s 23 -W 1s --delays 0,20ms,100ms --history h >out
	run -0 figures h out
	[ "${output% figures}" -gt 50 ]
	# No line goes through one point, however often it is measured.
	run -2 cap-demo pacelc -W 500ms --delays 5ms,5ms
	assert_match "$output" 'strong write +too few'
}

@test "cap-demo pacelc: a figure that was not measured is not 0" {
	local pacelc=(cap-demo pacelc -s 1 -W 500ms --delays '0,200ms'
	    --timeout 200ms)
	run -2 "${pacelc[@]}" --report r.html
	assert_match "$output" $'\nstale strong reads, % +[-0.]+ +-\n'
	"${pacelc[@]}" -J >out || [ $? -eq 2 ]
	assert_eq "$(json type=delay delay_ms=200 stale_strong <out)" null
	assert_eq "$(json type=fit 'operation=strong write' b <out)" null
}

@test "cap-demo pacelc: a slope that noise could explain is no result, 2" {
	local pacelc=(cap-demo pacelc -s 1 -W 1s --delays '0,100us')
	run -2 "${pacelc[@]}" --report r.html
	assert_match "${lines[0]}" '^Noise hides what strong operations wait for'
	assert_match "$output" $'\nstrong write +too noisy for these delays\n'
	no_line_longer_than_80 "$output"
	assert_eq "$(grep -c '<svg' r.html)" 3 plots
	run -2 "${pacelc[@]}" -J
	assert_eq "$(json type=fit b <<<"$output" | sort -u)" null
}

@test "cap-demo run, pacelc: a replica that is gone is 69" {
	local verb
	for verb in 'run -W 3s' 'pacelc -W 2s --delays 0,5ms'; do
		# shellcheck disable=SC2086	# several words
		spawn cap-demo $verb -C kept
		wait_until 10 grep -qs s1 kept/n3/data/log
		kill -KILL "$(pgrep -P "$spawned" -f -- '-i n3')"
		wait_until 60 dead "$spawned"
		wait_status 69
		assert_match "$(cat "$spawn_err")" 'replica n3 ended during the run'
		rm -r kept
	done
}

# bats test_tags=slow
@test "cap-demo run: a replica that hangs is 69, and is ended" {
	local replica
	spawn cap-demo -W 3s -C kept
	wait_until 10 grep -qs s1 kept/n3/data/log
	replica=$(pgrep -P "$spawned" -f -- '-i n3')
	kill -STOP "$replica"
	wait_until 60 dead "$spawned" || kill -KILL "$replica"
	wait_status 69
	assert_match "$(cat "$spawn_err")" 'replica n3 hangs'
	dead "$replica"
}

@test "cap-demo run: an option that broke nothing says so" {
	run cap-demo -s 1 -W 400ms -n 2 --amnesia
	assert_match "$output" '--amnesia: no replica was erased'
	[[ $output != *$'\nmoved '* ]]
	run cap-demo -s 1 -W 400ms -c eventual --no-write-back --weak-writer
	assert_match "$output" 'regular: nothing was judged.*writer: nothing was judged'
}

@test "cap-demo run --skew: the last one counts, and spoils the directory, 65" {
	run cap-demo -q -C kept -W 400ms --skew n9=+1s --skew n1=+1h
	assert_match "$status" '^[012]$'
	assert_eq "$stderr" 'cap-demo: --skew: only the last one counts'
	run -65 cap-demo -C kept -W 400ms
	assert_match "$stderr" 'kept: the clocks of the replicas are ahead'
	assert_eq "$output" ''
}
