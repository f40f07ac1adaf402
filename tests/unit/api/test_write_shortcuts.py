"""Shortcuts of the write path store what the general path would."""

import copy
import json
import re

import pytest

from moorings_core.client.resources import LEASES, PODS
from moorings_core.kubernetes.api.local_client import LocalClient
from moorings_core.kubernetes.api.requests.context import User
from moorings_core.kubernetes.api.writing.lease_renewal import renewed
from moorings_core.ports.client import Create, Update
from moorings_core.ports.errors import ApiError
from moorings_core.ports.objects import Resource
from moorings_testing import pod

POLICIES = Resource("admissionregistration.k8s.io", "v1", "validatingadmissionpolicies", "ValidatingAdmissionPolicy", False)
BINDINGS = Resource("admissionregistration.k8s.io", "v1", "validatingadmissionpolicybindings", "ValidatingAdmissionPolicyBinding", False)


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


def started(obj, number, **changes):
    addresses = {"podIP": f"10.0.{number}.2", "podIPs": [{"ip": f"10.0.{number}.2"}]}
    addresses |= {"hostIP": f"10.0.{number}.1", "hostIPs": [{"ip": f"10.0.{number}.1"}]}
    status = obj["status"] | addresses | {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}
    return Update(PODS, obj | {"status": status | changes}, "status")


@pytest.mark.parametrize(
    ("changes", "copied"),
    [
        ({}, True),
        ({"podIP": "10.0.1.1", "podIPs": [{"ip": "10.0.1.1"}]}, True),
        ({"phase": "Failed"}, False),
        ({"podIP": "10.0.0.02", "podIPs": [{"ip": "10.0.0.02"}]}, False),
        ({"podIPs": [{"ip": "10.0.1.2"}, {"ip": "fd00::2"}]}, False),
        ({"hostIP": "10.9.9.9"}, False),
    ],
)
async def test_a_status_like_the_one_before_it_in_a_batch_is_stored_as_it_would_be_alone(api, changes, copied):
    client, template = LocalClient(api.core, User("one")), pod("", "default", node="n")
    template["metadata"] = {"generateName": "p-", "namespace": "default"}
    one, two, three = await client.commit([Create(PODS, template)] * 3)
    first, second = await client.commit([started(one, 0), started(two, 1, **changes)])
    (alone,) = await client.commit([started(three, 1, **changes)])
    if isinstance(alone, ApiError):
        assert (second.code, second.details["causes"]) == (alone.code, alone.details["causes"])
    else:
        assert comparable(second) == comparable(alone)
        assert (second["status"]["conditions"] is first["status"]["conditions"]) == copied


@pytest.mark.parametrize(
    ("user", "spec", "renewal"),
    [
        ("one", {}, True),
        ("two", {}, False),
        ("one", {"holderIdentity": "other"}, False),
        ("one", {"leaseDurationSeconds": True}, False),
        ("one", {"renewTime": "2030-01-01T00:00:09Z"}, False),
        ("one", {"renewTime": "2030-01-01T00:00:00.000000Z"}, False),
        ("one", {"renewTime": None}, False),
    ],
)
async def test_a_renewal_of_a_lease_is_stored_as_any_update_would_be(api, monkeypatch, user, spec, renewal):
    before = {"holderIdentity": "n", "leaseDurationSeconds": 1, "renewTime": "2030-01-01T00:00:00.000000Z"}

    async def update(name):
        old = await LocalClient(api.core, User("one")).create(LEASES, {"metadata": {"name": name, "namespace": "default"}, "spec": before})
        given = old | {"spec": before | {"renewTime": "2030-01-01T00:00:09.000000Z"} | spec}
        assert (renewed(given, old, user) is not None) == renewal
        (new,) = await LocalClient(api.core, User(user)).commit([Update(LEASES, given)])
        return str(new) if isinstance(new, ApiError) else comparable(new)

    quick = await update("a")
    monkeypatch.setattr("moorings_core.kubernetes.api.writing.write_planner.renewed", lambda *_: None)
    assert quick == await update("b")


def comparable(obj):
    """The JSON of a pod without what differs between any two."""
    metadata = {name: value for name, value in obj["metadata"].items() if name not in ("name", "uid", "resourceVersion")}
    return re.sub(r"kube-api-access-\w+|\d{4}-[\d-]+T[\d:]+Z", "", json.dumps({**obj, "metadata": metadata}, sort_keys=True))
