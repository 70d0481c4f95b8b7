#!/usr/bin/env perl
# figures.pl HISTORY <JSON: are the figures that cap-demo -J printed those of its
# history?  Each is computed here from HISTORY.operations, by its definition in
# cap-demo(1), comparing every operation with every other.  What is wrong is
# printed, and the status is 1.

use strict;
use warnings;
use JSON::PP;
use List::Util qw(max min sum);
use POSIX qw(ceil);

my $history = shift;
my (@ops, @names, $bad, $checked);

open(my $f, "<", "$history.operations") or die "$history.operations: $!\n";
chomp(my $head = <$f>);
@names = split /\t/, $head;
while (<$f>) {
	chomp;
	my %o;
	@o{@names} = split /\t/;
	$o{id} = @ops + 1;
	$o{end} = 9e9 if $o{end} eq "-";
	$o{ok} = $o{outcome} eq "ok";
	$o{register} = $o{key} =~ /^[sem]\d/;
	$o{read} = $o{f} eq "read" && $o{ok} && $o{register} && $o{value} ne "?";
	push @ops, \%o;
}
# The value of another key is neither fresh nor stale.
for my $o (grep { $_->{read} } @ops) {
	my $w = written($o) or next;
	$o->{read} = $w->{f} eq "write" && $w->{key} eq $o->{key};
}
my @print = map { decode_json($_) } <STDIN>;
my ($run) = grep { $_->{type} eq "run" } @print;
my $heal = $run ? $run->{heal_ms} / 1000 : 9e9;
my $until = $run && $run->{moved_ms} ? $run->{moved_ms} / 1000 : $heal;

# An answer that waited for healing is none during the partition.
my (%early, %loaded);
for my $o (grep { $run && $_->{ok} && $_->{suspended} eq "no" &&
    1000 * $_->{end} <= $run->{cut_ms} } @ops) {
	my $when = 1000 * $o->{due} < $run->{load_ms} - 0.001 ? \%early : \%loaded;
	push @{$when->{"@$o{qw(node level f)}"}}, $o;
}
my %usual;
push @{$usual{"$_->{level} $_->{f}"}}, $_->{end} - $_->{start}
    for map { @$_ } values %{{%early, %loaded}};
