#!/usr/bin/env python3
# ctest: slow
"""reset-offsets --rebuild: its plan, its doubts, and the jobs that wait afterwards."""

import json
import os
from pathlib import Path
from unittest import mock

import search_path  # noqa: F401
from access_control import SECURED, add_admin, spool
from harness import Client, equal, main
from raw_requests import commit
from secure_broker import Broker
from stage_shell import StageShell, on_directory_and_cluster

FIXTURE = Path(__file__).resolve().parents[2] / "golden/commit-words-1.txt"


def clean(factor=1):
    return f"consume raw -g clean --jq '.n *= {factor}' --to clean"


def problems(run):
    rows = map(json.loads, run("groups status --format jsonl", status=None))
    return {row["name"]: row["reason"] for row in rows if row["state"] != "OK"}


def doubted(run, group, text):
    run.refused(f"reset-offsets -g {group} --rebuild --discard -y", f"warning: {text}")
    assert not any("--force" in hint for hint in run.hints()), run.said


@on_directory_and_cluster
def test_a_chain_is_computed_again(run):
    run("topics create clean -p 3 -c max.message.bytes=77777 -c retention.ms=1d")
    run.put("raw", 100)
    run("reset-offsets -g clean -t raw --to end -y")
    run.put("raw", 1, 2, 3)
    later = ["consume clean -g sum --sum .n --to sums", "consume clean -g piped --pipe cat --to piped"]
    for line in clean(), *later:
        run(line)
    layout = run("topics describe clean")[0].split()[-3:]
    run("reset-offsets -g clean --rebuild -y", status=2)
    run.refused("reset-offsets -g clean --rebuild --keep old -y", "'piped' runs a program, and is not named")
    run.paste("plan again", "-y")
    equal(run.numbers("clean"), [])
    equal(run("topics describe clean")[0].split()[-3:], layout)
    run.refused("reset-offsets -g clean --undo -y", "a rebuild has since removed")
    equal(problems(run), {})
    for line in clean(10), *later:
        run.quietly(line)
    equal((run.numbers("piped"), run("consume sums --jq .n_sum")), ([10, 20, 30], ["60"]))
    run.refused("reset-offsets -g clean -g piped --rebuild --keep old -y", "nothing was deleted")
    run.where = ["-d", "old"]
    equal(run.numbers("piped"), [1, 2, 3])


@on_directory_and_cluster
def test_a_rebuild_after_a_mistyped_target_doubles_nothing(run):
    for partition in 0, 1:  # The mistyped run reads a partition with and without earlier records.
        raw, target = f"raw{partition}", f"out{partition}"
        job = f"consume {raw} -g {target} --to "
        run(f"topics create {raw} -p 2")
        run.put(raw, 1, 2, options="-p 0")
        run(job + target)
        run.put(raw, 3, options=f"-p {partition}")
        run(job + f"typo{partition}")
        run.rebuild(target)
        run.refused(job + target, f"'{target}' still holds its results")
        run.paste("keep a copy")
        run.refused(job + target)
        run.paste(*[("compute them again", "-y"), ("go on anyway",)][partition])
        run(job + target)
        equal(run.numbers(target), [[1, 2, 3], [1, 1, 2, 2, 3]][partition])
        copy = run.folder / ["before-delete", "before-delete-2"][partition]
        equal(spool(copy, "consume", target, "--jq", ".n").split(), ["1", "2"])


@on_directory_and_cluster
def test_a_mistyped_target_is_repaired_with_its_readers(run):
    first, second = "consume raw -g first --unique .n --to ", "consume middle -g second --to last"
    run.put("raw", 1)
    run(first + "middle")
    run(second)
    run.put("raw", 2)
    run(first + "muddle")
    run.paste("plan a rebuild", "-y")
    run.refused(first + "middle", "pause the pipeline, rebuild the readers, and then delete 'middle' and 'muddle'")
    run.paste("start afresh", "-y")
    run("topics delete middle muddle -y")
    run(first + "middle")
    run.quietly(second)
    equal(run.numbers("last"), [1, 2])


