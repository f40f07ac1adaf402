"""Compiles on the machine the Python modules that a lab's nodes had to compile.

uv and editable installs come without bytecode, and a node's own ends with its lab: every new node would compile the agent again.
Only names are taken from the node, never content.
"""

import os
import sys
from collections.abc import Iterable, Iterator
from pathlib import Path

from moorings_labs.layout import Layout

from . import node_processes, written_files


def compile_missing(layout: Layout, nodes: Iterable[str]) -> None:
    """Compile what running nodes have compiled below this process' import path."""
    if not sys.dont_write_bytecode and (sources := {source for node in nodes for source in _compiled_by(layout, node)}):
        import compileall

        for source in sources:
            compileall.compile_file(source, quiet=2)


def _compiled_by(layout: Layout, node: str) -> Iterator[Path]:
    if pid := node_processes.first_process(layout, node):
        for entry in filter(os.path.isabs, sys.path):
            files = written_files.below(pid, layout.node_root(node), Path(os.path.realpath(entry)))
            yield from (file.parents[1] / f"{file.name.partition('.')[0]}.py" for file in files if file.parent.name == "__pycache__")
