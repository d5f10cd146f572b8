#!/usr/bin/env python3
"""Real programs rotate a log while produce -f --resume is killed again and again.

    rotators.py [KILLS [NAME..]]

Each line must be stored once, and in order.
Cases are skipped without their program: logrotate, or Debian's liblogback-java.
$SPOOL is the program."""

import glob
import logging
import logging.handlers
import os
import pathlib
import random
import shutil
import subprocess
import sys
import tempfile
import time

SPOOL = os.environ["SPOOL"]
LOGBACK = """<configuration><appender name="F" class="ch.qos.logback.core.rolling.RollingFileAppender">
<file>app.log</file><rollingPolicy class="ch.qos.logback.core.rolling.SizeAndTimeBasedRollingPolicy">
<fileNamePattern>app.%d.%i.log.gz</fileNamePattern><maxFileSize>10KB</maxFileSize></rollingPolicy>
<encoder><pattern>%msg%n</pattern></encoder></appender>
<root level="info"><appender-ref ref="F"/></root></configuration>"""
JAVA = """public class Log { public static void main(String[] a) throws Exception {
  var in = new java.io.BufferedReader(new java.io.InputStreamReader(System.in));
  for (String line; (line = in.readLine()) != null;) org.slf4j.LoggerFactory.getLogger("x").info(line);
  ((ch.qos.logback.classic.LoggerContext) org.slf4j.LoggerFactory.getILoggerFactory()).stop(); } }"""


def python_handler(handler):
    while True:
        lines = yield
        if lines is None:
            return
        for line in lines:
            handler.emit(logging.makeLogRecord({"msg": line}))


def logrotate(options):
    pathlib.Path("old").mkdir()
    pathlib.Path("conf").write_text(f"{os.getcwd()}/app.log {{\nrotate 1000\ncreate\n{options}\n}}\n")
    while (lines := (yield)) is not None:
        with open("app.log", "a", encoding="ascii") as log:
            log.writelines(line + "\n" for line in lines)
        if random.random() < 0.05:  # with dateext, it declines twice within a second
            subprocess.run(["logrotate", "-f", "-s", "status", "conf"], check=False, capture_output=True)


def logback():
    pathlib.Path("logback.xml").write_text(LOGBACK)
    pathlib.Path("Log.java").write_text(JAVA)
    jars = [f"/usr/share/java/{name}.jar" for name in ("logback-core", "logback-classic", "slf4j-api")]
    argv = ["java", "-cp", ":".join([".", *jars]), "Log.java"]
    with subprocess.Popen(argv, stdin=subprocess.PIPE, text=True) as java:
        while (lines := (yield)) is not None:
            java.stdin.writelines(line + "\n" for line in lines)
            java.stdin.flush()


WRITERS = {
    "size": lambda: python_handler(logging.handlers.RotatingFileHandler("app.log", maxBytes=10_000, backupCount=999)),
    "time": lambda: python_handler(logging.handlers.TimedRotatingFileHandler("app.log", when="S")),
    "extension": lambda: logrotate("extension .log\ncompress\ndelaycompress"),
    "dateext": lambda: logrotate("dateext\ndateformat -%Y%m%d-%s\ncompress"),
    "olddir": lambda: logrotate("olddir old"),
    "olddir-compress": lambda: logrotate("olddir old\ncompress\ndelaycompress"),
    "olddir-copy": lambda: logrotate("olddir old\ncopytruncate"),
    "logback": logback,
}


def run(name, kills):
    writer, count = WRITERS[name](), 1
    next(writer)
    writer.send(["line 0"])
    while not any(os.path.getsize(path) for path in glob.glob("app.log")):
        time.sleep(0.01)
    load = [SPOOL, "produce", "-d", "d", "t", "app.log", "--resume", "state", *["old/*"] * ("olddir" in name)]
    with open("said", "ab") as said:
        subprocess.run(load, check=True, stderr=said)
        for _ in range(kills):
            with subprocess.Popen([*load, "-f"], stderr=said) as spool:
                for _ in range(random.randrange(1, 15)):
                    writer.send([f"line {n}" for n in range(count, count + 30)])
                    count += 30
                    time.sleep(0.01)
                assert spool.poll() is None, pathlib.Path("said").read_text()
                spool.kill()
        next(writer, None)
        subprocess.run(load, check=True, stderr=said)
    stored = [int(word) for word in subprocess.check_output([SPOOL, "consume", "-d", "d", "t"]).split()[1::2]]
    print(f"{name}: {len(stored)} of {count} lines after {kills} kills", flush=True)
    assert stored == list(range(count)), pathlib.Path("said").read_text()


def is_installed(name):
    if name == "logback":
        return shutil.which("javac") and os.path.exists("/usr/share/java/logback-classic.jar")
    return name in ("size", "time") or shutil.which("logrotate")


def main():
    random.seed(int(os.environ.get("SPOOL_SEED", "1")))
    for name in sys.argv[2:] or WRITERS:
        if not is_installed(name):
            print(f"{name}: skipped, because its program is not installed")
            continue
        with tempfile.TemporaryDirectory(prefix="spool-test.") as root:
            os.chdir(root)
            run(name, int(sys.argv[1]) if sys.argv[1:] else 40)


if __name__ == "__main__":
    main()
