"""Runs spool on input and output in text, and checks its exit status and what it prints."""

import os
import subprocess

from harness import PATIENCE, SPOOL


def run(*argv, status=0, stdin=""):
    done = subprocess.run([SPOOL, *argv], input=stdin, capture_output=True, text=True,
                          timeout=PATIENCE)
    assert status in (None, done.returncode), done
    return done


def run_ok(*argv, **env):
    done = subprocess.run([SPOOL, *argv], capture_output=True, text=True, timeout=PATIENCE, env=os.environ | env)
    assert done.returncode == 0, done
    return done


def caller(*where, native="auto"):
    def call(line, *more):
        done = subprocess.run([SPOOL, *where, *line.split(), *more], capture_output=True, text=True, check=False,
                              timeout=PATIENCE, env=os.environ | {"SPOOL_NATIVE_CLIENT": native})
        assert done.returncode == 0, done
        return done
    return call


def has(text, *parts):
    assert all(part in text for part in parts), (text, parts)
