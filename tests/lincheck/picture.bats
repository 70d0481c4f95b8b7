#!/usr/bin/env bats
# Faults in the picture of --report, and in a proof.

bats_require_minimum_version 1.8.0
load ../support/helpers

# shades verb ...: print "label=first lane,count of lanes" for each shade.
shades() {
	printf '0\t99\t%s.1.1\tcas\t%s\t- 1\t-\tok\n' n1 a n2 b n3 c >h
	printf '%s\n' 'partsim 0 clock=0' 'node n'{1,2,3} "$@" |
	    awk '{ print "at", NR / 2, $0 }' >log
	lincheck -q --faults log --report page h
	perl -0ne '@tops = /"M8 (\d+)H/g; @lane{@tops} = 1 .. @tops;
	    print "$3=$lane{$1},", $lane{$1 + $2} - $lane{$1}, ";" while
	    /"fault".* y="(\d+)".* height="(\d+)".*<title>(.*?)</g' page
}

# bats test_tags=quick
@test "picture: a fault covers the lanes of its victims" {
	assert_eq "$(shades 'isolate n2' 'kill n1,n3' 'cut n2 n3' 'delay all n1 1ms' \
	    'partition n1 n2,n3')" "$(printf '%s;' 'isolate n2=2,1' 'kill n1,n3='{1,3},1 \
	    'cut n2 n3=2,2' 'delay all n1 1ms=1,1' 'partition n1 n2,n3=1,3')"
}

@test "picture: faults that follow closely all have their labels" {
	shades 'delay n1 all '{1..20}ms
	assert_eq "$(grep -c '^<text.*>delay n1 all' page)" 20
	shades 'delay n1 all '{1..150}ms
	grep 'no room to label [0-9]* faults' page
}

@test "proofs: operations and faults have different letters" {
	printf '%s\t%s\tc\t%s\t-\t%s\t-\tok\n' 1 2 add 7 3 4 read - >h
	printf 'at %s\n' '0 partsim 0 clock=0' '2.5 isolate n1' >log
	run -1 lincheck -m set -c eventual --faults log h
	assert_match "$output" "P  line 2.*Q  line 1.*read P lacks Q's 7.*fault A: "
}
