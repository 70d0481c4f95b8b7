#!/usr/bin/env bats
# shellcheck disable=SC2154	# bats sets status, output, stderr
# A history is read right, or it is not judged.

bats_require_minimum_version 1.8.0
load ../support/helpers

# Lines "start end process f key argument result class"; _ is a blank.
intervals() { tr ' _' '\t ' >"${1-h}"; }

# Lines "process type f value" as EDN; a key may come before the value.
events() {
	local p t f v
	while read -r p t f v; do
		printf '{:process %s, :type :%s, :f :%s, %s}\n' "$p" "$t" "$f" "$v"
	done
}

# judged status verdict [option ...]: the history h
judged() {
	local want=$1 verdict=$2
	shift 2
	run "-$want" lincheck "$@" h
	assert_eq "${lines[0]}" "$verdict"
}

# --- records -----------------------------------------------------------------------

# bats test_tags=quick
@test "lincheck: a record cut off in the middle is refused, not all that follows" {
	printf '{:process 0 :type :invoke :f :write :value 1}\n{:process 0 :type :ok :f :write :value 1}\n{:process 0 :type :inv' >a
	printf '{:process 1 :type :invoke :f :read :value nil}\n{:process 1 :type :ok :f :read :value 99}\n' >b
	cat a b >h
	run -65 lincheck h
	assert_match "$stderr" 'line 3: this record is cut off, and others follow'
	printf '%s\n' '{"process":0,"type":"invoke","f":"write","value":1}' \
	    '{"process":0,"type":"inv' '{"process":1,"type":"invoke","f":"read","value":null}' \
	    '{"process":1,"type":"ok","f":"read","value":99}' >h
	run -65 lincheck h
	# Cut off before its first member has a name.
	printf '{:process 0 :type :invoke :f :read :value nil}\n{:pro{:process 0 :type :ok :f :read :value 9}\n' >h
	run -65 lincheck h
	# As text, two clients share a line.
	printf '0\t:invoke\t:read\tnil\n0\t:ok\t:read\t11\t:ok\t:read\t2\n' >h
	run -65 lincheck h
	assert_match "$stderr" 'line 2: two records'
	# A map in the value is no record.
	printf '{:process 0 :type :invoke :f :read :value nil}\n{:process 0 :type :ok :f :read :value {:a 1' >h
	run -2 lincheck h
	assert_match "$stderr" 'line 2 is cut off and does not count'
}

@test "lincheck: an operation without what its function needs is refused" {
	printf '%s\n' '{"process":0,"type":"invoke","f":"write","val":1}' \
	    '{"process":0,"type":"ok","f":"write","val":1}' >h
	run -65 lincheck h
	assert_match "$stderr" 'line 1: write: no value in the invocation'
	printf '%s\n' '{:process 1 :type :invoke :f :read}' '{:process 1 :type :ok :f :read :output 7}' >h
	run -65 lincheck h
	assert_match "$stderr" 'line 1: read: no value in the completion'
	echo '{"process":0,"start":1,"end":2,"f":"write","arg":1}' >h
	run -65 lincheck h
	assert_match "$stderr" 'write: no argument'
	echo '{"process":0,"start":1,"end":2,"f":"read","ret":1}' >h
	run -65 lincheck h
	assert_match "$stderr" 'read: no result'
	printf '%s\n' '{"client":"a","start":1,"end":2,"f":"acquire"}' '{"client":"b","start":3,"end":4,"f":"release"}' >h
	run -65 lincheck h
	assert_match "$stderr" 'acquire: no process'
	judged 0 linearizable -m mutex
	# What is not needed may be missing, and nil is a value.
	printf '%s\n' '{"process":0,"type":"invoke","f":"acquire"}' '{"process":0,"type":"ok","f":"acquire"}' \
	    '{"process":1,"type":"invoke","f":"release"}' >h
	judged 0 linearizable
	printf '%s\n' '{"process":0,"type":"invoke","f":"read"}' '{"process":0,"type":"ok","f":"read","value":null}' >h
	judged 0 linearizable
}

@test "lincheck: without a key or a process, nobody knows of what or whose it is" {
	# The write to x was lost.
	intervals <<<$'1 2 a write x 1 - ok\n3 4 b read - - - ok'
	run -65 lincheck h
	assert_match "$stderr" 'line 2: read: no key, but others have one'
	sed -i 's/x/-/' h
	judged 1 not-linearizable
	# b released what a held.
	intervals <<<$'1 2 - acquire l - - ok\n3 4 - release l - - ok'
	run -65 lincheck h
	assert_match "$stderr" 'line 1: acquire: no process'
	judged 0 linearizable -m mutex
}

