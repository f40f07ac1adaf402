"""/metrics/cadvisor: the values are what cAdvisor makes of the same files, the labels those of upstream's kubelet.

Source: cAdvisor's metrics/prometheus.go, container/common/helpers.go and container/libcontainer/handler.go; upstream's
pkg/kubelet/server/server.go.
"""

import asyncio
import types

import pytest
from prometheus_client.parser import text_string_to_metric_families

from moorings_core.kubernetes.kubelet import cadvisor_metrics, cgroup_drivers, cgroup_reader
from moorings_core.kubernetes.kubelet.cadvisor_exposition import Exposition
from moorings_core.kubernetes.kubelet.cadvisor_metrics import CadvisorMetrics
from moorings_core.kubernetes.kubelet.cgroup_drivers import Cgroupfs, Systemd
from moorings_core.kubernetes.kubelet.cgroup_reader import interfaces
from moorings_core.kubernetes.kubelet.cgroup_stats import Value, legacy, unified
from moorings_core.kubernetes.kubelet.node_status import NodeFacts
from moorings_core.ports.runtime import POD_UID, ContainerState, RuntimeFailure, SandboxState

UNIFIED = {
    "cpu.stat": "usage_usec 2500000\nuser_usec 1500000\nsystem_usec 1000000\nnr_periods 40\nnr_throttled 7\nthrottled_usec 350000\n"
    "nr_bursts 0\nburst_usec 0\n",
    "cpu.max": "50000 100000\n",
    "cpu.weight": "20\n",
    "memory.current": "104857600\n",
    "memory.stat": "anon 41943040\nfile 52428800\nkernel_stack 49152\npagetables 131072\ninactive_file 20971520\nactive_file 31457280\n",
    "memory.swap.current": "4096\n",
    "memory.max": "268435456\n",
    "memory.events": "low 0\nhigh 0\nmax 12\noom 2\noom_kill 1\noom_group_kill 0\n",
    "io.stat": "254:0 rbytes=2702336 wbytes=8192 rios=97 wios=2 dbytes=0 dios=0\n259:0 \n",
    "cgroup.procs": "17\n18\n",
}
LEGACY = {
    "cpuacct.usage": "2500000000\n",
    "cpuacct.stat": "user 150\nsystem 100\n",
    "cpu.stat": "nr_periods 40\nnr_throttled 7\nthrottled_time 350000000\nnr_bursts 0\nburst_time 0\n",
    "cpu.shares": "512\n",
    "cpu.cfs_quota_us": "50000\n",
    "cpu.cfs_period_us": "100000\n",
    "memory.usage_in_bytes": "104857600\n",
    "memory.stat": "cache 0\nrss 0\nswap 0\ninactive_file 0\ntotal_cache 52428800\ntotal_rss 41943040\n"
    "total_swap 4096\ntotal_inactive_file 20971520\n",
    "memory.failcnt": "12\n",
    "memory.limit_in_bytes": "268435456\n",
    "memory.oom_control": "oom_kill_disable 0\nunder_oom 0\noom_kill 1\n",
    "blkio.throttle.io_service_bytes_recursive": "254:0 Read 2702336\n254:0 Write 8192\n254:0 Total 2710528\nTotal 2710528\n",
    "blkio.throttle.io_serviced_recursive": "254:0 Read 97\n254:0 Write 2\n254:0 Total 99\nTotal 99\n",
    "cgroup.procs": "17\n18\n",
}
SAME = {
    ("container_cpu_usage_seconds_total", "total"): 2.5,
    ("container_cpu_user_seconds_total", ""): 1.5,
    ("container_cpu_system_seconds_total", ""): 1.0,
    ("container_cpu_cfs_periods_total", ""): 40,
    ("container_cpu_cfs_throttled_periods_total", ""): 7,
    ("container_cpu_cfs_throttled_seconds_total", ""): 0.35,
    ("container_spec_cpu_quota", ""): 50000,
    ("container_spec_cpu_period", ""): 100000,
    ("container_memory_usage_bytes", ""): 100 << 20,
    ("container_memory_working_set_bytes", ""): 80 << 20,
    ("container_memory_rss", ""): 40 << 20,
    ("container_memory_cache", ""): 50 << 20,
    ("container_memory_swap", ""): 4096,
    ("container_spec_memory_limit_bytes", ""): 256 << 20,
    ("container_oom_events_total", ""): 1,
    ("container_fs_reads_bytes_total", "254:0"): 2702336,
    ("container_fs_reads_total", "254:0"): 97,
    ("container_fs_writes_bytes_total", "254:0"): 8192,
    ("container_fs_writes_total", "254:0"): 2,
    ("container_processes", ""): 2,
}
NET_DEV = """Inter-|   Receive                                                |  Transmit
 face |bytes    packets errs drop fifo frame compressed multicast|bytes    packets errs drop fifo colls carrier compressed
    lo:     840      10    0    0    0     0          0         0      840      10    0    0    0     0       0          0
  eth0: 4311216    3052    1    2    0     0          0         0  1289011    2911    3    4    0     0       0          0
vethab: 1 1 0 0 0 0 0 0 1 1 0 0 0 0 0 0
mo1234: 1 1 0 0 0 0 0 0 1 1 0 0 0 0 0 0
"""


