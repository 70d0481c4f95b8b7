#!/usr/bin/env bats
# shellcheck disable=SC2154,SC2016,SC2034	# bats sets status, output, stderr
# Files of the log that have lost their end, as by fsck or an interrupted copy.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/raft

log=raft/n1/data/log

setup() { setup_raft; }

# A power cut can leave the note of the log's end too old to show any loss.
cut_power() {
	node_kill KILL 1
	: >"$log/last"
}

# Sets $segment, and the offsets $begin and $end of the batch with the key k3.
write_three_keys() {
	local i
	cluster 1
	for i in 1 2 3; do raftctl -W 30 put "k$i" "VALUE-$i"; done
	cut_power
	segment=$(grep -l VALUE-3 "$log"/open-*)
	read -r begin end < <(perl -0777 -ne '
	    my ($begin, $end) = (8, 8);
	    while ($end < index $_, "VALUE-3") {
		$begin = $end;
		$end += 32 + unpack "V", substr $_, $begin + 28, 4;
	    }
	    print "$begin $end\n"' "$segment")
}

start_is_refused() {
	run -65 timeout 20 raftnode -i 1
	assert_match "$stderr" 'truncated inside an entry.*raftctl recover'
}

starts_with_keys() {
	node_start 1
	assert_eq "$(raftctl -W 30 list | cut -f 1 | xargs)" "$1"
	node_kill KILL 1
}

# bats test_tags=quick
@test "truncated log: every start gives 65 until a recovery, which keeps a copy" {
	write_three_keys
	truncate -s $((end - 9)) "$segment"
	cp "$segment" found
	start_is_refused
	start_is_refused
	run -0 raftnode -i 1 --last
	run -1 raftctl recover
	assert_match "$stderr" 'a recovery loses that entry'
	cmp found "$segment"
	[ ! -e "$log/preview" ]
	start_is_refused
	run -0 raftctl recover -y
	starts_with_keys 'k1 k2'
	cmp found "$log"/damaged-*
	starts_with_keys 'k1 k2'
}

@test "truncated log: a recovery applies nothing after the gap" {
	local term index
	write_three_keys
	cp -a --sparse=always raft whole
	read -r term index < <(raftnode -C whole -i 1 --last)
	{ head -c 8 "$segment"; tail -c +$((begin + 1)) "$segment"; } >later
	cp later "$log/open-10"
	truncate -s "$(grep -abo VALUE-2 "$segment" | cut -d : -f 1)" "$segment"
	mv "$segment" "$log/open-9"
	run -0 raftnode -i 1 --last
	[ "${output#"$term "}" -le $((index - 2)) ]
	run -0 raftctl recover -y
	starts_with_keys k1
	cmp later "$log"/damaged-*-open-10
}

@test "truncated log: the cut is noticed in each part of a batch" {
	local len
	write_three_keys
	for len in $((end - 1)) $((begin + 32)) $((begin + 31)) $((begin + 16)) \
	    $((begin + 15)) $((begin + 4)) 20 8 1; do
		truncate -s "$len" "$segment"
		start_is_refused
	done
	run -0 raftctl recover -y
	starts_with_keys ''
}

@test "truncated log: a recovery that cannot keep its copy cuts nothing off" {
	write_three_keys
	truncate -s $((end - 9)) "$segment"
	cp "$segment" found
	run -0 raftctl recover -y
	DSUTILS_FAULT=rename:1:EIO run -74 timeout 20 raftnode -i 1
	assert_match "$stderr" 'cannot keep a copy'
	cmp found "$segment"
}

@test "truncated log: a node that has lost only unused room starts" {
	local zeros
	write_three_keys
	for zeros in 16 7 0; do
		truncate -s $((end + zeros)) "$segment"
		truncate -s "$zeros" "$log/open-99"
		cp -a --sparse=always raft "copy$zeros"
		RAFT_DIR=$PWD/copy$zeros starts_with_keys 'k1 k2 k3'
	done
}

@test "truncated log: a torn count that points beyond the file is no truncation" {
	write_three_keys
	printf '\0\0\4' |
	    dd of="$segment" bs=1 seek=$((end + 8)) conv=notrunc status=none
	starts_with_keys 'k1 k2 k3'
}

@test "truncated log: a node whose only snapshot is empty exits with 65" {
	cluster 1
	raftctl -W 30 snapshot
	raftctl -W 30 put key VALUE
	cut_power
	# Only an open segment follows a snapshot that a node has just fetched.
	rm "$log"/0*-0*
	truncate -s 0 "$log"/snapshot-*[0-9]
	run -65 timeout 20 raftnode -i 1
	assert_match "$stderr" 'snapshot .* is missing'
}
