"""The schema of the cluster file (apiVersion moorings/v1, kind Cluster): names in the file, their parsers and their defaults."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import asdict, replace
from ipaddress import ip_address
from pathlib import Path
from typing import Any, NamedTuple

import yaml

from moorings_core.base.values.quantity import to_int
from moorings_core.ports.cluster import (
    FAST,
    OPEN,
    UNCROWDED_NODES,
    AddonConfig,
    AuditConfig,
    BackupsConfig,
    CloudConfig,
    ClusterConfig,
    DnsConfig,
    EncryptionConfig,
    GatewayConfig,
    LabConfig,
    LabNode,
    NetworkConfig,
    OidcConfig,
    PodSecurityConfig,
    PublishedPort,
    RuntimeConfig,
    ServerConfig,
    ServicesConfig,
    StorageConfig,
    StoreConfig,
    Timing,
)
from moorings_core.ports.simulation import SimulatedGroup

from . import (
    dns_names,
    lab_disk,
    lab_kubernetes,
    lab_manifests,
    lab_mounts,
    lab_network,
    lab_topology,
    published_ports,
    simulation_section,
    topology_checks,
)
from .backends import UnknownBackend, installed
from .cluster_backups import cluster_backups
from .errors import ConfigError
from .kubelet_section import for_lab, kubelet
from .machines_section import machines
from .yaml_documents import read
from .yaml_reader import (
    Cursor,
    Parser,
    any_text,
    boolean,
    choice,
    free_form,
    https_url,
    integer,
    interval,
    labels,
    list_of,
    name,
    network,
    number,
    parse_document,
    record,
    schema_of,
    server_address,
    text,
    with_schema,
)

SIGNING_ALGORITHMS = tuple(f"{family}{bits}" for family in ("RS", "ES", "PS") for bits in (256, 384, 512))
DEFAULT_NODES = (LabNode("server", ("server",)), *(LabNode(f"node-{i}") for i in range(1, 4)))


class LabGroup(NamedTuple):
    """An entry of lab.nodes as written: one named node, or `count` alike."""

    node: LabNode
    copies: int


def load_file(path: Path | None) -> ClusterConfig:
    """Read a cluster file; without one it is the default cluster. Raises ConfigError, UnknownBackend and OSError."""
    return load_text(read(path), str(path)) if path else load_text("")


def load_text(document: str, source: str = "cluster.yaml") -> ClusterConfig:
    """Read a cluster file's text; an empty one is the default cluster. Raises ConfigError and UnknownBackend."""
    config = parse(parse_document(document, source))
    check_backends(config)
    return config


def parse(cursor: Cursor | None) -> ClusterConfig:
    """Return the configuration in a document, whatever backends are installed. Raises ConfigError."""
    config = ClusterConfig() if cursor is None else _cluster(cursor)
    return replace(config, lab=replace(config.lab, nodes=config.lab.nodes or DEFAULT_NODES))


def with_backend(document: str, section: str, backend: str) -> str:
    """Return the cluster file's text with `backend` chosen in a section ("network", "services", "cloud"); comments are lost."""
    tree = yaml.safe_load(document) or {}
    tree[section] = {**(tree.get(section) or {}), "backend": backend}
    return yaml.safe_dump(tree, sort_keys=False)


def with_store(document: str, backend: str, parameters: Mapping[str, Any]) -> str:
    """Return the cluster file's text with another store chosen; comments are lost."""
    tree = yaml.safe_load(document) or {}
    store = {"backend": backend, **({"parameters": dict(parameters)} if parameters else {})}
    tree["server"] = {**(tree.get("server") or {}), "store": store}
    return yaml.safe_dump(tree, sort_keys=False)


def with_cloud(document: str, backend: str, parameters: Mapping[str, Any]) -> str:
    """Return the cluster file's text with another cloud chosen; comments are lost."""
    tree = yaml.safe_load(document) or {}
    tree["cloud"] = {"backend": backend, **({"parameters": dict(parameters)} if parameters else {})}
    return yaml.safe_dump(tree, sort_keys=False)


def with_storage(document: str, storage: Sequence[StorageConfig]) -> str:
    """Return the cluster file's text with other entries of `storage`; comments are lost."""
    entries = [{field: value for field, value in asdict(each).items() if value} for each in storage]
    return yaml.safe_dump({**(yaml.safe_load(document) or {}), "storage": entries}, sort_keys=False)