@test "lincheck: a completion belongs to its call: function, key and written value" {
	events >h <<-END
		0 invoke write :key a :value 1
		0 ok write :key b :value 1
	END
	run -65 lincheck h
	assert_match "$stderr" 'line 2: completion of write b 1, but the open operation of process 0 \(line 1\) is write a 1'
	events >h <<-END
		0 invoke write :value 1
		0 ok write :value 2
	END
	run -65 lincheck h
	events >h <<-END
		0 invoke txn :value [[:w x 1] [:r y nil]]
		0 ok txn :value [[:w x 2] [:r y nil]]
	END
	run -65 lincheck h
	assert_match "$stderr" 'another transaction'
	# What a store says instead of the value is not one.
	events >h <<-END
		0 invoke write :value 1
		0 ok write :value "OK"
		0 invoke write :value 2
		0 fail write :value :timeout
		0 invoke read :value nil
		0 ok read :value 1
	END
	judged 0 linearizable
	# When it is given an item, it may say what it likes.
	events >h <<-END
		0 invoke append :value 5
		0 ok append :value 0
		0 invoke read :value nil
		0 ok read :value [5]
	END
	judged 0 linearizable -m log
	events >h <<-END
		0 invoke add :value 5
		0 ok add :value 12
		0 invoke read :value nil
		0 ok read :value 5
	END
	judged 0 linearizable -m counter
	# With --reuse a late answer finds its own call.
	events >h <<-END
		0 invoke write :value 1
		0 invoke write :value 2
		0 ok write :value 1
		1 invoke read :value nil
		1 ok read :value 1
		1 invoke read :value nil
		1 ok read :value 2
	END
	judged 0 linearizable --reuse
	# Two answers to the same question may have changed places.
	events >h <<-END
		0 invoke read :value nil
		1 invoke write :value 1
		1 ok write :value 1
		0 invoke read :value nil
		0 ok read :value nil
		0 ok read :value 1
	END
	judged 0 linearizable --reuse
	sed -i '1d; $d' h
	judged 1 not-linearizable --reuse
	# So may those to two others, and then nobody knows which was done.
	events >h <<-END
		0 invoke enqueue :value 1
		0 invoke enqueue :value 2
		0 ok enqueue :value nil
		0 fail enqueue :value nil
		1 invoke dequeue :value nil
		1 ok dequeue :value 1
		1 invoke dequeue :value nil
		1 ok dequeue :value nil
	END
	judged 0 linearizable --reuse
	sed -i '3s/nil/2/' h
	judged 1 not-linearizable --reuse
}

@test "lincheck: a JSON member with a NUL in its name is refused" {
	printf '%s\n' '{"start":1,"end":2,"process":0,"f":"write","argument":{"a\u0000b":1}}' \
	    '{"start":3,"end":4,"process":0,"f":"read","result":{"a\u0000c":1}}' >h
	run -65 lincheck h
	assert_match "$stderr" 'line 1: a member with a NUL in its name'
	sed -i 's/{"a.u0000[bc]":1}/"\\u0000"/; s/,"f"/,"u\\\\u0000" : 1&/' h
	assert_match "$(cat h)" '"u\\\\u0000" : 1,"f":"write","argument":"\\u0000"'
	judged 0 linearizable
}

@test "lincheck: clients may have names; only the nemesis and unknown functions are skipped" {
	local f
	events >h.edn <<-END
		"c1" invoke write :value 1
		"c1" ok write :value 1
		:nemesis info kill :value n1
		:nemesis info read :value n1
		c2 invoke read :value nil
		c2 ok read :value 5
	END
	printf '{"process":"%s","type":"%s","f":"%s","value":%s}\n' c1 invoke write 1 \
	    c1 ok write 1 nemesis info kill '"n1"' nemesis info read '"n1"' \
	    c2 invoke read null c2 ok read 5 >h.json
	printf '%s\n' $'c1\t:invoke\t:write\t1' $'c1\t:ok\t:write\t1' $':nemesis\t:info\t:kill\tn1' \
	    $'nemesis\t:info\t:read\tn1' $'c2\t:invoke\t:read\tnil' $'c2\t:ok\t:read\t5' >h.txt
	sed 's/^/INFO  jepsen.util - /' h.txt >h.log
	intervals h.tsv <<-END
		1 2 c1 write - 1 - ok
		1 2 nemesis kill - n1 - ok
		1 2 nemesis read - - n1 ok
		3 4 c2 read - - 5 ok
	END
	for f in h.*; do
		run -1 lincheck "$f"
		assert_match "$stderr" 'skipped 2 records of the nemesis'
	done
	events >h <<-END
		0 invoke sync :value nil
		0 ok sync :value nil
		0 invoke write :value 1
		0 ok write :value 1
	END
	judged 0 linearizable
	assert_match "$stderr" 'skipped 2 records of functions that no model has, such as "sync"'
	# One that was given something may have changed the object.
	events >h <<-END
		0 invoke wirte :value 1
		0 ok wirte :value 1
		0 invoke read :value nil
		0 ok read :value 1
	END
	judged 2 unknown
	assert_match "$output" 'were skipped and may change the verdict'
	# What it answered may be what has no explanation.
	events >h <<-END
		0 invoke write :value 1
		0 ok write :value 1
		1 invoke Read :value nil
		1 ok Read :value 5
	END
	judged 2 unknown
	intervals <<-END
		1 2 a write - 1 - ok
		3 4 a Read - - 5 ok
	END
	judged 2 unknown
	# Nothing was given or answered, but the register is empty.
	intervals <<-END
		1 2 a write - 1 - ok
		3 4 a clear - - - ok
		5 6 a read - - - ok
	END
	judged 2 unknown
	judged 2 unknown -c all
	assert_eq "${lines[1]}" 'linearizable: unknown, sequential: unknown, regular: unknown'
}

