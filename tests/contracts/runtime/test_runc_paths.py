"""The real runc takes the agent's names of cgroups, with the driver that they are for; nothing is started."""

import json
import os
import subprocess

import pytest

from moorings_core.kubernetes.kubelet.cgroup_drivers import Cgroupfs, Systemd

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="runc needs root")
FORMAT = "expected cgroupsPath to be of format"


def containerds(parent: str) -> str:
    """Return what containerd gives runc for a pod's cgroup. Source: containerd, getCgroupsPath."""
    base = parent.rpartition("/")[2]
    return f"{base}:cri-containerd:abc" if base.endswith(".slice") else f"{parent}/abc"


@pytest.mark.parametrize(("driver", "refused"), [(Systemd(), False), (Cgroupfs(), True)], ids=["systemd", "cgroupfs"])
def test_systemds_manager_takes_slices_and_no_plain_paths(tmp_path, driver, refused):
    (tmp_path / "rootfs").mkdir()
    subprocess.run(["runc", "spec"], cwd=tmp_path, check=True)
    config = json.loads((tmp_path / "config.json").read_text())
    config["linux"]["cgroupsPath"] = containerds(driver.path("kubepods", "burstable", "pod11aa-22bb"))
    config["process"] |= {"terminal": False, "args": ["/none"]}  # where systemd runs, runc gets as far as this program, which is not there
    (tmp_path / "config.json").write_text(json.dumps(config))
    command = ["runc", "--root", str(tmp_path / "state"), "--systemd-cgroup", "create", "--bundle", str(tmp_path), f"moor-{os.getpid()}"]
    done = subprocess.run(command, capture_output=True, text=True, timeout=30, check=False)
    assert done.returncode != 0
    assert (FORMAT in done.stderr) is refused
