"""A source and a target on real file systems."""

from contextlib import closing

import pytest

from moorings_core.volumes.copier.rounds import Copy
from moorings_core.volumes.copier.target import LocalTarget
from tests.support.loop_filesystems import filesystem


@pytest.fixture
def source(request, tmp_path):
    with filesystem(tmp_path / "source", getattr(request, "param", "ext4")) as path:
        yield path


@pytest.fixture
def target(request, tmp_path):
    with filesystem(tmp_path / "target", getattr(request, "param", "xfs")) as path:
        yield path


@pytest.fixture
def copy(source, target):
    with closing(Copy(LocalTarget(str(target)))) as made:
        yield made
