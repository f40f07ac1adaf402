"""Backends declare what they need, and everything else is derived from that."""

import ast
import runpy
import sys
from pathlib import Path

import pytest
from tests.support.packages import EXTENDING, importable, install
from tests.unit.clusters.hosts import CLEAN, host

from moorings_core.clusters.bundles import building
from moorings_core.clusters.lifecycle.host_checks import check_host
from moorings_core.clusters.lifecycle.packages import missing_packages
from moorings_core.config import ConfigError, backends, load_text
from moorings_core.config.needs import PORTS, all_needs
from moorings_core.config.typed_text import as_typed
from moorings_core.config.validation import validate
from moorings_labs.host import doctor

ROOT = Path(__file__).parents[3]
FERRY = "network: {backend: ferry, parameters: {relays: [{name: 1.10,\n port: %s}]}}"
COMMON_WORDS = {"builtin", "cri", "etcd", "external", "image", "memory", "nftables", "none", "sqlite"}
"""Also core's own backends, and words of other meanings"""
OTHER_MEANINGS = {
    "what a seed draws, which another installed package must not change": "labs/explore/catalog.py",
    "the kernel's kinds of interfaces": "labs/faults/selection.py labs/faults/impairments.py",
    "a kind of volume or file system": """core/kubernetes/api/admission core/kubernetes/apis core/kubernetes/kubelet/volumes
        core/base/scheme core/volumes/copier labs/node/silent_mounts.py""",
    "the program `ceph`": """core/clusters/lifecycle/ceph core/clusters/lifecycle/packages.py core/health/ceph_watch.py
        labs/node/ceph_machine.py""",
    "a kind of link": "core/kernel",
    "an extra, package or process": "core/base/extras.py core/clusters/uninstall/processes.py labs/host/host_packages.py",
    "what an earlier release did, or its interface has": "core/ports/cluster.py",
    "a platform that labs imitate": """labs/bundled/example_files.py labs/cli/demo.py labs/cli/like_options.py labs/cli/up.py labs/clouds
        labs/like labs/node/platform_environment.py labs/platform_record.py""",
    "what a lab provides in place of a site": "labs/ceph labs/networking/load_balancer_pool.py labs/node/seed.py",
}
"""The files that list such a name, by what it is there"""


@pytest.fixture
def ferry(tmp_path):
    """The declaration of the guide, with a backend in another module."""
    code = EXTENDING.read_text().split("```python\n")[2].split("```")[0].replace("ferry.backend", "ferry_backend")
    install(tmp_path, "ferry", code, "[moorings.backends]\nnetwork.ferry = ferry:FERRY\naddon.wrong = ferry:RELAY\n")
    (tmp_path / "ferry_backend.py").write_text("def create(context, parameters): return 'created'")
    with importable(tmp_path):
        yield


def test_one_entry_point_registers_a_backend_that_reading_does_not_import(ferry):
    assert validate(as_typed(FERRY % 1, "c"), "c").config.network.parameters == {"relays": [{"name": "1.10", "port": 1}]}
    with pytest.raises(ConfigError, match=r"c:2: network.parameters.relays\[0\].port: expected a whole number"):
        validate(FERRY % 0, "c")
    assert "ferry_backend" not in sys.modules
    assert backends.create("network", "ferry", None, {}) == "created"
    with pytest.raises(backends.BrokenBackend, match="has to be a Declaration"):
        backends.load("addon", "wrong")


def test_hosts_and_doctor_follow_the_needs_of_another_package(ferry, monkeypatch):
    config = load_text(FERRY % 1)
    assert missing_packages(config, ["node"], CLEAN.programs, "3.11") == ["socat"]
    assert missing_packages(config, ["server"], CLEAN.programs, "3.11") == []
    assert missing_packages(load_text("network: {backend: ferry}"), ["node"], CLEAN.programs, "3.11") == []
    assert building.packages_of(config) == {"ferry"}
    (finding,) = check_host(config, host(2, missing_modules={"tun", "vxlan"}))
    assert "no module tun" in finding.text
    monkeypatch.setattr("moorings_core.base.programs.SEARCH", "/nowhere")
    (check,) = (check for check in doctor.backend_checks() if check.name == "socat")
    assert "socat is not installed" in check.probe()
    assert (check.costs, check.packages()) == ("relays with network backend ferry", ["socat"])


@pytest.mark.parametrize(
    ("text", "extras"),
    [("storage: [{backend: gce}]", {"gce"}), ("server: {backups: {to: 's3://b'}}", {"aws"}), ("cloud: {backend: libvirt}", set())],
)
def test_servers_get_the_extras_that_have_wheels(text, extras):
    assert building.extras_of(load_text(text)) == extras


def test_the_image_and_the_reference_are_up_to_date():
    for path, text in runpy.run_path(str(ROOT / "scripts/backend_needs.py"))["files"]().items():
        assert path.read_text() == text, "run `make cli-reference`"


def test_setup_installs_the_declared_packages():
    rows = [line.split() for line in (ROOT / "scripts/programs.txt").read_text().splitlines() if not line.startswith("#")]
    declared = {program: need.packages for _, _, need in all_needs() for program in need.programs}
    assert [row for row in rows if row[1] in declared and row[3] not in declared[row[1]]] == []


def listed_words(file):
    for node in ast.walk(ast.parse(file.read_text())):
        if isinstance(node, ast.Dict | ast.List | ast.Set | ast.Tuple):
            yield from (child.value for child in ast.iter_child_nodes(node) if isinstance(child, ast.Constant))


def test_no_list_in_core_or_labs_names_a_backend():
    names = {name for port in PORTS for name in backends.installed(port)} - COMMON_WORDS
    found = set()
    for part in ("core", "labs"):
        package = ROOT / part / f"moorings_{part}"
        for file in package.rglob("*.py"):
            text = file.read_text()
            if any(f'"{name}"' in text for name in names) and names.intersection(listed_words(file)):
                found.add(f"{part}/{file.relative_to(package)}")
    known = tuple(path for paths in OTHER_MEANINGS.values() for path in paths.split())
    assert sorted(path for path in found if not path.startswith(known)) == [], "add a field to `Declaration` instead"
