#!/bin/sh
# Print the arguments, or the lines of standard input; see ../job.sh.

handle() {
	[ -z "$PAUSE" ] || sleep "$PAUSE"
	echo "$1" >"$scratch"
	cat "$scratch"
	rm "$scratch"
	[ -z "$ANSWERS" ] || echo 0 >&3
}

scratch=$NOTES/scratch.$$
if [ $# -gt 0 ]; then
	for message; do handle "$message"; done
else
	while read -r message; do handle "$message"; done
fi
