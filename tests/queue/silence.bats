#!/usr/bin/env bats
# The test of silence: cron mails whatever a line prints, so a correct line
# prints nothing.  Each line here is written as its users would write it, with
# programs that are not ours.  conservation.bats checks the opposite promise.
# shellcheck disable=SC2016,SC2154

bats_require_minimum_version 1.8.0
load ../support/helpers

# Two items arrive: as files in in/, as names in "new", and as JSON in "events".
receive_items() {	# night
	local item
	mkdir -p in
	printf 'item%s\n' "$1"1 "$1"2 >new
	for item in $(<new); do
		echo "$item" >"in/$item"
		echo "{\"id\":\"$item\",\"user\":\"u$1\",\"tags\":[\"$item\"]}"
	done >events
}

# logrotate renames a log, and may create the next; or it copies and truncates.
# The file of --into moves with its record, and its memo stays or moves too.
rotate_logs() {	# night
	mkdir -p "old/$1"
	if [ -e log.qpop ]; then
		mv log log.qpop "old/$1"
		[ "$1" != 2 ] || [ ! -e log.qpop-mem ] || mv log.qpop-mem "old/$1"
	elif [ -e log ]; then
		case $1 in
		1)	mv log "old/$1" ;;
		2)	cp log "old/$1"; : >log ;;
		*)	mv log "old/$1"; : >log ;;
		esac
	fi
}

# Run the line as cron does, on three nights with new items and one without.
# The logs must have each item once, so that a line cannot pass by doing nothing.
nights() {	# line
	local night rc
	for night in 1 2 3 4; do
		if ((night < 4)); then
			receive_items "$night"
		else
			truncate -s 0 new events
		fi
		rc=0
		DAY=2027-01-0$night sh -c "$1" </dev/null >mail 2>&1 || rc=$?
		# On a busy machine, one program may report another's lock.
		assert_eq "$(sed '/: process [0-9]* holds .*; waiting$/d' mail)" '' \
		    "the mail of night $night"
		((rc == 0 || (night == 4 && rc == 1)))
		rotate_logs "$night"
	done
	assert_eq "$(cat old/*/log log-*[0-9] 2>/dev/null |
	    grep -o 'item[0-9]*' | sort | xargs)" \
	    'item11 item12 item21 item22 item31 item32'
}

write_script() {	# name <text
	cat >"$1"
	chmod +x "$1"
}

# --- sh ----------------------------------------------------------------------

# bats test_tags=quick
@test "silence: new files, in order, appended to a log that is rotated" {
	nights 'ls in/* | qpush --resume seen | qpop -k -x seen cat >>log'
}

@test "silence: the same in parallel, into a new file for each day" {
	nights 'find in -type f | qpush --resume seen |
	    qpop -k -P 4 -x seen md5sum >log-$DAY'
}

# bats test_tags=quick
@test "silence: --into a rotated file, with the date as an argument" {
	nights 'ls in | qpush --resume seen |
	    qpop --into log -x seen echo "$DAY"'
}

@test "silence: --into one file for ever, with the date inside the script" {
	nights 'ls in/* | qpush --resume seen |
	    qpop --into log-0 -x seen sh -c "echo $DAY; cat \"\$1\"" sh'
}

