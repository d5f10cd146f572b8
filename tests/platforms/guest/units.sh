#!/bin/bash
# The package's service, installed over a running one of 0.5, and the manual's worker unit.
# shellcheck source=common.sh
. "${0%/*}/common.sh" || exit
trap '[ $? = 0 ] || journalctl --no-pager -n 30 -u "spool*"' EXIT
export SPOOL_DIR=/var/lib/spool
broker=127.0.0.1:9092

# The lines of the unit of 0.5 that decide where its data is, and whose.
cat >/usr/lib/systemd/system/spool.service <<END
[Service]
Type=notify
ExecStart=/payload/bin/spool serve -d /var/lib/spool
DynamicUser=yes
StateDirectory=spool
StateDirectoryMode=0750
END
systemctl start spool
spool produce orders --value 1 -b $broker
echo 2 >orders.log
spool produce orders orders.log --resume load.state
spool replay orders --speed max --to-topic copy --resume copy.state
[ -d /var/lib/private/spool/orders-0 ]

dpkg -i /payload/spool.deb >/dev/null
systemctl restart spool
expect_eq 'directory spool spool 750' "$(stat -c '%F %U %G %a' /var/lib/spool)" 'the directory'
echo 3 >>orders.log
spool produce orders orders.log --resume load.state
spool produce orders --value 4 -b $broker
spool replay orders --speed max --to-topic copy --resume copy.state
expect_eq "$(seq 4)" "$(spool consume copy -b $broker)" 'the records after the upgrade'
useradd --groups spool ana
expect_eq "$(seq 4)" "$(runuser -u ana spool consume orders)" 'what a member of the group reads'
systemctl stop spool
expect_eq success "$(systemctl show -P Result spool)" 'the stop of the service'
find /var/lib/spool ! -user spool >foreign
expect_eq '' "$(cat foreign)" 'files of other users'

# A first start, with a file that only the service may read.
rm -r /var/lib/spool
echo 'node.id=7' | install -o spool -m 600 /dev/stdin /etc/spool.properties
echo 'SPOOL_SERVE_OPTIONS="--properties /etc/spool.properties"' >/etc/default/spool
systemctl start spool

# The worker is stopped during a job, which must finish and never run again.
install /dev/stdin /usr/local/bin/do-job <<'END'
#!/bin/sh
read -r job
echo "start $job" >>/tmp/jobs
until [ -e /tmp/finish ]; do sleep 0.5; done
echo "end $job" >>/tmp/jobs
END
sed -n '/^cat .*spool-worker.service/,/^systemctl/p' /payload/spool-pipelines.7.md | sh -e
spool produce jobs --value 1 -b $broker
eventually grep -qs 'start 1' /tmp/jobs
systemctl stop --no-block spool-worker
eventually prints stop-sigterm systemctl show -P SubState spool-worker
sleep 2 # longer than the default of --grace
touch /tmp/finish
systemctl stop spool-worker
expect_eq success "$(systemctl show -P Result spool-worker)" 'the stop of the worker'
expect_eq jobs,0,1 "$(spool groups export workers)" 'the committed offset'
spool produce jobs --value 2 -b $broker
systemctl start spool-worker
eventually grep -q 'end 2' /tmp/jobs
expect_eq 'start 1,end 1,start 2,end 2' "$(paste -sd, /tmp/jobs)" 'the jobs'
