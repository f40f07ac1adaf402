"""`moorings volume move` and `swap storage --to-class` under upstream's Kubernetes, with only the chart's rights."""

import json
import threading

import pytest

from moorings_core.volumes.volume_moves import FORMER_OF

from . import writers
from .writers import Writer

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(1200)]


def app(lab, namespace, name="app", **fields):
    return Writer(lab, namespace, name, writers.claim(name, **fields), writers.deployment(namespace, name))


def test_a_claim_leaves_local_path_returns_and_is_forgotten(lab, namespace):
    writer = app(lab, namespace)
    writer.run("mkdir /data/own; chown 7:8 /data/own; chmod 2700 /data/own; ln /data/seed /data/own/link; mkfifo /data/pipe")
    listing = "stat -c '%n %u %g %a %h' /data/own /data/own/link /data/pipe"
    files = writer.run(listing)
    old = lab.volume_of("app", namespace)["metadata"]["name"]
    dependent = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "of-claim"}}
    owner = {
        "apiVersion": "v1",
        "kind": "PersistentVolumeClaim",
        "name": "app",
        "uid": lab.get("pvc", "app", "-n", namespace)["metadata"]["uid"],
    }
    dependent["metadata"]["ownerReferences"] = [owner]
    lab.apply(json.dumps(dependent), namespace)

    moved = lab.command("volume", "move", "app", "-n", namespace, "--class", "image")
    assert "manifest" not in moved.stderr, "its manifest names no class"
    writer.require_all_data()
    assert (writer.run(listing), len(writer.outside("starts"))) == (files, 2)
    claim = lab.get("pvc", "app", "-n", namespace)
    assert (claim["spec"]["storageClassName"], claim["metadata"]["labels"]) == ("image", {"team": "harbour"})
    assert lab.volume_of("app", namespace)["spec"]["persistentVolumeReclaimPolicy"] == "Delete"
    assert (lab.get("pv", old)["status"]["phase"], lab.get("pv", old)["spec"]["persistentVolumeReclaimPolicy"]) == ("Released", "Retain")
    assert "unchanged" in lab.kubectl("apply", "-n", namespace, "-f", "-", stdin=json.dumps(writers.claim("app"))).stdout
    assert lab.get("configmap", "of-claim", "-n", namespace)
    assert lab.leftovers(namespace) == []

    lab.command("volume", "back", "app", "-n", namespace)
    writer.require_all_data()
    assert lab.volume_of("app", namespace)["metadata"]["name"] == old
    writer.run("touch /data/discarded")
    lab.command("volume", "back", "app", "-n", namespace, "--discard")
    assert "discarded" not in writer.run("ls /data")
    assert "is deleted" in lab.command("volume", "forget", "app", "-n", namespace).stdout
    assert old not in lab.node("node-2", "ls", "/opt/local-path-provisioner")
    writer.wait_for_writes()


def test_a_volume_goes_to_another_node_and_shrinks(lab, namespace):
    writer = Writer(lab, namespace, "app", writers.claim("app", size="256Mi"), writers.deployment(namespace, "app", node=""))
    writer.run("dd if=/dev/urandom of=/data/big bs=1M count=40 conv=fsync; cd /data; md5sum big > sums")
    [pod] = lab.get("pods", "-n", namespace)["items"]
    other = {"node-1": "node-2", "node-2": "node-1"}[pod["spec"]["nodeName"]]
    move = ("volume", "move", "app", "-n", namespace, "--node", other)
    assert "its data does not fit" in lab.command(*move, "--size", "32Mi", check=False).stderr
    assert "`storage: 96Mi`: set that in its manifest" in lab.command(*move, "--size", "96Mi").stderr
    writer.require_all_data()
    writer.run("cd /data; md5sum -c sums")
    assert [pod["spec"]["nodeName"] for pod in lab.get("pods", "-n", namespace)["items"]] == [other]
    assert lab.get("pvc", "app", "-n", namespace)["status"]["capacity"] == {"storage": "96Mi"}
    lab.command("volume", "back", "app", "-n", namespace)
    assert lab.get("pvc", "app", "-n", namespace)["spec"]["resources"]["requests"] == {"storage": "256Mi"}
    writer.require_all_data()


