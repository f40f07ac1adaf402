"""The skips that are not failures.

An entry names tests and a reason. If it depends on the machine, its condition asks the kernel and never the code under test:
otherwise a backend whose own check is broken would skip its whole contract and pass.
"""

from __future__ import annotations

import os
import re
import shutil
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

from tests.vm import machine

from .suite import ROOT


@dataclass(frozen=True, slots=True)
class Skip:
    """Regular expressions that are searched in a test's node id and in its reason."""

    tests: str
    reason: str
    applies: Callable[[], bool] = lambda: True


def _outside_vm() -> bool:
    return not machine.is_inside()


def _without_ipvs() -> bool:
    return _outside_vm() and not Path("/proc/net/ip_vs").exists()


def _without_cgroup2() -> bool:
    return " cgroup2 " not in Path("/proc/mounts").read_text()


def _with_io_controller() -> bool:
    controllers = Path("/sys/fs/cgroup/cgroup.controllers")
    return controllers.exists() and "io" in controllers.read_text().split()


def _without_history() -> bool:
    return not (ROOT / ".git").exists() or (ROOT / ".git/shallow").exists()


NOT_OFFERED_BY_THE_BACKEND = (
    Skip(r"test_cloud.py::TestNone::", "takes no parameters|is configured for 0 load balancers"),
    Skip(r"test_store.py::Test(Encrypted)?Memory::", "does not outlive its process|one server alone writes"),
    Skip(r"test_store.py::Test(Encrypted)?Sqlite::", "one server alone writes"),
    Skip(r"test_store.py::Test(Encrypted)?Etcd::", "files are not on this machine"),
    Skip(r"test_drivers.py::Test(Image|Hostpath)::", "does not offer CREATE_DELETE_SNAPSHOT"),
    Skip(r"storage_vm/test_contract.py::Test(Nfs|EncryptedImage)::", "does not offer CREATE_DELETE_SNAPSHOT"),
    Skip(r"test_pool.py::.*\[hostpath", "the pool has no devices"),
    Skip(r"test_pool.py::.*\[(image(?!-xfs)|hostpath)", "the driver offers no snapshots"),
    Skip(r"test_csi_sanity.py::.*\[hostpath-block\]", "directories are no block devices"),
    Skip(r"test_file_disks.py::TestFiles::", "these disks record no claims"),
    Skip(r"disks/test_libvirt.py::", "the cloud has no modify"),
)
RUN_BY_ANOTHER_AREA = (
    Skip(r"[Ii]pvs", "this kernel has no IP virtual servers", _without_ipvs),
    Skip(r"test_cluster_policy.py::", "this kernel has no SCTP sockets", _outside_vm),
    Skip(r"test_wireguard_module.py::", "this kernel has no WireGuard module", _outside_vm),
    Skip(r"/storage_vm/", "make test-all AREA=vm", _outside_vm),
    Skip(r"test_(systemd|nfs|conntrack_limit).py::", "make test-vm", _outside_vm),
    Skip(r"test_io_limits.py::", "`python -m tests.vm` has one", _outside_vm),
    Skip(r"libvirt", "the binding is missing|scripts/setup.sh libvirt brings", lambda: "MOORINGS_TEST_LIBVIRT" not in os.environ),
)
DEPENDING_ON_THE_MACHINE = (
    Skip(r"^tests/(unit|interface)/", r"\broot\b|other user", lambda: os.geteuid() != 0),
    Skip(r"ebpf|e2e/proxy/test_alone.py::", "no hierarchy of cgroup v2 is mounted", _without_cgroup2),
    Skip(r"test_services_of_two_families.py::", "this kernel has IP virtual servers", Path("/proc/net/ip_vs").exists),
    Skip(r"test_io_limits.py::", "this kernel can limit I/O", _with_io_controller),
    Skip(r"test_masquerade.py::", r"this machine tracks \d+ flows at most"),
    Skip(r"test_encryption.py::", "no process here can dump core"),
    Skip(r"test_validation.py::", "the temporary directory is on btrfs"),
    Skip(r"test_file_modes.py::", "this file system has no immutable files"),
    Skip(r"test_apt.py::", "this system has no apt", lambda: not shutil.which("apt-get")),
    Skip(r"^tests/e2e/install/", "micromamba is not installed", lambda: not shutil.which("micromamba")),
    Skip(r"test_(gate|damage|chains).py::|e2e/upgrades/", "needs the repository's history", _without_history),
    # The Go module proxy does not serve csi-driver-host-path, so set-up can't build it.
    Skip(r"test_foreign_drivers.py::", "MOORINGS_HOSTPATH_PLUGIN does not name"),
)
EXPECTED = (*NOT_OFFERED_BY_THE_BACKEND, *RUN_BY_ANOTHER_AREA, *DEPENDING_ON_THE_MACHINE)


def is_expected(node_id: str, reason: str) -> bool:
    """Whether this test may skip for this reason on this machine."""
    return any(re.search(skip.tests, node_id) and re.search(skip.reason, reason) and skip.applies() for skip in EXPECTED)
