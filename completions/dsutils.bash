# shellcheck shell=bash
# Completion for the programs of dsutils.  bash sources this file.  zsh runs it
# with the words of the command line, and gets the same candidates.
#
# There are no lists of options or verbs here.  They are read from "PROG -h"
# and "PROG VERB -h", which must keep this shape:
#
#	usage: PROG VERB [-x arg] operand ...	with longer lines indented
#	  -x, --long arg  explanation		with longer lines indented
#	Verbs...:				then one indented verb a line
#	Other verbs: a, b			with longer lines indented
#
# The name of an operand or argument, such as "queue" or "file", selects what
# is offered for it; see _dsutils_values.

# --- reading the help text ---------------------------------------------------
# These functions share the local variables of _dsutils_candidates.

# Set $help to the text for $verb, with continued lines joined.  An explanation
# that begins on a line of its own keeps two blanks before it.
_dsutils_load_help() {
	local text

	# shellcheck disable=SC2086	# A verb may have two words, or none.
	text=$("$executable" $verb -h 2>/dev/null </dev/null) || return 0
	help=$(awk '
	    /^        / {
		gap = line ~ /^ +-/ && line !~ /[^ ]  / ? "  " : " "
		sub(/^ +/, "")
		line = line gap $0
		next
	    }
	    NR > 1 { print line }
	    { line = $0 }
	    END { print line }' <<<"$text")
}

# Print "-x|--long|argument|explanation" for each option, where | is \037.
_dsutils_list_options() {
	awk -F '  +' -v OFS='\037' '/^  (-.,|   ) --/ {
		short = $2 ~ /^-.,/ ? substr($2, 1, 2) : ""
		split(substr($2, index($2, "--")), word, " ")
		print short, word[1], word[2], $3
	    }' <<<"$help"
}

# Print each verb, a tab, and its explanation if it has one.
_dsutils_list_verbs() {
	awk -F '  +' '
	    /^[^ ]/ { listing = /^Verbs/ }
	    sub(/^Other verbs: /, "") { gsub(/, /, "\t\n"); print $0 "\t" }
	    listing && /^  [a-z]/ {
		if ($3 == "")
			sub(/ .*/, "", $2)
		print $2 "\t" $3
	    }' <<<"$help"
}

# Print the operands of each synopsis of $verb, without options and brackets.
_dsutils_list_forms() {
	sed -En "s/^(usage:| {6}) $program / /p" <<<"$help" |
	    sed -E 's/ \[-([^][]|\[[^]]*\])*\]//g
		s/ \[option \.\.\.\]//
		s/ -[^ ]+( [a-z][^ ]*)?( \|)?//g
		s/[][]//g' |
	    sed -n "s/^ ${verb:+$verb }//p"
}

# Print the indented words below the heading that begins with $1.
_dsutils_list_section() {
	sed -n "/^$1/,/^\$/s/^  //p" <<<"$help" | tr -s ' ' '\n'
}

# Print the choices in a text such as "read edn, log or tsv (detected)".
_dsutils_list_choices() {
	sed 's/ ([^)]*)//g; s/, or .*//; s/ or /, /g' <<<"$1" |
	    grep -oE '[a-z-]+(, [a-z-]+)+' | tr -s ', ' '\n'
}

# --- reading the command line ------------------------------------------------

# If the option word $1 takes the next word as its argument, succeed and set
# $option (its long name), $argument (the argument's name) and $explanation.
_dsutils_takes_argument() {
	local word=$1 short options

	options=$(_dsutils_list_options)
	while [[ $word = -?* ]]; do
		while IFS=$'\037' read -r short option argument explanation; do
			[[ -n $argument ]] || continue
			[[ $word = "$option" || $word = "$short" ]] && return 0
			[[ ${word:0:2} = "$short" ]] && return 1	# as in -n5
		done <<<"$options"
		[[ $word = --* ]] && return 1
		word=-${word:2}		# Try the next letter of a word like -aP.
	done
	return 1
}

