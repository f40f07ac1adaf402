"""Separates the lab from the target in [LAB/]TARGET."""

from moorings_labs import layout, name_grammar
from moorings_labs.lab import find_lab
from moorings_labs.lifecycle.name_validation import split_node

from . import records


def split_lab(text: str, *, is_of_cloud: bool = False) -> tuple[str | None, str]:
    """Return the lab that a text names, if any, and the target, which may have slashes of its own."""
    if is_of_cloud:
        prefix, _, target = text.rpartition("/")
        return prefix or None, target
    if name_grammar.parse(text) and not _is_in_named_lab(text):
        return None, text
    return split_node(text)


def _is_in_named_lab(text: str) -> bool:
    """A lab may be called `svc` or `deploy`. LAB/TARGET wins if that lab has the target."""
    prefix, _, target = text.partition("/")
    if prefix not in name_grammar.KINDS or layout.load(prefix) is None:
        return False
    lab = find_lab(prefix)
    topology = lab.topology
    parts = {*topology.racks, *(device.name for device in topology.devices)}
    return target.partition(":")[0] in parts or records.find(lab, target) is not None
