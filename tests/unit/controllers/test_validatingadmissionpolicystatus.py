"""Type checking of ValidatingAdmissionPolicies: warnings in their status."""

from __future__ import annotations

import asyncio

from moorings_core.base.scheme.kinds import built_in
from moorings_core.client.resources import CUSTOM_RESOURCE_DEFINITIONS, VALIDATING_ADMISSION_POLICIES
from moorings_core.kubernetes.controllers.validatingadmissionpolicystatus import PolicyStatus, check
from moorings_core.ports.objects import Key
from moorings_testing import until

RULE = {"operations": ["CREATE"], "apiGroups": ["apps"], "apiVersions": ["v1"], "resources": ["deployments"]}


def policy(*expressions, rule=RULE, variables=()):
    validations = [{"expression": e} for e in expressions]
    spec = {"matchConstraints": {"resourceRules": [rule]}, "validations": validations, "variables": list(variables)}
    return {"metadata": {"name": "p"}, "spec": spec}


def test_type_errors_are_reported_with_their_kind():
    warnings = check(policy("object.spec.replicas > 1", "object.spec.replicas > '1'", "object.spec.nothing == 1"), built_in())
    assert [w["fieldRef"] for w in warnings] == ["spec.validations[1].expression", "spec.validations[2].expression"]
    assert warnings[0]["warning"].startswith("apps/v1, Kind=Deployment: ")
    assert "found no matching overload for '_>_' applied to '(int, string)'" in warnings[0]["warning"]
    assert "undefined field 'nothing'" in warnings[1]["warning"]


def test_variables_have_types_and_wildcards_are_not_checked():
    count = {"name": "count", "expression": "object.spec.replicas"}
    assert len(check(policy("variables.count == 'x'", variables=[count]), built_in())) == 1
    assert check(policy("object.spec.nothing == 1", rule={**RULE, "resources": ["*"]}), built_in()) == []


async def test_the_status_follows_the_policy(api):
    working = asyncio.create_task(PolicyStatus(api.client, built_in()).run())
    await api.client.create(VALIDATING_ADMISSION_POLICIES, policy("object.spec.replicas == 'x'"))

    def status():
        stored = api.core.cache.collection("admissionregistration.k8s.io", "validatingadmissionpolicies").get(Key("", "p"))
        return stored.object.get("status") or {}

    await until(lambda: status().get("observedGeneration") == 1)
    assert len(status()["typeChecking"]["expressionWarnings"]) == 1
    await api.client.patch(VALIDATING_ADMISSION_POLICIES, "p", "", {"spec": {"validations": [{"expression": "object.spec.replicas == 1"}]}})
    await until(lambda: status().get("observedGeneration") == 2)
    assert status()["typeChecking"] == {}
    working.cancel()
    await asyncio.gather(working, return_exceptions=True)


def crontabs(replicas):
    spec = {"type": "object", "properties": {"replicas": {"type": replicas}}}
    schema = {"openAPIV3Schema": {"type": "object", "properties": {"spec": spec}}}
    names = {"plural": "crontabs", "singular": "crontab", "kind": "CronTab", "listKind": "CronTabList"}
    versions = [{"name": "v1", "served": True, "storage": True, "schema": schema}]
    return {"metadata": {"name": "crontabs.x.dev"}, "spec": {"group": "x.dev", "scope": "Namespaced", "names": names, "versions": versions}}


async def test_expressions_for_custom_resources_are_checked_once_served(api):
    working = asyncio.create_task(PolicyStatus(api.client, built_in()).run())
    rule = {**RULE, "apiGroups": ["x.dev"], "resources": ["crontabs"]}
    await api.client.create(VALIDATING_ADMISSION_POLICIES, policy("object.spec.replicas > '1'", rule=rule))

    def warnings():
        stored = api.core.cache.collection("admissionregistration.k8s.io", "validatingadmissionpolicies").get(Key("", "p"))
        checked = (stored.object.get("status") or {}).get("typeChecking")
        return None if checked is None else [w["fieldRef"] for w in checked.get("expressionWarnings") or ()]

    await until(lambda: warnings() == [])
    await api.client.create(CUSTOM_RESOURCE_DEFINITIONS, crontabs("integer"))
    await until(lambda: warnings() == ["spec.validations[0].expression"])
    await api.client.patch(CUSTOM_RESOURCE_DEFINITIONS, "crontabs.x.dev", "", {"spec": crontabs("string")["spec"]})
    await until(lambda: warnings() == [])
    working.cancel()
    await asyncio.gather(working, return_exceptions=True)
