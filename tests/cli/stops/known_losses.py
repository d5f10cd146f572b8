#!/usr/bin/env python3
# ctest: slow
"""A known loss of input fails one run, and a load that would do harm stops before it."""

import contextlib
import os
import subprocess
import time
from pathlib import Path

import search_path  # noqa: F401
from hints import Run, broker, environment, main, run, stops, values
from side_files import versioned

TABLE = r"printf 'id,eur\n1,5\n2,6\n3,x\n4,8\n'"
RESAVED = r"printf 'id,eur\r\n1,5\r\n2,6\r\n3,7\r\n4,8\r\n'"
CORRECTED = r"printf 'id,eur\n1,5\n2,6\n3,7\n4,8\n'"


def fails_once(line):
    failed = stops(line, status=1)
    assert "input was lost" in failed.err, failed
    assert not run(f"{line} -q").err
    return failed


def wait_until(condition):
    end = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < end
        time.sleep(0.02)


@contextlib.contextmanager
def started(line):
    with subprocess.Popen(["sh", "-c", f"exec {line} 2>err"], env=environment()) as job:
        try:
            yield job
        except AssertionError as error:
            error.add_note(f"status {job.poll()}: {Path('err').read_text()}")
            raise
        finally:
            job.kill()


def has(topic, count):
    return lambda: len(Run(f"spool consume {topic}").out.split()) == count


def unfinished_line():
    for n, (text, change, stored) in enumerate((
            (r"1\n2", "rm a; echo 3 >a", "13"), (r"1\n2", "echo 3 >a", "13"), (r"1\n2", "rm a", "1"),
            ("2", "echo 3 >a", "3"), ("2", "echo 3 >b; mv b a", "3"), ("2", "rm a", ""))):
        load = f"spool produce t{n} 'a*' --resume job{n}"
        run(f"printf '{text}' >a; {load} && {change}")
        fails_once(load).hint("--complete")
        assert values(f"t{n}") == list(stored), change


def suspected_losses_keep_status_0():
    for n, change in enumerate(("cp a a.1; : >a", "echo 3 >a", "mv a a.1; echo 3 >a", "rm a; echo 3 >a",
                                "cp a old/a.1; : >a", "mv a old/a.1; echo 3 >a")):
        load = f"spool produce t{n} a --resume job{n}"
        run(f"rm -rf a* old; mkdir old; seq 2 >a; touch -d '1 minute ago' a; {load} && {{ {change}; }} && {load}")


def unloaded_rotation():
    for n, change in enumerate(("mv a.log old/a.log.1", "cp a.log old/a.log.1", "mv a.log a.log.1; xz a.log.1",
                                "mv a.log old/a.log.1; gzip old/a.log.1")):
        load = f"spool produce t{n} a.log --resume job{n}"
        run(f"rm -rf a.* old; mkdir old; seq 2 >a.log; {load}; echo 3 >>a.log; {change}; echo 4 >a.log")
        assert stops(load, status=1).err.count("may be a rotation") == 1
        run(load)
        assert values(f"t{n}") == ["1", "2", "4"], change


def rotation_packed_after_it_was_read():
    load = "spool produce t a.log --resume job"
    run(f"echo 1 >a.log; {load}; echo 2 >>a.log; touch -d '1 minute ago' a.log; mv a.log a.log.1; echo 3 >a.log")
    run(f"{load} && mv a.log.1 a.log.2 && xz a.log.2 && mv a.log a.log.1 && echo 4 >a.log && {load}")
    assert values("t") == list("1234")


def withdrawn_upload():
    modes = "--settle 1h", "--settle 1h --transaction", "--transaction", "--complete", "--settle 1h -w"
    for n, mode in enumerate(modes):
        load = f"spool produce t{n} 'a*' --resume job{n} {mode}"
        with Path("a").open("w") as upload:
            print("1\n2", end="", file=upload, flush=True)
            run(load)
        run(f"rm a; {load}")
    load = "spool produce resent a --resume resent --transaction --settle 1h"
    run(f"echo broken >a; {load} && rm a && echo good >a && {load}")
    load = "spool produce t 'a*' --resume job --transaction -K:"
    stops(f"echo bad >a; {load}", status=5)
    run("rm a")
    fails_once(load)


def follower_is_lost():
    run(r"printf '1\n2' >a")
    with started("spool produce t a --resume job -f -c 3 --name load") as job:
        wait_until(has("t", 1))
        run("echo 3 1<>a.new; cat a.new 1<>a; truncate -s 2 a")
        wait_until(lambda: "LOST" in Run("spool groups status load").out)
        assert job.poll() is None
        run("seq 4 9 >>a")
        assert job.wait(60) == 1, Path("err").read_text()
    run("spool produce t a --resume job --name load")
    assert "LOST" in stops("spool groups status load").out


