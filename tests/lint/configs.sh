#!/bin/sh
# Walks the table in config_texts.cc: a config is read somewhere, by its name or by its TopicConfig
# getter, exactly if its text does not start with "No effect: " or "Fixed: ". The unit tests check
# that every config has a row.
set -eu
python3 - <<'EOF'
import re
import sys
from pathlib import Path

TABLES = {"config_texts.cc", "broker_config.cc", "topic_config.cc", "topic_config.h"}
GETTERS = {
    "cleanup.policy": "compacts",
    "compression.gzip.level": "compression_level",
    "compression.lz4.level": "compression_level",
    "compression.zstd.level": "compression_level",
    "message.timestamp.type": "log_append_time",
    "remote.log.copy.disable": "remote_copy_disabled",
    "remote.log.delete.on.disable": "remote_delete_on_disable",
    "remote.storage.enable": "remote_storage",
    "segment.ms": "roll_ms",
}
code = "".join(path.read_text() for top in ("lib", "src/broker", "src/replication/controller")
               for path in Path(top).rglob("*.[ch]*") if path.name not in TABLES)
rows = re.findall(r'\{"([a-z0-9.]+)",\s+"(.*)',
                  Path("src/broker/config/config_texts.cc").read_text())
assert rows
wrong = []
for name, text in rows:
    read = f'"{name}"' in code or f".{GETTERS.get(name, name.replace('.', '_'))}(" in code
    if read == text.startswith(("No effect: ", "Fixed: ")):
        wrong.append(f"{name} is {'read' if read else 'never read'}, but its text says otherwise")
sys.exit("\n".join(wrong) or 0)
EOF
