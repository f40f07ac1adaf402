"""Which nodes have done a stage, kept as Nodes change: a change costs the same in a cluster of any size. Pure."""

from collections import defaultdict
from collections.abc import Callable
from heapq import nsmallest

from moorings_core.base.component_helpers.node_conditions import is_ready
from moorings_core.base.name_lists import some
from moorings_core.ports.objects import Object, condition_status, name_of

from .directives import Directive, Report, Stage, report_of

MAX_NODE_STATES = 100
"""Nodes that a status lists; those that hold up the swap come first"""
ABSENT = "not Ready"


class NodeBarrier:
    """Every node that takes part is in one of `done`, `errors`, `waiting` and `absent`."""

    def __init__(self, port: str, directive: Directive, takes_part: Callable[[Object], bool]) -> None:
        self.done: dict[str, Report] = {}
        self.errors: dict[str, str] = {}
        self.waiting: set[str] = set()
        self.absent: set[str] = set()
        self._port = port
        self._directive = directive
        self._takes_part = takes_part

    def note(self, old: Object | None, new: Object | None) -> None:
        """Take in a change of a Node."""
        name = name_of(new or old or {})
        self.done.pop(name, None)
        self.errors.pop(name, None)
        self.waiting.discard(name)
        self.absent.discard(name)
        if new is None or not self._takes_part(new):
            return
        report = report_of(new, self._port)
        if report is None or report.id != self._directive.id:
            (self.waiting if is_ready(new) else self.absent).add(name)
        elif report.error and self._directive.stage in (Stage.RETIRE, Stage.DISCARD) and _is_unreachable(new):
            self.absent.add(name)  # it can't take its error back, and cleans up when it starts
        elif report.error:
            self.errors[name] = report.error
        else:
            self.done[name] = report

    @property
    def is_silent(self) -> bool:
        """Whether there are nodes, and none can confirm anything."""
        return bool(self.absent) and not (self.done or self.errors or self.waiting)

    @property
    def count(self) -> str:
        """For example "2/3"."""
        return f"{len(self.done)}/{len(self.done) + len(self.errors) + len(self.waiting) + len(self.absent)}"

    @property
    def failures(self) -> str:
        """The nodes' errors in one line, each error once."""
        nodes_by_error = defaultdict(list)
        for name, error in self.errors.items():
            nodes_by_error[error].append(name)
        return some([f"{some(names)}: {error}" for error, names in nodes_by_error.items()], "; ")

    def states(self) -> dict[str, str]:
        """Return what the status says of each node."""
        stage = self._directive.stage
        states = {name: f"{stage}: failed: {self.errors[name]}" for name in nsmallest(MAX_NODE_STATES, self.errors)}
        for names, state in ((self.waiting, f"{stage}: waiting"), (self.absent, ABSENT), (self.done.keys(), f"{stage}: done")):
            states |= dict.fromkeys(nsmallest(MAX_NODE_STATES - len(states), names), state)
        return states


def _is_unreachable(node: Object) -> bool:
    return condition_status(node, "Ready") == "Unknown"
