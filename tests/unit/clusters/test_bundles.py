import sys
import tarfile
import tomllib
import zipfile
from importlib import import_module, metadata
from pathlib import Path

import pytest
from packaging.specifiers import SpecifierSet
from packaging.tags import parse_tag

from moorings_core import cli
from moorings_core.base.extras import LAB_PACKAGES
from moorings_core.clusters.bundles import building, downloads, repacking
from moorings_core.clusters.bundles.bundle import Bundle
from moorings_core.clusters.bundles.platforms import PYTHONS, Platform
from moorings_core.clusters.bundles.wheels import BundleError, Wheel

ROOT = Path(__file__).parents[3]
DEBIAN = Platform("3.11", "x86_64", 36)


def wheel(directory, name, *requirements):
    path = directory / f"{name}-1-py3-none-any.whl"
    with zipfile.ZipFile(path, "w") as archive:
        archive.writestr(f"{name}-1.dist-info/METADATA", "".join(f"Requires-Dist: {line}\n" for line in requirements))
    return Wheel.read(path)


@pytest.fixture
def build(tmp_path, monkeypatch):
    """Build from a small moorings, and record what the index is asked for."""
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))
    root = wheel(
        tmp_path, "moorings", "scapy", "dnspython", "sortedcontainers", "backport; python_version < '3.12'", "sdk>=1; extra == 'gce'"
    )
    monkeypatch.setattr(repacking, "current_wheel", lambda *_: root)

    def download(requirement, platform):
        build.downloads.append(requirement)
        return wheel(tmp_path, requirement.partition(">")[0])

    def build(platform, extras=(), additions=()):
        build.downloads = []
        return building.build(platform, extras, tmp_path, additions)

    monkeypatch.setattr(downloads, "download", download)
    return build


def test_markers_are_those_of_the_hosts_and_installed_packages_need_no_index(build):
    assert [entry.name for entry in build(Platform("3.13", "aarch64")).wheels] == ["moorings", "sortedcontainers"]
    assert build.downloads == []
    assert build(DEBIAN, ["gce"]).server_only == {"sdk"}
    assert build.downloads == ["backport", "sdk>=1"]


def test_a_package_of_the_labs_is_bundled_only_for_a_backend_that_needs_it(build, tmp_path):
    backend = wheel(tmp_path, "backend", "dnspython")
    names = {entry.name for entry in build(DEBIAN, additions=[backend.path]).wheels}
    assert names & {"dnspython", "scapy"} == {"dnspython"}


def test_a_bundle_that_has_the_labs_packages_is_installed_whole(tmp_path):
    Bundle((wheel(tmp_path, "moorings", "scapy"), wheel(tmp_path, "scapy")), frozenset(), frozenset()).save(tmp_path / "bundle")
    Bundle.load(tmp_path / "bundle", tmp_path).write_upload(tmp_path / "node.tar", is_server=False)
    with tarfile.open(tmp_path / "node.tar") as archive:
        assert "scapy-1-py3-none-any.whl" in archive.getnames()


@pytest.mark.parametrize(("module", "package"), LAB_PACKAGES.items())
def test_only_a_plain_installation_has_the_labs_packages_and_others_say_so(module, package, monkeypatch, capsys):
    assert any(line.startswith(package) and "extra" not in line for line in metadata.requires("moorings"))
    assert f"--no-install-package={package} " in (ROOT / "Containerfile").read_text()
    monkeypatch.setitem(sys.modules, module, None)
    monkeypatch.setattr(cli, "group", lambda **_: import_module(module))
    with pytest.raises(SystemExit):
        cli.main()
    assert f"{package}, which is not installed: hosts' bundles and the image" in capsys.readouterr().err


