"""Keeps the ports usable for packages that were written for an earlier release: its types, and its order of arguments."""

from __future__ import annotations

from collections.abc import Callable
from functools import wraps
from types import ModuleType
from typing import Any


def extend(port: ModuleType) -> None:
    """Give a module of `ports` what release 94d2a0b had in it."""
    match port.__name__.removeprefix("moorings_core.ports."):
        case "cloud":
            accept_released_order(port.LoadBalancer, 7, str, "version")
            vars(port)["__getattr__"] = removed_types("Instance", "Route", "Disk", "Part", "CloudController", "CloudBackend")
        case "cluster":
            accept_released_order(port.ClusterConfig, 7, port.LabConfig, "lab", "timing")
        case "node":
            vars(port)["__getattr__"] = removed_types("NodeComponentFactory")
        case "runtime":
            accept_released_order(port.ContainerSpec, 15, bool, "stdin", "stdin_once", "tty")


class RemovedType:
    """Stands in for a type that moorings itself does not use: as a base class, in annotations, and for objects of the backend's own."""

    def __init__(self, *values: Any, **fields: Any) -> None:
        self.__dict__.update(fields)

    def __class_getitem__(cls, parameters: Any) -> type[RemovedType]:
        return cls


def removed_types(*names: str) -> Callable[[str], type]:
    """Return the `__getattr__` of a module that offers these types of `port_types`."""

    def find(name: str) -> type:
        if name in names:
            from . import port_types

            return getattr(port_types, name, RemovedType)
        raise AttributeError(f"no such name in this module: {name!r}")

    return find


def accept_released_order(cls: Any, position: int, kind: type, *names: str) -> None:
    """Let a dataclass also take the fields `names` from `position` on, where release 94d2a0b has them.

    Later releases have a field of another type at that position, so an argument of `kind` shows which order the caller means.
    """
    constructor = cls.__init__

    @wraps(constructor)
    def construct(self: object, *values: Any, **fields: Any) -> None:
        if position < len(values) <= position + len(names) and isinstance(values[position], kind):
            constructor(self, *values[:position], **dict(zip(names, values[position:], strict=False)), **fields)
        else:
            constructor(self, *values, **fields)

    cls.__init__ = construct
