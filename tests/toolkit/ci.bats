#!/usr/bin/env bats
# What decides whether a change is accepted: .ci/run, and the choice of tests.

# bats file_tags=long
bats_require_minimum_version 1.8.0
load ../support/helpers

# A tree with the real runner and no programs.  Its make runs tests/x/*.bats as
# ours would, says $SAYS, and fails the targets that $BAD names.
setup() {
	setup_test
	mkdir -p .ci tools tests/{support,x} cmd/prog
	cp "$REPO"/.ci/run .ci/
	cp "$REPO"/tests/check.sh tests/
	cp "$REPO"/tests/support/{{tap,missing}.sh,{helpers,timing}.bash} tests/support/
	printf '#!/bin/sh\n' | tee tools/deps.sh >tests/support/prepare.sh
	chmod +x tools/deps.sh tests/support/prepare.sh
	cat >Makefile <<-'END'
		V = bin
		SUITE = full
		STATE = build/obj-$(V)
		asan: V = asan
		tsan: V = tsan
		recheck: SUITE = again
		check recheck asan tsan lint:
		ifndef GOAL
		>@echo "$$SAYS"
		>@case " $$BAD " in *" $@:$(SUITE) "*) exit 1; esac
		>@case $@ in lint | tsan) exit; esac; [ -z "$$(ls tests/x)" ] || \
		>    DSUTILS_BIN=$(CURDIR)/build/$(V) MAKEFLAGS= \
		>    tests/check.sh $(SUITE) $(STATE) tests/x/*.bats
		endif
	END
	sed -i 's/^>/\t/' Makefile
}

# Run a command without the settings of this run of the tests.
apart() {
	env -i PATH="$BATS_ROOT/bin:$PATH" TMPDIR="$PWD" TOP="$PWD" \
	    DSUTILS_TEST="$DSUTILS_TEST" "$@"
}

# add_test TAGS TITLE [CODE]: each run of it leaves "TITLE BUILD" in ./ran.
add_test() {
	[ -e tests/x/x.bats ] || echo 'load ../support/helpers' >tests/x/x.bats
	[ -z "$1" ] || echo "# bats test_tags=$1" >>tests/x/x.bats
	printf '%s\n' "@test \"$2\" {" \
	    'echo "$BATS_TEST_DESCRIPTION ${DSUTILS_BIN##*/}" >>"$TOP/ran"' \
	    "${3-}" '}' >>tests/x/x.bats
}

one_of_each() {
	add_test quick quick
	add_test timed timed
	add_test slow slow
}

runs() { sort ran | paste -sd ,; }

FAILS_ONCE='[ -e "$TOP/failed" ] || { : >"$TOP/failed"; (exit 69); }'

@test "ci: a step that fails turns the run red, and the others run" {
	run -0 apart .ci/run
	run -1 apart BAD=asan:full .ci/run
	assert_match "$output" 'FAILED +[0-9]+ s  make asan'
	# Nothing stands between the steps, or after them.
	assert_eq "$(tail -n 9 <<<"$output" | cut -d ' ' -f 1 | xargs)" \
	    'ok ok ok ok FAILED ok ok ok =='
	for step in check:{quick,timed,slow} lint:full; do
		run -1 apart BAD="$step" .ci/run
	done
	for step in check:full asan:timed tsan:{timed,full}; do
		run -1 apart BAD="$step" .ci/run full
	done
	run -1 apart BAD=tsan:quick SAYS='not ok 7 a title' .ci/run
	assert_match "$output" $'make tsan [^\n]*\n +not ok 7 a title\n'
	run -64 apart .ci/run fast
}

@test "ci: each test runs where its tags say" {
	one_of_each
	add_test '' other
	add_test quick,timed both
	add_test '' asks 'sanitized || :'
	run -0 apart .ci/run
	assert_eq "$(runs)" "asks asan,asks bin,both bin,other asan,quick asan,$(
	    )quick bin,slow bin,timed bin"
}

@test "ci: a file whose setup_file asks for a sanitizer runs on both builds" {
	one_of_each
	add_test '' other
	add_test '' asks 'sanitized || :'
	echo 'setup_file() { sanitized || :; }' >>tests/x/x.bats
	run -0 apart .ci/run
	assert_eq "$(runs)" "asks asan,asks bin,other asan,other bin,$(
	    )quick asan,quick bin,slow bin,timed bin"
}

@test "check: a file that does not exist is an error" {
	add_test '' one
	run -66 apart DSUTILS_BIN=build/bin tests/check.sh full build \
	    tests/x/{x,misspelt}.bats
	assert_eq "$stderr" 'check.sh: no such test: tests/x/misspelt.bats'
}

