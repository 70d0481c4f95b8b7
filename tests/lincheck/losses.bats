#!/usr/bin/env bats
# What lincheck says of lost items and of missing evidence, and its report.

bats_require_minimum_version 1.8.0
load ../support/helpers

# Each "function:value[:class[:process[:key]]]" is an operation of the history h,
# one a second from second 1 on.
ops() {
	printf '%s\n' "$@" | awk -F : -v OFS='\t' '{
	    reads = $1 ~ /read|dequeue|drain/
	    print NR, NR + 0.5, $4 ? $4 : "c", $1, $5 ? $5 : "-",
	        reads ? "-" : $2, reads ? $2 : "-", $3 ? $3 : "ok" }' >h
}

# says status pattern [option ...]
says() {
	run "-$1" lincheck "${@:3}" h
	assert_match "$output" "$2"
}

# bats test_tags=quick
@test "losses: a loss before many adds is proved by one add and one read" {
	ops add:{1..200} "read:$(echo {1..63} {101..200})"
	says 1 'lost item.*add 100.*2 of 201 operations show it' --svg h.svg
	assert_eq "$(grep -c '<rect x' h.svg)" 2
	says 1 'items: 37 of 200 acknowledged are lost.*missing: 64, 65, '
	says 1 '"items":\{"acknowledged":200,"lost":37,' -J -c eventual
}

# bats test_tags=quick
@test "losses: the items of all sets are counted, each once" {
	ops add:{a,a,b,c,d}:::x add:e:info::x add:f:fail::x remove:d:::x \
	    'read:b b c f::p:x' 'read:b f::q:x' add:b:::y read:f:::y
	says 1 '2 of 5 acknowledged are lost, 1 repeated, 2 invented; 1 missing'
}

# bats test_tags=quick
@test "losses: nothing is counted without a final read or drain" {
	ops add:{a,b} read:- add:c
	says 1 'no final read'
	[[ $output != *items:* ]]
	for rest in dequeue:a 'dequeue:- dequeue:a' 'dequeue:- enqueue:c:info' \
	    dequeue:-:info; do
		ops enqueue:{a,b} $rest
		says 2 'no final drain' -c eventual
	done
}

# bats test_tags=quick
@test "losses: an eventual queue may reorder, and be empty in between" {
	ops enqueue:{a,a,b} enqueue:{c,d}:info dequeue:{-,b,a,c,a}
	says 0 '^eventual$' -c eventual
	ops enqueue:{a,a,b} 'drain:b a'
	says 1 'lost item.*1 of 3 acknowledged is lost' -c eventual
	ops enqueue:a:::x enqueue:b:::y dequeue:{b,a}:::y dequeue:-:::x
	says 1 '1 of 2 acknowledged is lost, 0 repeated, 1 invented' -c eventual
}

# bats test_tags=quick
@test "losses: only at-least-once may repeat, and no queue may invent" {
	ops enqueue:a dequeue:{a,a,a}
	says 1 'more often than it was enqueued.*1 repeated' -c eventual
	says 0 '"repeated":1' -J -c eventual -m at-least-once
	ops enqueue:a:fail dequeue:a
	says 1 'nobody enqueued.*1 invented' -c eventual -m at-least-once
}

# bats test_tags=quick
@test "losses: an indeterminate dequeue excuses an item, except at-least-once" {
	ops enqueue:{a,b,c} dequeue:-:{info,info} dequeue:{c,-}
	says 0 '"lost":0.*"excused":2' -J -c eventual
	says 1 '2 of 3 acknowledged are lost' -c eventual -m at-least-once
	says 0 '^linearizable$' -m at-least-once
	assert_match "$stderr" 'holds, but 2 of 3 acknowledged items are lost'
	sed -i 4d h
	says 1 '1 of 3 acknowledged is lost.*1 more may have gone' -c eventual
}

@test "losses: a replica that stays behind is sequential, but gets a warning" {
	ops add:{1,2} 'read:1 2' read:1:ok:behind
	says 0 '"verdict":"sequential"' -J -c sequential
	assert_match "$stderr" 'holds, but some final reads lack 1 of the items'
}

# bats test_tags=quick
@test "losses: a queue's anomaly keeps its released name beside the counts" {
	ops enqueue:{1..40} dequeue:-:{info,info} dequeue:{4..40} dequeue:-
	says 1 'empty, but it was not.*3 of 40 ack.*-c eventual shows' -m at-least-once
}

# bats test_tags=quick
@test "losses: a set's anomaly keeps its released name and words" {
	ops add:{1..20} "read:$(echo {4..20})" "read:$(echo 1 {4..20})"
	says 1 '"anomaly":"lost item"' -J
	says 1 '  2 acknowledged items are lost: 2, 3'
}

@test "proofs: faults have capital letters at every level" {
	ops add:a read:-
	printf 'at %s\n' '0 partsim 0 clock=0' '1.7 isolate n1' >log
	says 1 'fault A: isolate n1' -m set -c eventual --faults log
}