@test "lincheck: times may step back where the index rises or processes interleave" {
	events >edn <<-END
		0 invoke acquire :time 790, :index 0
		0 ok acquire :time 820, :index 1
		1 invoke acquire :time 740, :index 2
		1 ok acquire :time 830, :index 3
	END
	sed -E 's/:([a-z]+) /"\1":/g; s/::([a-z]+)/:"\1"/g' edn >flat
	sed 's/}/,"error":[]}/' flat >nested
	for file in edn flat nested; do
		run -1 lincheck "$file"
		assert_eq "${lines[1]}$stderr" 'two holders'
	done
	# Two files, each with an index of its own.
	sed 's/index 2/index 0/; s/index 3/index 1/' edn >h
	run -65 lincheck h
	sed 's/, :index .//' edn >h
	run -65 lincheck h
	events >>h <<<'0 invoke release :time 900'
	judged 1 not-linearizable
	assert_match "$stderr" 'line 3: the time steps back'
	# Two files whose processes interleave, under other names or the same.
	printf '%s %s read :value nil, :time %s\n' 0 invoke 1 1 invoke 2 0 ok 3 \
	    1 ok 4 0 invoke 5 0 ok 6 | events >a
	for prefix in 9 ''; do
		sed "s/process /&$prefix/" a | cat a - >h
		run -65 lincheck h
		assert_match "$stderr" 'line 7: by its time this comes before line 5'
	done
}

@test "lincheck: times that contradict the file must confirm a violation" {
	printf '%s %s %s :value %s, :time %s\n' \
	    0 invoke write 1 10 0 ok write 1 20 0 invoke write 2 50 0 ok write 2 60 \
	    1 invoke read nil 30 1 ok read 1 40 0 invoke read nil 70 | events >blocks
	run -2 lincheck blocks
	assert_match "$output" 'the times do not confirm'
	run -2 lincheck -c all blocks
	# A slow clock: the order of the file explains the read.
	sed '6s/value 1/value 2/' blocks >h
	judged 0 linearizable
	# Stale in both orders, unless equal times make it concurrent.
	sed '6s/value 1/value nil/' blocks >h
	judged 1 not-linearizable
	sed -i 's/time 30/time 20/' h
	judged 2 unknown
	awk '{ sub(/}/, ", :index " NR "}") } 1' blocks >h
	judged 1 not-linearizable
	sed -E 's/write,? :value (.)/txn :value [[:append x \1]]/
	    s/read,? :value 1/txn :value [[:r x [1]]]/
	    s/read,? :value nil/txn :value [[:r x nil]]/' blocks >h
	judged 2 unknown
	assert_match "$output" 'the times do not confirm'
	sed -i 's/x \[1]/x []/' h
	judged 1 not-strict-serializable
	sort -k10n blocks >h
	judged 0 linearizable
	# Only the invocation was appended late; then only the completion.
	sed 's/time 40/time 65/' blocks >h
	judged 1 not-linearizable
	sed -n '1,2p; 5p' blocks >h
	sed -n '3,4p; 6,7p' blocks >>h
	judged 0 linearizable
}

@test "lincheck: concatenated files of events are refused" {
	printf '{"process":%s,"type":"%s","f":"%s","value":%s,"time":%s}\n' \
	    0 invoke write 1 1.5 0 ok write 1 2.5 0 invoke write 2 10 0 ok write 2 11 >a
	printf '{"process":%s,"type":"%s","f":"%s","value":%s,"time":%s}\n' \
	    1 invoke read null 3 1 ok read 2 4.5 >b
	cat a b >h
	run -65 lincheck h
	assert_match "$stderr" 'line 5: by its time this comes before line 3'
	sed -E 's/"([a-z]+)":/:\1 /g; s/null/nil/; s/"([a-z]+)"/:\1/g' h >h.edn
	run -65 lincheck h.edn
	assert_match "$stderr" 'line 5: by its time this comes before line 3'
	sort -t: -k6n h >sorted
	mv sorted h
	judged 1 not-linearizable
	# Times may be text.
	sed -E 's/"time":([0-9.]+)/"time":"2026-12-22 10:00:0\1+01:00"/; s/0(1[01])/\1/' a b >h2
	run -65 lincheck h2
	assert_match "$stderr" 'line 5: by its time this comes before line 3'
	# How long it took is not when it was.
	sed -E 's/("ok".*"time":).*/\10.25}/' h >h2
	run -1 lincheck h2
	# A time taken just before another event was written is no such thing.
	sed 's/"time":3}/"time":2.4}/' h >h2
	mv h2 h
	judged 1 not-linearizable
}

@test "lincheck: queues and locks have independent keys, too" {
	events >h <<-END
		0 invoke enqueue :value [x 1]
		0 ok enqueue :value [x 1]
		0 invoke enqueue :value [y 2]
		0 ok enqueue :value [y 2]
		1 invoke dequeue :value [y nil]
		1 ok dequeue :value [y 2]
	END
	judged 0 linearizable
	events >h <<-END
		0 invoke acquire :value [x nil]
		0 ok acquire :value [x nil]
		1 invoke acquire :value [y nil]
		1 ok acquire :value [y nil]
	END
	judged 0 linearizable
	sed -i 's/\[y/[x/' h
	judged 1 not-linearizable
}

@test "lincheck: a timeout among independent keys leaves them independent" {
	events >h <<-END
		0 invoke write :value [x 1]
		0 ok write :value [x 1]
		1 invoke write :value [y 2]
		1 info write :value :timed-out
		0 invoke read :value [y nil]
		0 ok read :value [y nil]
		0 invoke read :value [x nil]
		0 ok read :value [x 1]
	END
	judged 0 linearizable
	judged 0 linearizable --independent
}

