#!/usr/bin/env python3
# ctest: slow
"""No value of a column that --exclude-column has named reaches the topic."""

import search_path  # noqa: F401
from captured_tables import LARGE, Source, main
from harness import equal, eventually

HIDE = "--exclude-column pw"


def with_secrets(root, **options):
    db = Source(root, **options)
    db.sql("""create table t (id int primary key, a text, pw text, z text);
        insert into t values (1, 'a', 'SECRET', 'z')""")
    return db


def check_secret(db, topic="t"):
    assert not [line for line in db(f"consume {topic}") if "SECRET" in line]


def test_mistakes(root):
    db = with_secrets(root)
    assert "key" in db.capture("--exclude-column id", status=2)
    for name in "pwd", "other.pw":
        assert f"'{name}'" in db.capture(f"--exclude-column {name}", status=2)
    for option in "--jq .", "--where .id", "--grep x", "--compare --jq .":
        assert "--exclude-column" in db.capture(option, status=2) and "--compare" in db.said
    equal(db("topics list", status=None) + db.publications(), [])
    db.capture(HIDE)
    assert "'later'" in db.capture(f"{HIDE} --exclude-column later")
    db.sql("alter table t add later text default 'SECRET'; update t set a = 'b'")
    assert "'later'" in db.capture(HIDE, status=4)
    equal(db.capture(f"{HIDE} --exclude-column later"), "")
    check_secret(db)


def test_run_without_it(root):
    for options, is_postgres in ("", True), ("--compare", True), ("", False):
        db = with_secrets(root, is_postgres=is_postgres)
        db.capture(f"{options} {HIDE}")
        for more in "", "--resend-doubtful":
            assert "new topic" in db.capture(f"{options} {more}", status=4)
        db.sql("alter table t rename pw to digest; update t set a = 'b'")
        assert "--exclude-column digest" in db.capture(options, status=4)
        equal(db.capture(f"{options} {HIDE}"), "")
        db.sql("update t set a = 'c'; alter table t drop digest")
        equal(db.capture(options), "")
        check_secret(db)
        equal(db.topic_rows(), [{"id": 1, "a": "c", "z": "z"}])


def test_changes_in_the_log(root):
    update = "update t set z = z || 'z'"
    for migration in (
            f"alter table t rename pw to x; {update}; alter table t rename x to y",
            f"alter table t drop a; alter table t rename pw to x; {update}; alter table t drop x",
            f"alter table t rename pw to x; alter table t add pw text default 'SECRET'; {update}; alter table t drop x",
            f"alter table t rename pw to x; alter table t rename a to pw; alter table t rename x to a; {update}"):
        db = with_secrets(root)
        db.capture(HIDE)
        db.sql(f"{update}; {migration}; {update}")
        equal(db.capture(HIDE), "")
        check_secret(db)
        equal([row["z"] for _, op, row in db.records() if op == "update"], ["zz", "zzz", "zzzz"])


def test_new_exclusion_of_a_renamed_column(root):
    db = Source(root)
    db.sql("create table t (id int primary key, note text)")
    db.capture()
    db.sql("insert into t values (1, 'SECRET'); alter table t rename note to pw")
    equal(db.capture(HIDE), "")
    equal(db.records(), [("1", "insert", {"id": 1})])


def test_rename_under_a_follower(root):
    db = with_secrets(root, served=True)
    db.capture_beside(f"-f {HIDE}")
    eventually("the snapshot", db.records)
    db.sql("begin; alter table t drop a; alter table t rename pw to x; update t set z = 'new'; commit")
    eventually("the update", lambda: db.topic_rows() == [{"id": 1, "z": "new"}])
    check_secret(db)


def test_several_tables(root):
    db = with_secrets(root)
    db.sql("create table u (like t including all); insert into u table t")
    db.capture("--exclude-column public.t.a --exclude-column u.z --exclude-column PW", topic="", tables="t u")
    equal((db.topic_rows("t"), db.topic_rows("u")), ([{"id": 1, "z": "z"}], [{"id": 1, "a": "a"}]))


def test_rights_and_large_values(root):
    db = with_secrets(root)
    db.sql(f"create user reader; update t set pw = pw || {LARGE}, z = {LARGE}")
    db.db += "?user=reader"
    assert "grant select (" in db.capture(HIDE, status=1)
    db.paste_sql()
    equal(db.sql("select has_column_privilege('reader', 't', 'pw', 'select')"), ["f"])
    db.capture(HIDE)
    db.sql("update t set a = 'b'")
    equal(db.capture(HIDE), "")
    equal([op for _, op, _ in db.records()], ["compare", "update"])
    db.check_equal("select id, a, z from t")


if __name__ == "__main__":
    main(globals())
