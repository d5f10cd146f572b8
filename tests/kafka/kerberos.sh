#!/bin/sh
# Kerberos logins with kcat's and Java's files, against MIT's KDC. Principals name the broker by its
# address, so that nothing is looked up in DNS.
. "$(dirname "$0")/common.sh"

PATH=$PATH:/usr/sbin
for tool in krb5kdc kdb5_util kadmin.local kinit; do
	command -v "$tool" >/dev/null || fail "$tool is not installed; tests/setup.sh kerberos installs it"
done
need_broker
unset SPOOL_DIR KRB5_KTNAME KRB5_CLIENT_KTNAME
# shellcheck disable=SC2086  # several ports
set -- $KAFKA_PORTS
broker=127.0.0.1:$1 controller=127.0.0.1:$2 plain=127.0.0.1:$3 tls=127.0.0.1:$4 tls12=127.0.0.1:$5
cat >krb5.conf <<END
[libdefaults]
default_realm = SPOOL.TEST
dns_lookup_kdc = false
dns_lookup_realm = false
dns_uri_lookup = false
dns_canonicalize_hostname = false
rdns = false
udp_preference_limit = 1
[realms]
SPOOL.TEST = {
kdc = 127.0.0.1:$6
kdc_listen = 127.0.0.1:$6
kdc_tcp_listen = 127.0.0.1:$6
database_name = $T/principals
key_stash_file = $T/stash
max_renewable_life = 1d
}
[logging]
default = FILE:$T/kdc.log
END
export KRB5_CONFIG="$T/krb5.conf" KRB5_KDC_PROFILE="$T/krb5.conf" KRB5CCNAME="FILE:$T/tickets"
kdb5_util create -s -P master >out
# principal NAME KEYTAB [OPTION...]
principal() {
	name=$1 file=$2
	shift 2
	kadmin.local addprinc -randkey "$@" "$name" >out
	kadmin.local ktadd -k "$T/$file" "$name" >out
}
odd="it's \$HOME %{x}"
principal broker/127.0.0.1 broker.keytab
principal alice alice.keytab
principal bob bob.keytab
principal 'host$' "$odd.keytab"
principal brief brief.keytab -maxlife '10 seconds'
start krb5kdc -n
kdc=$pid
eventually 30 grep -qs 'commencing operation' kdc.log

openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=broker -addext subjectAltName=IP:127.0.0.1 \
	-keyout key.pem -out ca.pem 2>err
cat key.pem ca.pem >broker.pem
module='com.sun.security.auth.module.Krb5LoginModule required'
echo "KafkaServer { $module useKeyTab=true storeKey=true keyTab=\"$T/broker.keytab\"
	principal=\"broker/127.0.0.1@SPOOL.TEST\"; };" >jaas.conf
echo "127.0.0.1 localhost $(uname -n)" >hosts
export KAFKA_OPTS="-Djava.security.krb5.conf=$T/krb5.conf -Djava.security.auth.login.config=$T/jaas.conf
	-Djdk.net.hosts.file=$T/hosts"
listeners=PLAINTEXT://$broker,KRB://$plain,TLS://$tls,OLD://$tls12
export KAFKA_EXTRA="listeners=$listeners,CONTROLLER://$controller
advertised.listeners=$listeners
listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT,KRB:SASL_PLAINTEXT,TLS:SASL_SSL,OLD:SASL_SSL
sasl.kerberos.service.name=broker
ssl.keystore.type=PEM
ssl.keystore.location=$T/broker.pem
listener.name.old.ssl.enabled.protocols=TLSv1.2"
kafka_start

# Each user has a topic that no other may use, which shows who has logged in.
for user in alice bob 'host$' brief; do
	spool topics create "${user%$}" -b "$broker"
	spool serve acls create --allow-principal "$user" --operation all --topic "${user%$}" -b "$broker"
done
# configure FILE PROPERTY...
configure() {
	file=$1
	shift
	printf '%s\n' "bootstrap.servers=$plain" security.protocol=SASL_PLAINTEXT sasl.mechanism=GSSAPI \
		sasl.kerberos.service.name=broker "$@" >"$file"
}
jaas=sasl.jaas.config=$module
# keytab PRINCIPAL [FILE]
keytab() {
	echo "useKeyTab=true storeKey=true keyTab=\"$T/${2:-$1}.keytab\" principal=\"$1@SPOOL.TEST\""
}
round=0
# works TOPIC PROPERTY...
works() {
	topic=$1 round=$((round + 1))
	shift
	echo "$topic: $*"
	configure client "$@"
	seq "$round" $((round + 9)) >input
	run spool produce "$topic" --command-config client <input
	expect_ok
	expect_out ''
	run spool consume "$topic" -n 10 --command-config client
	cmp input out
}
# refused TEXT PROPERTY...
refused() {
	reason=$1
	shift
	configure client "$@"
	run spool topics list --command-config client
	expect_status 7
	expect_err_has "$reason"
	! grep libsasl2 err || fail 'the plugin is installed'
}

