"""`lab.kubernetes` of the cluster file: upstream's Kubernetes in place of moorings' core."""

import re
from dataclasses import replace

import yaml

from moorings_core.ports.backend import EXTERNAL_NAMES
from moorings_core.ports.cluster import CloudConfig, ClusterConfig, GatewayConfig, LabKubernetes
from moorings_core.ports.feature_gates import FEATURE_GATES

from .yaml_reader import Cursor, Parser, boolean, parse_document, record, schema_of, suggest, text, with_schema

PATH = "lab.kubernetes.upstream"
OWN = "moorings"
"""Stands for moorings' core where a version is expected"""
VERSION = re.compile(r"v?(1\.\d{1,3}(\.\d{1,3})?)", re.ASCII)
FLAG = re.compile(r"[a-z][a-z0-9-]{0,99}")
GATE = re.compile(r"[A-Z][A-Za-z0-9]{0,99}")
MAX_FLAGS = 100
PROGRAMS = ("etcd", "apiserver", "controller-manager", "scheduler", "kubelet")
HONOURED = {
    "server": ("port", "featureGates"),
    "kubelet": ("containerLogMaxSize", "containerLogMaxFiles", "evictionHard", "seccompDefault", "serializeImagePulls"),
    "runtime": (),
}
"""The sections that configure moorings' core, with the fields that are passed on to upstream's programs"""
BACKEND_SECTIONS = ("storage", "cloud", "gateway", "addons")


def version_in(written: str) -> str:
    """Return a version without its "v", and "" for OWN. Raises ValueError."""
    if written == OWN:
        return ""
    if match := VERSION.fullmatch(written):
        return match[1]
    raise ValueError(f'expected a version of Kubernetes such as "1.34" or "1.34.3", or {OWN}; got {written[:40]!r}')


def _version(cursor: Cursor) -> str:
    try:
        return version_in(text(cursor))
    except ValueError as error:
        raise cursor.fail(str(error)) from None


def _flags(cursor: Cursor) -> dict[str, dict[str, str]]:
    for program, entry in cursor.fields().items():
        if program not in PROGRAMS:
            raise entry.fail(f"unknown program {program!r}; {suggest(program, PROGRAMS)}")
        if len(entry.fields()) > MAX_FLAGS:
            raise entry.fail(f"expected at most {MAX_FLAGS} flags")
    return {program: dict(_flag(*flag) for flag in entry.fields().items()) for program, entry in cursor.fields().items()}


def _flag(name: str, value: Cursor) -> tuple[str, str]:
    if not FLAG.fullmatch(name.removeprefix("--")):
        raise value.fail("expected the name of a flag, such as feature-gates")
    if not isinstance(value.node, yaml.ScalarNode) or not value.node.value.isprintable():
        raise value.fail("expected one line of text; write a list with commas, as on the command line")
    return name.removeprefix("--"), value.node.value


def feature_gates(cursor: Cursor) -> dict[str, bool]:
    """Parse `server.featureGates`. Upstream's programs know theirs; those of moorings' core are checked by OWN_GATES."""
    for name, entry in cursor.fields().items():
        if not GATE.fullmatch(name):
            raise entry.fail("expected the name of a feature gate, which begins with a capital letter, such as GenericWorkload")
    return {name: boolean(entry) for name, entry in cursor.fields().items()}


OWN_GATES: Parser[dict[str, bool]] = record(dict, {gate: (gate, boolean) for gate in FEATURE_GATES})
with_schema(feature_gates, schema_of(OWN_GATES) | {"additionalProperties": schema_of(boolean)})
with_schema(_version, schema_of(text) | {"examples": ["1.34"]})
with_schema(
    _flags,
    {
        "type": ["object", "null"],
        "properties": {program: {"type": ["object", "null"]} for program in PROGRAMS},
        "additionalProperties": False,
    },
)
_FIELDS = record(
    LabKubernetes,
    {
        "upstream": ("upstream", _version),
        "source": ("source", text),
        "flags": ("flags", _flags),
        "kubeProxy": ("kube_proxy", boolean),
        "coreDNS": ("core_dns", boolean),
        "backends": ("backends", boolean),
    },
)


def kubernetes(cursor: Cursor) -> LabKubernetes:
    """Parse the section. With moorings' core its other fields have no effect, so that one file serves both."""
    if isinstance(cursor.node, yaml.ScalarNode) and not cursor.is_empty():
        raise cursor.fail('expected a mapping, such as {upstream: "1.34"}')
    section = _FIELDS(cursor)
    return section if section.upstream else LabKubernetes()


with_schema(kubernetes, schema_of(_FIELDS))


def applied(config: ClusterConfig, root: Cursor) -> ClusterConfig:
    """Return the configuration of a lab with upstream's Kubernetes. Raises ConfigError for what only moorings' core does."""
    sections = root.fields()
    for section, honoured in HONOURED.items():
        for name, entry in sections[section].fields().items() if section in sections else ():
            if name not in honoured and not (name == "store" and entry.value() == {"backend": "etcd"}):
                raise entry.fail("this configures moorings' core, and the lab runs upstream's: remove it, or use lab.kubernetes.flags")
    if config.lab.simulated:
        raise root.at("lab.nodes").fail("only moorings' server simulates nodes: under upstream's, run `moorings simulate-nodes`")
    return config if config.lab.kubernetes.backends else _without_backends(config, root)


def _without_backends(config: ClusterConfig, root: Cursor) -> ClusterConfig:
    for path in (*BACKEND_SECTIONS, "network.backend", "services.backend", "services.dns.backend"):
        entry = root.at(path)
        if entry.path == path and entry.value() and not (isinstance(entry.value(), str) and entry.value() in EXTERNAL_NAMES):
            raise entry.fail("no backend runs while lab.kubernetes.backends is false: remove one of the two")
    services = replace(config.services, backend="external", dns=replace(config.services.dns, backend="external"))
    network = replace(config.network, backend="external")
    return replace(config, network=network, services=services, storage=(), cloud=CloudConfig(), gateway=GatewayConfig())


def with_version(document: str, version: str, source: str = "cluster.yaml") -> str:
    """Return a cluster file's text with another `lab.kubernetes.upstream`; "" for moorings' core. Comments are lost. Raises ConfigError."""
    if root := parse_document(document, source):
        for path in ("", "lab", "lab.kubernetes"):
            (root.at(path) if path else root).fields()
        if (named_version(root) or "") == version:
            return document
    tree = yaml.safe_load(document) or {}
    lab = tree.get("lab") or {}
    section = (lab.get("kubernetes") or {}) | {"upstream": version or OWN}
    return yaml.safe_dump(tree | {"lab": lab | {"kubernetes": section}}, sort_keys=False)


def named_version(root: Cursor | None) -> str | None:
    """Return the version in a document, "" for moorings' core, and None if it names neither. Raises ConfigError."""
    entry = root.at(PATH) if root else None
    return _version(entry) if entry and entry.path == PATH else None