# Each answer during the partition excuses three that had waited no longer.
my @during = grep { $run && $_->{ok} && $_->{phase} eq "during" } @ops;
for my $o (reverse grep { $_->{end} > $until } @during) {
	my $waited = $until - $o->{start};
	next if $waited <= max(0.25, @{$usual{"$o->{level} $o->{f}"} // []});
	my @same = grep { "@$_{qw(node level f)}" eq "@$o{qw(node level f)}" }
	    @during;
	my $slower = grep { $_->{end} <= $until &&
	    $_->{end} - $_->{start} >= $waited } @same;
	$o->{3 * $slower > grep({ $_->{excused} } @same) ? "excused" : "late"} = 1;
}

sub same {
	my ($what, $told, $want, $slack) = @_;
	$checked++;
	return if !defined $told && !defined $want;
	return if defined $told && defined $want &&
	    abs($told - $want) <= ($slack // 0);
	print "$what: told ", $told // "null", ", the history has ",
	    $want // "none", "\n";
	$bad = 1;
}

# The nearest rank, in milliseconds.
sub percentile {
	my ($percent, @v) = @_;
	@v = sort { $a <=> $b } @v;
	my $rank = int((@v * $percent + 99) / 100);
	return @v ? 1000 * $v[$rank - 1] : undef;
}

sub newer {
	my @a = split /\./, $_[0]{stamp};
	my @b = split /\./, $_[1]{stamp};
	return ($a[0] <=> $b[0] || $a[1] <=> $b[1] || $a[2] <=> $b[2]) > 0;
}

sub written { $_[0]{value} =~ /^v(\d+)$/ ? $ops[$1 - 1] : undef }

# The writes that a read missed.
my %known;	# when a value was first acknowledged or read
sub missed {
	my $r = shift;
	my $saw = written($r);
	my $strong = $r->{level} eq "strong";
	my $known = $known{"$r->{level} $r->{value}"} //= !$saw ? -1 : min(
	    $saw->{ok} && (!$strong || $saw->{level} eq "strong") ?
	    $saw->{end} : (), map { $_->{end} } grep { $_->{read} &&
	    $_->{level} eq $r->{level} && $_->{value} eq $r->{value} } @ops);
	return grep { $_->{f} eq "write" && $_->{ok} && $_->{key} eq $r->{key} &&
	    $_->{start} > $known && $_->{end} < $r->{start} &&
	    (!$strong || $_->{level} eq "strong") } @ops;
}

sub phase {
	my $j = shift;
	my $name = "$j->{phase} $j->{side} $j->{level}";
	my @o = grep { $_->{phase} eq $j->{phase} && $_->{side} eq $j->{side} &&
	    $_->{level} eq $j->{level} } @ops;
	my @took = map { $_->{end} - $_->{due} } grep { $_->{ok} } @o;
	my @refused = map { $_->{end} - $_->{due} }
	    grep { $_->{outcome} eq "refused" } @o;
	my ($stale, $age, $most) = (0, 0, 0);
	for my $r (grep { $_->{read} } @o) {
		my @m = missed($r) or next;
		my ($first) = sort { $a <=> $b } map { $_->{end} } @m;
		$stale++;
		$age = $r->{start} - $first if $r->{start} - $first > $age;
		$most = @m if @m > $most;
	}
	same("$name tried", $j->{tried}, scalar @o);
	my $late = grep { $_->{late} } @o;
	same("$name late", $j->{late}, $late);
	same("$name ok", $j->{ok}, @took - $late);
	same("$name refused", $j->{refused}, scalar @refused);
	same("$name unknown", $j->{unknown}, @o - @took - @refused + $late);
	same("$name p50", $j->{p50_ms}, percentile(50, @took), 0.001);
	same("$name p99", $j->{p99_ms}, percentile(99, @took), 0.001);
	same("$name refuse p50", $j->{refuse_p50_ms}, percentile(50, @refused),
	    0.001);
	same("$name reads", $j->{reads}, scalar grep { $_->{read} } @o);
	same("$name stale", $j->{stale}, $stale);
	same("$name oldest", $j->{stale_max_ms}, 1000 * $age, 0.001);
	same("$name behind", $j->{stale_max_versions}, $most);
}

sub writes {
	my $j = shift;
	my $class = substr $j->{keys}, 0, 1;
	# The history has only one of several siblings.
	return if grep { $_->{phase} eq "final" && $_->{register} &&
	    $_->{siblings} > 1 } @ops;
	my %n = map { $_ => 0 } qw(acked current overwritten lost_read
	    lost_unread unmeasured refused unknown appeared revived undone
	    overtaken unexpected);
	for my $w (grep { $_->{f} eq "write" && $_->{key} =~ /^$class\d/ &&
	    $_->{level} eq $j->{level} } @ops) {
		my @r = grep { $_->{read} && $_->{value} eq $w->{value} } @ops;
		my $current = grep { $_->{phase} eq "final" } @r;
		my $final = grep { $_->{read} && $_->{phase} eq "final" &&
		    $_->{key} eq $w->{key} } @ops;
		my $strong = $w->{level} eq "strong";
		my @others = grep { $_->{f} eq "write" &&
		    $_->{key} eq $w->{key} && newer($_, $w) } @ops;
		my $beside = $strong && grep { $_->{level} eq "strong" &&
		    $_->{outcome} ne "refused" && $_->{start} < $w->{end} &&
		    ($_->{end} > $w->{start} || $_->{outcome} eq "unknown") }
		    @others;
		if ($w->{outcome} eq "refused") {
			$n{refused}++;
			$n{unexpected}++ if @r;
		} elsif (!$w->{ok}) {
			$n{unknown}++;
			$n{appeared}++ if @r;
			$n{revived}++ if @r && $w->{start} < $heal &&
			    !grep { $_->{start} < $heal } @r;
		} else {
			my $seen = $w->{overwritten} eq "yes";
			$n{acked}++;
			$n{$current ? "current" : $seen || $beside ?
			    "overwritten" : !$final ? "unmeasured" : @r ?
			    "lost_read" : "lost_unread"}++;
			next if $current || $seen || $beside || !$final;
			my ($winner) = sort { newer($a, $b) ? 1 : -1 } grep {
			    $_->{outcome} ne "refused" } @others;
			$n{undone}++ if $strong && $winner &&
			    $winner->{level} eq "eventual";
			$n{overtaken}++ if grep { $_->{ok} &&
			    $_->{end} < $w->{start} } @others;
		}
	}
	# Another store does not say which writes it overwrote.
	@n{qw(current overwritten lost_read lost_unread unmeasured undone
	    overtaken)} = () if $run->{job} eq "probe";
	same("writes $j->{keys} $j->{level} $_", $j->{$_}, $n{$_}) for keys %n;
}

# A set that grows, or a counter.
sub modified {
	my $j = shift;
	my $key = ($j->{type} eq "set" ? "set." : "count.") .
	    substr $j->{level}, 0, 1;
	my @w = grep { $_->{key} eq $key && $_->{f} eq "write" } @ops;
	my ($last) = grep { $_->{key} eq $key && $_->{phase} eq "final" &&
	    $_->{ok} } @ops;
	# Siblings of a counter are several numbers: the highest counts.
	my ($most) = sort { $b <=> $a } my @there = split /,/, $last->{value};
	my %there = map { $_ => 1 } @there;
	my $acked = grep { $_->{ok} } @w;
	my $present = $j->{type} eq "counter" ? $most // 0 :
	    grep { $_->{ok} && $there{$_->{id}} } @w;
	same("$key acked", $j->{acked}, $acked);
	same("$key unknown", $j->{unknown}, scalar grep {
	    $_->{outcome} eq "unknown" } @w);
	same("$key present", $j->{present}, $present);
	same("$key lost", $j->{lost}, $acked > $present ? $acked - $present : 0);
}

# Does the first operation include a write that the second does not?
sub includes_more {
	my ($x, $y) = map { [split /,/, $_->{context}] } @_;
	return grep { $x->[$_] > $y->[$_] } 0 .. $#$x;
}

sub sessions {
	my $j = shift;
	my $roaming = $j->{clients} eq "roaming";
	my ($ryw, $mr, $mw, $wfr) = (0, 0, 0, 0);
	my @o = grep { $_->{ok} && $_->{key} =~ /^e\d/ &&
	    $_->{phase} ne "final" } @ops;
	for my $o (grep { ($_->{client} =~ /\*/) == $roaming } @o) {
		my ($client) = $o->{client} =~ /(\d+)/;
		my @past = grep { $_->{id} < $o->{id} &&
		    $_->{key} eq $o->{key} && $_->{client} =~ /^$client\b/ &&
		    (newer($_, $o) || $run->{reconcile} eq "siblings" &&
		    includes_more($_, $o)) } @o;
		my $w = grep { $_->{f} eq "write" } @past;
		my $r = grep { $_->{f} eq "read" } @past;
		$o->{f} eq "write" ? $mw : $ryw += $w > 0;
		$o->{f} eq "write" ? $wfr : $mr += $r > 0;
	}
	same("$j->{clients} read your writes", $j->{read_your_writes}, $ryw);
	same("$j->{clients} monotonic reads", $j->{monotonic_reads}, $mr);
	same("$j->{clients} monotonic writes", $j->{monotonic_writes}, $mw);
	same("$j->{clients} writes follow reads", $j->{writes_follow_reads},
	    $wfr);
}

sub verdict {
	my $j = shift;
	my @o = grep { $_->{phase} eq "during" && $_->{level} eq $j->{level} }
	    @ops;
	my $file = $history . ($j->{level} eq "strong" ? "" : ".eventual");
	open(my $h, "<", $file) or die "$file: $!\n";
	same("$j->{level} operations", $j->{operations}, scalar grep {
	    /\tok$/ } <$h>);
	same("$j->{level} asked", $j->{asked}, scalar @o);
	same("$j->{level} unanswered", $j->{unanswered}, scalar grep {
	    !$_->{ok} || $_->{late} } @o);
}

# Once the replicas are equal, all tell the same until somebody writes.
sub end {
	my $j = shift;
	return unless exists $j->{siblings_max};
	my ($most) = sort { $b <=> $a } map { $_->{siblings} } @ops;
	same("siblings", $j->{siblings_max}, $most);
	# A replica keeps its own write as a sibling, or one that replaced it.
	same("reads that missed a write of their replica", 0, scalar grep {
	    my $r = $_;
	    $r->{read} && $r->{level} eq "eventual" && $r->{siblings} > 1 &&
	    grep { $_->{node} eq $r->{node} } missed($r) } @ops)
	    if !$run->{moved_ms} && $most < 60;
	return unless defined $j->{converged_ms};
	my $equal = $heal + $j->{converged_ms} / 1000;
	# For a second, clients write only if the replicas are equal already.
	same("writes before the replicas were equal", 0, scalar grep {
	    $_->{f} eq "write" && $_->{register} && $_->{start} > $heal &&
	    $_->{due} < $heal + 1 && $_->{start} < $equal - 1e-6 } @ops);
	my %told;
	for my $r (grep { $_->{read} && $_->{level} eq "eventual" &&
	    $_->{start} > $equal } @ops) {
		next if grep { $_->{f} eq "write" && $_->{key} eq $r->{key} &&
		    $_->{end} > $heal && $_->{start} < $r->{end} } @ops;
		$told{$r->{key}}{$r->{value}} = 1;
		# Siblings keep every write that no later one has replaced,
		# unless an erased replica has numbered two writes alike.
		same("writes that read $r->{id} missed", 0,
		    scalar(() = missed($r))) if $run->{reconcile} eq "siblings" &&
		    !$run->{moved_ms};
	}
	same("$_ once equal", 1, scalar keys %{$told{$_}}) for keys %told;
}

# --- pacelc: the delays one after the other --------------------------------

my %rows = ("strong write" => [], "strong read, one round" => [],
    "strong read, written back" => [], "eventual write" => [],
    "eventual read" => []);

sub row {
	my $o = shift;
	return "$o->{level} $o->{f}" if $o->{level} eq "eventual" ||
	    $o->{f} eq "write";
	return "strong read, " . ($o->{rounds} > 1 ? "written back" :
	    "one round");
}

# The width of the 95 % confidence interval of the tenth percentile, in ms.
sub interval {
	my @v = sort { $a <=> $b } @_;
	my ($rank, $width) = (0.1 * @v, 0.6 * sqrt @v);
	return 1000 * ($v[ceil($rank + $width)] - $v[max($rank - $width, 0)]);
}

sub delay {
	my ($j, $until) = @_;
	my @o = grep { 1000 * $_->{start} >= $j->{from_ms} - 0.0001 &&
	    1000 * $_->{start} < $until } @ops;
	my $name = "delay $j->{delay_ms}";
	same("$name due before it", 0,
	    scalar grep { 1000 * $_->{due} < $j->{from_ms} - 0.001 } @o);
	for my $row (keys %rows) {
		my @took = map { $_->{end} - $_->{due} } grep { $_->{ok} &&
		    $_->{suspended} eq "no" && row($_) eq $row } @o;
		next if @took < 5;
		same("$name $row", $j->{$row}, percentile(50, @took), 0.001);
		push @{$rows{$row}}, [$j->{delay_ms}, percentile(10, @took),
		    interval(@took)];
	}
	for my $level ("strong", "eventual") {
		my @r = grep { $_->{read} && $_->{key} =~ /^[se]\d/ &&
		    $_->{level} eq $level } @o;
		my $stale = grep { scalar(() = missed($_)) } @r;
		same("$name stale $level", $j->{"stale_$level"},
		    @r ? $stale / @r : undef, 0.0001);
	}
	my $from = -1;
	for my $step (@{$j->{pbs}}) {
		my ($reads, $fresh) = (0, 0);
		for my $r (grep { $_->{read} && $_->{key} =~ /^e\d/ } @o) {
			my ($w) = sort { $b->{id} <=> $a->{id} } grep {
			    $_->{f} eq "write" && $_->{key} eq $r->{key} &&
			    $_->{start} <= $r->{end} } @o;
			next unless $w && $w->{ok} && $w->{end} <= $r->{start};
			my $since = 1000 * ($r->{start} - $w->{end});
			next if $since <= $from || $since > $step->{up_to_ms};
			$reads++;
			$fresh++ if $r->{value} eq $w->{value};
		}
		same("$name up to $step->{up_to_ms} ms", $step->{reads}, $reads);
		same("$name fresh", $step->{fresh}, $fresh);
		$from = $step->{up_to_ms};
	}
}

# By the means, not by the sums.
sub fit {
	my $j = shift;
	my @p = @{$rows{$j->{operation}}};
	my ($x, $y, $xy, $xx, $rest) = (0) x 5;
	my $none = sub { same("$j->{operation} $_", $j->{$_}, undef)
	    for qw(a_ms b residual_ms) };
	return $none->() unless grep { $_->[0] != $p[0][0] } @p;
	$x += $_->[0] / @p, $y += $_->[1] / @p for @p;
	$xy += ($_->[0] - $x) * ($_->[1] - $y), $xx += ($_->[0] - $x) ** 2
	    for @p;
	my $b = $xy / $xx;
	my $off = sub { abs($_[0][1] - $y - $b * ($_[0][0] - $x)) };
	$rest += $off->($_) ** 2 / @p for @p;
	# No line if noise could change b by 0.5.
	return $none->() if 0.5 <= sum map { abs($_->[0] - $x) / $xx *
	    max($_->[2], $off->($_), 0.25) } @p;
	same("$j->{operation} b", $j->{b}, $b, 0.001);
	same("$j->{operation} a", $j->{a_ms}, $y - $b * $x, 0.001);
	same("$j->{operation} residual", $j->{residual_ms}, sqrt $rest, 0.001);
}

my @delays = grep { $_->{type} eq "delay" } @print;
for my $i (0 .. $#delays) {
	delay($delays[$i], $i < $#delays ? $delays[$i + 1]{from_ms} : 9e9);
}
my %check = (phase => \&phase, writes => \&writes, set => \&modified,
    counter => \&modified, sessions => \&sessions, verdict => \&verdict,
    end => \&end, fit => \&fit);
for my $j (@print) {
	$check{$j->{type}}->($j) if $check{$j->{type}};
}
print "$checked figures\n";
exit($bad ? 1 : 0);
