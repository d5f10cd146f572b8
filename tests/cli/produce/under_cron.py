#!/usr/bin/env python3
# ctest: slow seeded
"""A job that runs in another folder, without its variables, or after one of its ends was restored."""

import gzip
import os
import random
import shlex
import shutil
from pathlib import Path

import search_path  # noqa: F401
from harness import SPOOL, equal, main
from shell import Shell, each_backend

SEED = int(os.environ.get("SPOOL_SEED", "1"))
BERLIN = "CET-1CEST,M3.5.0,M10.5.0/3"


def shell_in(root, name):
    """Its own working directory, and the log directory that all share."""
    Path(root, name).mkdir()
    run = Shell(Path(root, name))
    run.where = ["-d", f"{root}/log"]
    return run


def test_working_directories_never_double_the_input(root):
    """Invariant: whatever folder a run starts in, it stores only new input, or is refused."""
    rand = random.Random(SEED)
    shells = [shell_in(root, name) for name in "abc"]
    shells[0]("topics create source -p 2")
    for target, job in (("load", f"produce load {root}/in.log --resume state"),
                        ("copy", "replay source --to-topic copy --speed max --resume state")):
        Path(root, "in.log").write_text("", encoding="utf-8")
        lines, home = 0, None
        for _ in range(12):
            lines += 1
            shells[0].append(f"{root}/in.log", f"{lines}\n")
            if target == "copy":
                shells[0]("produce source", text=f"{lines}\n")
            run = rand.choice(shells)
            home = home or run
            run(job, 0 if run is home else 4)
            if run is not home:
                equal(list(run.folder.iterdir()), [])
                assert f"if this is that job, run it in {home.folder}\n" in run.said, run.said
                run = home
                run(job)
            equal((SEED, run.said, sorted(map(int, run(f"consume {target}")))), (SEED, "", list(range(1, lines + 1))))
        (home.folder / "state").unlink()
        other = next(run for run in shells if run is not home)
        other(job, 4)
        other(f"{job} --skip-doubtful", 4)
        assert f"run it in {home.folder}\n" in other.said, other.said
        home(f"{job} --skip-doubtful")
        equal(len(other(f"consume {target}")), lines)
        (home.folder / "state").unlink()


def test_what_makes_a_twin(root):
    first = shell_in(root, "first")
    for n, (text, options, status, says) in enumerate([
            ("1\n2\n", "", 4, "--resend-doubtful"), ("1\n", "--resend-doubtful", 0, "warning"),
            ("1\n", "--exec cat", 4, "--resend-doubtful"), ("1\n", "-k key", 0, ""), ("other\n", "", 0, "")]):
        Path(root, "in.log").write_text("1\n", encoding="utf-8")
        job = f"produce t{n} {root}/in.log --resume state{n}"
        first(job)
        Path(root, "in.log").write_text(text, encoding="utf-8")
        second = shell_in(root, str(n))
        second(f"{job} {options}", status)
        assert says in second.said and ("state" in second.said) == bool(says), (options, second.said)


def test_a_cursor_job_is_refused_beside_its_twin(root):
    first = shell_in(root, "first")
    Path(root, "rows.sh").write_text('test -n "$SPOOL_CURSOR" || seq -f \'{"id":%g,"n":1}\' "$1"', encoding="utf-8")
    for n, (rows, old, new, is_twin) in enumerate([
            (2, "", "", True), (2, " -- ", " --retries 1 -- ", True), (0, "", "", False),
            (2, "state", "other", False), (2, "produce t", "produce u", False), (2, ".id", ".n", False),
            (2, " -- ", " -k key -- ", False), (2, " -- ", " --jq . -- ", False), (2, " sh ", " sh -e ", False)]):
        job = f"produce t{n} --resume state{n} --cursor-from .id -- sh {root}/rows.sh {rows}"
        first(job)
        second = shell_in(root, str(n))
        second(job.replace(old, new, 1) if old else job, 4 if is_twin else 0)
        equal((new, second.said, f"run it in {first.folder}\n" in second.said), (new, second.said, is_twin))
        if is_twin:
            second(job.replace(" -- ", " --resend-doubtful -- "))
            second(job)
            equal((second.said, len(second(f"consume t{n}"))), ("", 2 * rows))


def test_a_cursor_job_runs_its_command_once_although_the_topic_grows(root):
    """Only a job with -f starts again to use new partitions."""
    run = Shell(root, served=True)
    run("topics create t")
    grow = shlex.join([SPOOL, *run.where, "topics", "alter", "t", "-p", "3"])
    run.append("source.sh", f"""echo call >>calls; {grow} && echo '{{"c":1}}'""")
    run("produce t -Xmetadata.max.age.ms=1 --resume state --cursor-from .c -- sh source.sh")
    equal(((run.folder / "calls").read_text(), run("consume t")), ("call\n", ['{"c":1}']))


def test_a_twin_is_found_after_a_rotation(root):
    first, second = shell_in(root, "first"), shell_in(root, "second")
    job = f"produce t {root}/app.log* --resume state"
    Path(root, "app.log").write_text("1\n", encoding="utf-8")
    first(job)
    Path(root, "app.log.1.gz").write_bytes(gzip.compress(b"1\n2\n"))
    Path(root, "app.log").write_text("3\n", encoding="utf-8")
    second(job, 4)


