"""The quick test of a label never passes one that the rules refuse."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from moorings_core.base.values import names

TEXTS = st.text("aZ0-_./=\n", max_size=6) | st.builds(str.__mul__, st.just("a"), st.integers(61, 65))


@given(TEXTS, TEXTS, TEXTS)
def test_a_usual_label_is_valid(prefix, name, value):
    for key in (name, f"{prefix}/{name}"):
        valid = not names.label_key(key) and not names.label_value(value)
        assert names.is_usual_label(key, value) == (valid and len(key) <= 63)


@pytest.mark.parametrize(("key", "value"), [("a=b", ""), ("a", "b=c"), ("a", "b\n"), ("A/b", "c"), ("a/b/c", "d"), ("", "")])
def test_an_invalid_label_is_not_usual(key, value):
    assert not names.is_usual_label(key, value)
