#!/usr/bin/env python3
# ctest: slow
"""groups list -l shows a pipeline, and resets, deletions, trims and restores name its stages."""

import json
import os
import re
import struct
import subprocess
import time

import search_path  # noqa: F401
from fault_proxy import FaultProxy
from harness import SPOOL, Client, Server, equal, eventually, main, on_terminal, spool, string
from protocol_numbers import OFFSET_FETCH
from raw_requests import commit
from text_commands import caller, run

RECORDS = b"1\n2\n3\n4\n"


def every_way(root):
    yield caller("-d", root)
    address = Server(root).address
    yield caller("-b", address)
    yield caller("-b", address, native="off")


def rows(call, *more):
    return {row["group"]: row for row in json.loads(call("groups list -l --format json", *more).stdout)}


def affected(done):
    return sorted(re.findall(r"affects group '(\w+)'", done.stderr))


def shop(root):
    call = caller("-d", root)
    spool(root, "produce", "orders", input=RECORDS)
    call("consume orders -g price --to priced --dead-letter price.dlq --exec", "grep -v 2")
    call("consume priced -g total --to totals --pipe cat")
    call("consume totals -g load --exec true")
    call("reset-offsets -g billing -t orders --to-offset 1 -y")
    return call


def test_tree_and_rows(root):
    began = int(time.time() * 1000)
    local = shop(root)
    equal(re.sub(r"\w+ ago *", "AGE ", on_terminal(root, "groups", "list", "-l")[1]).splitlines(), [
        "TOPIC / GROUP          MEMBERS  LAG  LAST-COMMIT  DEAD-LETTERS",
        "orders",
        "├─ billing                   0    3  unknown",
        "└─ price -> priced           0    0  AGE 1 in price.dlq",
        "   └─ total -> totals        0    0  AGE ",
        "      └─ load                0    0  AGE "])
    for call in every_way(root):
        found = rows(call)
        assert began <= found["price"].pop("last_commit") <= time.time() * 1000
        assert found["price"].pop("dead_letters") == 1
        equal(found["price"], {"group": "price", "topic": "orders", "targets": ["priced"], "members": 0, "lag": 0,
                               "dead_letter_topic": "price.dlq"})
        equal(list(rows(call, "-t", "priced")), ["total"])
        equal(call("groups list -l --format csv --regex b.*").stdout.splitlines()[1:], ["billing,orders,,0,3,,,"])
    local("reset-offsets -g load -t totals --to-offset 3 -y")  # only a marker remains
    equal(rows(local)["load"]["lag"], 0)
    equal(affected(local("topics trim totals -o end --dry-run")), [])


def test_watch(root):
    call = shop(root)
    spool(root, "groups", "list", "--watch", status=2)
    watcher = subprocess.Popen([SPOOL, "-d", root, "groups", "list", "-l", "--watch=1"], stdout=subprocess.PIPE)
    Server.running.append(watcher)
    assert watcher.stdout.readline().startswith(b"TOPIC")
    call("consume orders -g late --to copy")
    eventually("the new stage", lambda: b"late -> copy" in watcher.stdout.readline())


def test_a_long_cycle_fits_the_terminal(root):
    topics = [f"a-topic-with-a-rather-long-name-{n:02}" for n in range(12)]
    spool(root, "topics", "create", *topics)
    client = Client(Server(root))
    for n, topic in enumerate(topics):
        commit(client, f"the-stage-number-{n:02}", topics[n - 1], f"spool.to={topic} spool.dlq={topic}.dlq spool.at=1")
    status, shown = on_terminal(root, "groups", "list", "-l")
    equal((status, sorted(map(int, re.findall(r"number-(\d+)", shown)))), (0, list(range(12))))
    assert max(map(len, shown.splitlines())) <= 80, shown
    equal(caller("-d", root)("topics delete --dry-run", topics[0]).stderr.count("affects group"), 12)


def test_metadata_is_parsed_by_word(root):
    spool(root, "topics", "create", "t", "-p", "3")
    client, call = Client(Server(root)), caller("-d", root)
    commit(client, "odd\x1b", "t", 'spool.to=\x1b[2J,",,ok spool.dlq=../x spool.at=-9223372036854775808')
    for partition, text in enumerate(["spool.to=old spool.at=1", "x spool.at=2 spool.crashes=3 spool.to=a,b", ""]):
        commit(client, "g", "t", text, partition)
    equal([(r["targets"], r["dead_letter_topic"], r["last_commit"]) for r in rows(call).values()],
          [(["a", "b"], None, 2), (["ok"], None, None)])
    assert "\x1b" not in call("groups list -l").stdout + call("topics delete t --dry-run").stderr
    call("reset-offsets -g g -t t --to-latest -y")
    reply = client.ask(OFFSET_FETCH, 5, string("g") + struct.pack(">i", -1))
    assert string("spool.to=a,b spool.at=2 spool.reset=0") in reply, reply


def test_the_saved_forms_of_tables_patterns_and_programs(root):
    spool(root, "topics", "create", "t")
    client, call = Client(Server(root)), caller("-d", root)
    commit(client, "join", "t", "spool.to=out-* spool.lookup=rows spool.at=1")
    equal(rows(call)["join"]["targets"], ["out-*"])
    assert "join (+rows)" in on_terminal(root, "groups", "list", "-l")[1]
    for group, metadata in ("note", "spool.runs=program spool.at=1"), ("mark", "c3Bvb2wgam9i"):
        commit(client, group, "t", metadata)
        assert "--peek" in run("consume", "t", "-g", group, "-d", root, status=4).stderr


