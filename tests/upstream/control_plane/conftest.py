"""A lab whose server has only the API: upstream's own control plane drives it."""

from __future__ import annotations

import os
import subprocess
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import pytest
import yaml

from moorings_core.base.pki.authority import Authority
from moorings_core.base.pki.kubeconfig import kubeconfig
from moorings_labs import layout as layouts
from moorings_labs.cluster import Cluster
from moorings_labs.pytest_plugin import MOORINGS, Watchdog, take_down, temporary_lab
from tests.support import upstream_versions

from .programs import PROGRAMS, UPSTREAM, ControlPlane, Keys

PODS = "10.64.0.0/16"
FILE = f"""
server: {{run: [api]}}
network: {{podCIDRs: [{PODS}]}}
storage: []
lab:
  profile: fast
  nodes:
  - {{name: server, roles: [server]}}
  - {{count: 3, cpu: 2, memory: 1Gi}}
"""
START_SECONDS = 60.0


def need(*names: str) -> None:
    """Fail where upstream's programs are not built."""
    missing = [name for name in names if not (UPSTREAM / name).exists()]
    if missing:
        pytest.fail(f"not built: {', '.join(missing)}; `scripts/upstream.sh {' '.join(missing)}` builds them")


@dataclass(frozen=True, slots=True)
class Driven:
    """A lab, and upstream's control plane that drives it."""

    cluster: Cluster
    plane: ControlPlane


@pytest.fixture(scope="session")
def on_moorings(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Driven]:
    """Return a lab of moorings whose server has only the API."""
    need(*PROGRAMS)
    directory, name = tmp_path_factory.mktemp("moorings"), f"u{os.getpid()}"
    file = directory / "cluster.yaml"
    file.write_text(FILE)
    watchdog = Watchdog(name)
    up = subprocess.Popen([*MOORINGS, "up", "-f", str(file), "--name", name, "--retain"], stderr=subprocess.PIPE)
    cluster = Cluster(name)
    plane = None
    try:
        plane = ControlPlane(directory, keys(name, directory), PODS)
        # Like upstream's, the server listens before the bootstrap roles exist, and the programs would log its refusals.
        cluster.wait_for("the API", lambda: cluster.kubectl("get", "--raw", "/readyz"), START_SECONDS)
        plane.start()  # nodes become ready by upstream's controllers, which give them their ranges of addresses
        _, told = up.communicate(timeout=180)
        assert up.returncode == 0, told.decode()
        yield Driven(cluster, plane)
    finally:
        if plane is not None:
            plane.close()
        up.kill()
        up.wait()
        import shutil

        shutil.copytree(layouts.root() / name / "nodes" / "server" / "server" / "audit", directory / "audit")
        watchdog.dismiss()
        take_down(name)


@pytest.fixture(scope="session")
def on_upstream(request: pytest.FixtureRequest) -> Iterator[Cluster]:
    """Return a lab that is upstream's throughout: it shows what the controllers log under their own API server."""
    lab = {"kubernetes": upstream_versions.section(), "nodes": [{"count": 3}]}
    with temporary_lab({"network": {"podCIDRs": [PODS]}, "storage": [], "lab": lab}, request) as cluster:
        yield cluster


def keys(name: str, directory: Path) -> Keys:
    """Wait for a lab's keys, and make a kubeconfig for each of upstream's programs. Raises TimeoutError."""
    root = layouts.root() / name
    accounts = root / "nodes" / "server" / "server" / "pki" / "sa.key"
    end = time.monotonic() + START_SECONDS
    while not (accounts.exists() and (root / "kubeconfig").exists()):
        if time.monotonic() > end:
            raise TimeoutError(f"lab {name} has no keys yet")
        time.sleep(0.05)
    url = yaml.safe_load((root / "kubeconfig").read_text())["clusters"][0]["cluster"]["server"]
    authority = Authority.load_or_create(root / "pki", name)
    found = {}
    for program in PROGRAMS:
        user = f"system:{program}"
        found[program] = directory / f"{program}.kubeconfig"
        found[program].write_bytes(kubeconfig(name, url, authority.cert_pem, user, authority.issue(user)))
    return Keys(found, accounts, root / "pki" / "ca.crt", root / "pki" / "ca.key")


@pytest.fixture(params=["moorings", pytest.param("upstream", marks=pytest.mark.oracle)])
def lab(request: pytest.FixtureRequest) -> Cluster:
    """Return the cluster of one API server, then that of the other."""
    if request.param == "upstream":
        return request.getfixturevalue("on_upstream")
    return request.getfixturevalue("on_moorings").cluster
