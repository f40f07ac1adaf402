"""The proof of `explore` undoes fixes by replacing their text. It takes hours, so this notices at once when that text has changed."""

from pathlib import Path

import pytest

from tests.explore_proof.cases import REVERTED

ROOT = Path(__file__).parents[2]


@pytest.mark.parametrize("name", REVERTED)
def test_the_source_still_has_the_text_that_is_replaced(name):
    edit = REVERTED[name]
    assert (ROOT / edit.file).read_text().count(edit.old) == 1
