"""`moorings backends`: the installed backends and their parameters."""

from __future__ import annotations

import re

import click

from moorings_core.base.terminal.output import UNLIMITED, Row, line_width, show

from .options import OUTPUT


@click.command()
@click.argument("name", required=False)
@OUTPUT
def backends(name: str | None, output: str) -> None:
    """List the installed backends, or the parameters of one.

    Example: moorings backends image
    """
    if name is None:
        rows = _installed()
        show(output, {"backends": rows}, rows, ["section", "name", "meaning"])
        return
    found = _parameters(name)
    if output in ("table", "wide"):
        for path, listed in found.items():
            click.echo(f"{path}:" if listed else f"{path}: {name} takes none")
            _show_parameters([_with_short_type(row, listed) for row in listed])
        return
    rows = [{"path": path, **row} for path, listed in found.items() for row in listed]
    show(output, {"backend": name, "parameters": rows}, rows, ["name"])


def _show_parameters(rows: list[Row]) -> None:
    """A terminal has no room for three columns of prose, so there the type and the default follow the meaning."""
    if line_width() == UNLIMITED:
        show("table", {}, rows, ["name", "type", "default", "meaning"])
        return
    show("table", {}, [row | {"meaning": _description(row)} for row in rows], ["name", "meaning"])


def _description(row: Row) -> str:
    default = "" if row["default"] == "-" else f"; default: {row['default']}"
    return f"{row['meaning']} [{row['type']}{default}]"


def _with_short_type(row: Row, rows: list[Row]) -> Row:
    """Leave the fields out of a parameter's type if they have rows of their own."""
    prefixes = (f"{row['name']}.", f"{row['name']}[].")
    has_field_rows = any(str(other["name"]).startswith(prefixes) for other in rows)
    return row | {"type": re.sub(r"\{.*\}", "mapping", str(row["type"]))} if has_field_rows else row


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
