#!/usr/bin/env bats
# Transactions on lists: how they are read, and how a violation is told.
# tests/unit/lincheck_txn_test.c compares the verdicts with a naive judge.

bats_require_minimum_version 1.8.0
load ../support/helpers

# Each "steps[=reads[=class]]" is a transaction of its own process; a comma ends
# a read.  They all overlap, unless $apart is 1.
txns() {
	printf '%s\n' "$@" | awk -F = -v OFS='\t' -v apart="${apart-0}" '{
	    gsub(",", "\\n", $2)
	    print NR, (apart ? NR ".5" : 9999), "p" NR, "txn", "-", $1, $2,
		($3 == "" ? "ok" : $3) }' >h
}

# shows anomaly strongest transaction ...
shows() {
	txns "${@:3}"
	run -1 lincheck -c all h
	assert_eq "${lines[0]}" "$2"
	assert_eq "${lines[2]%%;*}" "$1"
}

# bats test_tags=quick
@test "transactions: each anomaly has its two names and its level" {
	both='append x 1;append y 1'
	shows 'write cycle (G0)' none "$both" 'append x 2;append y 2' 'r x;r y=1 2,2 1'
	shows 'read of an item nobody appended (garbage-read)' none 'r x=7'
	assert_match "$output" 'use --init-unknown'
	run -0 lincheck --init-unknown h
	shows 'append applied twice (duplicate-elements)' none "$both" 'r x=1 1'
	shows 'reads that diverge (incompatible-order)' not-strict-serializable \
	    "$both" 'append x 2' 'r x=1' 'r x=2'
	run -2 lincheck -c read-uncommitted h
	shows 'aborted read (G1a)' read-uncommitted "$both==fail" 'r x=1'
	shows 'intermediate read (G1b)' read-uncommitted 'append x 1;append x 2' 'r x=1'
	shows 'circular information flow (G1c)' read-uncommitted \
	    'append x 1;r y=1' 'append y 1;r x=1'
	shows 'read of an item not yet appended (future-read)' read-uncommitted \
	    'r x;append x 1=1'
	shows 'read skew (G-single)' read-committed "$both" 'r x;r y=1,'
	shows 'read skew (G-single)' monotonic-atomic-view "$both" 'r x;r y=,1'
	shows 'non-repeatable read (G-single)' monotonic-atomic-view "$both" 'r x;r x=,1'
	shows 'transaction contradicts itself (internal)' monotonic-atomic-view \
	    'append x 1;r x'
	shows 'lost update (G-single)' read-atomic 'r x;append x 1' 'r x;append x 2'
	assert_match "$output" 'suppose .*Every other order'
	shows 'long fork (G-nonadjacent)' parallel-snapshot-isolation \
	    'append x 1' 'append y 1' 'r x;r y=1,' 'r x;r y=,1'
	shows 'write skew (G2-item)' snapshot-isolation 'r x;append y 1' 'r y;append x 1'
	apart=1 shows 'stale read (G-single-realtime)' strong-session-serializable \
	    "$both" 'r x'
	assert_match "$output" 'p1  \|-A-+\|'
	run -0 lincheck -v -c sequential h
	assert_eq "$(cut -f 1 <<<"$output" | xargs)" 'sequential 2 1'
	sed -i s/p2/p1/ h
	run -1 lincheck -c causal h
	assert_match "${lines[1]}" 'G-single-process.; serializable is the strongest'
}

# bats test_tags=quick
@test "transactions: unread appends may have no order, although each pair has" {
	# Writers 1 and 2 share a key, and so do 3 and 4.  Each of a pair misses
	# both of the other, so all four orders close a long fork.
	shows 'long fork (G-nonadjacent)' parallel-snapshot-isolation \
	    'append x 1;append a 1;r c;r d=,' 'append x 2;append b 1;r c;r d=,' \
	    'append y 1;append c 1;r a;r b=,' 'append y 2;append d 1;r a;r b=,'
}

