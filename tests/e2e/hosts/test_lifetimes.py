"""Credentials on two hosts: an expired node joins again, pods get a new CA, and no secret is in the programs' output."""

import base64
import json
import os
import secrets
import signal
import time
from datetime import timedelta

import pytest

from moorings_core.base import patience
from moorings_core.base.pki.authority import Authority
from moorings_core.base.pki.node_credentials import NodeCredentials
from moorings_labs.cluster import CommandFailed, run
from tests.e2e.lab.pods_support import container, pod, secret
from tests.support.old_certificates import aged

from .hosts import MOORINGS, POD, READY, SERVER, Hosts, start_node

pytestmark = [pytest.mark.node, pytest.mark.timeout(240)]
ACCOUNT, URL = "/var/run/secrets/kubernetes.io/serviceaccount", f"https://{SERVER}:6443"
NOWHERE = f"{SERVER}:1"
"""A registry that refuses connections"""


@pytest.fixture
def hosts(tmp_path):
    made = Hosts(tmp_path)
    try:
        made.start("server", *MOORINGS, "install", "server", "--foreground", *made.server_flags)
        made.kubectl_until("ok", "get", "--raw", "/readyz")
        yield made
    finally:
        made.close()


def new_token(hosts, *words):
    admin = str(hosts.directory / "data/pki/admin.kubeconfig")
    return run(hosts.on("server", *MOORINGS, "token", "create", "--kubeconfig", admin, *words)).stdout.strip()


def join(hosts, token, name="node-1"):
    """Return what joining says. The agent that would follow ends at once: the node's own is started and restarted by `start_node`."""
    given = ["--join", URL, "--token", token, "--node-name", name, "--credentials", str(hosts.directory / name)]
    return run(hosts.on("node", *MOORINGS, "install", "agent", "--foreground", *given, "--", "--help"), check=False).stderr


def add_node(hosts):
    assert "node-1 has joined" in join(hosts, new_token(hosts))
    start_node(hosts, hosts.directory / "node-1")
    hosts.kubectl_until("node-1 True", "get", "nodes", "-o", f"jsonpath={READY}")


def start_pod(hosts, name):
    hosts.kubectl("apply", "-f", "-", stdin=POD.replace("one", name))
    hosts.kubectl("wait", "--for=condition=Ready", f"pod/{name}", "--timeout=60s")


def wait_until(condition, what, seconds=60):
    deadline = patience.Deadline(seconds)
    while not condition():
        assert not deadline.has_passed, what
        time.sleep(0.5)


def wait_for_output(hosts, text):
    wait_until(lambda: text in (hosts.directory / "node.log").read_text(), f"the agent does not log {text!r}")


@pytest.mark.security(14)
def test_an_expired_node_joins_again_only_with_a_token_for_it_and_keeps_its_pods(hosts):
    add_node(hosts)
    start_pod(hosts, "one")
    container_id = ("get", "pod", "one", "-o", "jsonpath={.status.containerStatuses[0].containerID}")
    files, before = NodeCredentials(hosts.directory / "node-1"), hosts.kubectl(*container_id)
    expired = aged(Authority.load_or_create(hosts.directory / "data/pki", ""), files.read(), left=timedelta(days=-1))
    files.replace(expired.cert_pem, expired.key_pem)
    os.kill(hosts.agent(), signal.SIGKILL)
    wait_for_output(hosts, "moorings token create --node node-1")
    wait_for_output(hosts, "waiting for the API")

    assert "node-1 has not joined" in join(hosts, new_token(hosts))
    assert files.read() == expired
    assert "node-1 has joined" in join(hosts, new_token(hosts, "--node", "node-1"))
    assert files.read().key_pem != expired.key_pem
    os.kill(hosts.agent(), signal.SIGTERM)
    start_pod(hosts, "two")
    assert (hosts.kubectl("exec", "one", "--", "hostname"), hosts.kubectl(*container_id)) == ("one\n", before)


