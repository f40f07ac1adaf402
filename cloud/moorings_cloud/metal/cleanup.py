"""The part of the backend `metal` in `moorings uninstall`."""

from contextlib import closing
from functools import partial

from moorings_core.kernel import nftables
from moorings_core.kernel.nftables import wire
from moorings_core.ports.cleanup import CleanupContext, Removal

from .handover_table import TABLE


def removals(context: CleanupContext) -> list[Removal]:
    """A `ports.cleanup.Cleanup`."""
    with closing(nftables.connect()) as connection:
        families = [name for name, number in (("ip", wire.IPV4), ("ip6", wire.IPV6)) if TABLE in connection.tables(number)]
    commands = [f"delete table {family} {TABLE}" for family in families]
    return [Removal(command, partial(nftables.run_sync, command)) for command in commands]
