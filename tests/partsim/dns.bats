#!/usr/bin/env bats
# The proxy in front of a named service.  It runs on n1 of a net of hosts, where
# only our own name server can be reached.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/dns
load ../support/hosts

LINK='link app db listen unix:door to'

# db2.test, which also has an IPv6 address, greets its callers at port 7000.
start_hosts() {
	need_hosts
	PATH=$PATH:$("$REPO/tests/support/peers.sh" dnsmasq-base)
	export PARTSIM_NET=$PWD/hosts
	spawn_ready partsim up --hosts -n 4
	write_dns_files
	echo '::1 db2.test six.test' >>names
	spawn "${name_server[@]}"
	queries=$spawn_err
	partsim start n2 socat tcp4-listen:7000,fork system:'echo hello'
	wait_until 30 grep 'read .*names' "$queries"
	partsim wait port n2 7000
	on_n1=(partsim exec n1 "${with_dns[@]}")
}

start_proxy() {
	start_hosts
	echo 'options timeout:30 attempts:5' >>resolv.conf
	spawn_ready "${on_n1[@]}" partsim -C proxy up -n app,db -l log
}

proxy() { partsim -C proxy "$@"; }
call() { socat -u "unix:$1" -; }

@test "names: link and node look their target up once" {
	start_proxy
	run -0 proxy $LINK tcp:db2.test:7000 name sql
	assert_eq "$output" 'ok listen=unix:door'
	proxy <<-END
		node db listen unix:shared to tcp:db2.test:7000
		at +1ms link app db listen unix:later to tcp:db2.test:7000
		link app db listen unix:six to tcp:six.test:7000
	END
	partsim kill n4
	wait_until 20 test -S later
	assert_eq "$(call door) $(call shared) $(call later)" 'hello hello hello'
	proxy quit
	grep 'resolved tcp:db2.test:7000 to 10.77.0.2$' log
	grep 'to tcp:10.77.0.2:7000 name sql' log
	grep -F 'to tcp:[::1]:7000' log
}

@test "names: an unknown name is refused, and so is a name to listen at" {
	start_proxy
	run -66 proxy $LINK tcp:typo.test:7000
	assert_eq "$stderr" 'partsim: tcp:typo.test:7000: unknown host name'
	[ ! -e door ]
	run -64 proxy link app db listen tcp:db1.test:1 to unix:x
	assert_match "$stderr" 'only the target may have a host name'
	run -64 proxy link app db listen tcp:10.77.0.1:7001 to tcp:db1.test:7001
	assert_match "$stderr" 'would call itself'
	partsim kill n4
	run -69 proxy $LINK tcp:db2.test:7000
	assert_match "$stderr" 'cannot look up the host name'
}

@test "names: a silent name server holds up no other link or verb" {
	start_proxy
	proxy $LINK tcp:db2.test:7000
	partsim pause n4
	spawn partsim -C proxy link app db listen unix:slow to tcp:db2.test:7000
	# The proxy has a socket to port 53.
	wait_until 20 partsim exec n1 grep ':0035 ' /proc/net/udp
	proxy delay app db 1ms
	assert_eq "$(call door)" hello
	[ ! -e slow ]
	partsim resume n4
	wait_status 0
	assert_eq "$(call slow)" hello
}

@test "names: the link of a scenario listens before the command starts" {
	start_hosts
	partsim delay n1 n4 100ms
	echo "$LINK tcp:db2.test:7000" >scenario
	run -0 "${on_n1[@]}" partsim -C proxy run -n app,db -f scenario \
	    socat -u unix:door -
	assert_eq "$output" hello
	echo 'node db listen unix:shared to tcp:typo.test:1' >>scenario
	run -66 "${on_n1[@]}" partsim -C proxy up -n app,db -f scenario
	assert_match "$output$stderr" '^partsim: scenario:2: tcp:typo.test:1: unknown'
}

@test "names: the words of Toxiproxy lead to our verbs" {
	for pair in 'proxy:use link' 'latency:use delay' 'down:cut A B mode refuse'; do
		run -64 partsim "${pair%:*}"
		assert_match "$stderr" "${pair#*:}"
	done
}