def test_nodes_get_no_sdk_and_every_requirement_has_its_hash(build, tmp_path):
    bundle = build(DEBIAN, ["gce"])
    bundle.write_upload(tmp_path / "node.tar", is_server=False)
    with tarfile.open(tmp_path / "node.tar") as archive:
        lines = archive.extractfile("requirements.txt").read().decode().splitlines()
    assert set(lines) == {f"{entry.name}=={entry.version} --hash=sha256:{entry.sha256}" for entry in bundle.wheels if entry.name != "sdk"}


def test_a_saved_bundle_is_the_same_release_and_damage_is_refused(build, tmp_path):
    bundle = build(DEBIAN)
    file = tmp_path / "bundle"
    bundle.save(file)
    (tmp_path / "out").mkdir()
    assert Bundle.load(file, tmp_path / "out").release == bundle.release
    content = file.read_bytes()
    middle = content.index(b"sortedcontainers/sortedlist.py") + 200
    for damaged in (content[:middle], content[:middle] + b"12345678" + content[middle + 8 :], b"", b"machines: {}"):
        file.write_bytes(damaged)
        with pytest.raises(BundleError, match="is damaged or not a bundle"):
            Bundle.load(file, tmp_path / "out")


@pytest.mark.parametrize(
    ("tag", "runs"),
    [
        ("cp311-cp311-manylinux2014_x86_64", True),
        ("cp39-abi3-manylinux_2_34_x86_64", True),
        ("cp311-cp311-manylinux_2_39_x86_64", False),
        ("cp311-cp311-linux_x86_64", False),
        ("cp312-cp312-manylinux_2_28_x86_64", False),
        ("cp311-cp311-manylinux_2_28_aarch64", False),
    ],
)
def test_which_wheels_a_host_runs(tag, runs):
    assert DEBIAN.runs(parse_tag(tag)) is runs


def test_the_pythons_are_those_of_the_project():
    supported = SpecifierSet(tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["requires-python"])
    assert tuple(supported.filter(f"3.{minor}" for minor in range(30))) == PYTHONS
    assert f"3.{sys.version_info.minor}" in PYTHONS


@pytest.mark.slow
def test_the_wheel_of_a_clone_has_its_sources_and_is_reproducible(tmp_path):
    first, second = (repacking.current_wheel(metadata.distribution("moorings"), tmp_path / name) for name in "ab")
    assert first.sha256 == second.sha256
    with zipfile.ZipFile(first.path) as archive:
        names = archive.namelist()
    assert {"moorings_core/base/scheme/facts.json", "moorings_cni/__init__.py", "moorings_labs/topologies/demo.yaml"} <= set(names)
    assert not [name for name in names if name.endswith((".pth", ".pyc"))]


@pytest.mark.slow
@pytest.mark.parametrize("is_listed", [True, False])
def test_another_version_is_taken_only_if_the_index_lists_it(tmp_path, monkeypatch, is_listed):
    for name, value in {"XDG_CACHE_HOME": tmp_path, "PIP_NO_INDEX": 1, "PIP_FIND_LINKS": tmp_path}.items():
        monkeypatch.setenv(name, str(value))
    if is_listed:
        wheel(tmp_path, "rope")
    with pytest.raises(BundleError) as error:
        downloads.download("rope==2", DEBIAN)
    assert isinstance(error.value, downloads.NoSuchVersion) == is_listed


@pytest.mark.slow
def test_a_version_that_the_index_lacks_is_remembered_but_not_an_absent_index(tmp_path, monkeypatch):
    for name, value in {"XDG_CACHE_HOME": tmp_path, "PIP_NO_INDEX": 1, "PIP_FIND_LINKS": tmp_path}.items():
        monkeypatch.setenv(name, str(value))
    for _ in range(2):
        with pytest.raises(BundleError):
            downloads.download_if_listed("rope==2", DEBIAN)
    other_version = wheel(tmp_path, "rope")
    assert downloads.download_if_listed("rope==2", DEBIAN) is None
    other_version.path.unlink()
    assert downloads.download_if_listed("rope==2", DEBIAN) is None
