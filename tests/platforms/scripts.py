"""The shell scripts that the platforms end with."""

import json
import os
import shlex

LAB = f"platform{os.getpid()}"
TWO_NODES = {
    "storage": [{"name": "local", "backend": "hostpath", "default": True}],
    "lab": {"profile": "default", "nodes": [{"name": "one", "roles": ["server", "node"]}, {"name": "two"}]},
}
ONE_NODE = {"storage": [], "lab": {"profile": "default", "nodes": [{"name": "one", "roles": ["server", "node"]}]}}
START = """
set -eux
export MOORINGS_LAB_EGRESS=closed MOORINGS_LAB_NAME={lab}
work=$(mktemp -d)
trap 'moorings down {lab} >/dev/null 2>&1 || true; rm -r "$work"' EXIT
cd "$work"
echo {file} > cluster.yaml
"""


def checked(cluster=TWO_NODES, also=""):
    """Return a script in which `doctor` is satisfied, and a lab passes `moorings check`."""
    return f"""{_start(cluster)}
moorings doctor -f cluster.yaml > doctor.txt || {{ grep FAILED doctor.txt | tr -s ' ' >&2; exit 1; }}
moorings up --no-merge -f cluster.yaml --wait 15m
moorings check {LAB} --timeout 15m --settle 2m
{also}
moorings down {LAB}
"""


def refused(*words):
    """Return a script in which `doctor` and `up` fail, and both say these words."""
    searches = "\n".join(f"  grep -qF -e {shlex.quote(word)} said" for word in words)
    return f"""{_start(ONE_NODE)}
for command in doctor 'up --no-merge --wait 15m'; do
  began=$(date +%s)
  if moorings $command -f cluster.yaml > all 2>&1; then cat all; exit 1; fi
  echo "moorings $command failed after $(($(date +%s) - began)) s"
  grep -E 'FAILED|^moorings:' all | tr -s ' ' | tee said
{searches}
  if grep -E "this kernel (has no|can't)" said; then exit 1; fi
done
test ! -e /var/lib/moorings/labs/{LAB}
"""


def _start(cluster):
    return START.format(lab=LAB, file=shlex.quote(json.dumps(cluster)))
