#!/usr/bin/env python3
# ctest: slow
"""Each hint with which consume stops on its input, its offsets or its --state leads to the right topic."""

from pathlib import Path

import search_path  # noqa: F401
from hints import main, run, stops, values

COPY = "spool consume in -g g --to out"
COUNT = f"{COPY} -J --stream --state state --exec 'python3 count.py'"


def undecodable():
    Path("s.avsc").write_text('"long"')
    run("spool produce in --value-schema s.avsc", "1\n").rerun("<<<2")
    run("echo text | spool produce in; echo 3 | spool produce in --value-schema s.avsc")
    stopped = stops(f"{COPY} --value-schema s.avsc --pipe cat")
    stopped.rerun(stopped.option(r"--skip-\w+"))
    assert values("out") == ["1", "2", "3"]


def damaged():
    run("for word in first second third; do echo $word | spool produce in; done")
    segment = next(Path("log/in-0").glob("*.log"))
    segment.write_bytes(segment.read_bytes().replace(b"second", b"SECOND"))
    stopped = stops(COPY)
    stopped.rerun(stopped.option(r"--skip-\w+"), status=stopped.status)
    stopped.rerun()
    assert values("out") == ["first", "third"]


def strict():
    run("spool produce in", "1\ntext\n2\n")
    option = stops(f"{COPY} --where '. > 0' --strict", status=5).option("(.*) in place of --strict")
    run(f"{COPY} --where '. > 0' {option}")
    run("seq 3 5 | spool produce in; spool topics trim in -o 4 --yes")
    stops(f"{COPY} --strict").hint("without --strict")
    run(COPY, status=1).rerun("--strict")
    assert values("out") == ["1", "2", "4", "5"]


def refused_copy():
    run("spool produce in", f"1\n{'x' * 999}\n2\n")
    run("spool topics create out -c max.message.bytes=200")
    stopped = stops(COPY)
    stopped.follow("skip only")
    stopped.rerun()
    assert values("out") == ["1", "2"]


def no_offset():
    run("seq 2 | spool produce in")
    for holder in ("-g g", "--offsets-file at"):
        stopped = stops(f"spool consume in {holder} --reset error")
        assert stopped.rerun(stopped.option(r"--reset \w+")).out + stopped.rerun().out == "1\n2\n"


def stored_offsets():
    run("seq 3 | spool produce in")
    run("spool consume in -g g -c 1")
    for options, text, hint in (("--offsets-file at", "in 0 1\nin 0 2\n", "keep one line"),
                                ("-g g --exec cat --offsets-from 'cat at'", "in 0 9\n", "correct the stored")):
        Path("at").write_text(text)
        stopped = stops(f"spool consume in {options}")
        stopped.hint(hint)
        Path("at").write_text("in 0 1\n")
        assert stopped.rerun().out == "2\n3\n"


def idle_reader():
    run("seq 3 | spool produce in; mkfifo pipe")
    stopped = stops("exec 3<>pipe; spool consume in -g g >pipe")
    assert stopped.rerun(f"{stopped.option('--commit end')} && head -n 3 <&3").out == "1\n2\n3\n"
    assert values("in", "-g g") == []


def clicks():
    """Adds five records to each of two partitions, for a program that counts them."""
    Path("count.py").write_text("""import json, os, sys
counts = {s["key"]: int(s["value"]) for s in map(json.loads, open(os.environ["SPOOL_STATE"]))}
for click in map(json.loads, sys.stdin):
    n = counts[click["key"]] = counts.get(click["key"], 0) + len(str(int(click["value"])))
    print(json.dumps([{"topic": os.environ.get("STATE", "state"), "value": n}, {"value": n}]), flush=True)
""")
    run("for p in 0 1; do seq 5 | spool produce in --partitions 2 -p $p -k k$p; done")


def counts():
    return values("out", "--last-per-key")


def state_after_rewind():
    clicks()
    run(COUNT)
    stops("spool reset-offsets -g g -t in:0 --shift-by -3 --execute").hint("--rebuild")
    run("spool reset-offsets -g g --rebuild --discard --execute")
    run(COUNT)
    assert counts() == ["5", "5"]
    stops("echo in,0,2 | spool reset-offsets -g g --from-file - --execute", status=4).rerun("--force")
    run(f"spool reset-offsets -g g --undo --execute && {COUNT}")
    assert counts() == ["5", "5"]


def state_after_a_given_start():
    clicks()
    run(COUNT)
    run(f"{COUNT} -o 2")
    assert counts() == ["5", "5"]


def rewind_without_state():
    clicks()
    run(f"{COUNT} && spool topics delete state --yes")
    assert "count twice" not in run("spool reset-offsets -g g -t in --to-earliest --execute --force").err
    run(COUNT)
    assert counts() == ["5", "5"]


def state_without_offsets():
    clicks()
    run(f"{COUNT} && spool groups delete g --yes")
    stopped = stops(COUNT)
    stopped.lacks("--to-earliest")
    stopped.follow("where it was")
    run(stopped.command("--rebuild") + " --execute")
    run(COUNT)
    assert counts() == ["5", "5"]
    # Kafka's own tools leave no history of a deletion.
    run("spool groups delete g --yes && find log -name 'spool.history.*' -delete")
    clicks()
    for _ in range(2):
        run(stops(COUNT).command("to continue").replace(" N ", " 5 "))
    run(COUNT)
    assert counts() == ["10", "10"]


def state_and_a_bad_record():
    clicks()
    run("echo x | spool produce in -p 0 -k k0")
    clicks()
    assert "twice" not in stops(COUNT).follow("skip only").err
    run(COUNT)
    assert counts() == ["10", "10"]


def unfit_state_topic():
    clicks()
    run("spool topics create state -c retention.ms=1d")
    stops(COUNT).follow("cleanup.policy")
    stops(COUNT).follow("-p 2")
    run(COUNT)
    assert counts() == ["5", "5"]
    other = COUNT.replace("-g g", "-g h").replace("--to out", "--to other")
    stops(other).hint("another topic")
    run("STATE=own " + other.replace("--state state", "--state own"))
    assert values("other", "--last-per-key") == ["5", "5"]


main(undecodable, damaged, strict, refused_copy, no_offset, stored_offsets, idle_reader, state_after_rewind,
     state_after_a_given_start, rewind_without_state, state_without_offsets, state_and_a_bad_record, unfit_state_topic)
