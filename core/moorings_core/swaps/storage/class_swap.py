"""`moorings swap storage`: creates the BackendSwap of a class, and shows it and its moves."""

import asyncio
from collections.abc import Iterable, Mapping
from contextlib import suppress
from typing import Any

from moorings_core.base.command_errors import BadArgument
from moorings_core.base.terminal.progress import say
from moorings_core.client.resources import CONFIG_MAPS, STORAGE_CLASSES
from moorings_core.config import load_text
from moorings_core.config.backends import UnknownBackend, installed
from moorings_core.config.cluster_map import FILE, NAME, NAMESPACE
from moorings_core.config.parameters import ignored, problems, uses
from moorings_core.config.storage_choice import drivers, kept_drivers
from moorings_core.ports.client import Client
from moorings_core.ports.objects import name_of, uid_of
from moorings_core.swaps import swapping
from moorings_core.swaps.backend_swap import Options, Phase, Spec, Status, section_of, target_of
from moorings_core.swaps.requests import create_swap, watch_swap
from moorings_core.volumes.commands import following
from moorings_core.volumes.commands.verbs import OLD_VOLUMES, NoSuchThing
from moorings_core.volumes.planning.cluster_view import is_upstream, listed
from moorings_core.volumes.planning.driver_set import NodeDriver
from moorings_core.volumes.volume_moves import SWAP

from .drift import moves_have_begun


async def swap_spec(client: Client, name: str, backend: str, given: Mapping[str, Any], options: Options) -> Spec:
    """Return the swap of an existing class. It shares a pool that the backend has already. Raises MooringsError."""
    if backend not in installed("storage"):
        raise UnknownBackend("storage", backend, sorted(installed("storage")))
    if await is_upstream(client):
        raise BadArgument("`swap storage` needs moorings' own core to change a backend: create a StorageClass, and give --to-class")
    stored = await client.get(CONFIG_MAPS, NAME, NAMESPACE)
    text = stored["data"][FILE]
    storage = load_text(text).storage
    classes = {name_of(storage_class) for storage_class in await listed(client, STORAGE_CLASSES)}
    if name not in classes | {entry.name for entry in storage}:
        raise NoSuchThing(f"there is no StorageClass {name!r}; the cluster has {', '.join(sorted(classes)) or 'none'}")
    pool = NodeDriver(backend, drivers(storage, kept_drivers(stored)).get(backend, {})).shared
    spec: Spec = {"port": "storage", "name": name, "backend": backend, "parameters": {**pool, **given}, "options": options}
    section = section_of(spec)
    config = load_text(section.write(text, target_of(spec, section.read(text))))
    wrong = [problem for use in uses(config) if (use.port, use.backend) == ("storage", backend) for problem in problems(use)]
    if wrong := [*wrong, *ignored(config)]:
        raise BadArgument("; ".join(f"--parameter {problem[0].rpartition('.')[2]}: {problem[1]}" for problem in wrong))
    return spec


async def swap_class(client: Client, spec: Spec, report: swapping.Say, *, wait: bool, shown: Iterable[str] = ()) -> None:
    """Show a new swap until it has completed; without `wait`, until it is queued or moves volumes. Raises as `watch_swap`."""
    swap = await create_swap(client, spec)
    name = name_of(swap)
    show = swapping.SwapProgress(spec, say, shown)
    try:
        status = await watch_swap(client, swap, show, lambda status: moves_have_begun(status) or (not wait and _is_queued(status)))
        count = status.get("state", {}).get("moves", 0)
        if _is_queued(status):
            report(f"backendswap/{name} is queued")
        else:
            report(f"class {spec['name']} is served by {spec['backend']}; {count} volume{'' if count == 1 else 's'} to move")
        if count and wait:
            async with following.showing_all(client, f"{SWAP}={uid_of(swap)}"):
                await watch_swap(client, swap, lambda status: None if status["phase"] == Phase.VERIFYING else show(status))
        if count:
            say(OLD_VOLUMES if wait else "`moorings volume moves -A` shows its progress")
    except (asyncio.CancelledError, KeyboardInterrupt):
        with suppress(OSError):  # after SIGHUP the terminal is gone
            say(
                f"\nthe operation continues in the cluster: `moorings volume moves -A` shows it, "
                f"`kubectl delete backendswap {name}` undoes it"
            )
        raise


def _is_queued(status: Status) -> bool:
    return status.get("phase") == Phase.PENDING and bool(status.get("waitingFor"))