@test "ci: a full run has each test that is not slow on both builds" {
	one_of_each
	add_test '' other '[ -n "$TORTURE" ]'
	run -0 apart .ci/run full
	assert_eq "$(sort -u ran | paste -sd ,)" \
	    'other asan,other bin,quick asan,quick bin,slow bin,timed asan,timed bin'
}

@test "ci: only the timed or slow test that failed is tried again, and named" {
	one_of_each
	add_test timed 'a (\$x) \"b\" -J*' "$FAILS_ONCE"
	add_test slow unlucky "${FAILS_ONCE//failed/slow}"
	run -0 apart .ci/run
	assert_match "$output" 'FAILED +[0-9]+ s  make check SUITE=timed'
	assert_match "$output" 'needed a second try: tests/x/x.bats a \(\$x\) "b" -J\*'
	assert_match "$output" 'needed a second try: tests/x/x.bats unlucky'
	assert_match "$output" 'ok +[0-9]+ s  make recheck'
	assert_eq "$(grep -c ^a ran) $(grep -c ^unlucky ran) $(grep -c ^timed ran)" \
	    '2 2 1'
}

@test "ci: another test gets no second try" {
	one_of_each
	add_test '' unlucky "$FAILS_ONCE"
	run -1 apart .ci/run
	assert_eq "$(grep -c ^unlucky ran)" 1
}

@test "ci: a timed test that fails twice turns the run red" {
	one_of_each
	add_test timed broken '(exit 69)'
	run -1 apart .ci/run
	assert_match "$output" 'FAILED +[0-9]+ s  make recheck'
}

@test "ci: a wrong answer gets no second try, even beside a wait that ran out" {
	one_of_each
	add_test timed late "${FAILS_ONCE//failed/late}"
	add_test timed wrong 'mkdir "$TOP/lost" || return 0; assert_eq 99 100'
	run -1 apart .ci/run
	assert_match "$output" 'no second try: not ok 3 wrong'
	assert_eq "$(grep -c ^wrong ran)" 1
}

@test "ci: a crash gets no second try" {
	one_of_each
	add_test timed crashes 'mkdir "$TOP/crashed" || return 0
	    echo x has crashed >"$DSUTILS_CRASH_LOG"; (exit 69)'
	run -1 apart .ci/run
	assert_eq "$(grep -c ^crashes ran)" 1
}

# bats test_tags=timed
@test "ci: a crash gets no second try, even if the test then hangs" {
	one_of_each
	add_test slow hangs 'mkdir "$TOP/crashed" || return 0
	    echo x has crashed >"$DSUTILS_CRASH_LOG"; read -r <> <(:)'
	run -1 apart TEST_LIMIT=4 .ci/run
	assert_match "$output" 'nothing was heard of it for 4 s'
	assert_eq "$(grep -c ^hangs ran)" 1
}

@test "recheck: a file whose tests all skip has not passed" {
	add_test '' evasive 'skip "not now"'
	echo "setup_file() { if mkdir \"\$TOP/failed\"; then false; fi; }" \
	    >>tests/x/x.bats
	run -2 apart make check
	run -2 apart make recheck
	assert_match "$output" 'has not passed again: tests/x/x.bats'
}

@test "recheck: a test that skips has not passed" {
	add_test '' evasive 'mkdir "$TOP/failed" || skip "not now"; false'
	run -2 apart make check
	run -2 apart make recheck
	assert_match "$output" 'has not passed again: evasive'
}

@test "recheck: a file that did not get to its tests runs whole" {
	add_test '' one
	add_test '' two
	echo "setup_file() { if mkdir \"\$TOP/failed\"; then false; fi; }" \
	    >>tests/x/x.bats
	run -2 apart make check
	run -0 apart make recheck
	assert_eq "$(runs)" 'one bin,two bin'
}

@test "ci: other steps run beside timed tests only if those have priority" {
	local log='echo $(nice) >"$TOP/$BATS_TEST_DESCRIPTION"'
	((UID == 0 && $(nice -n -11 nice 2>/dev/null) == $(nice) - 11)) ||
	    skip 'priorities cannot be raised'
	add_test quick quick
	add_test '' other "$log"
	add_test slow slow "$log"
	add_test timed timed "$log"'; wait_until 10 test -e "$TOP/other"'
	run -0 apart .ci/run
	[ "$(<timed)" -lt "$(<slow)" ]
	[ "$(<slow)" -lt "$(<other)" ]

	rm ran
	sed -i 's/wait_until.*/nap_ms 1000; echo ended >>"$TOP\/ran"/' tests/x/x.bats
	run -0 apart setpriv --bounding-set -sys_nice .ci/run
	assert_match "$(paste -sd , ran)" 'timed bin,ended,slow bin'
}