def with_lab(document: str) -> str:
    """Return the cluster file's text with a lab section, so that later readers see a lab's timers."""
    tree = yaml.safe_load(document) or {}
    if "lab" in tree:
        return document
    return yaml.safe_dump({**tree, "lab": {"profile": LabConfig().profile}}, sort_keys=False)


def check_backends(config: ClusterConfig) -> None:
    """Raise UnknownBackend where the configuration names a backend that no installed package provides.

    Addons are left out: a node or a server without the package of one does the rest of its work.
    """
    wanted = [
        ("store", config.server.store.backend),
        ("network", config.network.backend),
        ("proxy", config.services.backend),
        ("dns", config.services.dns.backend),
        ("cloud", config.cloud.backend),
        ("gateway", config.gateway.backend),
        ("runtime", config.runtime.backend),
        *(("storage", storage.backend) for storage in config.storage),
    ]
    for port, backend in wanted:
        found = installed(port)
        if backend not in found:
            raise UnknownBackend(port, backend, sorted(found))


def _cluster(cursor: Cursor) -> ClusterConfig:
    values: dict[str, Any] = FIELDS(cursor)
    values.pop("api_version", None)
    values.pop("kind", None)
    config, fields = ClusterConfig(**values), cursor.fields()
    _check_names([s.name for s in config.storage], fields.get("storage"))
    _check_names([a.name for a in config.addons] + ["gateway"] * (config.gateway.backend != "none"), fields.get("addons"))
    if "lab" in fields:
        topology_checks.check(config, fields["lab"])
    _check_names([n.name for n in config.lab.nodes] + [n for each in config.lab.simulated for n in each.names], fields.get("lab"))
    if config.server.feature_gates and not config.lab.kubernetes.upstream:
        lab_kubernetes.OWN_GATES(cursor.at("server.featureGates"))
    if config.lab.kubernetes.upstream:
        config = lab_kubernetes.applied(config, cursor)
    elif len(config.lab.servers) > 1 and config.server.store.backend in ("sqlite", "memory"):
        raise cursor.at("lab.nodes").fail("several servers need a store that they share: set `server: {store: {backend: etcd}}`")
    if "lab" in fields and "podSecurity" not in (fields["server"].fields() if "server" in fields else {}):
        config = replace(config, server=replace(config.server, pod_security=OPEN))
    if "lab" in fields:
        config = replace(config, kubelet=for_lab(config.kubelet, fields["kubelet"].fields() if "kubelet" in fields else ()))
    timing = FAST if "lab" in fields and config.lab.profile == "fast" else Timing()
    return replace(config, timing=replace(timing, polling=max(config.lab.crowd / UNCROWDED_NODES, 1)))


def _check_names(names: Sequence[str], cursor: Cursor | None) -> None:
    twice = sorted(name for name, times in Counter(names).items() if times > 1)
    if twice and cursor is not None:
        raise cursor.fail(f"the name {twice[0]!r} is given twice")


def _mtu(cursor: Cursor) -> int:
    return 0 if cursor.value() == "auto" else integer(576, 65535)(cursor)


def _memory(cursor: Cursor) -> int:
    try:
        return to_int(str(cursor.value()))
    except ValueError as error:
        raise cursor.fail("expected an amount of memory such as 512Mi or 1Gi") from error


def _disk(cursor: Cursor) -> int:
    try:
        return lab_disk.parse_size(str(cursor.value()))
    except ValueError as error:
        raise cursor.fail(str(error)) from error


def _port_range(cursor: Cursor) -> tuple[int, int]:
    low, dash, high = str(cursor.value()).partition("-")
    if not (re.fullmatch(r"\d{1,9}-\d{1,9}", low + dash + high) and 0 < int(low) <= int(high) < 65536):
        raise cursor.fail(f"expected a range of ports such as 30000-32767, got {cursor.describe()}")
    return int(low), int(high)


def _metadata(cursor: Cursor) -> str:
    fields = cursor.fields()
    for field, child in fields.items():
        if field != "name":
            raise child.fail("no such field; expected name")
    return name(fields["name"]) if "name" in fields else ClusterConfig().name


