"""For all unit tests: nothing changes an object once it is in an API server's cache, where whoever reads shares it."""

import orjson
import pytest

from moorings_core.kubernetes.api.cache.watch_cache import WatchCache


@pytest.fixture(autouse=True)
def cached_objects_stay_as_they_were_written(monkeypatch):
    """Compare every object that a test's caches hold, earlier states too, with the text that the store got."""
    caches, make = [], WatchCache.__init__

    def noted(self, store):
        make(self, store)
        caches.append(self)

    monkeypatch.setattr(WatchCache, "__init__", noted)
    yield
    for collection in (c for cache in caches for c in cache._collections.values()):
        earlier = [state for change in collection.history for state in (change.old, change.new) if state is not None]
        for state in (*collection.items.values(), *earlier):
            assert state.object == orjson.loads(state.body)
