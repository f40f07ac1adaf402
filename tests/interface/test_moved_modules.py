"""Old import paths lead to the modules of today."""

import pkgutil
import subprocess
import sys
from importlib import import_module
from importlib.util import find_spec
from pathlib import Path

import pytest

from moorings_core.base.compatibility.moved_modules import FROM_IMPORTS, MOVED
from tests.interface.snapshot import ROOT

DELETED = {
    "moorings_core.http.http2.frames",
    "moorings_core.http.http2.hpack",
    "moorings_core.http.http2.huffman",
    "moorings_proxy.ebpf.stale_flows",
}
"""Internal modules without a successor"""


def test_an_old_name_is_the_same_module_and_hides_no_file():
    for old, new in (MOVED | FROM_IMPORTS).items():
        assert import_module(old) is import_module(new)
        assert import_module(new).__spec__.name == new
        assert not list(ROOT.glob(f"*/{old.replace('.', '/')}.py"))
        assert not list(ROOT.glob(f"*/{old.replace('.', '/')}/__init__.py"))


@pytest.mark.slow
def test_an_old_name_can_be_imported_from_its_old_package():
    """In a new process, because an earlier import leaves the module as an attribute of its package."""
    lines = []
    for old, new in MOVED.items():
        package, _, module = old.rpartition(".")
        lines.append(f"from {package} import {module} as module; assert module.__name__ == {new!r}, {old!r}")
    subprocess.run([sys.executable], input="\n".join(lines), text=True, check=True, timeout=100)


def test_the_modules_of_a_moved_package_are_loaded_once():
    assert import_module("moorings_core.cli.cis_checks.check") is import_module("moorings_core.health.cis.check")
    with pytest.raises(ModuleNotFoundError):
        import_module("moorings_core.cli.cis_checks.absent")
    assert find_spec("moorings_core.kubelet.absent") is None


def test_names_that_left_a_module_still_import():
    assert pkgutil.resolve_name("moorings_core.cli.server:serve") is pkgutil.resolve_name("moorings_core.processes.server.main:serve")
    assert callable(pkgutil.resolve_name("moorings_core.cli.backup:read_store"))
    assert not hasattr(import_module("moorings_core.cli.server"), "absent")


def test_an_old_name_runs_as_a_program_with_its_arguments(tmp_path):
    """A running server of 06c70b10 starts this module for each backup."""
    command = [sys.executable, "-m", "moorings_core.cli.scheduled_backup", tmp_path / "absent"]
    result = subprocess.run(command, input=f"server: {{backups: {{to: {tmp_path}}}}}", capture_output=True, text=True, timeout=60)
    assert result.returncode == 1
    assert str(tmp_path / "absent") in result.stderr and "Traceback" not in result.stderr


@pytest.mark.slow
@pytest.mark.parametrize("commit", ["06c70b10", "700cb9c1", "f66192ca"])
def test_every_module_of_a_release_imports(commit):
    """Of 94d2a0b only the recorded modules are kept: 06c70b10 had already renamed its internal ones."""
    listing = subprocess.run(["git", "ls-tree", "-r", "--name-only", commit], cwd=ROOT, capture_output=True, text=True)
    if listing.returncode:
        pytest.skip("needs the repository's history: git fetch --unshallow")
    names = [".".join(Path(file).with_suffix("").parts[1:]) for file in listing.stdout.split() if file.endswith(".py")]
    modules = [name.removesuffix(".__init__") for name in names if name.startswith("moorings_") and not name.endswith("__main__")]
    assert len(modules) > 1000
    assert {module for module in modules if not _imports(module)} == DELETED.intersection(modules)


def _imports(module):
    try:
        import_module(module)
    except ModuleNotFoundError as error:
        return error.name == "libvirt"  # an extra
    return True


def test_a_port_has_its_released_types_whichever_finder_loads_it():
    script = """
import sys, importlib.machinery, moorings_core
assert "moorings_core.ports.cloud" not in sys.modules
sys.meta_path.insert(0, importlib.machinery.PathFinder)
from moorings_core.ports.cloud import Instance
assert Instance("id", "node").state == "running"
"""
    subprocess.run([sys.executable, "-c", script], check=True, timeout=60)
