"""Reads the interface of a source tree, in a process that has the tree's packages and entry points in front of the installed ones."""

import json
import os
import subprocess
import sys
import tempfile
import tomllib
from importlib import metadata
from pathlib import Path

ROOT = Path(__file__).parents[2]


def take(tree, *, documented=(), names=()):
    """Return the interface of a tree. Its Python part has the `documented` dotted names, which must exist, and the recorded `names`."""
    with tempfile.TemporaryDirectory() as site:
        _write_metadata(tree, Path(site))
        path = [site, *(package.parent for package in packages(tree)), ROOT]
        process = subprocess.run(
            [sys.executable, "-m", "tests.interface.snapshot"],
            input=json.dumps({"tree": str(tree), "documented": list(documented), "names": list(names)}),
            env=os.environ | {"PYTHONPATH": os.pathsep.join(map(str, path))},
            cwd=site,
            capture_output=True,
            text=True,
            timeout=110,
        )
    if process.returncode:
        raise RuntimeError(f"the interface of {tree} can't be read:\n{process.stderr}")
    return json.loads(process.stdout)


def packages(tree):
    """Return the directories that go into the tree's wheel."""
    return [tree / package for package in _pyproject(tree)["tool"]["hatch"]["build"]["targets"]["wheel"]["packages"]]


def _pyproject(tree):
    return tomllib.loads((tree / "pyproject.toml").read_text())


def _write_metadata(tree, site):
    project = _pyproject(tree)["project"]
    lines = []
    for group, entries in {"console_scripts": project["scripts"], **project["entry-points"]}.items():
        lines += [f"[{group}]", *(f"{name} = {target}" for name, target in entries.items())]
    directory = site / "moorings-0.dist-info"
    directory.mkdir()
    (directory / "METADATA").write_text("Metadata-Version: 2.1\nName: moorings\nVersion: 0\n")
    (directory / "entry_points.txt").write_text("\n".join(lines))


def _items(tree, documented, names):
    from moorings_core.cli import group
    from tests.interface import cluster_file, command_line, python_names

    for name in {*names, *(name for dotted in documented for name in python_names.public_names(dotted))}:
        yield from python_names.items(name)
    for entry in metadata.distribution("moorings").entry_points:
        entry.load()  # one that is broken fails the snapshot
    yield from command_line.command_items(group)
    yield from cluster_file.items()
    for plugin in metadata.distribution("moorings").entry_points.select(group="pytest11"):
        yield from command_line.pytest_items(plugin.load())
    for extra in _pyproject(Path(tree))["project"].get("optional-dependencies", ()):
        yield f"extra {extra}", {}
    for name, module in sys.modules.items():
        if name.startswith("moorings_") and "." not in name and Path(module.__file__).parent not in packages(Path(tree)):
            raise RuntimeError(f"{name} was imported from {module.__file__}, which is not in the tree's wheel")


if __name__ == "__main__":
    json.dump(dict(_items(**json.load(sys.stdin))), sys.stdout, default=str)
