"""Joins hosts as nodes, and keeps their labels and taints as the file says."""

from __future__ import annotations

import asyncio
import shlex
from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence
from contextlib import suppress

from moorings_core.base.addresses import url_host
from moorings_core.base.component_helpers.node_conditions import is_ready, takes_pods
from moorings_core.base.terminal.progress import say, step
from moorings_core.base.values.taints import parse_taint
from moorings_core.client.drain import drained_for_taints
from moorings_core.client.http import HttpClient
from moorings_core.client.resources import NODES
from moorings_core.client.server_failover import DISCOVERY_SECONDS
from moorings_core.clusters.install.process import TOKEN_VARIABLE
from moorings_core.clusters.nodes import join_tokens, node_removal
from moorings_core.config import installation
from moorings_core.kubernetes.api.admission.node_restriction.plugin import is_reserved_label
from moorings_core.ports.cloud import UNINITIALIZED
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import Conflict
from moorings_core.ports.losses import Waiver
from moorings_core.ports.machines import POOL_LABEL
from moorings_core.ports.objects import Object, labels_of, name_of, resource_version_of
from moorings_core.swaps.label_handover import prepare_successors

from . import scripts
from .errors import Refused, StepFailed
from .hosts import Host, Target, by_name, servers_of
from .inventory import Entry, read_inventory, update_inventory
from .node_trust import FORGET_SCRIPT, has_other_authority
from .parallel import for_all

TOKEN_SECONDS = 3600
POLL_SECONDS = 0.5
START_CONTAINERD = """\
systemctl is-active --quiet containerd.service || systemctl restart containerd.service
systemctl enable containerd.service
"""


def entry_of(target: Target) -> Entry:
    """Return what the inventory keeps of a node."""
    return Entry(target.address, target.pool, dict(target.labels), list(target.taints))


async def read_nodes(client: HttpClient) -> dict[str, Object]:
    """Return the Nodes by name. Raises ApiError."""
    return {name_of(node): node for node in (await client.list(NODES)).items}


def is_of_this_boot(node: Object, host: Host) -> bool:
    """Whether a Node's status was reported since its host last started. An older one may still say Ready."""
    reported = node.get("status", {}).get("nodeInfo", {}).get("bootID")
    return not reported or not host.facts.boot_id or reported == host.facts.boot_id


def require_free_names(hosts: Sequence[Host], nodes: Mapping[str, Object], inventory: Mapping[str, Entry]) -> None:
    """Raise Refused if a new host would take the place of a node that runs elsewhere."""
    for host in hosts:
        node = nodes.get(host.name)
        if node is None or not host.is_node or "agent" in host.facts.data:
            continue
        entry = inventory.get(host.name)
        is_of_pool = bool(host.target.pool) and POOL_LABEL in labels_of(node)
        if not is_of_pool and (entry is None or (entry.address != host.target.address and is_ready(node))):
            raise Refused(f"{host.target.address}: the cluster has a node {host.name} on another host: give this one another `name`")


