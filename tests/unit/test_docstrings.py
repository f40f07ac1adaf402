"""The docstrings that the site publishes, and those of all ports, have a summary and then sections in Google's style."""

import re
from functools import cache
from pathlib import Path

import griffe
import pytest

ROOT = Path(__file__).parents[2]
FOLDERS = {"moorings_core": "core", "moorings_labs": "labs", "moorings_testing": "testing"}
DIRECTIVE = re.compile(r"^::: (\S+)\n(?: +options:\n +members: \[(.*)\])?", re.MULTILINE)
PUBLISHED = dict(match for page in sorted((ROOT / "docs").rglob("*.md")) for match in DIRECTIVE.findall(page.read_text()))
PORTS = [f"moorings_core.ports.{file.stem}" for file in (ROOT / "core/moorings_core/ports").glob("[!_]*.py")]
INLINE_FIELD = re.compile(r'(?:^|[.;] |\n\n|\.\n)`?[a-z]\w*`?(?:, \w+)*(?: (?:""|0|None|False))?: ')
INLINE_SECTION = re.compile(r"\b(?:Raises|Warns)\b|\b(?:Args|Attributes|Returns):")


@cache
def load(path):
    """Read only the file that defines a name, because loading its whole package takes seconds."""
    parts = path.split(".")
    file = ROOT.joinpath(FOLDERS[parts[0]], *parts).with_suffix(".py")
    if file.exists():
        return griffe.visit(path, file, file.read_text())
    return load(".".join(parts[:-1])).members[parts[-1]]


def with_members(item, selection=()):
    yield item
    for name, member in item.members.items():
        is_public = not name.startswith("_") or (name == "__init__" and member.docstring)
        if is_public and not member.is_alias and (not selection or name in selection):
            yield from with_members(member)


def needs_docstring(item):
    """A field may be described by its class. The constants and fields that the site omits may do without a description."""
    if not item.is_attribute or "property" in item.labels:
        return True
    is_published = item.module.path in PUBLISHED or item.parent.path in PUBLISHED
    is_described = item.parent.docstring and re.search(rf"^    \**{item.name}: ", item.parent.docstring.value, re.MULTILINE)
    return is_published and not is_described and not str(item.value).startswith("TypeVar(")


def arguments_of(item):
    function = item.members.get("__init__") if item.is_class else item
    return [parameter.name for parameter in getattr(function, "parameters", ()) if parameter.name not in ("self", "cls")]


def undescribed_arguments_of(item):
    """A summary can cover a single argument. A class may omit the section, because users construct few of them."""
    sections = item.docstring.parse("google", warnings=False) if item.docstring else []
    entries = [entry for section in sections if section.kind is griffe.DocstringSectionKind.parameters for entry in section.value]
    arguments = arguments_of(item)
    if len(arguments) < 2 or (item.is_class and not entries):
        return []
    described = {entry.name.lstrip("*") for entry in entries if entry.description}
    return [name for name in arguments if name not in described]


def problems_of(item):
    if not item.docstring:
        if needs_docstring(item):
            yield "has no docstring"
        return
    summary = item.docstring.value.partition("\n\n")[0]
    if not re.fullmatch(r"[A-Z].*\.", summary):
        yield "does not begin with a summary of one line, from a capital letter to a full stop"
    for section in item.docstring.parse("google", warnings=False):
        if section.kind is griffe.DocstringSectionKind.text:
            if match := INLINE_FIELD.search(section.value) or INLINE_SECTION.search(section.value):
                yield f"has {match[0]!r} outside a section"
        elif section.kind is griffe.DocstringSectionKind.parameters:
            yield from (f"has no argument {entry.name}" for entry in section.value if entry.name.lstrip("*") not in arguments_of(item))
        elif section.kind is griffe.DocstringSectionKind.attributes:
            yield from (f"has no attribute {entry.name}" for entry in section.value if entry.name not in item.members)
        elif section.kind is griffe.DocstringSectionKind.admonition:
            yield f"has the unknown section {section.title}"


@pytest.mark.parametrize("path", sorted({*PUBLISHED, *PORTS}))
def test_docstrings_have_a_summary_and_then_sections(path):
    assert PUBLISHED, "no page publishes docstrings"
    selection = re.findall(r"\w+", PUBLISHED.get(path, ""))
    problems = [f"{item.path} {problem}" for item in with_members(load(path), selection) for problem in problems_of(item)]
    assert not problems, "\n".join(problems)


@pytest.mark.parametrize("path", sorted(PUBLISHED))
def test_published_functions_with_several_arguments_describe_them_all(path):
    items = with_members(load(path), re.findall(r"\w+", PUBLISHED[path]))
    problems = [f"{item.path} lacks {name} under Args" for item in items for name in undescribed_arguments_of(item)]
    assert not problems, "\n".join(problems)
