"""The order of an uninstallation. A stage is planned when its turn has come, and again afterwards to see that it is done."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from moorings_core.base.terminal.plans import Method, PlanStep
from moorings_core.clusters.install import systemd_units
from moorings_core.config import backends
from moorings_core.ports.cleanup import CleanupContext, Removal
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.losses import Loss, LossKind, ObjectName
from moorings_core.ports.runtime import CniDirectories, Features

from . import devices, files, pods, processes
from .installed import ROLES, Installed

Stage = Callable[[], Sequence[Removal]]
USUAL_CNI = CniDirectories(Path("/etc/cni/net.d"), Path("/opt/cni/bin"))
"""containerd's defaults, for a host whose runtime is gone"""


class NotRemoved(MooringsError):
    """Something is still there after its removal."""


@dataclass(frozen=True, slots=True)
class Uninstallation:
    """features: of the container runtime, None without one."""

    installed: Installed
    features: Features | None
    delete_data: bool

    @classmethod
    def of(cls, installed: Installed, *, delete_data: bool) -> Uninstallation:
        """Check that it can be done. Changes nothing. Raises InstallRefused."""
        processes.require_stopped(installed, tuple(role for role in ROLES if role not in installed.units))
        return cls(installed, pods.runtime_features(installed) if installed.has_agent else None, delete_data)

    def preview(self) -> list[PlanStep]:
        """Return what would be done, as far as the host shows it now."""
        stages: list[Stage] = [partial(processes.stop_units, self.installed), *self._stages()]
        removals = [removal.description for stage in stages for removal in stage()]
        return [PlanStep("moorings", "uninstall", Method.DELETE, losses=list(self._losses()), notes=removals)] if removals else []

    def _losses(self) -> Iterator[Loss]:
        if self.installed.has_server:
            yield Loss(LossKind.DATA, "the server's keys and local store in", [ObjectName("File", "", str(self.installed.data))])
        if self.features and (names := pods.pod_names(self.installed)):
            yield Loss(LossKind.POD, "the pods", names)
        if self.delete_data and (pools := files.volumes(self.installed)):
            yield Loss(LossKind.DATA, "the volumes in", [ObjectName("File", "", str(pool)) for pool in pools])

    def run(self) -> Iterator[str]:
        """Do it, and yield each step. Raises NotRemoved, and what a step raises."""
        for removal in processes.stop_units(self.installed):
            removal.apply()
            yield removal.description
        processes.require_stopped(self.installed, ROLES)
        if self.features is not None:
            pods.remove_mirrors(self.installed)
        had_agent = self.installed.has_agent
        for stage in self._stages():
            for removal in stage():
                removal.apply()
                yield removal.description
            if left := stage():
                raise NotRemoved(f"this step had no effect: {left[0].description}. Stop what uses it, then run the command again")
        files.remove_empty_directories(self.installed, had_agent=had_agent)
        if self.installed.units:
            systemd_units.systemctl("daemon-reload")

    def kept(self) -> list[Path]:
        """Return what is still in the directories of server and agent."""
        roots = (self.installed.root, self.installed.data)
        return [root / name for root in roots if root.is_dir() for name in sorted(os.listdir(root))]

    def _stages(self) -> list[Stage]:
        installed = self.installed
        return [
            *(self._node_stages() if installed.has_agent else ()),
            partial(files.delete_agent, installed, delete_data=self.delete_data),
            partial(files.delete_server, installed, delete_data=self.delete_data),
            partial(files.delete_units, installed),
        ]

    def _node_stages(self) -> list[Stage]:
        installed = self.installed
        features = self.features or Features()
        context = CleanupContext(installed.root, installed.run, installed.cgroup, features.cni or USUAL_CNI)
        return [
            *([partial(pods.remove_pods, installed)] if self.features else []),
            partial(processes.stop_helpers, installed),
            partial(devices.unmount_volumes, installed),
            partial(devices.detach_loops, installed),
            *(partial(backends.registered("cleanup", name), context) for name in sorted(backends.installed("cleanup"))),
            partial(pods.remove_cgroups, installed, systemd=features.systemd_cgroups),
        ]
