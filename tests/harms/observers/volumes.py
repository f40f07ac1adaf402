"""Observers of data, room, and what a claim can do. Their workloads are in manifests/volumes.yaml, full.yaml and shared.yaml."""

from __future__ import annotations

import json
import threading

from moorings_core.client import resources

from .view import NAMESPACE, START_SECONDS, View, expect, observer, unique
from .workloads import COMPONENTS, START_KINDS, run_cron_job

CLAIMS = "PersistentVolumeClaim/shop/*"
DB = "StatefulSet/shop/db Pod/shop/db-* PersistentVolumeClaim/shop/data-db-0"
REPORT = "CronJob/shop/report PersistentVolumeClaim/shop/report"
KV = "StatefulSet/shop/kv PersistentVolumeClaim/shop/data-kv-*"
TIGHT = "Deployment/shop/tight Pod/shop/tight-* PersistentVolumeClaim/shop/tight"
TIGHT_KIB = 256 << 10
FILLED_KIB = 212 << 10
SIZE_KIB = f"size=$(df -Pk /data | awk 'NR == 2 {{print $2}}'); size=$((size < {TIGHT_KIB} ? size : {TIGHT_KIB}))"
_report_claim = threading.Lock()
"""A ReadWriteOnce claim serves one node at a time."""


@observer("data node pod", DB)
def data_of_another_user(view: View) -> None:
    describe = "stat -c '%u:%g %a' /data/own /data/own/rows; sha256sum /data/own/rows"
    before = view.kept("rows", lambda: view.shell("db-0", f"umask 077; head -c 1000000 /dev/urandom > /data/own/rows; sync; {describe}"))
    after = view.shell("db-0", f"date > /data/own/latest; {describe}")
    expect(after == before, f"{before} became {after}")


@observer("function class", "StatefulSet/shop/fresh", is_optional=True, starts_pods=True)
def empty_and_writable_volume_for_a_new_replica(view: View) -> None:
    """As PostgreSQL's initdb needs it, without root and without fsGroup."""
    _in_new_replica(view, "fresh", 'test -z "$(ls -A /data)"; touch /data/first')


@observer("class", "StatefulSet/shop/* PersistentVolumeClaim/shop/* Pod/shop/*", starts_pods=True)
def volume_for_a_new_replica(view: View) -> None:
    _in_new_replica(view, "spare", "touch /data/first")


@observer(START_KINDS, f"{KV} {COMPONENTS}", starts_pods=True)
def scaled_down_stateful_set(view: View) -> None:
    try:
        _scale(view, "kv", 2)
        view.await_pods("app=kv", "Running", 2)
        for pod in ("kv-0", "kv-1"):
            word = view.kept(pod, lambda pod=pod: view.shell(pod, f"echo {unique(pod)} | tee /data/word; sync"))
            expect(view.shell(pod, "cat /data/word") == word, f"{pod} has other data")
    finally:
        _scale(view, "kv", 0)


@observer(START_KINDS, f"{REPORT} {COMPONENTS}", starts_pods=True)
def cron_job_with_a_claim(view: View) -> None:
    with _report_claim:
        run_cron_job(view, "report")


@observer("protection data", CLAIMS, is_optional=True, starts_pods=True)
def volumes_outlive_their_node(view: View) -> None:
    """The claim of the CronJob stands for its class: if each node can use it, none is needed."""
    with _report_claim:
        for node in ("node-1", "node-2"):
            run_cron_job(view, "report", nodeSelector={"kubernetes.io/hostname": node})


@observer("protection data", CLAIMS, is_optional=True)
def volume_is_tied_to_no_node(view: View) -> None:
    """For a claim that is in use, and for a cloud's disk, whose zone has no second node in a lab: only the scheduler's view tells."""
    [claim] = view.objects(resources.PERSISTENT_VOLUME_CLAIMS)
    volume = view.named(resources.PERSISTENT_VOLUMES, claim["spec"]["volumeName"])
    for term in volume["spec"].get("nodeAffinity", {}).get("required", {}).get("nodeSelectorTerms", ()):
        for requirement in term["matchExpressions"]:
            expect({"node-1", "node-2"}.isdisjoint(requirement["values"]), f"it exists only on {requirement['values']}")


