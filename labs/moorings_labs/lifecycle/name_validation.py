"""Validation of lab and node names, which become parts of paths; `down` removes the directory that a name leads to.

Labs are named as docker names containers. A lab that is there keeps its name, whatever it is.
Source: moby, daemon/names (RestrictedNamePattern).
"""

import re

from moorings_core.clusters.nodes.node_names import BadName

LAB = re.compile(r"[a-zA-Z0-9_][a-zA-Z0-9_.-]{0,127}")


def check_lab(name: str) -> str:
    """Return the name of a lab that is to be made. Raises BadName."""
    if not name:
        raise BadName("the lab's name is empty: is a variable unset? Leave --name out for the default")
    if not LAB.fullmatch(name):
        raise BadName(f"{name!r} is not a valid lab name: expected letters, digits, '_', '.' and '-', at most 128, no '.' or '-' first")
    return name


def split_node(text: str) -> tuple[str | None, str]:
    """Return the lab and the node that LAB/NODE names; NODE alone names no lab."""
    lab, slash, node = text.rpartition("/")
    return (lab, node) if slash else (None, node)
