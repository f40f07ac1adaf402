"""The fixture behind `tests.stored_data.copies.opens`."""

import pytest
from tests.stored_data import files
from tests.stored_data.copies import Copy


@pytest.fixture
def stored(request, tmp_path):
    """A copy of a release's sample."""
    sample, release = request.param
    return Copy(release, files.unpack(sample, release, tmp_path / "sample"))
