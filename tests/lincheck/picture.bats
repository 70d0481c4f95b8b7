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

@test "proofs: the page has them in the order of time, and offsets have a unit" {
	printf '%s\t%s\tc\t%s\t-\t%s\t-\tok\n' 1 2 add 7 3 4 read - >h
	printf 'at %s\n' '0 partsim 0 clock=0' '2.5 isolate n1' >log
	run -1 lincheck -m set -c eventual --faults log --report page --svg svg h
	assert_match "$output" 'isolate n1 \[-0.500000\]'
	assert_eq "$(grep -o '[PQ]  line [12]' page svg | xargs)" "$(echo \
	    page:{Q\ line\ 1,P\ line\ 2,Q\ line\ 1,P\ line\ 2} svg:{Q\ line\ 1,P\ line\ 2})"
	grep -F 'isolate n1 [1.500000 s]' page
	printf '%s\t%s\tc\t%s\t-\t%s\t-\tok\n' 1 2 write 7 3 4 read - >h
	run -1 lincheck --report page h
	grep -F '[2.000000 s, 3.000000 s]' page
}

@test "report: it names the servers, the client and the version, but no secret" {
	export PARTSIM_NET=net
	spawn_ready partsim up -n 2
	partsim start n1 sh -c 'exec tail -f /dev/null # <b>&' --requirepass 'hunter 2'
	partsim start n2 env API_KEY=hunter3 tail -f /dev/null
	run -0 lincheck run set -J -s 1 --time 0.3 --report page \
	    env URL=amqp://ann:hunter4@n1 "$BATS_TEST_DIRNAME/file_client.pl"
	sed 's/<[^>]*>/ /g' page | tr -s ' ' >text
	grep -F "n1 sh -c 'exec tail -f /dev/null # &lt;b&gt;&amp;' --requirepass '***'" text
	grep -F 'n2 env API_KEY=*** tail -f /dev/null' text
	grep -F 'client env URL=amqp://ann:***@n1 ' text
	grep -F 'lincheck run -s 1 set -J -s 1 --time 0.3 --report page env URL=' text
	grep -F "version dsutils $(lincheck -V | cut -d ' ' -f 2)" text
	[[ $(<page) != *hunter* ]]
	# The command on standard output still repeats the run.
	assert_match "$output" '"command":"[^"]*ann:hunter4@n1'
	lincheck -m set --faults set-1.tsv.faults --report page set-1.tsv
	grep -F 'API_KEY=***' page
	grep -F 'lincheck -m set --faults' page
}

@test "report: a script keeps its lines, and a command that is cut says so" {
	export PARTSIM_NET=net
	spawn_ready partsim up -n 2
	script=$'# note\nexec tail -f /dev/null\ns --requirepass \\\n\thunter2'
	partsim start n1 sh -c "$script"
	partsim start n2 sh -c 'exec tail -f /dev/null' \
	    "redis://ann:$(printf 'hunter%.0s' {1..999})@n2"
	run -0 lincheck run set --time 0.3 --report page \
	    env "S=$script" "$BATS_TEST_DIRNAME/file_client.pl"
	[[ $(<page) != *hunter* ]]
	[[ $(<page) == *"sh -c '${script/hunter2/***}'</code></td>"* ]]
	grep -F "/dev/null'</code><em> [cut short]</em>" page
	# The log has it in one line, which a shell reads back.
	eval "set -- $(partsim log | sed -n 's/^# at [0-9.]* start n1 # //p')"
	assert_eq "$3" "$script"
}
