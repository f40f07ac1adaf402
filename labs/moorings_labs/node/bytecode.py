"""Compiles on the machine the Python modules that a lab's nodes had to compile.

uv and editable installs come without bytecode, and a node's own ends with its lab: every new node would compile the agent again.
Only names are taken from the node, never content.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Iterable, Iterator
from pathlib import Path
from urllib.parse import unquote

from moorings_labs.layout import Layout

from . import node_processes, root_plan


def compile_missing(layout: Layout, nodes: Iterable[str]) -> None:
    """Compile what running nodes have compiled below this process' import path."""
    if not sys.dont_write_bytecode and (sources := {source for node in nodes for source in _compiled_by(layout, node)}):
        import compileall

        for source in sources:
            compileall.compile_file(source, quiet=2)


def _compiled_by(layout: Layout, node: str) -> Iterator[Path]:
    layers = (
        f"/proc/{node_processes.first_process(layout, node)}/root{os.path.realpath(root_plan.layers_directory(layout.node_root(node)))}"
    )
    entries = [Path(os.path.realpath(entry)) for entry in sys.path if os.path.isabs(entry)]
    _, names, _ = next(os.walk(layers), ("", [], []))
    for name in names:
        upper = Path(layers, name, "upper")
        lower = Path(unquote(name))
        for entry in (entry for entry in entries if entry.is_relative_to(lower)):
            for directory, _, files in os.walk(upper / entry.relative_to(lower)):
                if directory.endswith("/__pycache__"):
                    yield from (lower / Path(directory).parent.relative_to(upper) / f"{file.partition('.')[0]}.py" for file in files)
