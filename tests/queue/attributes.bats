#!/usr/bin/env bats
# Every attribute of lib/queue/attribute.c, on disk and on NATS.  The names come
# from qctl info, so a new attribute is tested without a change here.
# shellcheck disable=SC2154	# nats.bash sets url and urls

bats_require_minimum_version 1.8.0
load ../support/helpers
load ../support/nats
load ../support/queue

setup_file() { nats_path; }
setup() { setup_test; }

# Print the attributes of a queue as lines of name=value.
attributes_of() {
	qctl info -J "$1" |
	    jq -r '.attributes | to_entries[] | "\(.key)=\(.value)"'
}

# Given name=value, print an assignment of the same kind with another value.
# The number, which differs for each attribute, exposes two that share a place.
change_value() {
	local name=${1%=*} number=$2

	case $1 in
	*rate=*) echo "$name=$number/m" ;;
	*=no) echo "$name=yes" ;;
	*=yes) echo "$name=no" ;;
	*[smhd]) echo "$name=${number}s" ;;
	*bytes=* | *[kMG]) echo "$name=${number}k" ;;
	*) echo "$name=$number" ;;
	esac
}

# check_every_attribute PREFIX [NAME]: NAME keeps its default.
check_every_attribute() {
	local prefix=$1 left_out=${2-} expected changed i

	qctl create "$prefix/set"
	mapfile -t expected < <(attributes_of "$prefix/set")
	[ ${#expected[@]} -ge 12 ]
	changed=("${expected[@]}")
	for i in "${!expected[@]}"; do
		[[ ${expected[i]} != "$left_out="* ]] || continue
		changed[i]=$(change_value "${expected[i]}" $((i + 11)))
		[ "${changed[i]}" != "${expected[i]}" ]
		if qctl set "$prefix/set" "${changed[i]}" 2>refusal; then
			expected[i]=${changed[i]}
		else
			assert_match "$(cat refusal)" 'fixed when a queue is made'
		fi
		assert_eq "$(attributes_of "$prefix/set" | xargs)" "${expected[*]}"
	done
	qctl create "$prefix/created" "${changed[@]}"
	assert_eq "$(attributes_of "$prefix/created" | xargs)" "${changed[*]}"
}

@test "attributes: each is read back as it was set, on disk" {
	check_every_attribute .
	attributes_of ./set >before
	rm -r set/index
	attributes_of ./set | diff before -
}

@test "attributes: each is read back as it was set, on NATS" {
	with_nats || skip 'built without libnats'
	start_single
	check_every_attribute "$url" replicas
}

# bats test_tags=slow
@test "attributes: replicas is read back as it was set, on three servers" {
	with_nats || skip 'built without libnats'
	start_cluster
	qctl create "$urls/q" replicas=1 partitions=1
	attributes_of "$urls/q" | grep -x replicas=1
	qctl set "$urls/q" replicas=3
	attributes_of "$urls/q" | grep -x replicas=3
}

@test "attributes: each has an entry in the manual" {
	local names name

	names=$(grep -oP '\] = \{ "\K[a-z-]+' "$REPO/lib/queue/attribute.c")
	for name in $names; do
		echo "$name"
		grep -qE "^\.It .* $name( Ns )?=" \
		    "$REPO"/man/{qctl-create.1,dsqueue-nats*}
	done
}
