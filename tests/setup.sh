#!/bin/sh
# Usage: setup.sh [GROUP...]
# Runs .packaging/setup.sh, and installs the Python packages of the groups tests and lint from PyPI
# into build/venv, whenever their list has changed.
set -eu
cd "$(dirname "$0")/.."
sh .packaging/setup.sh "$@"

for group; do
	case $group in
	tests) list=requirements.txt ;;
	lint) list=lint/requirements.txt ;;
	*) continue ;;
	esac
	installed=build/venv/$(echo "$list" | tr / -)
	if ! cmp -s "tests/$list" "$installed"; then
		python3 -m venv build/venv
		build/venv/bin/pip install --quiet -r "tests/$list"
		cp "tests/$list" "$installed"
	fi
done