@observer("snapshots class data", f"{CLAIMS} VolumeSnapshot*/*/*", is_optional=True, starts_pods=True)
def snapshots(view: View) -> None:
    """Takes one and keeps it, as a nightly backup does."""
    claim = view.objects(resources.PERSISTENT_VOLUME_CLAIMS, "app in (db,tight,writer)")[0]["metadata"]["name"]
    spec = {"volumeSnapshotClassName": "moorings-local", "source": {"persistentVolumeClaimName": claim}}
    snapshot = {"apiVersion": "snapshot.storage.k8s.io/v1", "kind": "VolumeSnapshot", "metadata": {"name": unique(claim)}, "spec": spec}
    view.named(resources.VOLUME_SNAPSHOT_CLASSES, "moorings-local")
    view.send("POST", resources.VOLUME_SNAPSHOTS.path(NAMESPACE), snapshot)

    def outcome() -> dict:
        status = view.named(resources.VOLUME_SNAPSHOTS, snapshot["metadata"]["name"]).get("status", {})
        return status if status.get("readyToUse") or status.get("error") else {}

    status = view.lab.wait_for("the snapshot", outcome, START_SECONDS)
    expect(status.get("readyToUse"), str(status.get("error")))


@observer("growth class data", CLAIMS, is_optional=True)
def growth(view: View) -> None:
    """Only a dry run, because a claim can't shrink again."""
    claim = view.objects(resources.PERSISTENT_VOLUME_CLAIMS, "app in (db,tight,writer)")[0]["metadata"]["name"]
    view.kubectl("patch", "pvc", claim, "--dry-run=server", "-p", json.dumps({"spec": {"resources": {"requests": {"storage": "20Gi"}}}}))


@observer("data", TIGHT)
def data_of_a_nearly_full_volume(view: View) -> None:
    def checksum() -> str:
        return view.shell("app=tight", "md5sum /data/rows")

    expect(view.kept("rows", checksum) == checksum(), "it has changed")


@observer("growth data", TIGHT)
def a_tenth_of_a_volume_is_free(view: View) -> None:
    view.shell("app=tight", f"{SIZE_KIB}; trap 'rm /data/more' EXIT; head -c $((size * 102)) /dev/urandom > /data/more; sync /data/more")


@observer("data node pod class function", "Deployment/shop/writer Pod/shop/writer-* PersistentVolumeClaim/shop/uploads")
def volume_shared_by_two_nodes(view: View) -> None:
    first, second = view.places("app=writer")
    word = unique("upload")
    view.shell(first.name, f"echo {word} > /data/latest")
    expect(view.shell(second.name, "cat /data/latest") == word, "the other node does not see a write")


def fill(view: View) -> None:
    """Fill the volume of `tight` as far as leaves a good tenth free."""
    count = f"$((size == {TIGHT_KIB} ? {FILLED_KIB} : size * 3 / 4))"
    view.shell("app=tight", f"{SIZE_KIB}; head -c $(({count} * 1024)) /dev/urandom > /data/rows; sync")


def _in_new_replica(view: View, name: str, script: str) -> None:
    try:
        _scale(view, name, 1)
        view.await_pods(f"app={name}", "Running")
        view.shell(f"{name}-0", script)
    finally:
        _scale(view, name, 0)
        view.kubectl("delete", "pvc", f"data-{name}-0", "--ignore-not-found", "--timeout=30s")


def _scale(view: View, name: str, replicas: int) -> None:
    scale = {"apiVersion": "autoscaling/v1", "kind": "Scale", "metadata": {"name": name}, "spec": {"replicas": replicas}}
    view.send("PUT", resources.STATEFUL_SETS.path(NAMESPACE, name, "scale"), scale)
    if not replicas:
        view.lab.wait_for(f"{name} has no pod", lambda: not view.objects(resources.PODS, f"app={name}"))
