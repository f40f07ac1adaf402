"""A suite of tests, and the files that belong to it."""

from __future__ import annotations

import functools
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).parents[2]
PYTEST = "pytest -q {files}"


@dataclass(frozen=True, slots=True)
class Suite:
    """Tests that one shell command runs. Fields that are lists are written as words."""

    area: str
    name: str
    paths: str = ""
    """Files and folders below tests/. A test file belongs to the suites that name it most exactly."""
    command: str = PYTEST
    """May use {files}, or {part} and {parts}: the number of a part from 1, and the number of parts"""
    parts: int = 1
    """By default the parts run one after another, and `make test-release` resumes between them."""
    minutes: float = 25
    """The time limit of each part, or of each batch of files"""
    setup: str = "tests"
    """Stages of scripts/setup.sh"""
    programs: str = ""
    """Arguments of scripts/upstream.sh"""
    covers: str = ""
    """The source folders that it tests, as `changes.folder_of` names them; `*` matches any text."""
    is_alone: bool = False
    """Whether it judges by time, so that nothing may run beside it. Single tests have the marker `alone`."""
    uses_proxy: bool = False
    """Whether it needs the user's proxy for a package index. Other tests would ask that proxy for their own servers."""

    def __str__(self) -> str:
        return f"{self.area}/{self.name}"

    def files(self, suites: Sequence[Suite]) -> list[str]:
        """Return its test files, without those that another of the suites names more exactly."""
        candidates = [file for file in all_files() if self._claim(file)]
        return [file for file in candidates if all(other._claim(file) <= self._claim(file) for other in suites)]

    def _claim(self, file: str) -> int:
        """Return the length of its longest path that contains a file, or 0."""
        return max((len(path) for path in self.paths.split() if f"{file}/".startswith(f"tests/{path}/")), default=0)


@functools.cache
def all_files() -> list[str]:
    """Return all test files, relative to the repository."""
    return sorted(str(file.relative_to(ROOT)) for file in (ROOT / "tests").rglob("test_*.py"))
