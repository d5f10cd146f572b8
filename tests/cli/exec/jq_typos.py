#!/usr/bin/env python3
# ctest: slow
"""A job that stores lists the fields that no record has, and --after keeps the files that gave no data."""

import os
import re
import shlex
import subprocess
import tempfile

import search_path  # noqa: F401
import shell
from harness import SPOOL, Server, equal, eventually, main

AFTER = "--settle 0 --after delete"
FILTERS = {"""--jq 'select(.stauts == "paid")'""": ".stauts (did you mean .status?)",
           "--where '.detail.di > 0'": ".detail.di"}
TYPOS = {"--jq .detial": ".detial (did you mean .detail?)", "--jq '{a: .detial.id, b: .nil}'": ".detial.id",
         "--jq '{stauts}'": ".stauts", "--jq '.detail | .di'": ".di", "--where .rare": ".rare",
         "--jq 'select(.rare != null)'": ".rare",
         """--jq '.status | capture("(?<n>[0-9])")'""": "no text matches capture(",
         "--jq 'select(.status == env.NOT_SET)'": "NOT_SET", "--jq '.tenant = $ENV.NOT_SET'": "NOT_SET"}
# These give data, or say that the field is optional.
ABSENT = ["{status, rare}", "del(.rare)", ".rare?", ".rare // null", ".rare // empty", ".rare[]?", "select(.rare?)",
          'select(.rare != "debug")', ". as {$rare} | $rare // null", "select((.rare // 0) > 1)"]
HEALTHY = [".nil", "{nil}", ".nil.id", 'select(.status == "open")', 'select(.status | test("x"))', "empty",
           'select(.status == "open") | .rare', ".rare = 1", ".a.b = .status", 'env.NOT_SET // "x"', "env.NOT_SET?",
           "select(env.NOT_SET)", "select(env.NOT_SET == null)", "select(.status == env.PATH)"]


class Shell(shell.Shell):
    """Leaves out the warning that --after delete gives for any expression."""

    def __call__(self, *args, **options):
        lines = super().__call__(*args, **options)
        self.said = re.sub(".*warning: with --after delete.*\n.*\n", "", self.said)
        return lines


def orders(count, first=0):
    return "".join(f'{{"status":"paid","detail":{{"id":{n}}},"nil":null}}\n' for n in range(first, first + count))


def jobs(name, source="in"):
    return [f"consume {source} -g c{name} --to c{name}",
            f"replay {source} --speed max --to-topic r{name} --resume r{name}.state",
            f"produce p{name} {name}.json --resume p{name}.state {AFTER}"]


def check(run, count, cases):
    """`cases` maps options to the text of their warning, or to None."""
    run(f"produce in{count}", text=orders(count))
    for n, (options, warning) in enumerate(cases.items()):
        name = f"{count}-{n}"
        run.append(f"{name}.json", orders(count))
        for job in jobs(name, f"in{count}"):
            run(f"{job} {options}")
            said = (job, options, run.said)
            if warning:
                assert len(re.findall(f"warning: .*{re.escape(warning)}", run.said)) == 1, said
                assert "records again" in run.said, said
            else:
                assert not run.said, said
        equal((options, (run.folder / f"{name}.json").exists()), (options, bool(warning)))


def test_typos(root):
    run = Shell(root)
    check(run, 1, TYPOS | FILTERS)
    check(Shell(root, True), 5000, FILTERS | {"--jq .detial": ".detial"})
    check(run, 3, {"--jq '. as {$detial} | $detial'": ".detial"})


def test_the_notice_comes_once_for_each_expression(root):
    for run in Shell(root), Shell(root, True):
        for n, program in enumerate(ABSENT):
            def says(options, count, n=n, run=run):
                run(f"produce in{n}", text=orders(count))
                run.append(f"{n}.json", orders(count))
                said = []
                for job in jobs(n, f"in{n}"):
                    run(f"{job} {options}")
                    said.append(re.findall(r"^spool: --jq: no record has (\S+)$", run.said, re.M) or run.said)
                assert not (run.folder / f"{n}.json").exists(), options
                return said

            equal(says(f"--jq '{program}'", 0), [""] * 3)
            equal(says(f"--jq '{program}'", 2), [[".rare"]] * 3)
            equal(says(f"--jq '{program}'", 3), [""] * 3)
            if n == 0:
                equal(says("--jq '{status, rarer}'", 0), [""] * 3)
                equal(says("--jq '{status, rarer}'", 4), [[".rarer"]] * 3)
                run("consume in0 -g new --to c0 --jq '{status, rarer}' --dry-run")
                assert ".rarer" in run.said


def test_a_script_is_told_only_if_no_result_has_data(root):
    run = Shell(root)
    for program, told in ("{status, rare}", False), (".rare?", False), (".rare", True):
        run(f"produce t --jq '{program}'", text=orders(1))
        equal((program, ".rare" in run.said), (program, told))


