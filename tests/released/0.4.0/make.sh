#!/bin/bash
# make.sh BIN_DIR: store what is new in commit f2cfd2c, with its programs,
# in stored.tar.xz beside this script.  check.sh reads it.
# Needs nats-server (2.9, so that later ones open its store), namespaces, and 1 GiB
# free in TMPDIR.  The server listens on a free port, or on $CHECK_PORT.
set -e
export LC_ALL=C.UTF-8 TZ=UTC
unset "${!RAFT_@}" "${!NATS_@}" "${!PARTSIM_@}" "${!DSQUEUE_@}"
bin=$(cd "${1:?}" && pwd)
PATH=$bin:$PATH
here=$(cd "$(dirname "$0")" && pwd)
tmp=$(realpath "$(mktemp -d)")
trap 'kill $(jobs -p) 2>/dev/null || :; rm -rf "$tmp"' EXIT
trap 'echo "make.sh: line $LINENO failed" >&2' ERR
cd "$tmp"
exec </dev/null >/dev/null

soon() { # COMMAND: wait until it succeeds
	for _ in {1..1200}; do
		"$@" && return
		sleep 0.1
	done
	false
}
exits() { # STATUS COMMAND
	local status=0
	{ "${@:2}" || status=$?; } 2>/dev/null
	[ $status = "$1" ]
}
crash() { # PID
	kill -9 "$1"
	exits 137 wait "$1"
}

# A finished file of --into, for a group other than main.  Two messages came later.
mkdir into
qctl create into/finished groups=main,report
qpush into/finished 1 2 3
echo title >into/finished.out
qpop -g report -x --into into/finished.out into/finished echo
grep -qx 'closed 1' into/finished.out.qpop
qpush into/finished 4 5

# An interrupted one, as a power cut leaves it: the record names three messages whose
# acknowledgements the queue has lost, and the file ends with half an output.
seq 6 | qpush running
cp -a running into/cut
qpop -b 3 --into into/cut.out running sh -c '[ ! -e once ] || { : >began; exec sleep 600; }; : >once; cat' &
soon test -e began
soon grep -qsx 'length 6' into/cut.out.qpop
crash $!
grep -qx 'closed 0' into/cut.out.qpop
grep -qx 'messages [0-9]* 0 2' into/cut.out.qpop
printf half >>into/cut.out
rm -r began once running

# Two runs of --resume got half of their input.  Of the first, "a" is done twice, "bad"
# is dead, and "b" waits.  The second has keys that are not in the messages.
mkdir resume
printf '%s\n' a bad a b | qpush --resume resume/plain
exits 123 qpop -n 3 -x --into resume/plain.out resume/plain sh -c '[ $0 != bad ] || exit 65; echo $0'
printf '%s\n' k:a l:a | qpush --resume -K : resume/keyed
printf '%s\n' 'k a' 'l a' | qpush --resume -F 1 resume/fields
printf '%s\n' '1 a' '2 b' | qpush --resume -I 1 resume/ids
for queue in keyed fields ids; do
	qpop resume/$queue
done

# Claims of 2,000 messages in a journal segment of more than 1 MiB.  The group "done" is
# done.  In "killed", qpop -k dies during the last of five batches.
qctl create claims groups=done,killed
seq 10000 | qpush claims
qpop -k -b 2000 -g done claims cat
qpop -k -b 2000 -g killed claims sh -c 'read first; [ $first != 8001 ] || { : >began; exec sleep 600; }' &
soon test -e began
soon sh -c '[ "$(qdepth claims)" = 2000 ]'
crash $!
rm began
find claims/journal -size +1025k | grep -q .

