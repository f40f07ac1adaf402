"""cAdvisor's metrics in Prometheus' text format, written line by line.

A full node has ten thousand lines: a library that makes an object of each would take a second, and an idle agent has no memory for it.
Source: cAdvisor's metrics/prometheus.go and prometheus_machine.go (names, types, help); Prometheus, text format 0.0.4.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from typing import Literal, NamedTuple

from .cgroup_stats import Value


class Family(NamedTuple):
    """A metric. label: the one that it has beside those of all; dated: whether its values have a timestamp."""

    help: str
    kind: Literal["counter", "gauge"] = "counter"
    label: str = ""
    dated: bool = True


FAMILIES: Mapping[str, Family] = {
    "cadvisor_version_info": Family("A metric with a constant '1' value, labeled by kernel and OS version", "gauge", dated=False),
    "container_cpu_cfs_periods_total": Family("Number of elapsed enforcement period intervals."),
    "container_cpu_cfs_throttled_periods_total": Family("Number of throttled period intervals."),
    "container_cpu_cfs_throttled_seconds_total": Family("Total time duration the container has been throttled."),
    "container_cpu_system_seconds_total": Family("Cumulative system cpu time consumed in seconds."),
    "container_cpu_usage_seconds_total": Family("Cumulative cpu time consumed in seconds.", label="cpu"),
    "container_cpu_user_seconds_total": Family("Cumulative user cpu time consumed in seconds."),
    "container_fs_limit_bytes": Family("Number of bytes that can be consumed on this filesystem.", "gauge", "device"),
    "container_fs_reads_bytes_total": Family("Cumulative count of bytes read", label="device"),
    "container_fs_reads_total": Family("Cumulative count of reads completed", label="device"),
    "container_fs_usage_bytes": Family("Number of bytes that are consumed on this filesystem.", "gauge", "device"),
    "container_fs_writes_bytes_total": Family("Cumulative count of bytes written", label="device"),
    "container_fs_writes_total": Family("Cumulative count of writes completed", label="device"),
    "container_last_seen": Family("Last time a container was seen by the exporter", "gauge"),
    "container_memory_cache": Family("Number of bytes of page cache memory.", "gauge"),
    "container_memory_failcnt": Family("Number of memory usage hits limits"),
    "container_memory_rss": Family("Size of RSS in bytes.", "gauge"),
    "container_memory_swap": Family("Container swap usage in bytes.", "gauge"),
    "container_memory_usage_bytes": Family("Current memory usage in bytes, including all memory", "gauge"),
    "container_memory_working_set_bytes": Family("Current working set in bytes.", "gauge"),
    "container_network_receive_bytes_total": Family("Cumulative count of bytes received", label="interface"),
    "container_network_receive_errors_total": Family("Cumulative count of errors while receiving", label="interface"),
    "container_network_receive_packets_dropped_total": Family("Cumulative count of packets dropped while receiving", label="interface"),
    "container_network_receive_packets_total": Family("Cumulative count of packets received", label="interface"),
    "container_network_transmit_bytes_total": Family("Cumulative count of bytes transmitted", label="interface"),
    "container_network_transmit_errors_total": Family("Cumulative count of errors while transmitting", label="interface"),
    "container_network_transmit_packets_dropped_total": Family("Cumulative count of packets dropped while transmitting", label="interface"),
    "container_network_transmit_packets_total": Family("Cumulative count of packets transmitted", label="interface"),
    "container_oom_events_total": Family("Count of out of memory events observed for the container"),
    "container_processes": Family("Number of processes running inside the container.", "gauge"),
    "container_spec_cpu_period": Family("CPU period of the container.", "gauge", dated=False),
    "container_spec_cpu_quota": Family("CPU quota of the container.", "gauge", dated=False),
    "container_spec_cpu_shares": Family("CPU share of the container.", "gauge", dated=False),
    "container_spec_memory_limit_bytes": Family("Memory limit for the container.", "gauge", dated=False),
    "container_start_time_seconds": Family("Start time of the container since unix epoch in seconds.", "gauge", dated=False),
    "machine_cpu_cores": Family("Number of logical CPU cores.", "gauge"),
    "machine_memory_bytes": Family("Amount of memory installed on the machine.", "gauge"),
}


class Exposition:
    """Collects the lines of each metric, which have to be together."""

    def __init__(self) -> None:
        self._lines: dict[str, list[str]] = defaultdict(list)

    def add(self, labels: Mapping[str, str], values: Iterable[Value], at: float) -> None:
        """Add values that have the same labels, as they were at a time in seconds since 1970."""
        common, stamp = ",".join(_label(name, value) for name, value in labels.items()), f" {at * 1000:.0f}"
        for metric, value, own in values:
            family = FAMILIES[metric]
            extra = f",{_label(family.label, own)}" if family.label else ""
            self._lines[metric].append(f"{metric}{{{common}{extra}}} {value}{stamp if family.dated else ''}\n")

    def families(self) -> Iterator[bytes]:
        """Yield the text of one metric after the other."""
        for metric, lines in sorted(self._lines.items()):
            family = FAMILIES[metric]
            yield "".join((f"# HELP {metric} {family.help}\n# TYPE {metric} {family.kind}\n", *lines)).encode()


def _label(name: str, value: str) -> str:
    """Return a label. Pods choose the names of their interfaces, which may have quotation marks."""
    if '"' in value or "\\" in value or "\n" in value:
        value = value.replace("\\", "\\\\").replace('"', '\\"').replace("\n", "\\n")
    return f'{name}="{value}"'
