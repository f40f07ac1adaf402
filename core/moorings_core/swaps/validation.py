"""The check that all ports share: the cluster file with the target has no error that it lacks today."""

from __future__ import annotations

import json

from moorings_core.config import cidr_checks
from moorings_core.config.cluster_file import parse
from moorings_core.config.validation import added_errors
from moorings_core.config.yaml_reader import parse_document
from moorings_core.limits import MAX_SWAP_CHOICE_BYTES

from .backend_swap import SwapFailed
from .choice import SETTINGS, Choice, Section


def checked_target(section: Section, text: str, target: Choice) -> Choice:
    """Return the target as the cluster file will have it. Blocks. Raises SwapFailed, ConfigError."""
    if len(json.dumps(target.to_json())) > MAX_SWAP_CHOICE_BYTES:
        raise SwapFailed(f"parameters and settings of {section} may have at most {MAX_SWAP_CHOICE_BYTES} bytes")
    allowed = SETTINGS.get(section.port, ())
    if unknown := sorted(target.settings.keys() - set(allowed)):
        raise SwapFailed(f"a swap can't change {section}.{unknown[0]}; its settings are: {', '.join(allowed) or 'none'}")
    changed = section.write(text, target)
    if errors := {f"{error.path}: {error.expected}" for error in added_errors(text, changed)}:
        raise SwapFailed("; ".join(sorted(errors)))
    return section.read(changed)


def new_warnings(section: Section, text: str, target: Choice) -> list[str]:
    """Return the warnings about address ranges that the target adds. Blocks. Raises ConfigError."""
    return sorted(_warnings(section.write(text, target)) - _warnings(text))


def _warnings(text: str) -> set[str]:
    config = parse(parse_document(text, "cluster.yaml"))  # the source may no longer be installed
    return {f"warning: {problem.path}: {problem.text}" for problem in cidr_checks.check(config, nodes=1).warnings}
