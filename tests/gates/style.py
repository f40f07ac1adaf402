"""The lint rules for the source that ruff lacks: `python -m tests.gates.style` prints each line that breaks one.

A line on a measured hot path may keep a chain of keys, with the comment `# hot path`.
"""

from __future__ import annotations

import ast
import re
import sys
from collections.abc import Iterator
from pathlib import Path

ACCESSOR_MODULE = Path("core/moorings_core/ports/objects.py")
HOT_PATH = "# hot path"
EMPTY = r"(\{\}|\(\)|\[\])"
OR_EMPTY = rf"(\) or {EMPTY}|, {EMPTY}\))"
METADATA = r"\['metadata'\]"
CHAINS = {
    "name_of": rf"{METADATA}\['name'\]",
    "namespace_of": rf"{METADATA}(\['namespace'\]|\.get\('namespace', ''\))",
    "uid_of": rf"{METADATA}\['uid'\]",
    "resource_version_of": rf"{METADATA}\['resourceVersion'\]",
    "labels_of": rf"{METADATA}\.get\('labels'{OR_EMPTY}",
    "annotations_of": rf"{METADATA}\.get\('annotations'{OR_EMPTY}",
    "finalizers_of": rf"{METADATA}\.get\('finalizers'{OR_EMPTY}",
    "owner_references_of": rf"{METADATA}\.get\('ownerReferences'{OR_EMPTY}",
    "spec_of": r"\.get\('spec'\) or \{\}",
    "status_of": r"\.get\('status'\) or \{\}",
}
"""How the expression that an accessor replaces ends, as `ast.unparse` writes it"""
CANDIDATE = re.compile(r"""["'](metadata|spec|status)["']""")


def accessor_for(node: ast.AST) -> str | None:
    """Return the accessor that replaces an expression, if there is one."""
    match node:
        case ast.Subscript(ctx=ast.Load()) | ast.Call(func=ast.Attribute(attr="get")):
            text = ast.unparse(node)
        case ast.BoolOp(op=ast.Or(), values=[*_, ast.Call(), ast.Dict() | ast.Tuple() | ast.List()]):
            text = ast.unparse(node)
        case _:
            return None
    return next((accessor for accessor, chain in CHAINS.items() if re.search(f"{chain}$", text)), None)


def defines_several_constants(node: ast.AST) -> bool:
    """Whether a statement is like `TTL, PERIOD = 60, 1` or `TTL = PERIOD = 60`."""
    if not isinstance(node, ast.Assign):
        return False
    names = [name for target in node.targets for name in ast.walk(target) if isinstance(name, ast.Name)]
    constants = [name for name in names if name.id.isupper() and isinstance(name.ctx, ast.Store)]
    return len(constants) > 1


def violations(source: str) -> Iterator[tuple[int, str]]:
    """Yield the number of each offending line, and what to write instead."""
    lines = source.split("\n")
    may_have_chains = CANDIDATE.search(source)
    for node in ast.walk(ast.parse(source)):
        if defines_several_constants(node):
            yield node.lineno, "define one constant per line"
        elif may_have_chains and (accessor := accessor_for(node)) and HOT_PATH not in lines[node.lineno - 1]:
            yield node.lineno, f"use {accessor} of moorings_core.ports.objects"


def main() -> None:
    """Exit with 1 if a source file below the current directory breaks a rule."""
    files = sorted(set(Path().glob("*/moorings_*/**/*.py")) - {ACCESSOR_MODULE})
    messages = [f"{file}:{line}: {advice}" for file in files for line, advice in violations(file.read_text())]
    if messages:
        sys.exit("\n".join(messages))


if __name__ == "__main__":
    main()
