#!/usr/bin/env bash
# deps.sh GROUP ...: install the Debian packages of these groups that are missing.
# It is silent when nothing is missing.  The group "build" includes the libraries
# of libraries.sh, and "raft" is libraft, which Debian 12 has in its backports.
# "quick" is what a plain `make check` uses, and "test" includes it.
#
# At a terminal it asks first, and with DEPS=no it never installs.  If it cannot
# install, it says what is missing and how to get it, and make goes on with the
# rest.  With REQUIRE_ALL=1 anything that is missing is an error.
#
#	deps.sh --lists				see that apt has package lists
#	deps.sh --commands GROUP ...		print the commands that are missing
#	deps.sh --not-quick			print those that only other tests use
#	deps.sh --packages GROUP ...		print the packages of the groups' tools
#	deps.sh --left-out PART PACKAGE ...	say how to get PART built

set -euo pipefail

libraries=$(dirname "$0")/libraries.sh
source_file=/etc/apt/sources.list.d/dsutils-backports.sources
raft_min=0.22.1

# A tool counts as installed if PATH has its command; without one, dpkg is asked.
#
# group, command or -, package
packages() {
	cat <<-'END'
	build	gcc		gcc
	build	make		make
	build	pkg-config	pkg-config
	build	-		libc6-dev
	unit	prove		perl
	quick	bats		bats
	quick	prove		perl
	quick	pkill		procps
	quick	ping		iputils-ping
	quick	strace		strace
	quick	jq		jq
	quick	socat		socat
	quick	openssl		openssl
	quick	gnuplot		gnuplot-nox
	quick	-		python3
	test	less		less
	test	mlr		miller
	test	parallel	parallel
	test	sqlite3		sqlite3
	test	bindfs		bindfs
	test	systemd-analyze	systemd
	test	node		nodejs
	test	-		python3-redis
	test	-		ruby
	test	-		ruby-redis
	test	ssh		openssh-client
	test	rsync		rsync
	test	-		git
	test	-		e2fsprogs
	test	-		xfsprogs
	test	inotifywait	inotify-tools
	test	zsh		zsh
	test	xz		xz-utils
	lint	clang		clang
	lint	clang-tidy	clang-tidy
	lint	cppcheck	cppcheck
	lint	-		eslint
	lint	-		mypy
	lint	pyflakes3	pyflakes3
	lint	cmark-gfm	cmark-gfm
	lint	mandoc		mandoc
	lint	pandoc		pandoc
	lint	luacheck	lua-check
	lint	shellcheck	shellcheck
	ci	ccache		ccache
	bench	go		golang-go
	bench	-		golang-etcd-server-dev
	bench	-		python3-celery
	bench	-		python3-hiredis
	bench	-		python3-rq
	bench	curl		curl
	bench	ip		iproute2
	vm	dh		debhelper
	vm	-		build-essential
	vm	mkfs.btrfs	btrfs-progs
	vm	mkfs.xfs	xfsprogs
	vm	mmdebstrap	mmdebstrap
	vm	qemu-system-x86_64	qemu-system-x86
	vm	systemctl	systemd
	arm64	cpio		cpio
	arm64	depmod		kmod
	arm64	mke2fs		e2fsprogs
	arm64	mmdebstrap	mmdebstrap
	arm64	qemu-system-aarch64	qemu-system-arm
	arm64	rsync		rsync
	arm64	xz		xz-utils
	stores	-		python3-pika
	npm	npm		npm
	fuzz	clang		clang
	fuzz	-		libclang-rt-dev
	END
}

say() { printf 'deps: %s\n' "$*" >&2; }

has_command() { command -v "$1" >/dev/null; }

as_root() {
	if [ "$(id -u)" -eq 0 ]; then
		"$@"
	else
		sudo "$@"
	fi
}

can_install() {
	[ "${DEPS-}" != no ] && has_command apt-get &&
	    { [ "$(id -u)" -eq 0 ] || has_command sudo; }
}

# Ask the user at a terminal; elsewhere announce the action.
may_we() {
	local answer
	if [ ! -t 0 ] || [ ! -t 2 ]; then
		say "going to $*"
		return
	fi
	read -rp "deps: $*? [Y/n] " answer && [[ ${answer:-y} == [yY]* ]]
}

# Without dpkg nothing is known; the test that needs the package finds out.
lacks_package() {
	has_command dpkg-query &&
	    [ "$(dpkg-query -W -f '${db:Status-Status}' "$1" 2>&1)" != installed ]
}

# Print "command package" for each missing tool of the groups.
missing_tools() {
	local group command package groups=" $* "
	[[ $groups != *" test "* ]] || groups+='quick '
	packages | while read -r group command package; do
		[[ $groups == *" $group "* ]] || continue
		if [ "$command" = - ]; then
			lacks_package "$package" || continue
		else
			! has_command "$command" || continue
		fi
		echo "$command $package"
	done
}

missing_packages() {
	{
		missing_tools "$@"
		[[ " $* " != *" build "* ]] || "$libraries" missing
	} | awk '$NF != "libraft-dev" { print $NF }' | sort -u
}

# Name Debian packages by what they contain, which is the same on every system:
# a module of pkg-config in the first format, and a command in the second.
name_by_content() {
	{ "$libraries" table; packages; } |
	    awk -v library="$1" -v tool="$2" -v wanted=" ${*:3} " '
		index(wanted, " " $NF " ") && !seen[$NF]++ {
			sub(/,.*/, "", $2)
			printf " " (NF == 4 ? library : tool), $2
		}'
}

