# shellcheck shell=bash disable=SC2154	# spawn sets spawned and spawn_out
# trial_cluster: loaded after helpers.
#
#	trial_cluster [option ...]	the rest of the test is as under
#					"raftctl run" with these options

trial_cluster() {
	need_programs raftnode raftctl partsim
	spawn raftctl run -C cluster "$@" sh -c 'echo ready; exec tail -f /dev/null'
	watch=$spawned wait_until 60 grep -qsx ready "$spawn_out"
	export RAFT_DIR=$PWD/cluster PARTSIM_NET=$PWD/cluster
}
