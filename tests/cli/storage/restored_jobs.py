#!/usr/bin/env python3
# ctest: slow
"""After `topics restore`, a job continues from the checkpoint in the backup."""

import glob
import itertools
import os
import shutil
import subprocess
from pathlib import Path

import search_path  # noqa: F401
from harness import PATIENCE, SPOOL, Server, equal, eventually, main

FIXTURE = Path(__file__).resolve().with_name("restored_jobs_v1.tar.gz")
LOAD = "spool produce t in --resume state"
BACK_UP = "spool topics backup backup"
DELETE = "spool topics delete t -y -q"
RESTORE = "spool topics restore backup"
WENT_BACK = "went back to the checkpoint in the backup of 20"
NOBODY = "setpriv --reuid=65534 --regid=65534 --clear-groups "


def attempt(command):
    return subprocess.run(["sh", "-ec", command], capture_output=True, text=True, check=False, timeout=PATIENCE)


def sh(*commands, status=0):
    """Returns the stderr of the last command."""
    for command in commands:
        done = attempt(command)
        assert done.returncode == status, (command, done.returncode, done.stderr)
    return done.stderr


def says(command, text, status=0):
    said = sh(command, status=status)
    assert text in said, (command, said)
    return said


def fresh(root, partitions=1):
    if not os.path.exists(f"{root}/spool"):
        os.symlink(SPOOL, f"{root}/spool")
        os.environ.update(PATH=f"{root}:{os.environ['PATH']}", SPOOL_DIR="log")
    shutil.rmtree(f"{root}/site", ignore_errors=True)
    os.mkdir(f"{root}/site")
    os.chdir(f"{root}/site")
    sh(f"spool topics create t -p {partitions} -c retention.ms=-1", "seq 100 >in")


def lose(load=LOAD):
    """The backup has 100 of 200 records."""
    sh(load, BACK_UP, "seq 101 200 >>in", load, DELETE)


def stored(options=""):
    return sorted(map(int, attempt(f"spool consume t {options}").stdout.split()))


def exact(count, options=""):
    equal(stored(options), list(range(1, count + 1)))


def job_files():
    return sorted(name[len("log/spool.job-") + 16:] for name in glob.glob("log/spool.job-*"))


def killed(command, call, n):
    done = attempt(f"ASAN_OPTIONS=detect_leaks=0 strace -f -b execve -o /dev/null -e trace=/^{call} "
                   f"-e inject=/^{call}:signal=KILL:when={n} {command}")
    assert done.returncode in (0, -9, 137), done.stderr
    return done.returncode != 0


def can_trace():
    return attempt("strace -o /dev/null true").returncode == 0


def test_kinds_of_job(root):
    replay = "spool produce s in -d source --resume s -q; spool replay s -d source --to-dir log --to-topic t"
    for load in LOAD, f"{LOAD} --pipe shuf", f"{LOAD} --transaction", f"{replay} --speed max --resume state":
        for accident in "true", "rm -r log state", f"rm -r log state; {load}; {DELETE}":
            fresh(root, 3)
            lose(load)
            equal(job_files(), [])
            sh(accident)
            says(RESTORE, "state' will continue")
            assert "warning" not in says(load, WENT_BACK)
            equal(sh(load), "")
            exact(200)
            equal(job_files(), [""])


def test_discarded_offers(root):
    fresh(root)
    equal(sh(LOAD, BACK_UP, DELETE, RESTORE, LOAD), "")
    before = glob.glob("log/spool.job-*")
    sh("rm state", f"{LOAD} --resend-doubtful")
    equal(len(stored()), 200)
    assert job_files() == [""] and glob.glob("log/spool.job-*") != before
    fresh(root)
    lose()
    sh(RESTORE)
    says(f"{LOAD} --skip-doubtful", "without the lost records")
    exact(100)
    equal(job_files(), [""])


def test_records_put_back(root):
    fresh(root)
    load = f"{LOAD} --pipe cat"
    sh(load, BACK_UP, "seq 101 200 >>in", load, "spool replay t --verbatim --to-topic newer -o 0=99", DELETE, RESTORE)
    equal(sh("spool replay newer --verbatim --to-topic t", load), "")
    exact(200)


def test_later_backups_keep_the_checkpoint(root):
    fresh(root)
    load = f"{LOAD} --transaction"
    lose(load)
    says(BACK_UP, "keeps its copy", 4)
    sh(RESTORE, "spool topics backup second", "rm -r log state", "spool topics restore second", load)
    exact(200)


def test_older_and_then_newer_backup(root):
    fresh(root)
    sh(LOAD, BACK_UP, "seq 101 200 >>in", LOAD, "spool topics backup newer", DELETE, RESTORE)
    says(f"seq 150 >in; {LOAD}", "was truncated or replaced", 1)
    sh("seq 151 210 >>in", DELETE, "spool topics restore newer", LOAD)
    exact(210)
    sh(DELETE, "spool topics restore newer", "spool topics trim t -o end -y", LOAD)
    equal(stored(), list(range(201, 211)))