how_to_get() {
	if has_command apt-get; then
		echo "as root, run: apt-get install $*"
	elif has_command dnf; then
		echo "as root, run: dnf install$(
		    name_by_content "'pkgconfig(%s)'" /usr/bin/%s "$@")"
	elif has_command pacman; then
		echo "find the packages with: pacman -F$(
		    name_by_content %s.pc %s "$@")"
	else
		echo "install the packages that contain$(
		    name_by_content %s.pc %s "$@")"
	fi
}

report_left_out() {
	local part=$1 names advice
	shift
	names=$(name_by_content %s %s "$@")
	advice=$(how_to_get "$@")
	if has_command apt-get && [[ $* == *libraft-dev* ]]; then
		advice='run "make deps", or use the tarball that INSTALL.md describes'
	fi
	echo "$part is left out: it needs${names/ raft/ libraft $raft_min}; $advice" >&2
	[ -z "${REQUIRE_ALL-}" ]
}

lists_are_fresh() {
	[ -n "$(find /var/lib/apt/lists -maxdepth 1 -name '*_Packages*' \
	    -mtime -1 -print -quit 2>/dev/null)" ]
}

# apt-get's own words are for a person; elsewhere only if it failed.
apt() {
	local log rc=0
	if [ -t 2 ]; then
		as_root env DEBIAN_FRONTEND=noninteractive apt-get -q -y "$@" >&2
		return
	fi
	log=$(mktemp)
	# A machine for one run need not survive a power cut: no syncs.
	as_root env DEBIAN_FRONTEND=noninteractive apt-get -q -y \
	    ${CI:+-o Dpkg::Options::=--force-unsafe-io} \
	    -o Dpkg::Use-Pty=0 "$@" </dev/null >"$log" 2>&1 || rc=$?
	[ "$rc" -eq 0 ] || cat "$log" >&2
	rm -f "$log"
	return "$rc"
}

install() {
	as_root true || return
	lists_are_fresh || apt update
	apt install --no-install-recommends "$@" && return
	say "once more, with new package lists"
	apt update
	apt install --no-install-recommends "$@"
}

# The suite and URI of the machine's own Debian source: .sources, then .list.
mirror() {
	local suite=$1
	{
		awk -v suite="$suite" '
		    function flush() {
			if (uri != "" && index(" " suites " ", " " suite " "))
				print uri
			uri = suites = ""
		    }
		    FNR == 1 || /^[ \t]*$/ { flush() }
		    tolower($1) == "uris:" { uri = $2 }
		    tolower($1) == "suites:" {
			$1 = ""; sub(/^ +/, ""); suites = $0
		    }
		    END { flush() }' \
		    /etc/apt/sources.list.d/*.sources /dev/null
		sed -nE "s|^deb[[:space:]]+(\[[^]]*\][[:space:]]+)?([^[:space:]]+)[[:space:]]+$suite/?[[:space:]].*|\2|p" \
		    /etc/apt/sources.list /etc/apt/sources.list.d/*.list
	} 2>/dev/null | sed -n 1p
}

raft_candidate() {
	apt-cache madison libraft-dev 2>/dev/null |
	    awk -F '|' '{ gsub(" ", "", $2); print $2 }' | while read -r version; do
		dpkg --compare-versions "$version" ge "$raft_min" &&
		    printf '%s\n' "$version"
	done | sed -n 1p
}

add_backports() {
	local uri
	uri=$(mirror bookworm)
	if [ -z "$uri" ]; then
		say "no Debian source found to copy the mirror from"
		return 1
	fi
	may_we "add $source_file ($uri bookworm-backports) for libraft" || return
	printf '%s\n' 'Types: deb' "URIs: $uri" 'Suites: bookworm-backports' \
	    'Components: main' \
	    'Signed-By: /usr/share/keyrings/debian-archive-keyring.gpg' |
	    as_root tee "$source_file" >/dev/null
	apt update
}

install_libraft() {
	local codename package=libraft-dev
	# shellcheck source=/dev/null
	codename=$(. /etc/os-release && printf '%s' "${VERSION_CODENAME-}")
	if [ "$codename" = bookworm ]; then
		package+=/bookworm-backports
		[ -n "$(raft_candidate)" ] || add_backports || return
	fi
	[ -n "$(raft_candidate)" ] && may_we "install $package" && install "$package"
}

case ${1-} in
'')
	echo 'usage: deps.sh group ...' >&2
	exit 64 ;;
--lists)
	! can_install || lists_are_fresh || apt update
	exit ;;
--commands)
	missing_tools "${@:2}" | awk '$1 != "-" { print $1 }'
	exit ;;
--packages)
	packages | awk -v groups=" ${*:2} " 'index(groups, " " $1 " ") { print $3 }'
	exit ;;
--not-quick)
	packages | awk '$1 == "test" && $2 != "-" { print $2 }'
	exit ;;
--left-out)
	report_left_out "${@:2}"
	exit ;;
esac

mapfile -t wanted < <(missing_packages "$@")
if [ ${#wanted[@]} -gt 0 ] &&
    ! { can_install && may_we "install ${wanted[*]}" && install "${wanted[@]}"; }; then
	say "some packages are missing; $(how_to_get "${wanted[@]}")"
	[ -z "${REQUIRE_ALL-}" ]
	exit
fi
# If libraft stays missing, make says that it leaves out raftnode.
if [[ " $* " == *" raft "* ]] && can_install &&
    ! ${PKG_CONFIG:-pkg-config} --atleast-version="$raft_min" raft; then
	install_libraft || :
fi