def test_server_side_apply_still_owns_the_claims_fields(lab, namespace):
    def apply(claim):
        lab.kubectl("apply", "--server-side", "--field-manager=gitops", "-n", namespace, "-f", "-", stdin=json.dumps(claim))

    apply(writers.claim("app", storageClassName="local-path"))
    Writer(lab, namespace, "app", writers.deployment(namespace, "app"))
    moved = lab.command("volume", "move", "app", "-n", namespace, "--class", "image")
    assert "`storageClassName: image`: set that in its manifest" in moved.stderr
    changed = writers.claim("app", storageClassName="image")
    changed["metadata"]["labels"] = {"team": "another"}
    apply(changed)


@pytest.mark.parametrize("pod_fields", [{}, {"nodeName": "node-2"}], ids=["scheduled", "with a nodeName"])
def test_nothing_starts_early_while_a_gitops_controller_fights_back(lab, namespace, pod_fields):
    objects = [writers.claim("app"), writers.deployment(namespace, "app", **pod_fields)]
    objects[0]["metadata"]["annotations"]["volume.kubernetes.io/selected-node"] = "node-2"
    writer = Writer(lab, namespace, "app", *objects)
    has_ended = threading.Event()
    answers = set()

    def create_the_claim():
        while not has_ended.is_set():
            answers.add(lab.kubectl("create", "-n", namespace, "-f", "-", stdin=json.dumps(objects[0]), check=False).stderr)

    fighter = threading.Thread(target=create_the_claim)
    fighter.start()
    try:
        lab.command("volume", "move", "app", "-n", namespace, "--class", "image")
    finally:
        has_ended.set()
        fighter.join()
    assert "" not in answers
    assert any("creates it again itself" in answer for answer in answers)
    writer.require_all_data()
    assert len(writer.outside("starts")) == 2


def test_a_class_is_swapped_and_stateful_sets_follow(lab, namespace):
    for volume in lab.get("pv")["items"]:
        if FORMER_OF not in volume["metadata"].get("labels", {}):
            lab.kubectl("wait", "--for=delete", f"pv/{volume['metadata']['name']}", "--timeout=80s")
    manifest = writers.stateful_set(namespace, "db", persistentVolumeClaimRetentionPolicy={"whenDeleted": "Delete"})
    manifest["spec"]["volumeClaimTemplates"].append(
        {"metadata": {"name": "wal"}, "spec": writers.claim_spec(storageClassName="local-path")}
    )
    manifest["spec"]["template"]["spec"]["containers"][0]["volumeMounts"].append({"name": "wal", "mountPath": "/wal"})
    database = Writer(lab, namespace, "db", manifest)
    plain = app(lab, namespace)
    swap = ("swap", "storage", "local-path", "--to-class", "image")

    plan = " ".join(lab.command(*swap, "--dry-run").stdout.split())
    assert f"the claim template wal of StatefulSet {namespace}/db gets `storageClassName: image`" in plan
    assert "local-path stays the default class" in plan
    lab.command(*swap, "--no-wait")
    assert "no claim has a volume of class local-path" in lab.command(*swap).stdout
    for writer in (database, plain):
        writer.require_all_data()
        assert len(writer.outside("starts")) == 2
    templates = lab.get("statefulset", "db", "-n", namespace)["spec"]["volumeClaimTemplates"]
    assert [each["spec"]["storageClassName"] for each in templates] == ["image", "image"]

    lab.command("volume", "move", "data-db-0", "-n", namespace, "--size", "128Mi")
    database.require_all_data()
    lab.kubectl("scale", "statefulset/db", "-n", namespace, "--replicas=2")
    lab.wait_ready("db-1", namespace=namespace, timeout=120)
    spec = lab.get("pvc", "data-db-1", "-n", namespace)["spec"]
    assert (spec["storageClassName"], spec["resources"]["requests"]) == ("image", {"storage": "128Mi"})
    lab.delete("statefulset", "db", namespace=namespace)
    lab.wait_for("the claims to go with their owner", lambda: len(lab.get("pvc", "-n", namespace)["items"]) == 1, 120)


