"""Warnings about custom resources. Source: apiextensions registry/customresource/validator.go."""

from collections.abc import Iterator

from moorings_core.base.values.names import label_key_complaints
from moorings_core.ports.objects import Object, finalizers_of

STANDARD = ("orphan", "foregroundDeletion", "kubernetes")
AVOIDED = "to avoid accidental conflicts with other finalizer writers"


def custom(new: Object, old: Object | None) -> list[str]:
    """Warn about new finalizers whose names may conflict with others."""
    before = finalizers_of(old or {"metadata": {}})
    return [text for name in sorted({*finalizers_of(new)} - {*before}) for text in _finalizer(name)]


def _finalizer(name: str) -> Iterator[str]:
    for text in label_key_complaints(name):
        yield f'metadata.finalizers: "{name}": {text}'
    if "/" not in name and name not in STANDARD:
        path = " including a path (/)" if "." in name else ""
        yield f'metadata.finalizers: "{name}": prefer a domain-qualified finalizer name{path} {AVOIDED}'
