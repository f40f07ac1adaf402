"""Names and limits of pod cgroups with both drivers, and the CPU shares of QoS classes."""

import json

import pytest
from hypothesis import given
from hypothesis import strategies as st

from moorings_core.kubernetes.cri.messages import has_systemd_cgroups
from moorings_core.kubernetes.kubelet.cgroup_drivers import Cgroupfs, DriverError, Systemd, driver, properties
from moorings_core.kubernetes.kubelet.qos_cpu_shares import QosCpuShares
from moorings_core.ports.runtime import Resources

from .builders import container, pod


@pytest.mark.parametrize(
    ("made", "expected"),
    [
        (Systemd(), "/kubepods.slice/kubepods-burstable.slice/kubepods-burstable-pod1234_abcd.slice"),
        (Cgroupfs(), "/kubepods/burstable/pod1234-abcd"),
        (Cgroupfs("/lab/node"), "/lab/node/kubepods/burstable/pod1234-abcd"),
    ],
)
def test_cgroups_have_the_kubelets_names(made, expected):
    path = made.path("kubepods", "burstable", "pod1234-abcd")
    assert (path, made.name(path.rpartition("/")[2])) == (expected, "pod1234-abcd")


def test_a_driver_that_cannot_be_served_is_refused_with_what_to_set():
    with pytest.raises(DriverError, match="set SystemdCgroup = false in containerd's configuration, or leave --cgroup out"):
        driver("/lab/node", systemd=True)


def test_systemd_slices_get_limits_as_properties():
    limits = Resources(cpu_shares=512, cpu_quota=150_000, cpu_period=100_000, memory=1 << 20)
    assert properties(limits, one=True) == ["CPUWeight=20", "CPUQuota=150.00%", "MemoryMax=1048576"]
    assert properties(Resources(cpu_shares=2), one=False) == ["CPUShares=2"]


@pytest.mark.parametrize("systemd", [True, False])
def test_the_cgroup_driver_is_read_from_containerds_configuration(systemd):
    runtimes = {"runc": {"options": {"SystemdCgroup": systemd}}, "other": {"options": {"SystemdCgroup": not systemd}}}
    assert has_systemd_cgroups(json.dumps({"containerd": {"defaultRuntimeName": "runc", "runtimes": runtimes}})) is systemd


def test_a_runtime_that_says_nothing_makes_its_cgroups_itself():
    assert [has_systemd_cgroups(text) for text in ("", "{}", "[crio]")] == [False] * 3


class Kernel(Cgroupfs):
    """Keeps the shares that are set; a group that is not there yet can't be limited."""

    def __init__(self):
        super().__init__()
        self.shares, self.missing = {}, set()

    def limit(self, path, limits):
        if path in self.missing:
            raise FileNotFoundError(path)
        self.shares[path] = limits.cpu_shares


def asks(uid, milli):
    found = pod(container(resources={"requests": {"cpu": f"{milli}m", "memory": "1Mi"}}))
    found["metadata"]["uid"] = uid
    return found


@given(st.lists(st.tuples(st.sampled_from("abc"), st.integers(0, 900))))
async def test_burstable_pods_weigh_what_those_that_are_left_ask_for(changes):
    kernel, left = Kernel(), {}
    weights = QosCpuShares(kernel)
    for uid, milli in changes:
        left[uid] = milli
        if milli:
            weights.count(asks(uid, milli))
        else:
            weights.drop(uid)
        weights.apply()
        assert kernel.shares == {"/kubepods/burstable": max(sum(left.values()) * 1024 // 1000, 2), "/kubepods/besteffort": 2}


async def test_a_class_without_a_group_gets_its_weight_once_it_has_one():
    kernel = Kernel()
    kernel.missing = {"/kubepods/besteffort"}
    weights = QosCpuShares(kernel)
    weights.apply()
    assert kernel.shares == {"/kubepods/burstable": 2}
    kernel.missing = set()
    weights.apply()
    assert kernel.shares["/kubepods/besteffort"] == 2


@pytest.mark.parametrize(("processes", "calls"), [("", [("stop", "pod.slice")]), ("7\n", [])])
def test_a_slice_is_stopped_only_without_processes(tmp_path, monkeypatch, processes, calls):
    commands = []
    monkeypatch.setattr("moorings_core.base.programs.run", lambda command, timeout: commands.append(tuple(command[1:])))
    for name, value in {"ROOT": tmp_path, "CONTROL": tmp_path}.items():
        monkeypatch.setattr(f"moorings_core.kubernetes.kubelet.cgroup_drivers.{name}", value)
    (tmp_path / "cgroup.controllers").touch()
    (tmp_path / "pod.slice/a.scope").mkdir(parents=True)
    (tmp_path / "pod.slice/a.scope/cgroup.procs").write_text(processes)
    Systemd().remove("/pod.slice")
    assert commands == calls
