"""Checks stored objects of moorings' own kinds against today's definitions."""

from copy import deepcopy

from moorings_core.base.scheme.custom_resources.pruning import prune
from moorings_core.base.scheme.custom_resources.value_validation import validate


def assert_fits(obj, crd_module):
    """Check that the API still serves an object's version, would drop none of its fields, and finds it valid."""
    definitions = (each for _, each in crd_module.objects() if each["kind"] == "CustomResourceDefinition")
    [spec] = (each["spec"] for each in definitions if each["spec"]["names"]["kind"] == obj["kind"])
    [version] = (each for each in spec["versions"] if f"{spec['group']}/{each['name']}" == obj["apiVersion"])
    schema = version["schema"]["openAPIV3Schema"]
    assert prune(deepcopy(obj), schema, resource=True) == []
    assert validate(obj, schema) == []
