#!/usr/bin/env python3
# ctest: slow
"""What a result inherits from its record, and what a job does with a record that it cannot test."""

import time

import search_path  # noqa: F401
from harness import Server, equal, main
from shell import Shell, each_backend

DAY_MS = 86_400_000


def test_a_result_keeps_its_time_unless_the_target_would_delete_it(root):
    old = int(time.time() * 1000) - 3 * DAY_MS
    for run in each_backend(root):
        run(f"produce in -k k -H h=v --timestamp @{old}", text="one\n")
        run(f"produce in --timestamp @{old}", text="two\nthree\n")
        for n, (job, config, keeps) in enumerate([
                ("consume in -g OUT --to OUT --exec cat", "retention.ms=7d", True),
                ("consume in -g OUT --to OUT --exec cat", "retention.ms=1d", False),
                ("consume in -g OUT --to OUT -J --exec cat", "retention.ms=1d", False),
                ("consume in -g OUT --to OUT --stream --exec cat", "retention.ms=1d", False),
                ("replay in --speed max --to-topic OUT --exec cat", "retention.ms=-1", True),
                ("replay in --speed max --to-topic OUT --exec cat", "retention.ms=1d", False)]):
            run(f"topics create out{n} -c {config}")
            run(job.replace("OUT", f"out{n}"))
            equal((job, run.said, run(f"consume out{n} -F '%k %h %v\\n'")),
                  (job, "", ["k h=v one", "  two", "  three"]))
            equal((job, config, [int(t) == old for t in run(f"consume out{n} -F '%T\\n'")]), (job, config, [keeps] * 3))


def test_an_unreadable_retention_counts_as_seven_days(root):
    run, now = Shell(root), int(time.time() * 1000)
    run("topics create in out -c retention.ms=-1")
    for days in 8, 6:
        run(f"produce in --timestamp @{now - days * DAY_MS}", text="old\n")
    run("serve acls create --topic out --allow-principal 'User:*' --operation All")
    run("serve acls create --topic out --deny-principal 'User:*' --operation DescribeConfigs")
    run.where = ["-b", Server(run.folder / "log", "-c", "allow.everyone.if.no.acl.found=true", "-c",
                              "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer").address]
    run("consume in -g g --to out --exec cat")
    renewed, kept = map(int, run("consume out -F '%T\\n'"))
    equal((renewed >= now, kept), (True, now - 6 * DAY_MS))


def test_results_of_a_batch_inherit_nothing(root):
    run, now = Shell(root), int(time.time() * 1000)
    run(f"produce in -k k -H h=v --timestamp @{now - DAY_MS}", text="one\n")
    for n, program in enumerate(["--batch 1 --exec cat", "--batch 2 --exec cat", "--pipe cat"]):
        run(f"consume in -g g{n} --to out{n} {program}")
        equal(run(f"consume out{n} -F '%K %H %v' --where '$timestamp >= {now}'"), ["-1 0 one"])


def test_no_result_keeps_the_headers_of_a_dead_letter(root):
    run = Shell(root)
    run("produce in -H h=v", text='{"card":4111}\n')
    run("consume in -g g --dead-letter dead --exec 'cat >&2; false'")
    for n, program in enumerate(["--jq '{}'", "-J --jq '{value: {}, headers: $headers}'", "--exec cat", "-J --exec cat",
                                 "--stream --exec cat", "-J --pipe cat", "-J --batch 2 --exec cat"]):
        run(f"consume dead -g g{n} --to a{n} {program}")
        run(f"replay dead --to-topic b{n} {program}")
        equal((program, run(f"consume a{n} b{n} -F '%h\\n'")), (program, ["h=v"] * 2))
    run("consume dead -g copy --to copy")
    equal(run("consume copy -F %h"), run("consume dead -F %h"))


def test_replay_keeps_all_results_of_a_compacted_topic(root):
    run = Shell(root)
    run("produce in -k k --config-topic cleanup.policy=compact", text="1,2\n")
    run("replay in --to-topic out --exec 'tr , \\\\n'")
    equal((run.said, run("consume out -K:")), ("", ["k:1", "k:2"]))
    assert "cleanup.policy=compact" not in "".join(run("topics describe out -J"))


def test_a_run_that_commits_stops_at_an_untested_record(root):
    for run in each_backend(root):
        run("produce in", text='{"n":1}\noops\n{"n":3}\n')
        run("produce blank", text="\n \t\n1\n")
        equal((run("consume blank -g blank --where '. > 0'"), run.said), (["1"], ""))
        for n, test in enumerate(["--where '.n > 0'", "--jq '{n}'"]):
            for job in f"consume in -g print{n}", f"consume in --offsets-file offsets{n}":
                equal((job, run(f"{job} {test}", 5), run(f"{job} {test}", 5)), (job, ['{"n":1}'], []))
                assert "in-0 offset 1" in run.said and "--on-bad skip" in run.said, run.said
                equal((run(f"{job} {test} --on-bad skip"), run(f"{job} {test}")), (['{"n":3}'], []))
            for target, job in ((f"a{n}", f"consume in -g store{n} --to"),
                                (f"b{n}", f"replay in --speed max --resume state{n} --to-topic")):
                for _ in range(2):
                    run(f"{job} {target} {test}", 5)
                    assert "--on-bad skip" in run.said, run.said
                    equal((job, run(f"consume {target}")), (job, ['{"n":1}']))
                run(f"{job} {target} {test} --on-bad skip --summary")
                assert '"skipped":1' in run.said and "in-0 offset 1" in run.said, run.said
                equal((job, run(f"consume {target}")), (job, ['{"n":1}', '{"n":3}']))
            for search in "consume in", "consume in -g look --peek", "consume in -g look --commit never":
                equal(len(run(f"{search} {test}")), 2)
            run(f"consume in {test} --on-bad stop", 5)


main(globals())
