# shellcheck shell=bash disable=SC2154	# run sets output
# nemesis: attack a scripted store with lincheck run.  Loaded after hosts.

CLIENT=$BATS_TEST_DIRNAME/scripted_client.pl

# net count [disk]: start servers that send to each other.
net() {
	if [ $# = 1 ]; then need_hosts; else need_disks; fi
	export PARTSIM_NET=net
	spawn_ready partsim up --hosts -n "$1"
	nodes=$(seq -s , -f n%.0f "$1")
	for n in ${nodes//,/ }; do
		mkdir "$n"
		[ $# = 1 ] || partsim disk "$n" "$n/$2"
		partsim start "$n" perl -MSocket -e '
		    socket(UDP, PF_INET, SOCK_DGRAM, 0);
		    until (unlink("$ARGV[0].crash")) {
			send(UDP, 1, 0, sockaddr_in(9, inet_aton("10.77.0.$_")))
			    for -e "mute" ? () : 1 .. $ARGV[1];
			select(undef, undef, undef, 0.1);
		    }
		    exit 113' "$n" "$1"
	done
}

# attack status faults code [option ...]
attack() {
	run "-$1" lincheck run "${workload-set}" -J -n "$nodes" -r 40 -o h \
	    --nemesis "$2" "${@:4}" "$CLIENT" '{node}' "$3"
}

field() { jq -r "$1" <<<"$output"; }
rows() { field '[.run.nemesis[] | "\(.fault):\(.victims | add)"] | join(" ")'; }
