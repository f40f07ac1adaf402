"""The gateway: requests per second against HAProxy configured by hand, and how soon it follows the API.

Run: python -m tests.bench.bench_gateway [rates | endpoints | routes] [ROUTES]. Needs root; each part has namespaces of its own for
network and processes, so nothing outlives it.
"""

from __future__ import annotations

import os
import subprocess
import sys
import tempfile
from pathlib import Path

import uvloop

from . import gateway_changes, gateway_rates
from .gateway_peers import ENDPOINTS, endpoints

PARTS = {"rates": (gateway_rates.measure, 1000), "endpoints": (gateway_changes.few, 10), "routes": (gateway_changes.many, 5000)}
"""With their numbers of routes"""
UNSHARE = ["unshare", "--net", "--pid", "--mount-proc", "--kill-child"]
INSIDE = "--inside"


def inside(part: str, routes: str = "") -> None:
    """Run a part, as the first process of its namespaces."""
    assert os.getpid() == 1, "not in namespaces of its own"
    commands = "link set lo up\n" + "".join(f"address add {each}/32 dev lo\n" for each in ENDPOINTS)
    subprocess.run(["ip", "-batch", "-"], input=commands, text=True, check=True)
    measure, usual = PARTS[part]
    with tempfile.TemporaryDirectory() as directory:
        endpoints(Path(directory))
        uvloop.run(measure(Path(directory), int(routes or usual)))


def main(words: list[str]) -> None:
    """Measure and print."""
    if words[:1] == [INSIDE]:
        return inside(*words[1:])
    if words and (words[0] not in PARTS or not all(map(str.isdecimal, words[1:]))):
        sys.exit(__doc__)
    for part in words[:1] or PARTS:
        subprocess.run([*UNSHARE, sys.executable, "-m", "tests.bench.bench_gateway", INSIDE, part, *words[1:2]], check=True)


if __name__ == "__main__":
    main(sys.argv[1:])
