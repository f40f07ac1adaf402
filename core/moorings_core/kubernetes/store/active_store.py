"""The store in use and its cluster, recorded alongside the data at a server's first start, by a restore and by a swap."""

from __future__ import annotations

from dataclasses import asdict, dataclass, field, replace
from pathlib import Path
from typing import Any

import orjson

from moorings_core.base import atomic_files
from moorings_core.ports.cluster import StoreConfig
from moorings_core.ports.store import StoreError

FILE = "store.json"
FIRST = "store"


class BadChoice(StoreError):
    """The record of the store in use cannot be read; the message names its file."""

    exit_code = 2


@dataclass(frozen=True, slots=True)
class ActiveStore:
    """A store in use. directory: its files' place below the server's data. cluster: the ID of the cluster in it, if known."""

    backend: str
    parameters: dict[str, Any] = field(default_factory=dict)
    directory: str = FIRST
    cluster: str = ""

    @property
    def is_swapped(self) -> bool:
        """Whether a swap chose it, rather than the cluster file."""
        return self.directory != FIRST

    def matches(self, config: StoreConfig) -> bool:
        """Whether this is the store that a cluster file configures."""
        return (self.backend, self.parameters) == (config.backend, dict(config.parameters))


def load(data: Path, config: StoreConfig) -> ActiveStore:
    """Return the store in use of a server whose data is in `data`. Raises BadChoice.

    Until a swap, the cluster file may change how the store is reached, such as etcd's members, but not the backend.
    """
    record = recorded(data)
    if record is None:
        return ActiveStore(config.backend, dict(config.parameters))
    return record if record.is_swapped or record.backend != config.backend else replace(record, parameters=dict(config.parameters))


def recorded(data: Path) -> ActiveStore | None:
    """Return the record; earlier releases wrote one only at a swap, and without the cluster. Raises BadChoice."""
    path = data / FILE
    try:
        found = orjson.loads(path.read_bytes())
        return ActiveStore(str(found["backend"]), dict(found["parameters"]), str(found["directory"]), str(found.get("cluster", "")))
    except FileNotFoundError:
        return None
    except (ValueError, KeyError, TypeError) as error:
        raise BadChoice(
            f"{path} does not say which store is in use: {error}; correct it, or remove it to use the cluster file's store"
        ) from error


def save(data: Path, choice: ActiveStore) -> None:
    """Record the store in use durably: after a crash the server finds either the old record or this one."""
    atomic_files.write(data / FILE, orjson.dumps(asdict(choice), option=orjson.OPT_INDENT_2))
