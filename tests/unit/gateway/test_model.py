"""Fragments as they are stored."""

import base64
import json

import pytest

from moorings_core.base.release import UnknownFormat
from moorings_gateway import model


def stored(content):
    return {"metadata": {"name": "one"}, "data": {model.KEY: base64.b64encode(json.dumps(content).encode()).decode()}}


def test_a_fragment_is_written_with_its_format():
    assert json.loads(base64.b64decode(model.encode({"rules": []})[model.KEY])) == {"rules": [], "format": 1}


@pytest.mark.parametrize("version", [{}, {"format": 1}])
def test_a_fragment_opens_with_and_without_a_format(version):
    assert model.decode(stored({"rules": [], **version})) == {"rules": []}


def test_a_later_format_is_refused_by_name():
    with pytest.raises(UnknownFormat) as refused:
        model.decode(stored({"format": 2}))
    assert "the Secret one has the gateway format '2'" in str(refused.value)
