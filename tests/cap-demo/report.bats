#!/usr/bin/env bats
# shellcheck disable=SC2154	# bats sets status, output, stderr
# The page that cap-demo --report writes, as text and in a real browser.

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/cap-demo

setup() {
	setup_test
	command -v gnuplot >/dev/null || skip 'no gnuplot'
}

# The page that wide, with a script of ours at its end that measures it: measure
# width page [argument of the browser ...].  Prints what it found, and the
# browser's console on stderr.  A window has at least 500 pixels, so the page is
# given its width.
measure() {
	local page=$PWD/measured.html width=$1
	{
		cat "$2"
		echo "<script>let width = $1;</script>"
		cat <<-'END'
			<script>
			let r = {}, html = document.documentElement;
			let all = (what, from = document) =>
			    [...from.querySelectorAll(what)];
			html.style.width = width + "px";
			r.wide = Math.max(...all("body > *").map(
			    e => e.getBoundingClientRect().right));
			r.window = html.getBoundingClientRect().width;
			r.plots = all("figure svg").map(s => {
				let b = s.getBoundingClientRect();
				let texts = all("text", s);
				let boxes = texts.map(t => t.getBoundingClientRect());
				return { width: b.width, height: b.height,
				    small: Math.min(...boxes.map(t => t.height)),
				    out: boxes.filter(t => t.left < b.left - 1 ||
					t.right > b.right + 1 || t.top < b.top - 1 ||
					t.bottom > b.bottom + 1).length,
				    words: texts.map(t => t.textContent.trim()),
				    legend: all("span", s.parentNode).length,
				    series: all("g[id*=_plot_]", s).length,
				    marks: all("path, use, polygon, circle", s).length };
			});
			// WCAG's contrast between text and what it lies on.
			let light = c => c.match(/[\d.]+/g).slice(0, 3).map(v => v / 255)
			    .map(v => v <= .04045 ? v / 12.92 : ((v + .055) / 1.055) ** 2.4)
			    .reduce((sum, v, i) => sum + v * [.2126, .7152, .0722][i], 0);
			let under = e => {
				let c = getComputedStyle(e).backgroundColor;
				return c == "rgba(0, 0, 0, 0)" ? under(e.parentNode) : c;
			};
			r.contrast = Math.min(...all("p, h1, h2, pre, td, th, figcaption")
			    .map(e => [light(getComputedStyle(e).color), light(under(e))])
			    .map(([a, b]) => (Math.max(a, b) + .05) / (Math.min(a, b) + .05)));
			r.page = light(under(document.body));
			document.body.append("MEASURED" + JSON.stringify(r) + "END");
			</script>
		END
	} >"$page"
	shift 2
	chromium --headless --no-sandbox --disable-gpu --hide-scrollbars "$@" \
	    --user-data-dir="$PWD/profile" --enable-logging=stderr --v=0 \
	    --window-size="$width",1600 --dump-dom "file://$page" 2>console >dom
	grep -a CONSOLE console >&2 || :
	perl -0ne 'print $1 if /.*MEASURED(\{.*?\})END/s' dom
}

# bats test_tags=timed
@test "cap-demo --report: one file that needs no other, nor scripts" {
	run -0 cap-demo -q -s 41 -W 2s --report r.html
	[ "$(stat -c %s r.html)" -gt 20000 ]
	assert_eq "$(grep -c '<svg' r.html)" 4 plots
	run -1 grep -iE '<script|<img|@import|href="?http|src=' r.html
	assert_match "$(cat r.html)" '<b>strong</b>: behaved CP in this run'
	assert_match "$(cat r.html)" '<b>eventual</b>: behaved AP in this run'
	assert_eq "$(grep -c '<tr class=cut>' r.html)" 4 'rows under the partition'
	# It cannot be written: the status says so.
	run -73 cap-demo -q -s 41 -W 1s --report none/r.html
}

# bats test_tags=timed
@test "cap-demo --report: with siblings and one level there are plots as well" {
	run -0 cap-demo -q -s 42 -W 2s -c eventual --siblings --report r.html
	assert_eq "$(grep -c '<svg' r.html)" 4 plots
	# No write was refused, so no border shows the colour of refusals.
	run -1 grep "<path stroke='rgb(204, 204, 204)'" r.html
}

