"""The in-process client does what the one over HTTPS does."""

import copy
import json
import re

import pytest

from moorings_core.api.context import User
from moorings_core.api.local_client import LocalClient
from moorings_core.client.resources import CONFIG_MAPS, PODS
from moorings_core.ports.client import Create, Patch
from moorings_core.ports.objects import Resource
from moorings_testing import pod

POLICIES = Resource("admissionregistration.k8s.io", "v1", "validatingadmissionpolicies", "ValidatingAdmissionPolicy", False)
BINDINGS = Resource("admissionregistration.k8s.io", "v1", "validatingadmissionpolicybindings", "ValidatingAdmissionPolicyBinding", False)
CONFIGURATION = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "c"}, "data": {"a": "1"}}


@pytest.mark.parametrize("in_batch", [False, True])
async def test_server_side_apply_goes_under_the_components_name_forced(api, in_batch):
    """As `HttpClient.patch` does; without a field manager the API refuses to apply."""

    async def apply(user, configuration):
        client = LocalClient(api.core, User(user))
        if in_batch:
            (result,) = await client.commit([Patch(CONFIG_MAPS, "default", "c", configuration, "apply")])
            return result
        return await client.patch(CONFIG_MAPS, "c", "default", configuration, type="apply")

    assert (await apply("system:one", CONFIGURATION))["data"] == {"a": "1"}
    applied = await apply("two", CONFIGURATION | {"data": {"a": "2"}})
    assert applied["data"] == {"a": "2"}
    managers = {entry["manager"]: entry["operation"] for entry in applied["metadata"]["managedFields"]}
    assert managers == {"two": "Apply"}


async def test_replicas_in_a_batch_are_what_they_would_be_one_by_one(api):
    client, template = LocalClient(api.core, User("one")), pod("", "default")
    template["metadata"] = {"generateName": "p-", "namespace": "default"}
    alone, together = await client.create(PODS, template), await client.commit([Create(PODS, template)] * 3)
    assert len({each["metadata"][field] for each in together for field in ("name", "uid")}) == 6
    assert [comparable(each) for each in together] == [comparable(alone)] * 3
    assert [await client.get(PODS, each["metadata"]["name"], "default") for each in together] == together


async def test_a_policy_decides_on_each_replica(api):
    client, template = LocalClient(api.core, User("one")), pod("", "default")
    template["metadata"] = {"generateName": "p-", "namespace": "default"}
    rules = [{"apiGroups": [""], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["pods"]}]
    policy = {"matchConstraints": {"resourceRules": rules}, "validations": [{"expression": "object.metadata.name < 'p-m'"}]}
    await api.client.create(POLICIES, {"metadata": {"name": "p"}, "spec": policy})
    await api.client.create(BINDINGS, {"metadata": {"name": "p"}, "spec": {"policyName": "p", "validationActions": ["Deny"]}})
    names = [each["metadata"]["name"] for each in await client.commit([Create(PODS, template)] * 60) if isinstance(each, dict)]
    assert names and max(names) < "p-m"


@pytest.mark.parametrize("how", ["update", "merge", "strategic"])
async def test_a_status_write_that_shares_the_spec_stores_what_one_with_a_copy_does(api, how):
    client, status = LocalClient(api.core, User("one")), {"podIP": "10.0.0.1", "conditions": [{"type": "Ready", "status": "True"}]}
    one, other = [await client.create(PODS, pod(name, "default")) for name in "ab"]
    copied = await client.update(PODS, copy.deepcopy(other) | {"status": other["status"] | status}, subresource="status")
    if how == "update":
        shared = await client.update(PODS, one | {"status": one["status"] | status}, subresource="status")
    else:
        shared = await client.patch(PODS, "a", "default", {"status": status}, type=how, subresource="status")
    assert comparable(shared) == comparable(copied)
    assert shared["spec"] is one["spec"] and shared["status"]["podIPs"] == [{"ip": "10.0.0.1"}]


def comparable(obj):
    """The JSON of a pod without what differs between any two."""
    metadata = {name: value for name, value in obj["metadata"].items() if name not in ("name", "uid", "resourceVersion")}
    return re.sub(r"kube-api-access-\w+|\d{4}-[\d-]+T[\d:]+Z", "", json.dumps({**obj, "metadata": metadata}, sort_keys=True))
