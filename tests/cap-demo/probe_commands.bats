#!/usr/bin/env bats
# shellcheck disable=SC2154	# bats sets status, output, stderr
# cap-demo probe: how it runs commands, and what it does to the net.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/cap-demo

# A store that says yes to every write, and keeps none.
yes='true {key} {value}'

# bats test_tags=timed
@test "cap-demo probe: a command that is not there, 127; one that hangs is killed" {
	spawn_ready partsim -C idle up -n 2
	run -127 cap-demo probe -C idle -W 1s --node n1=a --node n2=b \
	    --get '/nonexistent/x {key}' --put "$yes"
	run cap-demo probe -C idle -J -s 8 -W 1s -r 30 --timeout 100ms --node n1=a \
	    --node n2=b --get 'sh -c "exec sleep 60" {key}' \
	    --put 'sh -c "exec sleep 60" {key} {value}' --keep-empty
	printf '%s\n' "$output" >out
	assert_eq "$(json type=phase ok <out | sort -u)" 0
	[ "$(json type=writes keys=strong unknown <out)" -gt 0 ]
	assert_eq "$(json type=writes keys=strong refused <out)" 0
}

# bats test_tags=timed
@test "cap-demo probe: waiting for a command without output costs no processor" {
	! sanitized || skip 'the sanitizers use the processor themselves'
	local TIMEFORMAT='%U %S' quiet='sh -c "exec sleep 2 >/dev/null" {key}'
	spawn_ready partsim -C idle up -n 2
	{ time cap-demo probe -q -C idle --timeout 1s --node n1=a --node n2=b \
	    --get "$quiet" --put "$quiet {value}" || [ $? -eq 2 ]; } 2>used
	awk '{ print; exit $1 + $2 > 0.3 }' used
}

# bats test_tags=timed
@test "cap-demo probe: what was left out is counted, and an empty line may be a value" {
	spawn_ready partsim -C idle up -n 2
	local probe=(cap-demo probe -C idle -J -W 2s --node n1=a --node n2=b)
	"${probe[@]}" -r 200 --timeout 20s --report r.html \
	    --put 'sh -c "echo {value} >>{key}; exec sleep 1"' \
	    --get "sh -c '$file_get; exec sleep 1'" >out || [ $? -le 2 ]
	[ "$(json type=end skipped <out)" -gt 50 ]
	grep "$(json type=end skipped <out) more operations could not" r.html
	"${probe[@]}" --put "$yes" --get 'sh -c echo {key}' >out || [ $? -eq 2 ]
	assert_match "$(json type=verdict anomaly <out)" 'stale read'
	"${probe[@]}" --put "$yes" --get 'sh -c echo {key}' --keep-empty >out || [ $? -eq 2 ]
	assert_match "$(json type=verdict anomaly <out)" 'value nobody wrote'
}

# bats test_tags=timed
@test "cap-demo probe --keep-empty: printing nothing is still no value" {
	spawn_ready partsim -C idle up -n 2
	mkdir store
	# The first key cannot be written, so it never has a value.
	cap-demo probe -C idle -J -W 1s --node n1=a --node n2=b \
	    --fail-status 3 --keep-empty \
	    --put 'sh -c "case $0 in s1.*) exit 3 ;; esac
		echo $1 >store/$1 && mv store/$1 store/$0" {key} {value}' \
	    --get 'sh -c "cat store/$0 2>/dev/null || :" {key}' >out ||
	    [ $? -eq 2 ]
	assert_eq "$(json type=verdict lincheck <out)" linearizable
}

@test "cap-demo probe: the seed chooses the partition, whatever the net's is" {
	spawn_ready partsim -C idle up -n 4
	groups() {
		cap-demo probe -C idle -J -W 100ms --node n1=a --node n2=b \
		    --get "$file_get" --put "$file_put" "$@" >out || [ $? -le 2 ]
		json type=run groups <out
	}
	local shape seed
	for shape in majority bridge 'bridge n2 mode drop' \
	    majorities-ring; do
		for seed in 7 7 7; do
			groups -s $seed -p "$shape"
		done >same
		assert_eq "$(sort -u same | wc -l)" 1 "$shape"
		for seed in 1 2 3 4 5; do
			groups -s $seed -p "$shape"
		done >others
		[ "$(sort -u others | wc -l)" -gt 1 ]
	done
	assert_eq "$(groups -p 'one n3')" n3/n1,n2,n4
	run -64 cap-demo probe -C idle --node n1=a --node n2=b -W 100ms \
	    --get "$file_get" --put "$file_put" -p 'majority n2'
	# And nothing of all this stays.
	assert_eq "$(find idle -type f)" ''
	partsim -q -C idle quit
	[ ! -e idle ]
}

