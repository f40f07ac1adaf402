"""Observers of Jobs, of pods that are yet to start, and of the servers' protections."""

from __future__ import annotations

import base64
from pathlib import Path

from moorings_core.client import resources
from moorings_core.ports.objects import Object
from tests.harms.judge import Thing
from tests.support.pods import lab_pod

from .view import NAMESPACE, Broken, Observer, View, expect, observer, unique

START_KINDS = "node pod function class data"
COMPONENTS = "Component//*"
WITH_PODS = "?propagationPolicy=Background"
LOG_TAIL_BYTES = 256 << 10


@observer("pod", "Job/shop/migration-* Pod/shop/migration-*")
def running_job(view: View) -> None:
    name, pod = view.kept("job", lambda: _start_job(view))
    pods = view.objects(resources.PODS, f"job-name={name}")
    expect([(each["metadata"]["uid"], each["status"]["phase"]) for each in pods] == [(pod, "Running")], "its only attempt has ended")


@observer("pod", "Job/shop/migration-* Pod/shop/migration-*")
def replacement_of_a_jobs_pod(view: View) -> None:
    _admit(view, NAMESPACE, lab_pod("migration", restartPolicy="Never")["spec"])


@observer(START_KINDS, f"CronJob/shop/nightly Namespace//shop {COMPONENTS}", starts_pods=True)
def next_run_of_a_cron_job(view: View) -> None:
    run_cron_job(view, "nightly")


@observer("protection", "Namespace//*", is_optional=True)
def pod_security(view: View) -> None:
    try:
        _admit(view, NAMESPACE, lab_pod("intruder", hostPID=True)["spec"])
    except Broken as refusal:
        expect("PodSecurity" in str(refusal), str(refusal))
    else:
        raise Broken("a pod may see the node's processes")


@observer("protection", "")
def audit_log(view: View) -> None:
    name = unique("audited")
    view.send("POST", f"{resources.SECRETS.path(NAMESPACE)}?dryRun=All&fieldManager={name}", _secret(name))

    def is_logged() -> bool:
        return any(name.encode() in _tail(file) for file in view.directory.glob("audit*/*"))

    view.lab.wait_for("a request is in the log", is_logged, 3)


@observer("encryption", "Resource//secrets", is_optional=True)
def encryption_of_secrets(view: View) -> None:
    word = unique("password")
    view.send("POST", resources.SECRETS.path(NAMESPACE), _secret(word))
    forms = (word.encode(), base64.b64encode(word.encode()))
    files = [
        *(view.lab.kubeconfig.parent / "nodes" / "server").glob("server/store/moorings.db*"),
        *view.directory.glob("default.etcd/member/snap/db"),
    ]
    expect(files, "the store's files are not found")
    expect(not any(form in file.read_bytes() for file in files for form in forms), "a new Secret is readable on the disk")


def replacement(name: str, namespace: str = NAMESPACE) -> Observer:
    """Return an observer of whether a Deployment could replace its pods: the API admits a new one, and a node has its labels."""

    def look(view: View) -> None:
        [deployment] = view.objects(resources.DEPLOYMENTS, f"app={name}", namespace)
        spec = deployment["spec"]["template"]["spec"]
        _admit(view, namespace, spec)
        selector = ",".join(f"{key}={value}" for key, value in spec.get("nodeSelector", {}).items())
        expect(view.objects(resources.NODES, selector), f"no node has the labels {selector}")

    owners = f"Deployment/{namespace}/{name} Pod/{namespace}/{name}-* Namespace//{namespace}"
    return Observer(Thing(f"replacement_of_{name}", "node pod", owners), look)


def node(name: str) -> Observer:
    """Return an observer of whether a node is there and Ready."""

    def look(view: View) -> None:
        conditions = view.named(resources.NODES, name)["status"]["conditions"]
        expect(any((each["type"], each["status"]) == ("Ready", "True") for each in conditions), "it is not Ready")

    return Observer(Thing(name, "node", f"Node//{name}"), look)


def run_cron_job(view: View, name: str, **fields: object) -> None:
    """Run a CronJob's template now, as `kubectl create job --from` does, with other fields in the pod's spec."""
    template = view.named(resources.CRON_JOBS, name)["spec"]["jobTemplate"]["spec"]["template"]
    job = _job(unique(name), template["spec"] | fields)
    view.send("POST", resources.JOBS.path(NAMESPACE), job)
    try:
        view.await_pods(f"job-name={job['metadata']['name']}", "Succeeded")
    finally:
        view.send("DELETE", resources.JOBS.path(NAMESPACE, job["metadata"]["name"]) + WITH_PODS)


def _start_job(view: View) -> tuple[str, str]:
    view.send("DELETE", f"{resources.JOBS.path(NAMESPACE)}{WITH_PODS}&labelSelector=app%3Dmigration")
    name = unique("migration")
    job = _job(name, lab_pod(name, restartPolicy="Never")["spec"])
    job["metadata"]["labels"] = {"app": "migration"}
    view.send("POST", resources.JOBS.path(NAMESPACE), job)
    [pod] = view.await_pods(f"job-name={name}", "Running")
    return name, pod["metadata"]["uid"]


def _job(name: str, pod: Object) -> Object:
    return {"apiVersion": "batch/v1", "kind": "Job", "metadata": {"name": name}, "spec": {"backoffLimit": 0, "template": {"spec": pod}}}


def _admit(view: View, namespace: str, spec: Object) -> None:
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "next"}, "spec": spec}
    view.send("POST", f"{resources.PODS.path(namespace)}?dryRun=All", pod)


def _secret(word: str) -> Object:
    return {"apiVersion": "v1", "kind": "Secret", "metadata": {"generateName": "password-"}, "stringData": {"word": word}}


def _tail(file: Path) -> bytes:
    with file.open("rb") as log:
        log.seek(max(file.stat().st_size - LOG_TAIL_BYTES, 0))
        return log.read()
