# shellcheck shell=bash disable=SC2154	# spawn sets spawned and spawn_out
# terminal: an interactive shell at a pseudo-terminal, for tests of what a person
# does there.  Loaded after helpers:
#
#	terminal		begin one; it has shown its prompt, "% "
#	terminal command	another command in its place, as xterm -e does it
#	keys text ...		type it; \r is Enter, \003 ^C, \032 ^Z
#	sees regex		wait until it is on the screen, behind what was seen
#				last; what is typed is on the screen, too

terminal() {
	mkfifo keyboard
	exec 9<>keyboard
	at=0
	# A program that a test runs in the background has INT ignored.
	spawn env --default-signal PS1='% ' TERM=vt100 \
	    socat - EXEC:"${1-bash --norc --noprofile --noediting -i}",pty,setsid,ctty,stderr \
	    <&9 9>&-
	screen=$spawn_out terminal_pid=$spawned
	[ $# -gt 0 ] || sees '% '
}

keys() {
	local text
	for text; do
		# shellcheck disable=SC2059
		printf "$text" >&9
	done
}

sees() {
	watch=$terminal_pid wait_until 10 on_screen "$1" && return
	cat -v "$screen"
	return 1
}

on_screen() {
	local text before
	text=$(tail -c "+$((at + 1))" "$screen" | tr '\0' '?')
	[[ $text =~ $1 ]] || return 1
	before=${text%%"${BASH_REMATCH[0]}"*}
	at=$((at + ${#before} + ${#BASH_REMATCH[0]}))
}
