#!/usr/bin/env bats
# shellcheck disable=SC2154	# bats sets status, output, stderr
# cap-demo run: its histories, and the figures that are computed from them.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/cap-demo

# bats test_tags=timed
@test "cap-demo run: the same seed asks the same of the same" {
	for i in 1 2; do
		cap-demo -J -s 99 -W 1s --history h$i >out$i || [ $? -le 2 ]
		# Until an answer decides what comes next, all is the same.
		cut -f 4,5 h$i | head -n 20 >begin$i
	done
	assert_eq "$(json type=run groups <out1)" "$(json type=run groups <out2)"
	cmp begin1 begin2
	cap-demo -J -s 98 -W 1s --history h3 >/dev/null || [ $? -le 2 ]
	cut -f 4,5 h3 | head -n 20 >begin3
	run -1 cmp begin1 begin3
}

# bats test_tags=timed
@test "cap-demo run --history: lincheck says the same of the files" {
	run -0 cap-demo -q -s 13 -W 2s --history h
	assert_eq "$output" ''
	run -0 lincheck h
	assert_eq "$output" linearizable
	run -1 lincheck h.eventual
	assert_eq "${lines[0]}" not-linearizable
}

# bats test_tags=timed
@test "cap-demo run --history: whatever its name, and nothing of an earlier run" {
	run -0 cap-demo -J -c strong -s 15 -W 2s --history -h
	assert_eq "$(json type=verdict lincheck <<<"$output")" linearizable
	run -0 lincheck -- -h
	# There were no strong operations now.
	run -0 cap-demo -q -c eventual -s 15 -W 2s -p halves --history -h
	run -2 lincheck -- -h
	assert_eq "${lines[0]}" unknown
}

# bats test_tags=slow
@test "cap-demo run: its figures are those of its history" {
	local options
	for options in '' '-c strong --delay 20ms --timeout 60ms' \
	    '-c eventual --siblings' '--weak-writer' '--skew n1=+5s'; do
		# shellcheck disable=SC2086	# several words
		cap-demo -J -s 3 -W 3s $options --history h --report r.html \
		    >out || [ $? -le 2 ]
		run -0 figures h out
		[ "${output% figures}" -gt 60 ]
	done
	# They would be missed.
	sed 's/"acked":[0-9]*/"acked":7777/' out >other
	run -1 figures h other
	assert_match "$output" 'acked: told 7777, the history has [0-9]'
	sed 's/"converged_ms":[0-9]*/"converged_ms":7777/' out >other
	if awk '$7 == "after" && $9 == "write" && $10 ~ /^[sem][0-9]/ &&
	    $1 < 3 { n++ } END { exit !n }' h.operations; then
		run -1 figures h other
		assert_match "$output" 'writes before the replicas were equal'
	fi
	# The page has the same.
	perl -MJSON::PP -0 -e '
	    open(F, "<", "r.html") or die; my $page = <F>;
	    for (map { decode_json($_) } split /\n/, <STDIN>) {
		next if $_->{type} ne "phase";
		my $row = join "<td>", @$_{qw(phase side level tried ok refused
		    unknown)};
		$page =~ /<td>\Q$row\E<td>[^\n]*<td>$_->{stale}\n/ ||
		    $page =~ /<td>\Q$row\E<td>[^\n]*<td>$_->{stale}</ or die $row;
		$rows++;
	    }
	    $rows >= 12 or die' <out
}

# bats test_tags=timed
@test "cap-demo run --history: a file that lacks something in the middle is 74" {
	run -74 strace -f -o trace -P "$PWD/h.operations" -e trace=write \
	    -e inject=write:error=ENOSPC:when=2 \
	    cap-demo -q -W 1s -s 5 --history h
	assert_match "$stderr" 'h.operations: not all of it could be written'
}

@test "cap-demo --history: a file that cannot be made is noticed at the start" {
	spawn_ready partsim -C idle up -n 2
	local name
	for name in h h.eventual h.operations; do
		mkdir $name
		run -73 cap-demo probe -C idle -W 100ms --node n1=a --node n2=b \
		    --get 'touch ran {key}' --put 'touch ran {key} {value}' \
		    --history h
		assert_eq "$stderr" "cap-demo: $name: Is a directory"
		[ ! -e ran ]
		rm -r h*
	done
}

@test "cap-demo --history: the report does not overwrite it" {
	run -64 cap-demo -W 400ms --history h --report ./h
	assert_match "$stderr" 'the report would overwrite the history'
	run -64 cap-demo pacelc -W 400ms --history h --report h.operations
}

