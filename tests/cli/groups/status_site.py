#!/usr/bin/env python3
# ctest: slow
"""groups status names the broken job of a small site, and is OK after the repair and on a quiet night.

Time passes by rewriting the times in the reports.
"""

import json
import random
import resource
import shlex
import signal
import subprocess

import search_path  # noqa: F401
from harness import SPOOL, Server, equal, eventually, main
from shell import Shell

MINUTE, HOUR = 60_000, 3_600_000
TIMES = "time", "last_result", "last_activity", "failed_at", "lost_at"
SHIPPER = "produce logs *.log -f --resume logs.state --name shipper --expect-result 12h"
CRON = {
    "poller": "produce rows --resume rows.state --cursor-from .id --name poller --expect-run 15m -- sh poll.sh",
    "stage": "consume logs -g clean --exec 'sh clean.sh' --to clean --dead-letter clean.dlq --name stage "
             "--expect-run 15m --expect-result 12h",
    "mirror": "replay rows --speed max --to-dir copy --resume copy.state --name mirror --expect-run 15m",
    "backup": "topics backup nightly --name backup --expect-run 26h",
}


class Site:
    def __init__(self, root, served):
        self.run = run = Shell(root, served)
        self.log, self.rows, self.shipper = "app.log", 0, None
        run.append("poll.sh", 'tail -n "+$((${SPOOL_CURSOR:-0} + 1))" db\n')
        run.append("clean.sh", "test ! -e bug && cat\n")
        self.work()
        self.start_shipper()
        self.cron()
        run("consume logs -g app")
        self.expect()

    def work(self):
        self.rows += 1
        self.run.append(self.log, f"line {self.rows}\n")
        self.run.append("db", f'{{"id":{self.rows}}}\n')

    def reports(self):
        lines = self.run("consume spool-status --last-per-key -K ' '", None)
        return {name: json.loads(value) for name, value in (line.split(" ", 1) for line in lines)}

    def start_shipper(self):
        before = self.reports().get("shipper")
        self.run.start(SHIPPER, "shipper.out")
        self.shipper = Server.running[-1]
        eventually("the catch-up", lambda: self.reports().get("shipper") != before)

    def stop_shipper(self, how=signal.SIGTERM):
        self.shipper.send_signal(how)
        self.shipper.wait()

    def job(self, name, status=0, **more):
        where = ["-d", "log"] if name == "backup" else self.run.where
        done = subprocess.run([SPOOL, *where, *shlex.split(CRON[name])], cwd=self.run.folder, capture_output=True,
                              check=False, **more)
        assert done.returncode == status, done
        return done.stderr

    def cron(self, but=()):
        return b"".join(self.job(name) for name in CRON if name not in but)

    def pass_time(self, ms):
        for name, report in self.reports().items():
            earlier = {field: report[field] - ms for field in TIMES if report[field]}
            self.run(f"produce spool-status -k {name}", text=json.dumps(report | earlier))

    def later(self, ms, busy=True, but=()):
        """The time passes, and every job has just run."""
        self.stop_shipper()
        self.pass_time(ms)
        if busy:
            self.work()
        self.start_shipper()
        return self.cron(but)

    def expect(self, **broken):
        rows = [json.loads(line) for line in self.run("groups status --format jsonl", 1 if broken else 0)]
        equal({row["name"]: row["state"] for row in rows},
              dict.fromkeys([*CRON, "shipper", "app"], "OK") | broken)
        text = self.run("groups status", 1 if broken else 0)
        equal([line.split(": ")[:2] for line in text if ": " in line], sorted(map(list, broken.items())))
        return " ".join(row["reason"] for row in rows)

    def repaired(self):
        self.later(MINUTE)
        self.expect()


def break_each_way(site):
    run = site.run
    equal(site.later(8 * HOUR, busy=False), b"")  # a quiet night
    site.expect()

    site.later(20 * MINUTE, but=("poller", "stage", "mirror"))  # cron has stopped
    assert "no run for 20m" in site.expect(poller="LATE", stage="LATE", mirror="LATE")
    site.repaired()

    site.stop_shipper(signal.SIGKILL)
    site.pass_time(6 * MINUTE)
    assert "it was running" in site.expect(shipper="LATE")
    site.start_shipper()
    site.repaired()

    (run.folder / "db").rename(run.folder / "db.down")
    site.job("poller", 1)
    assert "exited with status 1" in site.expect(poller="FAILING")
    (run.folder / "db.down").rename(run.folder / "db")
    site.job("poller")
    site.expect()

    site.log = "app.txt"  # which the shipper's pattern does not match
    site.later(13 * HOUR)
    site.expect(shipper="NO_RESULTS", stage="NO_RESULTS")
    site.log = "app.log"
    site.repaired()

    run.append("bug", "")
    site.later(13 * HOUR)
    site.expect(stage="NO_RESULTS")
    (run.folder / "bug").unlink()
    site.later(MINUTE)
    site.expect(stage="DEAD_LETTERS")
    run("consume clean.dlq -g app")
    site.expect()

    site.later(27 * HOUR, but=("backup",))
    site.expect(backup="LATE")
    site.repaired()

    run("topics trim logs -o end -y")
    assert "deleted before group 'app' read them" in site.expect(app="LOST")
    run("reset-offsets -g app -t logs --to-earliest -y")
    site.expect()

    site.stop_shipper()
    for _ in range(2):  # a crash loop
        run(SHIPPER + " --input csv", 4)
        site.expect(shipper="FAILING")
    site.work()
    site.start_shipper()
    site.repaired()

    limit = 200_000  # the reports fit below it
    run("produce rows", text=random.Random(1).randbytes(2 * limit).hex("\n", 50))
    site.job("mirror", 1, preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_FSIZE, (limit, limit)))
    assert "copy" in site.expect(mirror="FAILING")
    site.job("mirror")
    site.expect()


def test_in_a_directory(root):
    break_each_way(Site(root, served=False))


def test_on_a_cluster(root):
    break_each_way(Site(root, served=True))


main(globals())
