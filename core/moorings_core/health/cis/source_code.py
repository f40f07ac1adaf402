"""A check of the installed code that runs in servers and agents: moorings, and every package with one of its entry points.

It finds the plain forms of ruff's rules S301, S506, S602 and S605. It guards against mistakes, not against code that hides them.
"""

import ast
import asyncio
import re
from collections.abc import Iterator
from importlib.metadata import entry_points
from importlib.util import find_spec
from pathlib import Path

from .check import Target, require_none

UNSAFE_CALLS = {"os.system", "os.popen", "pickle.load", "pickle.loads", "yaml.unsafe_load", "asyncio.create_subprocess_shell"}
HINT = re.compile(rb"shell|os\.system|os\.popen|pickle|yaml\.(unsafe_)?load")
"""Only files that match are parsed: all would take seconds"""
LAB_ONLY = "moorings_labs/clouds/aws/saved.py"
"""Pickles moto's objects, which have no other format. Only a lab's simulated cloud runs it, in its own process, on a file of root"""


async def unsafe_calls(_: Target) -> str:
    """No call starts a shell, unpickles, or loads YAML that can construct objects."""
    files = await asyncio.to_thread(_installed_files)
    found = await asyncio.to_thread(lambda: [f"{file}:{line}" for file in files for line in _unsafe_lines(file.read_bytes())])
    require_none(found, "a shell, pickle or unsafe YAML in", "report it to the package's authors, or uninstall the package")
    return f"no shell, pickle or unsafe YAML in the {len(files)} files of moorings and its plugins on this machine"


def _installed_files() -> list[Path]:
    points = entry_points()
    modules = {point.module for group in points.groups if group.startswith("moorings.") for point in points.select(group=group)}
    files: set[Path] = set()
    for spec in filter(None, map(find_spec, {"moorings_core", *(module.partition(".")[0] for module in modules)})):
        places = spec.submodule_search_locations
        files.update((file for place in places for file in Path(place).rglob("*.py")) if places else [Path(spec.origin or "")])
    return sorted(file for file in files if file.suffix == ".py" and not file.match(LAB_ONLY))


def _unsafe_lines(source: bytes) -> Iterator[int]:
    try:
        nodes = ast.walk(ast.parse(source)) if HINT.search(source) else ()
    except (SyntaxError, ValueError):  # Python can't run it either
        return
    yield from (node.lineno for node in nodes if isinstance(node, ast.Call) and _is_unsafe(node))


def _is_unsafe(call: ast.Call) -> bool:
    name, keywords = ast.unparse(call.func), {each.arg: ast.unparse(each.value) for each in call.keywords}
    if name in ("yaml.load", "yaml.load_all"):
        loader = keywords.get("Loader") or "".join(map(ast.unparse, call.args[1:]))
        return loader.removeprefix("yaml.") in ("", "Loader", "CLoader", "UnsafeLoader", "CUnsafeLoader")
    return name in UNSAFE_CALLS or keywords.get("shell") == "True"
