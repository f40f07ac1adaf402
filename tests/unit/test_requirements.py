"""What pyproject.toml has installed is what the code imports: the whole, and each part that runs alone."""

import contextlib
import functools
import sys
import tomllib
from importlib import metadata
from pathlib import Path

import grimp
import pytest
from packaging.requirements import Requirement
from packaging.utils import canonicalize_name

PROJECT = tomllib.loads((Path(__file__).parents[2] / "pyproject.toml").read_text())
OURS = ("moorings_core", "moorings_cni", "moorings_csi", "moorings_proxy", "moorings_cloud", "moorings_labs", "moorings_testing")
BESIDE_SCRIPTS = ("clean_start", "root_filesystem", "service", "unit_files")
"""Our modules that a node's PID 1 and a bare machine's service manager import without their package"""
NODE = ("moorings_core.cli.agent", "moorings_core.kubernetes.cri", "moorings_core.volumes.copier")
PARTS = {
    "proxy": ("moorings_proxy",),
    "cni": ("moorings_cni", "moorings_core.kernel.wireguard"),  # one of its modules runs as a child process
    "csi": ("moorings_csi",),
    "agent": (*NODE, "moorings_proxy", "moorings_cni", "moorings_csi", "moorings_cloud"),
}
DISTRIBUTIONS = {module: canonicalize_name(found[0]) for module, found in metadata.packages_distributions().items()} | {
    "google": "protobuf",
    "libvirt": "libvirt-python",  # installed only where libvirt is
}


@pytest.fixture(scope="module")
def graph():
    return grimp.build_graph(*OURS, include_external_packages=True, exclude_type_checking_imports=True, cache_dir=None)


def imported(graph, roots) -> set[str]:
    """Return the distributions whose modules these packages import, and what they import: at their start or later."""
    inside = {module for root in roots for module in (root, *graph.find_descendants(root))}
    reached = inside.union(*map(graph.find_upstream_modules, inside))
    outside = {module.split(".")[0] for module in reached} - {*OURS, *BESIDE_SCRIPTS} - sys.stdlib_module_names
    return {DISTRIBUTIONS[module] for module in outside} - of_extras()


@functools.cache
def of_extras() -> frozenset[str]:
    """Return what comes only with an extra, such as the SDK of a cloud and what that brings."""
    project = PROJECT["project"]
    with_extras = (entry for entries in project["optional-dependencies"].values() for entry in entries)
    return frozenset(brought(with_extras) - set(required(project["dependencies"])))


def brought(entries) -> set[str]:
    """Return the names of requirements, and of all that these require in turn."""
    found, waiting = set(), [Requirement(entry) for entry in entries]
    while waiting:
        requirement = waiting.pop()
        name = canonicalize_name(requirement.name)
        if name not in found and (requirement.marker is None or requirement.marker.evaluate({"extra": ""})):
            found.add(name)
            with contextlib.suppress(metadata.PackageNotFoundError):
                waiting += [Requirement(entry) for entry in metadata.requires(name) or ()]
    return found


def required(entries) -> dict[str, str]:
    """Return the requirements by name, those of included groups among them."""
    found = {}
    for entry in entries:
        if isinstance(entry, dict):
            found |= required(PROJECT["dependency-groups"][entry["include-group"]])
        else:
            found[Requirement(entry).name] = entry
    return found


def test_the_whole_needs_what_is_imported(graph) -> None:
    runners = {"pytest", "pytest-asyncio"}  # whoever runs the plugins and contracts of the test kit brings them
    assert set(required(PROJECT["project"]["dependencies"])) == imported(graph, OURS) - runners


@pytest.mark.parametrize("part", PARTS)
def test_a_part_alone_needs_what_it_imports(graph, part: str) -> None:
    needed = required(PROJECT["dependency-groups"][part])
    assert set(needed) == imported(graph, PARTS[part])
    assert needed.items() <= required(PROJECT["project"]["dependencies"]).items()
