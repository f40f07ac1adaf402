"""Upstream's test driver for DRA as a DaemonSet, with the permissions and example manifests that it publishes.

It gives a container the parameters of its claim as variables, `user_a=b` in the examples, and has one CDI spec for each prepared request.
"""

import json
import re

import pytest
import yaml

from moorings_labs.image import image_archive
from moorings_labs.image.image_archive import DEMO, Image
from moorings_testing import builders

pytestmark = [pytest.mark.lab, pytest.mark.timeout(240)]
CLUSTER = "lab: {profile: fast, nodes: [{name: server, roles: [server]}, {count: 1}]}"
NODE, NAMESPACE, DRIVER, IMAGE = "node-1", "dra-kubelet-plugin-namespace", "test-driver.cdi.k8s.io", "moorings.dev/dra-test-driver:1"
HOST_PATHS = {"registry": "/var/lib/kubelet/plugins_registry", "socket": f"/var/lib/kubelet/plugins/{DRIVER}", "cdi": "/var/run/cdi"}
EXTENDED = "deviceclass.resource.kubernetes.io/example"


def daemon_set():
    container = {
        "name": "driver",
        "image": IMAGE,
        "command": ["/driver", "kubelet-plugin", f"--node-name={NODE}"],
        "volumeMounts": [{"name": name, "mountPath": path} for name, path in HOST_PATHS.items()],
    }
    volumes = [{"name": name, "hostPath": {"path": path, "type": "DirectoryOrCreate"}} for name, path in HOST_PATHS.items()]
    spec = {"serviceAccountName": "dra-kubelet-plugin-service-account", "containers": [container], "volumes": volumes}
    labels = {"app": "driver"}
    template = {"selector": {"matchLabels": labels}, "template": {"metadata": {"labels": labels}, "spec": spec}}
    return json.dumps({"apiVersion": "apps/v1", "kind": "DaemonSet", "metadata": {"name": "driver"}, "spec": template})


def pod(name, resources, **spec):
    return json.dumps(builders.pod(name, "", image=DEMO, container={"resources": resources}, **{"terminationGracePeriodSeconds": 0} | spec))


def sharing_pod(name):
    claims = [{"name": "gpu", "resourceClaimName": "external-claim"}]
    return pod(name, {"claims": [{"name": "gpu"}]}, resourceClaims=claims, terminationGracePeriodSeconds=1)


@pytest.fixture
def examples(program):
    """The published manifests by name. Their shells ignore SIGTERM, so pods get one second to end."""

    def hurried(obj):
        return obj | {"spec": obj["spec"] | {"terminationGracePeriodSeconds": 1}} if obj["kind"] == "Pod" else obj

    files = program("dra-test-driver-manifests").glob("*.yaml")
    return {file.stem: yaml.safe_dump_all(map(hurried, yaml.safe_load_all(file.read_text()))) for file in files}


@pytest.fixture
def cluster(make_lab, program, examples, tmp_path):
    """A lab with the driver; busybox stands in for the images of the examples."""
    lab, agnhost = make_lab(CLUSTER), tmp_path / "agnhost"
    agnhost.write_text("#!/bin/sh\nexec sleep 3600\n")
    names = sorted(set(re.findall(r"image: (\S+)", "".join(examples.values()))))
    image = Image((IMAGE, *names), files={"driver": program("dra-test-driver"), "agnhost": agnhost})
    image_archive.write_archive(tmp_path / "image.tar", image)
    lab.moorings("image", "load", str(tmp_path / "image.tar"))
    lab.kubectl("create", "namespace", NAMESPACE)
    lab.kubectl("label", "namespace", NAMESPACE, "pod-security.kubernetes.io/enforce=privileged")
    lab.apply(examples["plugin-permissions"] + "---\n" + examples["deviceclass"], NAMESPACE)
    lab.apply(daemon_set(), NAMESPACE)
    lab.wait_for("the driver has published its devices", lambda: lab.get("resourceslices")["items"])
    return lab


def prepared(lab):
    """Return the driver's CDI specs, and the agent's checkpoint."""
    found = lab.node(NODE, "find", "/run/cdi", "/var/lib/kubelet/dra", "-name", "*.json").split()
    return [path for path in found if "/cdi/" in path], [path for path in found if "/cdi/" not in path]


def variables(lab, name, container=""):
    return [line for line in lab.exec(name, "env", container=container).stdout.splitlines() if line.startswith(("user_", "claim_"))]


def has_event(lab, name, reason, words=""):
    events = lab.get("events", "--field-selector", f"involvedObject.name={name},reason={reason}")["items"]
    return any(words in event["message"] for event in events)


def wait_until_all_is_released(lab):
    lab.wait_for(
        "no claim is allocated", lambda: not any(c["status"] or c["metadata"].get("finalizers") for c in lab.get("resourceclaims")["items"])
    )
    assert prepared(lab) == ([], [])


