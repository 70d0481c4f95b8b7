#!/usr/bin/env perl
# zsh.pl PAGE ...: print the zsh completion of the programs that these manual
# pages are about: a file _dsutils for zsh's function path.  Options, what they
# take and what they mean, and verbs come from the pages, whose options lint.sh
# compares with the sources; only what stands behind them is told here.

use strict;
use warnings;

my %operands = (
	lincheck => q('*:history:_files'),
	qctl => q('*: :_dsutils_behind'),
	qdepth => q('*:queue:_files -/'),
	qpop => q('1:queue:_files -/' '*:::command:_normal'),
	qpush => q('1:queue:_files -/' '*:message: '),
	raftctl => q('*: :_dsutils_behind'),
);
my %values = (
	dir => "_files -/", net => "_files -/", command => "_command_names -e",
	map { $_ => "_files" } qw(file history log trace),
);

# The words of a line of mdoc(7).
sub words {
	my ($line) = @_;
	return $line unless $line =~ s/^\.//;
	return $line if $line =~ s/^Xr (\S+) \d/$1/;
	$line =~ s/^P[oq] /(/;
	$line =~ s/\bFl -?(\S)/-$1/g;
	$line =~ s/\b(?:Ar|Cm|Ic|Li|Pa|Ev|Dv|Dq|Sq|Ql|Sx|Em|Sy|Nm|No) //g;
	$line =~ s/ Ns //g;
	$line =~ s/ ([,.;:)])/$1/g;
	return $line;
}

# An item's first sentence, shortened, and the keywords it gives to choose from.
sub sentence {
	my ($text, $elsewhere, @cm) = ("", 0);
	for my $line (@_) {
		last if $line =~ /^\.(?:Pp|Bl|El|It|Bd)/;
		$elsewhere ||= $line =~ /^\.Xr/;
		push(@cm, split(/[ ,;.]+/, $1))
		    if !$elsewhere && $line =~ /^\.Cm (.*)/;
		$text .= ($text eq "" ? "" : " ") . words($line);
		last if $line =~ /[.]$/;
	}
	$text =~ s/\\&//g;
	$text =~ s/\\e/\\/g;
	$text =~ s/(?:[;:]| \().*| ?[.]$//;
	$text =~ s/^(.{20,64}?),.*/$1/ if length $text > 64;
	return ($text, @cm);
}

sub quoted {
	my ($text) = @_;
	$text =~ s/([][:\\])/\\$1/g;
	$text =~ s/'/'\\''/g;
	return $text;
}

# One option, of one name or two, as _arguments wants it.
sub option {
	my ($ar, $text, $cm, @names) = @_;
	my $what = "[" . quoted($text) . "]";

	if ($ar =~ /^Cm (.*)/) {
		$what .= ":value:(" . join(" ", split(/[ |]+/, $1)) . ")";
	} elsif ($ar =~ /^Ar ([^\s:]+)/) {
		$what .= ":$1:" . (@$cm > 1 ? "(@$cm)" : $values{$1} || " ");
	}
	return "'$names[0]$what'" if @names == 1;
	return "'(@names)'{" . join(",", @names) . "}'$what'";
}

my (%options, %verbs, %second, %seen);

sub verb {
	my ($prog, $text) = @_;
	for (split(/ , /, $text)) {
		next unless /^([a-z-]{2,})(?: ([a-z]+))?/;
		$verbs{$prog}{$1} = 1;
		$second{$1}{$2} = 1 if defined $2 && $prog ne "partsim";
	}
}

# Each line of DESCRIPTION that begins an item; the rest follows it.
sub item {
	my ($prog, $item, @rest) = @_;
	return unless $item =~ /^Fl /;
	my ($text, @cm) = sentence(@rest);
	my @all = map { /^Fl (-?\S+) ?(.*)/ ? [ "-$1", $2 ] : () }
	    split(/ , (?=Fl )/, $item);

	# A letter and its long name are one option; others have one text.
	@all = [ $all[0][0], $all[1][1], $all[1][0] ]
	    if "@{[map { $_->[0] } @all]}" =~ /^-. --\S+$/;
	for (@all) {
		my ($name, $ar, @long) = @$_;
		next if $seen{"$prog $name"}++;
		push(@{$options{$prog}}, option($ar, $text, \@cm, $name, @long));
	}
}

for my $page (@ARGV) {
	my ($prog) = $page =~ m{([^/]+)\.[18]$} or next;
	# The page of a verb, such as raftctl-lock(1), adds to its program.
	$prog =~ s/^(cap-demo|[a-z]+).*/$1/;
	my ($section, $before) = ("", "");
	open(my $f, "<", $page) or die "$page: $!\n";
	chomp(my @lines = <$f>);
	while (defined(my $line = shift @lines)) {
		$section = $1 if $line =~ /^\.Sh (.*)/;
		verb($prog, $1) if $section eq "SYNOPSIS" &&
		    $before =~ /^\.(?:Nm|Op Fl C)/ &&
		    $line =~ /^\.(?:Op )?Cm (.*)/;
		verb($prog, $1) if $prog =~ /^(?:qctl|raftctl)$/ &&
		    $line =~ /^\.It Cm ((?!\S+ Ns ).*)/;
		item($prog, $1, @lines) if $section eq "DESCRIPTION" &&
		    $line =~ /^\.It (.*)/;
		$before = $line;
	}
}

# The verbs of a net are spread over several pages; bash's completion lists them.
open(my $bash, "<", $0 =~ s/zsh\.pl$/partsim/r) or die "partsim: $!\n";
join("", <$bash>) =~ /'(up run [^']*)'/ or die "partsim: no list of verbs\n";
verb("partsim", $_) for split(" ", "$1");

my @progs = sort keys %options;
my $second = join("", map { "\t$_:2) compadd @{[sort keys %{$second{$_}}]} ;;\n" }
    sort keys %second);
print <<END;
#compdef @progs
# Made from the manual pages by completions/zsh.pl.

# Behind a verb: a second one, a queue, a name and a command.
_dsutils_behind() {
	local at=\${words[(i)\$line[1]]}

	case \$line[1]:\$#line in
$second	lock:2 | elect:2 | watch:2) ;;
	lock:* | elect:* | watch:*)
		shift \$((at + 1)) words
		(( CURRENT -= at + 1 ))
		_normal
		;;
	*)
		[[ \$service != qctl ]] || _files -/
		;;
	esac
}

case \$service in
END
for my $prog (@progs) {
	my @verbs = sort keys %{$verbs{$prog} || {}};

	for ([ "-h", "--help", "Print the usage" ],
	    [ "-V", "--version", "Print the version" ]) {
		my ($name, $long, $text) = @$_;
		push(@{$options{$prog}}, "'(- *)'{$name,$long}'[$text]'")
		    unless $seen{"$prog $name"};
	}
	# Where there are no verbs, the options end at the first operand.
	print "$prog)\n\t_arguments -s", @verbs ? "" : " -A '-*'";
	print " \\\n\t    $_" for @{$options{$prog}};
	print " \\\n\t    '1:verb:(@verbs)'" if @verbs;
	print " \\\n\t    $operands{$prog}" if $operands{$prog};
	print "\n\t;;\n";
}
print "esac\n";
