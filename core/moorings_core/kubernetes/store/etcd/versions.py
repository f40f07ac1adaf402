"""Versions of etcd's members: which lose acknowledged writes, and which report watch progress before they have sent all events.

Source: github.com/etcd-io/etcd, tests/robustness/README.md and its issues 13766, 14370 and 14685 (writes), 15220 and 17507 (progress);
k8s.io/apiserver pkg/storage/feature/feature_support_checker.go.
"""

from __future__ import annotations

import re

import grpc
import grpc.aio
from aetcd import rpc

from moorings_core.base.log import get_logger
from moorings_core.ports.store import StoreError

log = get_logger(__name__)
STATUS_SECONDS = 5.0
_VERSION = re.compile(r"(\d+)\.(\d+)\.(\d+)(-)?")


class UnsupportedEtcd(StoreError):
    """A member's version can lose acknowledged writes."""

    exit_code = 2


def is_durable(version: str) -> bool:
    """Whether etcd of this version keeps acknowledged writes over a crash: from 3.4.22 and 3.5.6 on. Pure."""
    return _has_fix(version, 22, 6)


def is_reliable(version: str) -> bool:
    """Whether etcd of this version answers progress requests correctly: from 3.4.31 and 3.5.13 on. Pure."""
    return _has_fix(version, 31, 13)


def _has_fix(version: str, in_3_4: int, in_3_5: int) -> bool:
    found = _VERSION.match(version)
    if found is None:
        return False
    number = (*map(int, found.groups()[:3]), 0 if found[4] else 1)  # a pre-release comes before its release
    return number >= (3, 4, in_3_4, 1) and not (3, 5, 0, 0) <= number < (3, 5, in_3_5, 1)


async def version_of(channel: grpc.aio.Channel, seconds: float = STATUS_SECONDS) -> str:
    """Return the version of the member behind a channel, "" if it does not say."""
    try:
        return str((await rpc.MaintenanceStub(channel).Status(rpc.StatusRequest(), timeout=seconds)).version)
    except grpc.aio.AioRpcError as error:
        log.warning("reading etcd's version failed", error=error.details())
        return ""


def require_durable(endpoint: str, version: str) -> None:
    """Raise UnsupportedEtcd for a version that is known to lose writes."""
    if version and not is_durable(version):
        raise UnsupportedEtcd(
            f"etcd at {endpoint} is {version[:40]}, which can lose acknowledged writes: upgrade it to 3.4.22, 3.5.6 or later"
        )


async def answers_reliably(channel: grpc.aio.Channel) -> bool:
    """Ask the member behind a channel for its version; one that doesn't report it counts as unreliable."""
    version = await version_of(channel)
    if version and not is_reliable(version):
        log.info("this etcd reports watch progress too early, writes are used instead", version=version)
    return is_reliable(version)
