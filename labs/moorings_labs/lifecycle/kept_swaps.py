"""The three-way merge by which `up -f` keeps the results of `moorings swap`. Pure."""

from collections.abc import Mapping
from dataclasses import replace

from moorings_core.config import load_text
from moorings_core.swaps.choice import PATHS, Choice, Section


def with_swaps_kept(text: str, last_applied: str, stored: str) -> str:
    """Return a cluster file with the stored value in every swappable field that it has not changed since it was last applied."""
    classes = dict.fromkeys(entry.name for file in (text, stored) for entry in load_text(file).storage)
    sections = [*(Section(port) for port in PATHS if port != "storage"), *(Section("storage", name) for name in classes)]
    result = text
    for section in sections:
        new = section.read(text)
        old = section.read(last_applied)
        live = section.read(stored)
        if new.backend != old.backend:
            continue
        choice = Choice(
            live.backend, _merged(new.parameters, old.parameters, live.parameters), _merged(new.settings, old.settings, live.settings)
        )
        if live.backend != new.backend and section.port not in ("network", "services") and new.parameters != old.parameters:
            choice = replace(new, settings=choice.settings)  # the changed parameters are those of the file's backend
        if choice != new:
            result = section.write(result, choice)
    return result


def _merged(new: Mapping[str, object], old: Mapping[str, object], live: Mapping[str, object]) -> dict[str, object]:
    values = {name: (live if new.get(name) == old.get(name) else new).get(name) for name in (*new, *live)}
    return {name: value for name, value in values.items() if value is not None}
