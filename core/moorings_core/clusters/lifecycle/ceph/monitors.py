"""Chooses the three hosts that run a monitor, a manager and a metadata server. Pure."""

from collections.abc import Collection, Mapping

COUNT = 3


def choose(present: Mapping[str, str], candidates: Mapping[str, str], absent: Collection[str]) -> dict[str, str]:
    """Return the monitors' addresses by name, in an order that does not depend on the file's.

    present: the monitors now. candidates: the reached hosts with disks. absent: those of the file that were not reached.
    A monitor moves only if its host has left the file or has lost its disks, and another host can take it.
    """
    staying = {name: candidates.get(name, address) for name, address in present.items() if name in candidates or name in absent}
    newcomers = {name: candidates[name] for name in sorted(candidates) if name not in staying}
    leaving = {name: address for name, address in present.items() if name not in staying and address not in candidates.values()}
    ranked = [*sorted(staying.items()), *newcomers.items(), *sorted(leaving.items())]
    return dict(sorted(ranked[:COUNT]))
