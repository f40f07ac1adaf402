"""A lab whose programs are started through a link to an environment: to move the link and restart them is to upgrade the package."""

from __future__ import annotations

import os
import signal
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from moorings_labs import layout, pytest_plugin
from moorings_labs.cluster import Cluster, run
from moorings_labs.node import node_processes
from tests.interface.releases import LAST

from . import release


@contextmanager
def lab_of_release(directory: Path, text: str, *flags: str, commit: str = LAST.commit) -> Iterator[Cluster]:
    """Yield a lab that a release has made."""
    lab, link = Cluster(f"upgrades{os.getpid()}"), directory / "environment"
    link.symlink_to(release.install(commit))
    (directory / "cluster.yaml").write_text(text)
    watchdog = pytest_plugin.Watchdog(lab.name)
    try:
        run([*release.command(link), "up", "-f", str(directory / "cluster.yaml"), "--name", lab.name, *flags], timeout=180)
        yield lab
    except BaseException:
        lab.moorings("export", "logs", str(release.ROOT / "build" / lab.name), check=False)
        raise
    finally:
        pytest_plugin.finish(lab.name, watchdog)


def point_at(directory: Path, environment: Path) -> None:
    """Move the link, as an upgrade of the package would replace its files."""
    (directory / "next").symlink_to(environment)
    (directory / "next").replace(directory / "environment")


def restart(lab: Cluster, directory: Path, node: str, environment: Path) -> None:
    """Restart the server or agent of a node in an environment, and wait until it answers."""
    point_at(directory, environment)
    before = lab.wait_for(f"{node} runs", lambda: pid_of(lab, node))
    os.kill(before, signal.SIGTERM)
    lab.wait_for(f"{node} has restarted", lambda: pid_of(lab, node) not in (0, before), 60)
    path = "/readyz" if node == "server" else f"/api/v1/nodes/{node}/proxy/healthz"
    lab.wait_for(f"{node} answers", lambda: lab.kubectl("get", "--raw", path).stdout, 60)
    assert runs_from(lab, node, environment), f"{node} does not run from {environment}"


def pid_of(lab: Cluster, node: str) -> int:
    """Return the ID of a node's server or agent, 0 while there is none."""
    return node_processes.program_of(layout.find(lab.name), node, "server" if node == "server" else "agent")


def runs_from(lab: Cluster, node: str, environment: Path) -> bool:
    """Whether a node's server or agent has loaded its libraries from an environment."""
    return f"{environment.resolve()}/" in Path(f"/proc/{pid_of(lab, node)}/maps").read_text()