@test "lincheck: --init is spelt as in the history" {
	local v
	for v in null '{"a":1,"b":2}' '"x"' '[1, 2]'; do
		printf '{"process":1,"type":"invoke","f":"read","value":null}\n{"process":1,"type":"ok","f":"read","value":%s}\n' "$v" >h
		judged 0 linearizable --init "$v"
	done
	run -64 lincheck --init 'x' h
	assert_match "$stderr" '--init x: not a value as the format json writes it'
	run -64 lincheck --init '1,"w":2' h
	# A counter begins with a value, a set does not.
	intervals <<<$'1 2 a add - 1 - ok\n3 4 a read - - 3 ok'
	judged 1 not-linearizable -m set --init 2
	judged 0 linearizable --init 2
	judged 1 not-linearizable --init 1
	intervals <<<'1 2 a read - - a\tb ok'
	judged 0 linearizable --init 'a\tb'
}

@test "lincheck: a dash can be an item, and blanks are one however many" {
	intervals <<-END
		1 2 a add - \- - ok
		3 4 a read - - \- ok
		5 6 a add - x - ok
		7 8 a read - - -__x_ ok
	END
	judged 0 linearizable
	# In a cas a dash is nil, unless it is written \-.
	printf '1\t2\ta\twrite\t-\t\\-\t-\tok\n3\t4\ta\tcas\t-\t\\- 2\t-\tok\n5\t6\ta\tread\t-\t-\t2\tok\n' >h
	judged 0 linearizable
	sed -i 's/\\- 2/- 2/' h
	judged 1 not-linearizable
}

@test "lincheck: a key with an append still tells other values apart" {
	local i put=('[1 2]' 5 '{:a 1}') got=('[9 9]' '"5"' '{:a 2}')
	for i in 0 1 2; do
		events >h <<-END
			0 invoke append :key k :value "x"
			0 ok append :key k :value "x"
			0 invoke put :key k :value ${put[i]}
			0 ok put :key k :value ${put[i]}
			2 invoke get :key k :value nil
			2 ok get :key k :value ${got[i]}
		END
		judged 1 not-linearizable
		sed -i "s/${got[i]//[/\\[}/${put[i]}/" h
		judged 0 linearizable
	done
	events >h <<-END
		0 invoke put :key k :value 5
		0 ok put :key k :value 5
		0 invoke append :key k :value "x"
		0 ok append :key k :value "x"
		0 invoke get :key k :value nil
		0 ok get :key k :value "5x"
	END
	judged 0 linearizable
}

@test "lincheck: -c all: what is proven stands, and no level hides an open one" {
	intervals <<-END
		1 2 a acquire l - - ok
		3 4 b acquire l - - ok
	END
	judged 1 none -c all
	assert_eq "${lines[1]}" 'linearizable: no, sequential: no, regular: does not apply'
	# Regular, but whether it is sequential takes a search.
	intervals <<-END
		1 9 a write - 1 - ok
		2 3 b read - - 1 ok
		4 5 c read - - - ok
		10 11 a write - 2 - ok
		12 13 b read - - 2 ok
	END
	judged 1 sequential -c all
	judged 1 not-linearizable -c all --states 1
	assert_eq "${lines[1]}" 'linearizable: no, sequential: unknown, regular: yes'
}

# bats test_tags=quick
@test "lincheck: a cas that answered false was not done" {
	intervals <<-END
		1 2 a write - 1 - ok
		3 4 b cas - 1_2 false ok
		5 6 a read - - 1 ok
	END
	judged 0 linearizable
	sed -i 's/-\t1\tok$/-\t2\tok/' h
	judged 1 not-linearizable
	assert_eq "${lines[1]}" 'read of a failed write'
	events >h <<-END
		0 invoke cas :value [7 8]
		0 ok cas :value false
	END
	judged 2 unknown
}

@test "lincheck: a refused acquire does not say how others answer" {
	intervals <<-END
		1 2 a acquire - - - ok
		1 3 b acquire - - false ok
		4 5 a release - - - ok
	END
	judged 0 linearizable
	intervals <<-END
		1 2 a acquire - - - ok
		3 4 b acquire - - false ok
		5 6 c acquire - - - ok
	END
	judged 1 not-linearizable
}

@test "lincheck: operations without a process are in no process order" {
	printf '{"start":%s,"end":%s,"f":"%s","%s":%s}\n' 1 2 write argument 1 \
	    3 4 write argument 2 5 6 read result 2 >h
	judged 0 sequential -c sequential
	sed -i 's/"result":2/"result":1/' h
	judged 2 unknown -c sequential
	judged 1 not-linearizable
}

@test "lincheck: text that grows is no log" {
	intervals <<-END
		1 2 a append k a 1 ok
		3 4 a append k b 2 ok
		5 6 b read k - ab ok
	END
	judged 2 unknown
	assert_match "${lines[1]}" '-m log or -m kv'
	judged 0 linearizable -m kv
	sed -i 's/ab/ac/' h
	judged 1 not-linearizable
}

@test "lincheck: a transaction must say what it read" {
	events >h <<-END
		0 invoke txn :value [[:w x 1]]
		0 ok txn
		1 invoke txn :value [[:r x nil]]
		1 ok txn
	END
	run -65 lincheck h
	assert_match "$stderr" 'line 3: txn: the answer does not say what'
	sed -i '$s/}/:value [[:r x 1]]}/' h
	judged 0 linearizable
}

# bats test_tags=quick
@test "lincheck: a key is not looked for in the argument" {
	intervals <<-END
		1 2 a put x 1 - ok
		3 4 a get - x - ok
	END
	run -65 lincheck h
	assert_match "$stderr" 'line 2: get: its key is in the argument'
	sed -i 's/-\tx/x\t-/' h
	judged 1 not-linearizable
}

