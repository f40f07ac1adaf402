"""The feature gate GenericWorkload in the cluster file, the API and the controllers."""

from __future__ import annotations

from copy import deepcopy

import pytest

from moorings_core.base.scheme import protobuf_decoding, protobuf_encoding
from moorings_core.base.scheme.kinds import built_in
from moorings_core.base.scheme.openapi_v2 import OpenApiV2
from moorings_core.client.resources import DEPLOYMENTS, POD_GROUPS, PODS
from moorings_core.config.errors import ConfigError
from moorings_core.config.validation import validate
from moorings_core.kubernetes.api.requests.context import Context, WriteOptions
from moorings_core.kubernetes.controllers.podgroup_protection import PodGroupProtection
from moorings_core.ports.errors import NotFound
from moorings_core.ports.objects import Key
from moorings_testing import in_memory_api, until
from moorings_testing.api import ADMINISTRATOR

from .scheduler.test_gangs import GATED

SPEC = {"containers": [{"name": "c", "image": "i"}], "schedulingGroup": {"podGroupName": "g"}}
GROUP = {"metadata": {"name": "g", "namespace": "default"}, "spec": {"schedulingPolicy": {"gang": {"minCount": 2}}}}


def test_the_cluster_file_takes_this_gate_and_no_other():
    assert validate("server: {featureGates: {GenericWorkload: true}}", "f").config.server.has_gate("GenericWorkload")
    with pytest.raises(ConfigError, match=r"(?s)server\.featureGates\.CompositePodGroup.*GenericWorkload"):
        validate("server: {featureGates: {CompositePodGroup: true}}", "f")


@pytest.mark.parametrize("is_on", [False, True])
def test_the_kinds_are_published_only_with_the_gate(is_on):
    scheme = built_in({"GenericWorkload": is_on})
    assert ("v1beta1" in dict(scheme.groups)["scheduling.k8s.io"]) == is_on
    assert (b"scheduling.v1beta1.PodGroup" in OpenApiV2(scheme).document(protobuf=False).body) == is_on


@pytest.mark.parametrize("resource", [PODS, DEPLOYMENTS])
async def test_without_the_gate_the_field_is_dropped_with_a_warning(api, resource):
    labels, context = {"a": "b"}, Context(ADMINISTRATOR, WriteOptions())
    template = {"selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": deepcopy(SPEC)}}
    body = {"metadata": {"name": "p"}, "spec": deepcopy(SPEC) if resource == PODS else template}
    made = await api.core.writer.create(api.core.kind(resource), "default", body, context)
    assert "podGroupName" not in str(made["spec"])
    assert any("server.featureGates: {GenericWorkload: true}" in warning for warning in context.warnings)
    with pytest.raises(NotFound):
        await api.client.create(POD_GROUPS, GROUP)


def test_a_group_is_the_same_after_protobuf():
    group = {"apiVersion": POD_GROUPS.api_version, "kind": "PodGroup", **GROUP}
    group["spec"] = {**GROUP["spec"], "disruptionMode": {"all": {}}, "priority": 0}
    assert protobuf_decoding.decode(protobuf_encoding.encode(group))["spec"] == group["spec"]


async def test_a_deleted_group_stays_until_its_pods_have_finished():
    async with in_memory_api(GATED) as api, api.running(PodGroupProtection()):
        groups = api.core.cache.collection("scheduling.k8s.io", "podgroups")
        await api.client.create(PODS, {"metadata": {"name": "p", "namespace": "default"}, "spec": SPEC})
        for name in ("g", "unused"):
            await api.client.create(POD_GROUPS, {**GROUP, "metadata": {"name": name, "namespace": "default"}})
            await api.client.delete(POD_GROUPS, name, "default")
        await until(lambda: groups.get(Key("default", "unused")) is None)
        assert groups.get(Key("default", "g")) is not None
        await api.client.patch(PODS, "p", "default", {"status": {"phase": "Succeeded"}}, subresource="status")
        await until(lambda: groups.get(Key("default", "g")) is None)
