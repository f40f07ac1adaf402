"""Finds the Python names that the manual and the examples of a source tree show to users."""

import re

import yaml

PAGES = ("README.md", "docs/tutorials/*.md", "docs/guides/*.md", "docs/reference/*.md", "labs/examples/**/*.py", "labs/examples/**/*.md")
ABOUT_OLD_NAMES = "releases.md"
DOTTED = r"moorings_[a-z]+(?:\.\w+)+"
GENERATED_SECTION = re.compile(rf"^::: ({DOTTED})\n((?: +.*\n)*)", re.MULTILINE)
IMPORT = re.compile(r"from (moorings_[\w.]+) import (\w+(?:, \w+)*)")
CONTRACT = re.compile(r"^\| \w+ \| `(\w+\.\w+Contract)` \|", re.MULTILINE)
FILE_TO_IMPLEMENT = re.compile(r"(moorings_[a-z]+/[\w/]+)\.py")
BACKEND_REFERENCE = "backends.md"
ABBREVIATED = ("moorings_gateway.node", "moorings_gateway.node.data_plane")
"""The backend reference names these relative to another module."""


def python_names(tree):
    """Return dotted names. One that is a module stands for all of its public names."""
    names = set(ABBREVIATED)
    for pattern in PAGES:
        for page in tree.glob(pattern):
            if page.name != ABOUT_OLD_NAMES:
                names.update(_names_in(page))
    return sorted(names)


def _names_in(page):
    text = page.read_text()
    for module, settings in GENERATED_SECTION.findall(text):
        members = (yaml.safe_load(settings) or {}).get("options", {}).get("members")
        yield from (f"{module}.{member}" for member in members) if members else [module]
    for module, members in IMPORT.findall(text):
        yield from (f"{module}.{member}" for member in members.split(", "))
    prose = IMPORT.sub("", GENERATED_SECTION.sub("", text))
    yield from re.findall(DOTTED, prose)
    if page.name == BACKEND_REFERENCE:
        yield from (f"moorings_testing.contracts.{contract}" for contract in CONTRACT.findall(text))
        yield from (path.replace("/", ".") for path in FILE_TO_IMPLEMENT.findall(text))
