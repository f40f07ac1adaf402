"""What makes a container's memory limit strict: no swap, and on cgroup v2 an OOM kill that ends all of its processes.

Source: ConfigureNoSwap in upstream's pkg/kubelet/kuberuntime/kuberuntime_container_linux.go.
"""

from __future__ import annotations

from pathlib import Path

CGROUPS = Path("/sys/fs/cgroup")


def unified_settings() -> dict[str, str]:
    """Return the files of cgroup v2 to set. A runtime fails on a file that the kernel lacks, and the root cgroup has neither."""
    if not (CGROUPS / "cgroup.controllers").exists():
        return {}
    accounts_swap = any(CGROUPS.glob("*/memory.swap.max"))
    return {"memory.oom.group": "1"} | ({"memory.swap.max": "0"} if accounts_swap else {})


def memory_and_swap_limit(memory: int) -> int:
    """Return cgroup v1's limit of memory and swap together, in bytes; 0 if the kernel has no such limit."""
    return memory if (CGROUPS / "memory/memory.memsw.limit_in_bytes").exists() else 0
