"""Fields of features that are off by default are taken away."""

import pytest

from moorings_core.kubernetes.apis import rest
from moorings_core.ports.objects import Resource

PODS = Resource("", "v1", "pods", "Pod", True)


@pytest.mark.parametrize(
    ("given", "kept"),
    [
        pytest.param({"lifecycle": {"stopSignal": "SIGUSR1"}}, {}, id="nothing is left of the hooks"),
        pytest.param(
            {"lifecycle": {"stopSignal": "SIGUSR1", "preStop": {"exec": {"command": ["x"]}}}},
            {"lifecycle": {"preStop": {"exec": {"command": ["x"]}}}},
            id="a hook stays",
        ),
        pytest.param(
            {"volumeMounts": [{"name": "a", "mountPath": "/a", "bindMountOptions": {}}]},
            {"volumeMounts": [{"name": "a", "mountPath": "/a"}]},
            id="in a list",
        ),
    ],
)
def test_disabled_fields_of_a_container_are_dropped(given, kept):
    pod = {"metadata": {}, "spec": {"containers": [{"name": "c", "image": "i:1", **given}]}}
    rest.set_defaults(PODS, pod)
    container = pod["spec"]["containers"][0]
    assert {name: container[name] for name in ("lifecycle", "volumeMounts") if name in container} == kept


def test_only_the_disabled_fields_of_a_probe_are_dropped():
    probe = {"httpGet": {"port": 80, "protocol": "H2C"}}
    pod = {"metadata": {}, "spec": {"containers": [{"name": "c", "image": "i:1", "livenessProbe": probe}]}}
    rest.set_defaults(PODS, pod)
    assert pod["spec"]["containers"][0]["livenessProbe"]["httpGet"] == {"port": 80, "path": "/", "scheme": "HTTP"}


def test_file_owners_are_dropped_from_every_volume_source():
    source = {"secret": {"name": "s", "items": [{"key": "k", "path": "p", "user": 5}]}}
    spec = {"containers": [], "volumes": [{"name": "v", "projected": {"sources": [source], "defaultUser": 5}}]}
    pod = {"metadata": {}, "spec": spec, "status": {"volumeHealth": [{"name": "v"}]}}
    rest.set_defaults(PODS, pod)
    projected = pod["spec"]["volumes"][0]["projected"]
    assert projected["sources"] == [{"secret": {"name": "s", "items": [{"key": "k", "path": "p"}]}}]
    assert "defaultUser" not in projected and pod["status"] == {}
