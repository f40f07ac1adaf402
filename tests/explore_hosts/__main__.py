"""Searches three hosts that are servers and nodes, with `server.address` and `cephDisks`. The exit code is that of `moorings explore`.

A `kill` of a host cuts its power. Its files lie on this machine's file system, so unsynced data survives that.
"""

import argparse
import os
import sys
import tempfile
from functools import partial
from pathlib import Path

import yaml

from moorings_core.base.terminal.progress import say
from moorings_core.base.terminal.signals import ended_by_signals
from moorings_labs import temporary
from moorings_labs.cluster import Cluster
from moorings_labs.explore import reporting
from moorings_labs.explore.catalog import Restriction
from moorings_labs.explore.results import Report, Settings
from moorings_labs.explore.search import Search
from moorings_labs.lab import find_lab
from tests.e2e.clusters.metal import Metal

HERE = Path(__file__).parent
HOSTS = [{"address": f"host-{number}", "roles": ["server", "node"], "cephDisks": ["/dev/disk/by-id/nvme-a"]} for number in (1, 2, 3)]
USERSPACE = {"client": "userspace"}
"""The kernel's clients belong to the machine, and would survive a host's power cut"""
STORAGE = [
    {"name": "safe", "backend": "ceph", "default": True, "parameters": USERSPACE},
    {"name": "shared", "backend": "cephfs", "parameters": USERSPACE},
]
BACKUPS = {"to": "/var/backups/moorings"}
"""Without any, `cluster status` fails"""
STEPS = Restriction(
    only=("kill", "freeze", "partition", "own"),
    skip=("kill-server", "kill-containerd", "freeze-server", "freeze-agent", "freeze-containerd"),
    targets=("host-*",),
)
"""There is time for only a dozen rounds, and most would otherwise aim at pods and single programs"""
DURATIONS = (5, 20, 90)
"""Too short for Ceph to notice; enough for its elections; and above a node's grace period, so that volumes are fenced and move"""
RECOVERY_SECONDS = 150
START_SECONDS = 300


def make_lab(scratch, name):
    """Create the hosts, the cluster and the application. `server.address` is in the lab's subnet, because this machine reaches that."""
    file = scratch / f"{name}.yaml"
    file.write_text(yaml.safe_dump({"machines": {"hosts": HOSTS}}))
    watchdog = temporary.Watchdog(name)
    try:
        lab = Cluster(name)
        lab.moorings("up", name, "--like", "metal", "-f", str(file), timeout=START_SECONDS)
        client = Metal(lab, Path(sys.executable).parent)
        client.describe(HOSTS, storage=STORAGE, server={"address": find_lab(name).layout.address(9), "backups": BACKUPS})
        client.moorings("cluster create --no-check --write-kubeconfig /root/kubeconfig")
        lab.kubeconfig.touch(0o600)
        lab.kubeconfig.write_text(client.on("client", "cat /root/kubeconfig").stdout)
        lab.apply(HERE / "app.yaml")
        for workload in ("statefulset/block", "deployment/shared"):
            lab.kubectl("rollout", "status", workload, f"--timeout={START_SECONDS}s")
    except BaseException:
        watchdog.act()
        raise
    return watchdog


def main():
    parser = argparse.ArgumentParser(prog="python -m tests.explore_hosts", description=__doc__)
    parser.add_argument("--minutes", type=float, default=30, help="begin no round after this time")
    parser.add_argument("--seed", type=int, default=int(os.environ.get("MOORINGS_TEST_OFFSET") or 0))
    parser.add_argument("--results", type=Path, default=Path("build/explore"))
    arguments = parser.parse_args()
    report = Report(arguments.seed)
    with tempfile.TemporaryDirectory(prefix="explore-hosts") as scratch, ended_by_signals():
        settings = Settings(
            cluster="",
            make_lab=partial(make_lab, Path(scratch)),
            checks=HERE / "checks.py",
            seed=arguments.seed,
            seconds=60 * arguments.minutes,
            results=arguments.results,
            restriction=STEPS,
            durations=DURATIONS,
            recovery=RECOVERY_SECONDS,
            shrink_seconds=0,  # each replay needs a new cluster, which takes minutes
            repeats=0,
            keeps_going=True,
        )
        try:
            Search(settings, report, say).run()
        finally:
            print(reporting.text(report))
    sys.exit(reporting.exit_code(report))


if __name__ == "__main__":
    main()
