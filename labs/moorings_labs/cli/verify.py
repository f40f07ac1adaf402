"""`moorings verify`: what deleted labs have left."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING

import click

from moorings_core.cli.options import OUTPUT

if TYPE_CHECKING:
    from moorings_core.base.terminal.output import Row
    from moorings_labs.host import leak_check


@click.command()
@click.option("--remove", is_flag=True, help="remove them, except mounts and labs' directories, and list what is still there")
@OUTPUT
def verify(output: str, remove: bool = False) -> None:
    """List resources that deleted labs have left on this machine. Exit code 1: something was found. Example: moorings verify"""
    from moorings_core.base.terminal.output import show
    from moorings_core.base.terminal.progress import say
    from moorings_labs.rootless import entry

    entry.join()
    found = _leftovers()
    if remove and found:
        from moorings_labs.lifecycle import leftover_removal

        leftover_removal.remove(found)
        before, found = found, _leftovers()
        say(f"removed {len(set(before) - set(found))}")
    rows: list[Row] = [{"kind": r.kind, "lab": r.lab, "name": r.name} for r in found]
    show(output, {"leftovers": rows}, rows, ["kind", "lab", "name"])
    say(f"{len(found) or 'nothing'} left behind by deleted labs")
    sys.exit(1 if found else 0)


def _leftovers() -> list[leak_check.Resource]:
    from moorings_labs.host import leak_check

    earlier_labs = leak_check.living()  # a lab may be taken down while the machine is read
    resources = leak_check.read()
    return [*_half_made(), *leak_check.leftovers(resources, earlier_labs | leak_check.living())]


def _half_made() -> list[leak_check.Resource]:
    """Return the labs whose `up` was interrupted and is no longer running."""
    from moorings_labs import layout
    from moorings_labs.host import leak_check
    from moorings_labs.lifecycle.locks import is_changing

    names = [state.name for state in layout.all_labs() if state.incomplete and not is_changing(state.name)]
    return [leak_check.Resource("lab", f"{name} (incomplete: moorings down {name})", layout.Layout(name, 0).id) for name in names]
