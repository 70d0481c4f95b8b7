#!/usr/bin/env bats
# shellcheck disable=SC2154,SC2059	# bats sets stderr; inputs are formats
# Keys and ids by the name of a column or member, and qpush's warnings.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/queue

# gives KEYS INPUT OPTION ...: the input has these keys, each followed by "|".
gives() {
	printf "$2" >input
	run -0 qpush "${@:3}" q <input
	assert_eq "$(qpop -a -o '%k|' q)" "$1" "keys of $2"
}

# refuses CAUSE STORED INPUT OPTION ...
refuses() {
	printf "$3" >input
	run -65 qpush "${@:4}" q <input
	assert_match "$stderr" "$1"
	assert_eq "$(last_line)" "qpush: stored $2"
	assert_eq "$(qpop -aJ q | wc -l)" "$2"
}

@test "columns: tables are read as spreadsheets save them" {
	for table in 'n,who\n1,ann\n2,bob' 'n;WHO\r\n1,5;ann\r\n2;"bob"\r\n' \
	    'n\t Who \n\n1\tann\n\t\n2\tbob\n\n' 'n,who\r1,ann\r2,bob\r' \
	    '\xef\xbb\xbf"who",n\nann,1\nbob\n' 'sep=|\nn|who\n1|ann\n2|bob\n' \
	    '"a\nb",who\n"1,\n""x",ann\n2" nail, bob,\n' 'who\nann\nbob\n' \
	    ';\nWho;who\nx;ann\ny;bob\n'; do
		gives 'ann|bob|' "$table" -F who
		assert_eq "$stderr" ''
	done
	gives 'a, "b"|' 'n,who\n1,"a, ""b"""\n' -A -F who
	gives 'a, b|' 'dc:who\na, b\n' -F 'dc:who:;'
	gives 'a|' 'n,KÄUFER\n1,a\n' -F käufer
	gives 'a|' 'n,K\xe4ufer\n1,a\n' -F käufer
	gives '' '' -F who
}

@test "columns: a quote that is not closed swallows no rows" {
	refuses 'line 3: a quote is not closed' 1 \
	    'id,note\n0,a\n1,"cut off\n2,plain\n3,"quoted"\n4,last\n' -F id
	gives '1|2|3|' 'id,note\n1,"Big" nail\n2,"a\nb" \n3,"a\n""b"""\n' -F id
}

# bats test_tags=quick
@test "columns: a row is stored unchanged, and once for each id" {
	printf 'id,who,note\n1,ann,"two\nlines"\n1,bob,\n' | qpush -F who -I id q
	assert_eq "$(qpop -a -o '%i %k %s' q)" $'1 ann 1,ann,"two\nlines"'
}

@test "columns: titles and repeated headers are skipped and reported" {
	gives 'ann|' 'Orders, May\n\n"by\nhand"\nn;who\n1;ann\n' -F who
	assert_eq "$stderr" 'qpush: line 5 is the header; skipped 2 rows above it'
	gives 'a|b|' 'n,who\n1,a\nn,who\n2,b\n' -F who
	assert_match "$stderr" 'line 3 repeats the header'
	gives 'ann|' 'Orders\nn;who\n1;ann\n' -q -F who
	assert_eq "$stderr" ''
}

@test "columns: an ambiguous or unfit table is refused with what was found" {
	refuses 'column "who".*found: n,name' 0 'Title\nn,name\n1,a\n' -F who
	refuses 'up to line 30' 0 "$(seq 99)" -F who
	refuses 'begin the name with a dot' 0 '{"who":1}\n' -F who
	refuses 'several columns are named' 0 'who,who\n1,2\n' -F who
	refuses 'several separators' 0 'who,a;who\n' -F who
	refuses 'line 2: .*several fields' 0 'Who\nn,who\n1,a\n' -F who
	refuses 'line 2: .*looks like a header' 0 'Who,\nn,who\n1,a\n' -F who
	refuses 'UTF-16' 0 '\xff\xfew\0' -F who
	refuses 'line 4: .*too many' 1 'n,who\n"1\n",a\n1,5,b\n' -F who
	refuses 'line 4: .*before the column' 1 'n,who\n1,a\n\n2\n' -F who
	refuses 'line 3: a quote is not' 1 'n,who\n1,a\n2,"b\n3,c\n' -F who
	qctl set q max-message=10
	refuses 'line 2: longer than' 0 'n,who\n1,abcdefghijkl\n' -F who
	assert_match "$stderr" 'max-message allows \(10\)'
}

