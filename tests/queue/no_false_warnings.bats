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
	printf 'item%s\n' "$1"1 "$1"2 >new
	for item in $(<new); do
		echo "$item" >"in/$item"
		echo "{\"id\":\"$item\",\"user\":\"u$1\",\"tags\":[\"$item\"]}"
	done >events
}

# logrotate renames a log, and may create the next; or it copies and truncates.
# The file of --into moves with its record, and its memo stays or moves too.
rotate_logs() {	# night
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

# Run the line as cron does, on three nights.  The logs must have each item
# once, so that a line cannot pass by doing nothing.
nights() {	# line
	local night
	mkdir -p in old/{1,2,3}
	for night in 1 2 3; do
		receive_items "$night"
		DAY=2027-01-0$night run -0 sh -c "exec 2>&1; $1" </dev/null
		# On a busy machine, one program may report another's lock.
		[ -z "$output" ] ||
			output=$(sed '/: process [0-9]* holds .*; waiting$/d' <<<"$output")
		assert_eq "$output" '' "the mail of night $night"
		rotate_logs "$night"
	done
	assert_eq "$(cat old/*/log log-*[0-9] 2>/dev/null |
	    grep -o 'item[0-9]*' | sort | xargs)" \
	    'item11 item12 item21 item22 item31 item32'
}

# Begin the next use, in a directory of its own.  A failed test shows the title.
use() {	# title
	echo "use: $1"
	mkdir "$BATS_TEST_TMPDIR/$((++uses_cnt))"
	cd "$BATS_TEST_TMPDIR/$uses_cnt" || return
}

write_script() {	# name <text
	cat >"$1"
	chmod +x "$1"
}

