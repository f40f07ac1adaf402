"""What a cgroup uses and may use, from the text of the kernel's files, as the values of cAdvisor's metrics. Pure.

Source: kernel documentation, cgroup-v1 and cgroup-v2; cAdvisor's container/common/helpers.go (limits) and container/libcontainer/handler.go
(usage), and github.com/opencontainers/cgroups, fs and fs2, which it reads with.
"""

import os
from collections.abc import Callable, Iterator
from typing import NamedTuple

Read = Callable[[str], str]
"""Returns the text of one of a cgroup's files, "" where the cgroup has none"""
UNLIMITED = 1 << 62
"""Limits of memory above this are none. Source: maxMemorySize in cAdvisor's metrics/prometheus.go"""
TICKS = os.sysconf("SC_CLK_TCK")
BLKIO = ("blkio.bfq.io_{}_recursive", "blkio.io_{}_recursive", "blkio.throttle.io_{}_recursive", "blkio.throttle.io_{}")
"""Files of cgroup v1, of which the first counts that has something: each I/O scheduler has its own. Source: fs/blkio.go, GetStats"""


class Value(NamedTuple):
    """A metric's value; label: the cpu, device (major:minor) or interface that it is about, "" where it is about none."""

    metric: str
    value: float
    label: str = ""


def fields(text: str) -> dict[str, int]:
    """Return a file's values by their keys."""
    return {name: int(value) for name, value in (line.split() for line in text.splitlines())}


def unified(read: Read) -> Iterator[Value]:
    """Yield what a cgroup of v2 has. The root has no limits, and no memory.current."""
    yield from _unified_cpu(read)
    yield from _unified_memory(read)
    for device, *counts in map(str.split, read("io.stat").splitlines()):
        statistics = dict(count.split("=", 1) for count in counts if "=" in count)
        for key, metric in (("rbytes", "reads_bytes"), ("rios", "reads"), ("wbytes", "writes_bytes"), ("wios", "writes")):
            if key in statistics:
                yield Value(f"container_fs_{metric}_total", int(statistics[key]), device)
    yield from _processes(read)


def legacy(read: Read) -> Iterator[Value]:
    """Yield what a cgroup of v1 has; a file's name begins with that of its hierarchy."""
    yield from _legacy_cpu(read)
    yield from _legacy_memory(read)
    yield from _legacy_io(read, "service_bytes", "bytes_total")
    yield from _legacy_io(read, "serviced", "total")
    yield from _processes(read)


def _unified_cpu(read: Read) -> Iterator[Value]:
    if statistics := fields(read("cpu.stat")):
        yield from _cpu(statistics["usage_usec"] / 1e6, statistics["user_usec"] / 1e6, statistics["system_usec"] / 1e6)
    if limit := read("cpu.max").split():
        yield Value("container_spec_cpu_period", int(limit[1]))
        if limit[0] != "max":
            yield from _quota(int(limit[0]), statistics, statistics.get("throttled_usec", 0) / 1e6)
    if text := read("cpu.weight"):
        weight = int(text)
        yield Value("container_spec_cpu_shares", 2 + (weight - 1) * 262142 // 9999 if weight else 0)


def _unified_memory(read: Read) -> Iterator[Value]:
    statistics = fields(read("memory.stat"))
    if not statistics:
        return
    used = int(read("memory.current") or statistics["anon"] + statistics["file"])
    yield from _memory(used, statistics["inactive_file"], statistics["anon"], statistics["file"])
    if swap := read("memory.swap.current"):
        yield Value("container_memory_swap", int(swap))
    yield Value("container_memory_failcnt", 0)  # v2 has no such count, and cAdvisor says so
    if limit := read("memory.max").strip():
        yield Value("container_spec_memory_limit_bytes", 0 if limit == "max" else int(limit))
    if events := fields(read("memory.events")):
        yield Value("container_oom_events_total", events.get("oom_kill", 0))


def _legacy_cpu(read: Read) -> Iterator[Value]:
    if used := read("cpuacct.usage"):
        modes = fields(read("cpuacct.stat"))
        yield from _cpu(int(used) / 1e9, modes.get("user", 0) / TICKS, modes.get("system", 0) / TICKS)
    if shares := read("cpu.shares"):
        yield Value("container_spec_cpu_shares", int(shares))
        yield Value("container_spec_cpu_period", int(read("cpu.cfs_period_us") or 0))
    if (quota := int(read("cpu.cfs_quota_us") or -1)) > 0:
        statistics = fields(read("cpu.stat"))
        yield from _quota(quota, statistics, statistics.get("throttled_time", 0) / 1e9)


def _legacy_memory(read: Read) -> Iterator[Value]:
    used, statistics = read("memory.usage_in_bytes"), fields(read("memory.stat"))
    if not used or not statistics:
        return
    yield from _memory(int(used), statistics["total_inactive_file"], statistics["total_rss"], statistics["total_cache"])
    yield Value("container_memory_swap", statistics.get("total_swap", 0))
    yield Value("container_memory_failcnt", int(read("memory.failcnt") or 0))
    limit = int(read("memory.limit_in_bytes") or 0)
    yield Value("container_spec_memory_limit_bytes", 0 if limit > UNLIMITED else limit)
    if (events := fields(read("memory.oom_control"))) and "oom_kill" in events:
        yield Value("container_oom_events_total", events["oom_kill"])


def _legacy_io(read: Read, file: str, metric: str) -> Iterator[Value]:
    lines = next((text for text in (read(name.format(file)) for name in BLKIO) if ":" in text), "").splitlines()
    for device, operation, count in (line.split() for line in lines if ":" in line):
        if operation in ("Read", "Write"):
            yield Value(f"container_fs_{operation.lower()}s_{metric}", int(count), device)


def _cpu(used: float, user: float, system: float) -> Iterator[Value]:
    if used:
        yield Value("container_cpu_usage_seconds_total", used, "total")
    yield Value("container_cpu_user_seconds_total", user)
    yield Value("container_cpu_system_seconds_total", system)


def _quota(quota: int, statistics: dict[str, int], throttled: float) -> Iterator[Value]:
    yield Value("container_spec_cpu_quota", quota)
    yield Value("container_cpu_cfs_periods_total", statistics.get("nr_periods", 0))
    yield Value("container_cpu_cfs_throttled_periods_total", statistics.get("nr_throttled", 0))
    yield Value("container_cpu_cfs_throttled_seconds_total", throttled)


def _memory(used: int, inactive: int, rss: int, cache: int) -> Iterator[Value]:
    yield Value("container_memory_usage_bytes", used)
    yield Value("container_memory_working_set_bytes", max(used - inactive, 0))
    yield Value("container_memory_rss", rss)
    yield Value("container_memory_cache", cache)


def _processes(read: Read) -> Iterator[Value]:
    yield Value("container_processes", len(read("cgroup.procs").splitlines()))
