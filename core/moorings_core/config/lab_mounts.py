"""`lab.mounts` of the cluster file: paths of the machine that all nodes share with it."""

from __future__ import annotations

from pathlib import PurePosixPath
from typing import Any

import yaml

from moorings_core.ports.cluster import LabMount

from .yaml_reader import Cursor, Parser, boolean, list_of, record, schema_of, text, with_schema

MAX_MOUNTS = 64
MAX_PATH = 1024
OF_THE_NODE = ("/dev", "/etc/cni/net.d", "/opt/cni/bin", "/run/containerd", "/var/run", "/var/lib/cni", "/var/lib/kubelet", "/var/log")
"""Neither these nor their parents can be replaced"""


def _path(cursor: Cursor) -> str:
    value = text(cursor)
    if not value.startswith("/") or ".." in value.split("/") or "\0" in value or len(value) > MAX_PATH:
        raise cursor.fail(f"expected an absolute path without '..', of at most {MAX_PATH} characters")
    return str(PurePosixPath("/", value.lstrip("/")))


with_schema(_path, schema_of(text))
_FIELDS: Parser[dict[str, Any]] = record(
    dict, {"hostPath": ("host_path", _path), "nodePath": ("node_path", _path), "readOnly": ("read_only", boolean)}
)


def _mount(cursor: Cursor) -> LabMount:
    values: dict[str, Any] = {"host_path": _path(cursor)} if isinstance(cursor.node, yaml.ScalarNode) else _FIELDS(cursor)
    if "host_path" not in values:
        raise cursor.fail("expected a field hostPath")
    mount = LabMount(**({"node_path": values["host_path"]} | values))
    is_of_kernel = mount.node_path.split("/")[1] in ("proc", "sys")
    if is_of_kernel or any(PurePosixPath(place).is_relative_to(mount.node_path) for place in OF_THE_NODE):
        raise cursor.fail(f"each node needs its own {mount.node_path}: choose another nodePath")
    return mount


def mounts(cursor: Cursor) -> tuple[LabMount, ...]:
    """Parse the list."""
    entries = list_of(_mount)(cursor)
    if len(entries) > MAX_MOUNTS:
        raise cursor.fail(f"expected at most {MAX_MOUNTS} mounts, got {len(entries)}")
    targets = [entry.node_path for entry in entries]
    if repeated := [target for target in targets if targets.count(target) > 1]:
        raise cursor.fail(f"{repeated[0]} is mounted twice")
    return entries


with_schema(_mount, {"anyOf": [schema_of(text), schema_of(_FIELDS) | {"required": ["hostPath"]}]})
with_schema(mounts, schema_of(list_of(_mount)))