def test_a_raw_block_volume_moves(lab, namespace):
    claim = writers.claim("disk", volumeMode="Block", storageClassName="image")
    manifest = writers.deployment(namespace, "disk", terminationGracePeriodSeconds=1)
    device = {"command": ["sleep", "1d"], "volumeMounts": [], "volumeDevices": [{"name": "data", "devicePath": "/disk"}]}
    manifest["spec"]["template"]["spec"]["containers"][0] |= device
    lab.apply(f"{json.dumps(claim)}\n---\n{json.dumps(manifest)}", namespace)
    lab.kubectl("rollout", "status", "deployment/disk", "-n", namespace)
    lab.exec("app=disk", "dd", "if=/dev/urandom", "of=/disk", "bs=1M", "count=8", "conv=fsync", namespace=namespace)
    before = lab.exec("app=disk", "md5sum", "/disk", namespace=namespace).stdout
    assert "can only become larger" in lab.command("volume", "move", "disk", "-n", namespace, "--size", "32Mi", check=False).stderr
    lab.command("volume", "move", "disk", "-n", namespace)
    assert lab.exec("app=disk", "md5sum", "/disk", namespace=namespace).stdout == before


def test_what_is_not_safe_is_refused(lab, namespace):
    writer = app(lab, namespace)

    def refusal():
        done = lab.command("volume", "move", "app", "-n", namespace, "--class", "image", "--force", check=False)
        assert done.returncode == 1
        return done.stderr

    lab.kubectl("label", "namespace", namespace, "pod-security.kubernetes.io/enforce=restricted")
    assert "admits no mover" in refusal()
    lab.kubectl("label", "namespace", namespace, "pod-security.kubernetes.io/enforce-")
    finalizer = [{"op": "add", "path": "/metadata/finalizers/0", "value": "example.com/backup"}]
    lab.kubectl("patch", "pvc/app", "-n", namespace, "--type=json", "-p", json.dumps(finalizer))
    assert "has the finalizer example.com/backup" in refusal()
    lab.kubectl("patch", "pvc/app", "-n", namespace, "--type=json", "-p", '[{"op": "remove", "path": "/metadata/finalizers/0"}]')
    pod = writers.deployment(namespace, "app", terminationGracePeriodSeconds=0)["spec"]["template"]
    pod["spec"]["containers"][0]["command"] = ["sleep", "1d"]
    lab.apply(json.dumps({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "alone"}, "spec": pod["spec"]}), namespace)
    lab.wait_ready("alone", namespace=namespace)
    assert "pod alone has no owner that would replace it" in refusal()
    lab.delete("pod", "alone", namespace=namespace)
    assert len(writer.outside("starts")) == 1
    lab.apply(json.dumps(writers.deployment(namespace, "app", terminationGracePeriodSeconds=0)), namespace)
    lab.kubectl("rollout", "status", "deployment/app", "-n", namespace)
    assert "terminationGracePeriodSeconds of 0" in refusal()


def test_a_directory_that_has_files_is_neither_overwritten_nor_deleted(lab, namespace):
    def move_to(name, pattern):
        storage_class = {"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": {"name": name}}
        storage_class |= {field: lab.get("storageclass", "local-path")[field] for field in ("provisioner", "volumeBindingMode")}
        lab.apply(json.dumps(storage_class | {"parameters": {"pathPattern": pattern, "allowUnsafePathPattern": "true"}}))
        return lab.command("volume", "move", "app", "-n", namespace, "--class", name, check=False).stderr

    writer = app(lab, namespace)
    directory = lab.volume_of("app", namespace)["spec"]["hostPath"]["path"].rpartition("/")[2]
    assert "could be another one's directory" in move_to("fixed", directory)
    assert "has files already" in move_to("disguised", f"{{{{ if .PVName }}}}{directory}{{{{ end }}}}")
    [left] = [volume for volume in lab.get("pv")["items"] if volume["spec"]["storageClassName"] == "disguised"]
    assert left["spec"]["persistentVolumeReclaimPolicy"] == "Retain"
    writer.require_all_data()
    lab.delete("pv", left["metadata"]["name"])


