#!/usr/bin/perl
# examples.pl PAGE: type what a page says to type, and see whether happens what
# it says.  PAGE is a manual page in mdoc, or README.md.  Everything runs in one
# bash in a new directory, from top to bottom, as a reader would.  Silent and 0
# when all is as told; else each difference, with its line, and 1.
#
# In the literal blocks of a page, those under EXAMPLES if it has such a section:
#
#	$ command		is typed
#	  more of it		is indented, so that it can be pasted
#	anything else		is what it prints, on both streams
#	...			any text, or any lines
#
# Comments of the page, which no reader sees, say the rest.  They come before
# the block they are about:
#
#	.\" file: NAME		the block is to be saved under this name
#	.\" not run: WHY	it stands there to be read
#	.\" figure: NAME	it was drawn by man/figures/make.sh
#	.\" varies: REGEX	from here on, what matches is as good as what is
#				told: times, process numbers
#	.\" until: COMMAND	wait for this before what follows; also inside a
#				block.  It is for busy machines only: readers
#				paste whole blocks, so the page waits itself
#				where it must, with "sleep 1" or better
#	.\" ports: 23		from here on, 127.0.0.1:2379 is another port
#				that ends in 79 and is free
#
# "$ raftctl run" without a command opens a shell, in which the next lines are
# typed, up to "$ exit".
#
# $EXAMPLES_VARY is such a REGEX for the whole page.
# README.md has its sessions between <!-- session: begin --> and end.
#
# What still runs at the end is ended.  What a shell on a terminal tells of its
# jobs is left out, and so is "trying again", which raftctl says on a busy machine.

use strict;
use warnings;
use Cwd qw(abs_path);
use File::Temp qw(tempdir);
use IO::Socket::INET;
use POSIX qw(setsid);

my $LIMIT = $ENV{EXAMPLES_LIMIT} // 240;	# seconds for all of a page

die "usage: examples.pl page\n" if @ARGV != 1;
my $page = shift;
my ($name) = $page =~ m{([^/]+)$};
open(my $in, '<', $page) or die "$page: $!\n";
my @lines = <$in>;
chomp @lines;

