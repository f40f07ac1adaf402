"""The parts of a scheduler that need no client, put together: the live scheduler and the offline one decide by the same."""

import asyncio
from collections.abc import Sequence
from random import Random

from .cycles.scheduling_cycle import SchedulingCycle
from .default_preemption.preemption import PreemptionEvaluator
from .event_handlers import EventHandlers
from .framework import Handle
from .plugins import PLUGINS
from .profiles.profile import Profile
from .requeuer import Requeuer
from .scheduler_cache import SchedulerCache
from .scheduling_queue import SchedulingQueue
from .state.default_selector import DefaultSelector, ServiceSelectors
from .state.informers import SchedulerInformers
from .state.listers import ListerOf
from .volumes.volume_listers import VolumeListers


class Components:
    """Cache, queue and scheduling cycle, kept up to date by the handlers of listers."""

    def __init__(self, lister: ListerOf, profiles: Sequence[Profile], queue: SchedulingQueue, seed: int, *, is_live: bool = True) -> None:
        tie, services = Random(seed), ServiceSelectors()
        self.informers = informers = SchedulerInformers(lister)
        self.queue, self.wake = queue, asyncio.Event()
        self.requeuer = requeuer = Requeuer(queue, self.wake)
        self.cache = cache = SchedulerCache(informers.namespace_labels, is_live=is_live)
        self.volumes = VolumeListers(informers, cache.nodes)
        self.preemption = PreemptionEvaluator(cache.nodes, informers.pod, tie)
        EventHandlers({each.name for each in profiles}, cache, requeuer, self.preemption, self.volumes).add_all(informers, services)
        plugins = [plugin(Handle(lister, cache.nodes, requeuer.requeue, requeuer.activate, requeuer.move_all)) for plugin in PLUGINS]
        selector = DefaultSelector(services, {resource: each.get for resource, each in informers.controllers.items()})
        self.cycle = SchedulingCycle(cache, self.volumes, selector, self.preemption, tie, profiles, plugins)
