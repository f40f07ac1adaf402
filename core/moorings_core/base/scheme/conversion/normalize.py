"""Normalization after a conversion: empty fields are written as the served API writes them."""

from moorings_core.base.scheme.facts import definition_of
from moorings_core.base.scheme.omitempty import fill_empty_fields
from moorings_core.base.scheme.schema import named, prune
from moorings_core.ports.objects import Object, Resource


def normalized(obj: Object, resource: Resource) -> Object:
    """Return an object of a resource without what the API leaves out, and with what it writes of fields that hold nothing."""
    schema = named(definition_of(resource.group, resource.version, resource.kind))
    made: Object = prune(obj, schema)
    fill_empty_fields(made, schema)
    return made
