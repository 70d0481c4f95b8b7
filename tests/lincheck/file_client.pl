#!/usr/bin/perl
# file_client.pl [STORE [MODEL]]: a client of lincheck run for all workloads.
# Its store is a file for each key, and is one of these:
#
#	correct		the default
#	broken		forgets every third value, and gives its lock to everybody
#	refusing	answers "fail" to every write
#	late		seems empty for the first second after its first write
#
# It has the functions of registers, sets, logs, queues, locks and lists.  With
# the MODEL counter or stack, it is one of those.
use strict;
use warnings;
use Fcntl qw(:flock);

my ($store, $model) = ($ARGV[0] // 'correct', $ARGV[1] // '');
my $broken = $store eq 'broken';
open(my $answers, '>&=', 3) or die "descriptor 3: $!\n";
open(my $mutex, '>', 'mutex') or die "mutex: $!\n";

sub load {
	open(my $file, '<', $_[0]) or return;
	return split(' ', <$file> // '');
}

sub store {
	my ($key, @items) = @_;
	unlink($key);
	open(my $file, '>', $key) or die "$key: $!\n";
	print $file "@items";
}

sub is_read { return $_[0] =~ /^(read|r|get|dequeue|pop)$/ }

sub is_lagging {
	return 0 if $store ne 'late';
	require Time::HiRes;
	my ($first_write) = load('first_write');
	return !defined $first_write || Time::HiRes::time() < $first_write + 1;
}

sub note_first_write {
	return if $store ne 'late' || -e 'first_write';
	require Time::HiRes;
	store('first_write', Time::HiRes::time());
}

sub read_key {
	my ($function, $key) = @_;
	my @items = is_lagging() ? () : load($key);
	if ($model eq 'counter') {
		my $sum = 0;
		$sum += $_ for @items;
		return $sum;
	}
	return "@items" if $function ne 'dequeue' && $function ne 'pop';
	return '' if !@items;
	my $item = $model eq 'stack' ? pop(@items) : shift(@items);
	store($key, @items);
	return $item;
}

# The amounts that are added to a counter need not differ.
sub is_forgotten {
	my ($value) = @_;
	return 0 if !$broken;
	return $value % 3 == 0 if $model ne 'counter';
	my $adds = 1 + ((load('adds'))[0] // 0);
	store('adds', $adds);
	return $adds % 3 == 0;
}

# Returns the results: one for a read, and none for a write.
sub obey {
	my ($function, $key, $value) = @_;
	return map { obey(split(' ')) } split(/;/, $value) if $function eq 'txn';
	return read_key($function, $key) if is_read($function);
	note_first_write();
	return if is_forgotten($value);
	store($key, $function =~ /^(write|put)$/ ? () : load($key), $value);
	return;
}

sub answer {
	my ($function, $key, $value) = @_;
	my $writes = $function eq 'txn' ? $value =~ /append/ : !is_read($function);
	return 'fail' if $writes && $store eq 'refusing';
	return mkdir($key) || $broken ? 'ok' : 'fail' if $function eq 'acquire';
	return rmdir($key) || $broken ? 'ok' : 'fail' if $function eq 'release';
	return 'ok ' . join(';', obey(@_));
}

while (my $line = <STDIN>) {
	chomp($line);
	flock($mutex, LOCK_EX) or die "flock: $!\n";
	my $answer = answer(split(/\t/, $line));
	flock($mutex, LOCK_UN);
	syswrite($answers, "$answer\n");
}
