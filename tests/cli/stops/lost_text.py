#!/usr/bin/env python3
# ctest: slow
"""produce --resume reports the loss of text that it could not load, and no loss where there is none."""

import os
import shutil
import socket
import subprocess
import time
from pathlib import Path

import search_path  # noqa: F401
from hints import Run, broker, environment, main, run, stops, values
from side_files import versioned

PROGRAM = """'while read -r l; do case $l in *x) exit 3;; esac; echo "$l"; done'"""
# Root can read any file, unless it gives up its capabilities.
AS_USER = "setpriv --bounding-set=-all --inh-caps=-all " if os.geteuid() == 0 else ""
FIXTURE = Path(__file__).resolve().with_name("lost_text.state")


def expect_loss(line):
    for _ in range(2):
        stops(f"{line} --strict", status=5).hint("once without --strict")
    told = stops(f"{line} -q --summary", status=1)
    assert "warning: " in told.err and '"files_skipped":1' in told.err, told
    expect_none(line)


def expect_none(line):
    done = run(f"{line} -q --strict")
    assert not done.err and not list(Path().glob("*.seen")), done


def broker_down():
    with broker() as address, socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        for n, (loaded, change, lost) in enumerate((
                (False, "rm a", True), (False, "seq 5 9 >a", True), (True, "rm a", True), (True, ": >a", True),
                (True, "true", False), (True, "mv a a.1; gzip a.1; touch a", False),
                (False, "cp a a.1; : >a", False))):
            load = f"spool produce t{n} 'a*' --resume job{n}"
            run("rm -f a*; echo 1 >a")
            if loaded:
                run(f"{load} -b {address}")
            run("echo 2 >>a")
            stops(f"{load} -b 127.0.0.1:{closed.getsockname()[1]} --timeout 200ms")
            run(change)
            (expect_loss if lost else expect_none)(f"{load} -b {address}")
            assert lost or values(f"t{n}", f"-b {address}") == ["1", "2"], change


def unreadable():
    for n, (name, loaded) in enumerate((("'a*'", False), ("'a*'", True), ("a", True))):
        for kind, change in (("gone", "rm a"), ("empty", "chmod 600 a; : >a"), ("kept", "chmod 600 a")):
            load = f"{AS_USER}spool produce {kind}{n} {name} --resume {kind}{n}"
            run("rm -f a; echo 1 >a")
            if loaded:
                run(load)
            run("echo 2 >>a; chmod 0 a")
            stops(load, status=1).rerun(status=1)
            run(change)
            (expect_none if kind == "kept" else expect_loss)(load)
        assert values(f"kept{n}") == ["1", "2"]


def named_file_never_loaded():
    run("echo 1 >a; chmod 0 a")
    stopped = stops(f"{AS_USER}spool produce t a --resume job --summary", status=1)
    run("rm -f a")
    assert '"files_skipped":1' in stopped.rerun(status=1).err
    assert '"files_skipped":0' in stopped.rerun(status=1).err
    run("echo 1 >a; echo damaged >job.seen")
    stops(stopped.line).follow()
    expect_none("spool produce t a --resume job")


def failed_first_run():
    modes = ("--pipe", "--batch 2 --pipe", "--exec", "--stream --exec", "--transaction --pipe", "--on-bad skip --pipe")
    for m, mode in enumerate(modes):
        for n, (text, change) in enumerate((("x 2 3", "sed -i s/x/1/ a"), ("1 2 x", "seq 3 >a"),
                                            ("x 2 3", ": >a"), ("x 2 3", "rm a"))):
            load = f"spool produce t{m}{n} 'a*' --resume job{m}{n} {mode} {PROGRAM}"
            run(f"printf '%s\\n' {text} >a")
            stops(load, status=1)
            run(change)
            (expect_none if n < 2 else expect_loss)(load)
            assert values(f"t{m}{n}") == (list("123") if n < 2 else []), load


def refilled_log():
    for m, mode in enumerate(("--input csv", "--input csv --transaction", f"--pipe {PROGRAM}")):
        for n, rows in enumerate(("1,a 2,b 3,c 4,d", "5,e 6,f 7,g 8,h")):
            load = f"spool produce t{m}{n} 'a*' --resume job{m}{n} {mode} -q"
            run("printf '%s\\n' id,v x 2,b 3,c >a")
            stops(load)
            done = run(f"printf '%s\\n' id,v {rows} >a; {load}")
            assert ("warning: " in done.err) == (n == 1), done
            expect_none(load)
            assert len(values(f"t{m}{n}")) == (4 if m < 2 else 5)


def unsaved_list():
    run("echo 1 >a; chmod 0 a; mkdir job.seen.tmp")
    assert "unreported" in stops(f"{AS_USER}spool produce t a --resume job", status=1).err


def unpacked_without_time():
    for n, (name, finished) in enumerate((("a", True), ("'a*'", True), ("a", False))):
        load = f"spool produce t{n} {name} --resume job{n} --transaction -q"
        run(f"rm -f a*; echo 1 >a; {load}; echo 2 >>a; mv a a.1; echo 3 >a")
        if finished:
            run(load)
        Run(f"xz a.1; {load}")
        done = run(f"xz -dc a.1.xz >a.1; rm a.1.xz; {load}")
        assert ("a.1' begins like" if finished else "a.1' is not loaded") in done.err, done


