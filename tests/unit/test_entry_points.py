"""Entry points and versions are found as importlib.metadata finds them, without importing it."""

import shutil
import subprocess
import sys
from importlib import metadata

import pytest

from moorings_core.base.entry_points import EntryPoint, entry_points, version
from tests.support.packages import importable, install

ODD = "# comment\r\n[moorings.test]\r\n\r\n plain=odd\r\nnested = odd : Outer.inner [extra]\r\n[other]\r\nplain = odd\r\n"
MODULE = "class Outer:\n    inner = 7\n"


def test_all_installed_entry_points_and_versions_equal_those_of_the_library():
    known = metadata.entry_points()
    assert sorted(entry_points("")) == sorted((group, e.name, e.value) for group in known.groups for e in known.select(group=group))
    assert [version(name) for name in ("moorings", "PyYAML", "pytest-asyncio")] == [
        metadata.version(name) for name in ("moorings", "PyYAML", "pytest-asyncio")
    ]


@pytest.mark.parametrize("zipped", [False, True])
def test_modules_nested_attributes_and_extras_are_loaded_also_from_a_zip_file(tmp_path, monkeypatch, zipped):
    install(tmp_path / "site", "odd", MODULE, ODD)
    monkeypatch.syspath_prepend(shutil.make_archive(tmp_path / "site", "zip", tmp_path / "site") if zipped else tmp_path / "site")
    found = {entry.name: entry.load() for entry in entry_points("moorings.test")}
    del sys.modules["odd"]
    assert (sorted(found), found["plain"].__name__, found["nested"], version("Odd")) == (["nested", "plain"], "odd", 7, "1.0")


def test_of_two_copies_of_a_package_the_first_on_the_path_counts(tmp_path):
    for name in ("first", "second"):
        install(tmp_path / name, "twice", "", f"[moorings.test]\n{name} = twice\n")
    with importable(tmp_path / "second"), importable(tmp_path / "first"):
        assert entry_points("moorings.test") == [EntryPoint("moorings.test", "first", "twice")]


@pytest.mark.slow
def test_an_agent_imports_no_large_package_that_it_does_not_use():
    script = """
import sys, moorings_core.cli.agent
from moorings_core.config.backends import load
for backend in ("runtime cri", "network vxlan", "proxy nftables", "storage image", "cloud metal"):
    load(*backend.split())
print(*{"email", "zipfile", "html", "numpy", "cryptography"} & set(sys.modules))
"""
    assert subprocess.run([sys.executable, "-c", script], capture_output=True, text=True, check=True).stdout == "\n"


def test_an_agent_has_shutil_without_the_libraries_for_archives():
    code = "import moorings_core.cli as c, sys; c.import_shutil_without_archives(); print('shutil' in sys.modules, 'lzma' in sys.modules)"
    done = subprocess.run([sys.executable, "-c", f"{code}; import lzma"], capture_output=True, text=True, check=True)
    assert done.stdout == "True False\n"
