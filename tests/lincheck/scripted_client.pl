#!/usr/bin/perl
# scripted_client.pl NODE [CODE]: a client of lincheck run for sets and
# registers.  It asks the net for its faults before each operation, so a test can
# say exactly how its store takes them.
#
# The store is the file "items".  It is correct, and a node refuses while it has
# a fault.  CODE runs first, and may return another answer.  It can use $node,
# $writes (is the operation a write?), $key_number (0 for the first key), %fault
# (the verb that holds each node), and $log (all of partsim's log).
use strict;
use warnings;
use IO::Socket::UNIX;

our ($node, $code) = @ARGV;
our ($writes, $key_number, $log, %fault);
my $script = eval 'sub { ' . ($code // '') . '; return }' or die $@;
my $net = IO::Socket::UNIX->new("$ENV{PARTSIM_NET}/control") or die "net: $!\n";
open(my $answers, '>&=', 3) or die "descriptor 3: $!\n";

sub read_faults {
	print $net "log\n";
	$log = '';
	%fault = ();
	while ((my $line = <$net> // exit 1) =~ /^ /) {
		$log .= $line;
		my ($verb, $nodes) = $line =~ /at \S+ (\w+) (\S+)/ or next;
		for my $name (split(/,/, $nodes)) {
			$fault{$name} = $verb
			    if $verb =~ /isolate|pause|kill|powercut/;
			delete $fault{$name} if $verb =~ /heal|resume|restart/;
		}
	}
}

sub obey {
	my ($function, $key, $value) = @_;
	return 'fail' if $fault{$node};
	open(my $file, '+>>', 'items') or die "items: $!\n";
	if ($writes) {
		syswrite($file, "$function $key $value\n");
		return 'ok';
	}
	my @values;
	seek($file, 0, 0);
	while (my $line = <$file>) {
		$line =~ /^(\w+) $key (\d+)\n/ or next;
		@values = () if $1 eq 'write';
		push(@values, $2);
	}
	return "ok @values";
}

while (my $line = <STDIN>) {
	my @request = split(' ', $line);
	$writes = $request[0] ne 'read';
	($key_number) = $request[1] =~ /(\d+)$/;
	read_faults();
	syswrite($answers, ($script->() // obey(@request)) . "\n");
}