class NodeInstaller:
    """seconds: how long each node may take to become ready. is_restore: the Nodes are a backup's, and say nothing of the hosts."""

    def __init__(
        self, client: HttpClient, config: ClusterConfig, hosts: Sequence[Host], seconds: float, *, is_restore: bool = False
    ) -> None:
        self._client = client
        self._config = config
        self._hosts = [host for host in hosts if host.is_node]
        self._url = f"https://{url_host(servers_of(hosts)[0].server_address(config))}:{config.server.port}"
        self._seconds = seconds
        self._is_restore = is_restore
        self._nodes: dict[str, Object] = {}
        self._inventory: dict[str, Entry] = {}

    async def run(self, waivers: Collection[Waiver] = (), before_drain: Callable[[str], Awaitable[None]] | None = None) -> None:
        """Install the agents that are missing or have other settings. before_drain: gets the outcome if it fails. Raises MooringsError."""
        self._nodes = await read_nodes(self._client)
        self._inventory = await read_inventory(self._client)
        if not self._is_restore:
            require_free_names(self._hosts, self._nodes, self._inventory)
        # Entered before it joins, so that it can be removed whatever happens; its labels follow once the Node has them.
        new = {host.name: Entry(host.target.address, host.target.pool, {}, []) for host in self._hosts if host.name not in self._inventory}
        await update_inventory(self._client, new)
        pending = [host for host in self._hosts if not self._is_settled(host)]
        undrained = [host for host in pending if not self._evicting_taints(host)]
        relabelled = {host.name: patch for host in pending if (patch := self._changed_labels(host))}
        await for_all("starting nodes", by_name(host for host in undrained if host.name not in relabelled), self._converge)
        await prepare_successors(self._client, relabelled, self._seconds)
        await for_all("updating nodes", by_name(host for host in undrained if host.name in relabelled), self._converge)
        for host in filter(self._evicting_taints, pending):  # last, because the other nodes may have to take their pods
            if before_drain:
                await before_drain(f"{host.name} was not tainted")
            say(f"draining {host.name} for its new taints")
            async with drained_for_taints(self._client, host.name, self._evicting_taints(host), self._seconds, say, waivers):
                await for_all("tainting nodes", by_name([host]), self._converge)
        for token in await join_tokens.list_tokens(self._client):
            if token.node in by_name(self._hosts):
                with suppress(join_tokens.NoSuchToken):  # it has expired meanwhile
                    await join_tokens.delete(self._client, token.identity, dry_run=False)

    async def redirect_others(self, leaving: Sequence[Host]) -> None:
        """Before servers retire, give nodes that are not in the file another one: a drain needs their agents. Raises MooringsError."""

        async def redirect(host: Host) -> None:
            command = shlex.join([host.moorings("agent"), "install", "agent", "--wait", f"{self._seconds:g}", "--join", self._url])
            await host.connection.change(f"{scripts.note_begun('agent')}{command}\n", seconds=self._seconds + 240)

        ready = {name for name, node in self._nodes.items() if is_ready(node)} - by_name(self._hosts).keys()
        reached = by_name(host for host in leaving if host.name in ready and "agent" in host.facts.active)
        await for_all("pointing leaving nodes to another server", reached, redirect)
        if ready - reached.keys():
            with step("other nodes discover the servers"):
                await asyncio.sleep(2 * DISCOVERY_SECONDS)  # agents don't report which servers they know

    def _evicting_taints(self, host: Host) -> list[Object]:
        """Only a node that runs can be drained."""
        node = self._nodes.get(host.name)
        if node is None or not is_ready(node) or self._is_restore:
            return []
        present = {(taint["key"], taint.get("value", ""), taint["effect"]) for taint in node["spec"].get("taints") or ()}
        evicting = [taint for taint in map(parse_taint, host.target.taints) if taint["effect"] == "NoExecute"]
        return [taint for taint in evicting if (taint["key"], taint.get("value", ""), taint["effect"]) not in present]

    def _changed_labels(self, host: Host) -> dict[str, str | None]:
        """Only a node that runs has anything to hand over."""
        node = self._nodes.get(host.name)
        if node is None or not is_ready(node) or self._is_restore:
            return {}
        patch = label_patch(self._inventory.get(host.name), host.target)
        return {key: value for key, value in patch.items() if labels_of(node).get(key) != value}

    def _is_settled(self, host: Host) -> bool:
        has_entry = self._inventory.get(host.name) == entry_of(host.target)
        return has_entry and self._runs(host) and is_of_this_boot(self._nodes[host.name], host)

    def _runs(self, host: Host) -> bool:
        node = self._nodes.get(host.name)
        if self._is_restore:
            return False
        return node is not None and is_ready(node) and scripts.is_finished(host, "agent", self._flags(host))

    def _flags(self, host: Host) -> list[str]:
        target = host.target
        flags = ["--node-name", host.name, *(f"--node-ip={address}" for address in host.addresses)]
        flags += [] if host.is_server else ["--join", self._url]
        flags += ["--", *(f"--label={key}={value}" for key, value in sorted(target.labels.items()) if not is_reserved_label(key))]
        return [*flags, *(f"--taint={taint}" for taint in target.taints), *([f"--provider-id={target.provider_id}"] * bool(target.pool))]

    async def _converge(self, host: Host) -> None:
        if not self._runs(host):
            if host.target.pool and host.name in self._nodes and "agent" not in host.facts.data:
                await node_removal.delete_node(self._client, host.name, self._seconds)  # it describes the machine that had this name
            await self._install(host)
        await self._await_node(host)
        await update_inventory(self._client, {host.name: entry_of(host.target)})

    async def _install(self, host: Host) -> None:
        """A token is refused for a server's address, so a node on a server gets its credentials from that server's CA."""
        moorings = host.moorings("agent")
        if host.is_server:
            addresses = [f"--address={address}" for address in host.addresses]
            server = ["--server", host.server_address(self._config), "--out", str(installation.CLUSTER_FILE.parent)]
            credentials = shlex.join([moorings, "credentials", host.name, *addresses, *server])
        else:
            token = await join_tokens.create(self._client, TOKEN_SECONDS, host.name)
            credentials = f"export {TOKEN_VARIABLE}={shlex.quote('.'.join(token))}"
            if await has_other_authority(host, self._client.credentials.ca.read()):
                say(f"  {host.name} has the credentials of another CA, and joins again")
                credentials = f"{FORGET_SCRIPT}{credentials}"
        flags = self._flags(host)
        command = shlex.join([moorings, "install", "agent", "--wait", f"{self._seconds:g}", "--reset-flags", *flags])
        script = f"{START_CONTAINERD}{scripts.note_begun('agent')}{credentials}\n{command}\n{scripts.note_finished('agent', flags)}"
        await host.connection.change(script, seconds=self._seconds + 240)

    async def _await_node(self, host: Host) -> None:
        """Set its labels and taints, and wait until the controllers have removed the taints of a new node."""
        try:
            async with asyncio.timeout(self._seconds):
                while True:
                    node = await self._client.get(NODES, host.name)
                    is_initialized = all(taint["key"] != UNINITIALIZED for taint in node["spec"].get("taints") or ())
                    if is_of_this_boot(node, host) and takes_pods(node) and is_initialized:
                        with suppress(Conflict):
                            await self._client.patch(NODES, host.name, "", node_patch(node, self._inventory.get(host.name), host.target))
                            return
                    await asyncio.sleep(POLL_SECONDS)
        except TimeoutError:
            raise StepFailed(
                f"its agent is running, but the node does not accept pods after {self._seconds:g} s: see `moorings cluster status`"
            ) from None


def label_patch(previous: Entry | None, target: Target) -> dict[str, str | None]:
    """Return the file's labels of a node, and None for those that it has dropped. Pure."""
    return {**dict.fromkeys(previous.labels if previous else ()), **target.labels}


def node_patch(node: Object, previous: Entry | None, target: Target) -> Object:
    """Return the merge patch that gives a Node the file's labels and taints, and keeps those that others have set. Pure."""
    labels = label_patch(previous, target)
    ours = {(taint["key"], taint["effect"]) for taint in map(parse_taint, (*target.taints, *(previous.taints if previous else ())))}
    others = [taint for taint in node["spec"].get("taints") or () if (taint["key"], taint["effect"]) not in ours]
    metadata = {"resourceVersion": resource_version_of(node), "labels": labels}
    return {"metadata": metadata, "spec": {"taints": [*others, *map(parse_taint, target.taints)] or None}}
