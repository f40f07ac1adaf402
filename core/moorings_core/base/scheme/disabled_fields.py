"""Fields of disabled feature gates: a write drops them, unless the stored object has them already.

Source: the dropDisabledFields of upstream's registry strategies, and pkg/features of 1.37.
"""

from collections.abc import Iterator, Sequence
from typing import Any

from moorings_core.ports.objects import Object


def drop_disabled_fields(gates: Sequence[Sequence[str]], new: Object, old: Object | None = None) -> None:
    """Drop the fields of disabled features from an object, in place; features that the old object uses stay.

    gates: the paths of each feature's fields; * stands for every item of a list, or value of a map.
    """
    for paths in gates:
        if old is None or not any(True for path in paths for _ in parents_of(old, path)):
            for path in paths:
                remove_path(new, path)


def remove_path(value: Any, path: str) -> None:
    """Remove the field at a path, in place."""
    for holder, field in list(parents_of(value, path)):
        del holder[field]


def parents_of(obj: Any, path: str) -> Iterator[tuple[Object, str]]:
    """Yield the parents of the field at a path, with that field's name."""
    step, dot, rest = path.partition(".")
    if step == "*":
        for item in obj.values() if isinstance(obj, dict) else obj or ():
            yield from parents_of(item, rest)
    elif isinstance(obj, dict) and obj.get(step) is not None:
        if dot:
            yield from parents_of(obj[step], rest)
        else:
            yield obj, step