def test_replay_copies_the_note_of_a_stage_but_not_of_a_plain_consumer(root):
    call = shop(root + "/from")
    call("consume orders -g plain -c 1")
    call("replay orders --speed max --groups price --groups plain --to-dir", root + "/to")
    client = Client(Server(root + "/to"))
    stage, plain = (client.ask(OFFSET_FETCH, 5, string(g) + struct.pack(">i", -1)) for g in ("price", "plain"))
    assert b"spool.to=priced" in stage and b"orders" in plain and b"spool." not in plain, (stage, plain)


def test_resets_keep_the_note(root):
    os.environ["XDG_STATE_HOME"] = f"{root}/home"
    log = f"{root}/log"
    shop(log)("consume orders -g count -J --stream --to a --to b --state kept --exec", "sed -u 's/.*/[]/'")
    for call in every_way(log):
        before = rows(call)["count"]
        equal(before["targets"], ["a", "b"])
        call("reset-offsets -g count --all-topics --to-earliest -y")
        equal(rows(call)["count"]["targets"], ["a", "b"])
        call("reset-offsets -g count --undo -y")
        equal(rows(call)["count"], before)


def test_a_broker_refuses_the_note(root):
    shop(root)
    call = caller("-b", Server(root, "-c", "offset.metadata.max.bytes=16").address)
    call("consume orders -g plain")
    call("consume orders -g stage --to out --pipe cat")
    call("consume orders -g careful --dead-letter dlq --exec true")
    call("groups copy price copied")
    equal(spool(root, "consume", "out"), RECORDS)
    found = rows(call)
    for group in "plain", "stage", "careful", "copied":
        equal((found[group]["lag"], found[group]["last_commit"]), (0, None))


def test_a_stage_merges_partitions_in_silence(root):
    call = caller("-d", root)
    spool(root, "produce", "wide", "--partitions", "3", "--partitioner", "rr", input=RECORDS)
    call("topics create narrow")
    equal(call("consume wide -g merge --to narrow").stderr, "")


def test_an_undo_warns_only_of_records_that_were_read(root):
    call = shop(root)

    def undo_repeats(move=""):
        return "twice" in call(f"reset-offsets -g total --undo{move}").stderr

    spool(root, "produce", "priced", input=RECORDS)
    call("reset-offsets -g total -t priced --shift-by 2 -y")
    equal(undo_repeats(), False)
    call("consume priced -g total --to totals --pipe cat")
    equal(undo_repeats("=1"), True)
    call("reset-offsets -g total -t priced --to-earliest -y --force")
    call("reset-offsets -g total -t priced --to-latest -y")
    equal(undo_repeats(), False)  # --force has accepted that position.


def test_affected_stages(root):
    local = shop(root)
    rewind = "reset-offsets -g price --all-topics --to-earliest"
    for call in every_way(root):
        plan = call(rewind)
        equal(affected(plan), ["load", "total"])
        assert "'priced' still holds its results" in plan.stderr and "--rebuild" in plan.stderr, plan
        equal(call("reset-offsets -g price --all-topics --to-latest --dry-run").stderr, "")
        equal(affected(call("topics delete totals --dry-run")), ["load", "total"])
        equal(affected(call("topics delete price.dlq --dry-run")), ["price"])
        equal(affected(call("topics trim orders -o 1 --dry-run")), [])
        equal(affected(call("topics trim orders -o 2 --dry-run")), ["billing"])
    spool(root, "produce", "priced", input=RECORDS)
    skip = local("reset-offsets -g total --all-topics --to-latest")
    equal((affected(skip), "twice" in skip.stderr), (["load"], False))
    equal(affected(local("topics trim priced -o end -y")), ["load", "total"])
    equal(affected(local("topics delete priced price.dlq -y")), ["load", "price", "total"])
    equal(local(rewind, "-y").stderr, "")


def test_restore_names_only_the_writer(root):
    log = f"{root}/log"
    shop(log)("topics backup", f"{root}/backup")
    call = shop(log)
    call("topics delete totals -y")
    equal(re.findall(r"group '(\w+)' writes to", call("topics restore", f"{root}/backup").stderr), ["total"])


def test_many_groups_share_requests(root):
    local = shop(root)
    proxy = FaultProxy()
    server = Server(root, "--advertise", proxy.address)
    proxy.broker_port = server.port
    client = Client(server)
    for n in range(300):
        commit(client, f"g{n}", "orders", f"spool.to=out{n} spool.at={n}")
    Server.running.append(subprocess.Popen([SPOOL, "-d", root, "consume", "totals", "-g", "load", "-f",
                                            "--exec", "true"]))
    native, librdkafka = caller("-b", proxy.address), caller("-b", proxy.address, native="off")
    eventually("a member", lambda: rows(native)["load"]["members"] == 1)
    equal(rows(native, "--regex", "g.*"), rows(local, "--regex", "g.*"))
    requests = []
    proxy.fault = lambda request: requests.append(request.key) or request.forward()
    for line in "groups list -l", "topics delete orders --dry-run", "topics trim orders -o end --dry-run":
        requests.clear()
        done = native(line)
        assert "billing" in done.stdout + done.stderr and len(requests) < 100, (done, requests)
    assert "not listed: searching 304 groups" in librdkafka("topics delete totals --dry-run").stderr


if __name__ == "__main__":
    main(globals())