def measured(how, files):
    return {(v.metric, v.label): v.value for v in how(lambda file: files.get(file, ""))}


@pytest.mark.parametrize(
    ("how", "files", "own"),
    [
        (unified, UNIFIED, {("container_spec_cpu_shares", ""): 500, ("container_memory_failcnt", ""): 0}),
        (legacy, LEGACY, {("container_spec_cpu_shares", ""): 512, ("container_memory_failcnt", ""): 12}),
    ],
)
def test_both_versions_of_cgroups_give_the_same_metrics(how, files, own):
    assert measured(how, files) == SAME | own


@pytest.mark.parametrize(
    ("how", "files"),
    [
        (unified, UNIFIED | {"cpu.max": "max 100000\n", "memory.max": "max\n"}),
        (legacy, LEGACY | {"cpu.cfs_quota_us": "-1\n", "memory.limit_in_bytes": "9223372036854771712\n"}),
    ],
)
def test_without_limits_there_is_no_throttling_and_the_memory_limit_is_0(how, files):
    found = measured(how, files)
    assert found["container_spec_memory_limit_bytes", ""] == 0
    assert not [metric for metric, _ in found if "cfs" in metric or metric == "container_spec_cpu_quota"]


def test_a_cgroup_that_only_gets_idle_cpu_has_no_shares():
    """cpu.weight is 0 where cpu.idle is 1. Source: kernel documentation, cgroup-v2."""
    assert measured(unified, UNIFIED | {"cpu.weight": "0\n"})["container_spec_cpu_shares", ""] == 0


def test_the_root_of_cgroup_v2_has_the_memory_that_its_statistics_add_up_to():
    found = measured(unified, {name: UNIFIED[name] for name in ("cpu.stat", "memory.stat", "io.stat", "cgroup.procs")})
    assert found["container_memory_usage_bytes", ""] == 90 << 20
    assert found["container_memory_working_set_bytes", ""] == 70 << 20
    assert ("container_memory_swap", "") not in found


def test_interfaces_count_but_for_loopback_and_the_ends_of_other_pods_links():
    found = {(v.metric.removeprefix("container_network_"), v.label): v.value for v in interfaces(NET_DEV, frozenset({"mo1234"}))}
    assert found == {
        ("receive_bytes_total", "eth0"): 4311216, ("receive_packets_total", "eth0"): 3052,
        ("receive_errors_total", "eth0"): 1, ("receive_packets_dropped_total", "eth0"): 2,
        ("transmit_bytes_total", "eth0"): 1289011, ("transmit_packets_total", "eth0"): 2911,
        ("transmit_errors_total", "eth0"): 3, ("transmit_packets_dropped_total", "eth0"): 4,
    }  # fmt: skip


def test_a_pod_with_very_many_interfaces_is_cut_short():
    text = "\n\n" + "".join(f"e{i}: {'1 ' * 16}\n" for i in range(5000))
    assert len(list(interfaces(text))) == 8 * cgroup_reader.MAX_INTERFACES


def test_names_that_pods_choose_add_no_lines():
    told, name = Exposition(), 'a"} 1\\'
    told.add({"pod": "p"}, [Value("container_network_receive_bytes_total", 5, name)], 1.0)
    ((sample,),) = [family.samples for family in text_string_to_metric_families(b"".join(told.families()).decode())]
    assert (sample.labels, sample.value, sample.timestamp) == ({"pod": "p", "interface": name}, 5, 1)


class Runtime:
    """Knows the image of its sandboxes; `away` calls fail first."""

    def __init__(self, away=0):
        self.away = away

    async def sandbox_image(self, sandbox):
        self.away -= 1
        if self.away >= 0:
            raise RuntimeFailure("NOT_FOUND", "gone")
        return "registry.k8s.io/pause:3.10"


