"""The history of a key-value store."""

from collections import defaultdict
from collections.abc import Hashable
from contextlib import AbstractContextManager

from moorings_labs.explore.verdicts import Undecided

from . import linearizability
from .calls import UNSET, Call, Failures, History, brief


class Register(History):
    """A linearizable register for each key: every call takes effect at one moment between its start and its end.

    Args:
        failures: The exceptions after which a call has certainly had no effect.
        initial: What a key has before its first write.
        seconds: The time that `check` may take.
    """

    def __init__(self, *, failures: Failures = (), initial: Hashable = None, seconds: float = 30) -> None:
        super().__init__(failures=failures)
        self._initial = initial
        self._seconds = seconds

    def write(self, key: Hashable, value: Hashable = UNSET) -> AbstractContextManager[Call]:
        """Record a write.

        Args:
            key: The register.
            value: By default a new whole number. A history whose values are all different is much quicker to check.
        """
        return self._recorded(Call("write", self._unique(value), key))

    def read(self, key: Hashable) -> AbstractContextManager[Call]:
        """Record a read. The block sets the call's `result` to the value."""
        return self._recorded(Call("read", key=key), has_result=True, has_effect=False)

    def compare_and_set(self, key: Hashable, expected: Hashable, value: Hashable = UNSET) -> AbstractContextManager[Call]:
        """Record a write that needs a value. If the register had another one, the block calls `fail()`.

        Args:
            key: The register.
            expected: The value that it needs.
            value: As for `write`.
        """
        return self._recorded(Call("compare_and_set", self._unique(value), key, expected))

    def check(self) -> None:
        """Check all recorded calls.

        Raises:
            AssertionError: No order of a key's calls explains their results.
            Undecided: The check has run out of time or memory, and has found no such key.
        """
        budget = linearizability.Budget(self._seconds)
        calls = self._snapshot()
        by_key = defaultdict(list)
        for call in calls:
            by_key[call.key].append(call)
        culprits = []
        doubt = ""
        for key, own in by_key.items():
            try:
                culprits += linearizability.conflict(own, self._initial, budget)
            except Undecided as error:
                doubt = doubt or f"the key {brief(key)} of {self.name}, with {len(own):,} calls: {error}"
        self._judge({"calls that no order explains": culprits}, f"{len(calls):,} calls were checked")
        if doubt:
            raise Undecided(doubt)
