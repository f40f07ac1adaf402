"""Deletions that go on after a failure, because whatever stays may cost money."""

import asyncio
from collections.abc import Callable, Iterable, Sequence

from .errors import CloudError
from .infrastructure import PATIENCE, converge
from .stacks import Stacks


def attempt_all(deletions: Iterable[Callable[[], object]]) -> None:
    """Make each call, whatever the others raise. Raises CloudError with all reasons."""
    errors = []
    for delete in deletions:
        try:
            delete()
        except CloudError as error:
            errors.append(error)
    _raise_together(errors)


async def delete_stacks(stacks: Stacks, patience: float = PATIENCE) -> None:
    """Delete the stacks of all Services, and then those that they share. Raises CloudError with all reasons."""
    errors = []

    async def delete(name: str, seconds: float) -> None:
        try:
            await converge(stacks, name, (), seconds)
        except CloudError as error:
            errors.append(error)

    for of_services in (True, False):
        names = [name for name in stacks.inventory.stacks if ("/" in name) is of_services]
        seconds = 0 if errors else patience  # what a remaining load balancer uses won't become free
        await asyncio.gather(*(delete(name, seconds) for name in names))
    _raise_together(errors)


def _raise_together(errors: Sequence[CloudError]) -> None:
    if len(errors) > 1:
        raise CloudError("; ".join(dict.fromkeys(map(str, errors)))) from errors[0]
    if errors:
        raise errors[0]
