import shutil

import pytest


@pytest.fixture
def root(tmp_path):
    """The place for a guest's root, which is too large to keep."""
    yield tmp_path / "root"
    shutil.rmtree(tmp_path / "root", ignore_errors=True)
