#!/usr/bin/env python3
# ctest: slow
"""A job that decodes values appends no unencoded result to a topic whose newest value is framed."""

import os

import search_path  # noqa: F401
from harness import equal, main
from shell import each_backend

AVRO = "--value-schema r.avsc"


def test_unencoded_results(root):
    os.environ["XDG_STATE_HOME"] = root
    for run in each_backend(root):
        run.append("r.avsc", '{"type":"record","name":"R","fields":[{"name":"n","type":"int"}]}')
        run("topics create o-avro json -p 2")
        run("produce o-avro -p 1 --timestamp 1h", text="older text\n")
        run(f"produce json -p 1 --timestamp 1h {AVRO} --schema-id 7", text='{"n":1}\n')
        run("produce json -p 0", text="newer text\n")
        for topic in "in", "o-avro":
            run(f"produce {topic} -p 0 {AVRO} --schema-id 7", text='{"n":1}\n')
        run("produce o-avro -p 0 -k deleted -Z")

        stage = f"consume in -g g {AVRO} --dead-letter dead"
        for job in (f"{stage} --jq . --to o-avro", f"{stage} --exec cat --to o-avro",
                    f"consume in -g g {AVRO} --pipe cat --to o-avro",
                    f"""{stage} -J --jq '{{topic: "o-avro", value: .}}' --to 'o-*'""",
                    f"replay in --speed max {AVRO} --jq . --to-topic o-avro"):
            run(job, 5)
            assert "--to-value-schema" in run.said and "--on-bad" not in run.said, run.said
        equal((len(run("consume o-avro -F '%o\\n'")), run("consume dead")), (3, []))

        for n, options in enumerate(("--jq . --to json", "--where .n --to o-avro", "--key-from .n --to o-avro",
                                     "--jq . --to o-avro --to-value-schema r.avsc")):
            equal((run(f"consume in -g h{n} {AVRO} {options}"), run.said), ([], ""))
            run(f"groups delete h{n} -y")  # The next program for the same target would get a warning.
        equal(run(f"consume o-avro {AVRO} --skip-undecodable --jq .n"), ["1"] * 4)


main(globals())
