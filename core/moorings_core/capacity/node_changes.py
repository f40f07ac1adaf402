"""The nodes that `--add-nodes` and `--remove-nodes` stand for. Pure."""

import itertools
import math
import re
from collections import defaultdict
from collections.abc import Sequence
from fractions import Fraction
from random import Random
from typing import NamedTuple

from moorings_core.base.limits import MAX_PLANNED_NODES
from moorings_core.base.scheme.selectors import parse_labels
from moorings_core.base.suggestions import nearest
from moorings_core.base.values.names import HUGE_PAGES
from moorings_core.base.values.taints import TAINT
from moorings_core.kubernetes.scheduler.state.pod_resources import CPU, MEMORY, PODS, STORAGE
from moorings_core.ports.node import RECLAIMED
from moorings_core.ports.objects import Object, labels_of, name_of

from . import trace_values
from .errors import BadInput

HOSTNAME = "kubernetes.io/hostname"
OF_CONDITIONS = ("node.kubernetes.io/", "node.cloudprovider.kubernetes.io/")
KEYS = (CPU, MEMORY, PODS, STORAGE, "like", "label", "taint")


class NewNode(NamedTuple):
    """A node to add, and the name of the one that it is a copy of."""

    node: Object
    model: str


def node_named(name: str, nodes: Sequence[Object]) -> Object:
    """Return a node. Raises BadInput."""
    by_name = {name_of(node): node for node in nodes}
    if name not in by_name:
        raise BadInput(f"no node {name!r}" + (f"; did you mean {near}?" if (near := nearest(name, by_name)) else ""))
    return by_name[name]


def chosen(text: str, nodes: Sequence[Object], random: Random) -> list[str]:
    """Return the names of so many nodes, or of a share (rounded up), at random; or of those that a label selector selects."""
    names = sorted(name_of(node) for node in nodes)
    if number := re.fullmatch(r"(\d{1,9})|(\d{1,3}(?:\.\d{1,6})?) ?%", text, re.ASCII):
        count = int(number[1]) if number[1] else math.ceil(Fraction(number[2]) * len(names) / 100)
        if count > len(names):
            raise BadInput(f"--remove-nodes {text}: there are only {len(names)}")
        return sorted(random.sample(names, count))
    if text in names:
        return [text]
    try:
        selector = parse_labels(text)
        found = [name_of(node) for node in nodes if selector and selector.matches(labels_of(node))]
    except ValueError:
        found = []
    if not found:
        raise BadInput(f"--remove-nodes {text}: expected a number, a share such as 10%, a node's name, or a selector of some nodes' labels")
    return found


def added(texts: Sequence[str], nodes: Sequence[Object]) -> list[NewNode]:
    """Return the nodes of options such as 20,cpu=64; they are named new-1, new-2 and so on. Raises BadInput."""
    taken, found = {name_of(node) for node in nodes}, list[NewNode]()
    names = (name for number in itertools.count(1) if (name := f"new-{number}") not in taken)
    for text in texts:
        try:
            count, settings = _parsed(text, MAX_PLANNED_NODES - len(found))
            models = [node_named(name, nodes) for key, name in settings if key == "like"] or _most_common(nodes)
            for model in itertools.islice(itertools.cycle(models), count):
                found.append(NewNode(_copy(model, next(names), settings), name_of(model)))
        except ValueError as error:
            raise BadInput(f"--add-nodes {text}: {error}") from None
    return found


def _parsed(text: str, most: int) -> tuple[int, list[tuple[str, str]]]:
    count, *rest = (each.strip() for each in text.split(","))
    settings = [(key.strip(), value.strip()) for key, _, value in (each.partition("=") for each in rest)]
    for key, _ in settings:
        if key not in KEYS and "/" not in key and not key.startswith(HUGE_PAGES):
            raise ValueError(f"unknown key {key!r}: expected {', '.join(KEYS)} or an extended resource")
    return trace_values.whole(count, 1, most), settings


def _most_common(nodes: Sequence[Object]) -> list[Object]:
    """Return the nodes of the most common size and taints, untainted ones if there are any. Copies in turn keep the mix of zones."""
    groups = defaultdict[object, list[Object]](list)
    for node in nodes:
        has = node.get("status", {}).get("allocatable") or {}
        groups[has.get(CPU), has.get(MEMORY), str(_taints(node))].append(node)
    return max(groups.values(), key=lambda group: (not _taints(group[0]), len(group)), default=[{"metadata": {"name": ""}}])


def _taints(node: Object) -> list[Object]:
    return [each for each in node.get("spec", {}).get("taints") or () if not each["key"].startswith(OF_CONDITIONS)]


def _copy(model: Object, name: str, settings: Sequence[tuple[str, str]]) -> Object:
    """A label whose value is the model's name, as the topology key of a local storage driver, gets the new name."""
    labels = {key: name if value == name_of(model) else value for key, value in labels_of(model).items()}
    has = {key: value for key, value in (model.get("status", {}).get("allocatable") or {}).items() if not key.startswith(RECLAIMED)}
    taints = _taints(model)
    for key, value in settings:
        if key == "label":
            labels |= dict(trace_values.labels(value))
        elif key == "taint":
            taints.append(_taint(value))
        elif key != "like":
            has[key] = _quantity(key, value)
    if not {CPU, MEMORY} <= has.keys():
        raise ValueError("there is no node to copy: give cpu and memory")
    status = {"allocatable": {PODS: "110"} | has, "declaredFeatures": model.get("status", {}).get("declaredFeatures") or []}
    return {"metadata": {"name": name, "labels": labels | {HOSTNAME: name}}, "spec": {"taints": taints}, "status": status}


def _quantity(resource: str, text: str) -> str:
    try:
        return f"{trace_values.amount(resource, text)}{'m' if resource == CPU else ''}"
    except ValueError as error:
        raise ValueError(f"{resource}: {error}") from None


def _taint(text: str) -> Object:
    if (found := TAINT.fullmatch(text)) is None:
        raise ValueError("taint: expected KEY=VALUE:EFFECT, such as gpu=true:NoSchedule")
    return {"key": found[1], "value": found[2] or "", "effect": found[3]}
