"""Installs a released commit below build/, with the dependencies that it has locked."""

import os
import platform
import shutil
import subprocess
from pathlib import Path

from .catalog import RELEASES

ROOT = Path(__file__).parents[2]
REFUSED_RULES = {
    "cni/moorings_cni/policy/layout.py": "meta priority . meta l4proto . th dport @$D_range$V goto done",
    "proxy/moorings_proxy/layout.py": "daddr . meta l4proto . th dport . $FAMILY saddr != @fw drop",
}
"""The nftables rules of 0.1.0 that Linux 7 refuses. They mean the same with `ct protocol`, and no sample contains them"""


def interpreter(release: str, commit: str) -> Path:
    """Return the Python of a release, which is installed if need be."""
    tree = ROOT / "build/releases" / release
    if not (tree / "installed").exists():
        build(commit, tree)
        (tree / "installed").touch()
    return tree / ".venv/bin/python"


def build(commit: str, tree: Path) -> None:
    """Replace a directory with the source of a commit, and its environment `.venv`."""
    _unpack(commit, tree)
    if commit == RELEASES["0.1.0"] and int(platform.release().partition(".")[0]) >= 7:
        _replace_refused_rules(tree)
    _sync(tree)


def _unpack(commit: str, tree: Path) -> None:
    shutil.rmtree(tree, ignore_errors=True)
    tree.mkdir(parents=True)
    archive = subprocess.check_output(["git", "archive", commit], cwd=ROOT)
    subprocess.run(["tar", "-x", "-C", tree], input=archive, check=True)


def _replace_refused_rules(tree: Path) -> None:
    for name, rule in REFUSED_RULES.items():
        file = tree / name
        file.write_text(file.read_text().replace(rule, rule.replace("meta l4proto", "ct protocol")))


def _sync(tree: Path) -> None:
    environment = {name: value for name, value in os.environ.items() if name != "VIRTUAL_ENV"}
    uv = shutil.which("uv") or ROOT / "build/uv/bin/uv"
    subprocess.run([uv, "sync", "-q", "--frozen", "--python", "/usr/bin/python3"], cwd=tree, env=environment, check=True)
