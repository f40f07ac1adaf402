"""Taints as `kubectl taint` and the kubelet's --register-with-taints spell them. Source: upstream's pkg/util/taints, parseTaint."""

import re

from . import names

TAINT = re.compile(r"([^=:]+)(?:=([^:]*))?:(NoSchedule|PreferNoSchedule|NoExecute)")


def parse_taint(text: str) -> dict[str, str]:
    """Return the taint KEY[=VALUE]:EFFECT as a Node has it. Raises ValueError."""
    if (match := TAINT.fullmatch(text)) is None:
        raise ValueError("expected KEY=VALUE:EFFECT, such as gpu=true:NoSchedule")
    key, value, effect = match.groups("")
    if problem := names.label_key(key) or names.label_value(value):
        raise ValueError(problem)
    return {"key": key, "value": value, "effect": effect}