def test_each_file_is_judged_alone(root):
    for n, mode in enumerate(["--jq .detail", "--jq .detail --transaction", "--where .detail",
                              "--where .detail --pipe cat"]):
        run = Shell(tempfile.mkdtemp(dir=root))
        run.append("a.json", orders(1))
        run.append("b.json", '{"Detail":1}\n' * 3000)
        run.append("c.json", '{"Detail":1}\n' * 3000 + orders(1))
        job = f"produce t{n} *.json --resume state {mode} {AFTER}"
        for _ in range(2):
            run(job)
            equal((mode, [file.name for file in run.folder.glob("*.json")]), (mode, ["b.json"]))
        run(re.search("to release it.*run: spool (.*)", run.said)[1])
        equal((run.said.count("warning: --after: moved"), (run.folder / "kept/b.json").exists()), (1, True))
        run(job)
        equal(run.said, "")


def test_a_file_is_judged_over_all_its_runs(root):
    run = Shell(root)
    other = '{"level":"info"}\n'
    for n, (first, second, edit, stays) in enumerate([(other, orders(1), "", False), (orders(1), other, "", False),
                                                      (other, other, "", True), (other, orders(1), ".id", True)]):
        job = f"{jobs(n)[2]} --where .detail"
        run.append(f"{n}.json", first)
        run(job.replace("--settle 0", "--settle 1h"))
        assert "stays" not in run.said
        run.append(f"{n}.json", second)
        run(job + (edit and f"{edit}\\>=0"))
        equal((n, (run.folder / f"{n}.json").exists()), (n, stays))


def test_healthy_jobs_are_silent(root):
    run = Shell(root)
    filters = ["--where '.detail.id < 0'"]
    check(run, 1100, dict.fromkeys([f"--jq '{program}'" for program in HEALTHY] + filters))
    for n, options in enumerate(["--jq .rare", "--where '.rare == 2'", "--jq 'select(.rare == 2)'"]):
        run.append(f"{n}.json", orders(3000) + '{"rare":1}\n')
        run(f"produce late{n} {n}.json")
        for job in jobs(n, f"late{n}"):
            run(f"{job} {options}")
            equal((job, run.said), (job, ""))


def test_a_service_warns_while_it_runs(root):
    run = Shell(root)
    run("produce in", text=orders(3))
    for n, (options, warning) in enumerate((FILTERS | TYPOS).items()):
        run.append(f"{n}.json", orders(3))
        for job in jobs(n):
            log = run.start(f"{job} {options} -f", "said")
            eventually((job, options), lambda log=log, warning=warning: warning in log.read_text())
            Server.running[-1].terminate()
            Server.running[-1].wait()
            equal(len(re.findall(f"warning: --[jw].*{re.escape(warning)}", log.read_text())), 1)
        assert (run.folder / f"{n}.json").exists(), options


def test_a_later_run_keeps_the_file_too(root):
    for run in Shell(root), Shell(root, True):
        for n, options in enumerate([*FILTERS, "--jq .detial", "--jq env.NOT_SET", "--jq .detial --transaction"]):
            run.append(f"{n}.json", orders(1500))
            job = f"{jobs(n)[2]} {options}"
            run(job.replace("--settle 0", "--settle 1h"))
            run(job)
            run(job.replace(".detial", ".detail"))
            assert (run.folder / f"{n}.json").exists(), options
        run("topics create pkilled")
        run.append("killed.json", orders(50))
        job = f"{jobs('killed')[2]} --jq .detial"
        run.start(job.replace("--settle 0", "--settle 1h -f"), "said")
        eventually("the nulls", lambda run=run: len(run("consume pkilled")) == 50)
        Server.running[-1].kill()
        Server.running[-1].wait()
        run(job)
        assert (run.folder / "killed.json").exists()


def run_hint(run):
    command = re.search("records again, .*run: (.*)", run.said)[1]
    subprocess.run(["sh", "-ec", f'spool() {{ {shlex.quote(SPOOL)} "$@"; }}; {command}'], cwd=run.folder, check=True,
                   stdout=subprocess.DEVNULL, env=os.environ | {"SPOOL_DIR": str(run.folder / "elsewhere")})


def test_the_hints_bring_the_records_back(root):
    right, wrong = (f"""--jq 'select(.{field} == "paid").detail.id'""" for field in ("status", "stauts"))
    for run in Shell(root), Shell(root, True):
        def mistype(job, source, run=run):
            for count, first, program in (10, 0, right), (1500, 10, wrong):
                run(f"produce {source} --key-from .detail.id", text=orders(count, first))
                run(f"{job} {program}")

        for partitions in 1, 3:
            job = jobs(partitions, f"in{partitions}")[0]
            mistype(job, f"in{partitions} --partitions {partitions}")
            run_hint(run)
            run(f"{job} {right}")
        _, replay, produce = jobs(0)
        mistype(replay, "in")
        start = re.search(r"new --resume file, .* -o: in-0 offset (\d+)", run.said)[1]
        run(f"{replay.replace('.state', '.new')} {right} -o {start}")
        run.append("0.json", orders(1510))
        run(f"{produce} {wrong}")
        assert "with a new --resume file" in run.said, run.said
        run(f"{produce.replace('.state', '.new')} {right}")
        assert not (run.folder / "0.json").exists()
        for target in "c1", "c3", "r0", "p0":
            equal(sorted(map(int, run(f"consume {target}"))), list(range(1510)))
        run("produce optional --jq .detail.rare", text=orders(1))
        run("produce optional --jq " + re.search("optional, write (.*)", run.said)[1], text=orders(1))
        equal(run.said, "")


if __name__ == "__main__":
    main(globals())
