"""A swap as commands make it: created or attached to, and its status told as lines of progress."""

import asyncio
from collections import defaultdict
from collections.abc import Callable, Iterable
from contextlib import suppress

from moorings_core.base.name_lists import some
from moorings_core.config import load_text
from moorings_core.ports.client import Client
from moorings_core.ports.losses import Loss
from moorings_core.ports.objects import name_of

from .backend_swap import Phase, Spec, Status, section_of, status_of, target_of
from .choice import Choice, config_of
from .directives import Stage
from .node_barrier import ABSENT
from .requests import create_swap, watch_swap
from .stored_file import read_file

Say = Callable[[str], None]
CHECK_FAILED = f"{Stage.CHECK}: failed"
"""The swap's refusal follows at once, with the same words"""


class SwapProgress:
    """Says each phase, note and result of a node once. shown: the notes that the plan has had."""

    def __init__(self, spec: Spec, say: Say, shown: Iterable[str] = ()) -> None:
        self._section = section_of(spec)
        self._say = say
        self._said = {f"  {note}" for note in shown}
        self._node_states: set[tuple[str, str]] = set()

    def __call__(self, status: Status) -> None:
        """Say what is new in a status."""
        states = status.get("nodeStates", {})
        nodes_by_state = defaultdict(list)
        for node, state in sorted(states.items() - self._node_states):
            if not state.endswith(": waiting") and not state.startswith(CHECK_FAILED):
                nodes_by_state[state].append(node)
        self._node_states.update(states.items())
        lines = [f"  {some(nodes)}: {state}" for state, nodes in nodes_by_state.items()]
        if status.get("phase") not in (Phase.CHECKING, Phase.REFUSED):  # the plan may be older, or made with fewer rights
            lines += [f"  giving up {Loss.from_json(loss)}" for loss in status.get("losses", ())]
        lines += [f"  {note}" for note in status.get("notes", ())]
        if status.get("phase", Phase.PENDING) != Phase.PENDING:
            lines.append(f"{self._section}: {status['phase']}")
        if status.get("waitingFor") and not any(state.endswith(": waiting") for state in states.values()):
            lines.append(f"  waiting for {status['waitingFor']}")
        for line in lines:
            if line not in self._said:
                self._said.add(line)
                self._say(line)


async def follow(
    client: Client, spec: Spec, say: Say, until: Callable[[Status], bool] = lambda status: False, shown: Iterable[str] = ()
) -> Status:
    """Create a swap, or attach to an equal one that runs, and watch it. Raises SwapRefused, SwapTimeout, ApiError."""
    swap = await create_swap(client, spec)
    name = name_of(swap)
    say(f"backendswap/{name} {'is running already' if status_of(swap) else 'created'}")
    try:
        return await watch_swap(client, swap, SwapProgress(spec, say, shown), until)
    except (asyncio.CancelledError, KeyboardInterrupt):
        with suppress(OSError):  # after SIGHUP the terminal is gone
            say(f"the swap continues in the cluster: the same command attaches to it, and `kubectl delete backendswap {name}` cancels it")
        raise


async def present_choice(client: Client, spec: Spec) -> Choice:
    """Return what the cluster file chooses now. Raises UnknownBackend and ConfigError for a target that is misspelled."""
    section = section_of(spec)
    text = await read_file(client)
    source = section.read(text)
    target = target_of(spec, source)
    config_of(section.write(text, target))
    if target.backend != source.backend:  # the backends in use need not be installed on this machine
        load_text(section.write("", Choice(target.backend)))
    return source


def absent_nodes(status: Status) -> list[str]:
    """Return the nodes that have not confirmed a swap because they are not Ready."""
    return sorted(node for node, state in status.get("nodeStates", {}).items() if state == ABSENT)
