#!/bin/sh
# job.sh ROLE: the user's programs.  The roles are:
#
#	arguments MESSAGE ...	a command that prints its messages
#	labelled LABEL MESSAGE ...	the same, with "[LABEL] " before each
#	lines			the same with messages on standard input
#	worker			the same for qpop --worker
#	reader [SECONDS]	the reader of a pipe, with this time for a line
#
# $JOB_LANGUAGE and $READER_LANGUAGE name a program of programs/, which then does
# the printing.  Those are written as people write them: none checks its writes.
# With $ANSWERS they are workers, and $PAUSE is their time for a message.
# With HABIT=trap a job exits with 0 at a signal, and with HABIT=filter it prints
# through a filter that outlives it.
#
# A message is "<NUMBER:PADDING>".  The files are in the directory $NOTES:
#
#	hold-job, hold-reader	the number at which to create "held", and to
#				wait for a line from the FIFO "gate"
#	exit-reader		the number at which the reader exits
#	fail-NUMBER		the job fails once if this file is not empty
#	bad-NUMBER		the job always fails
#	postpone-NUMBER		the job goes once through the queue "retry"
#	snooze-NUMBER		the job snoozes once, and exits with 0
#	fill-job		the number at which 2 MiB more fill a small disk
#	done			the numbers of the jobs that have succeeded
#	read			the messages that the reader has handled

programs=${0%/*}/programs

# become LANGUAGE [MESSAGE ...]
become() {
	language=$1
	shift
	case $language in
	sh)		exec sh "$programs/echo.sh" "$@" ;;
	awk)		exec mawk -f "$programs/echo.awk" "$@" ;;
	line-awk)	exec mawk -W interactive -f "$programs/echo.awk" "$@" ;;
	python)		exec python3 "$programs/echo.py" "$@" ;;
	line-python)	exec python3 -u "$programs/echo.py" "$@" ;;
	node)		exec node "$programs/echo.js" "$@" ;;
	ruby)		exec ruby --disable-gems "$programs/echo.rb" "$@" ;;
	perl)		exec perl "$programs/echo.pl" "$@" ;;
	sqlite3)
		[ $# = 0 ] || exec sqlite3 :memory: "SELECT '$1'"
		exec sqlite3 :memory: 'CREATE TABLE log (line)' \
		    '.import /dev/stdin log' 'SELECT line FROM log' ;;
	esac
}

is_at() {
	[ -e "$NOTES/$1" ] && read -r wanted <"$NOTES/$1" &&
	    [ "${message%%:*}" = "<$wanted" ]
}

hold() {
	is_at "hold-$1" || return 0
	: >"$NOTES/held"
	read -r _ <"$NOTES/gate"
}

# The first run ends only after the message has come back.
postpone() {
	: >"$NOTES/postpone-$number"
	qpush -i "<$number" retry "$message" || return
	until [ "$(qdepth retry)" = 0 ]; do sleep 0.005; done
}

print_message() {
	if [ "$role" = worker ] || [ "${JOB_LANGUAGE-own}" = own ]; then
		printf '%s\n' "$label$message"
	else
		(become "$JOB_LANGUAGE" "$message")
	fi
}

# The worker of programs/ prints each message, and answers unless it has failed.
feed_worker() {
	while read -r message; do
		run_job || echo 1 >&3
	done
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
	if [ -s "$NOTES/postpone-$number" ]; then
		postpone
		return
	fi
	if [ -s "$NOTES/snooze-$number" ]; then
		: >"$NOTES/snooze-$number"
		qctl snooze 5ms
		return
	fi
	! is_at fill-job || head -c 2M /dev/zero >out/other 2>/dev/null
	print_message && echo "$number" >>"$NOTES/done"
}

case $1:${HABIT-} in
reader:*) ;;
*:trap)	trap 'exit 0' HUP INT TERM ;;
*:filter)
	HABIT=none exec bash -c 'exec > >(sleep 0.005; exec cat); exec sh "$@"' \
	    bash "$0" "$@" ;;
esac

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
lines)
	while read -r message; do
		run_job || exit 1
	done ;;
worker)
	if [ "$JOB_LANGUAGE" != own ]; then
		mkfifo "$NOTES/feed.$$"
		{ feed_worker <&4 >"$NOTES/feed.$$" & } 4<&0
		export ANSWERS=3
		become "$JOB_LANGUAGE" <"$NOTES/feed.$$"
	fi
	while read -r message; do
		run_job
		echo $? >&3
	done ;;
reader)
	if [ "$READER_LANGUAGE" != own ]; then
		[ $# = 0 ] || export PAUSE="$1"
		become "$READER_LANGUAGE" >>"$NOTES/read"
	fi
	while read -r message; do
		! is_at exit-reader || exit 0
		hold reader
		[ $# = 0 ] || sleep "$1"
		printf '%s\n' "$message" >>"$NOTES/read"
	done ;;
esac
