"""Readiness and metrics of `moorings cni serve`."""

from __future__ import annotations

from collections.abc import Coroutine, Iterator
from functools import partial

from prometheus_client import CollectorRegistry
from prometheus_client.core import CounterMetricFamily, GaugeMetricFamily, Metric

from moorings_core.processes.standalone.status import Status

from . import install, server, veth
from .standalone import Options


class _Metrics:
    def collect(self) -> Iterator[Metric]:
        yield GaugeMetricFamily("moorings_cni_pods", "Pods that are connected on this node", value=len(veth.orphans(known=())))
        calls = CounterMetricFamily("moorings_cni_calls", "CNI calls that were answered", labels=["command", "result"])
        for command in server.COUNTED_COMMANDS:
            calls.add_metric([command, "success"], server.calls[command, True])
            calls.add_metric([command, "error"], server.calls[command, False])
        yield calls


def registry() -> CollectorRegistry:
    """Return a registry with the metrics of the pod network."""
    metrics = CollectorRegistry()
    metrics.register(_Metrics())
    return metrics


def obstacle(options: Options) -> str:
    """Return why the runtime's calls do not reach this server, or ""."""
    if not (options.run / "cni.sock").exists() or not any((options.conf_dir / name).exists() for name in install.CONFIG_NAMES):
        return "the CNI server is not serving yet"
    return install.shadowing_problem(options.conf_dir)


async def beside(work: Coroutine[None, None, None], options: Options, address: str) -> None:
    """Do the server's work with probes and metrics at an address. Raises MooringsError, and what the work raises."""
    await Status(partial(obstacle, options), registry()).beside(work, address)
