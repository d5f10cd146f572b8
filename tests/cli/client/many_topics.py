#!/usr/bin/env python3
# ctest: slow sample
"""Commands handle many topics together, and still give each topic its own outcome."""

import json
import os
import time

import search_path  # noqa: F401
from harness import equal, main, spool
from proxied_broker import serve
from remote_commands import run
from shell import Shell


def test_requests_do_not_grow_with_the_topics(root):
    os.environ["XDG_STATE_HOME"] = root
    # An old record at the end of each partition hides the newest ones, which have another age in each topic.
    now = int(time.time() * 1000)
    spool(root, "topics", "create", *(f"t{n}" for n in range(100)), "-p", "2")
    spool(root, "produce", "-J", input="".join(
        json.dumps({"topic": f"t{n}", "partition": i % 2, "timestamp": now - 1000 * n - age,
                    "value": f"{n}.{i}"}) + "\n"
        for n in range(100) for i, age in enumerate((90, 80, 70, 60, 2, 1, 50, 40))).encode())
    proxy, _ = serve(root)
    seen = []
    proxy.fault = lambda request: seen.append(request.key) or request.forward()

    def lines(*argv):
        seen.clear()
        status, out, err = run(proxy.address, *argv)
        equal((status, err), (0, b""))
        return out.splitlines()

    for words in ("consume", "consume -g {}", "consume -n 3", "consume -n 100", "consume --last 3 --grep [0-6]$",
                  "replay --speed max"):
        one = lines(*words.format("one").split(), "--include", "t7")
        most = 2 * len(seen)
        equal(sorted(lines(*words.format("all").split(), "--include", "t.*")),
              sorted(b"%d%s" % (n, line[1:]) for n in range(100) for line in one))
        assert one and len(seen) <= most, (words, seen)
    for words in "topics list -l", "groups describe all -l":
        equal({json.loads(line)["topic"] for line in lines(*words.split(), "--format", "jsonl")},
              {f"t{n}" for n in range(100)})
        assert len(seen) < 50, (words, seen)


def test_each_topic_of_a_change_has_its_own_outcome(root):
    run = Shell(root)

    def partitions():
        return {row["topic"]: row["partitions"] for row in map(json.loads, run("topics list -l --format jsonl"))}

    run("topics create m -p 3")
    run("topics create z m a.b a_b c -p 1", 1)
    assert "'m'" in run.said and "'a_b'" in run.said, run.said
    equal(partitions(), {"a.b": 1, "c": 1, "m": 3, "z": 1})
    run("topics alter z m c -p 2", None)
    assert "'m'" in run.said, run.said
    equal(partitions(), {"a.b": 1, "c": 2, "m": 3, "z": 2})
    for topic in "c", "m", "z":
        run(f"produce {topic} --value {topic}")
    run("consume c m z -g g")
    run("topics delete c z -y")
    equal(partitions(), {"a.b": 1, "m": 3})
    equal({line.split(",")[0] for line in run("groups export g")}, {"m"})
    run("topics create c z")
    equal(run("consume c m z"), ["m"])


if __name__ == "__main__":
    main(globals())
