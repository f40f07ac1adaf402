"""`moorings flows` on a real lab, as an administrator and as a user who has the role `view` in one namespace."""

import json
import subprocess
import sys
import urllib.request
from contextlib import contextmanager

import pytest
import yaml

from moorings_labs.cluster import run
from tests.support.json_lines import written_records

from . import places
from .test_policy import ALLOW, DENY, SERVICE, fetches

pytestmark = pytest.mark.lab
MOORINGS = [sys.executable, "-m", "moorings_core.cli"]
AUDITED = """
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: trial, annotations: {moorings.dev/audit: "true"}}
spec: {podSelector: {}, policyTypes: [Ingress]}
"""


@contextmanager
def started(directory, *words):
    """Run a command of moorings; yield the process and the files of its output."""
    directory.mkdir()
    out, err = directory / "out", directory / "err"
    with out.open("w") as stdout, err.open("w") as stderr:
        process = subprocess.Popen([*MOORINGS, *words], stdout=stdout, stderr=stderr)
    try:
        yield process, out, err
    finally:
        process.terminate()
        process.wait(30)
        print(out.read_text(), err.read_text())


@contextmanager
def watching(lab, directory, kubeconfig, *words):
    with started(directory, "flows", "--kubeconfig", str(kubeconfig), *words) as (process, out, err):
        lab.wait_for("the watch", lambda: "watching" in err.read_text() or process.poll() is not None, 60)
        assert process.poll() is None
        yield process, out


def flows_in(out):
    return [record for record in written_records(out) if record["kind"] == "Flow"]


def wait_for_flow(lab, out, **fields):
    return lab.wait_for(f"a flow with {fields}", lambda: next((flow for flow in flows_in(out) if fields.items() <= flow.items()), None))


def viewer_kubeconfig(lab, namespace, path):
    lab.kubectl("create", "serviceaccount", "viewer", "-n", namespace)
    lab.kubectl("create", "rolebinding", "viewer", "-n", namespace, "--clusterrole=view", f"--serviceaccount={namespace}:viewer")
    config = yaml.safe_load(lab.kubectl("config", "view", "--flatten", "--minify").stdout)
    config["users"][0]["user"] = {"token": lab.kubectl("create", "token", "viewer", "-n", namespace).stdout.strip()}
    path.write_text(yaml.safe_dump(config))
    return path


@pytest.fixture
def other(lab, namespace):
    name = f"other-{namespace}"[:60].rstrip("-")
    lab.create_namespace(name)
    yield name
    lab.delete("namespace", name, wait=False)


def test_a_user_sees_the_flows_of_the_own_namespace_and_no_others(lab, namespace, other, tmp_path):
    lab.apply(places.web("served", server="node-2") + places.web("asks", client="node-1") + SERVICE + "---" + ALLOW, namespace)
    lab.apply(places.web("hidden", alice="node-1", bob="node-2"), other)
    server, client = places.pods(lab, namespace, "server", "client")
    alice, bob = places.pods(lab, other, "alice", "bob")
    virtual = lab.get("service", "served", "-n", namespace)["spec"]["clusterIP"]
    lab.wait_for("the endpoint", lambda: "served" in lab.kubectl("get", "endpoints", "-n", namespace).stdout)
    viewer = viewer_kubeconfig(lab, namespace, tmp_path / "kubeconfig")
    for words, advice in ((["-n", other], "moorings:flow-viewer"), ([], "choose your namespace with -n")):
        refusal = run([*MOORINGS, "flows", "--kubeconfig", str(viewer), "--for", "1s", *words], check=False)
        assert refusal.returncode == 1 and "forbidden" in refusal.stderr and advice in refusal.stderr and not refusal.stdout
    with (
        watching(lab, tmp_path / "own", viewer, "-n", namespace, "-o", "json") as (process, own),
        watching(lab, tmp_path / "all", lab.kubeconfig, "-A", "-o", "json", "--address", alice.address) as (_, everything),
    ):
        assert fetches(alice, bob.address, 8080, 10)
        assert not fetches(alice, server.address, 8080)
        assert fetches(client, virtual, patience=10)
        leaving = wait_for_flow(lab, own, verdict="allowed", direction="Egress", service=f"{namespace}/served")
        assert (leaving["node"], leaving["source"]["pod"], leaving["policies"]) == (
            "node-1",
            "client",
            [f"{namespace}/clients-reach-servers"],
        )
        served = {"address": server.address, "port": 8080, "namespace": namespace, "pod": "server", "services": [f"{namespace}/served"]}
        assert leaving["destination"] == served
        drop = wait_for_flow(
            lab, own, verdict="dropped", node="node-2", destination=served, policies=[f"{namespace}/clients-reach-servers"]
        )
        assert drop["source"] == {"address": alice.address, "port": drop["source"]["port"], "namespace": other}
        assert wait_for_flow(lab, everything, verdict="dropped")["source"]["pod"] == "alice"
        assert wait_for_flow(lab, everything, verdict="allowed", direction="Ingress", node="node-2")["destination"]["pod"] == "bob"
        assert not any(secret in own.read_text() for secret in ("alice", "bob", f'"{bob.address}"'))
        lab.kubectl("delete", "rolebinding", "viewer", "-n", namespace)
        assert process.wait(30) == 1, "a stream ends with the right to it"


def test_audit_mode_reports_without_dropping_and_the_dashboard_shows_it(lab, namespace, tmp_path):
    lab.apply(AUDITED + "---" + places.web("served", server="node-2", client="node-1"), namespace)
    server, client = places.pods(lab, namespace, "server", "client")
    table = watching(lab, tmp_path / "table", lab.kubeconfig, "-n", namespace, "--verdict", "audit", "--count", "1")
    with table as (process, out), started(tmp_path / "dashboard", "dashboard", "--name", lab.name) as (_, url, _):
        assert fetches(client, server.address, 8080, 10)
        assert process.wait(30) == 0
        heading, line = out.read_text().splitlines()
        assert heading.split()[:2] == ["TIME", "VERDICT"]
        assert line.split()[1:6] == ["audit", "ingress", "TCP", f"{namespace}/client", f"{namespace}/server:8080"]
        assert f"would be dropped: isolated by {namespace}/trial" in line
        lab.wait_for("the dashboard", url.read_text, 60)

        def shows(text):
            fetches(client, server.address, 8080)
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url.read_text().strip() + "view") as answer:
                return text in json.load(answer)["html"]

        lab.wait_for("the audited flow", lambda: shows(f"<td>{namespace}/server:8080</td><td>would be dropped"))
        lab.apply(DENY, namespace)
        lab.wait_for("the drop", lambda: shows(f"<td>isolated by {namespace}/deny;"))
