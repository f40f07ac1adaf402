"""Finds values that can be read, but do not mean what they say: octal numbers, millibytes, a misspelt resource to encrypt.

New input is refused for them. A cluster that has one stored runs on with it and reports it, so the parsers must not make these checks.
"""

import functools
import math
import re
from collections.abc import Iterator

from moorings_core.base.suggestions import nearest
from moorings_core.ports.cluster import ClusterConfig, EncryptionConfig

from . import parameters, shape_checks
from .cluster_file import parse
from .errors import ConfigError, combine_errors
from .parameters import Problem
from .yaml_nodes import TAG
from .yaml_reader import LABEL, Cursor, parse_document

FILE_MODE = re.compile(r"((^|[._-])(mode|permissions|perms?|umask)|Mode|Permissions)$")
"""The names of fields in which a leading zero means octal"""
PUBLISHED_PORT = re.compile(r"lab\.nodes\[\d+\]\.ports\[\d+\]")
"""Read from the file's own text, so 2222:22 is no number"""


def stored_errors(document: str, source: str) -> list[ConfigError]:
    """Return the errors in the file of a running cluster."""
    try:
        root = parse_document(document, source)
        return errors(parse(root), root)
    except ConfigError as error:
        return list(error.all)


def errors(config: ClusterConfig, root: Cursor | None) -> list[ConfigError]:
    """Return the errors of a file and the configuration that was read from it, one for each value. Raises ConfigError."""
    if root is None:
        return []
    found = [error for parameter, shape in shape_checks.declared_parameters(root) for error in shape_checks.errors(parameter, shape)]
    found += [size.fail(wrong) for size in _sizes(root) if (wrong := shape_checks.size_problem(size))]
    found += _encryption(config, root)
    found += [root.at(problem.path).fail(problem.text) for problem in _contradictions(config)]
    reported = {error.path for error in found}
    return found + [error for error in _number_errors(root) if error.path not in reported]


def require_plain_numbers(root: Cursor | None) -> None:
    """Raise ConfigError for numbers that are octal, in base 60 or not finite."""
    if root is not None and (found := list(_number_errors(root))):
        raise combine_errors(found)


def _number_errors(root: Cursor) -> Iterator[ConfigError]:
    """Yield the numbers that YAML 1.1 reads otherwise than people do. Any of them may be a password, so none is printed."""
    for leaf in root.leaves():
        if leaf.node.tag not in (f"{TAG}int", f"{TAG}float") or PUBLISHED_PORT.fullmatch(leaf.path):
            continue
        if re.fullmatch(r"[-+]?0[0-9_]+", leaf.node.value) and not FILE_MODE.search(leaf.path):
            yield leaf.fail("a leading zero makes this number octal: leave the zero out, or write text in quotes")
        elif ":" in leaf.node.value:
            yield leaf.fail("a colon makes this a number in base 60: write a decimal number, or text in quotes")
        elif not math.isfinite(leaf.value()):
            yield leaf.fail("expected a finite number")


def _sizes(root: Cursor) -> Iterator[Cursor]:
    """Yield the sizes outside of backends' parameters whose parsers have no lower limit."""
    yield from _present(root, "server.audit.maxSize", "kubelet.containerLogMaxSize")
    for thresholds in _present(root, "kubelet.evictionHard", "kubelet.evictionSoft", "kubelet.evictionMinimumReclaim"):
        yield from (value for value in thresholds.fields().values() if not str(value.value()).endswith("%"))
    for nodes in _present(root, "lab.nodes"):
        for node in nodes.items():
            yield from _present(node, "memory", "ephemeralStorage")


def _present(parent: Cursor, *paths: str) -> Iterator[Cursor]:
    return (field for path in paths if (field := parent.at(path)).path.endswith(path))


def _contradictions(config: ClusterConfig) -> Iterator[Problem]:
    for use in parameters.uses(config):
        yield from parameters.hidden(use)
    defaults = [index for index, entry in enumerate(config.storage) if entry.default]
    if len(defaults) > 1:
        yield Problem(f"storage[{defaults[-1]}].default", "only one class can be the default")
    backups = config.server.backups
    if 0 < backups.max_age < backups.every:
        yield Problem("server.backups.maxAge", "is shorter than `every`; m means minutes, so write six months as 180d")


def _encryption(config: ClusterConfig, root: Cursor) -> Iterator[ConfigError]:
    if config.server.encryption == EncryptionConfig():
        return
    for item in root.at("server.encryption.resources").items():
        if wrong := _resource_problem(item.value()):
            yield item.fail(wrong)


def _resource_problem(name: str) -> str:
    """A custom resource may be defined later, so only its spelling can be checked. Its group has a dot."""
    built_in = _built_in_resources()
    plural, _, group = name.partition(".")
    groups = {resource.partition(".")[2] for resource in built_in}
    is_custom = group not in groups and re.fullmatch(rf"{LABEL}(\.{LABEL}){{2,}}", name)
    if name.removesuffix(".core") in built_in or is_custom:
        return ""
    near = next((resource for resource in built_in if resource.partition(".")[0] == plural.lower()), "") or nearest(name.lower(), built_in)
    advice = f"did you mean {near!r}?" if near else "expected a plural in lower case, such as secrets or tokens.example.org"
    return f"there is no resource {name!r}, so it is not encrypted; {advice}"


@functools.cache
def _built_in_resources() -> list[str]:
    from moorings_core.base.scheme.facts import facts  # here: few files name resources

    resources = [*facts()["resources"], *(resource for gate in facts()["gates"].values() for resource in gate.get("resources", ()))]
    return [f"{resource['plural']}.{resource['group']}".rstrip(".") for resource in resources]