@test "lincheck: a counter may start with a number" {
	intervals <<<$'1 2 a add - 1 - ok\n3 4 a read - - 6 ok'
	judged 0 linearizable -m counter --init 5
	judged 1 not-linearizable -m counter
	run -65 lincheck -m counter --init 5.0 h
	assert_match "$stderr" '--init is no whole number'
}

@test "lincheck: an interval may have its class in type" {
	printf '{"start":%s,"end":%s,"process":1,"f":"%s","argument":%s,"result":%s,"type":"%s"}\n' \
	    1 2 write 1 null fail 3 4 read null 1 ok >h
	judged 1 not-linearizable
	assert_eq "${lines[1]}" 'read of a failed write'
	sed -i 's/"result":1/"result":null/' h
	judged 0 linearizable
	# Another type is nobody's business, unless it is a class by another name.
	sed -i 's/"fail"/"failed"/' h
	run -65 lincheck h
	assert_match "$stderr" 'line 1: type differs between operations'
	sed 's/"ok"/"OK"/' h >h2
	run -65 lincheck h2
	# Some repeat the function there.
	sed 's/"failed"/"write"/; s/"ok"/"read"/' h >h2
	run -1 lincheck h2
	sed -i 's/"failed"/"register"/; s/"ok"/"register"/' h
	judged 1 not-linearizable
}

@test "lincheck: a line that stands twice is one operation" {
	intervals <<-END
		1 2 a enqueue - 1 - ok
		3 4 b dequeue - - 1 ok
	END
	cat h h >h2
	mv h2 h
	judged 0 linearizable
	assert_match "$stderr" 'skipped 2 lines that repeat another, the first is line 3'
	# On a coarse clock two may take no time at all.
	intervals <<<$'5 5 a add - 1 - ok\n5 5 a add - 1 - ok\n6 7 a read - - 2 ok'
	judged 0 linearizable -m counter
	# Nobody knows whether they are two.
	intervals <<<$'1 1 a enqueue - 1 - ok\n5 5 b dequeue - - 1 ok\n5 5 b dequeue - - 1 ok\n5 5 b dequeue - - 1 ok'
	judged 0 linearizable
	intervals <<<$'1 1 a enqueue - 1 - ok\n5 5 b drain - - 1 ok\n5 5 b drain - - 1 ok'
	judged 0 linearizable
	intervals <<<$'1 1 a enqueue - 1 - ok\n5 5 b dequeue - - 1 ok\n5 5 c dequeue - - 1 ok'
	judged 1 not-linearizable
	intervals <<<$'1 1 a dequeue - - - ok\n1 1 a dequeue - - - ok\n2 3 b enqueue - 1 - ok\n4 5 b dequeue - - - ok'
	judged 1 not-linearizable
	# So it may with what has no end.
	intervals <<-END
		1 - a enqueue - x - info
		1 - a enqueue - x - info
		3 4 b dequeue - - x ok
		5 6 b dequeue - - x ok
	END
	judged 0 linearizable
	sed -i 's/^1/1.000000007/' h
	judged 1 not-linearizable
}

# --- replies and files as people have them -----------------------------------------------

@test "lincheck: what is given to a read of a log is its offset" {
	intervals <<-END
		1 2 a append - 0 0 ok
		3 4 a append - 1 1 ok
		5 6 b read - 1 1 ok
	END
	judged 0 linearizable
	intervals <<-END
		1 2 a append - x 3000000000 ok
		3 4 a append - y 3000000001 ok
		5 6 b read - 3000000001 y ok
	END
	judged 0 linearizable --log-base 3000000000
	judged 1 not-linearizable
	printf '%s\n' '{"start":1,"end":2,"process":0,"f":"append","argument":"x","result":"0"}' \
	    '{"start":3,"end":4,"process":0,"f":"append","argument":"y","result":"1"}' \
	    '{"start":5,"end":6,"process":0,"f":"read","argument":"1","result":["x"]}' >h
	judged 1 not-linearizable
	intervals <<<$'1 2 a append - x - ok\n3 4 a read - all x ok'
	run -65 lincheck -m log h
	assert_match "$stderr" 'not the offset'
}

@test "lincheck: a counter and a stack are told by their values" {
	intervals <<-END
		1 2 a add - 1 - ok
		1 2 b add - 1 - ok
		3 4 a read - - 2 ok
	END
	judged 0 linearizable -v
	assert_match "$stderr" 'model counter'
	sed -i 's/\t2\tok$/\t1\tok/' h
	judged 1 not-linearizable -m counter
	assert_match "$output" 'the count is 2'
	events >h <<-END
		0 invoke add :value 5
		0 ok add :value 5
		0 invoke add :value -2
		0 ok add :value -2
		0 invoke read :value nil
		0 ok read :value 3
	END
	judged 0 linearizable
	intervals <<-END
		1 2 a push - 1 - ok
		3 4 a push - 2 - ok
		5 6 b pop - - 2 ok
		7 8 b pop - - 1 ok
		9 10 b pop - - - ok
	END
	judged 2 unknown
	assert_match "${lines[1]}" 'two models.*-m fifo or -m stack'
	judged 0 linearizable -m stack
	judged 1 not-linearizable -m fifo
	judged 0 linearizable -m unordered-queue
	sed -i 's/-\t2\tok$/-\t1\tok/' h
	judged 1 not-linearizable -m unordered-queue
	assert_eq "${lines[1]}" 'item delivered twice'
	judged 1 not-linearizable
	sed -i '$d' h
	judged 0 linearizable -m at-least-once
}

