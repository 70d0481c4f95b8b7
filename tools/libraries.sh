#!/usr/bin/env bash
# libraries.sh: the libraries of the programs, and where pkg-config finds them.
#
#	libraries.sh make	variables for the Makefile, separated by "|"
#	libraries.sh cflags	the compiler's options that find all headers
#	libraries.sh missing	the rows of the libraries that were not found
#	libraries.sh table	all rows
#
# PKG_CONFIG_PATH names a private prefix.  The programs remember such a prefix,
# and find its libraries without LD_LIBRARY_PATH.

set -euo pipefail

# A program needs a library if one of its files includes the header; every
# program needs those with the header "all.*".  The module has several names where
# systems disagree.  The small libraries are linked statically, because one push
# would spend more time on loading them than on the disk (1.1 against 0.5 ms).
# So is libraft, because raftnode uses its private fields; only it needs liblz4.
# libnats is loaded only when a queue is on a server.
#
# header, modules of pkg-config, way of linking, Debian package
table() {
	cat <<-'END'
	all.bsd		libbsd-overlay		static	libbsd-dev
	all.md		libmd			static	libmd-dev
	hiredis.h	hiredis			shared	libhiredis-dev
	isa-l/crc.h	libisal			shared	libisal-dev
	json-c/json.h	json-c			static	libjson-c-dev
	lauxlib.h	lua-5.1,lua5.1,lua51	shared	liblua5.1-0-dev
	libmnl/libmnl.h	libmnl			shared	libmnl-dev
	lmdb.h		lmdb			static	liblmdb-dev
	lz4.h		liblz4			shared	liblz4-dev
	nats/nats.h	libnats			loaded	libnats-dev
	openssl/ssl.h	openssl			shared	libssl-dev
	raft.h		raft			static	libraft-dev
	seccomp.h	libseccomp		shared	libseccomp-dev
	uv.h		libuv			shared	libuv1-dev
	xxhash.h	libxxhash		static	libxxhash-dev
	END
}

pkg_config() { ${PKG_CONFIG:-pkg-config} "$@" 2>/dev/null; }

# raftnode uses private fields of libraft; ANY_LIBRAFT=1 accepts a later version.
declare -A versions=([raft]='= 0.22.1' [openssl]='>= 3')
[ -z "${ANY_LIBRAFT-}" ] || versions[raft]='>= 0.22.1'

# Set $module to the first of the names that exists, and $libs to its options.
find_module() {
	for module in ${1//,/ }; do
		libs=$(pkg_config --libs "$module ${versions[$module]-}") && return
	done
	return 1
}

# The archive of -lNAME in the private directory or else in the system's; or
# -lNAME itself if there is no archive.
prefer_archive() {
	local option=$1 directory=$2 archive=lib${1#-l}.a
	if [ -n "$directory" ]; then
		archive=$directory/$archive
	else
		archive=$(${CC:-cc} -print-file-name="$archive" 2>/dev/null) || :
	fi
	if [[ $archive == /* && -e $archive ]]; then
		printf ' %s' "$archive"
	else
		printf ' %s' "$option"
	fi
}

print_link_options() {
	local linking=$1 option directory=''
	for option in $2; do
		case $linking:$option in
		*:-L*)
			directory=${option#-L}
			printf ' %s' "$option" "-Wl,-rpath,$directory" ;;
		static:-l*)
			prefer_archive "$option" "$directory" ;;
		loaded:-l*)
			;;
		*)
			printf ' %s' "$option" ;;
		esac
	done
}

# raft.pc does not name what libraft's archive needs.  If that is missing, the
# shared library is used.
print_raft_options() {
	local needed
	if needed=$(pkg_config --libs liblz4 libuv); then
		print_link_options "$@"
		print_link_options shared "$needed"
	else
		print_link_options shared "$2"
	fi
}

# With -isystem, our warnings do not apply to the libraries' headers.
print_cflags() {
	local options
	options=" $(pkg_config --cflags libbsd-overlay || :)"
	options+=" $(pkg_config --cflags-only-I "$@" || :)"
	printf '%s\n' "${options// -I/ -isystem }"
}

case ${1-} in
make | cflags | missing) ;;
table)	table; exit ;;
*)	echo 'usage: libraries.sh make | cflags | missing | table' >&2; exit 64 ;;
esac

found=()
while read -r header modules linking package; do
	if find_module "$modules"; then
		found+=("$module")
		[ "$1" = make ] || continue
		printf 'LIBS_%s =' "$header"
		if [ "$module" = raft ]; then
			print_raft_options "$linking" "$libs"
		else
			print_link_options "$linking" "$libs"
		fi
		printf '|'
	elif [ "$1" = make ]; then
		printf 'LACKS_%s = %s|' "$header" "$package"
	elif [ "$1" = missing ]; then
		echo "$header $modules $linking $package"
	fi
done < <(table)

if [ "$1" = make ]; then
	# These two are parts of the C library.
	printf 'LIBS_math.h = -lm|LIBS_resolv.h ='
	print_link_options static -lresolv
	printf '|LIBS_CFLAGS ='
fi
[ "$1" = missing ] || print_cflags "${found[@]}"
