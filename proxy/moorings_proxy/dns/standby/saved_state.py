"""The files between the agent and the stand-in. Each has a line with its version, and then one JSON value in each line."""

import json
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any, NamedTuple

from moorings_core.base import atomic_files

HEADER = b'{"version": 1}\n'
SETTINGS = "settings.jsonl"
RECORDS = "records.jsonl"
"""Trimmed Services, and the EndpointSlices that answers depend on"""
ANSWERS = "answers.jsonl"
"""What the stand-in has told the watched clients, each with its time on the monotonic clock"""


class Settings(NamedTuple):
    """What a server needs besides records. Watched clients are the pods that have rules with domain names."""

    domain: str
    service_cidrs: Sequence[str]
    pod_cidrs: Sequence[str]
    allowed_cidrs: Sequence[str]
    hosts: Mapping[str, Sequence[str]]
    rewrites: Mapping[str, str]
    stub_domains: Mapping[str, Sequence[tuple[str, int]]]
    upstreams: Sequence[tuple[str, int]]
    watched_clients: Sequence[str]


def write(path: Path, values: Iterable[object]) -> None:
    """Replace a file. Blocks, but lets other threads run between the values. Raises OSError."""
    with atomic_files.replacing(path) as file:
        file.write(HEADER)
        file.writelines(json.dumps(value).encode() + b"\n" for value in values)


def read(path: Path) -> list[Any]:
    """Return the values of a file. Raises OSError, and ValueError if it is damaged or has another version."""
    with path.open("rb") as file:
        if file.readline() != HEADER:
            raise ValueError(f"{path} has an unknown version; the agent replaces it when it next reaches the API")
        return [json.loads(line) for line in file]