def test_pods_get_share_and_release_the_devices_of_upstream_s_driver(cluster, examples):
    run_the_examples(cluster, examples)
    share_a_claim_across_restarts(cluster, examples)
    evict_by_a_rule(cluster, examples)
    assert {claim["metadata"]["name"] for claim in cluster.get("resourceclaims")["items"]} == {"shared-claim", "external-claim"}


def run_the_examples(lab, examples):
    lab.apply("---\n".join(examples[name] for name in ("pod-inline", "pod-inline-multiple", "pod-shared")))
    lab.wait_ready("test-inline-claim", "pause")
    assert "user_a=b" in variables(lab, "test-inline-claim", "with-resource")
    assert not variables(lab, "test-inline-claim", "without-resource")
    for number in (1, 2):
        (claim,) = [each for each in variables(lab, "pause", f"pause{number}") if each.startswith("claim_")]
        assert claim.startswith(f"claim_pause_resource{number}_")
    for name in ("test-shared-claim", "test-shared-claim-2"):
        lab.kubectl("wait", "--for=jsonpath={.status.phase}=Succeeded", f"pod/{name}", "--timeout=60s")
        assert "user_a='b'" in lab.kubectl("logs", name, "-c", "with-resource").stdout
    assert [len(files) for files in prepared(lab)] == [3, 3], "the shared claim is unprepared before its pods have succeeded"
    (health,) = lab.get("pod", "test-inline-claim")["status"]["containerStatuses"][0]["allocatedResourcesStatus"]
    assert health["name"] == "claim:resource" and health["resources"][0]["resourceID"].startswith(f"{DRIVER}/test=")
    lab.apply(pod("extended", {"limits": {EXTENDED: "1"}}))
    lab.wait_ready("extended")
    assert [each for each in variables(lab, "extended") if each.startswith("claim_extended_")]
    lab.kubectl("delete", "pods", "--all", "--timeout=60s")
    wait_until_all_is_released(lab)


def share_a_claim_across_restarts(lab, examples):
    lab.apply(examples["pod-external"])
    lab.wait_ready("test-external-claim")
    add_a_device_node_and_a_mount(lab)
    lab.moorings("fault", "kill", NODE, "--program", "agent")
    lab.apply(sharing_pod("second"))
    lab.wait_ready("second")
    assert variables(lab, "second") == variables(lab, "test-external-claim", "with-resource") != []
    assert lab.exec("second", "sh", "-c", "head -c 3 /dev/gpu | wc -c; cat /opt/gpu; touch /opt/gpu || echo ro").stdout.split() == [
        "3",
        "x",
        "ro",
    ]
    lab.kubectl("delete", "pod", "test-external-claim")
    assert [len(files) for files in prepared(lab)] == [1, 1]
    lab.kubectl("delete", "daemonset", "driver", "-n", NAMESPACE, "--cascade=foreground")
    lab.apply(pod("waiting", {"limits": {EXTENDED: "1"}}))
    lab.kubectl("delete", "pod", "second", "--wait=false")
    lab.wait_for("a pod waits to start", lambda: has_event(lab, "waiting", "FailedPrepareDynamicResources", "is not registered"))
    lab.wait_for("a pod waits to end", lambda: has_event(lab, "second", "FailedUnprepareDynamicResources", "is not registered"))
    lab.kubectl("wait", "--for=condition=Ready=False", "pod/second", "--timeout=30s")
    assert lab.get("resourceclaim", "external-claim")["status"]["reservedFor"][0]["name"] == "second"
    lab.node(NODE, "rm", *prepared(lab)[0])  # this driver forgets its files when it ends
    lab.apply(daemon_set(), NAMESPACE)
    lab.wait_ready("waiting")
    lab.kubectl("wait", "--for=delete", "pod/second", "--timeout=30s")
    lab.kubectl("delete", "pod", "waiting", "--force")
    lab.wait_for("the claim of a pod that was deleted by force is unprepared", lambda: prepared(lab) == ([], []))
    wait_until_all_is_released(lab)


def add_a_device_node_and_a_mount(lab):
    """The driver's own devices consist of variables only."""
    (file,), _ = prepared(lab)
    spec = json.loads(lab.node(NODE, "cat", file)) | {"cdiVersion": "0.6.0"}
    spec["devices"][0]["containerEdits"] |= {
        "deviceNodes": [{"path": "/dev/gpu", "hostPath": "/dev/zero"}],
        "mounts": [{"hostPath": "/run/cdi/library", "containerPath": "/opt/gpu", "options": ["ro", "bind"]}],
    }
    lab.node(NODE, "sh", "-c", 'echo x >/run/cdi/library && printf %s "$1" >"$2"', "-", json.dumps(spec), file)


def evict_by_a_rule(lab, examples):
    lab.apply(sharing_pod("evicted"))
    lab.wait_ready("evicted")
    lab.apply(examples["devicetaintrule"])
    lab.kubectl("wait", "--for=delete", "pod/evicted", "--timeout=30s")
    lab.wait_for("the eviction has its event", lambda: has_event(lab, "evicted", "DeviceTaintManagerEviction"))
    wait_until_all_is_released(lab)