def resaved_table():
    with broker() as address:
        ways = (">a", ""), (">new; mv new a", f"-b {address}"), (">new; mv a a~; mv new a", "")
        for n, (save, where) in enumerate(ways):
            load = f"spool produce t{n} a --input csv --columns eur:int --resume job{n} {where}"
            stops(f"rm -f a*; {TABLE} >a; {load}", status=5)
            run(f"{RESAVED} {save}")
            stopped = stops(load, status=4).rerun(status=4)
            assert values(f"t{n}", f"--jq .id {where}") == list("12")
            stopped.hint("repeat 2 rows")
            stopped.rerun(stopped.option(r"--resend-\w+"))
            assert not run(f"{load} -q").err
            assert values(f"t{n}", f"--jq .id {where}") == list("121234")


def only_the_resaved_table_waits():
    for n, program in enumerate(("--columns eur:int", "--jq '.eur |= tonumber'")):
        load = f"spool produce t{n} '*.csv' --input csv --resume job{n} {program}"
        stops(f"rm -f *.csv; {TABLE} >a.csv; {load}", status=5)
        stops(rf"{RESAVED} >a.csv; printf 'id,eur\n9,1\n' >b.csv; {load}", status=4)
        assert values(f"t{n}", "--jq .id") == list("129")
        run(f"{CORRECTED} >a.csv; {load}")
        assert values(f"t{n}", "--jq .id") == list("12934")


def follower_waits_for_a_resaved_table():
    run(f"{TABLE} >a.csv")
    with started("spool produce t '*.csv' --input csv --columns eur:int --resume job -f"):
        wait_until(lambda: Path("err").exists() and "not an integer" in Path("err").read_text())
        run(f"{RESAVED} >new; mv new a.csv")
        wait_until(lambda: "--resend-doubtful" in Path("err").read_text())
        run(f"{CORRECTED} >new; mv new a.csv")
        wait_until(has("t", 4))
    assert values("t", "--jq .id") == list("1234")


def saved_hold():
    """As release 0.12.0 saves a file that has stored the line 3, and has stopped at a bad record."""
    ns = 1_700_000_000 * 10**9
    path = "".join(f"\\x{byte:02x}" for byte in bytes(Path.cwd() / "a"))
    Path("job").write_text(versioned(
        "produce", 2, "source file - 0 5163510180100440064 1 -", "count 1",
        "note options 00000000 11111111 marks-partial encoding= 00000000", f"note began {ns} {ns}",
        f"note input 0 'a '{path} = = 1 {ns} 4 {ns} {ns} 0 0 {'2 3995788784 ' * 4}1 0 ' 0 {ns} 2311184285 "
        "1700000000000 1700000000000 0 0 0 2 0 0 3", "next-producer 5163510180100440065"))
    stops("spool topics create t; echo 4 >a; spool produce t a --resume job", status=4).hint("repeat 1 row,")


def changed_after_the_check():
    """The load waits at a named pipe, which the first pass leaves out, while the file changes."""
    os.mkfifo("pipe")
    for n, (change, status) in enumerate((
            ("seq 2 2000 >a", 5), (": >a", 5), ("seq 500 >a", 5), ("sed -i s/777/xxx/ a", 5), ("rm a", 1),
            ("touch a", 0), ("echo more >>a", 0), ("cp a b; mv b a", 0))):
        run("seq 1000 >a")
        with started(f"spool produce t{n} pipe a") as job:
            with Path("pipe").open("w") as pipe:
                run(change)
                pipe.write("0\n")
            assert job.wait(60) == status, change
        assert len(values(f"t{n}")) == (1 if status else 1001), change
        assert ("stored 1 record in" in Path("err").read_text()) == (status != 0), Path("err").read_text()


def short_retention():
    load = "spool produce {} a --resume job{} --settle 0s --after delete {}"
    run("echo 1 >a")
    with broker("-c", "log.retention.minutes=30") as address:
        run("spool topics create t -c retention.ms=3599999")
        run(f"spool topics create t -b {address}")
        for n, where in enumerate(("", "-d served", f"-b {address}")):
            stops(load.format("t", n, where), status=2).hint("--after move")
            assert not values("t", where)
    stops(load.format("new", 3, "--config-topic retention.ms=1000"), status=2)
    run("spool topics alter t -c retention.ms=3600000")
    run(load.format("t", 0, ""))
    assert values("t") == ["1"] and not Path("a").exists()


main(unfinished_line, suspected_losses_keep_status_0, unloaded_rotation, rotation_packed_after_it_was_read,
     withdrawn_upload, follower_is_lost, resaved_table, only_the_resaved_table_waits,
     follower_waits_for_a_resaved_table, saved_hold, changed_after_the_check, short_retention)