@test "cap-demo: the result does not overwrite history or report" {
	run -64 sh -c 'cap-demo -W 400ms --report out >out'
	assert_match "$stderr" 'out: standard output goes there, too'
	run -64 sh -c 'cap-demo -qJ -W 400ms --history h >h.eventual'
	cap-demo -q -W 400ms --report /dev/stdout >out || [ $? -le 2 ]
	grep '</html>' out
}

@test "cap-demo: output that is lost line by line gets no wrong cause" {
	! sanitized || skip 'stdbuf is loaded before the sanitizer'
	run -74 sh -c 'stdbuf -oL cap-demo -V >/dev/full'
	assert_eq "$stderr" 'cap-demo: stdout: not all of it could be written'
}

@test "cap-demo: the result is printed even if a file fails in the end" {
	spawn_ready partsim -C idle up -n 2
	local probe=(cap-demo probe -C idle -J -W 100ms --node n1=a --node n2=b
	    --get "$file_get" --put "$file_put")
	ln -s /dev/full full
	run -74 "${probe[@]}" --history full --report r.html
	assert_match "$stderr" '^cap-demo: full: not all of it .*: No space left'
	assert_match "$output" '"type":"verdict"'
	assert_eq "$(json type=end status <<<"$output")" 74
	[ -s full.operations ]
	[ -s r.html ]
	run -74 "${probe[@]}" --report full
	assert_match "$output" '"type":"verdict"'
	assert_eq "$(json type=end status <<<"$output")" 74
	mkdir out
	run -73 "${probe[@]}" --report out/r.html \
	    --get 'sh -c "rm -rf out; tail -n 1 {key}"'
	assert_eq "$(json type=end status <<<"$output")" 73
	run -74 cap-demo pacelc -W 200ms --delays 0,5ms --report full \
	    --history p
	[ -s p.operations ]
	mkdir out
	run -73 "${probe[@]}" --history out/h \
	    --get 'sh -c "rm -rf out; tail -n 1 {key}"'
	assert_match "$output" '"type":"verdict"'
}

@test "cap-demo --history: a FIFO is opened once" {
	spawn_ready partsim -C idle up -n 2
	mkfifo h
	spawn sh -c 'exec cat h >got'
	local reader=$spawned
	spawn cap-demo probe -C idle -W 100ms --node n1=a --node n2=b \
	    --get "$file_get" --put "$file_put" --history h
	wait "$reader"
	grep write got
	wait_status 2
}

# bats test_tags=timed
@test "cap-demo run: p99 of few operations is the slowest" {
	spawn_ready partsim -C idle up -n 2
	mkdir store
	cap-demo probe -C idle -J -s 79 -W 2s -r 20 --node n1=a --node n2=b \
	    --get 'sh -c "cat store/{key} 2>/dev/null || true"' --history h \
	    --put 'sh -c "echo {value} >store/{key}
		! mkdir store/first 2>/dev/null || exec sleep .4"' \
	    >out || [ $? -le 2 ]
	run -0 json type=phase phase=before p99_ms <out
	[ "${output%.*}" -ge 400 ]
}

# bats test_tags=timed
@test "cap-demo run -C: what the run before left is not this one's" {
	mkdir kept
	cap-demo -q -C kept -c strong -W 1s -s 1 --history kept/strong.tsv ||
	    [ $? -le 2 ]
	cap-demo -J -C kept -c strong -W 1s -s 1 >out || [ $? -le 2 ]
	assert_eq "$(json type=verdict lincheck <out)" linearizable
	[ -s kept/strong.tsv ]
}

# bats test_tags=timed
@test "cap-demo run: writes that could not be read at the end are not called lost" {
	# A replica that wakes up late takes an answer that has come meanwhile.
	cap-demo -J -s 3 -W 2s --delay 200ms --timeout 30ms >out || [ $? -le 2 ]
	run -0 json type=writes keys=mixed level=eventual unmeasured <out
	[ "$output" -gt 0 ]
	assert_eq "$(json type=writes keys=mixed lost_unread <out | sort -u)" 0
}

# bats test_tags=timed
@test "cap-demo --history -: prints the strong history, and the rest on stderr" {
	local run=(cap-demo -s 1 -W 400ms --timeout 9s --history -)
	"${run[@]}" -J >history 2>result || [ $? -eq 2 ]
	run -0 lincheck history
	assert_eq "$(grep -c 'ok$' history)" \
	    "$(json type=verdict level=strong operations <result)"
	run cap-demo pacelc -W 200ms --delays 0,1ms --timeout 9s --history -
	assert_match "$stderr" 'no partition'
	lincheck <<<"$output"
	run -74 sh -c '"$@" >/dev/full' sh "${run[@]}"
	assert_match "$stderr" 'stdout: not all.*cut links'
	assert_eq "$(find . -name '-*')" ''
}
