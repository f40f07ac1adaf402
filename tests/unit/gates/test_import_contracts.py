"""The contracts of pyproject.toml refuse what they should, in a tree of empty packages."""

import subprocess
import sys
from pathlib import Path

import pytest
from tests.gates.suite import ROOT

ALLOWED = {
    "moorings_cloud.cli": "moorings_core.cli.options",
    "moorings_cni.standalone": "moorings_core.swaps.network.node",
    "moorings_core.cli.ca": "click",
}
FORBIDDEN = {
    "moorings_cni.component": "moorings_core.processes.agent.main",
    "moorings_csi.driver": "moorings_core.swaps.network.node",
    "moorings_proxy.dns": "moorings_core.kubernetes.kubelet.dns_config",
    "moorings_gateway.node": "moorings_core.cli.options",
    "moorings_core.clusters.install": "click",
    "moorings_labs.lifecycle": "click",
    "moorings_core.kubernetes.api": "moorings_core.volumes.api",
}


def package(tree, name):
    for part in name.split("."):
        tree /= part
        tree.mkdir(exist_ok=True)
        (tree / "__init__.py").touch()
    return tree / "__init__.py"


@pytest.mark.parametrize("violations", [{}, FORBIDDEN], ids=["kept", "broken"])
def test_backends_features_and_click_stay_in_their_place(tmp_path, violations):
    for real in ROOT.glob("*/moorings_*/**/__init__.py"):
        package(tmp_path, ".".join(real.relative_to(ROOT).parts[1:-1]))
    for importer, imported in (ALLOWED | violations).items():
        package(tmp_path, importer).write_text(f"import {imported}\n")
        if imported != "click":
            package(tmp_path, imported)
    command = [
        Path(sys.executable).with_name("lint-imports"),
        "--config",
        ROOT / "pyproject.toml",
        "--contract=backends",
        "--contract=click",
        "--contract=layers",
    ]
    result = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)
    assert result.returncode == bool(violations), result.stdout
    for importer, imported in violations.items():
        assert f"{importer} -> {imported}" in " ".join(result.stdout.split())
