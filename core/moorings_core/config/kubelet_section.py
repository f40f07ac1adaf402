"""The section `kubelet` of the cluster file. Source of names and meanings: KubeletConfiguration (kubelet.config.k8s.io/v1beta1)."""

from __future__ import annotations

import math
import re
from collections.abc import Callable, Collection
from dataclasses import replace
from typing import TypeVar

from moorings_core.config.yaml_reader import amount
from moorings_core.ports.cluster import KubeletConfig, OvercommitConfig, ShutdownGroup

from .yaml_reader import Cursor, Parser, boolean, duration, integer, interval, list_of, record, schema_of, suggest, text, with_schema

T = TypeVar("T")
SIGNALS = ("memory.available", "nodefs.available", "nodefs.inodesFree", "imagefs.available", "imagefs.inodesFree", "pid.available")
HOST = r"(?:[a-z0-9](?:[a-z0-9.-]{0,251}[a-z0-9])?|\[[0-9a-f:.]+\])(?::\d{1,5})?"


def for_lab(config: KubeletConfig, given: Collection[str]) -> KubeletConfig:
    """Return the defaults of a lab: its nodes share the machine's disk, and images that were loaded into them can't be pulled again."""
    config = config if "evictionHard" in given else replace(config, eviction_hard={})
    return config if "imageGCHighThresholdPercent" in given else replace(config, image_gc_high_threshold_percent=100)


def _whole_seconds(cursor: Cursor) -> int:
    """Grace periods of pods are whole seconds."""
    return math.ceil(duration(cursor))


def _threshold(cursor: Cursor) -> str:
    value = str(cursor.value())
    if not value.endswith("%"):
        amount(cursor)
    elif not re.fullmatch(r"(?a)(100|\d{1,2}(\.\d{1,6})?)%", value):
        raise cursor.fail(f"expected a percentage from 0% to 100%, got {value}")
    return value


def _mapping(key: Callable[[str, Cursor], str], parser: Parser[T]) -> Parser[dict[str, T]]:
    def parse(cursor: Cursor) -> dict[str, T]:
        return {key(name, child): parser(child) for name, child in cursor.fields().items()}

    return with_schema(parse, {"type": "object", "additionalProperties": schema_of(parser)})


def _signal(name: str, cursor: Cursor) -> str:
    if name not in SIGNALS:
        raise cursor.fail(f"no such eviction signal; {suggest(name, SIGNALS)}")
    return name


def _registry(name: str, cursor: Cursor) -> str:
    if not re.fullmatch(HOST, name.lower(), re.ASCII):
        raise cursor.fail("expected a registry's host as images name it, such as docker.io or registry.example.org:5000")
    return name.lower()


def _mirror(cursor: Cursor) -> str:
    if not re.fullmatch(rf"https?://{HOST}(/[\w./~-]*)?", value := text(cursor), re.ASCII | re.IGNORECASE):
        raise cursor.fail("expected a URL such as https://mirror.example.org, without credentials")
    return value


def _path(cursor: Cursor) -> str:
    if not (value := text(cursor)).startswith("/"):
        raise cursor.fail(f"expected an absolute path on the nodes, got {value!r}")
    return value


