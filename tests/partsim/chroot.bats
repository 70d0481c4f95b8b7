#!/usr/bin/env bats
# shellcheck disable=SC2016	# the inner shell expands these
# partsim in a chroot, as a distribution's builder runs it.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/hosts

setup() {
	setup_test
	need_hosts
	mkdir place
}

# Run partsim in a chroot at place/root, which has links to all files of the
# machine.  The mounts are in a namespace of their own, and end with it.
partsim_in_chroot() {	# mount|directory argument...
	unshare --user --map-root-user --mount bash -ec '
	    mount -t tmpfs tmpfs place
	    mkdir -p place/root/machine
	    [ "$1" = directory ] || mount --bind place/root place/root
	    mount --rbind / place/root/machine
	    for name in /*; do ln -s "machine$name" "place/root$name"; done
	    PATH=$PATH:/usr/sbin
	    exec chroot place/root partsim "${@:2}"' bash "$@"
}

@test "partsim --hosts: a chroot is refused with 77, and nothing runs outside" {
	local root
	for root in mount directory; do
		run -77 partsim_in_chroot $root run --hosts -n 1 touch "$PWD/ran"
		assert_match "$stderr" 'cannot make hosts in a chroot'
		[ ! -e ran ]
	done
}

@test "partsim: a proxy net runs its command inside a chroot" {
	run -0 partsim_in_chroot mount run -q -n 2 test -d /machine
}
