"""A release of upstream's Kubernetes on this machine, and a lab's record of the one that it runs."""

from __future__ import annotations

import json
from collections.abc import Mapping
from dataclasses import asdict, dataclass

from moorings_core.base import atomic_files
from moorings_core.ports.errors import MooringsError
from moorings_labs.layout import Layout

FILE = "kubernetes.json"
OLDEST = (1, 30)
FIRST_WITHOUT_CGROUP_V1 = (1, 38)
"""Source: KEP-5573, "Remove cgroup v1 support". From 1.35 on, the kubelet needs `failCgroupV1: false` for it"""
KUBERNETES = ("kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet", "kube-proxy")


class NoRelease(MooringsError):
    """A release can't be had, or can't run here; the text says what to do."""


@dataclass(frozen=True, slots=True)
class Release:
    """version: such as "1.34.3". programs: their paths by name."""

    version: str
    programs: Mapping[str, str]

    def is_at_least(self, minor: int) -> bool:
        """Whether it is 1.MINOR or later."""
        return numbers(self.version) >= (1, minor)


def numbers(version: str) -> tuple[int, ...]:
    """Return a version in a form that sorts."""
    return tuple(map(int, version.split(".")))


def matches(version: str, wanted: str) -> bool:
    """Whether a whole version is the wanted one, which may lack the patch."""
    return f"{version}.".startswith(f"{wanted}.")


def load(layout: Layout) -> Release | None:
    """Return the release of a lab; None before its first start."""
    file = layout.root / FILE
    return Release(**json.loads(file.read_text())) if file.exists() else None


def save(layout: Layout, release: Release) -> None:
    """Record it, so that the lab keeps its patch version."""
    atomic_files.write(layout.root / FILE, json.dumps(asdict(release)).encode())
