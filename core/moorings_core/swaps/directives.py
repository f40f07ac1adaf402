"""What the swap controller and the nodes tell each other. Pure.

Both use the annotation `moorings.dev/swap-PORT`: on the cluster's ConfigMap it is the directive, and on a Node that node's report.
The directive stands beside the cluster file so that one write changes both, and nodes need neither another watch nor more rights.
"""

import json
from collections.abc import Mapping
from dataclasses import asdict, dataclass, field
from enum import StrEnum
from typing import Any

from moorings_core.kubernetes.api.version_skew import has_agent
from moorings_core.ports.objects import Object

from .choice import Choice

MAX_ERROR = 500
"""Characters that are kept of a node's error"""


class Stage(StrEnum):
    """What all nodes do before the swap goes on."""

    CHECK = "check"
    """Say whether the target can work; change nothing"""
    PREPARE = "prepare"
    """The source is active, the target stands by"""
    SWITCH = "switch"
    """The target is active, the source stands by"""
    VERIFY = "verify"
    """As SWITCH, and traffic passes"""
    RETIRE = "retire"
    """Only the target is left"""
    REVERT = "revert"
    """The source is active again, the target stands by"""
    DISCARD = "discard"
    """Only the source is left"""


@dataclass(frozen=True, slots=True)
class Directive:
    """The stage of a swap. id: differs for each swap, stage and detail. detail: whatever else a port's steps tell its nodes."""

    id: str
    swap: str
    stage: Stage
    source: Choice
    target: Choice
    name: str = ""
    detail: Mapping[str, Any] = field(default_factory=dict)

    @property
    def active(self) -> Choice:
        """The choice that carries traffic."""
        return self.target if self.stage in (Stage.SWITCH, Stage.VERIFY, Stage.RETIRE) else self.source

    @property
    def standby(self) -> Choice | None:
        """The other choice, in the stages in which it has to keep working."""
        if self.source == self.target or self.stage in (Stage.CHECK, Stage.RETIRE, Stage.DISCARD):
            return None
        return self.source if self.stage in (Stage.SWITCH, Stage.VERIFY) else self.target


@dataclass(frozen=True, slots=True)
class Report:
    """A node has done a stage, or says why it can't. detail: whatever else it tells the port's steps; a node may write anything there."""

    id: str = ""
    error: str = ""
    detail: Mapping[str, Any] = field(default_factory=dict)


def annotation(port: str) -> str:
    """Return the key of a port's directives and reports."""
    return f"moorings.dev/swap-{port}"


def encode(message: Directive | Report) -> str:
    """Return the value of the annotation."""
    return json.dumps(asdict(message), separators=(",", ":"), sort_keys=True)


def directive_of(config_map: Object, port: str) -> Directive | None:
    """Return a port's directive, without passwords. One that can't be read counts as absent, so nodes follow the file."""
    try:
        tree = json.loads(config_map["metadata"]["annotations"][annotation(port)])
        choices = Choice.from_json(tree["source"]), Choice.from_json(tree["target"])
        return Directive(tree["id"], tree["swap"], Stage(tree["stage"]), *choices, tree["name"], tree["detail"])
    except (KeyError, TypeError, ValueError, AttributeError):
        return None


def report_of(node: Object, port: str) -> Report | None:
    """Return a node's last report. One that can't be read counts as absent."""
    try:
        tree = json.loads(node["metadata"]["annotations"][annotation(port)])
        return Report(str(tree["id"]), str(tree["error"])[:MAX_ERROR], dict(tree["detail"]))
    except (KeyError, TypeError, ValueError, RecursionError):
        return None


def standalone_annotation(port: str) -> str:
    """Return the key by which a backend under another kubelet tells that it follows a port's swaps."""
    return f"moorings.dev/standalone-{port}"


def runs_standalone(node: Object, port: str) -> bool:
    """Whether a port's backend follows swaps on a node without an agent."""
    return standalone_annotation(port) in ((node.get("metadata") or {}).get("annotations") or ())


def runs_port(node: Object, port: str) -> bool:
    """Whether an agent or a standalone backend follows a port's swaps on a node."""
    return has_agent(node) or runs_standalone(node, port)
