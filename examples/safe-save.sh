#!/bin/bash
# Does my program save its file safely?  This runs a command again and again, and cuts
# the power after it and during it.  In a directory without ./data:
#
#	partsim run --hosts -n 1 /path/to/safe-save.sh data/FILE COMMAND [ARG ...]
#
# The command must save data/FILE once, and exit.  If it needs an existing file, name
# one in the variable FIRST; the experiment works on a copy.  Without operands, the
# script tries three ways to save a file from the shell.
#
# ext4 may keep or lose a name that was not synced, so the script tries both: plain cuts
# and strict ones.  A pass is still no proof.  These unsafe ways can pass:
# - leaving no file for a moment, as "rm FILE; mv NEW FILE" and "mv -b" do;
# - overwriting the file in place, which a real power cut can leave half done;
# - moving in a file that was resized or written outside the directory, and syncing it
#   only afterwards;
# - not syncing another file that the save depends on, such as a journal or the target
#   of a symbolic link;
# - a brief mistake between two syncs, which a cut hits only by chance.
#
# The status is 1 if a finished save was lost, or the file was left empty or missing,
# and 2 without a verdict.  Other content counts as that of the interrupted save.
# There is no verdict if a cut after a save brings back a deleted file with content:
# it may be a journal, with which the program would undo the save.
set -u

# The time of the file tells two saves apart that have the same content.
describe() { cksum <"$file" && stat -c %y "$file"; } 2>/dev/null

# This also changes if a save preserves both the content and that time.
describe_inode() { describe && stat -c '%i %z' "$file"; }

# list_files [test of find ...]
list_files() { (cd -- "${file%/*}" && find . -type f "$@" -printf '%P\n' | sort); }

now_ms() { date +%s%3N; }

cut_power() { partsim -q powercut "$node" 2>/dev/null || exit 2; }

conclude() {
	echo "$file: $2"
	exit "$1"
}

# Once the command has returned, a cut must not change the file.
cut_after_save() {
	local before began cause saved files
	before=$(describe_inode)
	began=$(now_ms)
	if ! partsim exec n1 "$@"; then
		cause=${revived:+ after a power cut brought back $revived}
		conclude 2 "no verdict: the command failed$cause"
	fi
	save_ms=$(($(now_ms) - began))
	[[ -s $file && $(describe_inode) != "$before" ]] ||
	    conclude 2 'no verdict: a run of the command did not write this file'
	saved=$(describe)
	files=$(list_files)
	cut_power
	[ "$(describe)" = "$saved" ] ||
	    conclude 1 'UNSAFE: a power cut after a save lost that save'
	[ -n "$revived" ] ||
	    revived=$(list_files ! -empty | comm -23 - <(echo "$files") | head -n 1)
}

print_last_cut() { partsim log | tac | sed "/ powercut $node /q"; }

# Print the unsynced changes that the last cut has kept; a real cut may lose them.
list_doubts() {
	print_last_cut | grep -v O_SYNC | sed -En 's/.* (kept|spared) n1 # //p'
}

# cut_during_saves delay command ...: the file must survive, old or new.
cut_during_saves() {
	local loop='echo; while "$@" >/dev/null; do :; done; echo failed'
	{
		read -r
		partsim -q wait "$1"
		cut_power
		! read -r || conclude 2 'no verdict: the command failed after a power cut'
	} < <(partsim exec "$node" sh -c "$loop" sh "${@:2}")
	[ -s "$file" ] || conclude 1 'UNSAFE: a power cut during a save destroyed the file'
	# partsim keeps this data, but ext4 can leave zeros in its place.
	if list_doubts | grep -qxF -- "${file##*/}: renamed over another file, but not synced"
	then
		conclude 1 'UNSAFE: the file was replaced before its new content was synced'
	fi
	# A plain cut leaves a part of such a file, which looks like a new save.
	if print_last_cut | sed -n 's/.* replaced n1 # //p' | grep -qxF -- "${file##*/}"
	then
		was_partial=yes
	fi
}

# try file command ...
try() (
	file=$1 node=n1 revived='' was_partial=''
	shift
	[ -z "${FIRST-}" ] || cp -- "$FIRST" "$file" || exit 2
	cut_after_save "$@"	# This may create the file, and the next replaces it.
	cut_after_save "$@"
	doubt=$(list_doubts | head -n 1)
	# A cut stops the command at its next sync within 100 ms; these steps are shorter.
	cuts=$((8 + save_ms / 50))
	for node in n1 plain; do
		for ((i = 0; i < cuts; i++)); do
			cut_during_saves $((i * save_ms / cuts))ms "$@"
		done
	done
	[ -z "$doubt" ] || conclude 2 "no verdict: partsim could not undo $doubt"
	[ -z "$revived" ] ||
	    conclude 2 "no verdict: a power cut after a save brought back $revived"
	[ -z "$was_partial" ] ||
	    conclude 2 'no verdict: the file was replaced by one that was only partly synced'
	conclude 0 "no loss in $((2 * cuts + 2)) power cuts"
)

if [[ $# -eq 1 || ${1-data/file} != */* ]]; then
	echo "usage: ${0##*/} [new-directory/file command [arg ...]]" >&2
	exit 64
fi
# Two nodes share the directory: a cut of n1 undoes new names, and one of plain keeps them.
directory=$(dirname -- "${1-data/file}")
partsim disk --strict n1 "$directory" || exit
partsim -q node plain || exit
partsim disk plain "$directory" || exit
if [ $# -gt 0 ]; then
	try "$@"
	exit
fi

# The file is empty from the ">" until the sync.
try data/in-place sh -c 'cd data; date >in-place; sync in-place .'
# The data is on the disk, but its new name is not.
try data/renamed sh -c 'cd data; date >new; sync new; mv new renamed'
# The right way also syncs the directory.
try data/right sh -c 'cd data; date >new; sync new; mv new right; sync .'