@test "lincheck: maps may be one register or several" {
	# Written in part and read as a whole: one register or several?
	events >h <<-END
		0 invoke write :value {a 1}
		0 ok write :value {a 1}
		0 invoke write :value {b 2}
		0 ok write :value {b 2}
		1 invoke read :value nil
		1 ok read :value {a 1, b 2}
	END
	judged 2 unknown
	judged 0 linearizable -m multi-register
	judged 1 not-linearizable -m register
}

# bats test_tags=quick
@test "lincheck: a lock that answered 0, false or nil was not taken" {
	local no
	for no in 0 false -; do
		intervals <<-END
			1 2 a acquire l - OK ok
			3 4 b acquire l - $no ok
			5 6 a release l - 1 ok
			7 8 b release l - 0 ok
			9 10 b acquire l - OK ok
		END
		judged 0 linearizable
	done
	# Where no acquire says anything, each was given the lock.
	intervals <<<$'1 2 a acquire l - - ok\n3 4 b acquire l - - ok'
	judged 1 not-linearizable
}

@test "lincheck: a read of a failed write is named, whatever was written" {
	intervals <<<$'1 2 a put k 1 - fail\n3 4 b get k - 1 ok'
	judged 1 not-linearizable
	assert_eq "${lines[1]}" 'key k: read of a failed write'
	intervals <<<$'1 2 a add - 1 - ok\n1 2 a add - 7 - fail\n3 4 b read - - 1_7 ok'
	judged 1 not-linearizable
	assert_eq "${lines[1]}" 'read of a failed write'
	intervals <<<$'1 2 a append k x - ok\n3 4 a append k y - fail\n5 6 b get k - xy ok'
	judged 1 not-linearizable
	assert_eq "${lines[1]}" 'key k: read of a failed write'
	intervals <<<$'1 2 a enqueue - 7 - fail\n3 4 b dequeue - - 7 ok'
	judged 1 not-linearizable
	assert_eq "${lines[1]}" 'read of a failed write'
}

@test "lincheck: --init-unknown: a history that begins in the middle" {
	intervals <<-END
		1 2 a read - - 5 ok
		3 4 b write - 6 - ok
		5 6 a read - - 6 ok
	END
	judged 1 not-linearizable
	judged 0 linearizable --init-unknown
	sed -i 's/-\t6\tok$/-\t5\tok/' h
	judged 1 not-linearizable --init-unknown
	assert_eq "${lines[1]}" 'stale read'
	intervals <<<$'1 2 a release - - - ok\n3 4 b acquire - - - ok'
	judged 0 linearizable --init-unknown
	intervals <<<$'1 2 a dequeue - - 5 ok\n3 4 b enqueue - 6 - ok\n5 6 a dequeue - - 6 ok'
	judged 0 linearizable --init-unknown
	intervals <<<$'1 2 a read - - 1_2 ok\n3 4 b add - 3 - ok\n5 6 a read - - 3_1_2 ok'
	judged 0 linearizable --init-unknown
	sed -i 's/3 1 2/3 1/' h
	judged 1 not-linearizable --init-unknown
	run -64 lincheck --init 1 --init-unknown h
	# The first time may be 0.
	intervals <<<$'0 1 a pop - - - ok\n2 3 b pop - - 1 ok'
	judged 1 not-linearizable --init-unknown -m stack
	# What failed to add an item did not put it there.
	intervals <<<$'1 2 a add - 3 - fail\n3 4 a read - - 3 ok'
	judged 0 linearizable --init-unknown -m set
	intervals <<<$'1 2 a enqueue - 3 - fail\n3 4 a dequeue - - 3 ok'
	judged 0 linearizable --init-unknown
	# A log may hold an item twice, a set may not.
	intervals <<<$'1 2 a read - - x_x ok\n3 4 a append - y - ok\n5 6 a read - - x_x_y ok'
	judged 0 linearizable --init-unknown -m log
	sed -i 's/x x y/x x x y/' h
	judged 1 not-linearizable --init-unknown -m log
	# An item that was delivered before may come again, though the queue is empty.
	intervals <<<$'1 2 a dequeue - - - ok\n3 4 a dequeue - - 7 ok\n5 6 a dequeue - - 7 ok'
	judged 0 linearizable --init-unknown -m at-least-once
	judged 1 not-linearizable --init-unknown -m unordered-queue
	# Another process may have read before the first write.
	intervals <<<$'1 2 a write - 1 - ok\n3 4 b read - - 7 ok'
	judged 1 not-linearizable --init-unknown
	judged 0 sequential --init-unknown -c sequential
}

@test "lincheck: --init-unknown: a text may have begun before the history" {
	intervals <<-END
		1 2 a put k b - ok
		3 4 a append k a - ok
		5 6 a get k - ba ok
	END
	judged 0 linearizable --init-unknown
	sed -i 1d h
	judged 1 not-linearizable
	judged 0 linearizable --init-unknown
	sed -i 's/ba/ab/' h
	judged 1 not-linearizable --init-unknown
	intervals <<<$'1 2 a append k a - ok\n3 4 a get k - ba ok\n5 6 b get k - ca ok'
	judged 1 not-linearizable --init-unknown
	# More beginnings than can be tried.
	{ echo 1 2 a append k a - ok; echo "3 4 a get k - $(printf %0300d 0)a ok"; } | intervals
	judged 2 unknown --init-unknown
}