@test "silence: --into a table for each day, which begins with a header" {
	nights 'echo bytes name >log-$DAY
	    ls in/* | qpush --resume seen | qpop --into log-$DAY -x seen wc -c'
}

@test "silence: new lines of a growing list are copied without a command" {
	nights 'cat new >>list; qpush --resume seen <list | qpop -k seen >>log'
}

@test "silence: a dead letter of last month is not mailed every night" {
	qpush jobs in/absent
	run -123 qpop -r 1 -x jobs cat
	nights 'sed s,^,in/, new | qpush jobs; qpop -k -x jobs cat >>log'
}

@test "silence: a script with a while-read loop, and --lines" {
	write_script job <<-'END'
	#!/bin/sh
	while IFS= read -r name; do echo "$1 $name"; done
	END
	nights 'qpush jobs <new; qpop -a --lines jobs ./job "$DAY" >>log'
}

@test "silence: a script that loops over a batch" {
	write_script job <<-'END'
	#!/usr/bin/env bash
	set -euo pipefail
	while read -r name; do cat "in/$name"; done
	END
	nights 'qpush jobs <new; qpop -a -b 100 jobs ./job >>log'
}

@test "silence: a script that reads its message, then loops over a file" {
	echo ann >admins
	write_script job <<-'END'
	#!/bin/sh
	# For each admin, while there's one to read.
	name=$(cat)
	while read -r admin; do
		cat <<EOF
	To: $admin
	It's here: $name
	EOF
	done <admins
	END
	nights 'qpush jobs <new; qpop -a jobs ./job >>log'
}

@test "silence: a worker in sh, beside a second group" {
	qctl create jobs groups=main,audit
	nights 'qpush jobs <new; qpop -a -g audit jobs >/dev/null
	    qpop -a --worker jobs sh -c "while read -r name; do
		echo $DAY \$name; echo 0 >&3; done" >>log'
}

@test "silence: a reader that keeps up, behind -u" {
	nights 'qpush <new | qpop -u |
	    while read -r name; do echo "$DAY $name"; done >>log'
}

@test "silence: a job that fails once, with retries in the same run" {
	nights 'qpush <new | qpop -k -B 0 -x - sh -c \
	    "[ \$Q_ATTEMPT = 2 ] && echo $DAY \$1" sh >>log'
}

@test "silence: placeholders, with a directory for each day" {
	nights 'mkdir $DAY; ls in/* | qpush --resume seen |
	    qpop -k -e seen cp -v {} $DAY/copy{#} >>log'
}

@test "silence: grep, whose status 1 is no failure, in batches" {
	nights 'ls in/* | qpush --resume seen |
	    qpop -k --ok 1 -b 50 -x seen grep -h -e item -e "$DAY" >>log'
}

# --- jq and awk --------------------------------------------------------------

# bats test_tags=quick
@test "silence: jq, piped into a while-read loop" {
	nights 'qpush -F .user jobs <events; qpop -a -P 2 jobs sh -c \
	    "jq -r .tags[] | while read -r tag; do echo $DAY \$tag; done" >>log'
}

@test "silence: jq builds objects, between two queues" {
	export filter='{id, day: $day, extra: {}} | . + {user}'
	nights 'qpush raw <events
	    qpop -a -b 100 raw jq -c --arg day $DAY "$filter" | qpush clean
	    qpop -a clean >>log'
}

@test "silence: jq, into a rotated file" {
	nights 'cat events >>all; qpush --resume seen <all |
	    qpop --into log seen jq -r --arg day $DAY "\$day + .id"'
}

@test "silence: awk, with an empty action and fields" {
	export program='/^#/ {} !/^#/ {print day, $1}'
	nights 'qpush jobs <new; qpop -k jobs awk -v day=$DAY "$program" >>log'
}

@test "silence: awk on files, under -e" {
	export program='/^#/ {next} {print}'
	nights 'ls in/* | qpush --resume seen |
	    qpop -k -e seen awk -v day=$DAY "$program" >>log'
}

# --- Python, Node, Ruby and Perl ---------------------------------------------

@test "silence: Python, with an f-string, under -e" {
	export code='import sys; _, day, name = sys.argv; print(f"{day} {name}")'
	nights 'ls in/* | qpush --resume seen |
	    qpop --into log -e seen python3 -c "$code" $DAY {/}'
}

@test "silence: Python, with str.format(), under -x" {
	export code='import sys; print("{} {}".format(*sys.argv[1:]))'
	nights 'qpush jobs <new; qpop -a -x jobs python3 -c "$code" $DAY >>log'
}

@test "silence: Python, with JSON on standard input" {
	export code='import json, sys
event = json.load(sys.stdin)
print("{.real} {}".format(len(event.get("more", {})), event["id"]))'
	nights 'qpush jobs <events; qpop -k jobs python3 -c "$code" >>log'
}

@test "silence: a worker in Python, as a file" {
	write_script worker <<-'END'
	#!/usr/bin/env python3
	import os, sys
	while (line := sys.stdin.readline()):
	    print(sys.argv[1], line.strip(), flush=True)
	    os.write(3, b"0\n")
	END
	nights 'qpush jobs <new; qpop -a --worker jobs ./worker $DAY >>log'
}

@test "silence: Node, with destructuring, under -e" {
	export code='const {argv} = process; console.log(argv[1], argv[2])'
	nights 'qpush jobs <events
	    qpop -k -b 2 -e jobs node -e "$code" {.id} >>log'
}

@test "silence: Node, with a replacement by a group, inside sh -c" {
	export line='node -p '\''fs.readFileSync(0, "utf8")
	    .replace(/(item)/g, "$1")'\'' | sort'
	nights 'qpush jobs <new; qpop -a -b 10 jobs sh -c "$line" >>log'
}

@test "silence: Ruby, with an empty hash" {
	export code='seen = {}; STDIN.each_line { |l| puts l unless seen[l] }'
	nights 'qpush jobs <new; qpop -k -b 10 jobs ruby -e "$code" >>log'
}

@test "silence: Ruby, with interpolation, under -e" {
	export code='day = ARGV.shift; ARGV.each { |name| puts "#{day} #{name}" }'
	nights 'ls in/* | qpush --resume seen |
	    qpop --into log -b 10 -e seen ruby -e "$code" $DAY {/.}'
}

@test "silence: Ruby, with a group of a match, inside sh -c" {
	export line='ruby -ne '\''puts $1 if /(item\d+)/'\'' | sort'
	nights 'qpush jobs <new; qpop -a -b 10 jobs sh -c "$line" >>log'
}

@test "silence: Perl, with a hash, under -e" {
	export code='$job{name} = shift; print "$ENV{DAY} $job{name}"'
	nights 'qpush jobs <new; qpop -k -e jobs perl -le "$code" >>log'
}

@test "silence: Perl, with braces around a pattern" {
	export code='s{.}{$&}; s{/}{_}g; print "$_\n"'
	nights 'qpush jobs <new; qpop -a jobs perl -ne "$code" >>log'
}

# --- sqlite3 -----------------------------------------------------------------

@test "silence: sqlite3 imports batches, and a report is made of them" {
	sqlite3 db 'create table items (name)'
	nights 'qpush jobs <new
	    qpop -a -b 1000 jobs sqlite3 db ".import /dev/stdin items"
	    sqlite3 db "select $DAY, name from items; delete from items" >>log'
}

@test "silence: sqlite3 stores JSON, with an empty object as a default" {
	export sql="insert into events values (json_patch('{}',
	    cast(readfile('/dev/stdin') as text))) returning body ->> 'id'"
	sqlite3 db 'create table events (body)'
	nights 'qpush jobs <events; qpop -k jobs sqlite3 db "$sql" >>log'
}
