#!/usr/bin/env perl
# remember.pl JOBS TOOL [ARGUMENT ...]: run a checker on files, JOBS at a time, and
# skip each file that has passed it before.  Used by lint.sh.
#
# Each line of the standard input names a file, and then the other files that the
# tool reads for it.  The argument {} stands for the file.  The tool's output is
# printed only for a file that fails, and the exit status is then 1.
#
# A pass is an empty file in $LINT_MEMORY.  Its name is a hash of the tool's
# executable and version, the arguments, and the names and contents of the files.
# A pass that has not been needed for 30 days is forgotten.

use strict;
use warnings;

use Digest::SHA qw(sha256_hex);
use File::Path qw(make_path);
use Time::HiRes qw(stat);

my $KEPT_DAYS = 30;

my ($jobs, @command) = @ARGV;
my $memory = $ENV{LINT_MEMORY};
die "usage: LINT_MEMORY=dir remember.pl jobs tool [argument ...]\n"
    unless @command && $memory;

# Most headers are asked for hundreds of times.
my %hashes;

sub hash_file {
	my ($path) = @_;
	my @status = stat($path) or die "$path: $!\n";

	return $hashes{"$path @status[1, 7, 9, 10]"} //=
	    Digest::SHA->new(256)->addfile($path)->hexdigest;
}

# Return whether the command succeeded, and all that it printed.
sub run {
	my @words = @_;
	my $pid = open(my $pipe, "-|") // die "fork: $!\n";

	if ($pid == 0) {
		open(STDIN, "<", "/dev/null") or die "/dev/null: $!\n";
		open(STDERR, ">&", \*STDOUT) or die "dup: $!\n";
		exec { $words[0] } @words or die "$words[0]: $!\n";
	}
	my $output = join("", <$pipe>);
	return (close($pipe), $output);
}

sub identify_tool {
	my ($name) = @_;
	my ($path) = grep { -f && -x } map { "$_/$name" } split(/:/, $ENV{PATH});

	die "$name is missing\n" unless defined $path;
	my (undef, $version) = run($name, "--version");
	return hash_file($path) . $version;
}

my $tool = identify_tool($command[0]);

sub path_of_pass {
	my @files = map { ($_, hash_file($_)) } @_;

	return "$memory/" . sha256_hex(join("\0", $tool, @command, "", @files));
}

# Run the tool, and return whether the file has passed.
sub check {
	my ($pass, @files) = @_;
	my ($passed, $output) = run(map { $_ eq "{}" ? $files[0] : $_ } @command);

	if (!$passed) {
		print $output, "$files[0] has failed $command[0]\n";
		return 0;
	}
	# If a file was edited meanwhile, it is not known which text has passed.
	if ($pass eq path_of_pass(@files) && open(my $mark, ">", $pass)) {
		close($mark);
	}
	return 1;
}

my ($running, $status) = (0, 0);

sub wait_for_check {
	wait();
	$status = 1 if $? != 0;
	$running--;
}

# Without a memory that can be written, every file is checked every time.
make_path($memory, { error => \my $ignored });

# The largest begin first, so that no processor is left without work in the end.
my @lines = grep { @$_ } map { [split] } <STDIN>;
for my $files (sort { -s $b->[0] <=> -s $a->[0] } @lines) {
	my $pass = path_of_pass(@$files);

	if (-e $pass) {
		utime(undef, undef, $pass);
		next;
	}
	wait_for_check() if $running >= $jobs;
	my $pid = fork() // die "fork: $!\n";
	exit(check($pass, @$files) ? 0 : 1) if $pid == 0;
	$running++;
}
wait_for_check() while $running > 0;

if (opendir(my $directory, $memory)) {
	my @passes = map { "$memory/$_" } grep { /^[0-9a-f]{64}$/ } readdir($directory);

	unlink(grep { (-M $_ // 0) > $KEPT_DAYS } @passes);
}
exit $status;