with_schema(_whole_seconds, schema_of(duration))
with_schema(_threshold, {"type": ["string", "integer"], "examples": ["100Mi", "10%"]})
with_schema(_mirror, {"type": "string", "pattern": "^https?://"})
with_schema(_path, {"type": "string", "pattern": "^/"})
_GROUP = record(
    ShutdownGroup,
    {
        "priority": ("priority", integer(-(2**31), 2**31 - 1)),
        "shutdownGracePeriodSeconds": ("shutdown_grace_period_seconds", integer(0, 86400)),
    },
)
_OVERCOMMIT = record(
    OvercommitConfig,
    {
        "enabled": ("enabled", boolean),
        "marginPercent": ("margin_percent", integer(0, 1000)),
        "initialDelay": ("initial_delay", duration),
        "halfLife": ("half_life", interval),
    },
)
_FIELDS = record(
    KubeletConfig,
    {
        "containerLogMaxSize": ("container_log_max_size", amount),
        "containerLogMaxFiles": ("container_log_max_files", integer(2, 10_000)),
        "evictionHard": ("eviction_hard", _mapping(_signal, _threshold)),
        "evictionSoft": ("eviction_soft", _mapping(_signal, _threshold)),
        "evictionSoftGracePeriod": ("eviction_soft_grace_period", _mapping(_signal, duration)),
        "evictionMinimumReclaim": ("eviction_minimum_reclaim", _mapping(_signal, _threshold)),
        "evictionMaxPodGracePeriod": ("eviction_max_pod_grace_period", integer(0, 86400)),
        "evictionPressureTransitionPeriod": ("eviction_pressure_transition_period", duration),
        "imageGCHighThresholdPercent": ("image_gc_high_threshold_percent", integer(1, 100)),
        "imageGCLowThresholdPercent": ("image_gc_low_threshold_percent", integer(0, 99)),
        "imageMinimumGCAge": ("image_minimum_gc_age", duration),
        "imageMaximumGCAge": ("image_maximum_gc_age", duration),
        "shutdownGracePeriod": ("shutdown_grace_period", _whole_seconds),
        "shutdownGracePeriodCriticalPods": ("shutdown_grace_period_critical_pods", _whole_seconds),
        "shutdownGracePeriodByPodPriority": ("shutdown_grace_period_by_pod_priority", list_of(_GROUP)),
        "endpointDrainTimeout": ("endpoint_drain_timeout", duration),
        "overcommit": ("overcommit", _OVERCOMMIT),
        "seccompDefault": ("seccomp_default", boolean),
        "serializeImagePulls": ("serialize_image_pulls", boolean),
        "maxParallelImagePulls": ("max_parallel_image_pulls", integer(1, 1000)),
        "imageCredentialProviderConfig": ("image_credential_provider_config", _path),
        "imageCredentialProviderBinDir": ("image_credential_provider_bin_dir", _path),
        "registryMirrors": ("registry_mirrors", _mapping(_registry, list_of(_mirror))),
    },
)


def kubelet(cursor: Cursor) -> KubeletConfig:
    """Parse the section, and check its fields against each other."""
    config = _FIELDS(cursor)
    without_grace = sorted(config.eviction_soft.keys() - config.eviction_soft_grace_period.keys())
    low, high = config.image_gc_low_threshold_percent, config.image_gc_high_threshold_percent
    all_, critical = config.shutdown_grace_period, config.shutdown_grace_period_critical_pods
    rules = (
        (without_grace, f"evictionSoftGracePeriod needs a duration for {', '.join(without_grace)}"),
        (config.container_log_max_size < 1024, "containerLogMaxSize has to be at least 1Ki"),
        (low >= high, f"imageGCLowThresholdPercent ({low}) has to be less than imageGCHighThresholdPercent ({high})"),
        (0 < config.image_maximum_gc_age <= config.image_minimum_gc_age, "imageMaximumGCAge has to be longer than imageMinimumGCAge"),
        (critical > all_, f"shutdownGracePeriodCriticalPods ({critical}s) is a part of shutdownGracePeriod ({all_}s): make it shorter"),
        (config.serialize_image_pulls and config.max_parallel_image_pulls > 1, "leave out serializeImagePulls or maxParallelImagePulls"),
        (
            bool(config.image_credential_provider_config) != bool(config.image_credential_provider_bin_dir),
            "give both imageCredentialProviderConfig and imageCredentialProviderBinDir",
        ),
    )
    if problem := next((message for broken, message in rules if broken), ""):
        raise cursor.fail(problem)
    return config


with_schema(kubelet, schema_of(_FIELDS))
