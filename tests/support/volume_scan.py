"""`moorings volume scan` on a machine of a lab, which has no installed units."""

import json
import sys


def scan(lab, node):
    directory = lab.kubeconfig.parent
    options = ["--data", directory / "nodes/server/server", "--credentials", directory]
    if node != "server":
        options = ["--root", "/var/lib/kubelet", "--credentials", directory / "pki" / node]
    command = [sys.executable, "-m", "moorings_core.cli", "volume", "scan", "-o", "json", *map(str, options)]
    return json.loads(lab.moorings("exec", node, "--", *command, timeout=180).stdout)
