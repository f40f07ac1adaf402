"""The fixtures behind `tests.stored_data.copies.opens`."""

import json

import pytest
from tests.stored_data import files
from tests.stored_data.copies import Copy

from moorings_labs import layout
from moorings_labs.lab import read_lab


@pytest.fixture
def stored(request, tmp_path):
    """A copy of a release's sample."""
    sample, release = request.param
    return Copy(release, files.unpack(sample, release, tmp_path / "sample"))


@pytest.fixture
def lab_files(stored, tmp_path, monkeypatch):
    """The lab whose directory is in the sample, as its files describe it."""
    [state] = stored.path.rglob("state.json")
    name = json.loads(state.read_text())["name"]
    (tmp_path / name).symlink_to(state.parent)
    monkeypatch.setenv(layout.ROOT, str(tmp_path))
    return read_lab(name)
