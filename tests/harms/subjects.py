"""What can be changed, according to the cluster file's schema and the backends' declarations."""

from __future__ import annotations

import pkgutil
import tomllib
from collections import defaultdict
from collections.abc import Iterator, Mapping

from moorings_core.config.cluster_file import FIELDS
from moorings_core.config.json_schema import SECTIONS
from moorings_core.config.shape_descriptions import with_nested
from moorings_core.config.yaml_reader import Schema, schema_of
from moorings_core.ports.parameters import Declaration
from tests.gates.suite import ROOT

Declarations = Mapping[str, Mapping[str, Declaration]]
"""By section of the cluster file, and then by backend"""


def declarations() -> Declarations:
    """Return this repository's backends. Of two names for one backend, such as `external` and `none`, the first stands for both."""
    groups = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["entry-points"]
    found = {}
    for section, port in SECTIONS.items():
        names: dict[str, str] = {}
        for name, target in groups["moorings.backends"].items():
            if name.startswith(f"{port}."):
                names.setdefault(target, name.partition(".")[2])
        found[section] = {name: pkgutil.resolve_name(target) for target, name in names.items()}
    return found


def fields() -> list[str]:
    """Return the path of each field, such as "server.oidc[].issuer", except for those that declarations describe."""
    described = {f"{section}.{name}" for section in SECTIONS for name in ("backend", "parameters") if section != "addons"}
    return [path for path in _leaves("", schema_of(FIELDS)) if path.replace("[]", "") not in described]


def parameters(declared: Declarations) -> list[list[str]]:
    """Return each parameter as its keys, SECTION/BACKEND/NAME. It has several if several backends declare it alike."""
    keys = defaultdict(list)
    for section, backends in declared.items():
        for backend, declaration in backends.items():
            for parameter in with_nested(declaration):
                keys[section, parameter.name, parameter.type, parameter.meaning].append(f"{section}/{backend}/{parameter.name}")
    return list(keys.values())


def _leaves(path: str, schema: Schema) -> Iterator[str]:
    prefix = f"{path}[]" if "items" in schema else path
    children = schema.get("items", schema).get("properties", {})
    if not children:
        yield path
    for name, child in children.items():
        yield from _leaves(f"{prefix}.{name}".lstrip("."), child)
