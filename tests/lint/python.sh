#!/bin/sh
# ruff over the Python files that are not exempt. All Python is test code, so none is type-checked.
set -eu
. tests/lint/common.sh
PATH=$PWD/build/venv/bin:$PATH
need ruff
if files '*.py' | grep -v '^tests/'; then
	echo "Python outside tests/ needs type annotations and a mypy step in $0"
	exit 1
fi
new_files '*.py' | xargs -r ruff check --no-cache
