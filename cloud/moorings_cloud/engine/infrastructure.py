"""The engine for what a cluster runs on: its network and machines, which are made before there is an API server.

There is no ConfigMap for intents yet, so every creation must be safe to repeat by itself: by a unique name, or by a token that follows
from the name. These types are not among a `Provider`'s, and their resources must carry another owner mark than the controllers' do
(`INFRASTRUCTURE` with the cluster's name). That keeps them out of `moorings cloud sweep` and `moorings swap cloud`, which delete every
stack they can list, and lets `moorings cluster delete` find them from the cluster file alone.
"""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import closing, contextmanager
from dataclasses import dataclass

from moorings_core.base.backoff import Backoff
from moorings_core.base.polling import Attempts

from .errors import CloudError, OutcomeUnknown, ResourceInUse, ResourceNotFound, Throttled
from .intents import Intent, NoIntents
from .model import Observed, Resource
from .provider import ResourceType
from .stacks import StackError, Stacks

INFRASTRUCTURE = "moorings.dev/infrastructure"
PATIENCE = 600.0
"""Seconds. A network can't be deleted while the interfaces of its machines and load balancers linger, which takes minutes"""
TRANSIENT = (ResourceInUse, ResourceNotFound, Throttled, OutcomeUnknown)
"""ResourceNotFound: what was created a moment ago may not be known to all of a cloud's servers yet"""
RETRY = Backoff(0.2, 10.0)


@dataclass
class _Types:
    name: str
    types: Mapping[str, ResourceType]

    def settle(self, intents: Sequence[Intent]) -> None:
        """Do nothing: no intents are noted."""


@contextmanager
def infrastructure(cloud: str, types: Mapping[str, ResourceType]) -> Iterator[Stacks]:
    """Yield stacks of these types. Nothing is read yet: call `refresh` first."""
    with closing(Stacks(_Types(cloud, types), NoIntents())) as stacks:
        yield stacks


async def converge(stacks: Stacks, stack: str, desired: Sequence[Resource], patience: float = PATIENCE) -> Sequence[Observed]:
    """Apply a stack, and again while all its errors are of a kind that passes. Raises CloudError."""
    async for _ in Attempts(patience, RETRY):
        try:
            return await stacks.apply(stack, desired)
        except CloudError as error:
            errors = error.errors if isinstance(error, StackError) else [error]
            if not all(isinstance(cause, TRANSIENT) for cause in errors):
                raise
            last_error = error
    raise last_error
