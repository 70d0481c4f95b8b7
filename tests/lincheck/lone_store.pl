#!/usr/bin/perl
# lone_store.pl FILE [hasty]: a server on n1 for sets and registers, which keeps
# its data in FILE.  The hasty server answers before it syncs.  Both also write
# a pid file and a log to the directory "disk", and sync them rarely.
# Without operands, this is its client for lincheck run.
use strict;
use warnings;
use IO::Socket::INET;

my ($path, $hasty) = @ARGV;
my (%values, $requests);

sub apply_write {
	my ($function, $key, $value) = split(' ', $_[0]);
	$values{$key} = '' if $function eq 'write';
	$values{$key} .= " $value";
}

sub serve_clients {
	open(my $pid, '>', 'disk/pid') or die "pid: $!\n";
	open(my $log, '>>', 'disk/log') or die "log: $!\n";
	open(my $data, '+>>', $path) or die "$path: $!\n";
	syswrite($pid, "$$\n");
	$pid->sync;
	seek($data, 0, 0);
	apply_write($_) while <$data>;
	my $listener = IO::Socket::INET->new(LocalPort => 7000, Listen => 64,
	    ReuseAddr => 1) or die "listen: $!\n";
	while (my $client = $listener->accept) {
		my $request = <$client> // next;
		syswrite($log, $request);
		$log->sync if ++$requests % 30 == 0;
		if ($request =~ /^read\t(\S+)/) {
			print $client 'ok' . ($values{$1} // '') . "\n";
			next;
		}
		apply_write($request);
		syswrite($data, $request);
		$data->sync unless $hasty;
		print $client "ok\n";
		$data->sync if $hasty;
	}
}

sub ask_server {
	my $server = IO::Socket::INET->new('n1:7000') or return "fail\n";
	print $server $_[0];
	return <$server> // exit 1;
}

if (defined $path) {
	serve_clients();
} else {
	open(my $answers, '>&=', 3) or die "descriptor 3: $!\n";
	syswrite($answers, ask_server($_)) while <STDIN>;
}
