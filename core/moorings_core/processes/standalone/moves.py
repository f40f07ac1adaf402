"""The controllers of volume moves in a pod, for upstream's Kubernetes."""

import asyncio
import os
import socket
import time
from functools import partial

from moorings_core.base.supervise import run_all, supervise
from moorings_core.client.events import EventRecorder
from moorings_core.client.informer import Informer
from moorings_core.client.leader_election import LeaderElector
from moorings_core.client.paging import all_of
from moorings_core.client.resources import VOLUME_ATTRIBUTES_CLASSES, VOLUME_MOVES
from moorings_core.kubernetes.controllers.framework import Cache, ControllerLoop
from moorings_core.ports.client import Client
from moorings_core.ports.losses import enumeration
from moorings_core.ports.objects import finalizers_of, key_of
from moorings_core.volumes.controllers.moves.controller import VolumeMoveController
from moorings_core.volumes.controllers.moves.former_volumes import FormerVolumeController
from moorings_core.volumes.controllers.moves.preflight import Refused
from moorings_core.volumes.controllers.moves.start import FINALIZER
from moorings_core.volumes.controllers.moves.switch import Switch

from .status import Status

LEASE = "moorings-move-controller"
SYNC_SECONDS = 120.0


async def serve(client: Client, switch: Switch, address: str) -> None:
    """Lead moves until cancelled. Raises MooringsError."""
    election = LeaderElector(client, LEASE, f"{socket.gethostname()}_{os.getpid()}")
    lead = partial(supervise, "moves", partial(run_controllers, client, switch))
    async with Status().serving(address):
        await run_all({"election": partial(election.run, lead)})


async def require_idle(client: Client) -> None:
    """Raise Refused while a move needs its controller: it may have stopped pods, or deleted their claim. Raises ApiError."""
    if running := [str(key_of(move)) for move in await all_of(client, VOLUME_MOVES) if FINALIZER in finalizers_of(move)]:
        raise Refused(f"these VolumeMoves have not ended: {enumeration(running)}; wait for them, or run `moorings volume cancel`")


async def run_controllers(client: Client, switch: Switch) -> None:
    """Work until cancelled. Raises TimeoutError if a list does not come."""
    mover = VolumeMoveController(switch)
    of_moves = mover.adopt(VOLUME_MOVES)
    assert of_moves is not None
    caches = {watch.resource: Cache(watch.resource, time.monotonic) for watch in (*mover.watches(), of_moves)}
    informers = [Informer(client, resource) for resource in caches]
    events = EventRecorder(client, mover.name)
    loops = [ControllerLoop(controller, caches, client, events) for controller in (mover, FormerVolumeController())]
    async with asyncio.TaskGroup() as tasks:
        tasks.create_task(events.run())
        for informer in informers:
            caches[informer.resource].follow(informer)
            tasks.create_task(informer.run())
        # Kubernetes serves that kind from 1.34 on.
        await asyncio.gather(*(each.synced(SYNC_SECONDS) for each in informers if each.resource != VOLUME_ATTRIBUTES_CLASSES))
        loops[0].watch(of_moves)
        for loop in loops:
            tasks.create_task(loop.run())