# bats test_tags=quick
@test "silence: logs that are rotated, and arguments with a date" {
	use 'new files, in order, appended to a log that is rotated'
	nights 'ls in/* | qpush --resume seen | qpop -k -x seen cat >>log'

	use 'the same in parallel, into a new file for each day'
	nights 'find in -type f | qpush --resume seen |
	    qpop -k -P 4 -x seen md5sum >log-$DAY'

	use '--into a rotated file, with the date as an argument'
	nights 'ls in | qpush --resume seen |
	    qpop --into log -x seen echo "$DAY"'

	use '--into one file for ever, with the date inside the script'
	nights 'ls in/* | qpush --resume seen |
	    qpop --into log-0 -x seen sh -c "echo $DAY; cat \"\$1\"" sh'

	use '--into a table for each day, which begins with a header'
	nights 'echo bytes name >log-$DAY
	    ls in/* | qpush --resume seen | qpop --into log-$DAY -x seen wc -c'

	use 'new lines of a growing list are copied without a command'
	nights 'cat new >>list; qpush --resume seen <list | qpop -k seen >>log'

	use 'a dead letter of last month is not mailed every night'
	qpush jobs in/absent
	run -123 qpop -r 1 -x jobs cat
	nights 'sed s,^,in/, new | qpush jobs; qpop -k -x jobs cat >>log'
}

@test "silence: scripts and tools of the shell" {
	use 'a script with a while-read loop, and --lines'
	write_script job <<-'END'
	#!/bin/sh
	while IFS= read -r name; do echo "$1 $name"; done
	END
	nights 'qpush jobs <new; qpop -a --lines jobs ./job "$DAY" >>log'

	use 'a script that loops over a batch'
	write_script job <<-'END'
	#!/usr/bin/env bash
	set -euo pipefail
	while read -r name; do cat "in/$name"; done
	END
	nights 'qpush jobs <new; qpop -a -b 100 jobs ./job >>log'

	use 'a script that reads its message, then loops over a file'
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

	use 'a worker in sh, beside a second group'
	qctl create jobs groups=main,audit
	nights 'qpush jobs <new; qpop -a -g audit jobs >/dev/null
	    qpop -a --worker jobs sh -c "while read -r name; do
		echo $DAY \$name; echo 0 >&3; done" >>log'

	use 'a reader that keeps up, behind -u'
	nights 'qpush <new | qpop -u |
	    while read -r name; do echo "$DAY $name"; done >>log'

	use 'a job that fails once, with retries in the same run'
	nights 'qpush <new | qpop -k -B 0 -x - sh -c \
	    "[ \$Q_ATTEMPT = 2 ] && echo $DAY \$1" sh >>log'

	use 'placeholders, with a directory for each day'
	nights 'mkdir $DAY; ls in/* | qpush --resume seen |
	    qpop -k -e seen cp -v {} $DAY/copy{#} >>log'

	use 'grep, whose status 1 is no failure, in batches'
	nights 'ls in/* | qpush --resume seen |
	    qpop -k --ok 1 -b 50 -x seen grep -h -e item -e "$DAY" >>log'
}

@test "silence: jq and awk" {
	use 'jq, piped into a while-read loop'
	nights 'qpush -F .user jobs <events; qpop -a -P 2 jobs sh -c \
	    "jq -r .tags[] | while read -r tag; do echo $DAY \$tag; done" >>log'

	use 'jq builds objects, between two queues'
	export filter='{id, day: $day, extra: {}} | . + {user}'
	nights 'qpush raw <events
	    qpop -a -b 100 raw jq -c --arg day $DAY "$filter" | qpush clean
	    qpop -a clean >>log'

	use 'jq, into a rotated file'
	nights 'cat events >>all; qpush --resume seen <all |
	    qpop --into log seen jq -r --arg day $DAY "\$day + .id"'

	use 'awk, with an empty action and fields'
	export program='/^#/ {} !/^#/ {print day, $1}'
	nights 'qpush jobs <new; qpop -k jobs awk -v day=$DAY "$program" >>log'

	use 'awk on files, under -e'
	export program='/^#/ {next} {print}'
	nights 'ls in/* | qpush --resume seen |
	    qpop -k -e seen awk -v day=$DAY "$program" >>log'
}

@test "silence: Python" {
	use 'Python, with an f-string, under -e'
	export code='import sys; _, day, name = sys.argv; print(f"{day} {name}")'
	nights 'ls in/* | qpush --resume seen |
	    qpop --into log -e seen python3 -c "$code" $DAY {/}'

	use 'Python, with str.format(), under -x'
	export code='import sys; print("{} {}".format(*sys.argv[1:]))'
	nights 'qpush jobs <new; qpop -a -x jobs python3 -c "$code" $DAY >>log'

	use 'Python, with JSON on standard input'
	export code='import json, sys
event = json.load(sys.stdin)
print("{.real} {}".format(len(event.get("more", {})), event["id"]))'
	nights 'qpush jobs <events; qpop -k jobs python3 -c "$code" >>log'

	use 'a worker in Python, as a file'
	write_script worker <<-'END'
	#!/usr/bin/env python3
	import os, sys
	while (line := sys.stdin.readline()):
	    print(sys.argv[1], line.strip(), flush=True)
	    os.write(3, b"0\n")
	END
	nights 'qpush jobs <new; qpop -a --worker jobs ./worker $DAY >>log'
}

@test "silence: Node, Ruby and Perl" {
	use 'Node, with destructuring, under -e'
	export code='const {argv} = process; console.log(argv[1], argv[2])'
	nights 'qpush jobs <events
	    qpop -k -b 2 -e jobs node -e "$code" {.id} >>log'

	use 'Node, with a replacement by a group, inside sh -c'
	export line='node -p '\''fs.readFileSync(0, "utf8")
	    .replace(/(item)/g, "$1")'\'' | sort'
	nights 'qpush jobs <new; qpop -a -b 10 jobs sh -c "$line" >>log'

	use 'Ruby, with an empty hash'
	export code='seen = {}; STDIN.each_line { |l| puts l unless seen[l] }'
	nights 'qpush jobs <new; qpop -k -b 10 jobs ruby -e "$code" >>log'

	use 'Ruby, with interpolation, under -e'
	export code='day = ARGV.shift; ARGV.each { |name| puts "#{day} #{name}" }'
	nights 'ls in/* | qpush --resume seen |
	    qpop --into log -b 10 -e seen ruby -e "$code" $DAY {/.}'

	use 'Ruby, with a group of a match, inside sh -c'
	export line='ruby -ne '\''puts $1 if /(item\d+)/'\'' | sort'
	nights 'qpush jobs <new; qpop -a -b 10 jobs sh -c "$line" >>log'

	use 'Perl, with a hash, under -e'
	export code='$job{name} = shift; print "$ENV{DAY} $job{name}"'
	nights 'qpush jobs <new; qpop -k -e jobs perl -le "$code" >>log'

	use 'Perl, with braces around a pattern'
	export code='s{.}{$&}; s{/}{_}g; print "$_\n"'
	nights 'qpush jobs <new; qpop -a jobs perl -ne "$code" >>log'
}

@test "silence: sqlite3" {
	use 'sqlite3 imports batches, and a report is made of them'
	sqlite3 db 'create table items (name)'
	nights 'qpush jobs <new
	    qpop -a -b 1000 jobs sqlite3 db ".import /dev/stdin items"
	    sqlite3 db "select $DAY, name from items; delete from items" >>log'

	use 'sqlite3 stores JSON, with an empty object as a default'
	export sql="insert into events values (json_patch('{}',
	    cast(readfile('/dev/stdin') as text))) returning body ->> 'id'"
	sqlite3 db 'create table events (body)'
	nights 'qpush jobs <events; qpop -k jobs sqlite3 db "$sql" >>log'
}