# bats test_tags=quick
@test "members: strings and numbers serve, with all their digits" {
	gives 'ä"|123456789012345678901|' \
	    '\xef\xbb\xbf{"u":"\\u00e4\\""}\r\n \n{"u":123456789012345678901}' -F .u
	gives '1|' '{"b.c":0,"a":{"b.c":1}}\n' -F '.a."b.c"'
	gives '1|' '{\n"u": 1\n}\n' -w -F .u
	gives 'a|' 'a\t{"id":1}\nb\t{"id":1}\n' -K '\t' -I .id
	qpush -F .e.u -I .e.id q '{ "e": {"id":7, "u":"a"} }' '{"e":{"u":1,"id":7}}'
	assert_eq "$(qpop -a -o '%k %i %s' q)" 'a 7 { "e": {"id":7, "u":"a"} }'
}

@test "members: a bad line is refused with its number and the cause" {
	refuses 'line 3: the member .u is missing' 1 '{"u":1}\n\n{"v":1}\n' -F .u
	refuses 'line 1: the member .u.v is missing' 0 '{"u":1}\n' -I .u.v
	refuses 'is null' 0 '{"u":null}\n' -F .u
	refuses 'neither a string nor a number' 0 '{"u":[]}\n' -F .u
	refuses 'a NUL in the key' 0 '{"u":"\\u0000"}\n' -F .u
	refuses 'line 2: bad JSON' 1 '{"u":1}\n{"u":2,"v\n' -F .u
	refuses 'split an array' 0 '[{"u":1}]\n' -F .u
}

@test "names: malformed or conflicting names are usage errors" {
	for words in '-F .' '-F .a..b' '-F a -I .b' '-0 -F a' \
	    '-F a:, -I b:;' '-J -I .key' '-J -F .id'; do
		# shellcheck disable=SC2086
		run -64 qpush $words q </dev/null
	done
	run -64 qpush -F '."a' q </dev/null
}

# bats test_tags=quick
@test "members: half a surrogate pair is stored unchanged" {
	printf '%s\n' '{"u":{"id":"a","text":"cut \ud83d"},"\udc00":1}' \
	    '{"u":{"id":"\ud83d"}}' '{"u":{"id":"\ud83e"}}' >input
	cat input input | qpush -I .u.id q
	qpop -a q | cmp - input
}

@test "members: producer.py stores an argument as often as it is given" {
	for _ in first repeated; do
		run -0 python3 "$REPO/examples/producer.py" q a a a-2
		assert_eq "$output" $'0\n1\n2'
	done
	assert_eq "$(qpop -a q)" $'a\na\na-2'
}

@test "members: -J -I .id remembers the id of a finished job" {
	python3 "$REPO/examples/producer.py" q a
	assert_eq "$(qpop q)" a
	run -0 python3 "$REPO/examples/producer.py" q a b
	assert_eq "$output" $'0\n1'
	qpush -J q '{"id":"job-a","payload":"moved"}'
	assert_eq "$(qpop -a q)" $'b\nmoved'
}

@test "warnings: an option after the queue is reported if input is ignored" {
	run -0 qpush q --key ann <<<ignored
	assert_match "$stderr" '^qpush: --key is not read as an option.*first$'
	assert_eq "$(qpop -a q)" $'--key\nann'
	for words in '-q q --key' '-- q --key' 'q -0.5 word'; do
		# shellcheck disable=SC2086
		run -0 qpush $words <<<ignored
		assert_eq "$stderr" ''
	done
	run -0 qpush q --key </dev/null
	assert_eq "$stderr" ''
	run -127 qpop q -n 2
	assert_match "$stderr" 'options go first'
	run -127 qpop q --exec cat
	assert_match "$stderr" '--exec is not an option; the command follows the queue'
}

@test "warnings: a key that serves as the id is reported" {
	gives 'a|' 'a,1\na,2\n' -K , -I 1:,
	assert_match "$stderr" '-I counts the key of -K as field 1'
	gives 'a|' 'a,1\na,1\n' -K , -I 2:,
	assert_eq "$stderr" ''
}

@test "warnings: more ids than the queue remembers are reported" {
	qctl create q dedup-count=2
	run -0 qpush -I 1 q a b
	assert_eq "$stderr" ''
	run -0 qpush -q -I 1 q c d e
	assert_eq "$stderr" ''
	qctl purge -q q
	refuses 'more ids than the queue remembers \(2\)' 3 'x 1\nx 2\nx 3\nx' -I 2
}

@test "warnings: an option after a message is reported in a script too" {
	run -0 qpush jobs hello -D 10m </dev/null
	assert_match "$stderr" '^qpush: -D is not read as an option.*first$'
	assert_eq "$(qpop -a jobs | xargs)" 'hello -D 10m'
	for words in '-q q a -D' '-- q a -D' 'q -- a -D' 'q a -0.5'; do
		# shellcheck disable=SC2086
		run -0 qpush $words </dev/null
		assert_eq "$stderr" ''
	done
}
