#!/usr/bin/env bats
# The metrics of qdepth, and the alerts of dsutils-recipes(7), in Prometheus.
# shellcheck disable=SC2016,SC2154
# bats file_tags=slow

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/nats

setup_file() { nats_path; }

setup() {
	setup_test
	PATH=$PATH:$("$REPO/tests/support/peers.sh" prometheus)
}

# alerts METRIC QUEUE COUNT [QUEUE ...]: the recipe's rule for METRIC fires COUNT
# times if the queues stay as they are for 20 minutes.
alerts() {
	local rule
	rule=$(sed -n "/^$1[ {]/,/^\.Ed/{ s,/srv/,,; /^\./!p; }" \
	    "$REPO/man/dsutils-recipes.7")
	qdepth -q -o prom "$2" "${@:4}" | grep ^queue_ |
	    jq -Rn --arg rule "$rule" --argjson count "$3" '
		def growth: if tonumber > 0 then 60 else 0 end;
		{ tests: [{ interval: "1m",
		    input_series: [inputs | split(" ") | { series: .[0],
			values: "\(.[1])+\(.[1] | growth)x20" }],
		    promql_expr_test: [{ eval_time: "20m",
			expr: "count(\($rule)) or vector(0)",
			exp_samples: [{ labels: "{}", value: $count }] }]
		}] }' >test.yml
	promtool test rules test.yml
}

@test "prometheus: promtool accepts the metrics of qdepth" {
	qpush q job
	qdepth -o prom q >metrics
	promtool check metrics <metrics
}

@test "prometheus: a late job raises the alert, and a scheduled one does not" {
	qpush -D 1d q scheduled
	alerts queue_oldest_ready_age_seconds q 0
	qpush q late
	alerts queue_oldest_ready_age_seconds q 1
}

@test "prometheus: many scheduled jobs do not hide a late one" {
	seq 200001 | qpush -D 1d q
	qpush q late
	alerts queue_oldest_ready_age_seconds q 1
}

@test "prometheus: on NATS, a retry that nobody takes raises the alert" {
	with_nats || skip 'built without libnats'
	start_single
	qctl create "$url/q"
	alerts queue_oldest_message_age_seconds "$url/q" 0
	qpush "$url/q" job
	run -123 qpop -B 100ms "$url/q" false
	alerts queue_oldest_message_age_seconds "$url/q" 1
}

@test "prometheus: a dead letter raises the alert, and so does a missing queue" {
	qpush other job
	alerts queue_messages jobs 1 other
	qpush jobs job
	alerts queue_messages jobs 0
	run -123 qpop -r 1 jobs false
	alerts queue_messages jobs 1
}

@test "prometheus: a job that was lost to damage raises the alert" {
	qpush jobs payload
	qpush jobs later
	perl -e 'open(LOG, "+<", $ARGV[0]) or die; read(LOG, $_, 65536);
	    seek(LOG, index($_, "payload"), 0); print LOG "P"' jobs/log/*
	assert_eq "$(qpop -a jobs)" later
	alerts queue_messages jobs 1
}
