#!/usr/bin/env python3
"""Asynchronous workers under --tagged while they and spool are killed, and HTTP jobs in an outage.

    workers.py [KILLS [OUTAGE_SECONDS]]

Each record must get its own result once, and none may be dead-lettered. $SPOOL is the program."""

import contextlib
import http.server
import os
import pathlib
import random
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import time

SPOOL = os.environ["SPOOL"]
NODE = """require('fs').writeFileSync('pid', '' + process.pid); console.log('listening'); let lines = 0;
require('readline').createInterface({input: process.stdin}).on('line', line =>
  setTimeout(() => console.log(line.replace('\\t', '\\tr')), lines++ * 17 % 30));"""
POOL = """import multiprocessing.pool, os, random, sys, time
def work(line):
    time.sleep(random.Random(line).random() / 100)
    return line.replace('\\t', '\\tr')
with open('pid', 'w') as f:
    f.write(str(os.getpid()))
for answer in multiprocessing.pool.ThreadPool(16).imap_unordered(work, sys.stdin):
    print(answer, end='', flush=True)"""
FETCH = """import sys, urllib.request
try:
    print(urllib.request.urlopen(sys.argv[1] + input()).read().decode())
except OSError:
    sys.exit(75)"""


def spool(*argv, text=None):
    return subprocess.run([SPOOL, "-d", "d", *argv], input=text, text=True, check=True, stdout=subprocess.PIPE).stdout


def feed(name, first, count):
    spool("produce", name, "-K:", "--partitions", "3", text="".join(f"{n}:{n}\n" for n in range(first, first + count)))


def consume(name, *options):
    return [SPOOL, "-d", "d", "consume", name, "-q", "-g", name, "--to", name + ".out", *options]


def check(name, count):
    assert sorted(spool("consume", name + ".out", "-K", " ").splitlines()) == sorted(f"{n} r{n}" for n in range(count))
    assert spool("consume", "dead") == ""
    print(f"{name}: {count} results", flush=True)


def kill_worker():
    with contextlib.suppress(OSError, ValueError):
        pid = int(pathlib.Path("pid").read_text())
        if os.readlink(f"/proc/{pid}/cwd") == os.getcwd():
            os.kill(pid, signal.SIGKILL)


def killed(name, program, kills):
    options = ["--stream", "--tagged", "--retry-on", "137", "--retry-delay", "10ms", "--run", *program]
    # Without --dead-letter, because a record that is in flight at five kills in a row would be one.
    argv = consume(name)
    for round_ in range(kills // 2):
        feed(name, 200 * round_, 200)
        with subprocess.Popen([*argv, "-f", *options], stderr=subprocess.DEVNULL) as process:
            time.sleep(random.uniform(0.05, 0.4))
            kill_worker()
            time.sleep(random.uniform(0, 0.3))
            assert process.poll() is None
            process.kill()
    subprocess.run([*argv, *options], check=True, stderr=subprocess.DEVNULL)
    check(name, kills // 2 * 200)


class Service(http.server.BaseHTTPRequestHandler):
    down_until = None

    def do_GET(self):
        if self.path == "/20" and Service.down_until is None:
            Service.down_until = time.monotonic() + self.server.outage
        self.send_response(503 if time.monotonic() < (Service.down_until or 0) else 200)
        self.end_headers()
        self.wfile.write(b"r" + self.path[1:].encode())

    def log_message(self, *_):
        pass


def outage(seconds):
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Service) as server:
        server.outage = seconds
        threading.Thread(target=server.serve_forever, daemon=True).start()
        feed("http", 0, 40)
        subprocess.run(consume("http", "-j", "4", "--retry-on", "75", "--retry-delay", "200ms",
                               "--dead-letter", "dead", "--run", sys.executable, "-c", FETCH,
                               f"http://127.0.0.1:{server.server_port}/"),
                       check=True, env=dict(os.environ, no_proxy="*"))
        server.shutdown()
    check("http", 40)


def main():
    random.seed(int(os.environ.get("SPOOL_SEED", "1")))
    kills, seconds = (int(word) for word in [*sys.argv[1:], *["20", "1"][len(sys.argv) - 1:]])
    with tempfile.TemporaryDirectory(prefix="spool-test.") as root:
        os.chdir(root)
        outage(seconds)
        killed("pool", [sys.executable, "-c", POOL], kills)
        if shutil.which("node"):
            killed("node", ["node", "-e", NODE], kills)


if __name__ == "__main__":
    main()