@test "lincheck: a drain takes items in their order, until nothing is left" {
	intervals <<-END
		1 2 a enqueue - 1 - ok
		3 4 a enqueue - 2 - ok
		5 6 b drain - - 1_2 ok
	END
	judged 0 linearizable
	judged 0 sequential -c sequential
	judged 0 linearizable -c all
	sed -i 's/1 2\tok/2 1\tok/' h
	judged 1 not-linearizable
	assert_eq "${lines[1]}" 'items out of order'
	sed -i 's/2 1\tok/1\tok/' h
	judged 1 not-linearizable
	assert_eq "${lines[1]}" 'lost item'
	assert_match "$output" 'line 2: enqueue 2 .*'$'\n''.*nobody ever got this item'
	# Two at once share what is there, each in order.
	intervals <<-END
		1 2 a enqueue - 1 - ok
		3 4 a enqueue - 2 - ok
		5 6 a enqueue - 3 - ok
		7 10 b drain - - 1_3 ok
		8 9 c drain - - 2 ok
	END
	judged 0 linearizable
	sed -i 's/1 3\tok/3 1\tok/' h
	judged 1 not-linearizable
}

@test "lincheck: maps and sets are equal whatever the order of their members" {
	events >h <<-END
		0 invoke write :value {:a 1, :b 2}
		0 ok write :value {:b 2, :a 1}
		0 invoke read :value nil
		0 ok read :value {:b 2, :a 1}
		0 invoke write :value #{1 2}
		0 ok write :value #{1 2}
		0 invoke read :value nil
		0 ok read :value #{2 1}
	END
	judged 0 linearizable
	printf '%s\n' '{"process":0,"type":"invoke","f":"write","value":{"a":1,"b":[2]}}' \
	    '{"process":0,"type":"ok","f":"write","value":{"b":[2],"a":1}}' \
	    '{"process":0,"type":"invoke","f":"read","value":null}' \
	    '{"process":0,"type":"ok","f":"read","value":{"b":[2],"a":1}}' >h
	judged 0 linearizable
}

@test "lincheck: where all is on one line, records are counted" {
	printf '[%s]\n' '{"process":0,"type":"invoke","f":"write","value":1},{"process":0,"type":"ok","f":"write","value":1},{"process":1,"type":"invoke","f":"read","value":null},{"process":1,"type":"ok","f":"read","value":2}' >h
	judged 1 not-linearizable
	assert_match "$output" 'records 3, 4: read -> 2'
	run -1 lincheck -J h
	assert_match "$output" '"lines":\[1\],"records":\[3,4\]'
	# Those before had lines of their own.
	printf '%s\n' '{"process":0,"type":"invoke","f":"write","value":1}' '{"process":0,"type":"ok","f":"write","value":1}' >h2
	tr -d '\n' <h2 | sed 's/write/read/g; s/1}$/5}/; s/"value":1/"value":null/' >>h2
	run -1 lincheck h2
	assert_match "$output" 'records 3, 4: read -> 5'
}

@test "lincheck: files as spreadsheets and Windows save them are read, or refused with the cause" {
	intervals <<<$'1 2 a write - 1 - ok\n3 4 b read - - 2 ok'
	sed 's/\t/,/g' h >csv
	run -65 lincheck csv
	assert_match "$stderr" 'a table with commas, where interval lines have tabs'
	sed 's/\t/;/g' h >csv
	run -65 lincheck csv
	assert_match "$stderr" 'a table without tabs'
	iconv -t UTF-16 h >wide
	run -65 lincheck wide
	assert_match "$stderr" 'this is UTF-16.*iconv'
	iconv -t UTF-16LE h >wide
	run -65 lincheck wide
	assert_match "$stderr" 'this is UTF-16'
	{ printf '\xef\xbb\xbf'; sed 's/$/\r/' h; } >windows
	run -1 lincheck windows
	{ printf 'start\tend\tprocess\tf\tkey\targument\tresult\tclass\n'; cat h; } >titled
	run -1 lincheck titled
	assert_match "$output" 'line 3: read -> 2'
	{ echo 'Run of Monday'; cat h; } >titled
	run -65 lincheck titled
	assert_match "$stderr" 'line 1: 1 fields, not 8'
	printf '1\t2\ta\twrite\t-\t"{""a"":1}"\t-\tok\n' >quoted
	run -65 lincheck quoted
	assert_match "$stderr" 'quotes of a spreadsheet'
}

@test "lincheck: what a carriage return or another encoding hides is not left out" {
	local end='1\t:invoke\t:read\tnil\r1\t:ok\t:read\t2'
	for h in txt log; do
		printf "0\t:invoke\t:write\t1\n0\t:ok\t:write\t1\n$end\n" |
		    if [ $h = log ]; then sed 's/^/INFO /'; else cat; fi >h
		run -65 lincheck h
		assert_match "$stderr" 'line 3: a carriage return within the line'
	done
	sed -i 's/\r/\n/; s/$/\r/' h
	judged 1 not-linearizable
	# Behind a comment of interval lines, or their title.
	for h in '# a note' $'start\tend'; do
		printf '%s\r3\t4\ta\tread\t-\t-\t2\tok\n5\t6\ta\tread\t-\t-\t-\tok\n' "$h" >h
		run -65 lincheck -f tsv h
		assert_match "$stderr" 'line 1: a carriage return within the line'
	done
	# A comment of EDN ends there, too.
	{ events | tr '\n' '\r'; } >h <<-END
		0 invoke write :value 1
		0 ok write :value 1
	END
	printf '; a note\r' >>h
	events >>h <<-END
		1 invoke read :value nil
		1 ok read :value 2
	END
	judged 1 not-linearizable
	# As some shells append to a file.
	printf 'INFO 0\t:invoke\t:write\t1\nINFO 0\t:ok\t:write\t1\n' >h
	printf 'INFO 1\t:invoke\t:read\tnil\nINFO 1\t:ok\t:read\t2\n' |
	    iconv -t UTF-16LE >>h
	run -65 lincheck h
	assert_match "$stderr" 'line 3: this is UTF-16'
}

