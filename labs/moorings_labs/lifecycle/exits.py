"""Ends a wait for nodes when one of the cluster's programs keeps exiting, as it does with a wrong flag."""

import re
from collections.abc import Collection

from moorings_labs.lab import Lab, LabError
from moorings_labs.node import node_files

MAX_EXITS = 5
"""Upstream's programs also exit a few times while they wait for each other"""
CAUSE = re.compile(r"^Error: |flag provided but not defined|invalid value|command failed")
SEARCHED_LINES = 500
"""Some print their whole usage after the cause"""


class Exits:
    """Counts from its creation on."""

    def __init__(self, lab: Lab, nodes: Collection[str]) -> None:
        self._lab = lab
        plans = [lab.plan(node) for node in {*nodes, *lab.servers}]
        watched = [(plan.node.name, program) for plan in plans for program in lab.distribution.watched(plan)]
        self._before = {(node, program): node_files.ends(lab.layout, node, program) for node, program in watched}

    def __bool__(self) -> bool:
        return bool(self._before)

    def require_few(self, awaited: Collection[str]) -> None:
        """Raise LabError with the last lines of such a program, on a server or on a node that is still awaited."""
        lab = self._lab
        for (node, program), before in self._before.items():
            if awaited and node in (*awaited, *lab.servers) and node_files.ends(lab.layout, node, program) >= before + MAX_EXITS:
                lines = node_files.last_lines(lab.layout, node, program, SEARCHED_LINES).splitlines()
                last = "\n".join([line for line in lines if CAUSE.search(line)][-1:] or lines[-5:])
                raise LabError(f"the {program} of {node} keeps exiting:\n{last}\nNext: moorings logs {lab.state.name}/{node}")
