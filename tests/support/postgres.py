"""A PostgreSQL server of the system's package, which by default listens only on a socket in the test's folder."""

import contextlib
import glob
import os
import shutil
import signal
import subprocess
import time

# $SPOOL_POSTGRES is the folder of another release's programs.
TOOLS = os.environ.get("SPOOL_POSTGRES") or max(glob.glob("/usr/lib/postgresql/*/bin"), default=None)


@contextlib.contextmanager
def postgres(port=None):
    """In the present folder. Sets the environment for psql. With `port`, it also listens there on loopback."""
    home = os.path.abspath("pg")
    os.mkdir(home, 0o700)
    user = "nobody" if os.getuid() == 0 else None  # it refuses to run as root
    if user:
        os.chmod(".", 0o711)
        shutil.chown(home, user)
    quietly = {"user": user, "cwd": home, "stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
    subprocess.run([f"{TOOLS}/initdb", "-N", "-U", "spool", "-A", "trust", "data"], check=True, **quietly)
    os.environ.update(PGHOST=home, PGUSER="spool", PGDATABASE="postgres", PGPORT=str(port or 5432),
                      PATH=f"{TOOLS}:{os.environ['PATH']}")
    argv = [f"{TOOLS}/postgres", "-F", "-D", "data", "-h", "127.0.0.1" if port else "", "-k", home,
            "-c", "wal_level=logical"]
    with serving(argv, signal.SIGINT, **quietly):
        yield


@contextlib.contextmanager
def pgbouncer(program):
    """Inside postgres(). Points psql at a transaction pool of one connection, on a socket in the same folder."""
    home = os.environ["PGHOST"]
    with open(f"{home}/pgbouncer.ini", "w", encoding="utf-8") as config:
        os.fchmod(config.fileno(), 0o644)
        config.write(f"[databases]\n* = host={home} user=spool\n[pgbouncer]\nunix_socket_dir = {home}\n"
                     "listen_port = 6432\nauth_type = any\npool_mode = transaction\ndefault_pool_size = 1\n")
    os.environ["PGPORT"] = "6432"
    with serving([program, "-q", config.name], signal.SIGTERM, user=os.stat(home).st_uid):
        yield


@contextlib.contextmanager
def serving(argv, stop_signal, **options):
    with subprocess.Popen(argv, **options) as server:
        try:
            while subprocess.call(["pg_isready", "-q"]) != 0:
                assert server.poll() is None
                time.sleep(0.05)
            yield
        finally:
            server.send_signal(stop_signal)