sub plain {			# as a reader sees it
	my $s = shift;
	my %sign = ('e' => '\\', '-' => '-', '&' => '', '(aq' => "'",
	    '(dq' => '"', '(ga' => '`', '(ha' => '^', '(ti' => '~', '(rs' => '\\');
	$s =~ s/\\(\(..|.)/$sign{$1} \/\/ die "$name: \\$1 in a block\n"/ge;
	return $s;
}

sub slurp {
	open(my $f, '<', shift) or return;
	local $/;
	return scalar <$f> // '';
}

# --- what is to be done --------------------------------------------------------

# { line, file, text }, { line, until } or { line, command, want, varies }
my (@steps, @varies, %ports, %next);
push @varies, qr/$ENV{EXAMPLES_VARY}/m if $ENV{EXAMPLES_VARY};

sub block {
	my ($first, @text) = @_;
	if ($next{'not run'}) {
		die "$name:$first: not run: why?\n" if $next{'not run'} !~ /\w/;
	} elsif ($next{figure}) {
		# Drawn by man/figures/make.sh.
	} elsif ($next{file}) {
		push @steps, { line => $first, file => $next{file},
		    text => join('', map { "$_\n" } @text) };
	} elsif (!@text || $text[0] !~ /^\$ /) {
		die "$name:$first: neither a session nor marked; see examples.pl\n";
	} else {
		for my $i (0 .. $#text) {
			if ($text[$i] =~ /^\0(.*)/) {
				push @steps, { line => $first + $i, until => $1 };
			} elsif ($text[$i] =~ /^\$ (.*)/) {
				push @steps, { line => $first + $i, command => $1,
				    want => '', varies => [@varies] };
			} elsif ($text[$i] =~ /^  (.*)/ && $steps[-1]{want} eq '') {
				$steps[-1]{command} .= "\n$1";
			} else {
				$steps[-1]{want} .= "$text[$i]\n";
			}
		}
	}
	%next = ();
}

my ($from, @text);
my $session = $name !~ /\.md$/ && !grep { /^\.Sh EXAMPLES/ } @lines;
for my $i (0 .. $#lines) {
	local $_ = $lines[$i];
	if ($name =~ /\.md$/) {
		$session = 1 if /^<!-- session: begin/;
		if ($session && s/^    //) {
			$from //= $i + 1;
			push @text, $_;
		} elsif ($from) {
			block($from, @text);
			($from, @text) = ();
		}
		$session = 0 if /^<!-- session: end/;
	} elsif (/^\.Sh/ && grep { /^\.Sh EXAMPLES/ } @lines) {
		$session = /EXAMPLES/;
	} elsif (!$session) {
		next;
	} elsif (/^\.\\" (file|not run|figure|varies|ports): (.*)/) {
		if ($1 eq 'varies') {
			push @varies, qr/$2/;
		} elsif ($1 eq 'ports') {
			$ports{$_} = undef for split ' ', $2;
		} else {
			$next{$1} = $2;
		}
	} elsif (/^\.Bd -literal/) {
		$from = $i + 2;
	} elsif (/^\.Ed/ && $from) {
		block($from, @text);
		($from, @text) = ();
	} elsif (/^\.\\" until: (.*)/) {
		if ($from) {
			push @text, "\0$1";
		} else {
			push @steps, { line => $i + 1, until => $1 };
		}
	} elsif ($from) {
		push @text, /^\.\\"/ ? die "$name:", $i + 1, ": what?\n" : plain($_);
	}
}
die "$name: nothing to run\n" if !grep { defined $_->{command} } @steps;

# --- ports -----------------------------------------------------------------------

# Take a hundred unless another test has it; see claim_ports in helpers.bash.
sub claim {
	my ($hundred) = @_;
	my $claims = $ENV{PORT_CLAIMS} // '';

	return 1 if !-d $claims;
	my ($owner) = (slurp("$claims/$hundred") // '') =~ /(\d+)/;
	return 0 if $owner && -e "/proc/$owner";
	open(my $mark, '>', "$claims/$hundred") or die "$claims: $!\n";
	print $mark "$$\n";
	return close($mark);
}

# A hundred that is free, below those that the kernel gives away.
sub hundred {
	for (1 .. 200) {
		my $h = 101 + int rand 220;
		next if grep { ($_ // 0) == $h } values %ports;
		my @all = map { IO::Socket::INET->new(Listen => 1,
		    LocalAddr => "127.0.0.1:$h$_") } '00' .. '99';
		return $h if 100 == grep({ defined } @all) && claim($h);
	}
	die "$name: no free ports\n";
}
$ports{$_} = hundred() for keys %ports;

sub moved {
	my ($s, %to) = @_;
	my $from = join '|', keys %to;		# at once: 63 may become 230

	$s =~ s/\b($from)(?=[0-9][0-9\$])/$to{$1}/g if %to;
	return $s;
}

# --- doing it ------------------------------------------------------------------------

my $dir = abs_path(tempdir('examples.XXXXXX', TMPDIR => !-w '.', CLEANUP => 1));
mkdir "$dir/$_" or die "$dir/$_: $!\n" for 'log', 'here';

sub save {
	my ($file, $text) = @_;
	open(my $out, '>', $file) or die "$file: $!\n";
	print $out $text;
	close $out or die "$file: $!\n";
}

sub opens_shell {
	return (shift->{command} // '') =~ /^raftctl run( -\w \S+)*$/;
}

# Write a script with the steps of one shell, and take them from the list.
sub save_shell {
	my ($file, $todo) = @_;
	# Jobs are as on a terminal, but what the shell says of them is not kept.
	my $script = "#!/bin/bash\nset -m; exec 2>>'$dir/log/rest'\n";
	while (defined(my $i = shift @$todo)) {
		my $s = $steps[$i];
		my $text = $s->{text} // $s->{command} // $s->{until};
		if (opens_shell($s)) {
			save_shell("$dir/log/$i.script", $todo);
			$text = "SHELL='$dir/log/$i.script' $text";
		}
		save("$dir/log/$i", moved($text, %ports));
		my $do = "eval \"\$(cat '$dir/log/$i')\" >'$dir/log/$i.out' 2>&1";
		$script .= defined $s->{file} ? "cp '$dir/log/$i' '$s->{file}'\n" :
		    defined $s->{until} ? "until $do; do sleep 0.05; done\n" : "$do\n";
		last if $text eq 'exit';
	}
	# What jobs print when they are ended goes to files that have no name.
	$script .= "sed -i '' '$dir'/log/*.out\n";
	save($file, $script);
	chmod 0700, $file or die "$file: $!\n";
}
save_shell("$dir/log/script", [0 .. $#steps]);

my $pid = fork // die "fork: $!\n";
if ($pid == 0) {
	setsid;
	chdir "$dir/here" or die "$dir/here: $!\n";
	open(STDIN, '<', '/dev/null');
	open(STDOUT, '>', "$dir/log/rest");
	open(STDERR, '>&', \*STDOUT);
	$ENV{LC_ALL} = 'C';
	exec 'bash', '--norc', "$dir/log/script" or die "bash: $!\n";
}

# Everything that was started is of one session, in whatever group.
sub running {
	return grep {
		my $stat = slurp("/proc/$_/stat") // '';
		$stat =~ /.*\) [^Z] \d+ \d+ $pid /s;
	} map { m{(\d+)} } glob '/proc/[0-9]*';
}

# The second TERM is for those who let their commands end at the first.
sub end {
	for my $i (1 .. 100) {
		my @left = running() or return;
		kill $i < 50 ? 'TERM' : 'KILL', @left if $i % 10 < 3;
		select undef, undef, undef, 0.05;
	}
}

my $late = 0;
for my $signal (qw(INT TERM HUP)) {
	$SIG{$signal} = sub { end(); exit 1 };
}
$SIG{ALRM} = sub { $late = 1; kill KILL => $pid };
alarm $LIMIT;
waitpid $pid, 0;
alarm 0;
my @out = map { scalar slurp("$dir/log/$_.out") } 0 .. $#steps;
end();

# --- what came of it --------------------------------------------------------------------

sub same {
	my ($got, $want, @vary) = @_;
	for ($got, $want) {
		s/[ \t]+$//mg;
		s/\n+\z//;
		for my $re (@vary) { s/$re/~/g }
	}
	my $re = quotemeta $want;
	$re =~ s/(\A|\\\n)(\\\.){3}\\\n/$1(?:.*\n)?/g;
	$re =~ s/(\\\n)?(\\\.){3}/.*/g;
	return $got =~ /\A$re\z/s;
}

my $ENDED = qr/(?:Done|Exit|Killed|Terminated|Hangup|Broken pipe)/;
my $bad = $late;
my ($last_begun) = grep { defined $out[$_] } reverse 0 .. $#steps;
for my $i (0 .. $#steps) {
	my $s = $steps[$i];
	# What differs before the step that hung is no result of the hang.
	print "$name: not done after $LIMIT s\n" if $late && $i == ($last_begun // 0);
	next if defined $s->{file};
	$s->{command} //= "until $s->{until}";
	my $got = $out[$i];
	# Only the first line of an entry begins at the margin.
	my $command = $s->{command} =~ s/\n/\n      /gr;
	if (!defined $got) {
		print "$name:$s->{line}: not reached: \$ $command\n";
		$bad = 1;
		last;
	}
	next if defined $s->{until};
	$got = moved($got, map { $ports{$_} => $_ } keys %ports);
	$got =~ s/^(\S*script: line \d+: +\d+|\[\d+\][-+ ]) +$ENDED\b.*\n( +.*\| .*\n)*//mg;
	$got =~ s/^raftctl: .*; trying again\n//mg;
	next if same($got, $s->{want}, @{$s->{varies}});
	print "$name:$s->{line}: \$ $command\n";
	print "    told: $_\n" for split /\n/, $s->{want};
	print "    came: $_\n" for split /\n/, $got;
	for my $log ($s->{command} =~ /\b2>(\w+\.log)/g) {
		print "    $log: $_\n" for split /\n/, slurp("$dir/here/$log") // '';
	}
	$bad = 1;
}
exit $bad;