def _published(cursor: Cursor) -> PublishedPort:
    written = cursor.node.value if isinstance(cursor.node, yaml.ScalarNode) else text(cursor)  # YAML 1.1 reads 2222:22 as a number
    try:
        port = published_ports.parse(written)
    except ValueError as error:
        raise cursor.fail(str(error)) from error
    if port.node:
        raise cursor.fail(f"the port is published for this node, leave out '@{port.node}'")
    return port


def _lab_group(cursor: Cursor) -> LabGroup | SimulatedGroup:
    if "runtime" in cursor.fields():
        return simulation_section.group(cursor)
    values: dict[str, Any] = record(dict, _LAB_NODE)(cursor)
    count = values.pop("count", 1)
    if count > 1 and "name" in values:
        raise cursor.fail("`name` and `count` can't be combined: use `prefix` in place of `name`")
    if count > 1 and values.get("ports"):
        raise cursor.fail("a host port can lead to only one node: set ports on a node that has a name")
    prefix = values.pop("prefix", "node")
    return LabGroup(LabNode(**({"name": f"{prefix}-", **values})), count)


def _lab_nodes(cursor: Cursor) -> dict[str, Any]:
    """Return the fields nodes and simulated of a LabConfig. The server need not be written."""
    nodes: list[LabNode] = []
    simulated: list[SimulatedGroup] = []
    numbers = Counter[str]()
    for group in list_of(_lab_group)(cursor):
        if isinstance(group, SimulatedGroup):
            simulated.append(replace(group, first=numbers[group.name] + 1))
            numbers[group.name] += group.count
        else:
            nodes += _numbered(group, numbers)
    servers = sum("server" in node.roles for node in nodes)
    if (
        servers not in (0, 1, 3, 5)
        or not (nodes or simulated)
        or (not servers and any(node.name == DEFAULT_NODES[0].name for node in nodes))
    ):
        raise cursor.fail("expected exactly one node with the role server, or 3 or 5 on etcd")
    if sum(group.count for group in simulated) > simulation_section.MOST_NODES:
        raise cursor.fail(f"expected at most {simulation_section.MOST_NODES} simulated nodes")
    return {"nodes": tuple(nodes) if servers else (DEFAULT_NODES[0], *nodes), "simulated": tuple(simulated)}


def _numbered(group: LabGroup, numbers: Counter[str]) -> list[LabNode]:
    node, first = group.node, numbers[group.node.name] + 1
    numbers[node.name] += group.copies
    return [replace(node, name=f"{node.name}{first + i}") for i in range(group.copies)] if node.name.endswith("-") else [node]


def _lab(nodes: Mapping[str, Any] | None = None, **others: Any) -> LabConfig:
    topology = {field: others.pop(field) for field in lab_topology.FIELDS if field in others}
    return lab_topology.with_topology(LabConfig(**(nodes or {}), **others), topology, DEFAULT_NODES)


with_schema(_mtu, {"anyOf": [{"const": "auto"}, {"type": "integer", "minimum": 576, "maximum": 65535}]})
with_schema(_memory, {"type": ["string", "integer"], "examples": ["512Mi", "2Gi"]})
with_schema(_disk, {"type": ["string", "integer"], "examples": ["2Gi"]})
with_schema(_port_range, {"type": "string", "pattern": "^[0-9]+-[0-9]+$"})
with_schema(_metadata, {"type": ["object", "null"], "properties": {"name": schema_of(name)}, "additionalProperties": False})
_LAB_NODE: dict[str, tuple[str, Parser[Any]]] = {
    "name": ("name", name),
    "prefix": ("prefix", name),
    "count": ("count", integer(1, 1000)),
    "roles": ("roles", list_of(choice("server", "node"))),
    "cpu": ("cpu", number(0.05)),
    "memory": ("memory", _memory),
    **lab_topology.NODE_FIELDS,
    "disk": ("disk", _disk),
    "labels": ("labels", labels),
    "ports": ("ports", list_of(_published)),
}
with_schema(_lab_group, schema_of(record(dict, _LAB_NODE | simulation_section.GROUP_FIELDS)))
with_schema(_lab_nodes, schema_of(list_of(_lab_group)))
_STORE = record(StoreConfig, {"backend": ("backend", text), "parameters": ("parameters", free_form)})
_DNS_FIELDS = record(
    DnsConfig,
    {
        "backend": ("backend", text),
        "domain": ("domain", text),
        "upstreams": ("upstreams", list_of(server_address)),
        "resolvConf": ("resolv_conf", text),
        "allowQueriesFrom": ("allow_queries_from", list_of(network)),
        "allowMetricsFrom": ("allow_metrics_from", list_of(network)),
        "stubDomains": ("stub_domains", dns_names.stub_domains),
        "hosts": ("hosts", dns_names.hosts),
        "rewrites": ("rewrites", dns_names.rewrites),
    },
)