UID, SANDBOX, MAIN = "1234-abcd", "a" * 64, "b" * 64
LABELS = {POD_UID: UID, "io.kubernetes.pod.name": "web", "io.kubernetes.pod.namespace": "shop", "io.kubernetes.container.name": "main"}


@pytest.fixture
def node(tmp_path, monkeypatch):
    """Return what makes the metrics of a node with one pod, whose cgroups are files of version 2."""
    monkeypatch.setattr(cgroup_reader, "ROOT", tmp_path)
    monkeypatch.setattr(cgroup_drivers, "ROOT", tmp_path)
    (tmp_path / "cgroup.controllers").write_text("cpu io memory pids\n")

    def make(driver, base, pod, *inner, runtime=None):
        for path in (base, f"{base}{pod}", *(f"{base}{pod}/{name}" for name in inner)):
            (tmp_path / path.lstrip("/")).mkdir(parents=True, exist_ok=True)
            for name, text in UNIFIED.items():
                (tmp_path / path.lstrip("/") / name).write_text(text if name != "cgroup.procs" else "")
        contents = (
            [SandboxState(SANDBOX, "web", "shop", UID, 0, True, 1000.5, LABELS)],
            [ContainerState(MAIN, SANDBOX, "main", 0, "running", 1001.5, LABELS)],
        )
        status = {"containerStatuses": [{"name": "main", "image": "docker.io/library/nginx:1"}]}
        items = {"web": {"metadata": {"uid": UID}, "spec": {"containers": [{"name": "main", "image": "nginx:1"}]}, "status": status}}
        pods = types.SimpleNamespace(runtime_contents=contents, pods=types.SimpleNamespace(items=items))
        facts = NodeFacts("node", (), {}, tmp_path, cpu=1.5, memory=1 << 30)
        return CadvisorMetrics(runtime or Runtime(), pods, driver, base, facts)

    return make


def samples(text, metric):
    return [s for family in text_string_to_metric_families(text.decode()) for s in family.samples if s.name == metric]


@pytest.mark.parametrize(
    ("driver", "base", "pod", "names"),
    [
        (Cgroupfs("/lab/node"), "/lab/node", f"/kubepods/burstable/pod{UID}", (SANDBOX, MAIN)),
        (
            Systemd(), "", "/kubepods.slice/kubepods-burstable.slice/kubepods-burstable-pod1234_abcd.slice",
            (f"cri-containerd-{SANDBOX}.scope", f"cri-containerd-{MAIN}.scope"),
        ),
        (Cgroupfs(), "", f"/kubepods/pod{UID}", (f"crio-{SANDBOX}", f"crio-{MAIN}")),
    ],
)  # fmt: skip
async def test_cgroups_have_the_kubelets_labels(node, driver, base, pod, names):
    text = await node(driver, base, pod, *names, f"crio-conmon-{MAIN}", "somebody-else").text()
    order = ("id", "namespace", "pod", "container", "name", "image")
    found = [tuple(s.labels[name] for name in order) for s in samples(text, "container_last_seen")]
    assert sorted(labels for labels in found if labels[1]) == sorted([
        (pod, "shop", "web", "", "", ""),
        (f"{pod}/{names[0]}", "shop", "web", "", SANDBOX, "registry.k8s.io/pause:3.10"),
        (f"{pod}/{names[1]}", "shop", "web", "main", MAIN, "docker.io/library/nginx:1"),
    ])  # fmt: skip
    assert ("/", "", "", "", "", "") in found
    assert [s.value for s in samples(text, "container_start_time_seconds") if s.labels["container"] == "main"] == [1001]


async def test_the_machine_is_as_large_as_the_node(node):
    text = await node(Cgroupfs(), "", f"/kubepods/pod{UID}").text()
    assert [s.value for name in ("machine_cpu_cores", "machine_memory_bytes") for s in samples(text, name)] == [1.5, 1 << 30]
    assert [s.value for s in samples(text, "container_spec_memory_limit_bytes") if s.labels["id"] == "/"] == [1 << 30]


async def test_all_who_ask_within_a_second_get_the_same_reading(node, monkeypatch):
    monkeypatch.setattr(cadvisor_metrics, "SHARED_SECONDS", 0)
    metrics = node(Cgroupfs(), "", f"/kubepods/pod{UID}", SANDBOX, runtime=Runtime(away=1))
    first, second = await asyncio.gather(metrics.text(), metrics.text())
    assert first is second and b"pause" not in first
    while metrics._reading is not None:
        await asyncio.sleep(0)
    assert b'image="registry.k8s.io/pause:3.10"' in await metrics.text(), "a runtime that was away is asked again"
