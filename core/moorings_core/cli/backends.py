"""`moorings backends`: the installed backends and their parameters."""

from __future__ import annotations

from typing import TYPE_CHECKING

import click

from .options import OUTPUT

if TYPE_CHECKING:
    from moorings_core.terminal.output import Row


@click.command()
@click.argument("name", required=False)
@OUTPUT
def backends(name: str | None, output: str) -> None:
    """List the installed backends, or the parameters of one.

    Example: moorings backends image
    """
    from moorings_core.terminal.output import show

    if name is None:
        rows = _installed()
        show(output, {"backends": rows}, rows, ["section", "name", "meaning"])
        return
    found = _parameters(name)
    if output in ("table", "wide"):
        for path, listed in found.items():
            click.echo(f"{path}:" if listed else f"{path}: {name} takes none")
            show(output, {}, listed, ["name", "type", "default", "meaning"])
        return
    rows = [{"path": path, **row} for path, listed in found.items() for row in listed]
    show(output, {"backend": name, "parameters": rows}, rows, ["name"])


def _installed() -> list[Row]:
    from moorings_core.config.json_schema import SECTIONS
    from moorings_core.config.parameters import declarations

    return [
        {"section": section, "name": name, "meaning": found.meaning if found else "declares nothing"}
        for section, port in SECTIONS.items()
        for name, found in declarations(port).items()
    ]


def _parameters(name: str) -> dict[str, list[Row]]:
    """Return the parameters of the backends of a name, by their place in the cluster file. Raises UnknownBackend."""
    from moorings_core.config.backends import UnknownBackend, installed
    from moorings_core.config.json_schema import SECTIONS
    from moorings_core.config.parameters import declaration
    from moorings_core.config.shape_descriptions import with_nested

    found: dict[str, list[Row]] = {}
    for section, port in SECTIONS.items():
        if name in installed(port):
            own = declaration(port, name)
            path = f"{section}{'[]' if section in ('storage', 'addons') else ''}.parameters"
            found[path] = [
                {"name": each.name, "type": each.type, "default": each.default or "-", "meaning": each.meaning}
                for each in (with_nested(own) if own else ())
            ]
    if not found:
        raise UnknownBackend("installed", name, sorted({each for port in SECTIONS.values() for each in installed(port)}))
    return found