# bats test_tags=quick
@test "losses: a random queue that has an order is never blamed for a loss" {
	awk -v OFS='\t' 'function item() { return int(3 * rand()) }
	BEGIN { srand(1); for (h = 1000; h < 1600; h++) {
	    for (i = 0; i < 7; i++) {
	        puts = rand() > i / 5
	        print i, i + 3 * rand(), i, puts ? "enqueue" : "dequeue", "-",
	            puts ? item() : "-", puts || rand() < 0.4 ? "-" : item(),
	            rand() < 0.2 ? "info" : "ok" >h
	    }
	    close(h) } }'
	paste <(lincheck -m unordered-queue 1??? | grep -P '\t' | cut -f 1) \
	    <(lincheck -c eventual 1??? | grep -P '\t' | cut -f 1) >pairs
	grep -qx $'linearizable\teventual' pairs
	grep -qx $'not-linearizable\tnot-eventual' pairs
	run -1 grep -x $'linearizable\tnot-eventual' pairs
}

# bats test_tags=quick
@test "evidence: a history that proves nothing passes with a warning" {
	for pair in 'add:a read:-:info=no read completed' \
	    'write:1:fail read:-=no write was acknowledged or seen' \
	    'read:- write:1=no read completed after the first write'; do
		ops ${pair%=*}
		says 0 '^linearizable$'
		assert_eq "$stderr" \
		    "lincheck: h: the verdict proves nothing: ${pair#*=}"
		says 0 "\"no_evidence\":\"${pair#*=}\"" -J
	done
	ops write:1:info read:1
	says 0 '^linearizable$'
	assert_eq "$stderr" ''
}

@test "proofs: the read of a transaction's own write is not blamed" {
	for value in '[[:w :x 1] [:w :y 2]]' '[[:w :y 3]]' \
	    '[[:w :x 7] [:r :x 7] [:r :y 2]]'; do
		printf "{:process 0 :type :%s :f :txn :value $value}\n" invoke ok
	done >h
	says 1 'read as 2 is 3'
}

@test "proofs: a long label keeps its end, and shows where it is cut" {
	ops write:client-1-1798372480{111,222} read:client-1-1798372480111
	says 1 'stale read' --svg h.svg
	assert_match "$(<h.svg)" '>write clien\.\.[0-9]*222<'
}

@test "report: each node has a lane, and only lost adds are red" {
	ops add:a::n1.1.1 add:b::10.0.0.2.2.1 add:c:info:n1.1.2 read:a::n1.3.1
	says 1 '^$' -q --report page
	assert_match "$(<page)" '</h1>.<p>h: not-linearizable.*1 of 2 ack.*The proof'
	assert_eq "$(sed -n 's/.*"bold">\(.*\)<.*/\1/p' page | xargs)" '10.0.0.2 n1'
	assert_match "$(grep 'stroke="#d7191c' page)" '"M0 0m[0-9 ]*h0"/.*"M0 0"/>$'
}

@test "report: a fault is shaded until the verb that ends it" {
	# At this length a second is two pixels wide.
	printf '0\t419\tc\tcas\t-\t- 1\t-\tok\n' >h
	printf 'at %s\n' '0 partsim 0 clock=0.5' '0 node '{a,b,c} '0 start a' \
	    '10 cut a b' '11 delay a c 1ms chaos' '13 heal chaos' '20 heal a b' \
	    '30 powercut all' '31 restart a,b' '35 start c' '40 restart a' \
	    '50 loss a b 1%' '51 heal' '57 clear' '60 pause a' '61 resume b' \
	    '63 resume a' '500 isolate a' >log
	says 0 '^linearizable$' --faults log --report page
	assert_eq "$(perl -ne 'print "$2=", $1 / 2 - 1, " "
	    if /"fault".* width="(\d+)".*<title>(\w+)/' page)" \
	    'cut=10 delay=2 powercut=5 restart=0 loss=7 pause=3 '
}

# bats test_tags=quick
@test "report: values, names and faults stay text" {
	ops 'write:<i>ü&amp;::<i>.1.1:<i>' 'read:</pre><i>::<i>:<i>'
	printf 'at %s\n' '0 partsim 0 clock=0' '1 isolate <i>' >log
	mv h '<i>'
	run -1 lincheck --faults log --report page '<i>'
	run -1 grep -E '<i>|<script|src=|href=' page
	grep -qF '&lt;/pre&gt;&lt;i&gt;' page
}

@test "report: any history has one, and is never overwritten by it" {
	: >h
	says 2 unknown --report page
	grep -q 'nothing to check' page
	for type in invoke ok; do
		printf "{:process %s :type :$type :f :write :value 1}\n" {1..12}
	done >h
	says 0 linearizable --report page
	assert_match "$(<page)" 'proves nothing.*all others.*counted in events'
	says 64 '^$' --report ./h
	says 64 '^$' --report page h
	says 73 linearizable --report no/page
}

# bats test_tags=slow
@test "report: a million scattered operations need less than 2 MB" {
	awk 'BEGIN { srand(1); for (i = 1; i <= 1e6; i++)
	    printf "%d\t%.6f\tn%d.1.1\tadd\t-\t%d\t-\t%s\n", i,
	        i + 10 ^ (-5 * rand()), i % 9, i, rand() < 0.1 ? "fail" : "ok"
	}' >h
	says 0 linearizable --report page
	[ "$(wc -c <page)" -lt 2000000 ]
}
