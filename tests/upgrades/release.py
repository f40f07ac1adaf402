"""The released commits, each installed below build/ with an environment of its own."""

from __future__ import annotations

import os
import platform
import shutil
import subprocess
from pathlib import Path

from moorings_core.base import file_lock
from tests.interface.releases import RELEASES

ROOT = Path(__file__).parents[2]
COMMIT = "94d2a0b"
SECOND = "06c70b10"
THIRD = "700cb9c1"
LATEST = RELEASES[-1].commit
FOR_LINUX_7 = {
    "cni/moorings_cni/policy/layout.py": "meta priority . meta l4proto . th dport @$D_range$V goto done",
    "proxy/moorings_proxy/layout.py": "daddr . meta l4proto . th dport . $FAMILY saddr != @fw drop",
}
"""Rules of the release that Linux 7.3 refuses; with `ct protocol` they mean the same"""
RESOLVE_PATH = "import os, sys; sys.path[:] = map(os.path.realpath, sys.path)\n"
"""A lab's nodes share one link to an environment. A program that runs on must keep its packages when the link moves for another node"""


def install(commit: str = COMMIT) -> Path:
    """Return its virtual environment."""
    tree = (ROOT / "build").resolve() / f"release-{commit}"
    tree.parent.mkdir(exist_ok=True)
    with file_lock.exclusive(tree.with_suffix(".lock"), create=True):  # several jobs of the queue may need it at once
        if not (tree / "installed").exists():
            _unpack_and_sync(commit, tree)
    return tree / ".venv"


def _unpack_and_sync(commit: str, tree: Path) -> None:
    shutil.rmtree(tree, ignore_errors=True)
    tree.mkdir(parents=True)
    archive = subprocess.run(["git", "archive", commit], cwd=ROOT, stdout=subprocess.PIPE, check=True).stdout
    subprocess.run(["tar", "-x", "-C", tree], input=archive, check=True)
    for name, rule in FOR_LINUX_7.items() if commit == COMMIT and int(platform.release().partition(".")[0]) >= 7 else ():
        (tree / name).write_text((tree / name).read_text().replace(rule, rule.replace("meta l4proto", "ct protocol")))
    environment = {name: value for name, value in os.environ.items() if name != "VIRTUAL_ENV"}
    uv = shutil.which("uv") or ROOT / "build/uv/bin/uv"
    subprocess.run([uv, "sync", "-q", "--frozen", "--python", "/usr/bin/python3"], cwd=tree, env=environment, check=True)
    (packages,) = tree.glob(".venv/lib/python*/site-packages")
    (packages / "resolve_path.pth").write_text(RESOLVE_PATH)
    (tree / "installed").touch()


def is_in_history() -> bool:
    """Whether this checkout has the commit: a shallow clone has not."""
    return subprocess.run(["git", "cat-file", "-e", COMMIT], cwd=ROOT, capture_output=True, check=False).returncode == 0


def label(commit: str) -> str:
    """Return how the documentation names a released commit, such as "release 0.3.0"."""
    return next(f"release {release.version}" for release in RELEASES if release.commit == commit)


def python(commit: str) -> str:
    """Return the interpreter of a release, which is installed if need be."""
    return str(install(commit) / "bin/python")


def command(environment: Path) -> list[str]:
    """Return the words that start `moorings` of an environment."""
    return [str(environment / "bin/python"), "-m", "moorings_core.cli"]
