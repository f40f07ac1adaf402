"""Reads what a cluster has before anything is created: the nodes to probe, and what it is configured to offer."""

import random
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass
from itertools import chain, zip_longest

from moorings_core.base.component_helpers.node_conditions import is_ready
from moorings_core.base.component_helpers.probe_pods import IMAGE, default_image
from moorings_core.client.paging import pages_of
from moorings_core.client.resources import CONFIG_MAPS, NODES
from moorings_core.config.cluster_file import parse
from moorings_core.config.cluster_map import FILE, NAME, NAMESPACE
from moorings_core.config.parameters import declaration
from moorings_core.config.yaml_reader import parse_document
from moorings_core.ports.backend import EXTERNAL_NAMES
from moorings_core.ports.client import Client
from moorings_core.ports.errors import Forbidden, NotFound
from moorings_core.ports.objects import Object, labels_of, name_of, spec_of
from moorings_core.ports.simulation import REAL_NODES

from .results import CannotCheck, Settings

ZONE = "topology.kubernetes.io/zone"


@dataclass(frozen=True, slots=True)
class Node:
    """A real Linux node. problem: why it is not Ready. is_open: neither cordoned nor tainted."""

    name: str
    zone: str = ""
    problem: str = ""
    is_open: bool = True


@dataclass(frozen=True, slots=True)
class Promises:
    """What the cluster file says is there, so that its absence is a failure. Other clusters promise nothing."""

    policies: bool = False
    load_balancers: bool = False
    image: str = IMAGE
    own_proxy: bool = False


async def read_nodes(client: Client) -> list[Node]:
    """Return the nodes that could run a probe."""
    return [_node(node) async for node in pages_of(client, NODES, labels=f"{REAL_NODES},kubernetes.io/os!=windows")]


def choose_nodes(nodes: Sequence[Node], settings: Settings) -> list[str]:
    """Return the Ready ones of the named nodes, or a random sample with as many zones as possible. Raises CannotCheck."""
    if unknown := set(settings.nodes) - {node.name for node in nodes}:
        raise CannotCheck(f"--node: the cluster has no real Linux node {', '.join(sorted(unknown))}: see `kubectl get nodes`")
    if settings.nodes:
        return sorted(node.name for node in nodes if node.name in settings.nodes and not node.problem)
    zones = defaultdict(list)
    for node in random.sample(nodes, len(nodes)):
        if node.is_open and not node.problem:
            zones[node.zone].append(node.name)
    in_turns = [name for name in chain.from_iterable(zip_longest(*zones.values())) if name]
    return sorted(in_turns[: settings.max_nodes])


async def read_promises(client: Client) -> Promises:
    """Return what a cluster of moorings is configured to offer."""
    try:
        config_map = await client.get(CONFIG_MAPS, NAME, NAMESPACE)
    except (NotFound, Forbidden):
        return Promises()
    text = config_map["data"][FILE]
    config = parse(parse_document(text, FILE))
    network = declaration("network", config.network.backend)
    return Promises(
        policies=network is not None and network.filters_pods,
        load_balancers=config.cloud.backend != "none",
        image=default_image(text),
        own_proxy=config.services.backend not in EXTERNAL_NAMES,
    )


def _node(node: Object) -> Node:
    spec = spec_of(node)
    is_tainted = any(taint["effect"] != "PreferNoSchedule" for taint in spec.get("taints") or ())
    messages = {condition["type"]: condition.get("message") for condition in node["status"].get("conditions") or ()}
    problem = "" if is_ready(node) else messages.get("Ready") or "it has reported no status"
    zone = labels_of(node).get(ZONE, "")
    return Node(name_of(node), zone, problem, not (is_tainted or spec.get("unschedulable")))
