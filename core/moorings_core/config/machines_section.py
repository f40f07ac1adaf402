"""The schema of the section `machines`. Rules that span several fields are in `machines_checks`."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any, TypeVar

from moorings_core.base.values import names
from moorings_core.ports.machines import NODE, SERVER, HostConfig, MachinesConfig, PoolConfig, SshConfig

from . import simulation_section
from .yaml_reader import (
    Cursor,
    Parser,
    address,
    amount,
    boolean,
    choice,
    free_form,
    integer,
    labels,
    list_of,
    name,
    network,
    record,
    schema_of,
    text,
    with_schema,
)

T = TypeVar("T")
MOST_MACHINES = 500
SMALLEST_DISK = 1 << 30


def _matching(pattern: str, expected: str) -> Parser[str]:
    def parse(cursor: Cursor) -> str:
        if not re.fullmatch(pattern, text(cursor)):
            raise cursor.fail(f"expected {expected}, got {cursor.describe()}")
        return text(cursor)

    return with_schema(parse, {"type": "string", "pattern": f"^{pattern}$"})


def _requiring(field: str, kind: type[T], fields: Mapping[str, tuple[str, Parser[Any]]]) -> Parser[T]:
    parse_fields: Parser[dict[str, Any]] = record(dict, fields)

    def parse(cursor: Cursor) -> T:
        values = parse_fields(cursor)
        if field not in values:
            raise cursor.fail(f"expected a field {field}")
        return kind(**values)

    return with_schema(parse, schema_of(parse_fields) | {"required": [field]})


def _roles(cursor: Cursor) -> tuple[str, ...]:
    roles = list_of(choice(SERVER, NODE))(cursor)
    if not roles:
        raise cursor.fail("expected [server], [node] or [server, node]")
    return tuple(role for role in (SERVER, NODE) if role in roles)


def _labels(cursor: Cursor) -> dict[str, str]:
    for key, value in labels(cursor).items():
        if reason := names.label_key(key) or names.label_value(value):
            raise cursor.fields()[key].fail(f"{key}={value} is not a valid label: {reason}")
    return labels(cursor)


def _taint(cursor: Cursor) -> str:
    simulation_section.taint(cursor)
    return text(cursor)


def _node_ip(cursor: Cursor) -> tuple[str, ...]:
    addresses = list_of(address)(cursor) if isinstance(cursor.value(), list) else (address(cursor),)
    if len({":" in value for value in addresses}) != len(addresses):
        raise cursor.fail("expected one address, or one of each family")
    return tuple(sorted(addresses, key=lambda value: ":" in value))


def _files(cursor: Cursor) -> tuple[str, ...]:
    return list_of(text)(cursor) if isinstance(cursor.value(), list) else (text(cursor),)


def _disk_size(cursor: Cursor) -> int:
    size = amount(cursor)
    if size < SMALLEST_DISK:
        raise cursor.fail(f"expected a size such as 50Gi, of at least 1Gi, got {cursor.describe()}")
    return size


_NODE_FIELDS: dict[str, tuple[str, Parser[Any]]] = {
    "roles": ("roles", with_schema(_roles, schema_of(list_of(choice(SERVER, NODE))))),
    "labels": ("labels", with_schema(_labels, schema_of(labels))),
    "taints": ("taints", list_of(with_schema(_taint, schema_of(text)))),
}
_SSH = record(
    SshConfig,
    {
        "user": ("user", _matching(r"[A-Za-z0-9_][A-Za-z0-9_.@-]{0,255}", "a user name")),
        "port": ("port", integer(1, 65535)),
        "identityFile": ("identity_file", text),
        "configFile": ("config_file", text),
        "knownHostsFile": ("known_hosts_file", text),
    },
)
_ADDRESS = _matching(
    r"[A-Za-z0-9_:][A-Za-z0-9_.:-]{0,252}", "an IP address, a host name or an SSH alias (user and port go in machines.ssh)"
)
_DEVICE = _matching(r"/dev(/[A-Za-z0-9_][A-Za-z0-9_.:@#+=-]{0,254}){1,4}", "a block device such as /dev/disk/by-id/nvme-a")
_HOST = _requiring(
    "address",
    HostConfig,
    {
        "address": ("address", _ADDRESS),
        "name": ("name", name),
        "nodeIP": ("node_ip", with_schema(_node_ip, {"anyOf": [schema_of(address), schema_of(list_of(address))]})),
        "cephDisks": ("ceph_disks", list_of(_DEVICE)),
        **_NODE_FIELDS,
    },
)
_POOL = _requiring(
    "name",
    PoolConfig,
    {
        "name": ("name", name),
        "type": ("type", text),
        "zones": ("zones", list_of(text)),
        "count": ("count", integer(0, MOST_MACHINES)),
        "spot": ("spot", boolean),
        "image": ("image", text),
        "diskSize": ("disk_size", with_schema(_disk_size, {"type": ["string", "integer"], "examples": ["50Gi"]})),
        **_NODE_FIELDS,
    },
)
machines = record(
    MachinesConfig,
    {
        "ssh": ("ssh", _SSH),
        "hosts": ("hosts", list_of(_HOST)),
        "pools": ("pools", list_of(_POOL)),
        "allowFrom": ("allow_from", list_of(network)),
        "parameters": ("parameters", free_form),
        "restic": ("restic", with_schema(_files, {"anyOf": [schema_of(text), schema_of(list_of(text))]})),
    },
)
