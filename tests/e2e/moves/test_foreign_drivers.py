"""Moves from, to and between CSI drivers that nobody here wrote: two instances of kubernetes-csi's csi-driver-host-path.

The Go module proxy does not serve that driver, so MOORINGS_HOSTPATH_PLUGIN has to name its program `hostpathplugin`.
"""

import os

import pytest
import yaml

from tests.support.packages import install

from .writers import Writers

PLUGIN = os.environ.get("MOORINGS_HOSTPATH_PLUGIN", "")
pytestmark = [
    pytest.mark.lab,
    pytest.mark.timeout(400),
    pytest.mark.skipif(not PLUGIN, reason="MOORINGS_HOSTPATH_PLUGIN does not name the program of csi-driver-host-path"),
]
SNAPSHOTS = """
apiVersion: snapshot.storage.k8s.io/v1
kind: VolumeSnapshotClass
metadata: {name: first}
driver: first.example.com
deletionPolicy: Delete
"""


def foreign(name, backend="external", *, attach):
    driver = f"{name}.example.com"
    command = [PLUGIN, f"-drivername={driver}", "-endpoint=unix://{socket}", "-nodeid={node}", "-statedir={root}"]
    command += [f"-enable-attach={attach}", "-check-volume-lifecycle"]  # it refuses calls in an order that CSI forbids
    return {"name": name, "backend": backend, "parameters": {"driver": driver, "command": command, "attach": attach}}


def cluster(*storage):
    return yaml.safe_dump({"storage": list(storage), "lab": {"nodes": [{"name": "server", "roles": ["server"]}, {"count": 2}]}})


@pytest.mark.parametrize("block", [False, True], ids=["files", "block"])
def test_a_volume_moves_with_ours_on_neither_side_or_on_one(make_lab, tmp_path, monkeypatch, block):
    install(tmp_path / "site", "another", "", "[moorings.storage]\nanother = moorings_csi.external\n")  # a backend runs one driver
    monkeypatch.setenv("PYTHONPATH", str(tmp_path / "site"))
    first, second = foreign("first", attach=False), foreign("second", "another", attach=True)
    lab = make_lab(cluster(first, second, {"name": "image", "backend": "image"}))
    lab.apply(SNAPSHOTS)
    db = Writers(lab, "default").start("first", node="node-1", block=block)
    for words, backend, node in (
        (["--class", "second", "--size", "64Mi"], "second", "node-1"),
        (["--class", "first", "--node", "node-2"], "first", "node-2"),
        (["--class", "image"], "image", "node-2"),
        (["--class", "second"], "second", "node-2"),
    ):
        db.moorings("move", "data-db-0", *words)
        assert (db.backend(), db.get("pod", "db-0")["spec"]["nodeName"]) == (backend, node)
        db.goes_on()
        assert block or db.has_every_record()
    assert any("snapshot" in move["status"] for move in db.get("volumemoves")["items"])

    db.moorings("back", "data-db-0")
    assert db.backend() == "image"
    db.goes_on()
    assert block or db.has_every_record()
    db.moorings("forget", "--all")
    lab.wait_for("the foreign drivers have deleted their volumes", lambda: len(db.volumes()) == 1 and db.is_tidy())
    lab.wait_for("and detached them", lambda: not lab.get("volumeattachments")["items"])


def test_a_class_is_swapped_away_from_a_foreign_driver(make_lab):
    lab = make_lab(cluster(foreign("first", attach=True)))
    db = Writers(lab, "default").start("first", replicas=2)
    lab.moorings("swap", "storage", "first", "image", "--keep", "0s")
    assert [(db.backend(f"data-db-{number}"), db.has_every_record(f"db-{number}")) for number in range(2)] == [("image", True)] * 2
    lab.wait_for("it has deleted its volumes", lambda: len(db.volumes()) == 2)
    assert "the driver of external has no volumes left, and stops" in db.moorings("forget", "--all").stdout
    assert [each["metadata"]["name"] for each in lab.get("storageclasses")["items"]] == ["first"]