def test_a_job_keeps_its_zone(root):
    run = Shell(root)
    for n, (zone, hour, warns) in enumerate([(BERLIN, "08", False), (None, "08", False), ("JST-9", "01", True),
                                             (None, "01", False), ("JST-9", "01", False)]):
        os.environ.pop("TZ", None)
        os.environ.update({"TZ": zone} if zone else {})
        run.append("app.log", f"2026-07-01 10:00:0{n} line\n")
        run("produce t app.log --resume state --timestamp-format auto")
        equal((n, "TZ=" in run.said), (n, warns))
        equal(run("consume t -n 1 -F '%d{iso}'"), [f"2026-07-01T{hour}:00:0{n}.000Z"])


def test_the_repeated_hour_across_runs(root):
    run, os.environ["TZ"] = Shell(root), BERLIN
    for clock in "02:50", "02:46", "02:10", "02:50", "03:10":
        run.append("app.log", f"2026-10-25 {clock}:00 tick\n")
        run("produce t app.log --resume state --timestamp-format auto")
    equal([time[11:16] for time in run("consume t -F '%d{iso}\\n'")], ["00:50", "00:46", "01:10", "01:50", "02:10"])


def test_names_of_zones(root):
    run = Shell(root)
    for zone, name, says in ("<+08>-8", "SGT", ""), ("<+07>-7", "SGT", "not the local"), ("UTC+8", "", "west of UTC"):
        os.environ["TZ"] = zone
        run("produce t --timestamp-format auto", 5 if "local" in says else 0, f"2026-03-04 10:00:05 {name} up\n")
        assert says in run.said and bool(says) == bool(run.said), (zone, run.said)


def test_errors_name_the_place(root):
    for run in each_backend(root):
        place = "on the cluster at 127.0.0.1" if run.remote else "in the directory 'log'"
        run.append("in", "1\n")
        run("produce gone in --resume state")
        run("topics create t")
        run("topics delete gone -y")
        for line in ("groups describe g", "groups export g", "topics alter gone -p 2", "consume gone",
                     "reset-offsets -g g --all-topics --to-earliest", "produce gone in --resume state"):
            run(line, None)
            assert place in run.said, (line, run.said)


def test_a_file_that_comes_again(root):
    for run in each_backend(root):
        mode = "--transaction" if run.remote else ""
        for name, text, warns in [("a", "1\n", 0), ("b", "1\n", 0), ("a", "2\n", 0), ("a", "1\n", 1),
                                  ("e", "", 0), ("e", "", 0)]:
            run.append(f"{name}.txt", text)
            run(f"produce t *.txt --resume state --settle 0 --after delete {mode}")
            equal((mode, name, text, run.said.count("stored again")), (mode, name, text, warns))
        equal(len(run("consume t")), 4)


def test_a_record_start_that_matches_no_line(root):
    run = Shell(root)
    for text, warns in ("a\nb\n", True), ("a\nb\n1\nc\n", False), ("1\nb\n", False):
        run("produce t --record-start ^[0-9]", text=text)
        equal((text, "matches no line" in run.said), (text, warns))


def test_an_unclosed_quote_costs_one_row(root):
    run = Shell(root)
    run.append("t.csv", 'id,name\n0,"stray\n' + f"1,{'x' * 9999}\n" * 2000)
    run("produce stopped t.csv --input csv", 5)
    run("produce t t.csv --input csv --dead-letter letters")
    equal((len(run("consume t -F '%o\\n'")), [text.strip() for text in run("consume letters") if text]),
          (2000, ['0,"stray']))


def test_a_mirror_grows_with_its_source(root):
    run, mirror = Shell(root), "replay t --to-dir copy --speed max --resume state"
    run("topics create t -p 2")
    run(mirror)
    run("topics alter t -p 3")
    run("produce t -p 2", text="new\n")
    run(mirror)
    run.where = ["-d", "copy"]
    equal(run("consume t -F '%p %v'"), ["2 new"])


def test_dead_letters_and_the_restore_of_one_end(root):
    for n, program in enumerate(("--where .n", "--jq .n")):
        for lost in "log", "copy":
            run = Shell(shell_in(root, f"{lost}{n}").folder)
            mirror = f"replay t --to-dir copy --speed max --resume state {program} --dead-letter letters"
            run("produce t", text='{"n":1}\nbad 1\n')
            run(mirror)
            run("produce t", text='bad 2\n{"n":2}\n')
            run.where = ["-d", lost]
            run("topics backup nightly")
            run.where = ["-d", "log"]
            run(mirror)
            shutil.rmtree(run.folder / lost)
            run.where = ["-d", lost]
            run("topics restore nightly")
            run.where = ["-d", "log"]
            run(mirror, 4 if lost == "log" else 0)
            assert ("lost dead letters" if lost == "log" else "stored again") in run.said, (program, run.said)
            run(mirror + " --resend-doubtful")
            equal(set(run("consume letters")), {"bad 1", "bad 2"})
            run(mirror)
            equal(run.said, "")


main(globals())