# A compacted queue with ids, of which every hundredth message is dead.
qctl create compacted segment=64k dedup-time=30000d
seq -f '%0200g' 600 | qpush -I 1 compacted
exits 123 qpop -a --worker compacted sh -c 'while read m; do case $m in *00) echo 65;; *) echo 0;; esac >&3; done'
qpush compacted last
qctl compact compacted
for segment in compacted/log/*; do od -An -tu4 -j44 -N4 "$segment"; done | grep -qw 1

# Results that a job wrote directly; one job is still to do.
qpush direct 'echo out; echo err >&2' 'echo later'
qpop --results results --direct direct sh 2>/dev/null

# A cluster of "raftctl run".  n3 has missed the last write.
raftctl run -q -e 2s -C cluster sh -ec '
	raftctl -W 60 put before snapshot
	raftctl -W 60 snapshot
	echo record | raftctl -W 60 propose
	partsim -q kill n3
	raftctl -W 60 put after snapshot'
find cluster -type s -delete

# A store for "lincheck run set", as its server and as its client.  All servers of a
# store use one file, and call each other only so that a cut meets traffic.
cat >store <<'END'
#!/usr/bin/env perl
# store client NODE
# store syncs|never-syncs|forgets NODE FILE [PEER ...]
use strict;
use IO::Select;
use IO::Socket::UNIX;
use Time::HiRes 'time';
my ($mode, $node, $path, @peers) = @ARGV;
$SIG{PIPE} = 'IGNORE';

sub ask {
	my $server = IO::Socket::UNIX->new("$node.socket") or return "fail\n";
	print $server @_;
	my $answer = <$server>;
	return $answer =~ /\n/ ? $answer : "info\n";
}
if ($mode eq 'client') {
	open my $answers, '>&=', 3 or die;
	syswrite $answers, ask $_ while <STDIN>;
	exit;
}

sub listener { unlink $_[0]; IO::Socket::UNIX->new(Local => $_[0], Listen => 99) or die }
open my $file, $mode eq 'forgets' ? '+>' : '+>>', $path or die;
sub perform {
	my ($function, $key, $item) = split ' ', shift;
	if ($function eq 'add') {
		syswrite $file, "$key $item\n" or die;
		$file->sync or die if $mode eq 'syncs';
		return 'ok';
	}
	open my $items, '<', $path or die;
	return join ' ', 'ok', map /^\Q$key\E (\d+)\n/, <$items>;
}

my $clients = listener "$node.socket";
my $never_read = @peers && listener "net/$node/raft";
my ($called, %calls);
while (1) {
	if (IO::Select->new($clients)->can_read(0.2) and my $client = $clients->accept) {
		my $request = <$client>;
		print $client perform($request), "\n" if $request =~ /\n/;
	}
	next if time - $called < 0.5;
	$called = time;
	for my $peer (grep $_ ne $node, @peers) {
		next if $calls{$peer} && syswrite $calls{$peer}, '.';
		$calls{$peer} = IO::Socket::UNIX->new("net/$node/to/$peer");
	}
}
END
chmod +x store

# The files of two runs: all faults of a proxy net, and power cuts that lose items.
mkdir runs work
cp store work
cd work
load=(-J -s 1 -r 10 -T 60 ./store client '{node}')
partsim -q -C net run -n 3 -s 42 -l ../runs/net.log sh -ec '
	for n in n1 n2 n3; do partsim -q start $n ./store never-syncs $n items n1 n2 n3; done
	lincheck run set -n n1,n2,n3 -P 3 --nemesis all -o ../runs/all.tsv "$@" 2>/dev/null' sh "${load[@]}" \
    >../runs/all.json
exits 1 partsim -q -C hosts run --hosts -n 2 -s 42 -l ../runs/hosts.log sh -ec '
	partsim -q disk n1 disk
	partsim -q disk n2 unused
	partsim -q powercut n2
	partsim -q start n1 ./store never-syncs n1 disk/items
	lincheck run set -n n1 -P 2 --nemesis powercut --settle 10s -o ../runs/lost.tsv "$@"' sh "${load[@]}" \
    >../runs/lost.json
cd ..
rm -r work
grep -q 'unused n2' runs/hosts.log
sed -i "s,$tmp/work,/srv,g" runs/*

# On a server: the note of a try that says "held", of a job whose qpop was killed.
nats-server -js -sd nats -a 127.0.0.1 -p "${CHECK_PORT:--1}" -n server -l server.log &
server=$!
soon grep -qs 'Server is ready' server.log
q=nats://$(sed -n 's/.*client connections on //p' server.log)/jobs
qctl create "$q" partitions=1 ack-wait=20s
qpush -k k "$q" first next
sleep 2 # Only a message that is older than a twelfth of ack-wait gets such a note.
qpop -W 60 --strict-hold "$q" sh -c ': >began; exec sleep 600' &
soon test -e began
soon grep -rqa '1 held' nats
crash $!
kill -INT $server
wait
rm began server.log

# A command line for every accepted abbreviation of a new option, to be run with -h.
abbreviate() { # COMMAND OPTION[=VALUE] ...
	local option name word length
	for option in "${@:2}"; do
		name=${option%%=*}
		$1 "$option" -h >/dev/null
		for ((length = 3; length <= ${#name}; length++)); do
			word=${name:0:length}${option#"$name"}
			if $1 "$word" -h &>/dev/null; then
				echo "$1 $word"
			fi
		done
	done
}
{
	abbreviate qpush --resume
	abbreviate qpop --direct --expand --into=f --keep-order --kept=whole --ok=1
	abbreviate raftnode --times
	abbreviate 'raftctl run' --count=1 --dir=d --election=1 --quiet --wait=1
	abbreviate 'raftctl leader' --dir=d --id=1 --quiet --wait=1
	abbreviate 'raftctl status' --follow
	abbreviate 'raftctl watch' --prefix
	abbreviate 'cap-demo pacelc' --long
	abbreviate 'lincheck run set' --fault-limit=1 --nemesis=all
} >abbreviations

exits 1 grep -rqaF -e "$tmp" -e "$bin" .
exits 1 grep -rqIwF "$(uname -n)" .
tar --sparse --owner=0 --group=0 -cf - . | xz -9e >"$here/stored.tar.xz"
