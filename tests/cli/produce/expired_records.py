#!/usr/bin/env python3
# ctest: slow
"""A record that the target's retention would delete on arrival is bad, in produce, stages and replay."""

import json
import shlex
import time

import search_path  # noqa: F401
from harness import Server, equal, main
from shell import Shell, each_backend

WEEK = "-c retention.ms=7d"
BROKER_WEEK = ("-c", "log.retention.hours=168")


def aged(*days, **fields):
    return "".join(json.dumps({"timestamp": int(time.time() - n * 86400) * 1000, "value": str(n), **fields}) + "\n"
                   for n in days)


def count(run, topic):
    return len(run(f"consume {topic} -F '%o\\n'"))


def configs(run, topic):
    return json.loads("".join(run(f"topics describe {topic} -J")))[0]["configs"] or ""


def refused(run, line, text=""):
    run(line, None, text)
    assert "retention.ms" in run.said and "--timestamp-from now" in run.said, (line, run.said)


def test_produce(root):
    for run in each_backend(root):
        run(f"topics create t {WEEK}")
        run.append("in", aged(30))
        for way in ("-J", "-J --resume s1", "-J --transaction", "-J --exec cat", "--timestamp-from .timestamp",
                    "--timestamp 30d", "--timestamp 30d --resume s2", "--timestamp 30d --jq .",
                    "--timestamp 30d --stream --exec cat", "-J --dry-run"):
            refused(run, f"produce t in {way}")
            equal((way, count(run, "t")), (way, 0))
        run("produce t in -J --on-bad skip")
        run("produce t in -J --dead-letter dead")
        equal((count(run, "t"), count(run, "dead")), (0, 1))
        refused(run, "produce t in -J --resume s1")
        run(shlex.join(shlex.split(run.said.split("run: spool ")[1].splitlines()[0])[:5]))
        run("produce t in -J --resume s1")
        equal(count(run, "t"), 1)


def test_a_young_record_protects_its_partition(root):
    for run in each_backend(root):
        run(f"topics create t -p 3 {WEEK}")
        run("produce t -J", text=aged(1, 30, partition=0) + aged(6, 30, partition=1))
        run("produce t -J", text=aged(40, partition=0) + aged(40, partition=1))
        equal((run.said, count(run, "t")), ("", 6))
        refused(run, "produce t -J", aged(40, partition=2))


def test_topics_that_ignore_the_age_of_a_record(root):
    run = Shell(root)
    for n, config in enumerate(("cleanup.policy=compact", "message.timestamp.type=LogAppendTime")):
        run(f"topics create t{n} {WEEK} -c {config}")
        run(f"produce t{n} -J", text=aged(30, key="k"))
        equal((config, run.said, count(run, f"t{n}")), (config, "", 1))


def test_the_current_time_suits_any_value(root):
    run = Shell(root)
    run(f"topics create t {WEEK}")
    run.append("in", "text\n\n")
    refused(run, "produce t in --timestamp 30d")
    run("produce t in --timestamp-from now --resume state")
    equal(run("consume t --during 1m.."), ["text", ""])
    run(f"topics create dump stage copy {WEEK}")
    run.append("old", aged(30, key="k") + aged(30, key="k", value=None))
    run("produce source old -J")
    for target, job in (("dump", "produce dump old -J --resume dump"), ("stage", "consume source -g g --to stage"),
                        ("copy", "replay source --to-topic copy --speed max --resume copy")):
        refused(run, job)
        run(f"{job} --timestamp-from now")
        equal((job, count(run, f"{target} --during 1m..")), (job, 2))


def test_stages_and_copies(root):
    for run in each_backend(root):
        run("topics create forever -c retention.ms=-1")
        run(f"topics create short {WEEK}")
        for source in "forever", "short":
            run(f"produce {source} -J", text=aged(1, 30, 30))
        for n, job in enumerate(("consume S -g T --to T", "consume S -g T --jq . --to T",
                                 "consume S -g T -J --pipe cat --to T",
                                 "replay S --speed max --to-topic T", "replay S --speed max --jq . --to-topic T")):
            run(f"topics create t{n} {WEEK}")
            job_of = job.replace(" T", f" t{n}") + " -o 1"
            refused(run, job_of.replace(" S", " forever"))
            equal((job, count(run, f"t{n}")), (job, 0))
            run(job_of.replace(" S", " short").replace("-g t", "-g u"))
            equal((job, run.said), (job, ""))
        run(f"topics create restamped {WEEK}")
        run("consume forever -g restamped --stream --exec cat --to restamped -o 1")
        equal((run.said, count(run, "restamped --during 1m..")), ("", 2))


def test_the_default_of_a_broker(root):
    run = Shell(root)
    broker = ["-b", Server(run.folder / "log", *BROKER_WEEK).address]
    run.where = broker
    run("topics create source target")
    run("produce source -J", text=aged(1, 30))
    run("produce fresh -J", text=aged(1))
    run("produce history -J", text=aged(30, 20))
    refused(run, "produce limited -J --config-topic retention.ms=7d", aged(30))
    equal([configs(run, topic) for topic in ("fresh", "history")], ["", "retention.ms=-1"])
    for run.where in broker, ["-d", "log"]:
        refused(run, "produce target -J", aged(30))
        run("replay source -o 1 --speed max --to-topic target")
        equal(run.said, "")


def test_without_rights(root):
    run = Shell(root)
    run(f"topics create t {WEEK}")
    for operation in "write", "create":
        run(f"serve acls create --allow-principal ANONYMOUS --operation {operation} --topic * -q")
    run.where = ["-b", Server(run.folder / "log", *BROKER_WEEK, "-c",
                              "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer").address]
    for topic in "t", "new":
        run(f"produce {topic} -J", text=aged(30))
        equal(run.said, "")
    run.where = ["-d", "log"]
    equal(configs(run, "new"), "retention.ms=-1")


if __name__ == "__main__":
    main(globals())
