#!/usr/bin/env python3
# ctest: slow
"""A job that stores lists the fields that no record has."""

import os
import re
import shlex
import subprocess

import search_path  # noqa: F401
from harness import SPOOL, Server, equal, eventually, main
from shell import Shell, each_backend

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


def orders(count, first=0):
    return "".join(f'{{"status":"paid","detail":{{"id":{n}}},"nil":null}}\n' for n in range(first, first + count))


def jobs(name, source="in"):
    return [f"consume {source} -g c{name} --to c{name}",
            f"replay {source} --speed max --to-topic r{name} --resume r{name}.state",
            f"produce p{name} {name}.json --resume p{name}.state"]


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


def test_typos(root):
    run = Shell(root)
    check(run, 1, TYPOS | FILTERS)
    check(Shell(root, True), 5000, FILTERS | {"--jq .detial": ".detial"})
    check(run, 3, {"--jq '. as {$detial} | $detial'": ".detial"})


def test_the_notice_comes_once_for_each_expression(root):
    for run in each_backend(root):
        for n, program in enumerate(ABSENT):
            def says(options, count, n=n, run=run):
                run(f"produce in{n}", text=orders(count))
                run.append(f"{n}.json", orders(count))
                said = []
                for job in jobs(n, f"in{n}"):
                    run(f"{job} {options}")
                    said.append(re.findall(r"^spool: --jq: no record has (\S+)$", run.said, re.M) or run.said)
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


def run_hint(run):
    command = re.search("records again, .*run: (.*)", run.said)[1]
    subprocess.run(["sh", "-ec", f'spool() {{ {shlex.quote(SPOOL)} "$@"; }}; {command}'], cwd=run.folder, check=True,
                   stdout=subprocess.DEVNULL, env=os.environ | {"SPOOL_DIR": str(run.folder / "elsewhere")})


def test_the_hints_bring_the_records_back(root):
    right, wrong = (f"""--jq 'select(.{field} == "paid").detail.id'""" for field in ("status", "stauts"))
    for run in each_backend(root):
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
        for target in "c1", "c3", "r0", "p0":
            equal(sorted(map(int, run(f"consume {target}"))), list(range(1510)))
        run("produce optional --jq .detail.rare", text=orders(1))
        run("produce optional --jq " + re.search("optional, write (.*)", run.said)[1], text=orders(1))
        equal(run.said, "")


if __name__ == "__main__":
    main(globals())
