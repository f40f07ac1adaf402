"""What the summary says of memory, and over which time rates are taken."""

import asyncio

import pytest

from moorings_core.kubernetes.kubelet.cgroups import NodeUsage, node_usage
from moorings_core.kubernetes.kubelet.stats_provider import Sample, StatsProvider, earlier
from moorings_core.ports.runtime import ContainerUsage

LABELS = {"io.kubernetes.pod.name": "web", "io.kubernetes.pod.namespace": "default"}
OF_NODE = {"availableBytes": 700, "usageBytes": 400, "rssBytes": 200, "pageFaults": 9, "majorPageFaults": 1}


class Measured:
    """A runtime and a node's cgroup with figures that are known."""

    def __init__(self, *containers):
        self._containers = containers

    async def usage(self):
        return self._containers


class Cgroup:
    def usage(self):
        return NodeUsage(1.0, 300, OF_NODE)


def container(name, **stats):
    return ContainerUsage(name, name, LABELS | {"io.kubernetes.container.name": name}, 1.0, 0.5, 100, 0, stats)


def sample(at):
    return Sample(at, NodeUsage(0, 0, {}), {})


@pytest.mark.parametrize(("known", "now", "expected"), [([], 9, None), ([8], 9, 8), ([2, 8], 9, 2), ([2, 8], 13, 8)])
def test_cpu_rates_need_samples_some_seconds_apart(known, now, expected):
    found = earlier([sample(at) for at in known], sample(now))
    assert (found and found.at) == expected


def test_the_summary_has_all_that_is_counted_of_memory():
    runtime = Measured(container("one", usageBytes=150, rssBytes=80), container("two", usageBytes=50))
    summary = asyncio.run(StatsProvider(runtime, Cgroup(), lambda: (), "node").summary())
    (pod,) = summary["pods"]
    assert summary["node"]["memory"].items() >= {"workingSetBytes": 300, **OF_NODE}.items()
    assert [c["memory"].get("rssBytes") for c in pod["containers"]] == [80, None]
    assert {k: v for k, v in pod["memory"].items() if k != "time"} == {"workingSetBytes": 200, "usageBytes": 200}, (
        "a sum is of all containers"
    )


@pytest.mark.parametrize("rss", ["anon", "rss"])
def test_a_node_has_available_what_its_working_set_leaves_of_its_limit(rss):
    counts = {"inactive_file": 100, rss: 200, "pgfault": 9, "pgmajfault": 1}
    assert node_usage(1.5, 400, 1000, counts) == (1.5, 300, OF_NODE)
    assert node_usage(1.5, 1200, 1000, counts).memory_stats["availableBytes"] == 0
