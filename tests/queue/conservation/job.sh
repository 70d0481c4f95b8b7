#!/bin/sh
# job.sh ROLE: the user's programs.  The roles are:
#
#	arguments MESSAGE ...	a command that prints its messages
#	labelled LABEL MESSAGE ...	the same, with "[LABEL] " before each
#	worker			the same for qpop --worker
#	reader [SECONDS]	the reader of a pipe, with this time for a line
#
# A message is "<NUMBER:PADDING>".  The files are in the directory $NOTES:
#
#	hold-job, hold-reader	the number at which to create "held", and to
#				wait for a line from the FIFO "gate"
#	exit-reader		the number at which the reader exits
#	fail-NUMBER		the job fails once if this file is not empty
#	bad-NUMBER		the job always fails
#	done			the numbers of the jobs that have succeeded
#	read			the messages that the reader has handled

is_at() {
	[ -e "$NOTES/$1" ] && read -r wanted <"$NOTES/$1" &&
	    [ "${message%%:*}" = "<$wanted" ]
}

hold() {
	is_at "hold-$1" || return 0
	: >"$NOTES/held"
	read -r _ <"$NOTES/gate"
}

run_job() {
	number=${message%%:*}
	number=${number#<}
	hold job
	[ ! -e "$NOTES/bad-$number" ] || return 1
	if [ -s "$NOTES/fail-$number" ]; then
		: >"$NOTES/fail-$number"
		return 1
	fi
	printf '%s\n' "$label$message" && echo "$number" >>"$NOTES/done"
}

role=$1 label=''
shift
if [ "$role" = labelled ]; then
	label="[$1] "
	shift
fi
case $role in
arguments | labelled)
	for message; do
		run_job || exit 1
	done ;;
worker)
	while read -r message; do
		run_job
		echo $? >&3
	done ;;
reader)
	while read -r message; do
		! is_at exit-reader || exit 0
		hold reader
		[ $# = 0 ] || sleep "$1"
		printf '%s\n' "$message" >>"$NOTES/read"
	done ;;
esac