# Print what each synopsis calls the next operand.
_dsutils_name_next_operand() {
	_dsutils_list_forms | awk -v n=$((${#operands[@]} + 1)) -v verb="$verb" '
	    $NF == "..." && n >= NF { print $(NF - 1) }
	    n <= NF && $n != "..." { print $n }
	    # Without a verb, the later synopses of such a program do not apply.
	    verb == "" && has_verbs { exit }' has_verbs="${verbs:+1}" | sort -u
}

# Print the words that can follow $verb as a part of the verb.
_dsutils_list_next_verbs() {
	[[ ${#operands[@]} = 0 ]] || return 0
	if [[ -z $verb ]]; then
		sed -E 's/^([a-z-]+) .*/\1/' <<<"$verbs"
	else
		sed -n "s/^$verb //p" <<<"$verbs" | cut -f 1
	fi
}

# Sort the words before the last one into $verb, $operands and $cluster.  Set
# $next to "argument", "command" or "operand", for what the last word is.
_dsutils_read_words() {
	local word

	next=operand
	for ((position = 1; position < ${#words[@]} - 1; position++)); do
		word=${words[position]}
		if [[ $next = argument ]]; then
			[[ $option = --dir ]] && cluster=(-C "${word/#\~\//$HOME/}")
			next=operand
		elif [[ $word = --dir=* ]]; then
			cluster=(-C "${word#*=}")
		elif [[ $word = -?* ]]; then
			_dsutils_takes_argument "$word" && next=argument
		elif [[ $word = help && -n $verbs && -z $verb ]]; then
			continue
		elif [[ -n $word ]] &&
		    _dsutils_list_next_verbs | cut -f 1 | grep -qxF -e "$word"; then
			verb=${verb:+$verb }$word
			_dsutils_load_help
		elif _dsutils_name_next_operand | grep -qix command; then
			next='command'
			return
		else
			operands+=("$word")
		fi
	done
}

# --- candidates --------------------------------------------------------------

# Turn lines of "word", or of "word TAB explanation", into candidates.
_dsutils_offer() {
	sed -n $'s/^./word\t&/p'
}

_dsutils_list_groups() {
	local word

	for word in "${words[@]:1}"; do
		[[ -f $word/queue ]] && qctl group ls "$word" | cut -f 1
	done
}

_dsutils_list_nodes() {
	local node

	if [[ $program = partsim ]]; then
		timeout 1 "$executable" "${cluster[@]}" status |
		    awk '$3 ~ /^(open|partly|blocked)$/ { print $1 }'
		return
	fi
	for node in "${cluster[1]-${RAFT_DIR-}}"/n[1-9]*; do
		[[ -d $node ]] && echo "${node##*/}"
	done
}

# Print the first column of a listing of raftctl, without waiting for a leader.
_dsutils_ask_cluster() {
	"$executable" "${cluster[@]}" -W 0.3 -c stale "$@" | head -n 200 | cut -f 1
}

# Print the words for an operand or argument that the help text calls $1.
_dsutils_list_words() {
	case $program:$verb:$1 in
	*:*\|* | qdepth::prom)
		tr '|' '\n' <<<"$1" ;;
	lincheck:*:level)
		(verb='' && _dsutils_load_help && _dsutils_takes_argument -c &&
		    _dsutils_list_choices "$explanation" &&
		    _dsutils_list_section 'The isolation levels') ;;
	lincheck:run:workload)
		sed -En 's/^  ([a-z][a-z-]*)  .*/\1/p' <<<"$help" ;;
	*:consistency | *:format | *:level | *:model | *:state)
		_dsutils_list_choices "$explanation" ;;
	q*:group | qctl:group\ r*:name)
		_dsutils_list_groups ;;
	qctl:*:name=value)
		_dsutils_list_section Attributes | sed -n 's/=.*/=/p' ;;
	qctl:*:from=start)
		printf '%s\n' from=oldest from=new ;;
	raftctl:*:key | raftctl:*:prefix)
		_dsutils_ask_cluster list -- "$current" ;;
	raftctl:*:name)
		[[ $next = operand ]] && _dsutils_ask_cluster lock ;;
	raft*:id | cap-demo:*:id | *:node | *:NODE | *:GROUP | partsim:*:[AB])
		_dsutils_list_nodes ;;
	raftctl:member:*)
		[[ $next = operand && ${#operands[@]} = 0 ]] && echo "$1" ;;
	raftnode::addr)
		echo tcp:127.0.0.1: ;;
	esac
}

# Print the candidates for an operand or argument that the help text calls $1.
_dsutils_values() {
	case ${1,,} in
	*queue | dir | net | source | destination) echo directories ;;
	file | history | log | trace) echo files ;;
	command) printf 'command\t%s\n' "$position" ;;
	*) _dsutils_list_words "$1" | _dsutils_offer ;;
	esac
}

