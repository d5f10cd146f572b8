"""A Database that also expects the refusals of a changed pipeline, and pastes their hints."""

import os
import re
import subprocess
from pathlib import Path

from databases import Database
from harness import SPOOL, equal


class StageShell(Database):
    def __init__(self, root, **options):
        os.environ.update(XDG_STATE_HOME=root, TZ="UTC")
        super().__init__(root, **options)

    def put(self, topic, *numbers, options=""):
        self(f"produce {topic} {options}", text="".join(f'{{"n":{n}}}\n' for n in numbers))

    def numbers(self, topic):
        return sorted(map(int, self(f"consume {topic} --jq .n")))

    def quietly(self, line):
        out = self(line)
        equal(self.said, "")
        return out

    def refused(self, line, *parts):
        self(line, status=4)
        assert all(part in self.said for part in parts), (line, parts, self.said)

    def hints(self):
        return re.findall(r"^hint: (.*)", self.said, re.M)

    def paste(self, pattern, more="", status=0):
        """Runs the command of the first hint that matches, in the shell or in SQL."""
        found = [hint for hint in self.hints() if re.search(pattern, hint)]
        assert found, (pattern, self.said)
        line = found[0].split("run: ", 1)[1]
        if "in SQL" in found[0]:
            self.sql(line)
            return
        done = subprocess.run(["sh", "-c", f"{line} {more}"], cwd=self.folder, capture_output=True, text=True,
                              check=False, env=os.environ | {"PATH": f"{Path(SPOOL).parent}:{os.environ['PATH']}"})
        assert done.returncode == status, done
        self.said = done.stderr

    def rebuild(self, *groups, options=""):
        return self(f"reset-offsets -g {' -g '.join(groups)} --rebuild --discard --execute {options}")


def on_directory_and_cluster(test):
    """Makes a test that takes a StageShell run with -d and with -b."""
    def both(root):
        test(StageShell(root))
        test(StageShell(root, served=True))
    return both
