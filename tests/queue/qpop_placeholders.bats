#!/usr/bin/env bats
# shellcheck disable=SC2154,SC2016,SC1083	# bats sets stderr; braces are qpop's
# Messages as arguments: qpop -e, -x with -b, and --ok.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/nats
load ../support/terminal

setup() {
	setup_test
	export TMPDIR=$PWD
}

# expands MESSAGE ARGUMENTS WORD ...: each argument is followed by "|".
expands() {
	qpush -- q "$1"
	run -0 qpop -e q printf '%s|' "${@:3}"
	assert_eq "$output" "$2"
	assert_eq "$stderr" ''
}

# bats test_tags=quick
@test "expand: parts of a path, inside words too" {
	expands 'a.b/c d.tar.gz' 'a.b/c d.tar|c d.tar.gz|a.b|out/c d.tar.1|1|' \
	    {.} {/} {//} out/{/.}.{#} {%}
	expands a.b/c 'a.b/c|2|' {.} {#}
	expands '' '|.|x|' {} {//} x{/.}
	expands '$(id) {/} *' '<$(id) {/} *>|' '<{}>'
	expands last 'first|last|' first
}

# bats test_tags=quick
@test "expand: fields are those of qpush -F" {
	expands $' a \t b' 'b-a|' {2}-{1}
	expands $'\xef\xbb\xbfa,"b, ""c""",,d\r' 'a|b, "c"||d|' \
	    '{1:,}' '{2:,}' '{3:,}' '{4:,}'
	expands $'a b\tc' 'c|' '{2:\t}'
	expands '{"a":{"b":"x\ty"},"n":1.50,"c d":true,"l":[1],"z":"\ud83d"}' \
	    $'x\ty|{"n":1.50}|true|[1]|' {.a.b} '{"n":{.n}}' '{."c d"}' {.l}
}

@test "expand: other braces stay, and a backslash keeps a placeholder" {
	expands m '[0-9]{2}|{}|\m|a\{2\}|' '[0-9]\{2}' '\{}' '\\{}' 'a\{2\}'
	expands m '{{.Id}}|%{url}|{1,2}|{0}|{.c,.h}|{|m|' \
	    '{{.Id}}' '%{url}' '{1,2}' {0} '{.c,.h}' {
	for word in {name} out/{name}.png {1/} '{.a[0]}'; do
		qpush q m
		run -0 qpop -e q echo "$word"
		assert_eq "$output" "$word m"
		assert_match "$stderr" 'passed on as it is.*qpop-xargs'
	done
	run -1 qpop -x q echo {/}
	assert_match "$stderr" '-e replaces'
}

@test "expand: a message without the field is dead, and its batch runs" {
	for batch in -b1 -b200 -kb1 -kb9; do
		qpush "q$batch" '{}' '{"a":1}' '{"a":null}' text \
		    '{"a":"\u0000"}' '{"a":2}'
		run -123 qpop -a "$batch" -e "q$batch" printf '%s|' {.a}
		assert_eq "$output" '1|2|'
		assert_eq "$(qctl dead ls "q$batch" | cut -f 4 | paste -sd ,)" \
		    'no field .a,null in .a,bad JSON for .a,holds a NUL'
	done
	qpush q a 'b,"c'
	run -123 qpop -a -b 2 -e q touch ran '{2:,}'
	assert_match "$stderr" 'no field 2:,.*open quote for 2:,'
	[ ! -e ran ]
}

# bats test_tags=quick
@test "expand: a placeholder in the script of a shell is refused" {
	qpush q 'a; touch ran'
	for shell in 'sh -c' '/bin/bash -o pipefail -ec' 'env A=1 dash -c --' \
	    'timeout 9 bash --norc -c -e' 'nice sh -Cc'; do
		# shellcheck disable=SC2086
		run -64 qpop -q -e q $shell 'echo {/}'
		assert_match "$stderr" "\"[$]1\" ...' sh '[{]/[}]'"
	done
	run -64 qpop -e q sh -c {}
	run -64 qpop -x -b 2 q sh -c {}
	run -64 qpop -e q ./{}
	run -0 qpop -e q sh -c 'echo "${1} ${#} \{}"' sh {/}
	assert_eq "$output" 'a; touch ran 1 {}'
	echo 'echo "$2"' >script
	qpush q b
	run -0 qpop -e q sh script -c {}
	assert_eq "$output" b
}

# Parallel's {/} and {.} are Perl expressions that stop at a newline.  So the
# names have newlines only in their last part.
random_names() {
	perl -e 'srand shift;
	    my @bits = (qw(a b . . .. - -- * $x; \\ {} {.} ä "), " ", "\t", "\x27");
	    sub part { join "", map { $_[rand @_] } 0 .. rand 4 }
	    for (1 .. shift) {
		print "/" if rand() < .2;
		print part(@bits), "/" x (1 + rand 1.2) for 1 .. rand 3;
		print part(@bits, "\n", "\n") if rand() < .9;
		print "\0";
	    }' "$@"
}

@test "expand: -k and -e print what GNU parallel prints" {
	local words=('<%s>' {} {.} {/} {//} 'x {/.}.y')
	export PARALLEL_HOME=$PWD
	random_names "${SEED:-1}" "${NAMES:-100}" >names
	parallel -0 -q -k -j 4 printf "${words[@]}" {#} <names >theirs
	qpush -0 <names | qpop -k -P 4 -e - printf "${words[@]}" {#} >ours
	diff theirs ours
	[ "$(wc -c <ours)" -gt "$(wc -c <names)" ]

	words=('<%s>' {} + 'x{/.}.y')
	parallel -0 -q -k -j 1 -X -n 10 printf "${words[@]}" <names >theirs
	qpush -0 q <names
	qpop -k -P 4 -b 10 -e q printf "${words[@]}" >ours
	diff theirs ours
}

@test "expand: a command in a pipe can read the terminal" {
	touch file
	terminal
	keys 'echo file | qpush | qpop -e - rm -i; echo "status $?"\r'
	sees 'remove.*file'
	keys 'y\r'
	sees 'status 0'
	[ ! -e file ]
}

# bats test_tags=quick
@test "batches: each word with the message is repeated" {
	seq 9 | qpush q
	run -0 qpop -n 3 -x -b 2 q echo
	assert_eq "$output" $'1 2\n3'
	run -0 qpop -n 2 -x -b 2 q echo {} end
	assert_eq "$output" '4 5 end'
	run -0 qpop -a -e -b 3 q echo part{#} a{} b{}
	assert_eq "$output" $'part6 a6 a7 a8 b6 b7 b8\npart9 a9 b9'
	run -1 qpop -x -b 2 q sh -c 'gzip "$1"' sh
	assert_match "$stderr" 'only the first message'
}

@test "batches: a script that would miss messages gets a warning" {
	qpush q </dev/null
	run -1 qpop -x -b 2 q sh -c 'gzip "$0"'
	assert_match "$stderr" 'only the first message'
	run -1 qpop -x -b 100 q sh -c 'cp "$2" "$1"' sh target
	assert_match "$stderr" 'only the first message'
	run -1 qpop -x -b 2 q sh -c 'diff "$1" "$2"' sh
	assert_eq "$stderr" ''
}

@test "batches: a script never takes the second input for its output" {
	echo a >a.in
	echo b >b.in
	qpush q a.in b.in
	run -64 qpop -e -b 2 q sh -c 'cat "$1" >"$2"' sh {} {.}
	assert_match "$stderr" 'leave out -b'
	run -64 qpop -x -b 2 q sh -c 'cp "$1" "$2"' sh {} target
	assert_eq "$(cat b.in)" b
	run -0 qpop -a -e -b 2 q sh -c 'echo "$1:" "$@"' sh {} {.}
	assert_eq "$output" 'a.in: a.in b.in a b'
}

# With no message to take, qpop exits with 1 if it would run the script.
judge_script() { run "-$1" qpop -e -b 2 q sh -c "$2" sh {} {.}; }

@test "batches: words in a text do not pass for a loop over the arguments" {
	qpush q </dev/null
	for text in 'jq .' "jq '.a | . + 1'" 'echo "Working for $1"' \
	    'echo "a; shift; for x; $(basename "$1"); shift"' 'echo night shift' \
	    'find . -name source' 'for try in 1 2; do :; done' '# $@; shift' \
	    "echo '\$@' \\\$* \${#1}" 'echo a\; shift' 'trap "rm x" 0'; do
		judge_script 64 "$text"$'\ncat "$1" >"$2"'
	done
}

@test "batches: a script that walks through its arguments runs in silence" {
	qpush q </dev/null
	for loop in 'for f; do :; done' 'for f do :; done' \
	    'until :; do shift>/dev/null; done' ': "${BASH_ARGV[@]}"' \
	    'while [ "$1" ]; do shift 2; done' 'echo "it'\''s $#"' 'echo "${@:2}"' \
	    'echo "$(for f; do :; done)"' $'# it\'s\n{ for f; do :; done; }' \
	    $': && \\\n for f; do :; done'; do
		judge_script 1 "$loop"'; echo "$1"'
		assert_eq "$stderr" '' "$loop"
	done
}

@test "batches: a script that leaves a doubt runs with a warning" {
	qpush q </dev/null
	for code in '. ./library' 'source library' "eval 'shift'" \
	    'shift' '[ $# = 2 ]' 'log() { echo "$@"; }' \
	    "while :; do : \$'it\\'s'; shift; done" \
	    'while :; do : "`echo "it'\''s"`"; shift; done' \
	    $'cat <<E\nit\'s\nE\nshift'; do
		judge_script 1 "$code"'; cat "$1" >"$2"'
		assert_match "$stderr" 'may get other messages'
	done
}

@test "-e: a pipeline in one word is shown the form with sh -c" {
	run -64 qpop -e q 'zcat {} | wc'
	assert_match "$stderr" 'no shell reads the command; write sh -c'
}

@test "batches: the arguments stay within the system's limit" {
	seq -f %0500g 3000 >input
	for mode in -a -am -k; do
		qpush q <input
		(ulimit -s 2048
		    qpop "$mode" -e -b 65536 q printf '%s\n' {}{} >printed)
		sed 's/.*/&&/' input | cmp - printed
	done
}

@test "batches: after a failure, each message runs alone" {
	touch a c
	qpush q a b c
	run -123 qpop -a -B 0 -r 2 -x -b 3 q ls
	assert_eq "$(qctl dead ls q | cut -f 1)" 1
	assert_eq "$(qdepth q)" 0
}

@test "batches: a retry does not take its whole batch again" {
	seq 200 | qpush q
	run -0 qpop -a -B 0 -x -b 200 q sh -c '[ $# = 1 ]' sh
	[ "$(cat q/journal/* | tr -d '\0' | wc -c)" -lt 60000 ]
}

# bats test_tags=timed
@test "batches: a batch waits to fill while qpush runs, but not for ever" {
	mkfifo input
	for line in 'qpush | qpop -x -b 3 -' 'qpush q | qpop -a -e -b 3 q' \
	    'qpush | qpop -k -b 3 - xargs'; do
		spawn bash -c "<input $line echo"
		exec 8>input
		seq 3 >&8
		wait_until 20 lines_in 1 "$spawn_out"
		began=$(now_us)
		echo 4 >&8
		wait_until 20 lines_in 2 "$spawn_out"
		[ $(($(now_us) - began)) -ge 490000 ]
		seq 5 6 >&8
		exec 8>&-
		wait_status 0
		assert_file "$spawn_out" $'1 2 3\n4\n5 6'
	done
}

@test "batches: placeholders and batches work on a server" {
	with_nats || skip 'built without libnats'
	[[ $DSUTILS_BIN != */tsan ]] || skip 'libnats is not instrumented'
	nats_path
	start_server
	qpush "$url/q" 'a 1' b 'c 3'
	run -123 qpop -k -b 3 -e "$url/q" printf '%s|' {2}
	assert_eq "$output" '1|3|'
	qpush "$url/new" a
	assert_eq "$(qpop -e "$url/new" echo {#})" 1

	mkfifo input
	spawn bash -c "qpush $url/q <input | qpop -a -x -b 3 $url/q printf '%s\n'"
	exec 8>input
	seq 7 >&8
	wait_until 20 lines_in 7 "$spawn_out"
	exec 8>&-
	wait_status 0
	sort "$spawn_out" | cmp - <(seq 7)
}

@test "ok: the listed exit statuses mean success" {
	qpush q 0 1 2 65 255 143
	run -123 qpop -a -r 1 --ok 1,65 --ok 255,143,15 --results out -x q \
	    sh -c '[ "$1" = 143 ] && kill $$; exit "$1"' sh
	assert_eq "$(qctl dead ls q | cut -f 1)" $'2\n5'
	assert_eq "$(qdepth q)" 0
	assert_eq "$(cat out/*/status | grep -cx 65)" 1
	qpush slow a
	run -123 qpop -T 10ms --ok 1 slow \
	    sh -c 'trap "exit 1" TERM; tail -f /dev/null & wait'
	for list in '' '1,' 256 x; do
		run -64 qpop --ok "$list" q true
	done
	run -64 qpop --ok 1 q
	run -64 qpop --ok 1 --worker q cat
}

@test "ok: --o still means --once" {
	qpush q a
	run -123 qpop --o q false
	assert_eq "$(qdepth q)" 0
}

# corrects STATUS OPTIONS COMMAND: qpop prints one line, which has the "-".
corrects() {
	run "-$1" bash -c "seq 3 | qpush 2>/dev/null | qpop $2 $3"
	assert_eq "${stderr#*type: }" "qpop $2 - $3"
	assert_eq "$(wc -l <<<"$stderr")" 1
}

# bats test_tags=timed
@test "mistakes: without the dash, qpop shows the corrected line" {
	printf '#!/bin/sh\n' >job
	chmod +x job
	corrects 64 -x echo
	corrects 64 -e "cp '{}' '{}.old'"
	corrects 66 '-P 2 -x' 'wc -l'
	corrects 65 -x "./job 'a b'"
	corrects 127 '-f -x' 'wc -l'
	corrects 127 '-W 1 -x' 'wc -l'
	[ ! -e wc ]
	run -0 bash -c 'echo a | qpush cat | qpop -W 60 -x cat echo'
	assert_eq "$output$stderr" a
	run -0 bash -c 'seq 2 | qpush sort | qpop -a -x sort echo'
	assert_eq "$output" $'1\n2'
}

@test "mistakes: a terminal sees the dead message, and what -n means" {
	qpush q secret photo.jpg "$(seq -s ' ' 99)"
	run -123 qpop -r 1 q false
	assert_match "$stderr" 'dead .tries.$'
	terminal
	keys 'qpop -a -r 1 q false\r'
	sees 'dead .tries.: photo.jpg'
	sees 'dead .tries.: 1 2 3 [0-9 ]+\.\.\.'
	sees '% '
	keys 'seq 3 | qpush | qpop -n 1 -x - true; echo "status $?"\r'
	sees 'use -b'
	sees 'status 0'
}
