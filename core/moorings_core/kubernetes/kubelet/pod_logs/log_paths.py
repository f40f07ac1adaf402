"""Paths of container logs. They lie below the agent's data, and are seen where log collectors look: /var/log/pods, /var/log/containers.

Both are read-only binds of directories of the agent, in the mount namespace of its node. So logs that were there before are seen, too,
and a pod that may only read /var/log can't write them: a mount below a read-only one isn't read-only by itself.
Source: the kubelet's podLogsDir and ContainerLogsDir; upstream's pkg/kubelet/kuberuntime/helpers.go, BuildContainerLogsDirectory.
"""

import os
from pathlib import Path

from moorings_core.kernel import mounts
from moorings_core.kubernetes.kubelet.runtime_pod_status import CONTAINER, NAME, NAMESPACE
from moorings_core.ports.runtime import POD_UID, ContainerState

# Directories below the agent's root
LOGS = "logs"
LINKS = "log-links"

PODS = Path("/var/log/pods")
CONTAINERS = Path("/var/log/containers")


def show(root: Path) -> None:
    """Have the logs seen where collectors look. Raises OSError. Blocks."""
    for own, seen in ((root / LOGS, PODS), (root / LINKS, CONTAINERS)):
        own.mkdir(parents=True, exist_ok=True)
        seen.mkdir(parents=True, exist_ok=True)
        if not os.path.samefile(own, seen):
            mounts.bind(own, seen, read_only=True)


def pod_directory(namespace: str, name: str, uid: str) -> str:
    """Return the name of the directory with a pod's logs."""
    return f"{namespace}_{name}_{uid}"


def log_path(run: ContainerState) -> str:
    """Return where the log of a run is, from the directory of all logs."""
    labels = run.labels
    return f"{pod_directory(labels[NAMESPACE], labels[NAME], labels[POD_UID])}/{labels[CONTAINER]}/{run.attempt}.log"


def remove(log: Path) -> None:
    """Remove the log of a run, and what was rotated of it. Raises OSError. Blocks."""
    for file in log.parent.glob(f"{log.name}*"):
        file.unlink(missing_ok=True)
