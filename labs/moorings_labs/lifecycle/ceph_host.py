"""The host `ceph` of a lab: adds it as `node add` would, has its Ceph set up, and gives the cluster the Secrets. All can be repeated."""

import asyncio
import json
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import asdict, dataclass, field, replace

from moorings_core.base import atomic_files, programs
from moorings_core.base.terminal.progress import step
from moorings_core.client.http import HttpClient
from moorings_core.client.resources import NAMESPACES, SECRETS
from moorings_core.ports.cluster import LabNode, StorageConfig
from moorings_core.ports.errors import AlreadyExists
from moorings_csi.ceph import parameters
from moorings_labs.ceph import daemons, setup
from moorings_labs.ceph.daemons import Daemons
from moorings_labs.ceph.defaults import HOST, daemons_of, on_own_ceph
from moorings_labs.lab import Lab, LabError, find_lab
from moorings_labs.node import node_namespaces, node_overrides

FORMAT = 1


@dataclass(slots=True)
class Provided:
    """What a lab's Ceph has. directories: FILESYSTEM:DIRECTORY; secrets: their data, by backend."""

    pools: list[str] = field(default_factory=list)
    directories: list[str] = field(default_factory=list)
    secrets: dict[str, dict[str, str]] = field(default_factory=dict)


def enlist(lab: Lab, storage: Sequence[StorageConfig]) -> Lab:
    """Return a lab that has the host, with Ceph's files, if the entries need it. The caller holds the lock, and starts it. Blocks."""
    if not on_own_ceph(lab.layout, storage):
        return lab
    if problem := daemons.missing():
        raise LabError(f"lab {lab.state.name} can't start its own Ceph: {problem}")
    ceph = daemons_of(lab.layout)
    addresses = dict(lab.state.nodes)
    if addresses.get(HOST, ceph.address) != ceph.address or HOST in lab.state.devices:
        raise LabError(f"the lab's own Ceph needs the name {HOST}, which a node or device has: rename that, or name monitors")
    if HOST not in addresses:
        replace(lab.state, nodes=(*lab.state.nodes, (HOST, ceph.address))).save(lab.layout)
    if not any(node.name == HOST for node in lab.config.lab.nodes):
        node_overrides.save(lab.layout, node_overrides.load(lab.layout).with_node(LabNode(HOST, roles=())))
    ceph.make()
    return find_lab(lab.state.name)


async def provide(lab: Lab, storage: Sequence[StorageConfig]) -> None:
    """Make the pools, file systems, users and Secrets that entries need; the host and the API run. Raises MooringsError."""
    entries = on_own_ceph(lab.layout, storage)
    if not entries:
        return
    with step("Ceph"):
        provided = await asyncio.to_thread(_set_up, lab, entries)
        async with HttpClient.from_kubeconfig(lab.layout.kubeconfig) as client:
            for entry in entries:
                secret = str(entry.parameters.get("secret") or parameters.SECRETS[entry.backend])
                if "${" not in secret:
                    await _create_secret(client, secret, provided.secrets[entry.backend])


def _set_up(lab: Lab, entries: Sequence[StorageConfig]) -> Provided:
    file = daemons_of(lab.layout).directory / "provided.json"
    stored = json.loads(file.read_bytes()) if file.exists() else {"format": FORMAT}
    if stored.pop("format") != FORMAT:
        raise LabError(f"{file} was written by a later release of moorings")
    provided = Provided(**stored)
    pools = {str(entry.parameters.get("pool") or parameters.POOL) for entry in entries if entry.backend == "ceph"}
    if not pools <= set(provided.pools):
        provided.pools = sorted({*pools, *provided.pools})
        provided.secrets["ceph"] = setup.provide_pools(_entered(lab), provided.pools)
    for entry in [entry for entry in entries if entry.backend == "cephfs"][:1]:
        name = str(entry.parameters.get("filesystem") or parameters.FILESYSTEM)
        directory = str(entry.parameters.get("directory") or parameters.DIRECTORY)
        if provided.directories != [f"{name}:{directory}"]:
            provided.directories = [f"{name}:{directory}"]
            provided.secrets["cephfs"] = setup.provide_filesystem(_entered(lab), name, directory)
    atomic_files.write(file, json.dumps({"format": FORMAT, **asdict(provided)}).encode())
    return provided


def _entered(lab: Lab) -> Daemons:
    """Return the Ceph with its commands run on its host, where `moorings exec ceph -- ceph status` then works, too."""
    ceph = replace(daemons_of(lab.layout), prefix=node_namespaces.enter(lab.layout, HOST))
    link = 'mkdir -p /etc/ceph && ln -sf "$0" /etc/ceph/ceph.conf'
    programs.run([*ceph.prefix, "sh", "-c", link, ceph.configuration], timeout=programs.GENEROUS_SECONDS)
    return ceph


async def _create_secret(client: HttpClient, secret: str, data: dict[str, str]) -> None:
    """One that exists is the user's, and stays."""
    namespace, _, name = secret.partition("/")
    with suppress(AlreadyExists):
        await client.create(NAMESPACES, {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": namespace}})
    with suppress(AlreadyExists):
        metadata = {"name": name, "namespace": namespace}
        await client.create(SECRETS, {"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "stringData": data})