@on_directory_and_cluster
def test_a_rebuild_after_the_corrected_run_empties_the_right_target(run):
    job = "consume raw -g first --unique .n --to "
    for n, target in enumerate(("out", "typo", "out")):
        run.put("raw", n)
        run(job + target)
    run.rebuild("first")
    run.quietly(job + "out")
    equal(run.numbers("out"), [0, 1, 2])


@on_directory_and_cluster
def test_the_way_on_after_an_input_is_deleted(run):
    job = "consume raw -g copy --to out"
    run.put("raw", 1)
    run(job)
    run("topics delete raw -y")
    assert "delete or empty the readers' targets" in run.said, run.said
    run("topics delete out -y")
    run.put("raw", 1, 2)
    run(job)
    equal(run.numbers("out"), [1, 2])


def test_a_rebuilt_stage_may_move_to_the_target_of_another(root):
    run = StageShell(root)
    run.put("raw", 1)
    run.put("more", 2)
    run(clean())
    run("consume more -g more --to all")
    run.rebuild("clean")
    run("consume raw -g clean --to all")
    equal(run.numbers("all"), [1, 2])


@on_directory_and_cluster
def test_produced_records_are_a_doubt(run):
    run.put("raw", 1, "true")
    job = f"{clean()} --dead-letter letters"
    table = "consume clean -g rows --jq 'error' --to-table rows --db shop.db --dead-letter refused"
    run(job)
    run(table)
    run.rebuild("clean")
    run(job)
    run.put("clean", 7)
    doubted(run, "clean", "'clean' has records that no stage wrote")
    equal(run.numbers("clean"), [1, 7])
    run.rebuild("clean", options="--force")
    equal(run.numbers("clean"), [])


@on_directory_and_cluster
def test_a_retention_is_a_doubt_only_for_older_records(run):
    run("topics create clean -c retention.ms=7d -c retention.bytes=1GB")
    run.put("raw", 1, options="--timestamp 6d")
    run(clean())
    run.rebuild("clean")
    run(clean())
    run.put("raw", 2, options="--timestamp 8d")
    doubted(run, "clean", "'clean' has retention.ms=604800000")


def test_a_compacted_input_is_a_doubt_only_for_a_history(root):
    run = StageShell(root)
    run("topics create users -c cleanup.policy=compact")
    run("produce users --key-from .id", text='{"id":1,"n":1}\n{"id":1,"n":2}\n')
    jobs = {"mirror": "", "history": "--where '$value != null'", "once": "--unique .n"}
    run.sql("create table history (id, n)")
    for name, options in jobs.items():
        run(f"consume users -g {name} --to-table {name} --db shop.db {options}")
    for name in "history", "once":
        doubted(run, name, "input 'users' is compacted")
    assert run("consume __consumer_offsets --grep 'mirror%22 spool.keyed=1' -F %o")
    run.rebuild("mirror")
    mirror = "consume users -g mirror --to-table mirror --db shop.db"
    run.refused(mirror, "still holds old results")
    run.paste("copy and empty")
    run.quietly(mirror)
    equal(run.sql("select n from mirror"), ["2"])


def test_lost_input_is_a_doubt(root):
    run = StageShell(root)
    run.put("raw", 1, 2)
    run(clean())
    run("topics trim raw -o 1 -y")
    doubted(run, "clean", "input 'raw' has lost records")


@on_directory_and_cluster
def test_a_held_reader_gets_only_new_records(run):
    mail = "consume clean -g mail --jq .n"
    run("topics create raw clean -p 2")
    for n, age in (1, "5h"), (2, "4h"), (3, "3h"):
        run.put("raw", n, options=f"--timestamp {age} -p {n % 2}")
    run(clean())
    equal(sorted(run(mail)), ["1", "2", "3"])
    run.put("raw", 4, options="--timestamp 2h")
    run(clean())
    run.rebuild("clean")
    run(clean(5))
    run.rebuild("clean")
    run.put("raw", 5)
    assert "has emptied" in problems(run)["mail"]
    run.refused(mail, "would get its records again")
    run.paste("", status=4)
    assert "'clean' has not refilled" in run.said, run.said
    run(clean(10))
    with mock.patch.dict(os.environ, TZ="Asia/Tokyo"):  # The hint's time is in UTC in any zone.
        run.refused(mail, "would get its records again")
    run.paste("")
    equal(sorted(run.quietly(mail)), ["40", "50"])
    equal(problems(run), {})


