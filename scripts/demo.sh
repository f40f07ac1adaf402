#!/bin/sh
# The main job, after set-up: a three-node cluster, real containers, the unmodified kubectl. See moorings_labs/bundled/demo.py.
set -eu
cd "$(dirname "$0")/.."
exec .venv/bin/moorings demo "$@"