def unpacked_delivery():
    for n, program in enumerate(("", "--pipe 'grep -ax [0-9]'", "--pipe 'iconv -f ascii'")):
        load = f"spool produce t{n} 'in{n}/*' --resume job{n} --transaction {program}"
        run(f"mkdir in{n}; printf 1 | xz >in{n}/a.xz")
        stops(f"{load} --strict")
        run(f"xz -d in{n}/a.xz")
        expect_none(load)
        assert values(f"t{n}") == ["1"]
    load = "spool produce t 'b*' --resume job --transaction --strict"
    stops(f"echo 1 | xz >b.xz; touch -d @1700000000 b.xz; {load}", status=5)
    assert "lost unless" in run(f"xz -dc b.xz >b; rm b.xz; {load}").err


def unpacked_while_settling():
    run("mkdir in; echo 1 | xz >in/a.xz; touch job")
    line = "exec spool produce t 'in/*' -f --resume job --transaction --settle 1h --strict"
    with subprocess.Popen(["sh", "-c", f"{line} 2>err"], env=environment()) as job:
        try:
            for change, name in (("true", "a.xz"), ("xz -d in/a.xz; echo 2 >in/b", "in/b"), ("echo 3 >in/c", "in/c")):
                run(change)
                end = time.monotonic() + 60
                while name not in Path("job").read_text():
                    assert job.poll() is None and time.monotonic() < end, Path("err").read_text()
                    time.sleep(0.02)
        finally:
            job.terminate()
    assert "a.xz" not in Path("err").read_text()


def unpacked_under_follower():
    def wait_for(value):
        end = time.monotonic() + 60
        while value not in Run("spool consume t").out.split():
            assert time.monotonic() < end, f"{value}: {Path('err').read_text()}"
            time.sleep(0.02)

    load = "spool produce t '*.log*' --resume job"
    run(f"seq 2 >a.log; {load}; echo 3 >>a.log; mv a.log a.log.1; xz a.log.1; echo 4 >a.log")
    with subprocess.Popen(["sh", "-c", f"exec {load} -f 2>err"], env=environment()) as job:
        try:
            wait_for("4")
            # The steps of xz -d. Each new log shows that the follower has looked.
            with Path("a.log.1").open("wb", buffering=0) as unpacked:
                for text, other in ((b"", "b"), (b"1\n", "c"), (b"2\n3\n", "d")):
                    unpacked.write(text)
                    run(f"echo {other} >{other}.log")
                    wait_for(other)
                shutil.copystat("a.log.1.xz", "a.log.1")
            run("rm a.log.1.xz; echo e >e.log")
            wait_for("3")
            wait_for("e")
        finally:
            job.terminate()
    assert sorted(values("t")) == list("1234bcde"), values("t")
    assert "a.log.1.xz' has left" not in Path("err").read_text()


def saved_notes():
    """The fixture has advised of a backup file, and has emptied the folder /nonexistent/used."""
    shutil.copy(FIXTURE, "job")
    run("spool topics create t; echo 1 >a; echo 1 >a~")
    for _ in range(2):
        done = run("spool produce t 'a*' '/nonexistent/used/*' '/nonexistent/new/*' --resume job --settle 1h "
                   "--after delete --transaction")
        assert "used/' does not exist" in done.err and "new/" not in done.err and "backup" not in done.err, done
    assert "backup" in done.rerun("-v").err


def saved_line_checksums():
    """As release 0.5.0 saves a table that it refused, with the lines id,v x 2,b 3,c 4,d 5,e 6,f."""
    for n, rows in enumerate(("1,a 2,b 3,c 4,d 5,e 6,f", "1,g 2,h 3,i 4,j 5,k 6,l")):
        path = "".join(f"\\x{byte:02x}" for byte in bytes(Path.cwd() / "a"))
        ns = 1_700_000_000 * 10**9
        Path("job").write_text(versioned(
            "produce", 2, "source file - 0 5298199484403023872 0 -", "count 0",
            "note options 17cb26c0 00000000 00000000", f"note began {ns} {ns}",
            f"note input 0 'a '{path} = = 1 {ns} 27 {ns} {ns} 0 0 0 0 5 1776515880 0 0 0 0 450895459703226362 0 ' 0 "
            f"{ns} 2311184285 1700000000000 1700000000000 0 0 0 0 0", "next-producer 5298199484403023873"))
        done = run(f"printf '%s\\n' id,v {rows} >a; spool produce t{n} a --resume job --input csv -q")
        assert "overwritten before any of it was loaded" in done.err if n else not done.err, done
        assert len(values(f"t{n}")) == 6


def saved_partial_marks():
    """As release 0.11.0 saves two files with the line 3. It has read the first of them under a filter."""
    ns = 1_700_000_000 * 10**9
    inputs = []
    for n, (name, mark) in enumerate((("a", " 1"), ("b", ""))):
        file = Path.cwd() / name
        file.write_text("3\n")
        path = "".join(f"\\x{byte:02x}" for byte in bytes(file))
        inputs.append(f"note input {n} '{name} '{path} = = {file.stat().st_ino} 0 2 {ns} {ns} 0 1 "
                      f"{'2 3995788784 ' * 4}1 0 ' 0 {ns} 2311184285 1700000000000 1700000000000 0 0 0 2 0{mark}")
    # The last run had other options, so spool would keep both files without the word marks-partial.
    Path("job").write_text(versioned(
        "produce", 2, "source file - 0 5163510180100440064 1 -", "source file - 1 5163510180100440065 1 -", "count 2",
        "note options 00000000 11111111 marks-partial encoding= 00000000", f"note began {ns} {ns}", *inputs,
        "next-producer 5163510180100440066"))
    run("spool produce t a b --resume job --after delete --settle 0s")
    assert Path("a").exists() and not Path("b").exists() and not values("t")


main(broker_down, unreadable, named_file_never_loaded, failed_first_run, unpacked_delivery, unpacked_under_follower,
     unpacked_while_settling, saved_notes, refilled_log, unsaved_list, unpacked_without_time, saved_line_checksums,
     saved_partial_marks)
