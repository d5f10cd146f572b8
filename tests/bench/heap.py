#!/usr/bin/env python3
"""Whether the heaps of three nodes and of their long-running jobs level off.

    heap.py [--spool PROGRAM] [--commits N]

`produce -f --resume` on a node and a stage commit each record on its own, so an hour of a light workload takes
minutes. The topics have segments of 1 MiB, and so are rolled and compacted several times. Prints the bytes that
malloc has handed out in each process, at their lowest in each sixth of the run. Exits with 1 if a process needs more
at the end than in the middle, beyond a small allowance.
"""

import argparse
import os
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

# Resident memory would hide a slow leak in malloc's free lists. The probe keeps $HEAP_DIR/PID current instead.
PROBE = r"""
#include <fcntl.h>
#include <malloc.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>
static void *report(void *unused) {
  char text[4096];
  snprintf(text, sizeof text, "%s/%d", getenv("HEAP_DIR"), getpid());
  for (int fd = open(text, O_WRONLY | O_CREAT | O_CLOEXEC, 0644);; usleep(100000)) {
    struct mallinfo2 heap = mallinfo2();
    pwrite(fd, text, sprintf(text, "%20zu", heap.uordblks + heap.hblkhd), 0);
  }
}
__attribute__((constructor)) static void start(void) {
  pthread_t thread;
  sigset_t all, before;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &before);
  pthread_create(&thread, NULL, report, NULL);
  pthread_sigmask(SIG_SETMASK, &before, NULL);
}
"""
CONFIGS = ("log.cleaner.backoff.ms=1000", "log.retention.check.interval.ms=1000",
           "log.cleaner.delete.retention.ms=2000")
INTERNAL_TOPICS = "__spool_jobs", "__transaction_state", "__consumer_offsets"
# glibc's caches and arenas count as used memory, and those of some forty threads keep filling for a long time.
WITHOUT_CACHES = "glibc.malloc.tcache_count=0:glibc.malloc.mxfast=0:glibc.malloc.arena_max=1"
PARTS = 6
ALLOWANCE_KB = 64


def install_probe(root):
    subprocess.run(["cc", "-shared", "-fPIC", "-w", "-xc", "-o", root / "probe.so", "-"], input=PROBE, text=True,
                   check=True)
    os.environ.update(LD_PRELOAD=str(root / "probe.so"), HEAP_DIR=str(root), GLIBC_TUNABLES=WITHOUT_CACHES)


def measure(cluster, root, commits):
    """Returns the lowest heap of each process, in kB, for each part of the run."""
    from harness import SPOOL, Server
    for topic in "in", "out":
        cluster.remote("topics", "create", topic, "-c", "segment.bytes=1M", "-c", "retention.bytes=1M")
    servers = ",".join(map(cluster.address, cluster.servers))
    (root / "input").touch()
    commands = {
        "produce": ["produce", "in", root / "input", "-f", "--resume", root / "state", "--linger", "0",
                    "-d", cluster.directory(1)],
        "stage": ["consume", "in", "-f", "-g", "stage", "--to", "out", "--linger", "0", "-b", servers],
        "tail": ["consume", "out", "-f", "-b", servers]}
    processes = {f"node {node}": server.process for node, server in cluster.servers.items()}
    for name, argv in commands.items():
        processes[name] = subprocess.Popen([SPOOL, *argv], stdout=subprocess.PIPE)
        Server.running.append(processes[name])
    lowest = [{} for _ in range(PARTS)]
    with open(root / "input", "ab", buffering=0) as source:
        for n in range(commits):
            line = b"%0100d\n" % n
            source.write(line)
            assert processes["tail"].stdout.readline() == line
            if n == 0:
                for topic in INTERNAL_TOPICS:
                    cluster.remote("topics", "alter", topic, "-c", "segment.bytes=1M", "-y")
            part = lowest[n * PARTS // commits]
            for name, process in processes.items() if n % 10 == 0 else ():
                heap = int((root / str(process.pid)).read_text()) // 1000
                part[name] = min(heap, part.get(name, heap))
            if (n + 1) * PARTS % commits < PARTS:
                rolled = (f"{topic} from {int(cluster.segments(1, topic)[-1].stem)}" for topic in INTERNAL_TOPICS)
                print(f"commit {n + 1:6}:", *(f"{name} {kb} kB," for name, kb in part.items()), "active segments:",
                      ", ".join(rolled), flush=True)
    return lowest


def main():
    parser = argparse.ArgumentParser(usage="heap.py [OPTIONS]; see the head of the file")
    parser.add_argument("--spool", default=os.environ.get("SPOOL", "build/release/spool"))
    parser.add_argument("--commits", type=int, default=12_000)
    args = parser.parse_args()
    if args.commits < 100:
        parser.error("--commits must be at least 100")
    os.environ["SPOOL"] = os.path.abspath(args.spool)
    sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "support"))
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    from nodes import PATIENT, nodes

    with tempfile.TemporaryDirectory() as root:
        install_probe(Path(root))
        with nodes(*PATIENT, *(f"-c{config}" for config in CONFIGS)) as cluster:
            lowest = measure(cluster, Path(root), args.commits)
    middle, end = lowest[2:4], lowest[4:]
    grown = [name for name in lowest[0]
             if min(part[name] for part in end) > max(part[name] for part in middle) + ALLOWANCE_KB]
    print(f"FAIL: these heaps keep growing: {', '.join(grown)}" if grown else "PASS: all heaps level off")
    return 1 if grown else 0


if __name__ == "__main__":
    sys.exit(main())
