"""A suite of tests, and the shares into which it is divided for CI."""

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
    """Files and folders below tests/. A test file belongs to the suite that names it most exactly."""
    command: str = PYTEST
    """May use {files}, the test files of a share, or {part} and {parts}, its number from 1 and the number of shares"""
    parts: int = 1
    """The number of shares; each should take about five minutes on two cores"""
    setup: str = "tests"
    """Stages of scripts/setup.sh"""
    programs: str = ""
    """Arguments of scripts/upstream.sh"""


@dataclass(frozen=True, slots=True)
class Share:
    """One of several parts of a suite, or by default the whole suite."""

    suite: Suite
    part: int = 1
    parts: int = 1

    def __str__(self) -> str:
        return f"{self.suite.area}/{self.suite.name}" + (f" {self.part}/{self.parts}" if self.parts > 1 else "")

    def files(self, suites: Sequence[Suite]) -> list[str]:
        """Return its test files, without those that another of the suites names more exactly."""
        own_files = [file for file in all_files() if owner(file, [self.suite]) and owner(file, suites) == self.suite]
        return own_files if "{part}" in self.suite.command else own_files[self.part - 1 :: self.parts]

    def command(self, suites: Sequence[Suite]) -> str:
        """Return the shell command that runs it."""
        return self.suite.command.format(files=" ".join(self.files(suites)), part=self.part, parts=self.parts)


@functools.cache
def all_files() -> list[str]:
    """Return all test files, relative to the repository."""
    return sorted(str(file.relative_to(ROOT)) for file in (ROOT / "tests").rglob("test_*.py"))


def owner(file: str, suites: Sequence[Suite]) -> Suite | None:
    """Return the suite with the longest path that contains a file."""
    claims = {len(path): suite for suite in suites for path in suite.paths.split() if f"{file}/".startswith(f"tests/{path}/")}
    return claims[max(claims)] if claims else None


def shares(suites: Sequence[Suite]) -> list[Share]:
    """Return all shares in the order in which CI runs them: each suite once, then the remaining parts evenly mixed."""
    unordered = [Share(suite, part, suite.parts) for suite in suites for part in range(1, suite.parts + 1)]
    return sorted(unordered, key=lambda share: (share.part - 1) / share.parts)
