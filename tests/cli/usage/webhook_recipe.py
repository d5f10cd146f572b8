#!/usr/bin/env python3
"""The webhook recipe of spool-pipelines(7) counts every 2xx answer as delivered, whatever its body."""

import json
import os
import subprocess
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import search_path  # noqa: F401
from harness import PATIENCE, SPOOL, equal, main
from shell import Shell

PAGE = (Path(__file__).resolve().parents[3] / "man/spool-pipelines.7.md").read_text()
# The status, the body, the bytes of it that never arrive, and what is stored.
ANSWERS = [(200, b"ok", 0, "ok"), (201, b'{\n "id": 1\n}', 0, {"id": 1}), (204, b"", 0, ""),
           (200, b"200 OK\nthanks", 0, "200 OK\nthanks"), (202, b'{"cut', 5, '{"cut')]


def test_each_record_is_posted_once(root):
    class Hook(BaseHTTPRequestHandler):
        def do_POST(self):
            posts.append(n := int(self.rfile.read(int(self.headers["Content-Length"]))))
            status, body, missing, _ = ANSWERS[n]
            self.send_response_only(status)
            self.send_header("Content-Length", str(len(body) + missing))
            self.end_headers()
            self.wfile.write(body)

    run, posts, hook = Shell(root), [], ThreadingHTTPServer(("127.0.0.1", 0), Hook)
    threading.Thread(target=hook.serve_forever, daemon=True).start()
    env = os.environ | {"API": f"http://127.0.0.1:{hook.server_port}/", "SPOOL_DIR": "log", "no_proxy": "*",
                        "PATH": f"{Path(SPOOL).parent}:{os.environ['PATH']}"}
    run("produce jobs -K:", text="".join(f"{n}:{n}\n" for n in range(len(ANSWERS))))
    recipe = PAGE.split("### Call a rate-limited")[1].split("```")[1].removeprefix("sh")
    subprocess.run(["sh", "-ec", recipe + "sh queue.sh jobs; sh queue.sh jobs"], cwd=run.folder, env=env,
                   capture_output=True, check=True, timeout=PATIENCE)
    equal((sorted(posts), run("consume jobs.dlq")), (list(range(len(ANSWERS))), []))
    equal([json.loads(line.split(":", 1)[1]) for line in sorted(run("consume answers -K:"))],
          [answer[-1] for answer in ANSWERS])


if __name__ == "__main__":
    main(globals())
