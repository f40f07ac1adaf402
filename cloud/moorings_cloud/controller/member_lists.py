"""Keeps the member lists of stacks up to date between their plans, by single members."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager

from moorings_cloud.engine.errors import CloudError
from moorings_cloud.engine.members import MemberIndex
from moorings_cloud.engine.model import Resource
from moorings_cloud.engine.stacks import Stacks
from moorings_core.base.log import get_logger
from moorings_core.ports.objects import Object

log = get_logger(__name__)


class _Lists:
    """The lists of one stack, and the nodes that have changed since they were written."""

    def __init__(self, desired: Sequence[Resource], nodes: Sequence[Object]) -> None:
        self._rules = {each.key: each.members for each in desired if each.members}
        self._indexes = {rule: MemberIndex(rule, nodes) for rule in set(self._rules.values())}
        self.pending: dict[str, Object | None] = {}

    async def apply(self, stacks: Stacks) -> bool:
        nodes, self.pending = self.pending, {}
        changes = {rule: index.change(nodes) for rule, index in self._indexes.items()}
        due = [(key, rule.field, changes[rule]) for key, rule in self._rules.items() if any(changes[rule])]
        await stacks.change_members(due)
        return bool(due)


class MemberLists:
    """The stacks that have resources with a `MemberRule`."""

    def __init__(self, stacks: Stacks) -> None:
        self._stacks = stacks
        self._lists: dict[str, _Lists | None] = {}
        """None for a stack that needs a whole plan"""
        self.unchecked: set[str] = set()
        """Stacks that have followed nodes since their last plan"""

    @contextmanager
    def applying(self, stack: str, desired: Sequence[Resource], nodes: Sequence[Object]) -> Iterator[None]:
        """Start from a plan that the block applies. Nodes that change meanwhile are noted."""
        self.forget(stack)
        if any(each.members for each in desired):
            self._lists[stack] = _Lists(desired, nodes)
        complete = False
        try:
            yield
            complete = all(self._is_complete(each, each.members.field) for each in desired if each.members)
        finally:
            if not complete:
                self.invalidate(stack)

    def _is_complete(self, resource: Resource, field: str) -> bool:
        """A provider may leave out a machine that is gone, and it may come back."""
        found = self._stacks.inventory.get(resource.key)
        return found is not None and found.spec.get(field) == resource.spec[field]

    def forget(self, stack: str) -> None:
        """Note that a stack has no lists."""
        self.unchecked.discard(stack)
        self._lists.pop(stack, None)

    def invalidate(self, stack: str) -> None:
        """Leave a stack to its next plan."""
        if stack in self._lists:
            self._lists[stack] = None

    def note(self, nodes: Mapping[str, Object | None]) -> None:
        """Note changed nodes, None for those that are gone."""
        for lists in filter(None, self._lists.values()):
            lists.pending.update(nodes)

    def due(self) -> Iterable[str]:
        """Return the stacks that may be behind the nodes."""
        return [stack for stack, lists in self._lists.items() if lists is None or lists.pending]

    async def follow(self, stack: str) -> bool | None:
        """Add and remove members; return whether there were any, or None if the stack needs a whole plan. Raises ApiError."""
        lists, changed = self._lists.get(stack), None
        try:
            if lists is not None and lists.pending:
                self.unchecked.add(stack)
                changed = await lists.apply(self._stacks)
        except CloudError as error:
            log.info("changing single members failed, comparing all", stack=stack, error=str(error))
        finally:
            if changed is None:
                self.invalidate(stack)
        return changed
