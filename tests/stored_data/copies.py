"""Gives a test its own copy of a sample, once for each release that has written it."""

import json
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest

from .catalog import RELEASES, SAMPLES


@dataclass(frozen=True)
class Copy:
    """The files of a release's sample, in a directory of the test."""

    release: str
    path: Path

    def since(self, release: str) -> bool:
        """Whether this release or a later one has written the sample."""
        order = list(RELEASES)
        return order.index(self.release) >= order.index(release)

    def text(self, name: str) -> str:
        """Return the content of a file."""
        return (self.path / name).read_text()

    def json(self, name: str) -> Any:
        """Return the value of a JSON file."""
        return json.loads(self.text(name))


def opens(sample: str, since: str = "") -> pytest.MarkDecorator:
    """Run a test for each release's sample, which it gets as the fixture `stored`. since: the first release with what the test reads."""
    releases = SAMPLES[sample].releases
    first = releases.index(since) if since else 0
    cases = [pytest.param((sample, release), id=release) for release in releases[first:]]
    return pytest.mark.parametrize("stored", cases, indirect=True)
