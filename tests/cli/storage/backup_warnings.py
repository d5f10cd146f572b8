#!/usr/bin/env python3
"""What backups and restores say of retention, of topics from an earlier backup, and of spool's own files."""

from pathlib import Path

import search_path  # noqa: F401
from hints import broker, main, run, stops, values

BACKUP = "spool topics backup nightly"
RESTORE = "spool topics restore nightly"


def expired_in_backup():
    changes = {"own": "-c retention.ms=1d", "unset": "--delete-config retention.ms", "long": "-c retention.ms=30d",
               "table": "-c retention.ms=1d -c cleanup.policy=compact"}
    for topic, change in changes.items():
        run(f"seq -f %g:v 5 | spool produce {topic} -K: --timestamp 9d && spool topics alter {topic} {change} -y")
    run("spool serve --listen 127.0.0.1:0 --stdin-eof-exits -c log.retention.hours=168")
    run(f"{BACKUP} && rm -r log")
    plan, done = run(f"{RESTORE} -q --dry-run"), run(f"{RESTORE} -q")
    assert plan.err == done.err and done.err.count("warning") == 3, done
    assert "offsets 0 to 4 of own-0" in done.err and "a broker with log.retention.ms=604800000" in done.err, done
    done.follow("alter own")
    run("spool topics compact own")
    assert len(values("own")) == 5


def groups_of_earlier_topics():
    run(f"for t in a b other; do echo k:v | spool produce $t -K:; done; {BACKUP} && spool topics delete a b -y")
    stops(BACKUP, status=4)
    run(f"{RESTORE} && {RESTORE} -d served")
    with broker() as address:
        for where in "", f"-b {address}":
            for job, expected in (("other -g g", ""), ("other a -g g", "a"), ("a b -g g", "b"), ("a b -g g", ""),
                                  ("other -g w --to b", "b"), ("other -g d --exec cat --dead-letter a", "a")):
                done = run(f"spool consume {job} {where} -q")
                assert "".join(t for t in "ab" if f"'{t}' (" in done.err) == expected, done


def kinds_of_file():
    run("echo x | spool produce t")
    Path("log/spool.receipts").write_text("spool receipts 1               \n")
    assert not run(BACKUP).err and not Path("nightly/spool.receipts").exists()
    Path("log/spool.mine").touch()
    assert "spool.mine" in run(BACKUP).err
    verified = run("spool topics verify -v 2>&1").out
    assert "spool.mine" in verified and "spool.receipts" not in verified, verified
    safe, unsafe = Path("log/spool.defaults"), Path("log/spool.restored")
    for file in safe, unsafe:
        file.write_text(f"damaged\nxxh3 {0:016}\n")
    stops("spool topics repair -y", status=6)
    assert unsafe.exists() and not safe.exists()


main(expired_in_backup, groups_of_earlier_topics, kinds_of_file)
