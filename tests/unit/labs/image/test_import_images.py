"""An import that does not end is one clear line, and large images have more time."""

import tarfile
from types import SimpleNamespace

import pytest

from moorings_labs.image.image_store import StoredArchive
from moorings_labs.lab import LabTimeout
from moorings_labs.lifecycle import image_loading


@pytest.fixture
def archive(tmp_path):
    path = tmp_path / "web.tar"
    with tarfile.open(path, "w") as made:
        made.add(__file__, "manifest.json")
    return path


def test_import_that_does_not_end_names_node_and_image(archive, monkeypatch):
    monkeypatch.setattr(image_loading.node_namespaces, "enter", lambda *_: ["sh", "-c", "sleep 60"])
    monkeypatch.setattr(image_loading, "IMPORT_SECONDS", 0.0)
    monkeypatch.setattr(image_loading, "IMPORT_BYTES_PER_SECOND", archive.stat().st_size * 5.0)
    plan = SimpleNamespace(socket=archive, is_runtime_listening=lambda: True, layout=None, node=SimpleNamespace(name="node-1"))
    with pytest.raises(LabTimeout, match=r"node node-1: importing web\.tar did not finish within 0s"):
        image_loading._import(plan, StoredArchive(archive, ()), "web.tar")
