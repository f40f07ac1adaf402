"""Which suites cover the files that a submission changes."""

from __future__ import annotations

import fnmatch
import subprocess
from collections.abc import Collection, Sequence
from pathlib import PurePosixPath

from . import imports
from .catalog import SUITES
from .suite import ROOT, Suite

PACKAGE_PREFIX = "moorings_"
GROUPS = ("core/base", "core/kubernetes", "core/processes")
"""Folders whose subpackages have different suites"""
SHARED = ("tests", "tests/support", "tests/gates", "testing", "labs/pytest_support")
"""Folders whose Python code nearly all suites use"""
SHARED_FILES = ("pyproject.toml", "uv.lock", "Makefile", "labs/moorings_labs/cluster.py", "labs/moorings_labs/pytest_plugin.py")


def git(*words: str) -> str:
    """Return the output of git. Raises CalledProcessError."""
    return subprocess.run(["git", *words], cwd=ROOT, capture_output=True, text=True, check=True).stdout


def since(commit: str) -> list[str]:
    """Return the files that differ from a commit; for a renamed one, both names. Raises CalledProcessError."""
    return git("diff", "--name-only", "--no-renames", "-z", commit, "--").split("\0")[:-1]


def folder_of(file: str) -> str:
    """Return the first two folders of a path, without its Python package and GROUPS.

    For core/moorings_core/kubernetes/api/access/rbac.py, that is "core/api".
    """
    folders = [name for name in PurePosixPath(file).parent.parts if not name.startswith(PACKAGE_PREFIX)]
    if "/".join(folders[:2]) in GROUPS:
        del folders[1]
    return "/".join(folders[:2])


def covers(suite: Suite, folder: str) -> bool:
    """Whether a suite tests a source folder."""
    return any(fnmatch.fnmatchcase(folder, pattern) for pattern in suite.covers.split())


def covering(suites: Sequence[Suite], files: Collection[str]) -> list[Suite]:
    """Return the suites that test any of the files, or whose own tests or support code they are."""
    if any(file in SHARED_FILES or _is_shared(file) for file in files):
        return list(suites)
    folders = set(map(folder_of, files))
    tests = [file for file in files if file.startswith("tests/")]
    pages = [file for file in files if file.startswith("docs/")]
    return [suite for suite in suites if any(covers(suite, folder) for folder in folders) or _uses(suite, tests) or _reads(suite, pages)]


def _reads(suite: Suite, pages: Sequence[str]) -> bool:
    """Tests run the examples of pages that they name."""
    if not pages:
        return False
    texts = ((ROOT / file).read_text() for file in imports.closure(suite.files(SUITES)))
    return any(page in text for text in texts for page in pages)


def _is_shared(file: str) -> bool:
    return file.endswith(".py") and folder_of(file) in SHARED


def _uses(suite: Suite, changed: Sequence[str]) -> bool:
    """Whether it runs one of the changed files, has tests beside or below a changed support file, or imports one."""
    if not changed:
        return False
    own = suite.files(SUITES)
    support = [PurePosixPath(file) for file in changed if not PurePosixPath(file).name.startswith("test_")]
    if set(own) & set(changed) or any(file.startswith(f"{path.parent}/") for file in own for path in support):
        return True
    return not imports.closure([*own, *imports.named_in(suite.command)]).isdisjoint(changed)
