"""A swap as commands make it: created or attached to, and its status told as lines of progress."""

from __future__ import annotations

import asyncio
from collections import defaultdict
from collections.abc import Callable
from contextlib import suppress

from moorings_core.client.cloud_view import ingress_of
from moorings_core.client.resources import SERVICES
from moorings_core.config import load_text
from moorings_core.config.diff import changed_fields
from moorings_core.ports.client import Client
from moorings_core.ports.objects import Object, key_of
from moorings_core.swaps.backend_swap import Phase, Spec, Status, section_of, status_of, target_of
from moorings_core.swaps.choice import Choice
from moorings_core.swaps.node_barrier import ABSENT, some
from moorings_core.swaps.requests import create_swap, watch_swap
from moorings_core.swaps.stored_file import read_file

Say = Callable[[str], None]


class SwapProgress:
    """Says each phase, note and result of a node once."""

    def __init__(self, spec: Spec, say: Say) -> None:
        self._section = section_of(spec)
        self._say = say
        self._said: set[str] = set()
        self._node_states: set[tuple[str, str]] = set()

    def __call__(self, status: Status) -> None:
        """Say what is new in a status."""
        states = status.get("nodeStates", {})
        nodes_by_state = defaultdict(list)
        for node, state in sorted(states.items() - self._node_states):
            if not state.endswith(": waiting"):
                nodes_by_state[state].append(node)
        self._node_states.update(states.items())
        lines = [f"  {some(nodes)}: {state}" for state, nodes in nodes_by_state.items()]
        lines += [f"  {note}" for note in status.get("notes", ())]
        if status.get("phase", Phase.PENDING) != Phase.PENDING:
            lines.append(f"{self._section}: {status['phase']}")
        if status.get("waitingFor") and not any(state.endswith(": waiting") for state in states.values()):
            lines.append(f"  waiting for {status['waitingFor']}")
        for line in lines:
            if line not in self._said:
                self._said.add(line)
                self._say(line)


async def follow(client: Client, spec: Spec, say: Say, until: Callable[[Status], bool] = lambda status: False) -> Status:
    """Create a swap, or attach to an equal one that runs, and watch it. Raises SwapRefused, SwapTimeout, ApiError."""
    swap = await create_swap(client, spec)
    name = swap["metadata"]["name"]
    say(f"backendswap/{name} {'is running already' if status_of(swap) else 'created'}")
    try:
        return await watch_swap(client, swap, SwapProgress(spec, say), until)
    except (asyncio.CancelledError, KeyboardInterrupt):
        with suppress(OSError):  # after SIGHUP the terminal is gone
            say(f"the swap continues in the cluster: the same command attaches to it, and `kubectl delete backendswap {name}` cancels it")
        raise


async def present_choice(client: Client, spec: Spec) -> Choice:
    """Return what the cluster file chooses now. Raises UnknownBackend and ConfigError for a target that is misspelled."""
    section = section_of(spec)
    text = await read_file(client)
    source = section.read(text)
    load_text(section.write(text, target_of(spec, source)))
    return source


async def check(client: Client, spec: Spec, say: Say) -> Status:
    """Have the cluster check a swap without making it. Raises SwapRefused, SwapTimeout, ApiError."""
    progress = SwapProgress(spec, say)
    swap = await create_swap(client, spec | {"dryRun": True})
    return await watch_swap(client, swap, lambda status: progress(status) if status.get("phase") == Phase.PENDING else None)


async def preview(client: Client, spec: Spec, say: Say) -> list[str]:
    """Check a swap, and return what it would do. Raises as `check`."""
    status = await check(client, spec, say)
    section = section_of(spec)
    source = Choice.from_json(status["source"])
    target = Choice.from_json(status["target"])
    text = await read_file(client)
    changes = changed_fields(load_text(section.write(text, source)), load_text(section.write(text, target)))
    details = [*(str(change) for change in changes if change.path != f"{section}.backend"), *status.get("notes", ())]
    if source.backend == target.backend:
        return [f"{section} would stay {source.backend}", *details]
    if section.port == "cloud" and source.backend != "none":
        details.append(f"the cluster's load balancers, firewall rules and routes in {source.backend} would be deleted")
        details += [_address_loss(service, source.backend) for service in (await client.list(SERVICES)).items if ingress_of(service)]
    return [f"{section} would change from {source.backend} to {target.backend}; the checks have passed", *details]


def absent_nodes(status: Status) -> list[str]:
    """Return the nodes that have not confirmed a swap because they are not Ready."""
    return sorted(node for node, state in status.get("nodeStates", {}).items() if state == ABSENT)


def _address_loss(service: Object, cloud: str) -> str:
    addresses = ", ".join(entry.get("ip") or entry.get("hostname", "") for entry in ingress_of(service))
    balancer_class = service["spec"].get("loadBalancerClass")
    condition = f" if {cloud} serves its class {balancer_class}" if balancer_class else ""
    return f"Service {key_of(service)} would lose {addresses}{condition}"
