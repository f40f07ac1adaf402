"""`moorings server` and `moorings agent` started by hand, as an operator does on two hosts: namespaces stand for the hosts."""

import json
import os
import signal
import time
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest

from moorings_core.base.pki.authority import Authority
from moorings_core.base.pki.node_credentials import NodeCredentials
from moorings_core.base.pki.validity import validity
from moorings_core.kernel.mounts import mount_table
from moorings_labs.cluster import run
from tests.support.old_certificates import aged

from .hosts import MOORINGS, NODE, POD, READY, SERVER, Hosts, start_node

pytestmark = [pytest.mark.node, pytest.mark.timeout(180)]
CONDITIONS = "{.status.conditions}"


@pytest.fixture
def hosts(tmp_path) -> Iterator[Hosts]:
    made = Hosts(tmp_path)
    yield made
    made.close()


def collector_finds(hosts: Hosts, **wanted: str) -> None:
    """Wait until a log collector on the node's host finds these logs: the last word by pod, namespace and container."""
    shell, end, found = 'cd /var/log/containers && for log in *; do echo "$log $(cat "$log")"; done', time.monotonic() + 30, {}
    while found != wanted:
        assert time.monotonic() < end, found
        lines = run(["nsenter", "--target", str(hosts.agent()), "--mount", "--", "sh", "-c", shell], check=False).stdout.splitlines()
        found = {line.split()[0].rpartition("-")[0]: line.split()[-1] for line in lines}
        time.sleep(0.05)


def test_a_node_joins_by_its_credentials_and_runs_pods(hosts):
    data, credentials = hosts.directory / "data", hosts.directory / "credentials"
    hosts.start("server", *MOORINGS, "server", *hosts.server_flags)
    hosts.kubectl_until("ok", "get", "--raw", "/readyz")
    run([*MOORINGS, "credentials", "node-1", "--address", NODE, "--server", SERVER, "--data", str(data), "--out", str(credentials)])
    start_node(hosts, credentials)
    hosts.kubectl_until("node-1 True", "get", "nodes", "-o", f"jsonpath={READY}")
    hosts.kubectl("apply", "-f", "-", stdin=POD)
    hosts.kubectl("wait", "--for=condition=Ready", "pod/one", "--timeout=60s")
    assert hosts.kubectl("exec", "one", "--", "hostname") == "one\n"
    hosts.kubectl_until("ready\n", "logs", "one")
    collector_finds(hosts, one_default_main="ready")
    assert json.loads(hosts.kubectl("get", "node", "node-1", "-o", "json"))["status"]["addresses"][0]["address"] == NODE
    ready = hosts.kubectl("get", "pod", "one", "-o", f"jsonpath={CONDITIONS}")
    os.kill(hosts.agent(), signal.SIGTERM)
    hosts.kubectl("apply", "-f", "-", stdin=POD.replace("one", "two"))
    hosts.kubectl("wait", "--for=condition=Ready", "pod/two", "--timeout=60s")
    assert hosts.kubectl("get", "pod", "one", "-o", f"jsonpath={CONDITIONS}") == ready
    collector_finds(hosts, one_default_main="ready", two_default_main="ready")
    assert [m.path for m in mount_table(str(hosts.agent())) if m.path.startswith("/var/log/")] == ["/var/log/pods", "/var/log/containers"]
    hosts.kubectl("delete", "pod", "one", "two")


@pytest.mark.security(14)
def test_a_node_renews_its_certificate_and_goes_on_when_the_old_one_has_expired(hosts):
    data, files = hosts.directory / "data", NodeCredentials(hosts.directory / "credentials")
    hosts.start("server", *MOORINGS, "server", *hosts.server_flags)
    hosts.kubectl_until("ok", "get", "--raw", "/readyz")
    run([*MOORINGS, "credentials", "node-1", "--address", NODE, "--server", SERVER, "--data", str(data), "--out", str(files.directory)])
    old = aged(Authority.load_or_create(data / "pki", ""), files.read(), left=timedelta(seconds=30))
    files.replace(old.cert_pem, old.key_pem)
    start_node(hosts, files.directory)
    hosts.kubectl_until("node-1 True", "get", "nodes", "-o", f"jsonpath={READY}")
    agent = hosts.agent()
    hosts.kubectl("apply", "-f", "-", stdin=POD)
    hosts.kubectl("wait", "--for=condition=Ready", "pod/one", "--timeout=60s")
    while datetime.now(UTC) < validity(old.cert_pem).end + timedelta(seconds=2):
        assert hosts.kubectl("exec", "one", "--", "hostname") == "one\n"

    assert files.read().key_pem != old.key_pem
    assert hosts.kubectl("get", "csr", "-o", "jsonpath={.items[*].status.conditions[*].type}") == "Approved"
    metrics = hosts.kubectl("get", "--raw", "/api/v1/nodes/node-1/proxy/metrics")
    assert float(metrics.partition("\nkubelet_certificate_manager_client_ttl_seconds ")[2].split()[0]) > 364 * 86400
    hosts.restart_server(*MOORINGS, "server", *hosts.server_flags)  # every connection is made again
    hosts.kubectl_until("ok", "get", "--raw", "/readyz")
    hosts.kubectl("delete", "pod", "one", "--timeout=60s")
    hosts.kubectl("apply", "-f", "-", stdin=POD.replace("one", "two"))
    hosts.kubectl("wait", "--for=condition=Ready", "pod/two", "--timeout=60s")
    assert hosts.agent() == agent
    hosts.kubectl("delete", "pod", "two")