refused 'No Kerberos credentials' "$jaas useTicketCache=true;"
refused "alice.keytab'" "$jaas $(keytab bob alice);"
works alice "$jaas $(keytab alice);"
run spool produce bob --value x --command-config client
expect_status 1
run env SASL_PATH="$T/home" spool topics list --command-config client
expect_status 7
expect_err_has libsasl2-modules-gssapi-mit
works host "$jaas $(keytab 'host$' "$odd");"
works alice "$jaas useTicketCache=true $(keytab alice) serviceName=broker;" sasl.kerberos.service.name=
[ ! -e tickets ] || fail "Java's keytab login has written the ticket cache"

# kcat's file leaves bob's ticket in the default cache.
works bob "sasl.kerberos.keytab=$T/bob.keytab" sasl.kerberos.principal=bob \
	'sasl.kerberos.kinit.cmd=kinit -k -t %{sasl.kerberos.keytab} %{sasl.kerberos.principal}'
rm tickets
configure kcat "sasl.kerberos.keytab=$T/bob.keytab" sasl.kerberos.principal=bob
spool produce bob --value x --command-config kcat
works alice "$jaas useTicketCache=true $(keytab alice);"
works bob
works bob "$jaas useTicketCache=true;" "sasl.kerberos.kinit.cmd=$(command -v kinit)"
works bob "$jaas useTicketCache=true principal=bob;"
refused "for 'alice' from the cache" "$jaas useTicketCache=true principal=alice;"
refused "none.keytab'" "$jaas $(keytab alice none);"

set -- "$jaas $(keytab alice);" security.protocol=SASL_SSL "ssl.truststore.location=$T/ca.pem"
works alice "$@" "bootstrap.servers=$tls12" ssl.enabled.protocols=TLSv1.2,TLSv1.3
works alice "$@" "bootstrap.servers=$tls" ssl.enabled.protocols=TLSv1.3
works alice "$@" "bootstrap.servers=$tls" ssl.cipher.suites=TLS_AES_256_GCM_SHA384
refused version "$@" "bootstrap.servers=$tls12" ssl.enabled.protocols=TLSv1.3

# One process with two principals, and a group with transactions.
configure alice "$jaas $(keytab alice);"
configure host "$jaas $(keytab 'host$' "$odd");"
spool replay host --speed max --command-config host --to-command-config alice --to-topic alice
expect_eq "$(spool consume host -b "$broker")" "$(spool consume alice -n 10 -b "$broker")"
spool consume host -g group --to copy --command-config host
expect_eq "$(spool consume host -b "$broker")" "$(spool consume copy -b "$broker")"

# A job gets past a record that the broker refuses.
spool topics create timed -b "$broker" -c message.timestamp.after.max.ms=3600000
seq 200 | awk -v now="$(date +%s)" '{ printf "{\"n\":%d,\"t\":%.0f000}\n", $1, now + ($1 == 30) * 7200 }' >timed
spool produce timed timed --timestamp-from .t --on-bad skip --resume job --command-config alice
stored() {
	[ "$(sed 30d timed)" = "$(spool consume timed -b "$broker")" ]
}
eventually 30 stored

# Followers log in again after their first tickets have expired.
configure by_keytab "$jaas $(keytab brief);"
configure by_cache "$jaas useTicketCache=true ticketCache=\"$T/$odd\";" \
	sasl.kerberos.min.time.before.relogin=1000
spool produce brief --value before -b "$broker"
kinit -k -t brief.keytab -r 1h -c "$T/$odd" brief
for follower in by_cache by_keytab; do
	start spool consume brief -f -u --command-config "$follower" >"$follower.out"
	eventually 60 lines "$follower.out" 1
done
kinit -k -t brief.keytab -c "$T/later" brief
kafka_stop
eventually 60 sh -c '! klist -s later'
refused expired "$jaas useTicketCache=true ticketCache=\"$T/later\";"
kafka_start --keep
spool produce brief --value after -b "$broker"
eventually 60 lines by_cache.out 2
eventually 60 lines by_keytab.out 2

kill "$kdc"
finish "$kdc" 30
refused 'Cannot contact any KDC' "$jaas $(keytab alice);"
