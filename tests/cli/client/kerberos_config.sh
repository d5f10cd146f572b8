#!/bin/sh
# Kerberos files as far as they get without a KDC. tests/kafka/kerberos.sh makes real logins.
. "$(dirname "$0")/../common.sh"
need_librdkafka
[ -z "${SPOOL_ARCHIVE:-}" ] || skip "SASL_PATH cannot hide the archive's Kerberos plugin"
serve_cluster "$D"
printf '%s\n' '[libdefaults]' dns_lookup_kdc=false dns_lookup_realm=false dns_uri_lookup=false \
	dns_canonicalize_hostname=false rdns=false >krb5.conf
mkdir plugins
export KRB5_CONFIG="$T/krb5.conf" KRB5CCNAME="FILE:$T/tickets" SASL_PATH="$T/plugins"
jaas='sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required'
configure() {
	printf '%s\n' "bootstrap.servers=$b" security.protocol=SASL_PLAINTEXT "$@" >client
}
# refused STATUS TEXT PROPERTY...
refused() {
	wanted=$1 reason=$2
	shift 2
	configure "$@"
	run spool produce t --command-config client <input
	expect_status "$wanted"
	expect_err_has "$reason"
	expect_out ''
}
seq 10 >input

refused 7 libsasl2-modules-gssapi-mit
refused 7 libsasl2-modules-gssapi-mit "$jaas useTicketCache=true;"
refused 7 "cache '$T/other'" "$jaas useTicketCache=true ticketCache=\"$T/other\";"
refused 7 "for 'app@SPOOL.TEST' from the keytab '$T/none'" \
	"$jaas useKeyTab=true keyTab=\"$T/none\" principal=\"app@SPOOL.TEST\";"
expect_err_has 'no such file' libsasl2-modules-gssapi-mit
refused 7 'ignoring the option tryFirstPass' "$jaas useTicketCache=true tryFirstPass=true;"
refused 2 "'client', line 3: property sasl.jaas.config: set useKeyTab=true" "$jaas;"
refused 2 'needs principal' "$jaas useKeyTab=true;"
refused 2 sasl.jaas.config "$jaas useKeyTab=true keyTab=\"open;"
refused 2 sasl.mechanism sasl.username=u sasl.password=p

# Neither librdkafka's own command nor the user's gets at the records.
cat >bin/kinit <<'END'
#!/bin/sh
echo "kinit $*"
cat >>"$T/taken"
echo "$*" >>"$T/calls"
END
chmod +x bin/kinit
refused 7 'kinit -R -t app.keytab -k app' sasl.kerberos.keytab=app.keytab sasl.kerberos.principal=app
keytab="a \"b\" \`c\` it's \$HOME %{x}"
: >"$keytab"
refused 7 "kinit -R -t $keytab -k o'neil;host\$@SPOOL.TEST" "sasl.kerberos.keytab=$keytab" \
	"sasl.kerberos.principal=o'neil;host\$@SPOOL.TEST"
export APP=shop
refused 7 "kinit -R -t $HOME/(a).keytab -k shop/a" "sasl.kerberos.keytab=\$HOME/(a).keytab" \
	"sasl.kerberos.principal=\${APP}/a"
refused 7 'kinit second' 'sasl.kerberos.kinit.cmd=kinit first && kinit second # comment'
expect_file taken ''

# Java's kinit.cmd is a path, whatever characters it has. The client renews while it waits.
odd="$T/it's \$HOME %{x}"
mv bin/kinit "$odd"
configure "$jaas useTicketCache=true;" "sasl.kerberos.kinit.cmd=$odd" \
	sasl.kerberos.min.time.before.relogin=200
freeze "$server"
start spool produce t --command-config client --timeout 60s <input >out 2>err
eventually 30 grep -qx -e -R calls
expect_file taken ''
expect_out ''
