"""Carries out a plan: steps that do not wait for each other run at the same time, each with its intent noted before the call.

A step that fails costs those that need it, and no others. The state that is left is planned from anew.
"""

import asyncio
import uuid
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, replace
from functools import partial
from typing import TypeVar

from moorings_core.base.log import get_logger

from .errors import CloudError, ForeignResource, OutcomeUnknown, ResourceExists, ResourceNotFound
from .intents import Intent, IntentLog
from .inventory import Inventory
from .members import MemberChange
from .model import Observed, Resource, ResourceKey, references, resolve
from .plan import Step
from .provider import ResourceType

log = get_logger(__name__)
T = TypeVar("T")


@dataclass(frozen=True, slots=True)
class Result:
    """What became of a step. error None: it succeeded; skipped: a step that it needs has failed.

    adopted: the resource was there already and is ours, or others find something else in it now, so the plan has to be made again.
    """

    step: Step
    error: CloudError | None = None
    skipped: bool = False
    adopted: bool = False


class Executor:
    """Calls the resource types of a provider in threads.

    deleting: threads for deletions: those for the rest may all be waiting for their turn at the cloud's rate limit.
    """

    def __init__(
        self,
        types: Mapping[str, ResourceType],
        inventory: Inventory,
        intents: IntentLog,
        threads: ThreadPoolExecutor,
        deleting: ThreadPoolExecutor | None = None,
    ) -> None:
        self._types, self._inventory, self._intents, self._threads = types, inventory, intents, threads
        self._deleting = deleting or threads

    async def call(self, function: Callable[[], T], *, deletes: bool = False) -> T:
        """Return what a blocking function returns."""
        return await asyncio.get_running_loop().run_in_executor(self._deleting if deletes else self._threads, function)

    async def apply(self, steps: Sequence[Step]) -> Sequence[Result]:
        """Carry out a plan and return the result of each step, in the plan's order. Raises ApiError where intents can't be noted."""
        if not steps:
            return ()
        intents = [Intent(step.verb, *step.key, uuid.uuid4().hex) for step in steps]
        await self._intents.note(intents)
        tasks: list[asyncio.Task[Result]] = []
        async with asyncio.TaskGroup() as group:
            for step, intent in zip(steps, intents, strict=True):
                needed = [tasks[index] for index in step.after]
                tasks.append(group.create_task(self._do(step, intent.token, needed)))
        await self._intents.remove(intents)
        return [task.result() for task in tasks]

    async def change_members(self, changes: Sequence[tuple[ResourceKey, str, MemberChange]]) -> None:
        """Change the lists in these fields of resources. Raises CloudError once all calls have ended, ApiError."""
        intents = [Intent("update", *key, uuid.uuid4().hex) for key, _, _ in changes]
        await self._intents.note(intents)
        calls = (self._change_members(*each, str(uuid.UUID(intent.token))) for each, intent in zip(changes, intents, strict=True))
        errors = await asyncio.gather(*calls, return_exceptions=True)
        await self._intents.remove(intents)
        if error := next(filter(None, errors), None):
            raise error

    async def _change_members(self, key: ResourceKey, field: str, change: MemberChange, token: str) -> None:
        kind, outputs = self._types[key.type], self._inventory.outputs(key)
        if outputs is None:
            raise CloudError(f"{key} no longer exists")
        await self.call(partial(kind.change_members, key.name, outputs, change, token))
        self._inventory.put_members(key, field, change)
        log.info("cloud resource changed", verb="update", resource=str(key), reason=f"{field} differs")

    async def _do(self, step: Step, token: str, needed: Sequence[asyncio.Task[Result]]) -> Result:
        before = [await task for task in needed]
        if any(result.error or result.skipped for result in before):
            return Result(step, skipped=True)
        try:
            adopted = await self._apply(step, str(uuid.UUID(token)))
        except CloudError as error:
            log.warning("cloud call failed", verb=step.verb, resource=str(step.key), error=str(error))
            return Result(step, error)
        except Exception as error:  # an answer that the provider did not expect: it costs this resource, not the others
            log.exception("cloud call failed", verb=step.verb, resource=str(step.key))
            return Result(step, OutcomeUnknown(f"{type(error).__name__}: {error}"))
        log.info("cloud resource changed", verb=step.verb, resource=str(step.key), reason=step.reason)
        return Result(step, adopted=adopted)

    async def _apply(self, step: Step, token: str) -> bool:
        """Do one step; return whether the plan has to be made again. Raises CloudError."""
        kind = self._types[step.key.type]
        if step.resource is None:
            observed = step.observed
            assert observed is not None
            try:
                await self.call(partial(kind.delete, observed, token), deletes=True)
            except ResourceNotFound:
                pass  # deleted by hand, or by a call whose answer was lost
            self._inventory.drop(step.key)
            return False
        resource = self._resolved(step.resource)
        if step.observed is None:
            return await self._create(kind, resource, token)
        observed = step.observed
        try:
            changed = await self.call(lambda: kind.update(resource, observed, step.fields, token))
        except ResourceNotFound:
            self._inventory.drop(step.key)  # deleted by hand: the next plan creates it
            raise
        self._inventory.put(changed)
        return changed.outputs != observed.outputs

    async def _create(self, kind: ResourceType, resource: Resource, token: str) -> bool:
        try:
            self._inventory.put(await self.call(lambda: kind.create(resource, token)))
            return False
        except (ResourceExists, OutcomeUnknown) as error:
            found = await self._found(kind, resource, error)
            if found is None:
                raise error from None
            self._inventory.put(own(resource, found))
            return True

    async def _found(self, kind: ResourceType, resource: Resource, error: CloudError) -> Observed | None:
        """Look for a resource by its name. Where that fails, too, whether it was made is as unknown as before."""
        try:
            return await self.call(lambda: kind.find(resource.name))
        except CloudError as second:
            if isinstance(error, OutcomeUnknown):
                raise OutcomeUnknown(f"{error}; looking for it: {second}") from second
            raise

    def _resolved(self, resource: Resource) -> Resource:
        spec = resolve(resource.spec, self._inventory.output)
        missing = next(references(spec), None)
        if missing is not None:
            raise CloudError(f"{resource.key} needs {missing.key}, which does not exist yet")
        return replace(resource, spec=spec)


def own(resource: Resource, found: Observed) -> Observed:
    """Return what was found under a resource's name. Raises ForeignResource where it is not this cluster's, or another Service's."""
    if found.owned and found.stack == resource.stack:
        return found
    whose = f"belongs to {found.stack} of this cluster" if found.owned else "was not created by this cluster"
    raise ForeignResource(f"{resource.key} exists and {whose}: it is left as it is; rename or delete it")
