"""Stacks: the resources of one Service, or what several share, brought from what exists to what is desired."""

import asyncio
from collections import defaultdict
from collections.abc import Collection, Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor

from moorings_core.ports.backend import require_base

from .errors import CloudError, InvalidConfiguration, OutcomeUnknown
from .executor import Executor, Result
from .intents import IntentLog
from .inventory import GRACE, Inventory
from .model import Observed, Resource, ResourceKey
from .plan import Step, plan
from .provider import ResourceType, ResourceTypes

THREADS = 16
DELETING_THREADS = 4
ROUNDS = 3
"""Plans in a row for one stack: what was there already is compared once it is known"""


class StackError(CloudError):
    """Some steps of a stack failed."""

    def __init__(self, failed: Sequence[Result]) -> None:
        errors = [result.error for result in failed if result.error is not None]
        super().__init__("; ".join(dict.fromkeys(str(error) for error in errors)))
        self.errors: Sequence[CloudError] = errors
        self.failed = failed

    @property
    def permanent(self) -> bool:
        """Whether trying again won't help before something else changes."""
        return all(isinstance(error, InvalidConfiguration) for error in self.errors)


class Stacks:
    """All stacks of one cluster in one cloud."""

    def __init__(self, provider: ResourceTypes, intents: IntentLog) -> None:
        for kind in provider.types.values():
            require_base(kind, ResourceType)
        self._provider, self._intents = provider, intents
        self._threads = ThreadPoolExecutor(THREADS, thread_name_prefix=f"cloud-{provider.name}")
        self._deleting = ThreadPoolExecutor(DELETING_THREADS, thread_name_prefix=f"cloud-{provider.name}-deletes")
        self.types = provider.types
        self.inventory = Inventory()
        self._executor = Executor(provider.types, self.inventory, intents, self._threads, self._deleting)
        self.call, self.change_members = self._executor.call, self._executor.change_members
        self._read_at: dict[str, float] = {}
        self._reading: defaultdict[str, asyncio.Lock] = defaultdict(asyncio.Lock)
        self._doubtful: dict[str, dict[ResourceKey, float]] = {}
        """Resources by stack whose creation had no answer, and when that was: they may exist although no list has them yet"""

    async def start(self) -> None:
        """Wait for what an earlier process has begun, then read what exists. Raises CloudError, ApiError."""
        pending = await self._intents.pending()
        if pending:
            await self.call(lambda: self._provider.settle(pending))
            await self._intents.remove(pending)
        await self.refresh()

    async def refresh(self, *types: str, age: float = 0.0) -> set[str]:
        """Read what exists: all types, or some, except those that were read less than `age` seconds ago.

        Return the stacks of which something is not as it was known.
        """
        changed = set[str]()
        for name in types or self._provider.types:
            async with self._reading[name]:  # who comes meanwhile waits for the same list
                since = self.inventory.clock
                if age and since - self._read_at.get(name, since - age) < age:
                    continue
                found = await self.call(self._provider.types[name].list)
                changed |= self.inventory.replace({name: found}, since)
                self._read_at[name] = since
        return changed

    def plan(self, stack: str, desired: Iterable[Resource], only: Collection[ResourceKey] | None = None) -> list[Step]:
        """Return what would be done for a stack."""
        mutable = {name: kind.mutable for name, kind in self._provider.types.items()}
        return plan(desired, self.inventory.stack(stack, only), mutable, self.inventory.output)

    def is_settled(self, stack: str, desired: Iterable[Resource]) -> bool:
        """Whether a stack is what it should be, as far as is known, and no creation is in doubt."""
        return stack not in self._doubtful and not self.plan(stack, desired)

    def may_be_foreign(self, resource: Observed) -> bool:
        """Whether a resource that looks like this cluster's could belong to another one."""
        return not self.types[resource.type].is_abandoned(resource)

    async def apply(self, stack: str, desired: Sequence[Resource], only: Collection[ResourceKey] | None = None) -> Sequence[Observed]:
        """Make a stack what it should be and return its resources. Not for concurrent calls for the same stack.

        only: the keys of the part to compare, those of `desired` among them; the rest stays as it is.
        Raises StackError, and OutcomeUnknown where nothing should be left and a resource may still appear.
        """
        await self._look_for_doubtful(stack)
        for _ in range(ROUNDS):
            results = await self._executor.apply(self.plan(stack, desired, only))
            if failed := [result for result in results if result.error or result.skipped]:
                self._note_doubtful(stack, failed)
                raise StackError(failed)
            if not any(result.adopted for result in results):
                break
        if not desired and (doubtful := self._doubtful.get(stack)):
            raise OutcomeUnknown(f"it is not known yet whether {next(iter(doubtful))} was created")
        return self.inventory.stack(stack, only)

    def _note_doubtful(self, stack: str, failed: Iterable[Result]) -> None:
        for result in failed:
            if result.step.verb == "create" and isinstance(result.error, OutcomeUnknown):
                self._doubtful.setdefault(stack, {})[result.step.key] = self.inventory.clock

    async def _look_for_doubtful(self, stack: str) -> None:
        """Ask for resources whose creation had no answer. One that isn't seen for GRACE seconds was not made. Raises CloudError."""
        doubtful = self._doubtful.get(stack, {})
        for key, since in list(doubtful.items()):
            if self.inventory.get(key) is None:
                found = await self.call(lambda key=key: self._provider.types[key.type].find(key.name))  # type: ignore[misc]
                if found is None and self.inventory.clock - since < GRACE:
                    continue
                if found is not None and found.owned and found.stack == stack:
                    self.inventory.put(found)
            del doubtful[key]
        if not doubtful:
            self._doubtful.pop(stack, None)

    def close(self) -> None:
        """End the threads; calls under way end by themselves."""
        for threads in (self._threads, self._deleting):
            threads.shutdown(wait=False, cancel_futures=True)