def _dns(cursor: Cursor) -> DnsConfig:
    config = _DNS_FIELDS(cursor)
    dns_names.check(config, cursor)
    return config


with_schema(_dns, schema_of(_DNS_FIELDS))
_OIDC_FIELDS: Parser[dict[str, Any]] = record(
    dict,
    {
        "issuer": ("issuer", https_url),
        "clientID": ("client_id", text),
        "usernameClaim": ("username_claim", text),
        "usernamePrefix": ("username_prefix", any_text),
        "groupsClaim": ("groups_claim", text),
        "groupsPrefix": ("groups_prefix", any_text),
        "requiredClaims": ("required_claims", labels),
        "signingAlgorithms": ("signing_algorithms", list_of(choice(*SIGNING_ALGORITHMS))),
        "caFile": ("ca_file", text),
    },
)


def _oidc(cursor: Cursor) -> OidcConfig:
    values: dict[str, Any] = _OIDC_FIELDS(cursor)
    for attribute, name_ in (("issuer", "issuer"), ("client_id", "clientID")):
        if attribute not in values:
            raise cursor.fail(f"expected a field {name_}")
    return OidcConfig(**values)


with_schema(_oidc, schema_of(_OIDC_FIELDS) | {"required": ["issuer", "clientID"]})
_AUDIT = record(
    AuditConfig,
    {
        "enabled": ("enabled", boolean),
        "policy": ("policy", text),
        "directory": ("directory", text),
        "maxSize": ("max_size", _memory),
        "keep": ("keep", integer(0, 10_000)),
    },
)


def _backup_target(cursor: Cursor) -> str:
    value = text(cursor)
    if not re.fullmatch(r"/.*|[a-z][a-z0-9]*://[^/@\s]+(/.*)?", value):
        raise cursor.fail("expected an absolute directory, or an address such as s3://BUCKET/PREFIX without credentials")
    return value


with_schema(_backup_target, schema_of(text))
_BACKUPS = record(
    BackupsConfig,
    {
        "to": ("to", _backup_target),
        "every": ("every", interval),
        "keep": ("keep", integer(1, 100_000)),
        "maxAge": ("max_age", interval),
        "endpoint": ("endpoint", text),
    },
)
_LEVEL = choice("privileged", "baseline", "restricted")
_POD_SECURITY = record(
    PodSecurityConfig,
    {
        "enforce": ("enforce", _LEVEL),
        "audit": ("audit", _LEVEL),
        "warn": ("warn", _LEVEL),
        "exemptNamespaces": ("exempt_namespaces", list_of(name)),
    },
)


def _scheduler(cursor: Cursor) -> str | dict[str, Any]:
    if cursor.is_empty() or isinstance(cursor.value(), str):
        return cursor.value() or ""
    from .scheduler_configuration import check_inline  # few files have one, and every agent reads the file

    check_inline(cursor)
    return free_form(cursor)


def _certificate_name(cursor: Cursor) -> str:
    from moorings_core.base.values.names import certificate_name

    try:
        return certificate_name(text(cursor))
    except ValueError as error:
        raise cursor.fail(str(error)) from None


def _shared_address(cursor: Cursor) -> str:
    given = text(cursor)
    if not given:
        return ""
    with suppress(ValueError):
        address = ip_address(given)
        if not (address.is_loopback or address.is_multicast or address.is_unspecified or address.is_link_local or "%" in given):
            return str(address)
    raise cursor.fail(f"expected a free IP address of the servers' subnet, without a prefix length or a port, got {given!r}")


