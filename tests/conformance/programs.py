"""Builds those of upstream's programs that the chosen specs need: each takes minutes when Go's cache is empty."""

from __future__ import annotations

import re
import subprocess
from collections.abc import Collection, Sequence
from pathlib import Path

from . import autoscaling, mock_driver, snapshot_controller

SCRIPT = Path(__file__).parents[2] / "scripts" / "upstream.sh"
ALWAYS = ("e2e.test", "agnhost", "nonewprivs", "ginkgo", "regression-issue-74839")
BY_SPEC = {
    re.compile(".*(Sample API Server|sample-apiserver|Aggregated APIServer)"): ("sample-apiserver", "etcd"),
    re.compile(r".*(DNS configMap nameserver|configurable pod resolv\.conf)"): ("coredns",),
    mock_driver.SPECS: mock_driver.PROGRAMS,
    autoscaling.SPECS: autoscaling.PROGRAMS,
    snapshot_controller.SPECS: ("snapshot-controller",),
}
"""The first two patterns match the callers of SetUpSampleAPIServer and generateCoreDNSServerPod in upstream's test/e2e"""


def additional(specs: Collection[str]) -> list[str]:
    """Return the programs that specs need beyond ALWAYS."""
    return [name for pattern, names in BY_SPEC.items() if any(map(pattern.match, specs)) for name in names]


def build(names: Sequence[str]) -> None:
    """Build the programs that are missing. Parts that run side by side take turns at it. Raises CalledProcessError."""
    subprocess.run(["flock", SCRIPT, SCRIPT, *names], check=True)


if __name__ == "__main__":
    build(ALWAYS)
