"""Reads the output of `moorings flows -o json`, also after jq has indented it or made an array of it."""

import json
import re
from typing import IO

from moorings_cni.network_policy.model import UNREADABLE
from moorings_core.base import text_files
from moorings_core.ports.errors import MooringsError

from .traffic import Traffic

MAX_MEBIBYTES = 256
VALUE_START = re.compile(r"[^\s\ufeff]")


class BadFlows(MooringsError):
    """A file does not hold flows."""

    exit_code = 2


def load(file: IO[bytes], name: str, traffic: Traffic) -> None:
    """Add a file's records to the traffic. Raises MooringsError."""
    data = file.read((MAX_MEBIBYTES << 20) + 1)
    if len(data) > MAX_MEBIBYTES << 20:
        raise BadFlows(f"{name} is larger than {MAX_MEBIBYTES} MiB: remove its repeated flows, or watch with --for")
    text = text_files.decode(data, name)
    decoder = json.JSONDecoder()
    position = 0
    while start := VALUE_START.search(text, position):
        try:
            value, position = decoder.raw_decode(text, start.start())
            for record in value if isinstance(value, list) else [value]:
                traffic.add(record)
        except (*UNREADABLE, RecursionError) as error:
            line = text.count("\n", 0, start.start()) + 1
            problem = f"the field {error} is missing" if isinstance(error, KeyError) else str(error)[:100]
            raise BadFlows(f"{name}, line {line}: {problem}; expected the standard output of `moorings flows -o json`") from None
