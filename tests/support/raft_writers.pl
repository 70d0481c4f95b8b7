#!/usr/bin/perl
# raft_writers.pl SOCKET ...: 16 clients count up at these nodes until SIGTERM, each with
# two requests under way, and never try again.  An error, or a count out of order, ends it.
# Prints "ready", and in the end the longest pause of a client in milliseconds.

use strict;
use warnings;
use IO::Select;
use IO::Socket::UNIX;
use Time::HiRes 'time';

my ($select, $longest, $stopping, $begun) = (IO::Select->new, 0, 0, 0);
$SIG{TERM} = sub { $stopping = 1 };
$| = 1;

sub ask {
	my ($socket, $client) = @_;
	syswrite $socket, "INCR $client->{key}\r\n" or die "write: $!\n";
	$client->{asked}++;
}

for my $i (1 .. 16) {
	my $socket = IO::Socket::UNIX->new(Peer => $ARGV[$i % @ARGV]) or die "connect: $!\n";
	my $client = { key => "writer-$$-$i", count => 0, in => '', at => time };
	$select->add([$socket, $client]);
	ask($socket, $client) for 1, 2;
}
while ($select->count) {
	for my $ready ($select->can_read) {
		my ($socket, $c) = @$ready;
		sysread $socket, $c->{in}, 4096, length $c->{in} or die "a node hung up\n";
		while ($c->{in} =~ s/^(.*)\r\n//) {
			$1 eq ':' . ++$c->{count} or die "request $c->{count} got $1\n";
			$longest = time - $c->{at} if time - $c->{at} > $longest;
			$c->{at} = time;
			print "ready\n" if $c->{count} == 1 && ++$begun == 16;
			ask($socket, $c) unless $stopping;
		}
		$select->remove($ready) if $c->{count} == $c->{asked};
	}
}
printf "%.0f\n", $longest * 1000;
