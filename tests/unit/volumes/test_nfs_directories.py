"""The ids of NFS volumes, and their directories on any file system."""

import os

import pytest

from moorings_csi.errors import InvalidRequest
from moorings_csi.nfs import directories, handle

NAME = "pvc-0a1b2c3d-0000-1111-2222-333344445555"


@pytest.fixture
def export(tmp_path):
    descriptor = os.open(tmp_path, os.O_RDONLY | os.O_DIRECTORY)
    yield descriptor
    os.close(descriptor)


@pytest.mark.parametrize(
    ("server", "path", "export"),
    [("nas", "/", "nas:/"), ("fd00::1", "//srv//a b/", "[fd00::1]:/srv/a b"), ("10.0.0.1", "/a:/b", "10.0.0.1:/a:/b")],
)
@pytest.mark.parametrize("name", [NAME, "../../etc"])
def test_an_id_leads_back_to_its_directory(server, path, export, name):
    made = handle.of_request(name, {"server": server, "path": path})
    assert (made.export, handle.parse(made.id)) == (export, made)
    assert "/" not in made.directory


@pytest.mark.parametrize("volume_id", ["", "nas:/srv", "nas:/srv/home", f"nas:/srv/../{NAME}", f"-o:/{NAME}", f"nas:/{NAME}/data", NAME])
def test_other_ids_lead_nowhere(volume_id):
    assert handle.parse(volume_id) is None


@pytest.mark.parametrize(
    "parameters", [{"server": "nas"}, {"server": "nas:/srv", "path": "/"}, {"server": "nas", "path": "/", "share": "/"}]
)
def test_wrong_parameters_are_refused(parameters):
    with pytest.raises(InvalidRequest, match="of the StorageClass"):
        handle.of_request(NAME, parameters)


@pytest.mark.parametrize("left", [[], [directories.DRAFT]])
def test_an_interrupted_call_is_finished(tmp_path, export, left):
    for finish in (lambda: directories.delete(export, NAME), lambda: directories.create(export, NAME, 5)):
        (tmp_path / NAME).mkdir()
        for file in left:
            (tmp_path / NAME / file).write_text("{")
        finish()
    assert directories.create(export, NAME, 7) == 5
    assert sorted(os.listdir(tmp_path / NAME)) == ["data", "volume.json"]


def test_a_volume_is_not_reported_as_deleted_while_the_servers_disk_is_not_mounted(tmp_path, export):
    (tmp_path / "lost+found").mkdir()
    with pytest.raises(directories.NotOurs, match="disk is mounted"):
        directories.delete(export, NAME)
    (tmp_path / ".moorings").touch()
    directories.delete(export, NAME)


def test_a_tree_deeper_than_any_path_is_deleted_and_links_are_not_followed(tmp_path, export):
    (tmp_path / "outside").mkdir()
    (tmp_path / "outside/file").touch()
    directories.create(export, NAME, 1)
    current = os.open(tmp_path / NAME / "data", os.O_RDONLY)
    for _ in range(1100):
        os.symlink(tmp_path / "outside", b"link\xff", dir_fd=current)
        os.mkdir("deeper", dir_fd=current)
        parent, current = current, os.open("deeper", os.O_RDONLY, dir_fd=current)
        os.close(parent)
    os.close(current)
    for _ in range(2):
        directories.delete(export, NAME)
    assert {path.name for path in tmp_path.rglob("*")} == {".moorings", "outside", "file"}


@pytest.mark.parametrize("damage", ["renamed", "linked", "no record", "later format", "more files"])
def test_what_the_driver_did_not_make_is_not_deleted(tmp_path, export, damage):
    volume = tmp_path / NAME
    directories.create(export, "other" if damage == "renamed" else NAME, 1)
    if damage == "renamed":
        (tmp_path / "other").rename(volume)
    elif damage == "linked":
        volume.symlink_to(volume.rename(tmp_path / "moved"))
    elif damage == "no record":
        (volume / "volume.json").unlink()
    elif damage == "later format":
        (volume / "volume.json").write_text((volume / "volume.json").read_text().replace('"format": 1', '"format": 2'))
    else:
        (volume / "backup.tar").touch()
    (volume / "data/file").touch()
    with pytest.raises(directories.NotOurs):
        directories.delete(export, NAME)
    assert (volume / "data/file").exists()
