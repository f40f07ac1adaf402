"""ComponentStatus (v1): how it is defaulted, validated and shown."""

from __future__ import annotations

import datetime
from collections.abc import Callable
from typing import Any

from moorings_core.base.scheme.printer_column import NAME, Column
from moorings_core.kubernetes.apis.strategy import Strategy
from moorings_core.ports.objects import Object


def _health(name: str, show: Callable[[Object], Any], missing: str) -> Column:
    """Return a column of component statuses, which shows something of the condition Healthy."""

    def cell(obj: Object, _: datetime.datetime) -> Any:
        found = next((c for c in obj.get("conditions") or () if c["type"] == "Healthy"), None)
        return missing if found is None else show(found)

    return Column(name, cell)


STRATEGY = Strategy(
    columns=(
        NAME,
        _health("Status", lambda condition: "Healthy" if condition["status"] == "True" else "Unhealthy", "Unknown"),
        _health("Message", lambda condition: condition.get("message", ""), ""),
        _health("Error", lambda condition: condition.get("error", ""), ""),
    ),
)
