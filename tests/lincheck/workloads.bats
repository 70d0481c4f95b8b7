#!/usr/bin/env bats
# The small workloads of Jepsen and Maelstrom, and the advice after a verdict.

bats_require_minimum_version 1.8.0
load ../support/helpers

# Each "process f value [type]" is one operation, after the one before it; _ is
# a blank.
ops() {
	printf '%s\n' "$@" | awk '{
	    form = "{:process " $1 " :type :%s :f :" $2 " :value %s}\n"
	    printf form, "invoke", $2 ~ /read|generate/ ? "nil" : $3
	    printf form, $4 == "" ? "ok" : $4, $3 }' | tr _ ' ' >h
}

# says status pattern [option ...]
says() {
	run "-$1" lincheck "${@:3}" h
	assert_match "$output" "$2"
}

# bats test_tags=quick
@test "workloads: unique ids" {
	ops '0 generate 7' '1 generate [7_1]' '2 generate 7 info'
	says 0 '^valid$'
	says 2 'has no levels' -c sequential
	ops '0 generate 7' '1 generate 8' '2 generate 7'
	says 1 '^invalid.duplicate id.*lines 1, 2.*lines 5, 6' --svg h.svg
	grep -q 'generate -&gt; 7' h.svg
	run -65 lincheck -m bank h
}

# bats test_tags=quick
@test "workloads: a bank keeps its total" {
	ops '0 read {a_5_b_5}'
	says 0 '^valid$'
	says 1 'wrong total.*add up to 10, not to 11' --total 11
	says 0 '^linearizable$' --init '{a 5 b 5}'
	transfer='0 transfer {:from_a_:to_b_:amount_6}'
	ops '0 read {a_5_b_5}' "$transfer" '1 read {a_5_b_11}'
	says 1 "add up to 16, B's to 10"
	ops '0 read [5_5]' "$transfer" '1 read [-1_11]'
	says 1 'negative balance'
	says 0 '^valid$' --overdraft
	ops "$transfer" '1 read {a_nil_b_10}'
	says 1 'missing balance'
	ops "$transfer"
	says 2 'nothing to check'
}

# bats test_tags=quick
@test "workloads: each key has its own total, and its own ids" {
	ops '0 read [5_5]_:key_a' '0 read [1_2]_:key_b' '0 read [3_0]_:key_b'
	says 0 '^valid$' -m bank
	ops '0 read [5_5]_:key_a' '0 read [1_2]_:key_b' '0 read [5_5]_:key_b'
	says 1 "add up to 10, B's to 3" -m bank
	ops '0 generate 7_:key_a' '0 generate 7_:key_b'
	says 0 '^valid$'
}

# bats test_tags=quick
@test "workloads: maps that change by themselves are no valid bank" {
	ops '0 read {x_1_y_2}' '0 read {x_2_y_1}'
	says 1 '^not-linearizable'
	says 0 '^valid$' -m bank
	ops '0 read {x_1_y_2}' '0 read {x_4_y_-1}'
	says 1 'negative balance'
}

# bats test_tags=quick
@test "workloads: -m bank needs no argument of a transfer" {
	ops '0 read [5_5]' '0 transfer nil' '0 read [4_5]'
	says 1 'wrong total' -m bank
}

# bats test_tags=quick
@test "workloads: one account is not taken for a whole bank" {
	ops '0 read 5_:key_a' '0 transfer [a_b_1]' '0 read 4_:key_a'
	run -65 lincheck h
	assert_match "$stderr" 'line 1: read: a key names a whole bank'
}

# bats test_tags=quick
@test "workloads: writes that reads list are not guessed to be a register" {
	ops '0 write 1' '0 write 2' '0 read [1_2]'
	says 2 'lists are read'
	says 2 'sequential: unknown' -c all
	says 1 '^not-linearizable' -m register
	ops '0 write 1' '0 read 1' '0 read [1]'
	says 1 '^not-linearizable'
}

# bats test_tags=quick
@test "workloads: a transfer beside a register is still skipped" {
	ops '0 write 1' '1 transfer nil' '0 read 1'
	echo '{:process 2 :type :info :f :transfer :value n2}' >>h
	says 0 '^linearizable$'
	assert_match "$stderr" 'skipped 3 records'
}

