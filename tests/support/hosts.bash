# shellcheck shell=bash disable=SC2154,SC2034	# helpers sets spawned
# hosts: for tests of partsim --hosts, loaded after helpers.
#
#	need_hosts		skip where namespaces are forbidden; fail in CI
#	need_disks		the same, and where "partsim disk" is refused
#	"${as_user[@]}" cmd ...	run it as an ordinary user, even if root tests

# need_net command ...: the command must work in a net of one host.
need_net() {
	local why rc=0
	[[ $DSUTILS_BIN != */tsan ]] ||
	    skip 'the thread of the sanitizer cannot change namespaces'
	why=$(PARTSIM_NET='' "${as_user[@]}" partsim run --hosts -n 1 "$@" 2>&1) ||
	    rc=$?
	[ "$rc" -ne 77 ] || [ -n "${CI-}" ] || skip "$why"
	assert_eq "$rc $why" '0 '
}

need_hosts() { need_net true; }

need_disks() {
	local disk=$BATS_TEST_TMPDIR/trial-disk
	need_net partsim disk n1 "$disk"
	rmdir "$disk"
}

# Root becomes user 1000 of a user namespace.  That user has no capabilities,
# but unlike "nobody" can read a checkout that is root's alone.
as_user=()
[ "$EUID" -ne 0 ] || ! unshare --user true 2>/dev/null ||
    as_user=(unshare --user --map-user=1000 --map-group=1000 --)