with_schema(_shared_address, {"type": "string"})
with_schema(_scheduler, {"type": ["object", "string", "null"]})
with_schema(_certificate_name, {"type": "string"})
_SERVER = record(
    ServerConfig,
    {
        "run": ("run", list_of(choice("api", "controllers", "scheduler"))),
        "port": ("port", integer(1, 65535)),
        "address": ("address", _shared_address),
        "certificateNames": ("certificate_names", list_of(_certificate_name)),
        "store": ("store", _STORE),
        "oidc": ("oidc", list_of(_oidc)),
        "audit": ("audit", _AUDIT),
        "encryption": ("encryption", record(EncryptionConfig, {"resources": ("resources", list_of(text))})),
        "podSecurity": ("pod_security", _POD_SECURITY),
        "backups": ("backups", _BACKUPS),
        "clusterBackups": ("cluster_backups", cluster_backups),
        "scheduler": ("scheduler", _scheduler),
        "featureGates": ("feature_gates", lab_kubernetes.feature_gates),
    },
)
_NETWORK = record(
    NetworkConfig,
    {
        "backend": ("backend", text),
        "podCIDRs": ("pod_cidrs", list_of(network)),
        "nodePrefix": ("node_prefix", integer(8, 126)),
        "allocateNodeCIDRs": ("allocate_node_cidrs", boolean),
        "mtu": ("mtu", _mtu),
        "swapTo": ("swap_to", list_of(text)),
        "parameters": ("parameters", free_form),
    },
)
_SERVICES = record(
    ServicesConfig,
    {
        "backend": ("backend", text),
        "CIDRs": ("cidrs", list_of(network)),
        "nodePorts": ("node_ports", _port_range),
        "dns": ("dns", _dns),
        "parameters": ("parameters", free_form),
    },
)
_STORAGE = record(
    StorageConfig,
    {
        "name": ("name", name),
        "backend": ("backend", text),
        "default": ("default", boolean),
        "parameters": ("parameters", free_form),
    },
)
_CLOUD = record(CloudConfig, {"backend": ("backend", text), "parameters": ("parameters", free_form)})
_GATEWAY = record(GatewayConfig, {"backend": ("backend", text), "parameters": ("parameters", free_form)})
_RUNTIME = record(RuntimeConfig, {"backend": ("backend", text), "parameters": ("parameters", free_form)})
_ADDON_FIELDS: Parser[dict[str, Any]] = record(
    dict, {"name": ("name", name), "backend": ("backend", text), "parameters": ("parameters", free_form)}
)


def _addon(cursor: Cursor) -> AddonConfig:
    values: dict[str, Any] = _ADDON_FIELDS(cursor)
    if "backend" not in values:
        raise cursor.fail("expected a field backend")
    return AddonConfig(**({"name": values["backend"]} | values))


with_schema(_addon, schema_of(_ADDON_FIELDS) | {"required": ["backend"]})
_LAB = record(
    _lab,
    {
        "profile": ("profile", choice("fast", "default")),
        "nodes": ("nodes", _lab_nodes),
        "simulation": ("simulation", simulation_section.simulation),
        "mounts": ("mounts", lab_mounts.mounts),
        **lab_network.FIELDS,
        **lab_topology.FIELDS,
        "images": ("images", lab_manifests.images),
        "manifests": ("manifests", lab_manifests.manifests),
        "kubernetes": ("kubernetes", lab_kubernetes.kubernetes),
    },
)
_ROOT: dict[str, tuple[str, Parser[Any]]] = {
    "apiVersion": ("api_version", choice("moorings/v1")),
    "kind": ("kind", choice("Cluster")),
    "metadata": ("name", _metadata),
    "server": ("server", _SERVER),
    "network": ("network", _NETWORK),
    "services": ("services", _SERVICES),
    "storage": ("storage", list_of(_STORAGE)),
    "cloud": ("cloud", _CLOUD),
    "gateway": ("gateway", _GATEWAY),
    "runtime": ("runtime", _RUNTIME),
    "kubelet": ("kubelet", kubelet),
    "addons": ("addons", list_of(_addon)),
    "lab": ("lab", _LAB),
    "machines": ("machines", machines),
}

FIELDS: Parser[dict[str, Any]] = record(dict, _ROOT)


__all__ = ["ConfigError", "check_backends", "load_file", "load_text", "with_backend", "with_lab", "with_storage", "with_store"]