def test_a_held_reader_skips_no_older_unread_record(root):
    run = StageShell(root)
    run("topics create raw clean -p 2")
    run.put("raw", 1, options="--timestamp 5h -p 0")
    run.put("raw", 2, options="--timestamp 1h -p 1")
    run(clean())
    run("consume clean -g mail")
    run.put("raw", 3, options="--timestamp 3h -p 0")
    run(clean())
    run.rebuild("clean")
    run(clean())
    run.refused("consume clean -g mail")
    run.paste("")
    assert "3" in run("consume clean -g mail --jq .n")


@on_directory_and_cluster
def test_a_table_and_a_lookup_wait(run):
    run("topics create prices -c cleanup.policy=compact")
    run.put("raw", 1)
    run.put("sales", 2)
    prices = "consume clean -g prices --key-from '\"tea\"' --to prices"
    join = "consume sales -g join --lookup p prices --jq '.n *= ($p.tea.n // 0)' --to joined"
    rows = "consume joined -g rows --to-table rows --db shop.db"
    for line in clean(), prices, join, rows:
        run(line)
    run.rebuild("clean")
    equal(set(problems(run)), {"join", "rows"})
    run(prices)  # Its input is still empty.
    run.refused(join, "group 'clean' has not refilled")
    run(clean(10))
    run.refused(join, "group 'prices' has not refilled")
    run(prices)
    equal(set(problems(run)), {"rows"})
    run.quietly(join)
    run.refused(rows, "still holds old results")
    run.paste("copy and empty")
    run.quietly(rows)
    equal((run.sql("select n from rows"), problems(run)), (["20"], {}))


def test_the_right_to_create_is_checked_first(root):
    run = StageShell(root)
    log = str(run.folder / "log")
    run.put("raw", 1)
    run(clean())
    add_admin(log)
    spool(log, "serve", "users", "create", "alice")
    allow = "serve acls create --allow-principal alice --topic * --group * --operation"
    for operation in "read", "delete":
        run(f"{allow} {operation}")
    run("serve acls create --allow-principal alice --topic * --operation describeconfigs")
    with Broker(log, *SECURED) as broker:
        run.append("alice", f"bootstrap.servers=127.0.0.1:{broker.port}\nsecurity.protocol=SASL_PLAINTEXT\n"
                            "sasl.mechanism=SCRAM-SHA-256\nsasl.username=alice\nsasl.password=password\n")
        run.where = ["--command-config", "alice"]
        run.refused("reset-offsets -g clean --rebuild --discard -y", "'clean' could not be created again")
        run("topics create clean --if-not-exists")
        equal((run.numbers("clean"), problems(run)), ([1], {}))


def test_short_metadata_stops_it_before_a_change(root):
    run = StageShell(root, served=True, broker=["-c", "offset.metadata.max.bytes=400"])
    run.put("raw", 1)
    run(clean())
    for i in range(4):
        run(f"consume clean -g copy-{i} --to copy-{i}")
    run("reset-offsets -g clean --rebuild --discard -y", status=1)
    assert "offset.metadata.max.bytes" in run.said, run.said
    equal((run.numbers("copy-3"), problems(run)), ([1], {}))
    run.refused("reset-offsets -g clean -t raw --to start -y", "stored twice")


def test_saved_words_keep_their_meaning(root):
    run = StageShell(root, served=True)
    run.put("raw", 1, 2, 3)
    for line in FIXTURE.read_text().splitlines():
        group, topic, offset, metadata = line.split(" ", 3)
        commit(Client(run.server), group, topic, metadata, offset=int(offset))
    assert 'table "rows" to be empty' in problems(run)["rows"]
    run.refused(clean(), "is unfinished", "--keep 'old results'")
    run.paste("plan the rest", "-y")
    described = " ".join(run("topics describe clean"))
    assert "PARTITIONS: 2" in described and "max.message.bytes=77777" in described, described
    run.refused("consume clean -g mail", "--to 2026-01-01T00:00:00.123Z")
    run.quietly(clean(10))
    run.quietly("consume clean -g next --reset latest --to next")
    equal(run.numbers("next"), [20, 30])


if __name__ == "__main__":
    main(globals())
