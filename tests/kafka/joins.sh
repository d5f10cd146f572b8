#!/bin/sh
# On Apache Kafka, a follower sees each earlier row of its table, but no aborted one, and creates
# the topics that its results name within their transaction.
. "$(dirname "$0")/common.sh"

need_broker
# shellcheck disable=SC2119  # a new cluster
kafka_start
export SPOOL_BOOTSTRAP_SERVER="$broker"
unset SPOOL_DIR

# has TOPIC COUNT
has() {
	[ "$(spool consume "$1" 2>/dev/null | wc -l)" -ge "$2" ]
}
spool topics create customers -p 3 -c cleanup.policy=compact
spool topics create orders -p 2
# The broker learns of a new topic a moment after the controller has answered.
eventually 30 spool consume customers orders
# shellcheck disable=SC2016  # a jq program
spool consume orders -f -g enrich --lookup c customers -J --to 'orders-*' \
	--jq '{topic: "orders-\($c[.id] // "none")", value: .n}' &
stage=$!
n=0
for region in eu us NULL asia; do
	n=$((n + 1))
	echo "7:$region" | spool produce customers -K: --null-marker NULL --transaction
	! printf '7:aborted\nno key\n' | spool produce customers -K: --transaction 2>/dev/null ||
		fail 'the load with a bad line has succeeded'
	echo "{\"id\":7,\"n\":$n}" | spool produce orders
	[ "$region" != NULL ] || region=none
	eventually 30 has "orders-$region" 1
	expect_eq "$n" "$(spool consume "orders-$region")" "the order for $region"
done
kill "$stage"
wait "$stage" || true
expect_eq 'orders-asia orders-eu orders-none orders-us' "$(spool topics list --regex 'orders-.*' | xargs)" topics
