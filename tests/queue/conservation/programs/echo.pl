# Print the arguments, or the lines of standard input; see ../job.sh.

use strict;
use warnings;

my $answers;
open $answers, '>&=', 3 or die "descriptor 3: $!" if $ENV{ANSWERS};
$| = 1;

sub handle {
	my ($message) = @_;
	chomp $message;
	select undef, undef, undef, $ENV{PAUSE} if $ENV{PAUSE};
	print "$message\n";
	syswrite $answers, "0\n" if $answers;
}

if (@ARGV) {
	handle($_) for @ARGV;
} else {
	handle($_) while <STDIN>;
}
