"""The links in /var/log/containers by which log collectors find a container's log, and its pod by their names.

Source: upstream's pkg/kubelet/kuberuntime/legacy.go, legacyLogSymlink.
"""

import os
from collections.abc import Iterable, Mapping
from pathlib import Path

from moorings_core.kubernetes.kubelet.runtime_pod_status import CONTAINER, NAME, NAMESPACE
from moorings_core.ports.runtime import ContainerState

from .log_paths import PODS, log_path

# The longest name is that of ext4 and most other file systems
SUFFIX = ".log"
LONGEST = 255


def link_name(run: ContainerState) -> str:
    """Return the name of the link to a run's log."""
    name = f"{run.labels[NAME]}_{run.labels[NAMESPACE]}_{run.labels[CONTAINER]}-{run.id}"
    return name[: LONGEST - len(SUFFIX)] + SUFFIX


def wanted(runs: Iterable[ContainerState]) -> dict[str, str]:
    """Return the links that there are to be, name -> target: a run that has not begun has no log yet."""
    return {link_name(run): str(PODS / log_path(run)) for run in runs if run.state != "created"}


def apply(directory: Path, links: Mapping[str, str]) -> None:
    """Make a directory hold exactly these links. Raises OSError. Blocks."""
    actual = {entry.name: os.readlink(entry) for entry in os.scandir(directory) if entry.is_symlink()}
    for name in actual.keys() - links.keys():
        (directory / name).unlink(missing_ok=True)
    for name, target in links.items() - actual.items():
        (directory / name).unlink(missing_ok=True)
        (directory / name).symlink_to(target)
