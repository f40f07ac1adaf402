"""The storage backends `image`, `btrfs`, `hostpath` and `lvm`: the driver with one pool each."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

from moorings_core.ports.node import NodeContext

from . import requirements
from .lvm import requirements as lvm_requirements

if TYPE_CHECKING:
    from .driver import Driver


@dataclass(frozen=True, slots=True)
class PoolBackend:
    """A `ports.backend.Backend` with a `ports.backend.Preflight`. fs_type: the file system that the pool is on whatever parameters say."""

    pool: str
    fs_type: str = ""

    def create(self, context: NodeContext, parameters: Mapping[str, Any]) -> Driver:
        """Return the driver of this node."""
        from .driver import component  # here: a check of the machine needs no gRPC

        return component(self.pool, context, parameters)

    def check(self, parameters: Mapping[str, Any]) -> None:
        """Raise StorageError where this machine lacks what the parameters need."""
        requirements.check(parameters, self.fs_type)


class LvmBackend(PoolBackend):
    """Its classes may differ in everything that makes a volume."""

    def create(self, context: NodeContext, parameters: Mapping[str, Any]) -> Driver:
        """Return the driver of this node, without those parameters of the first class that the others must not inherit."""
        return super().create(context, {name: value for name, value in parameters.items() if name not in ("thin", "thinPool", "fsType")})

    def check(self, parameters: Mapping[str, Any]) -> None:
        """Raise StorageError where this machine lacks what the parameters need."""
        lvm_requirements.check(parameters)


image = PoolBackend("image")
"""Volumes as files behind loop devices"""
btrfs = PoolBackend("btrfs", "btrfs")
"""Volumes as subvolumes of a btrfs"""
hostpath = PoolBackend("hostpath")
"""Volumes as directories, without limits: for tests on one node"""
lvm = LvmBackend("lvm")
"""Volumes as logical volumes"""
