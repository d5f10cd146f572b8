#!/bin/sh
# Installs the Debian package DEB and uses each feature that loads a library of its own. Run it in a
# root without the build dependencies (root.sh), where it proves the package's own list.
set -eu
apt-get update
DEBIAN_FRONTEND=noninteractive apt-get install -y "$(realpath "${1:?the package}")" openssl
SPOOL=/usr/bin/spool
# shellcheck source=databases.sh
. "$(dirname "$0")/databases.sh"
# shellcheck source=../cli/common.sh
. "$(dirname "$0")/../cli/common.sh"

# round_trip TOPIC VALUE [OPTION...]
round_trip() {
	topic=$1
	value=$2
	shift 2
	echo "$value" | spool produce "$topic" "$@"
	expect_eq "$value" "$(spool consume "$topic" "$@")" "$topic"
}
round_trip plain one
echo '{"type":"record","name":"U","fields":[{"name":"id","type":"long"}]}' >u.avsc
round_trip avro '{"id":7}' --value-schema u.avsc
echo 'syntax = "proto3"; message U { int32 id = 1; }' >u.proto
round_trip protobuf '{"id":7}' --value-schema u.proto:U

openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=broker -addext subjectAltName=IP:127.0.0.1 \
	-keyout broker.key -out broker.pem 2>/dev/null
start spool serve -d secure --listen 127.0.0.1:0 --print-address \
	--tls-cert broker.pem --tls-key broker.key >tls-address
eventually 30 grep -q BROKERS tls-address
serve_cluster "$D"
round_trip remote two -b "$b"
printf '%s\n' security.protocol=SSL ssl.ca.location=broker.pem >tls.conf
round_trip tls three -b "$(sed -n 's/^BROKERS=//p' tls-address)" --command-config tls.conf
reaches_databases "$SPOOL"

# The README's pipelines.
DEBIAN_FRONTEND=noninteractive apt-get install -y sqlite3
export TZ=UTC
printf '2026-01-30 %s GET /cart\n' 09:10:00 09:40:00 10:05:00 >web.log
spool produce web web.log --resume web.state --timestamp-format auto
spool consume web -g report --window 1h --to-table hits --db report.db
expect_eq 2,1 "$(sqlite3 report.db 'select group_concat(count) from hits')" report
sqlite3 app.db 'create table sales (id primary key, eur); insert into sales values (1,5), (2,7)'
spool produce sales --from-table sales --db app.db --resume sales.state
spool consume sales -g mirror --to-table sales --db copy.db
expect_eq 5,7 "$(sqlite3 copy.db 'select group_concat(eur) from sales')" replica
echo 'the package works'
