"""Names of new nodes, which become host names and parts of paths."""

import re
from collections.abc import Sequence

from moorings_core.ports.errors import MooringsError

NODE = re.compile(r"[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?")


class BadName(MooringsError):
    """An invalid name of a lab or a node; the text says which names are valid."""

    exit_code = 2


def check_node(name: str) -> str:
    """Return the name of a node that is to be made. Raises BadName."""
    if not NODE.fullmatch(name):
        raise BadName(f"{name!r} is not a valid node name: expected lower-case letters, digits and '-', at most 63, no '-' at its ends")
    return name


def next_name(taken: Sequence[str]) -> str:
    """Return the name of the next node: one more than the last number in use."""
    numbers = [int(found[1]) for name in taken if (found := re.fullmatch(r"node-(\d+)", name))]
    return f"node-{max(numbers, default=0) + 1}"
