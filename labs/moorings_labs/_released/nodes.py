"""`moorings_labs.nodes`: a node's files, namespaces and processes."""

from moorings_labs.node.node_files import FIRST, PRIVATE, NodePlan, last_lines, write_files
from moorings_labs.node.node_namespaces import INIT, NodeError, enter, start
from moorings_labs.node.node_processes import KILL_SECONDS, first_process, pid_of, power_off

__all__ = [
    "FIRST",
    "INIT",
    "KILL_SECONDS",
    "PRIVATE",
    "NodeError",
    "NodePlan",
    "enter",
    "first_process",
    "last_lines",
    "pid_of",
    "power_off",
    "start",
    "write_files",
]