# What two histories of one seed have at the same time of the schedule is the
# same operation; they share more than so many: same_load min first field a b,
# where first is the number of operations before the load.  The node and one more
# field are compared: around healing, probe changes keys (9) and run kinds (8).
same_load() {
	perl -e '
	    my ($min, $first, $field, @files) = @ARGV;
	    my (@ops, $both);
	    for my $i (0, 1) {
		open(F, "<", "$files[$i].operations") or die;
		my @lines = <F>;
		my $base;
		for (@lines[1 + $first .. $#lines]) {
			my @f = split /\t/;
			$f[0] =~ s/[.]//;
			$base //= $f[0];
			$ops[$i]{$f[0] - $base} = "$f[4] $f[$field]";
		}
	    }
	    for (grep { exists $ops[1]{$_} } keys %{$ops[0]}) {
		$ops[0]{$_} eq $ops[1]{$_} or die "$_: differs\n";
		$both++;
	    }
	    print "$both in both\n";
	    $both > $min or die' "$@"
}

# bats test_tags=slow
@test "cap-demo: what is left out, or waits, changes nothing else of the load" {
	! sanitized || skip 'a process an operation is too slow so'
	spawn_ready partsim -C idle up -n 2
	local probe=(cap-demo probe -C idle -q -s 7 -r 300 -W 2s --node n1=a
	    --node n2=b)
	run -2 "${probe[@]}" --get "$file_get" --put "$file_put" --history fast
	run -2 "${probe[@]}" --get "sh -c '$file_get; exec sleep .5'" \
	    --put 'sh -c "echo {value} >>{key}; exec sleep .5"' --history slow
	same_load 64 8 8 fast slow	# so many start before any is left out
	# Clients that only read until the replicas are equal.
	for i in 1 2; do
		cap-demo -q -s 7 -r 400 -W 2s --weak-writer --history h$i ||
		    [ $? -le 2 ]
	done
	same_load 700 0 9 h1 h2
}

# bats test_tags=timed
@test "cap-demo probe: what the user has cut himself stays" {
	spawn_ready partsim -C idle up -n 4
	partsim -q -C idle hold n1 n4
	partsim -q -C idle cut n2 n3
	spawn cap-demo probe -C idle -W 4s -p n1 --node n1=a --node n2=b \
	    --get "$file_get" --put "$file_put"
	wait_until 60 partsim -q -C idle assert blocked n1 n2
	partsim -q -C idle node late
	wait_status 2
	run -0 partsim -C idle assert open late all
	run -0 partsim -C idle assert blocked n1 n4
	run -0 partsim -C idle assert blocked n3 n2
	run -0 partsim -C idle assert open n1 n2
}

# Start a probe that gets the signal $1 from its own commands while its
# partition is in force.  $2 is an option of env(1).
probe_signalled() {
	cat >store <<-END
		! partsim -q -C idle assert blocked n1 n2 ||
		    { : >sent; kill -$1 \$PPID; }
		exec tail -n 1 "\$1"
	END
	ulimit -c 0
	env "$2" cap-demo probe -C idle -s 1 -W 2s -r 40 --timeout 20s \
	    --node n1=a --node n2=b --put "$file_put" --get 'sh store {key}'
}

# bats test_tags=timed
@test "cap-demo probe: one that is interrupted heals the user's net" {
	spawn_ready partsim -C idle up -n 2
	local sig
	for sig in HUP INT QUIT TERM; do
		run -$((128 + $(kill -l $sig))) probe_signalled $sig \
		    --default-signal
		run -0 partsim -C idle assert open n1 n2
	done
}

# bats test_tags=timed
@test "cap-demo probe: heals even if it is interrupted during a long answer" {
	spawn_ready partsim -C idle up -n 40
	# The eighth verb follows the partition.
	run -143 strace -o trace -e trace=sendto \
	    -e inject=sendto:signal=TERM:when=8 \
	    cap-demo probe -C idle -W 0 -p n1 --node n1=a --node n2=b \
	    --timeout 20s --get "$file_get" --put "$file_put"
	assert_match "$(cat trace)" '"partition n1.n".*"status json.n".*SIGTERM'
	[[ $stderr == *'may remain'* ]] || partsim -C idle assert open n1 n2
}

@test "cap-demo probe: what its commands started ends with it, however it ends" {
	spawn_ready partsim -C idle up -n 2
	# The put at n2 ends the probe once the one at n1 has a child.
	cat >store <<-'END'
		if [ "$1" = n1 ]; then
			flock lock sh -c ': >held; exec sleep 60'
			exit
		fi
		until [ -e held ]; do :; done
		exit 127
	END
	run -127 cap-demo probe -C idle --timeout 60s --node n1=a --node n2=b \
	    --get "$file_get" --put 'sh store {node} {key} {value}'
	wait_until 10 flock -n lock true
}

# bats test_tags=timed
@test "cap-demo probe: a signal while it waits for the net ends all children" {
	spawn_ready partsim -C idle up -n 2
	# The first four puts come before the load.  The others hang.
	cat >store <<-'END'
		echo "$2" >>"$1"
		[ "${2#v}" -le 4 ] || flock -s lock sleep 60
	END
	# The eighth verb precedes the healing.
	run -143 strace -o trace -e trace=sendto \
	    -e inject=sendto:signal=TERM:when=8 \
	    cap-demo probe -C idle -s 1 -W 2s -p n1 --node n1=a --node n2=b \
	    --timeout 60s --get "$file_get" --put 'sh store {key} {value}'
	assert_match "$(cat trace)" '"partition n1.n".*"status json.n".*SIGTERM'
	wait_until 10 flock -n lock true
}

# bats test_tags=timed
@test "cap-demo probe: says when a stopped net may keep the partition" {
	spawn_ready partsim -C idle up -n 2
	run -143 probe_signalled "STOP $spawned; kill -TERM" --default-signal
	assert_match "$stderr" 'idle: .* the partition may remain'
}

# bats test_tags=slow
@test "cap-demo probe: HUP and QUIT stay ignored" {
	spawn_ready partsim -C idle up -n 2
	local sig
	for sig in HUP QUIT; do
		run -2 probe_signalled $sig --ignore-signal=$sig
		rm sent
	done
}

# bats test_tags=timed
@test "cap-demo probe -J: writes that a store overwrote are not called lost" {
	spawn_ready partsim -C idle up -n 2
	run -2 cap-demo probe -C idle -J -W 100ms --node n1=a --node n2=b \
	    --get "$file_get" --put "$file_put"
	assert_match "$output" '"reconcile":null'
	assert_match "$output" '"acked":[1-9].*"lost_unread":null,.*"undone":null,'
}
