"""What the builders return is accepted by the API, with every field that was asked for."""

import pytest

from moorings_testing import claim, config_map, deployment, endpoint_slice, node, owner_reference, pod, service, volume


@pytest.mark.parametrize(
    "built",
    [
        pod(),
        pod("p", labels={"app": "web"}, node="n", requests={"cpu": "1"}, phase="Succeeded", ready=False, ip="2001:db8::1", hostname="h"),
        node(),
        node("n", labels={"zone": "a"}, cpu="2", ready=False, ip="2001:db8::1", unschedulable=True),
        service(),
        service("s", selector={}, ports=[80, 443, {"name": "dns", "port": 53, "protocol": "UDP"}], type="NodePort"),
        endpoint_slice(),
        endpoint_slice("s", ["2001:db8::1", "2001:db8::2"], ports=[80, 443], ready=False, node="n"),
        claim(),
        claim("c", size="2Gi", storage_class="", volume="v", volumeMode="Block"),
        volume(),
        volume("v", claim=claim(), storage_class="fast", persistentVolumeReclaimPolicy="Delete"),
        deployment(),
        deployment("d", replicas=3, labels={"tier": "front"}, paused=True),
        config_map(data={"a": "b"}, metadata={"annotations": {"c": "d"}}),
    ],
    ids=lambda built: f"{built['kind']} {built['metadata']['name']}",
)
async def test_the_api_accepts_what_is_built(api, built):
    stored = await api.create(built)
    assert missing(built, stored) == []


def missing(given, stored, path=""):
    """Return the fields of an object that another one lacks or has otherwise."""
    if isinstance(given, dict) and isinstance(stored, dict):
        return [found for name, value in given.items() for found in missing(value, stored.get(name), f"{path}.{name}")]
    if isinstance(given, list) and isinstance(stored, list) and len(given) == len(stored):
        return [found for one, other in zip(given, stored, strict=True) for found in missing(one, other, path)]
    return [] if given == stored or given in ({}, [], None) else [f"{path}: {given!r} != {stored!r}"]


async def test_an_owner_is_referred_to_by_its_uid(api):
    owner = await api.create(deployment())
    made = await api.create(pod(owner=owner))
    assert made["metadata"]["ownerReferences"] == [owner_reference(owner)]
    assert owner_reference(owner)["uid"] == owner["metadata"]["uid"]


def test_a_pods_container_takes_further_fields():
    (container,) = pod(image="a", requests={"cpu": "1"}, container={"command": ["true"]})["spec"]["containers"]
    assert container == {"name": "main", "image": "a", "resources": {"requests": {"cpu": "1"}}, "command": ["true"]}
