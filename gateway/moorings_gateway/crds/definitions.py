"""The Gateway API's CustomResourceDefinitions of both channels, without descriptions, from facts.json (by `make facts`).

The experimental channel has only the kinds of the standard one. In the file a schema that occurs more than once is an entry of the list
`shared`, and `{"$ref": INDEX}` stands in its places. A CRD can't have `$ref` itself (k8s.io/apiextensions-apiserver,
pkg/apis/apiextensions/validation).
"""

from __future__ import annotations

from pathlib import Path
from typing import Any

import orjson

from moorings_core.ports.objects import Object, annotation_of
from moorings_gateway.resources import GROUP

FACTS = Path(__file__).with_name("facts.json")
REFERENCE = "$ref"


def definitions(channel: str = "standard") -> list[Object]:
    """Return the whole CRDs of a channel, by name. They share nothing, so the caller may change them."""
    facts = orjson.loads(FACTS.read_bytes())
    return [_expanded(definition, facts["shared"]) for definition in facts["definitions"] if channel_of(definition) == channel]


def channel_of(definition: Object) -> str:
    """Return the channel of a CRD, "" where it names none."""
    return annotation_of(definition, f"{GROUP}/channel")


def _expanded(value: Any, shared: list[Object]) -> Any:
    if isinstance(value, list):
        return [_expanded(item, shared) for item in value]
    if not isinstance(value, dict):
        return value
    if REFERENCE in value:
        return _expanded(shared[value[REFERENCE]], shared)
    return {key: _expanded(item, shared) for key, item in value.items()}