# bats test_tags=quick
@test "workloads: a broadcast is a set, which may converge late" {
	ops '0 broadcast 1' '1 read [1]'
	says 0 '^linearizable$' -m broadcast
	ops '0 broadcast 1' '1 read []' '1 read [1]'
	says 1 'the set converged'
	says 1 '"converged":true' -J
	says 0 '^eventual$' -c eventual
	ops '0 broadcast 1' '1 read []' '2 read [1]'
	says 1 'the set did not converge'
	says 1 '^not-eventual.lost item' -c eventual
	sed -i '5s/}/ :final? true}/' h
	says 0 '^eventual$' -c eventual
	sed -Ei 's/:([a-z?]+) ([^ }]+)/"\1":\2/g; s/::([a-z]+)/:"\1"/g
	    s/nil/null/; s/ /,/g' h
	says 0 '^eventual$' -c eventual -f json
	ops '0 add 1' '1 read []' '0 add 2'
	says 2 'no final read' -c eventual
	ops '0 add 1 fail' '1 read [1]'
	says 1 'nobody added' -c eventual
	ops '0 add 1 info' '1 read []' '2 read [1]'
	says 0 '^eventual$' -c eventual
	ops '0 add 1 info' '1 read [1]' '2 read []'
	says 1 'lost item' -c eventual
	ops '0 add 1' '0 remove 1' '1 read []' '2 read [1]'
	says 1 'reads that diverge' -c eventual
	ops '0 write 1' '1 read 1'
	says 2 'sets and counters only' -c eventual
}

# bats test_tags=quick
@test "workloads: a counter converges on a sum that its adds can make" {
	for sum in 5:0 8:0 1:0 4:0 6:1 0:1 12:1; do
		ops '0 add 5' '1 add 3 info' '2 add -4 info' '0 add 7 fail' \
		    '0 read 0' "0 read ${sum%:*}"
		says "${sum#*:}" eventual -c eventual
	done
	says 0 '^eventual$' -c eventual --init 7
}

# bats test_tags=quick
@test "advice: an unknown workload is named, and nothing is to be removed" {
	ops '0 send 1' '0 poll 2' '0 send 3'
	says 2 'no model .*: "send", "poll"$'
	ops '0 incr 1' '0 read 1'
	says 2 'no model .*: "incr"$'
	[[ $output != *remove* ]]
}

# bats test_tags=quick
@test "advice: --init is named only if it explains the violation" {
	ops '0 read 0' '0 write 1' '0 write 0'
	says 1 'if the initial value was 0: see --init'
	ops '0 add 2' '0 read 12'
	says 1 'if the initial value was 10: see --init'
	ops '0 txn [[:r_x_0]_[:w_y_1]]'
	says 1 'if the initial value was 0: see --init'
	ops '0 read 0' '0 write 1' '0 read 0'
	says 1 not-linearizable
	[[ $output != *--init* ]]
}

# bats test_tags=quick
@test "advice: two holders of a contended mutex are two operations" {
	# Every acquire waits through several releases; one release is missing.
	awk -v OFS='\t' 'BEGIN { for (i = 9; i < 60; i++) {
	    print 4 * i - 11, 4 * i, i % 5, "acquire", "-", "-", "-", "ok"
	    if (i != 50)
		print 4 * i + 2, 4 * i + 3, i % 5, "release", "-", "-", "-", "ok"
	} }' >h
	says 1 '43 acquires had ended, but only 41 releases.*over.2 of 101 op' -m mutex
}

# bats test_tags=quick
@test "reading: headers in capitals, errors of several lines, lines of refusals" {
	printf '%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\n' ' START ' End Process F Key Argument \
	    Result Class 1 2 a write k 1 - ok 3 4 b read k - 1 ok >h
	says 0 '^linearizable$'
	run -65 lincheck <(sed '2s/1/x/' h)
	assert_match "$stderr" 'line 2: start is "x"'
	printf '%b\n' '0\t:invoke\t:write\t1' '0\t:info\t:write\t1\tno such answer:' \
	    '' '{:type :ok}' '2 keys lack' '1\t:invoke\t:read\tnil' '1\t:ok\t:read\t1' >h
	says 0 '^linearizable$'
	run -65 lincheck <(sed '6s/invoke/invok/' h)
	assert_match "$stderr" 'line 6: '
	run -65 lincheck <<<$'\n\nhello'
	assert_match "$stderr" 'line 3: not a history'
}
