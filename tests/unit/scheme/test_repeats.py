"""Repeated values in lists are found in one pass, however long the list is."""

from __future__ import annotations

from moorings_core.base.scheme.field_errors import repeats
from moorings_core.base.scheme.kinds import built_in
from moorings_core.kubernetes.apis.validation import validate_create


class Name(str):
    """A text that counts how often it is compared."""

    compared = 0
    __hash__ = str.__hash__

    def __eq__(self, other):
        Name.compared += 1
        return str.__eq__(self, other)


def test_each_value_that_is_there_before_is_a_repeat():
    assert repeats(["a", "b", "a", "a", "c", "b"]) == {2, 3, 5}
    assert repeats([]) == set()


def test_resource_names_of_a_policy_are_not_all_compared_with_each_other():
    names = [Name(f"n{i}") for i in range(1000)]
    rule = {"apiGroups": ["x"], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["y"], "resourceNames": [*names, "n7"]}
    policy = {"metadata": {"name": "p"}, "spec": {"matchConstraints": {"resourceRules": [rule]}, "validations": [{"expression": "true"}]}}
    kind = built_in().lookup("admissionregistration.k8s.io", "v1", "validatingadmissionpolicies")
    said = [str(error) for error in validate_create(kind.resource, policy)]
    assert 'spec.matchConstraints.resourceRules[0].resourceNames[1000]: Duplicate value: "n7"' in said
    assert Name.compared < 10_000
