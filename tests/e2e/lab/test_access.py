"""A node's agent has the rights of its own node and no more: its credentials, tried by the unmodified kubectl."""

from __future__ import annotations

import json

import pytest
import yaml

from moorings_labs import layout
from tests.support.json_lines import written_records
from tests.support.pods import claim_volumes, lab_pod

pytestmark = pytest.mark.lab
IMAGE = "moorings.dev/busybox:1"
HERE, THERE = "node-1", "node-2"


def pod(name, node):
    """Return a pod that is on a node and refers to the secret, map and account of its own name."""
    volumes = [{"name": "s", "secret": {"secretName": name}}, {"name": "c", "configMap": {"name": name}}]
    return lab_pod(name, node=node, serviceAccountName=name, volumes=volumes)


def objects(name, node):
    metadata = {"name": name}
    yield {"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "stringData": {"word": name}}
    yield {"apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": {"word": name}}
    yield {"apiVersion": "v1", "kind": "ServiceAccount", "metadata": metadata}
    yield pod(name, node)


@pytest.fixture
def agent(lab, namespace):
    """Return kubectl with the credentials of the agent on node-1, while a pod runs there and another one on node-2."""
    manifests = [obj for name, node in (("here", HERE), ("there", THERE)) for obj in objects(name, node)]
    lab.apply(yaml.safe_dump_all(manifests), namespace)
    lab.wait_ready("here", "there", namespace=namespace)
    credentials = layout.find(lab.name).pki / HERE / "kubeconfig"

    def kubectl(*words, stdin=""):
        done = lab.kubectl("--kubeconfig", str(credentials), "-n", namespace, *words, stdin=stdin, check=False)
        return done.stdout if done.returncode == 0 else done.stderr

    return kubectl


@pytest.mark.security(4)
def test_an_agent_reads_only_objects_that_pods_on_its_node_refer_to(agent):
    for kind in ("secret", "configmap", "serviceaccount"):
        assert agent("get", kind, "here", "-o", "name").strip() == f"{kind}/here"
        refused = agent("get", kind, "there")
        assert f'User "system:node:{HERE}" cannot get resource "{kind}s"' in refused
        assert f"no relationship found between node '{HERE}' and this object" in refused
    assert "Forbidden" in agent("get", "secrets")
    assert "Forbidden" in agent("get", "secrets", "-A")
    assert "Forbidden" in agent("get", "pod", "there")
    assert "pod/there" in agent("get", "pods", "-o", "name").split()  # network policies select pods of all nodes


@pytest.mark.security(4)
def test_an_agent_writes_only_objects_of_its_node(agent, lab, namespace):
    assert "can only delete pods with spec.nodeName set to itself" in agent("delete", "pod", "there", "--grace-period=0")

    def write_status(name):
        found = lab.get("pod", name, "-n", namespace)
        found["status"]["message"] = "mine"
        return agent("replace", "--raw", f"/api/v1/namespaces/{namespace}/pods/{name}/status", "-f", "-", stdin=json.dumps(found))

    assert "can only update pod status for pods with spec.nodeName set to itself" in write_status("there")
    assert json.loads(write_status("here"))["status"]["message"] == "mine"
    assert "cannot patch resource" in agent("patch", "pod", "here", "-p", json.dumps({"metadata": {"labels": {"a": "b"}}}))
    assert f'is not allowed to modify node "{THERE}"' in agent("label", "node", THERE, "example.org/a=b")
    assert "is not allowed to modify labels" in agent("label", "node", HERE, "node-restriction.kubernetes.io/a=b")
    assert "not allowed to modify taints" in agent("taint", "node", HERE, "a=b:NoExecute")
    more = pod("here", HERE) | {"metadata": {"name": "more"}}
    assert "can only create mirror pods" in agent("create", "-f", "-", stdin=yaml.safe_dump(more))
    assert "cannot create resource" in agent("create", "deployment", "x", f"--image={IMAGE}")
    assert "cannot create resource" in agent("create", "rolebinding", "x", "--clusterrole=cluster-admin", f"--user=system:node:{HERE}")


@pytest.mark.security(4)
def test_an_agent_gets_tokens_for_pods_on_its_node_alone(agent, lab, namespace):
    def token(account, name):
        uid = lab.get("pod", name, "-n", namespace)["metadata"]["uid"]
        return agent("create", "token", account, "--bound-object-kind=Pod", f"--bound-object-name={name}", f"--bound-object-uid={uid}")

    assert token("here", "here").count(".") == 2
    assert "no relationship found between node" in token("there", "there")
    assert "node requested token not bound to a pod" in agent("create", "token", "here")


def test_a_pod_has_the_rights_of_its_account(agent, lab, namespace):
    review = ["auth", "can-i", "list", "pods", "-n", namespace, f"--as=system:serviceaccount:{namespace}:here"]
    assert lab.kubectl(*review, check=False).stdout.strip() == "no"
    lab.kubectl("create", "rolebinding", "view", "--clusterrole=view", f"--serviceaccount={namespace}:here", "-n", namespace)
    lab.wait_for("the account may list", lambda: lab.kubectl(*review, check=False).stdout.strip() == "yes")


CLASSES = {"grown": "local", "kept": "subvolumes", "attached": "everywhere"}
"""Claims by what is done to them, and the class of the session's lab that can"""


def volumes():
    """Yield claims, a pod that uses them, and a snapshot of one."""
    for name, chosen in CLASSES.items():
        spec = {"accessModes": ["ReadWriteOnce"], "storageClassName": chosen, "resources": {"requests": {"storage": "320Mi"}}}
        yield {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": name}, "spec": spec}
    yield lab_pod("writer", mounted=claim_volumes(CLASSES))
    api = "snapshot.storage.k8s.io/v1"
    driver = {"driver": "btrfs.csi.moorings.dev", "deletionPolicy": "Delete"}
    yield {"apiVersion": api, "kind": "VolumeSnapshotClass", "metadata": {"name": "access"}, **driver}
    spec = {"volumeSnapshotClassName": "access", "source": {"persistentVolumeClaimName": "kept"}}
    yield {"apiVersion": api, "kind": "VolumeSnapshot", "metadata": {"name": "copy"}, "spec": spec}


def is_late_refresh(refusal, events):
    """Whether an agent has read a volume's source after its pod was deleted, which it learns a moment later."""
    source = refusal.get("objectRef", {})
    if refusal["verb"] != "get" or source.get("resource") not in ("secrets", "configmaps"):
        return False
    return any(is_pod_deletion(event, source["namespace"], before=refusal["stageTimestamp"]) for event in events)


def is_pod_deletion(event, namespace, before):
    if event["verb"] not in ("delete", "deletecollection") or event["requestReceivedTimestamp"] > before:
        return False
    target = event.get("objectRef", {})
    return target.get("resource") in ("pods", "namespaces") and target.get("namespace") == namespace


def test_agents_are_refused_nothing_that_they_do_by_themselves(lab, namespace):
    lab.apply(yaml.safe_dump_all(volumes()), namespace)
    lab.wait_ready("writer", namespace=namespace)
    lab.kubectl("wait", "--for=jsonpath={.status.readyToUse}=true", "volumesnapshot/copy", "-n", namespace, "--timeout=60s")
    patch = json.dumps({"spec": {"resources": {"requests": {"storage": "340Mi"}}}})
    lab.kubectl("patch", "pvc", "grown", "-n", namespace, "-p", patch)
    lab.kubectl("wait", "--for=jsonpath={.status.capacity.storage}=340Mi", "pvc/grown", "-n", namespace, "--timeout=60s")
    claimed = [lab.get("pvc", name, "-n", namespace)["spec"]["volumeName"] for name in CLASSES]
    lab.kubectl("delete", "volumesnapshot/copy", "pod/writer", *(f"pvc/{name}" for name in CLASSES), "-n", namespace, "--timeout=60s")
    lab.kubectl("delete", "volumesnapshotclass", "access")
    lab.kubectl("wait", "--for=delete", *(f"pv/{name}" for name in claimed), "--timeout=60s")
    events = written_records(layout.find(lab.name).node_root("server") / "server/audit/audit.log")
    own = [event for event in events if event.get("userAgent", "").startswith("kubelet/") and "responseStatus" in event]
    written = {event["objectRef"]["resource"] for event in own}
    assert written >= {"persistentvolumes", "volumeattachments", "volumesnapshotcontents", "endpointslices"}
    refusals = [event for event in own if event["responseStatus"]["code"] == 403]
    assert [(event["requestURI"], event["responseStatus"]) for event in refusals if not is_late_refresh(event, events)] == []