def test_a_replica_is_not_deleted_while_its_stateful_set_would_not_replace_it(lab, namespace):
    manifest = writers.stateful_set(namespace, "db", replicas=2)
    probe = {"exec": {"command": ["test", "!", "-e", "/data/ill"]}, "periodSeconds": 1, "failureThreshold": 1}
    manifest["spec"]["template"]["spec"]["containers"][0]["readinessProbe"] = probe
    lab.apply(json.dumps(manifest), namespace)
    lab.kubectl("rollout", "status", "statefulset/db", "-n", namespace)
    lab.exec("db-0", "touch", "/data/ill", namespace=namespace)
    lab.kubectl("wait", "pod/db-0", "-n", namespace, "--for=condition=Ready=false")
    lab.command("volume", "move", "data-db-1", "-n", namespace, "--class", "image", "--no-wait")
    lab.wait_for("its reason", lambda: "waits for pod db-0 to be Ready" in lab.command("volume", "moves", "-n", namespace).stdout, 120)
    assert "moves-ended" in lab.helm("uninstall", "moorings", "-n", "moorings", check=False).stderr
    lab.exec("db-0", "rm", "/data/ill", namespace=namespace)
    lab.kubectl("wait", "volumemoves", "--all", "-n", namespace, "--for=jsonpath={.status.phase}=Completed", "--timeout=80s")


def burstable_replica(lab, namespace):
    """Return a pod that the namespace's ReplicaSet adopts, and that a quota of BestEffort pods does not count."""
    [replica_set] = lab.get("replicasets", "-n", namespace)["items"]
    pod = replica_set["spec"]["template"] | {"apiVersion": "v1", "kind": "Pod"}
    pod["metadata"]["name"] = "adopted"
    pod["spec"]["containers"][0]["resources"] = {"requests": {"cpu": "1m"}}
    return pod


def test_a_move_completes_only_when_all_pods_that_are_wanted_are_back(lab, namespace):
    manifest = writers.deployment(namespace, "app", terminationGracePeriodSeconds=1)
    manifest["spec"]["replicas"] = 2
    manifest["spec"]["template"]["spec"]["containers"][0]["command"] = ["sleep", "1d"]
    lab.apply(f"{json.dumps(writers.claim('app'))}\n---\n{json.dumps(manifest)}", namespace)
    lab.kubectl("rollout", "status", "deployment/app", "-n", namespace)
    # A quota of one can admit two pods while its usage is recounted (kubernetes/kubernetes#123434), so the test supplies the one pod.
    lab.kubectl("create", "quota", "none", "-n", namespace, "--hard=pods=0", "--scopes=BestEffort")
    lab.kubectl("wait", "quota/none", "-n", namespace, "--for=jsonpath={.status.hard.pods}=0")
    lab.command("volume", "move", "app", "-n", namespace, "--class", "image", "--no-wait")
    moves = ("wait", "volumemoves", "--all", "-n", namespace)
    lab.kubectl(*moves, "--for=jsonpath={.status.phase}=Resuming", "--timeout=80s")
    lab.apply(json.dumps(burstable_replica(lab, namespace)), namespace)
    lab.kubectl("wait", "deployment/app", "-n", namespace, "--for=jsonpath={.status.readyReplicas}=1", "--timeout=80s")
    assert lab.kubectl(*moves, "--for=jsonpath={.status.phase}=Completed", "--timeout=8s", check=False).returncode
    lab.kubectl("scale", "deployment/app", "-n", namespace, "--replicas=1")
    lab.kubectl(*moves, "--for=jsonpath={.status.phase}=Completed")


def test_a_mover_is_admitted_by_baseline_and_may_only_report(lab, namespace):
    app(lab, namespace)
    lab.kubectl("create", "pdb", "all", "-n", namespace, "--selector=app=app", "--min-available=1")
    lab.kubectl("label", "namespace", namespace, "pod-security.kubernetes.io/enforce=baseline")
    lab.command("volume", "move", "app", "-n", namespace, "--class", "image", "--no-wait")
    lab.wait_for("the budget", lambda: "PodDisruptionBudget" in lab.command("volume", "moves", "-n", namespace).stdout, 120)
    [move] = [move["metadata"] for move in lab.get("volumemoves", "-n", namespace)["items"] if not move["spec"].get("dryRun")]
    account = f"--as=system:serviceaccount:{namespace}:move-{move['uid'][:13]}-mover"

    def report(status):
        words = ("patch", "volumemove", move["name"], "-n", namespace, "--subresource=status", "--type=merge", "--dry-run=server", account)
        return lab.kubectl(*words, "-p", json.dumps({"status": status}), check=False).stderr

    assert report({"sender": {"round": 99}}) == ""
    for status in ({"claim": {"spec": {}}}, {"source": {"volume": "other"}}, {"claimUID": None}):
        assert "may change only status.sender" in report(status)
    lab.command("volume", "cancel", "app", "-n", namespace)
    lab.wait_for("nothing to be left", lambda: not lab.leftovers(namespace))
