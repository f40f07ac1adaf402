"""A released commit, by default the last one, installed below build/ with an environment of its own."""

from __future__ import annotations

import subprocess
from pathlib import Path

from moorings_core.base import file_lock
from tests.interface.releases import LAST
from tests.stored_data import installation

ROOT = Path(__file__).parents[2]
LABEL = f"release {LAST.version}"
"""How the documentation names the last release"""
RESOLVE_PATH = "import os, sys; sys.path[:] = map(os.path.realpath, sys.path)\n"
"""A lab's nodes share one link to an environment. A program that runs on must keep its packages when the link moves for another node"""


def install(commit: str = LAST.commit) -> Path:
    """Return its virtual environment."""
    tree = (ROOT / "build").resolve() / f"release-{commit}"
    tree.parent.mkdir(exist_ok=True)
    with file_lock.exclusive(tree.with_suffix(".lock"), create=True):  # several jobs of the queue may need it at once
        if not (tree / "installed").exists():
            _unpack_and_sync(commit, tree)
    return tree / ".venv"


def _unpack_and_sync(commit: str, tree: Path) -> None:
    installation.build(commit, tree)
    (packages,) = tree.glob(".venv/lib/python*/site-packages")
    (packages / "resolve_path.pth").write_text(RESOLVE_PATH)
    (tree / "installed").touch()


def is_in_history() -> bool:
    """Whether this checkout has the commit: a shallow clone has not."""
    return subprocess.run(["git", "cat-file", "-e", LAST.commit], cwd=ROOT, capture_output=True, check=False).returncode == 0


def python() -> str:
    """Return the interpreter of the last release, which is installed if need be."""
    return str(install() / "bin/python")


def command(environment: Path) -> list[str]:
    """Return the words that start `moorings` of an environment."""
    return [str(environment / "bin/python"), "-m", "moorings_core.cli"]
