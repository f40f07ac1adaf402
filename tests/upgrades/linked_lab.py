"""A lab whose programs are started through a link to an environment: to move the link and restart them is to upgrade the package."""

from __future__ import annotations

import os
import signal
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path

from moorings_labs import pytest_plugin
from moorings_labs.cluster import Cluster, run
from moorings_labs.faults import processes
from moorings_labs.lab import find_lab

from . import release


@contextmanager
def lab_of_release(directory: Path, text: str, commit: str = release.COMMIT) -> Iterator[Cluster]:
    """Yield a lab that the release has made."""
    lab, link = Cluster(f"upgrades{os.getpid()}"), directory / "environment"
    link.symlink_to(release.install(commit))
    (directory / "cluster.yaml").write_text(text)
    watchdog = pytest_plugin.Watchdog(lab.name)
    try:
        run([*release.command(link), "up", "-f", str(directory / "cluster.yaml"), "--name", lab.name], timeout=180)
        yield lab
    except BaseException:
        lab.moorings("export", "logs", str(release.ROOT / "build" / lab.name), check=False)
        raise
    finally:
        pytest_plugin.finish(lab.name, watchdog)


def restart(lab: Cluster, directory: Path, node: str, environment: Path) -> None:
    """Restart the server or agent of a node in an environment, and wait until it answers."""
    (directory / "next").symlink_to(environment)
    (directory / "next").replace(directory / "environment")
    find = partial(processes.process_of, find_lab(lab.name), node, "server" if node == "server" else "agent")
    before = find()
    os.kill(before, signal.SIGTERM)
    processes.wait_until(lambda: find() != before, f"{node} has not restarted")
    path = "/readyz" if node == "server" else f"/api/v1/nodes/{node}/proxy/healthz"
    lab.wait_for(f"{node} answers", lambda: lab.kubectl("get", "--raw", path).stdout, 60)
    assert f"{environment.resolve()}/" in Path(f"/proc/{find()}/maps").read_text(), f"{node} does not run from {environment}"
