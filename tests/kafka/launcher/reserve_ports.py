"""reserve_ports.py COUNT PID: prints free loopback ports on one line, and reserves them until process PID ends."""

import os
import sys
import time
from pathlib import Path

sys.dont_write_bytecode = True
sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))
from ports import free_ports  # noqa: E402

count, owner = map(int, sys.argv[1:])
ports = free_ports(count)
# The parent returns at once, so that a shell can use $(..). The child keeps the sockets.
if os.fork():
    print(*ports)
    sys.exit()
os.closerange(0, 3)
os.chdir("/")
while os.path.exists(f"/proc/{owner}/cwd"):  # a zombie has none
    time.sleep(0.2)
