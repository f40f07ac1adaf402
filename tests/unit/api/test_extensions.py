"""The API server gets the kinds and guards of features from outside, and never runs without them."""

import pytest

from moorings_core.kubernetes.api.admission import extensions
from moorings_core.kubernetes.api.rest_storage import RestStorage
from moorings_core.kubernetes.store.memory import MemoryStore
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import MooringsError


def test_an_installation_with_stale_entry_points_is_refused(monkeypatch):
    monkeypatch.setattr(extensions, "entry_points", lambda group: {})
    extensions.registered.cache_clear()
    with pytest.raises(MooringsError, match="install moorings again"):
        RestStorage(ClusterConfig(), MemoryStore())
