#!/usr/bin/env bash
# dist.sh VERSION: make build/dsutils-VERSION-linux-MACHINE.tar.gz, which runs from
# any directory on a Linux with glibc 2.34 and OpenSSL 3.  `make dist` calls this.
#
# Run it on Debian 12: dpkg knows the licence and the source of each library, and
# the libraries of later releases need a newer glibc.  The same sources and
# packages give the same bytes.

set -euo pipefail
cd "$(dirname "$0")/.."
export LC_ALL=C
umask 022

name=dsutils-$1-linux-$(uname -m)
stage=$PWD/build/dist-stage
top=$stage/$name
licences=$top/share/doc/dsutils/licences
# glibc and OpenSSL come from the system, which keeps them up to date.
from_system='/(ld-linux.*|ld64|libc|libm|libdl|libpthread|librt|libssl|libcrypto)\.so'

fail() {
	echo "dist.sh: $*" >&2
	exit 1
}

install_programs() {
	rm -rf "$stage"
	REQUIRE_ALL=1 make --no-print-directory -j"$(nproc)" install V=dist \
	    DESTDIR="$stage" PREFIX=/usr/local \
	    LDFLAGS="-s '-Wl,-rpath,\$\$ORIGIN/../lib/dsutils'" >/dev/null
	mv "$stage/usr/local" "$top"
}

# README.md, and the files that its links lead to, at the same relative paths.
install_readme() {
	local file
	for file in README.md INSTALL.md LICENSE CONTRIBUTING.md ARCHITECTURE.md \
	    tests/bench/RESULTS.md man/markdown/*.md man/figures/*.svg; do
		install -D -m 644 "$file" "$top/share/doc/dsutils/$file"
	done
	while read -r file; do
		[ -e "$top/share/doc/dsutils/$file" ] ||
		    fail "README.md links to $file, which the tarball lacks"
	done < <(grep -oP '\]\(\K(?!http)[^)#]+' README.md)
}

# zsh's completion calls those of bash, and must find them in any directory.
relocate_zsh_completion() {
	local file=$top/share/zsh/site-functions/_dsutils
	# shellcheck disable=SC2016	# zsh expands this
	sed -i 's|/usr/local/share|${functions_source[_dsutils]:A:h:h:h}|' "$file"
	grep -q functions_source "$file" || fail "no path to replace in $file"
}

# ldd does not name libnats, because the programs load it only when they need it.
shared_libraries() {
	local directory nats
	directory=$(dirname "$(realpath "$(${CC:-cc} -print-file-name=libnats.so)")")
	nats=$directory/$(objdump -p "$directory/libnats.so" |
	    awk '$1 == "SONAME" { print $2 }')
	echo "$nats"
	ldd "$top"/bin/* "$nats" | awk '$2 == "=>" { print $3 }' |
	    grep -vE "$from_system" | sort -u
}

static_libraries() { tools/libraries.sh make | grep -oE '/[^ |]*\.a\b'; }

# dpkg knows some files under /lib and others under /usr/lib.
package_of() {
	local file
	file=$(realpath "$1")
	dpkg-query -S "*${file#/usr}" | sed -n '1s/: .*//p'
}

add_licences() {
	local file package
	mkdir "$licences"
	cp -rL /usr/share/common-licenses "$licences"
	cat >"$licences/SOURCES" <<-'END'
	These libraries are Debian's builds, unchanged.  The archives (.a) are linked
	into the programs; the others are in lib/dsutils, where you can replace them.
	Their sources are in the archive of Debian 12 (bookworm, and for libraft
	bookworm-backports), and remain in Debian's snapshot archive.

	END
	for file; do
		package=$(package_of "$file") || fail "$file is not from a package"
		cp "/usr/share/doc/${package%:*}/copyright" "$licences/${package%:*}"
		printf '%-24s' "${file##*/}"
		dpkg-query -W -f 'apt-get source ${source:Package}=${source:Version}\n' \
		    "$package"
	done >>"$licences/SOURCES"
}

check_glibc() {
	local file newest
	for file; do
		newest=$(objdump -p "$file" | sed -n 's/.*GLIBC_2\.\([0-9]*\).*/\1/p' |
		    sort -n | tail -n 1)
		[ "${newest:-0}" -le 34 ] ||
		    fail "${file##*/} needs glibc 2.$newest; build on Debian 12"
	done
}

command -v dpkg-query >/dev/null || fail 'dpkg is missing; build on Debian 12'
install_programs
install_readme
relocate_zsh_completion
shared=$(shared_libraries)
# shellcheck disable=SC2046,SC2086	# lists of paths
{
	install -D -m 644 -t "$top/lib/dsutils" $shared
	add_licences $shared $(static_libraries)
}
check_glibc "$top"/bin/* "$top"/lib/dsutils/*
released=$(sed -n 's/^ -- .*>  //p' debian/changelog | sed -n 1p)
tar -C "$stage" -c --format=gnu --sort=name --mtime="$released" --owner=0 \
    --group=0 --numeric-owner --mode=a-s "$name" | gzip -9n >"build/$name.tar.gz"
rm -r "$stage"
echo "build/$name.tar.gz"
