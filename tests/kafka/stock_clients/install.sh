#!/bin/sh
# Usage: install.sh DIR
# Installs KafkaJS and kafka-python into DIR, unless they are there. Neither has dependencies.
# The venv is separate from build/venv, because kafka-python uses any codec that it can import.
set -eu
dir=${1:?usage: install.sh DIR}
javascript=kafkajs@2.2.4
python=kafka-python==3.0.13

[ "$(cat "$dir/installed" 2>/dev/null)" != "$javascript $python" ] || exit 0
python3 -m venv --clear "$dir/venv"
"$dir/venv/bin/pip" install --quiet "$python"
npm install --prefix "$dir" --no-save --no-package-lock --no-audit --no-fund --ignore-scripts "$javascript"
echo "$javascript $python" >"$dir/installed"
