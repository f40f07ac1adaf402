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
        _warn_of_unknown_ports()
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
    from moorings_core.config.backends import installed
    from moorings_core.config.json_schema import SECTIONS

    return [
        {"section": section, "name": name, "meaning": _meaning(port, name)}
        for section, port in SECTIONS.items()
        for name in sorted(installed(port))
    ]


def _meaning(port: str, name: str) -> str:
    from moorings_core.config.backends import BrokenBackend
    from moorings_core.config.parameters import declaration

    try:
        declared = declaration(port, name)
    except BrokenBackend:
        return f"can't be used: see `moorings backends {name}`"
    return declared.meaning if declared else "declares nothing"


def _warn_of_unknown_ports() -> None:
    from moorings_core.base.entry_points import DECLARED, entry_points
    from moorings_core.config.json_schema import SECTIONS

    ports = sorted({*SECTIONS.values(), "provisioner", "backup"})
    for name in entry_points(DECLARED):
        port, _, backend = name.partition(".")
        if port not in ports or not backend:
            click.echo(f"warning: the entry point {name} is ignored: expected PORT.NAME with a port of {', '.join(ports)}", err=True)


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
            if port == "dns":  # the cluster file has no place for its parameters
                own = None
            path = f"{section}{'[]' if section in ('storage', 'addons') else ''}.parameters"
            found[path] = [
                {"name": each.name, "type": each.type, "default": each.default or "-", "meaning": each.meaning}
                for each in (with_nested(own) if own else ())
            ]
    if not found:
        raise UnknownBackend("installed", name, sorted({each for port in SECTIONS.values() for each in installed(port)}))
    return found