@pytest.mark.long
@pytest.mark.security(14)
def test_running_pods_have_the_new_ca_within_a_minute(hosts):
    """Pods of a namespace share what the agent has fetched, and the first must not settle for what was new when the second started."""
    add_node(hosts)
    start_pod(hosts, "one")
    time.sleep(10)  # the distance between the pods' periods
    start_pod(hosts, "two")
    file = hosts.directory / "data/pki/ca.crt"
    old = file.read_text()
    run(hosts.on("server", *MOORINGS, "ca", "rotate", "--data", str(hosts.directory / "data")))
    new = file.read_text()
    assert new != old
    wait_until(
        lambda: all(hosts.kubectl("exec", name, "--", "cat", f"{ACCOUNT}/ca.crt") == new for name in ("one", "two")),
        "a pod has the old ca.crt after a minute",
        seconds=60,
    )


def users_of(word):
    """Return objects that use a word as a secret: one pod runs with it, one can't pull with it, one can't start with it."""
    auth = base64.b64encode(f"me:{word}".encode()).decode()
    pulling = secret("pull", **{".dockerconfigjson": json.dumps({"auths": {NOWHERE: {"auth": auth}}})})
    pulling["type"] = "kubernetes.io/dockerconfigjson"
    mounted = container(envFrom=[{"secretRef": {"name": "word"}}], volumeMounts=[{"name": "word", "mountPath": "/word"}])
    return auth, [
        secret("word", word=word),
        secret("nul", word=f"{word}\0"),
        pulling,
        pod("reader", mounted, volumes=[{"name": "word", "secret": {"secretName": "word"}}]),
        pod("puller", container(image=f"{NOWHERE}/private:1"), imagePullSecrets=[{"name": "pull"}]),
        pod("broken", container(envFrom=[{"secretRef": {"name": "nul"}}])),
    ]


@pytest.mark.security(17)
def test_no_secret_is_in_what_the_units_would_write_to_the_journal_even_when_its_use_fails(hosts):
    """The journal has standard output and standard error of a unit. Source: systemd.exec(5), StandardOutput."""
    token, word = new_token(hosts), secrets.token_hex(12)
    start_node(hosts, hosts.directory / "node-1", "install", "agent", "--foreground", "--join", URL, "--token", token)
    hosts.kubectl_until("node-1 True", "get", "nodes", "-o", f"jsonpath={READY}")
    auth, objects = users_of(word)
    hosts.kubectl("apply", "-f", "-", stdin="\n---\n".join(map(json.dumps, objects)))
    hosts.kubectl("wait", "--for=condition=Ready", "pod/reader", "--timeout=60s")
    assert hosts.kubectl("exec", "reader", "--", "sh", "-c", "echo $word; cat /word/word") == f"{word}\n{word}"
    of_pod = hosts.kubectl("exec", "reader", "--", "cat", f"{ACCOUNT}/token")
    for name in ("puller", "broken"):
        wait_until(lambda name=name: hosts.kubectl("get", "events", f"--field-selector=involvedObject.name={name},type=Warning"), name)
    with pytest.raises(CommandFailed):
        hosts.kubectl("create", "-f", "-", stdin=json.dumps(secret("wrong") | {"data": {"word": f"{word}!"}}))
    texts = {"refused join": join(hosts, token, "other"), "objects": hosts.kubectl("get", "events,pods", "-o", "json")}
    texts |= {host: (hosts.directory / f"{host}.log").read_text() for host in ("server", "node")}

    assert "the token was used" in texts["refused join"] and "moorings_core" in texts["server"] and "moorings_core" in texts["node"]
    wanted = (word, base64.b64encode(word.encode()).decode(), auth, token[7:23], of_pod.rpartition(".")[2], "PRIVATE KEY")
    assert [(name, line) for name, text in texts.items() for line in text.splitlines() if any(each in line for each in wanted)] == []
