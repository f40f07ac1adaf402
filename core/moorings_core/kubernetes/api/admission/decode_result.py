"""Decoding of mutated objects: the result of a webhook or policy is type-checked, pruned and defaulted, as a request's body is.

Source: upstream decodes the result into its structures, or by the schema of a custom resource.
"""

from moorings_core.base.scheme.kinds import Scheme
from moorings_core.base.scheme.schema import check_types, is_clean, prune
from moorings_core.kubernetes.apis import rest
from moorings_core.ports.objects import Object

from .attributes import Attributes


class TypeMismatch(ValueError):
    """The result has fields of other types than its kind's."""


def decode_result(scheme: Scheme, a: Attributes, new: Object) -> Object:
    """Return the decoded result of a mutation; new becomes part of it. Raises TypeMismatch."""
    group, version, name = a.group_version_kind
    kind = scheme.by_kind(group, version, name)
    if kind is None:
        return new
    if kind.custom is not None:
        wrong, _ = kind.custom.decode(new)
        if wrong:
            raise TypeMismatch(wrong[0])
        return new
    if kind.schema is not None and not is_clean(new, kind.schema):
        if wrong_types := check_types(new, kind.schema):
            raise TypeMismatch(wrong_types[0][1])
        new = prune(new, kind.schema)
    if not a.subresource:
        rest.set_defaults(a.resource, new)
    return new