def test_lost_input(root):
    fresh(root)
    load = "spool produce t 'in*' --resume state --encoding latin1"
    sh("echo 0 >in_early", load, BACK_UP, "echo 0 >in_late", "printf '\\351\\n' >in_kept", "echo 101 >>in", load)
    sh("rm in_early in_late", DELETE, RESTORE)
    equal(says(load, "in_late' is gone; what was loaded from it since the backup", 1).count("warning"), 1)
    equal(sh(load), "")
    fresh(root)
    load = "spool produce t 'in*' --resume state --settle 0 --after move=done"
    sh("mkdir done", load, BACK_UP, "seq 101 200 >in_late", load, DELETE, RESTORE)
    says(load, "--after has moved since 20")
    sh("mv done/in_late .", load)
    exact(200)


def test_rotated_input(root):
    fresh(root)
    sh(LOAD, BACK_UP, "seq 101 150 >>in; mv in in.1; seq 151 200 >in", LOAD)
    assert "warning" not in sh("mv in.1 in.2; gzip in.2; mv in in.1; seq 201 210 >in", DELETE, RESTORE, LOAD)
    exact(210)


def test_second_target(root):
    load = f"{LOAD} --dead-letter bad --batch 50 --pipe 'awk \"/x/ {{ exit 1 }} 1\"'"
    fresh(root)
    lose(load)
    sh(RESTORE, load)
    exact(200)
    sh("echo x >>in", load, DELETE)
    says(RESTORE, "without topic 'bad'")
    says(load, "has lost records", 4)
    sh("spool topics delete bad -y", RESTORE, load)
    exact(200)
    sh("rm -r log state")
    says(f"{RESTORE} t", "without topic 'bad'")
    says(load, "topic 'bad' is not restored", 4)
    sh(RESTORE, load)
    exact(200)
    equal(attempt("spool consume bad").stdout.split(), ["x"])
    fresh(root)
    sh(LOAD, BACK_UP, "echo 101 >>in; echo x >>in", load, DELETE, RESTORE)
    says(load, "begun to write to topic 'bad'", 4)


def test_backup_of_a_killed_job(root):
    had_results = False
    for options in ("--pipe shuf", "--transaction") if can_trace() else ():
        load = f"{LOAD} --batch-bytes 400 {options}"
        for n in itertools.count(1, 2):
            fresh(root)
            if not killed(load, "pwrite", n):
                break
            had_results = had_results or ".results" in job_files()
            sh(BACK_UP, load, "rm -r log state", RESTORE, load)
            exact(100)
        assert had_results


def test_killed_adoption(root):
    load = f"{LOAD} --transaction"
    for call in ("rename", "unlink") if can_trace() else ():
        for n in itertools.count(1):
            fresh(root)
            lose(load)
            sh(RESTORE)
            if not killed(load, call, n):
                break
            sh(load)
            exact(200)
        assert n > 1


def test_running_job(root):
    fresh(root)
    sh(LOAD, BACK_UP, "seq 101 200 >>in")
    job = subprocess.Popen([*LOAD.split(), "-f"], stderr=subprocess.PIPE)
    Server.running.append(job)
    eventually("a checkpoint", lambda: "\ncount 200\n" in Path("state").read_text())
    sh(DELETE, RESTORE, "echo 201 >>in")
    eventually("a reaction", lambda: job.poll() is not None or len(stored()) >= 201)
    job.terminate()
    job.wait()
    sh(LOAD)
    exact(201)


def test_other_users(root):
    if os.geteuid() != 0 or not shutil.which("setpriv"):
        return
    fresh(root)
    lose()
    sh(RESTORE, "chown 65534 log/spool.job-*")
    says(LOAD, "belongs to another user", 4)
    sh("chown 0 log/spool.job-*", LOAD)
    exact(200)
    share = os.symlink if os.environ.get("SPOOL_ARCHIVE") else shutil.copy  # the archive's program needs its ../lib
    share(SPOOL, "spool")
    sh("chmod 755 ..; chown -R 65534 .; chmod 555 log; echo 201 >>in")
    says(f"{NOBODY}./{LOAD}", "will lack the checkpoint")
    equal(sh("echo 202 >>in", f"{NOBODY}./{LOAD}"), "")
    exact(202)
    says(BACK_UP, "lacks the checkpoint of a job")
    equal(glob.glob("backup/spool.job-*"), [])


def test_new_topic_id_on_a_broker(root):
    fresh(root)
    broker = f"-b {Server('log').address}"
    load = f"{LOAD} {broker}"
    sh(load, "cp state saved", f"spool replay t {broker} --verbatim --to-dir copy", "seq 101 200 >>in", load)
    sh(f"{DELETE} {broker}", "cp saved state", f"spool replay t -d copy --speed max --to-bootstrap-server {broker[3:]}")
    assert "topics restore" not in says(load, '"Restoring a cluster" in spool-backup(7)', 4)
    equal(says(f"{load} --skip-doubtful", "from the saved position").count("warning"), 1)
    equal(sh(load), "")
    exact(200, broker)


def test_version_1(root):
    """The backup is of a job that had stored a part of its results, and `state` is from its end."""
    fresh(root)
    sh("rm -r log", f"tar -xzf '{FIXTURE}' --no-same-owner", RESTORE)
    equal(job_files(), [".offer", ".offer.results"])
    says("spool replay s --to-topic t --speed max --resume state --pipe false", WENT_BACK)
    exact(100)


if __name__ == "__main__":
    main(globals())
