#!/usr/bin/env python3
# ctest: slow
"""--to-table over TCP with TLS and a password, through PgBouncer, and across a server's passing errors."""

import contextlib
import os
import shutil
import signal
import subprocess
from pathlib import Path

import search_path  # noqa: F401
from databases import on_postgres, own_postgres
from harness import Server, equal, eventually, main
from ports import free_ports
from postgres import pgbouncer, serving


def feed(db, name, numbers):
    db.feed(name, *(f'{n}~{{"n":{n}}}' for n in numbers))


def test_tls_and_password(root):
    port, = free_ports(1)
    with own_postgres(root, port) as db:
        data = Path(root, "pg/data")
        for name in "server", "other":
            subprocess.run(f"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN={name} "
                           f"-addext subjectAltName=IP:127.0.0.1 -keyout {name}.key -out {name}.crt".split(),
                           cwd=data, check=True, capture_output=True)
            shutil.chown(data / f"{name}.key", data.owner())
        (data / "pg_hba.conf").write_text("local all all trust\nhostssl all all 127.0.0.1/32 scram-sha-256\n")
        db.sql("""create table t (n integer); create user app superuser password 'se@cret';
                  alter system set ssl = on; select pg_reload_conf()""")
        eventually("TLS", lambda: db.sql("show ssl") == ["on"])
        feed(db, "t", range(3000))
        url = f"postgresql://app:{{}}@127.0.0.1:{port}/postgres?sslmode=verify-full&sslrootcert={data}/{{}}.crt"
        for password, authority, why in (("se%40cret", "other", "certificate"), ("wrong-cret", "server", "password"),
                                         ("se@cret", "server", "URL")):
            db.db = url.format(password, authority)
            said = db.load("t", "-v --name job" + " -f" * (why != "certificate"), None)
            assert why in said and "cret" not in said, said
        db.db = url.format("se%40cret", "server")
        equal((db.load("t", "--name job"), db.sql("select count(*) from t")), ("", ["3000"]))
        for path in db.folder.rglob("*"):
            assert not path.is_file() or b"cret" not in path.read_bytes(), path
        assert "cret" not in "".join(db("consume spool-status") + db("groups history t") + db("groups list -l"))


@on_postgres
def test_pgbouncer_in_transaction_mode(db):
    """Two jobs share the pool's only session."""
    db.sql("create table a (n integer primary key); create table b (n integer check (n % 50 <> 0))")
    with pgbouncer(shutil.which("pgbouncer", path=f"{os.environ['PATH']}:/usr/sbin")):
        for name in "a", "b":
            db(f"topics create {name}")
            db.start(db.job(name) + " -f --on-bad skip -q", name)
        total = 0
        for count in 3, 400, 1, 20:
            feed(db, "a", [*range(total + count), 0])
            feed(db, "b", range(total, total := total + count))
            wanted = [str(total), str(sum(n % 50 != 0 for n in range(total)))]
            eventually(wanted, lambda wanted=wanted: db.sql("select count(*) from a; select count(*) from b") == wanted)
        equal((db.folder / "a").read_text(), "")
        equal(db.sql("show lock_timeout; select count(*) from pg_prepared_statements"), ["0", "0"])
        for job in Server.running:
            equal(job.poll(), None)
            job.kill()


@on_postgres
def test_follower_reconnects(db):
    db.sql("create table t (n integer)")
    db("topics create t")
    db.start(db.job("t") + " -f", "said")
    for turn in 1, 2:
        feed(db, "t", range(200 * turn - 200, 200 * turn))
        wanted = [f"{200 * turn}|{200 * turn}"]
        eventually(wanted, lambda wanted=wanted: db.sql("select count(*), count(distinct n) from t") == wanted)
        equal(db.sql("select pg_terminate_backend(pid) from pg_stat_activity where application_name = 'spool'"), ["t"])
    Server.running[-1].kill()


def await_rows(db, count):
    eventually(f"{count} rows", lambda: db.sql("select count(*), count(distinct n) from t") == [f"{count}|{count}"])


@contextlib.contextmanager
def session(db, user, statements):
    """Keeps a session open after its statements."""
    with subprocess.Popen([*db.client(), "-U", user], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as psql:
        print(f"{statements}; select 'ready';", file=psql.stdin, flush=True)
        equal(psql.stdout.readline(), "ready\n")
        yield


@on_postgres
def test_follower_waits_for_passing_errors(db):
    db.sql("""create table t (n integer); create user app connection limit 1; grant all on t to app;
              grant all on schema public to app""")
    db.db = "postgresql://app@"
    feed(db, "t", [1])
    with session(db, "app", ""):
        assert "too many connections" in db.load("t", status=None)
        said = db.start(db.job("t") + " -f -v", "said")
        eventually("a full server", lambda: "too many connections" in said.read_text())
    await_rows(db, 1)

    # A session keeps the settings of its start, so only a new one gets past a read-only one.
    restart = "select pg_terminate_backend(pid) from pg_stat_activity where usename = 'app'"
    db.sql(f"alter user app set default_transaction_read_only = on; {restart}")
    feed(db, "t", [2])
    eventually("a read-only session", lambda: "read-only" in said.read_text())
    db.sql("alter user app reset all; alter user app set statement_timeout = '1s'")
    await_rows(db, 2)

    with session(db, "spool", "begin; lock t in share mode"):
        feed(db, "t", [3])
        eventually("a timeout", lambda: "statement timeout" in said.read_text())
    await_rows(db, 3)
    Server.running[-1].kill()


@on_postgres
def test_follower_passes_over_a_standby(db):
    db.sql("create table t (n integer)")
    feed(db, "t", [1])
    db.load("t")
    home = Path(os.environ["PGHOST"])
    as_owner = {"user": home.stat().st_uid, "cwd": home, "stderr": subprocess.DEVNULL}
    subprocess.run(["pg_basebackup", "-RN", "-c", "fast", "-D", "standby"], check=True, **as_owner)
    os.environ["PGPORT"] = "5433"
    with serving(["postgres", "-F", "-D", "standby", "-h", "", "-k", home], signal.SIGINT, **as_owner):
        os.environ["PGPORT"] = "5432"
        db.db = f"'postgresql://?host={home},{home}&port=5433,5432'"
        feed(db, "t", [2])
        said = db.start(db.job("t") + " -f -v", "said")
        await_rows(db, 2)
        assert "read-only" in said.read_text(), said.read_text()
        Server.running[-1].kill()


if __name__ == "__main__":
    main(globals())