# A verb of a net spells its operands in capitals, and its keywords in lower
# case.  The keywords follow the nodes.
_dsutils_list_net_keywords() {
	[[ $program = partsim && -n $verb && $verb != run ]] || return 0
	_dsutils_name_next_operand | grep -qxE 'A|B|NODE|COMMAND' && return
	_dsutils_list_forms | grep -oE '[a-z][a-z0-9-]*' | grep -vxF "$verb"
}

# The arguments are the words of a command line, up to the one being typed.
# Print lines with tabs between their fields, which the shell then matches
# against that word:
#
#	word WORD [EXPLANATION]
#	files
#	directories
#	command N		another command begins at word N, counted from 0
_dsutils_candidates() {
	local words=("$@") current=${!#} program=${1##*/}
	local executable=${1/#\~\//$HOME/} IFS=$' \t\n'
	local help='' verbs verb='' operands=() cluster=()
	local next position option argument explanation='' name

	_dsutils_load_help
	verbs=$(_dsutils_list_verbs)
	_dsutils_read_words
	if [[ $next = command ]]; then
		_dsutils_values command
	elif [[ $next = argument ]]; then
		_dsutils_values "$argument"
	elif [[ $current = -* ]]; then
		_dsutils_list_options | awk -F '\037' '
		    $1 != "" { print $1 "\t" $4 }
		    { print $2 "\t" $4 }' | _dsutils_offer
	else
		_dsutils_list_next_verbs | _dsutils_offer
		_dsutils_list_net_keywords | _dsutils_offer
		_dsutils_name_next_operand | while read -r name; do
			_dsutils_values "$name" </dev/null
		done
	fi | sort -u
} 2>/dev/null

# --- bash --------------------------------------------------------------------

# bash splits words such as tcp:host:1 at each : and =.  Join the pieces again
# in $words, and note in $starts where each word begins in COMP_WORDS.
_dsutils_join_words() {
	local rest=${COMP_LINE-${COMP_WORDS[*]}} i

	for ((i = 0; i <= COMP_CWORD; i++)); do
		if [[ $i = 0 || $rest = [[:space:]]* ]]; then
			words+=("${COMP_WORDS[i]}")
			starts+=("$i")
		else
			words[-1]+=${COMP_WORDS[i]}
		fi
		rest=${rest#*"${COMP_WORDS[i]}"}
	done
}

# Offer $1 if it matches.  A key can hold anything, so the word is quoted, and
# is never given to compgen -W, which would run a $(command) in it.
_dsutils_reply_word() {
	local quoted

	printf -v quoted %q "$1"
	[[ $quoted = "$kept$replaced"* ]] || return 0
	COMPREPLY+=("${quoted#"$kept"}")
	[[ $1 != *[=:] ]] || compopt -o nospace
}

_dsutils_reply_lines() {
	mapfile -t -O ${#COMPREPLY[@]} COMPREPLY
}

# bash replaces only the end of the last word, $2; the part before it is kept.
_dsutils_complete() {
	local words=() starts=() replaced=$2 kept kind value

	COMPREPLY=()
	_dsutils_join_words
	# bash also asks us about the file of a redirection; let it do that itself.
	if [[ $3 = *[\<\>] ]]; then
		compopt -o default
		return
	fi
	if [[ ${words[-1]} = --*=* ]]; then
		value=${words[-1]#*=}
		words[-1]=${words[-1]%%=*}
		words+=("$value")
	fi
	kept=${words[-1]%"$replaced"*}
	while IFS=$'\t' read -r kind value _; do
		case $kind in
		word)
			_dsutils_reply_word "$value" ;;
		files)
			_dsutils_reply_lines < <(compgen -f -- "$replaced")
			compopt -o filenames ;;
		directories)
			_dsutils_reply_lines < <(compgen -d -- "$replaced")
			# Where it can, readline quotes the names and adds the slash.
			compopt -o filenames || COMPREPLY=("${COMPREPLY[@]/%//}") ;;
		command)
			if declare -F _command_offset >/dev/null; then
				_command_offset "${starts[value]-$COMP_CWORD}" </dev/null
			elif ((value == ${#words[@]} - 1)); then
				_dsutils_reply_lines < <(compgen -c -- "$replaced")
			else
				compopt -o default
			fi ;;
		esac
	done < <(_dsutils_candidates "${words[@]}")
}

if [[ ${BASH_SOURCE[0]} = "$0" ]]; then
	_dsutils_candidates "$@"
else
	complete -F _dsutils_complete cap-demo lincheck partsim qctl qdepth qpop \
	    qpush raftctl raftnode
fi