# From now on, the script of each plot is kept in NAME.plot.
keep_scripts() {
	mkdir bin
	cat >bin/gnuplot <<-END
		#!/bin/sh
		cat >script
		name=\$(sed -n "1s/.* name '\([a-z]*\)'.*/\1/p" script)
		cp script "\$name.plot"
		exec $(command -v gnuplot) script
	END
	chmod +x bin/gnuplot
	PATH=$PWD/bin:$PATH
}

# bats test_tags=slow
@test "cap-demo --report: writes whose fate is unknown are not left out" {
	local writes unknown
	keep_scripts
	# n2 refuses what n1 has written, so strong reads fail to the end.
	run -1 cap-demo -J -s 1 -n 2 -W 1s --skew n1=+60s --max-skew 1ms \
	    --history h --report r.html
	unknown=$(grep -Eo '"unmeasured":[0-9]+' <<<"$output" |
	    awk -F : '{ n += $2 } END { print n }')
	assert_match "$(cat r.html)" "<p>$unknown acknowledged writes: "
	writes=$(grep -Ec $'\twrite\t[sem][0-9]\t' h.operations)
	assert_eq "$(awk '/^"/ { for (i = 2; i <= NF; i++) n += $i }
	    END { print n }' fates.plot)" "$writes" 'writes in the plot'
}

# bats test_tags=timed
@test "cap-demo --report: it shows when --amnesia moved the partition" {
	cap-demo -q -s 3 -W 1s --amnesia --report r.html || [ $? -le 2 ]
	assert_match "$(cat r.html)" '<p>At [0-9.]+ s the partition moved'
	assert_eq "$(grep -c '>moved</tspan>' r.html)" 2 'plots over time'
}

# bats test_tags=timed
@test "cap-demo --report: each side has its line, with gaps where none asked" {
	keep_scripts
	cap-demo -q -s 3 -W 1s -r 60 -n 5 -p 'n1 n2,n3 n4,n5' --report r.html ||
	    [ $? -le 2 ]
	assert_match "$(cat r.html)" 'dotted #0072B2"></i>strong, minority'
	assert_match "$(cat r.html)" 'dashed #0072B2"></i>strong, isolated'
	# No piece of a line is longer than one of the 48 slots of time.
	awk -F '[]: ]' '/^set xrange/ { slot = $4 / 48 }
	    !/^[0-9]/ { last = ""; next }
	    last != "" && $1 - last > 1.5 * slot { print; exit 1 }
	    { last = $1 }' available.plot
}

# bats test_tags=timed
@test "cap-demo --report: a backlog is drawn where it was started" {
	! sanitized || skip 'the leak checker does not work under strace'
	keep_scripts
	# As after ^Z: each wait lasts for several of the 48 slots of time.
	strace -o trace -e trace=ppoll -e inject=ppoll:delay_exit=150000 \
	    cap-demo -q -s 1 -W 1s -c eventual --history h --report r.html ||
	    [ $? -le 2 ]
	awk -F '[]: \t]' 'NR == FNR { starts[NR] = $2; next }
	    /^set xrange/ { slot = $4 / 48 + 0.002 }
	    /^[0-9]/ {
		for (i in starts)
			if ((starts[i] - $1) ^ 2 <= slot ^ 2)
				next
		print
		exit 1
	    }' h.operations available.plot
}

# bats test_tags=timed
@test "cap-demo pacelc --report: delays in order, and intervals by both ends" {
	keep_scripts
	cap-demo pacelc -q -s 1 -W 200ms --delays 20ms,0,10ms --report r.html ||
	    [ $? -eq 2 ]
	assert_eq "$(awk '/^[0-9]+[.]/ { printf "%d ", $1 }' stale.plot)" '0 10 20 '
	assert_match "$(cat r.html)" $'\nms +0-1 +1-2 +2-5 .* 50-100\n'
	run -1 grep 'at most' r.html
}

