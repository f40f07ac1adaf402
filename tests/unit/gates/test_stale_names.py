"""Tests and scripts are not type-checked, and many run only before a release. A renamed function must not wait for that."""

import ast
import importlib

from tests.gates.suite import ROOT

RARELY_RUN = ("scripts", "tests/bench", "tests/ceph", "tests/contracts/storage_vm", "tests/upstream", "tests/vm")


def lookup(module, name):
    """Return what `from module import name` would. Raises ImportError."""
    return getattr(module, name) if hasattr(module, name) else importlib.import_module(f"{module.__name__}.{name}")


def missing_names(source):
    """Yield the names that the source takes from moorings' modules, and that these lack."""
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.ImportFrom) and (node.module or "").startswith("moorings_"):
            for alias in node.names:
                try:
                    lookup(importlib.import_module(node.module), alias.name)
                except ImportError as error:
                    if error.name.startswith("moorings_"):  # and not an extra that is not installed
                        yield f"{node.module}.{alias.name}"


def test_all_imported_names_exist():
    files = {file for folder in RARELY_RUN for file in (ROOT / folder).rglob("*.py")}
    files |= {file for file in (ROOT / "tests").rglob("*.py") if not file.name.startswith("test_")}
    assert [(file, name) for file in sorted(files) for name in missing_names(file.read_text())] == []


def test_missing_modules_and_names_are_found():
    source = "from moorings_core import base, lost\ndef late():\n    from moorings_core.gone import name"
    assert list(missing_names(source)) == ["moorings_core.lost", "moorings_core.gone.name"]
