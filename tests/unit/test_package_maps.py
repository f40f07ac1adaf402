"""The docstring of each package is a map of its contents."""

import ast
import re
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[2]
PACKAGES = sorted(file.parent for file in ROOT.glob("*/moorings_*/**/__init__.py"))
SEVERAL_MODULES = 4


def names_in(docstring):
    """Return the words in backticks and in indented tables. In prose, a word such as "node" need not mean the module."""
    quoted = re.findall(r"`([\w./]+)`", docstring)
    table_rows = [line for line in docstring.splitlines() if line.startswith("    ")]
    return set(re.findall(r"\w+", " ".join(quoted + table_rows)))


@pytest.mark.parametrize("package", PACKAGES, ids=lambda path: str(path.relative_to(ROOT)))
def test_a_package_names_its_subpackages_and_some_of_its_modules(package):
    source = (package / "__init__.py").read_text()
    docstring = ast.get_docstring(ast.parse(source), clean=False)
    assert docstring, "the package has no docstring"

    names = names_in(docstring)
    subpackages = {file.parent.name for file in package.glob("*/__init__.py")}
    assert subpackages <= names, "name each subpackage, in backticks or in an indented table"

    modules = {file.stem for file in package.glob("*.py")} - {"__init__"}
    if len(modules) >= SEVERAL_MODULES:
        assert len(modules & names) >= 2, "name the modules where a reader should start"
