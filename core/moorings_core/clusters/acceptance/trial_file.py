"""The name, the UID and the file of a trial cluster. It must not disturb the user's cluster, which may be running."""

from __future__ import annotations

import hashlib
import uuid
from collections.abc import Collection, Mapping
from dataclasses import replace
from pathlib import Path

import yaml

from moorings_core.clusters.lifecycle.cluster_text import ClusterFile
from moorings_core.clusters.lifecycle.errors import Refused
from moorings_core.config import backends
from moorings_core.ports import buckets
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.machines import NODE, SERVER
from moorings_core.ports.objects import Object
from moorings_core.ports.provisioning import TRIAL_MARK, SupportsTrials, TrialRules

PLAIN_CLASS = "plain"
ENCRYPTED_CLASS = "encrypted"
BACKUP_INTERVAL = "30s"
NEEDS_ADDONS = ("external", "none")


def trial_name(cluster: str) -> str:
    """Return the same short name in every run, so that one finds what a killed one has left."""
    return f"trial-{hashlib.sha256(cluster.encode()).hexdigest()[:6]}"


def new_uid() -> str:
    """Return a UID for a trial."""
    random_part, _, _ = str(uuid.uuid4()).rpartition("-")
    return f"{random_part}-{TRIAL_MARK}"


def write(source: ClusterFile, directory: Path, skipped: Collection[str], default_zone: str = "") -> ClusterFile:
    """Write the file for a server and a worker in the source's account. Raises Refused, ConfigError."""
    config = source.config
    rules = _rules(source)
    given = yaml.safe_load(source.text)
    tree: Object = {
        "metadata": {"name": trial_name(config.name)},
        "server": {"port": config.server.port},
        "cloud": _cloud(config, rules),
        "network": _network(config, rules, given.get("network")),
        "services": _services(config),
        "storage": _storage(config, rules, has_encrypted="encrypted" not in skipped),
        "kubelet": _only(given.get("kubelet"), ("registryMirrors", "evictionHard")),
        "machines": _machines(config, given["machines"], default_zone, has_bucket="recovery" not in skipped),
    }
    if "recovery" not in skipped:
        tree["server"]["backups"] = {"every": BACKUP_INTERVAL}
    path = directory / "trial.yaml"
    path.write_text(yaml.safe_dump(tree, sort_keys=False))
    return replace(ClusterFile.load(path), ssh=source.ssh)


def _rules(source: ClusterFile) -> TrialRules:
    if source.config.machines.pools:
        backend = backends.registered("provisioner", source.config.cloud.backend)
        if isinstance(backend, SupportsTrials):
            return backend.trial_rules(source.config)
    raise Refused(f"{source.path} needs machines.pools on GCE or AWS: `moorings examples gce` or `aws` copies such a file")


def _cloud(config: ClusterConfig, rules: TrialRules) -> Object:
    """In a shared network, routes to the trial's pods would compete with those of the user's cluster."""
    parameters = {name: value for name, value in config.cloud.parameters.items() if name not in rules.excluded}
    if rules.shares_network:
        parameters["routes"] = "none"
    return {"backend": config.cloud.backend, "parameters": parameters}


def _network(config: ClusterConfig, rules: TrialRules, section: Object | None) -> Object:
    network = config.network
    if rules.shares_network or network.backend in NEEDS_ADDONS or "bgp" in network.parameters:
        return _only(section, ("podCIDRs", "nodePrefix"))
    return section or {}


def _services(config: ClusterConfig) -> Object:
    section: Object = {"CIDRs": list(config.services.cidrs)}
    if config.services.backend not in NEEDS_ADDONS:
        section["backend"] = config.services.backend
    return section


def _storage(config: ClusterConfig, rules: TrialRules, *, has_encrypted: bool) -> list[Object]:
    backend = config.cloud.backend
    given = [entry.parameters for entry in config.storage if entry.backend == backend]
    plain = _only(next(iter(given), None), rules.disk)
    classes = [{"name": PLAIN_CLASS, "backend": backend, "default": True, "parameters": plain}]
    if has_encrypted:
        choices = (_only(parameters, rules.encryption) for parameters in given)
        encryption = next((choice for choice in choices if any(choice.values())), {"encrypted": True})
        classes.append({"name": ENCRYPTED_CLASS, "backend": backend, "parameters": plain | encryption})
    return classes


def _machines(config: ClusterConfig, section: Object, default_zone: str, *, has_bucket: bool) -> Object:
    """Both machines are in one zone, because a disk has to move between them."""
    index, servers = next((index, pool) for index, pool in enumerate(config.machines.pools) if SERVER in pool.roles and pool.count)
    shape = _only(section["pools"][index], ("type", "image", "diskSize"))
    zone = next(iter(servers.zones), default_zone)
    pools = [{"name": "server", "roles": [SERVER, NODE], **shape}, {"name": "worker", **shape}]
    if zone:
        pools = [pool | {"zones": [zone]} for pool in pools]
    parameters = {**config.machines.parameters, buckets.PARAMETER: has_bucket}
    return _only(section, ("ssh", "allowFrom")) | {"pools": pools, "parameters": parameters}


def _only(section: Mapping[str, object] | None, names: Collection[str]) -> Object:
    return {name: value for name, value in (section or {}).items() if name in names}
