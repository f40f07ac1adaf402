"""Every stored format has a version; data of a later release is refused by name and left as it is."""

import json
import re
import sqlite3
import tomllib
from contextlib import closing
from pathlib import Path

import pytest
import yaml
from packaging.version import Version

from moorings_cni.ipam import Ipam
from moorings_cni.journal import Journal
from moorings_core.base import release
from moorings_core.kubernetes.store.sqlite import SqliteStore
from moorings_labs import layout

ROOT = Path(__file__).parents[2]
IDENTIFIERS = r"[0-9A-Za-z-]+(\.[0-9A-Za-z-]+)*"
"""A pre-release or build metadata. Source: Semantic Versioning 2.0.0"""


def test_the_version_is_that_of_the_package():
    assert tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["version"] == release.VERSION
    locked = tomllib.loads((ROOT / "uv.lock").read_text())["package"]
    assert [package["version"] for package in locked if package["name"] == "moorings"] == [release.VERSION]


def test_the_chart_has_the_version_in_a_form_that_helm_takes():
    chart = yaml.safe_load((ROOT / "deploy/chart/Chart.yaml").read_text())
    assert chart["appVersion"] == release.VERSION
    assert Version(chart["version"]) == Version(release.VERSION)
    assert re.fullmatch(rf"\d+\.\d+\.\d+(-{IDENTIFIERS})?", chart["version"])


def test_the_version_fits_into_the_kubelets():
    assert re.fullmatch(IDENTIFIERS, release.VERSION)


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
    assert (tmp_path / "format").read_text() == f"{release.FORMATS[name]}\n"
    (tmp_path / "format").write_text(later)
    with pytest.raises(release.UnknownFormat, match="install the release that wrote it"):
        release.require_directory_format(name, tmp_path)
    assert (tmp_path / "format").read_text() == later


def test_a_directory_of_an_earlier_format_gets_the_present_version(tmp_path):
    (tmp_path / "format").write_text("1\n")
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
    file.write_text(file.read_text().replace('"format": 2', '"format": 3'))
    with pytest.raises(layout.BrokenState, match="the lab format '3'"):
        layout.load("a")
