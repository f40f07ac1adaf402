"""The controller framework: a work queue of keys, caches that include our own writes, and a loop that applies intents in batches.

A controller is a pure function from caches to intents; here is everything that is not pure. Objects come from informers and from
the answers to our writes; writes go out through `ports.client.Client.commit`. Nothing here may depend on a particular kind.
Start at `intents`, the interface of controllers, and `controller_loop`, which runs one on a `workqueue` and a `cache`. `summaries` and
`ledgers` keep derived values up to date, so that a reconcile reads only what has changed.
"""

from .cache import Answer, Cache, View
from .controller_loop import ControllerLoop
from .intents import Controller, Intent, PendingEvent, Result, Watch, WorkKey
from .reads import LiveRead, RawRead, Read, TrialCreate
from .summaries import Summary, summarize
from .workqueue import WorkQueue

__all__ = [
    "Answer",
    "Cache",
    "Controller",
    "ControllerLoop",
    "Intent",
    "LiveRead",
    "PendingEvent",
    "RawRead",
    "Read",
    "Result",
    "Summary",
    "TrialCreate",
    "View",
    "Watch",
    "WorkKey",
    "WorkQueue",
    "summarize",
]
