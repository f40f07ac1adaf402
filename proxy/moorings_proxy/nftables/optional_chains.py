"""Keeps the base chains of `chains.OPTIONAL` in the kernel only while a Service needs them. Blocking."""

from collections import Counter
from collections.abc import Collection

from moorings_core.kernel.nftables import Batch, Commands, Connection

from .chains import OPTIONAL
from .ruleset import Ruleset


class OptionalChains:
    """Those of one family's table."""

    def __init__(self, layout: Ruleset, connection: Connection, commands: Commands) -> None:
        self._layout = layout
        self._connection = connection
        self._commands = commands
        self._users = Counter[str]()
        self._present: set[str] = set()
        self._written: set[str] = set()

    def note(self, old: Collection[str], new: Collection[str]) -> None:
        """Take in which chains a Service needed before a change, and which it needs now."""
        if old != new:
            self._users.update(new)
            self._users -= Counter(old)

    def forget_services(self) -> None:
        """Begin to count again."""
        self._users.clear()

    def adopt(self, chains: set[str]) -> None:
        """Take in all chains that the kernel has, whatever rules they hold."""
        self._present = chains.intersection(OPTIONAL)
        self._written = set()

    def add_needed(self) -> set[str]:
        """Return the chains that had to be written. Raises NftablesError."""
        missing = self._users.keys() - self._written
        if missing:
            self._commands.run(self._layout.optional_text(missing))
            self._written |= missing
            self._present |= missing
        return missing

    def delete_unneeded(self) -> set[str]:
        """Return the chains that had to be deleted. Raises BatchError."""
        surplus = self._present - self._users.keys()
        if surplus:
            batch = Batch()
            for step in (batch.flush_chain, batch.delete_chain):  # one may jump to another
                for name in sorted(surplus):
                    step(self._layout.chain(name))
            self._connection.commit(batch)
            self._written -= surplus
            self._present -= surplus
        return surplus