@test "lincheck: a broken lock is two acquires, however long the history" {
	for ((i = 0; i < 60; i++)); do
		printf '%d\t%d\tp%d\tacquire\t-\t-\t-\tok\n' $((4 * i)) $((4 * i + 1)) $((i % 5))
		[ $i = 30 ] || printf '%d\t%d\tp%d\trelease\t-\t-\t-\tok\n' $((4 * i + 2)) $((4 * i + 3)) $((i % 5))
		printf '%d\t-\tx%d\trelease\t-\t-\t-\tinfo\n' $((4 * i + 1)) "$i"
	done >h
	judged 1 not-linearizable
	assert_eq "${lines[1]}" 'two holders'
	assert_match "$output" $'\n''2 of [0-9]+ operations show it, whoever held the lock before:'
}

# --- record ----------------------------------------------------------------------------

@test "lincheck record: a history of another boot, or ahead of the clock, is refused before the command runs" {
	up=$(cut -d . -f 1 /proc/uptime)
	printf '%d.5\t%d.6\ta\twrite\tk\t1\t-\tok\n' $((up + 90000)) $((up + 90000)) >h
	run -65 lincheck record -o h read k - touch ran
	assert_match "$stderr" 'later than this machine.s clock'
	[ ! -e ran ]
	assert_eq "$(wc -l <h)" 1 lines
	run -0 lincheck record -o h2 write k 1 true
	run -0 lincheck record -o h2 write k 1 true
	perl -e 'require "syscall.ph"; my ($f, $n, $v) = ("h2", "user.lincheck.boot", "another");
	    exit(syscall(&SYS_setxattr, $f, $n, $v, length $v, 0) != 0)' || skip 'no extended attributes'
	run -65 lincheck record -o h2 write k 1 touch ran
	assert_match "$stderr" 'before a restart, or on another machine'
	[ ! -e ran ]
	: >h2
	run -0 lincheck record -o h2 write k 1 true
}

@test "lincheck record: --nil-status: the command found nothing" {
	run -1 lincheck record -p p --nil-status 1,4 -o h read k - sh -c 'echo none; exit 1'
	assert_eq "$output" none
	run -2 lincheck record -p p --nil-status 1,4 --keep-empty -o h read k - sh -c 'exit 2'
	run -4 lincheck record -p p --nil-status 1,4 --keep-empty -o h read k - sh -c 'exit 4'
	assert_eq "$(cut -f 7,8 h | tr '\t\n' ': ')" '-:ok -:info -:ok '
	run -64 lincheck record --nil-status 0 -o h read k - true
	run -64 lincheck record --nil-status 1,4 --fail-status 4 -o h read k - true
	assert_match "$stderr" 'status 4 is both in --fail-status and in --nil-status'
}

# --- faults ------------------------------------------------------------------------------

@test "lincheck: --faults draws partsim's faults beside the operations" {
	intervals <<-END
		101 102 a write - 1 - ok
		103 104 a write - 2 - ok
		107 108 b read - - 1 ok
	END
	cat >log <<-END
		# at 0.000 partsim 0.1.0 clock=100.000000000 wall=1700000000.000000000
		at 0.000 node n1
		at 2.500 cut n1 n2 # links=2 conns=1
		# at 2.600 n1 asked for something
		at 4.500 heal # links=2 conns=1
		at 9.000 cut n1 n3 # links=2 conns=0
	END
	judged 1 not-linearizable --faults log --svg out.svg
	assert_match "$output" $'\nfaults +A +B\n'
	assert_match "$output" 'fault A: cut n1 n2 \[1.500000\]'
	assert_match "$output" 'fault B: heal \[3.500000\]'
	run ! grep -q 'n1 n3' <<<"$output"
	assert_match "$(cat out.svg)" 'A: cut n1 n2</text>'
	# As JSON, and on the clock of a history in seconds since the epoch.
	printf '%s\n' '{"seq":0,"t":0.000278,"ev":"up","text":"partsim 0.1.0 clock=5.0 wall=99.0"}' \
	    '{"seq":1,"t":2.5,"ev":"cut","text":"cut n1 n2","result":"links=2"}' >log
	run -1 lincheck -J --faults log h
	assert_match "$output" '"faults":\[\{"at":101500000000,"text":"cut n1 n2"\}\]'
	echo 'at 0.000 cut n1 n2' >log
	run -65 lincheck --faults log h
	assert_match "$stderr" 'does not say when the net began'
	echo prose >log
	run -65 lincheck --faults log h
	assert_match "$stderr" 'line 1: not a line of partsim'
	run -66 lincheck --faults none h
	sanitized || run -74 bash -c 'head -c 200M /dev/zero 2>/dev/null |
	    (ulimit -v 100000; exec lincheck --faults /dev/stdin h)'
	echo '{:process 0 :type :invoke :f :read}' >h
	run -64 lincheck --faults log h
}
