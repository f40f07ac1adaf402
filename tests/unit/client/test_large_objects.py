"""Which objects controllers and the scheduler work on in a worker thread."""

from __future__ import annotations

from moorings_core.base.limits import LARGE_CACHED_BYTES
from moorings_core.client.large_objects import is_large


def test_managed_fields_do_not_make_an_object_large():
    text = "x" * LARGE_CACHED_BYTES
    assert is_large({"metadata": {"name": "a"}, "data": {"a": text}})
    assert is_large({"metadata": {"name": "a", "annotations": {"a": text}, "managedFields": []}})
    assert not is_large({"metadata": {"name": "a", "managedFields": [{"fieldsV1": {f"f:{text}": {}}}]}})


def test_a_large_object_is_known_without_encoding_it_whole():
    """All of 3 MB would hold up the event loop for 20 ms: what comes after the first part is not looked at."""
    never_encoded = object()
    for value in ({f"k{number}": "" for number in range(20_000)}, [{"a": "b"}] * 20_000, "x" * 3_000_000):
        assert is_large({"metadata": {"name": "a"}, "data": value, "last": never_encoded})