# bats test_tags=quick
@test "transactions: the shortest cycle, as text, JSON and SVG" {
	mapfile -t middle < <(seq -f 'append <x> %.0f' 2 49)
	txns 'append <x> 1;append y 1' "${middle[@]}" 'r z;r y;append <x> 50=,' \
	    "r <x>=$(seq -s ' ' 50)"
	run -1 lincheck -c serializable --svg h.svg h
	assert_eq "$output" "not-serializable
read skew (G-single); read-atomic is the strongest level that holds
  A  line 1, process p1: append <x> 1; append y 1
  B  line 50, process p50: ...; r y -> []; append <x> 50
A -> B  B's 50 came into <x> after A's 1 (read at line 51)
B -> A  B read y without A's 1"
	grep -q "ww: B's 50 came into &lt;x&gt; after" h.svg
	run -1 lincheck -J h
	assert_eq "$(jq -c '[.model, .term, .strongest, .levels.causal,
	    .window[].lines[], .cycle[].edge]' <<<"$output")" \
	    '["list-append","G-single","read-atomic",true,1,50,"ww","rw"]'
}

# bats test_tags=quick
@test "transactions: events in every format, with or without a function" {
	set -- invoke '[[:append 1 5]]' ok '[[:append 1 5]]' \
	    invoke '[[:r 1 nil]]' ok '[[:r 1 [5]]]'
	printf '0\t:%s\t:txn\t%s\n' "$@" >txt
	printf '{:process 0 :type :%s :value %s}\n' "$@" >edn
	printf '{"process":0,"type":"%s","value":%s}\n' "$@" |
	    sed -E 's/:(r|append)/"\1"/; s/nil/null/; s/ /,/g' >json
	for file in txt edn json; do
		run -0 lincheck "$file"
		assert_eq "$output" strict-serializable
		run -1 lincheck <(sed 's/\[5]/[]/' "$file")
		run -65 lincheck <(sed '4s/1/2/' "$file")
		assert_match "$stderr" 'line 3: txn: the answer is that of another'
	done
}

# bats test_tags=quick
@test "transactions: what cannot be judged is refused, or has no verdict" {
	for bad in 'append x 1' 'r x;r y=1' 'r x=1,2' 'w x 1' 'append x'; do
		txns 'append x 1' "$bad"
		run -65 lincheck h
		assert_match "$stderr" 'line 2: txn: '
	done
	txns 'append x 1'
	run -2 lincheck h
	txns 'append x 1==fail' 'append x 1==info' 'r x=1'
	run -0 lincheck h
	run -2 lincheck -c regular h
	run -64 lincheck -c repeatable-read h
	run -2 lincheck -c causal <(sed 's/\tp./\t-/' h)
}

# bats test_tags=quick
@test "transactions: registers keep the strict verdict, and say so" {
	printf '0\t:%s\t:txn\t%s\n' invoke '[[:w 1 5]]' ok '[[:w 1 5]]' \
	    invoke '[[:r 1 nil]]' ok '[[:r 1 nil]]' >h
	run -1 lincheck h
	assert_match "$output" '^not-linearizable.*for the model list-append only'
	run -1 lincheck -c strict-serializable h
	run -2 lincheck -c read-committed h
	assert_match "${lines[1]}" 'for the model list-append only'
	run -0 lincheck -c read-committed <(sed '4s/nil/5/' h)
}

# bats test_tags=slow
@test "transactions: the example finds what each level of PostgreSQL allows" {
	[ "$(id -u)" -ne 0 ] || unshare --user true 2>/dev/null ||
	    skip 'name spaces are not permitted'
	PATH=$("$REPO/tests/support/peers.sh" postgresql):$PATH
	export PGHOST=$PWD PGPORT=5432 PGUSER=app PGDATABASE=postgres
	initdb -N -D db -U app -A trust >initdb.log
	spawn postgres -F -D db -h '' -k "$PWD"
	wait_until 120 pg_isready -q
	run -0 sh "$REPO/examples/postgresql-isolation.sh"
	stop "$spawned"
	assert_eq "$(grep '^[=a-z]' <<<"$output")" '== read committed
not-serializable
read skew (G-single); monotonic-atomic-view is the strongest level that holds
== repeatable read
not-serializable
write skew (G2-item); snapshot-isolation is the strongest level that holds
== serializable
serializable'
}
