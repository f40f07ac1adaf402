"""Every stored format has a version; data of a later release is refused by name and left as it is."""

import json
import sqlite3
import tomllib
from contextlib import closing
from pathlib import Path

import pytest

from moorings_cni.ipam import Ipam
from moorings_cni.journal import Journal
from moorings_core import release
from moorings_core.store.sqlite import SqliteStore
from moorings_labs import layout


def test_the_version_is_that_of_the_package():
    assert tomllib.loads((Path(__file__).parents[2] / "pyproject.toml").read_text())["project"]["version"] == release.VERSION


async def test_sqlite(tmp_path):
    await (await SqliteStore.open(tmp_path, {})).close()
    with closing(sqlite3.connect(tmp_path / "moorings.db")) as connection:
        assert connection.execute("PRAGMA user_version").fetchone() == (1,)
        connection.execute("PRAGMA user_version = 2")
    with pytest.raises(release.UnknownFormat, match=r"moorings\.db has the sqlite format '2', and moorings .* reads up to 1"):
        await SqliteStore.open(tmp_path, {})


@pytest.mark.parametrize(("name", "later"), [("pki", "2\n"), ("csi", "3\n")])
def test_directories(tmp_path, name, later):
    release.require_directory_format(name, tmp_path)
    assert (tmp_path / "format").read_text() == "1\n"
    (tmp_path / "format").write_text(later)
    with pytest.raises(release.UnknownFormat, match="install the release that wrote it"):
        release.require_directory_format(name, tmp_path)
    assert (tmp_path / "format").read_text() == later


def test_a_pool_keeps_the_version_that_encryption_gave_it(tmp_path):
    release.raise_directory_format("csi", tmp_path)
    release.require_directory_format("csi", tmp_path)
    assert (tmp_path / "format").read_text() == "2\n"


def test_the_address_journal(tmp_path):
    file = tmp_path / "journal"
    Ipam(Journal(file), "boot")
    later = json.dumps(json.loads(file.read_text()) | {"format": json.loads(file.read_text())["format"] + 1}) + "\n"
    file.write_text(later)
    with pytest.raises(release.UnknownFormat, match="the cni format '2'"):
        Ipam(Journal(file), "boot")
    assert file.read_text() == later


def test_the_state_of_a_lab(tmp_path, monkeypatch):
    monkeypatch.setenv(layout.ROOT, str(tmp_path))
    layout.State("a", 1, ()).save(layout.Layout("a", 1))
    file = tmp_path / "a/state.json"
    file.write_text(file.read_text().replace('"format": 1', '"format": 3'))
    with pytest.raises(layout.BrokenState, match="the lab format '3'"):
        layout.load("a")
