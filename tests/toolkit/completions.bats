#!/usr/bin/env bats
# shellcheck disable=SC2154,SC2016	# bats sets status, output, stderr
# completions: for bash those of raftctl, raftnode, partsim, lincheck and
# cap-demo, for zsh all; and the units of systemd/.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/raft
load ../support/terminal

setup() { setup_test; }

# What bash offers for the last word.
offers() {
	bash --norc -c '
		source "$1"
		shift
		COMP_WORDS=("$@") COMP_CWORD=$(($# - 1))
		_dsutils_complete "$1" "${@: -1}" "${@: -2:1}" 2>/dev/null
		printf "%s\n" "${COMPREPLY[@]}"' bash \
	    "$REPO/completions/$1" "$@" | sort | xargs
}

@test "completions: every option of every page" {
	local prog verb option all
	for prog in raftctl raftnode partsim lincheck cap-demo; do
		command -v "$prog" || continue
		all=$(offers "$prog" --)
		if [[ $prog = raftctl || $prog = lincheck ]]; then
			for verb in $(offers "$prog" ''); do
				all+=" $(offers "$prog" "$verb" --)"
			done
		fi
		while read -r option; do
			assert_match " $all " " --$option " "$prog"
		done < <(grep -h '^\.It' "$REPO/man/$prog"*.[18] | grep -o 'Fl -[a-z][a-z-]*' |
		    sed 's/Fl -//' | sort -u)
	done
}

# bats test_tags=slow
@test "completions: an option is offered where raftctl takes it" {
	local verb option
	mkdir raft raft/n1
	for verb in $(offers raftctl ''); do
		for option in $(offers raftctl "$verb" --); do
			run timeout 60 raftctl -C raft -W 0.01 "$verb" "$option" \
			    </dev/null
			! [[ $stderr =~ takes\ no|unrecognized ]] ||
			    { echo "$verb $option: $stderr"; return 1; }
		done
	done
}

@test "completions: verbs, nodes, keys, commands" {
	assert_eq "$(offers raftctl re)" recover
	assert_eq "$(offers raftctl -C x pr)" propose
	assert_eq "$(offers raftctl member p)" promote
	assert_eq "$(offers raftctl get -c l)" 'leader linear'
	assert_eq "$(offers partsim partition b)" bridge
	assert_eq "$(offers cap-demo p)" 'pacelc probe put'
	assert_eq "$(offers qctl help dead r)" 'requeue rm'
	assert_match " $(offers raftctl lock l tru) " ' true '
	mkdir -p raft/n1 raft/n12 raft/x
	assert_eq "$(offers raftctl -C raft transfer n)" 'n1 n12'
	command -v raftnode || return 0
	assert_eq "$(offers raftnode -C raft -i '')" 'n1 n12'
	assert_eq "$(offers raftnode -C ra)" raft/
	rm -r raft
	cluster 1
	raftctl put conf/a 1
	raftctl put other 2
	assert_eq "$(offers raftctl get con)" conf/a
	# A key is offered as text, and is never run.
	raftctl put 'x $(touch ran)' 3
	assert_eq "$(offers raftctl get x)" 'x $(touch ran)'
	[ ! -e ran ]
}

# What zsh lists behind the words: it lists only to a terminal.  We type once its
# line editor has begun, because until then the terminal would echo the keys.
zsh_offers() {
	cat >offers.zsh <<-'END'
	zmodload zsh/zpty
	zpty z env -i TERM=dumb PATH=$PATH HOME=$PWD zsh -f -i
	zpty -w z "PS1=; stty cols 200 rows 1000; fpath=($PWD \$fpath)
	autoload -U compinit; compinit -u -d $PWD/dump; LISTMAX=9999
	look() { zle list-choices; zle -R; print DO''NE }
	zle -N look; bindkey '^T' look
	zle-line-init() { print be''gin }; zle -N zle-line-init"
	zpty -r z out '*begin*'
	zpty -w -n z "$1"$'\C-t'
	zpty -r z out '*DONE*'
	print -r -- "$out"
	zpty -d z
	END
	zsh -f offers.zsh "$1" | tr -d '\r' | sed '1,2d; /DONE/d' |
	    awk '{ gsub("\033\\[[^a-zA-Z]*[a-zA-Z]", ""); print }'
}

zsh_completions() {
	command -v zsh >/dev/null || skip 'no zsh'
	sed "s|@COMPDIR@|$REPO/completions|" "$REPO/completions/dsutils.zsh" >_dsutils
}

# bats test_tags=slow
@test "completions: zsh has every option that bash has" {
	local prog all option
	zsh_completions
	for prog in "$REPO"/cmd/*; do
		prog=${prog##*/}
		command -v "$prog" || continue
		all=$(zsh_offers "$prog --" | tr '\n' ' ')
		for option in --version $(offers "$prog" --); do
			assert_match " $all" " $option " "$prog"
		done
	done
}

@test "completions: bash completes the file of a redirection" {
	echo hello >messages.txt
	terminal 'bash --norc --noprofile -i'
	sees '% '
	keys "source '$REPO/completions/qpush'; echo st\$?\r"
	sees 'st0.*% '
	keys 'qpush q <mess\t; qpop q\r'
	sees hello
}

@test "completions: values come from the help text" {
	assert_eq "$(offers qctl create q ack)" ack-wait=
	assert_eq "$(offers qctl set q rep)" replicas=
	assert_eq "$(offers qctl set q part)" ''
	assert_eq "$(offers lincheck -f '')" 'edn json log tsv txt'
	assert_eq "$(offers lincheck -Jc se)" 'sequential serializable'
	assert_eq "$(offers lincheck -m re)" register
	assert_eq "$(offers lincheck run l)" 'list-append lock'
	assert_eq "$(offers partsim delay n1 n2 1s j)" jitter
	assert_eq "$(offers qpop -aP 4 -n5 - rmdi | cut -d ' ' -f 1)" rmdir
}

@test "completions: zsh lists options, verbs, commands" {
	zsh_completions
	mkdir queues
	assert_match "$(zsh_offers 'qpush --no')" '^--no-sync +-- Do not wait'
	assert_eq "$(zsh_offers 'qctl group ' | xargs)" 'add ls reset rm'
	assert_eq "$(zsh_offers 'raftctl get -c ' | xargs)" \
	    'leader linear stale'
	assert_eq "$(zsh_offers 'qpop que' | xargs)" queues/
	assert_eq "$(zsh_offers 'qpop queues rmdi' | xargs)" rmdir
	assert_eq "$(zsh_offers 'raftctl lock name rmdi' | xargs)" rmdir
}

@test "completions: the verbs and nodes of a net" {
	local verbs
	spawn_ready partsim -C net up -n 2
	verbs=$(partsim -C net help | grep -oE '^[a-z-]+( |$)' |
	    xargs printf '%s\n' up run exec start disk every repeat | sort | xargs)
	assert_eq "$(offers partsim '')" "$verbs"
	assert_eq "$(offers partsim -C net cut '')" 'n1 n2'
	assert_eq "$(PARTSIM_NET=net offers partsim kill '')" 'n1 n2'
	zsh_completions
	assert_eq "$(zsh_offers 'partsim ' | sed 's/ -- .*//' | xargs -n 1 |
	    sort | xargs)" "$verbs"
}

@test "examples: the units use options that there are" {
	local unit prog page words word n=0
	for unit in "$REPO"/systemd/*.service; do
		words=$(sed -n 's|^ExecStart=/usr/local/bin/||p' "$unit")
		prog=${words%% *}
		page=$(echo "$REPO/man/$prog".[18])
		for word in ${words#* }; do
			[[ $word = -? ]] || continue
			grep -qE "^\.It Fl ${word#-}( |$)" "$page" ||
			    { echo "$unit: $word"; return 1; }
			n=$((n + 1))
		done
	done
	[ "$n" -ge 7 ]
}
