"""Reads service units. Source: systemd.unit(5), systemd.syntax(7), systemd.service(5) ("Command lines")."""

from __future__ import annotations

import re
from pathlib import Path

LOCAL = Path("/etc/systemd/system")
VENDOR = Path("/run/lab/seed/units")
WANTS = LOCAL / "multi-user.target.wants"
WORD = re.compile(r""""((?:\\.|[^"\\])*)"|'((?:\\.|[^'\\])*)'|(\S+)""")
ESCAPE = re.compile(r"\\(x[0-9a-fA-F]{2}|.)")
VARIABLE = re.compile(r"\$\$|\$\{(\w+)\}")
Settings = dict[str, list[str]]
"""The values of each key, whatever its section"""


def find(name: str) -> Path | None:
    """Return the file of a unit, or of its template."""
    files = (directory / candidate for candidate in (name, template_of(name)) for directory in (LOCAL, VENDOR))
    return next((file for file in files if file.is_file()), None)


def template_of(name: str) -> str:
    """Return a@.service for a@b.service, and any other name as it is."""
    return re.sub(r"@.*\.service$", "@.service", name)


def text_of(name: str) -> str:
    """Return a unit with its drop-ins, and with its instance in place of %i."""
    instance = name.partition("@")[2].removesuffix(".service")
    text = "\n".join(file.read_text() for file in sources(name))
    return text.replace("%i", instance) if instance else text


def sources(name: str) -> list[Path]:
    """Return a unit's file and its drop-ins; nothing without a file."""
    file = find(name)
    drop_ins = {drop_in for owner in (name, template_of(name)) for drop_in in (LOCAL / f"{owner}.d").glob("*.conf")}
    return [file, *sorted(drop_ins, key=lambda drop_in: drop_in.name)] if file else []


def parse(text: str) -> Settings:
    """Return the settings of a unit's files. An empty value resets a list."""
    settings: Settings = {}
    lines = [line.strip() for line in text.splitlines() if not line.lstrip().startswith(("#", ";"))]
    for line in "\n".join(lines).replace("\\\n", " ").splitlines():
        key, equals, value = map(str.strip, line.partition("="))
        if equals:
            settings[key] = [*settings.get(key, ()), value] if value else []
    return settings


def words(line: str) -> list[str]:
    """Split and unquote a value."""

    def unescaped(escape: re.Match[str]) -> str:
        return chr(int(escape[1][1:], 16)) if len(escape[1]) == 3 else {"n": "\n", "t": "\t", "s": " "}.get(escape[1], escape[1])

    return [ESCAPE.sub(unescaped, "".join(groups).replace("%%", "%")) for groups in WORD.findall(line)]


def command(line: str, environment: dict[str, str]) -> list[str]:
    """Return the arguments of an Exec line, without its prefixes."""
    arguments = []
    for word in words(line.lstrip("-+!")):
        if re.fullmatch(r"\$\w+", word):
            arguments += environment.get(word[1:], "").split()
        else:
            arguments.append(VARIABLE.sub(lambda match: environment.get(match[1], "") if match[1] else "$", word))
    return arguments


def seconds(text: str) -> float:
    """Return a time span such as "5", "100ms" or "2min". Source: systemd.time(7)."""
    factors = {"ms": 0.001, "min": 60, "m": 60, "h": 3600}
    spans = re.findall(r"([\d.]+)\s*([a-z]*)", text)
    return sum(float(number) * factors.get(unit, 1) for number, unit in spans) if spans else 86400