# Does what was measured fit, and say what it shows?  fits plots page-is-light
fits() {
	perl -MJSON::PP -e '
	    my ($plots, $light) = (shift, shift);
	    $r = decode_json($ARGV[0]);
	    sub want { $_[0] or die "$_[1]: $ARGV[0]\n" }
	    want($r->{wide} <= $r->{window}, "wider than the window");
	    want($r->{contrast} >= 4.5, "contrast of text");
	    want($light == ($r->{page} > 0.5), "light or dark");
	    want(@{$r->{plots}} == $plots, "plots");
	    for (@{$r->{plots}}) {
		want($_->{width} >= 300 && $_->{height} >= 150, "size");
		want($_->{small} >= 9, "text too small");
		want($_->{out} == 0, "text cut off");
		want($_->{marks} >= 8, "no data");
		want($_->{legend} > 0 && $_->{legend} <= $_->{series}, "legend");
		want((grep /, (%|s|ms)$|^writes$/, @{$_->{words}}), "units");
	    }' "$@"
}

# bats test_tags=slow
@test "cap-demo --report: a browser shows it: wide and narrow, dark, printed" {
	command -v chromium >/dev/null ||
	    skip 'no chromium: apt-get install chromium'
	local dark=--blink-settings=preferredColorScheme=0 plots width
	cap-demo -q -s 43 -W 4s --report 4.html
	cap-demo pacelc -q -s 43 -W 1s --delays 0,50ms,100ms --timeout 20s \
	    --report 3.html || [ $? -eq 2 ]
	for plots in 4 3; do
		for width in 1400 400; do
			run -0 measure $width $plots.html
			assert_eq "$stderr" '' "the console at $width"
			fits $plots 1 "$output"
			run -0 measure $width $plots.html $dark
			fits $plots 0 "$output"
		done
		# On paper: the same rules, at the width of an A4 page.
		sed 's/@media print/@media all/' $plots.html >paper.html
		run -0 measure 718 paper.html
		fits $plots 1 "$output"
		chromium --headless --no-sandbox --disable-gpu $dark \
		    --user-data-dir="$PWD/profile" --print-to-pdf=$plots.pdf \
		    "file://$PWD/$plots.html" 2>console
		[ "$(grep -ac '/Type /Page$' $plots.pdf)" -le 2 ]
	done
}

@test "cap-demo --report: a run without writes has a page, too" {
	run -2 cap-demo -q -s 2 -r 1e-12 -W 400ms --report r.html --history h
	run -1 grep -P '\twrite\t[sem][0-9]\t' h.operations
	assert_eq "$(tail -n 1 r.html)" '</html>'
}

# A gnuplot that passes the check at the start, and then runs this instead.
gnuplot_then() {
	mkdir bin
	printf '#!/bin/sh\ngrep -q xlabel || exit 0\n%s\n' "$1" >bin/gnuplot
	chmod +x bin/gnuplot
	PATH=$PWD/bin:$PATH
}

@test "cap-demo --report: if gnuplot fails, page and JSON are complete, 70" {
	gnuplot_then 'exit 1'
	run -70 cap-demo -J -W 400ms --report r.html
	assert_eq "$(json type=end status <<<"$output")" 70
	assert_match "$(cat r.html)" 'could not draw.*Verdicts.*</html>$'
	run -70 cap-demo pacelc -q -W 200ms --delays 0,5ms --report r.html
	assert_match "$stderr" 'r.html: gnuplot could not draw'
}

@test "cap-demo --report: a signal while gnuplot draws ends both" {
	export TMPDIR=$PWD/tmp
	mkdir tmp
	# shellcheck disable=SC2016	# for the script
	gnuplot_then 'kill -TERM $PPID; echo "<svg/>"'
	run -143 cap-demo -J -W 400ms --report r.html
	[[ $output != *'"type":"end"'* ]]
	run -143 cap-demo pacelc -W 200ms --delays 0,5ms --report r.html
	rm -r bin
	gnuplot_then ': >drawing; exec sleep 600'
	spawn cap-demo -W 400ms --report r.html
	wait_until 30 test -e drawing
	kill -TERM "$spawned"
	wait_status 143
	assert_eq "$(ls tmp)" ''
	no_leftovers
}