@pytest.mark.security(14, 17)
def test_a_node_joins_with_a_token_that_no_other_can_use_afterwards(hosts, monkeypatch):
    admin = ("--kubeconfig", str(hosts.directory / "data/pki/admin.kubeconfig"))

    def moorings(*words, host="server"):
        return run(hosts.on(host, *MOORINGS, *words), check=False)

    def refusal(token, name, url=SERVER):
        given = ["--join", url, "--token", token, "--node-name", name, "--credentials", str(hosts.directory / name)]
        done = moorings("install", "agent", "--foreground", *given, "--", "--not-reached", host="node")
        assert not (hosts.directory / name / "kubeconfig").exists()
        return done.stderr

    hosts.start("server", *MOORINGS, "install", "server", "--foreground", *hosts.server_flags)
    hosts.kubectl_until("ok", "get", "--raw", "/readyz")
    token = moorings("token", "create", *admin).stdout.strip()
    assert "does not belong to the cluster that created the token" in refusal(token[:24] + "0" * 64, "a")
    assert "does not answer as an API server" in refusal(token, "a", f"{SERVER}:1")
    monkeypatch.setenv("MOORINGS_TOKEN", token)
    start_node(hosts, hosts.directory / "joined", "install", "agent", "--foreground", "--join", f"https://{SERVER}:6443", "--token", token)
    hosts.kubectl_until("node-1 True", "get", "nodes", "-o", f"jsonpath={READY}")
    hosts.kubectl("apply", "-f", "-", stdin=POD)
    hosts.kubectl("wait", "--for=condition=Ready", "pod/one", "--timeout=60s")
    assert hosts.kubectl("exec", "one", "--", "hostname") == "one\n"
    assert not [part for part in ("cmdline", "environ") if token.encode() in Path(f"/proc/{hosts.agent()}/{part}").read_bytes()]
    assert "the token was used by node-1" in refusal(token, "b")
    assert moorings("token", "list", *admin).stdout.split()[-2:] == ["yes", "node-1"]
    assert moorings("token", "delete", token, *admin).returncode == 0
    assert "has expired, was used or was deleted" in refusal(token, "b")

    os.kill(hosts.agent(), signal.SIGTERM)  # the same command starts it again, though its token is gone
    hosts.kubectl("delete", "pod", "one", "--timeout=60s")
    hosts.kubectl("cordon", "node-1")
    status = moorings("cluster", "status", "-o", "json", *admin)
    found = json.loads(status.stdout)
    assert [each["text"] for each in found if each["advice"]] == ["node-1 is cordoned", "the store is not backed up"]
    assert ([each["text"] for each in found[:3]], status.returncode) == ([f"1 running: {SERVER}", "sqlite", "1 of 1 Ready"], 1)


def test_an_agent_without_credentials_says_how_to_make_them(tmp_path):
    done = run([*MOORINGS, "agent", "--credentials", str(tmp_path), "--node-name", "node-7", "--node-ip", NODE], check=False)
    assert done.returncode == 1
    assert "`moorings credentials node-7` on the server" in done.stderr


def test_credentials_are_made_only_where_the_authority_is(tmp_path):
    words = ["credentials", "node-7", "--address", NODE, "--server", SERVER, "--data", str(tmp_path), "--out", str(tmp_path / "out")]
    done = run([*MOORINGS, *words], check=False)
    assert done.returncode == 1
    assert "run this where `moorings server` has run" in done.stderr
    assert not (tmp_path / "out").exists()
