"""Nodes on one switch."""

import pytest
from tests.support import bare_metal


@pytest.fixture
def segment():
    with bare_metal.segment() as made:
        yield made
