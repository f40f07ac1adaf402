"""`moorings apply` with nothing but a kubeconfig, on three servers that no supervisor would start again."""

import asyncio
import json
import os
import signal
import socket
from contextlib import ExitStack, closing, suppress
from pathlib import Path

import pytest
import yaml

from moorings_core.clusters.restarts.messages import CHECK, RESTART
from moorings_labs.cluster import CommandFailed, run
from moorings_testing import until
from tests.e2e.check.running import not_ok, report_of, start_check

from .hosts import POD
from .three_servers import SERVERS, ThreeServers

pytestmark = [pytest.mark.node, pytest.mark.timeout(900)]
POLICY = "{apiVersion: audit.k8s.io/v1, kind: Policy, rules: [{level: Metadata}]}"


@pytest.fixture(scope="module")
def servers(tmp_path_factory):
    cluster = ThreeServers(tmp_path_factory.mktemp("apply"))
    try:
        cluster.start()
        yield cluster
    finally:
        cluster.close()


@pytest.fixture
def cluster(servers):
    yield servers
    result = moorings(servers, "apply")
    assert result.returncode == 0, result.stderr
    assert moorings(servers, "diff").stdout == ""


def moorings(cluster, verb, **sections):
    """Run a verb with the cluster's first file and these additions."""
    tree = yaml.safe_load((cluster.directory / "cluster.yaml").read_text())
    file = cluster.directory / "wanted.yaml"
    file.write_text(json.dumps(tree | {name: tree[name] | fields for name, fields in sections.items()}))
    return cluster.moorings(verb, "-f", str(file), "--kubeconfig", str(cluster.admin("s1")), check=False)


def restarts(result):
    return [line.strip().partition(" after")[0] for line in result.stderr.splitlines() if ": restarting" in line or ": back" in line]


def is_listening(host):
    with socket.socket() as probe:
        return probe.connect_ex((SERVERS[host], 6443)) == 0


class HeldStart:
    """A server's next start waits at a pipe in place of its token key, which it reads before its audit policy and before it listens."""

    def __init__(self, cluster, host):
        self._key = cluster.data(host) / "pki/sa.key"
        self._real_key = self._key.rename(cluster.directory / host / "sa.key")
        self._pipe = None
        os.mkfifo(self._key)

    def is_waiting(self):
        if self._pipe is None and self._real_key.exists():
            with suppress(OSError):  # ENXIO while the pipe has no reader
                self._pipe = os.open(self._key, os.O_WRONLY | os.O_NONBLOCK)
        return self._pipe is not None

    def close(self):
        """Put the key back and let the server continue. May be called again."""
        is_waiting = self.is_waiting()
        if self._real_key.exists():
            self._real_key.replace(self._key)
        if is_waiting:
            with open(self._pipe, "wb") as pipe:
                self._pipe = None
                pipe.write(self._key.read_bytes())


def admits_privileged_pods(cluster, host):
    try:
        cluster.hosts.kubectl("--server", f"https://{SERVERS[host]}:6443", "run", "x", "--image=x", "--privileged", "--dry-run=server")
    except CommandFailed as refusal:
        if "PodSecurity" not in str(refusal):
            raise
        return False
    return True


def seccomp_of_a_new_pod(hosts, name):
    hosts.kubectl("apply", "-f", "-", stdin=POD.replace("name: one", f"name: {name}"))
    hosts.kubectl("wait", "--for=condition=Ready", f"pod/{name}", "--timeout=60s")
    return hosts.kubectl("exec", name, "--", "grep", "Seccomp_filters", "/proc/1/status").split()[1]


async def test_processes_restart_one_at_a_time_and_keep_their_settings(cluster):
    wanted = {"server": {"podSecurity": {"enforce": "privileged"}}, "kubelet": {"seccompDefault": True}}
    filters = int(seccomp_of_a_new_pod(cluster.hosts, "before"))
    assert not admits_privileged_pods(cluster, "s2")
    outages = set()
    with ExitStack() as stack:
        starts = [stack.enter_context(closing(HeldStart(cluster, host))) for host in SERVERS]
        applying = asyncio.create_task(asyncio.to_thread(moorings, cluster, "apply", **wanted))
        while not applying.done():
            waiting = [start for start in starts if start.is_waiting()]
            outages.add(tuple(host for host in SERVERS if not is_listening(host)))
            for start in waiting:
                start.close()
            await asyncio.wait([applying], timeout=0.2)
    result = applying.result()
    assert result.returncode == 0, result.stderr
    assert outages == {(), ("s1",), ("s2",), ("s3",)}
    titles = [*(f"server {address}" for address in SERVERS.values()), "node-1"]
    assert restarts(result) == [f"{title}: {event}" for title in titles for event in ("restarting", "back")]
    assert all(admits_privileged_pods(cluster, host) for host in SERVERS)
    assert int(seccomp_of_a_new_pod(cluster.hosts, "after")) == filters + 1
    assert cluster.hosts.kubectl("get", "pod", "before", "-o", "jsonpath={..restartCount}") == "0"

    cluster.send("s2", signal.SIGKILL, ["server"])
    cluster.start_server("s2")
    cluster.hosts.kubectl_until("ok", "--server", f"https://{SERVERS['s2']}:6443", "get", "--raw", "/readyz")
    assert admits_privileged_pods(cluster, "s2"), "although its --config is unchanged"
    assert moorings(cluster, "apply", **wanted).stdout == "the cluster already matches the file\n"


def test_swap_and_check_need_only_a_kubeconfig(cluster):
    cluster.moorings("swap", "network", "routed", "--kubeconfig", str(cluster.admin("s2")))
    report = report_of(start_check(cluster.admin("s3"), "--image=moorings.dev/busybox:1"))
    assert set(not_ok(report).values()) == {"skipped"}, report
    assert {"nodes", "service", "nodeport", "dns", "policy"} <= report.keys() - not_ok(report).keys()


def test_paths_are_judged_by_the_machine_that_uses_them(cluster):
    refused = moorings(cluster, "apply", server={"audit": {"directory": "/proc/audit"}})
    assert refused.returncode == 1
    assert f"server {SERVERS['s3']}: server.audit.directory: can't write to /proc/audit" in refused.stderr

    only_on_the_node = "/run/containerd/providers"
    kubelet = {"imageCredentialProviderConfig": f"{only_on_the_node}/all.yaml", "imageCredentialProviderBinDir": only_on_the_node}
    refused = moorings(cluster, "apply", kubelet=kubelet)
    assert refused.returncode == 1
    assert "node-1: kubelet.imageCredentialProviderConfig: the file" in refused.stderr
    assert moorings(cluster, "diff").returncode == 0, "nothing was changed"

    providers = "{apiVersion: kubelet.config.k8s.io/v1, kind: CredentialProviderConfig, providers: []}"
    shell = f"mkdir {only_on_the_node} && cat > {only_on_the_node}/all.yaml"
    run(["nsenter", "--target", str(cluster.hosts.agent()), "--mount", "--", "sh", "-c", shell], stdin=providers)
    assert not Path(only_on_the_node).exists()
    assert restarts(moorings(cluster, "apply", kubelet=kubelet)) == ["node-1: restarting", "node-1: back"]


async def test_a_server_that_cannot_start_falls_back_and_no_other_is_restarted(cluster):
    policy = cluster.directory / "policy.yaml"
    policy.write_text(POLICY)
    wanted = {"audit": {"policy": str(policy)}}
    with closing(HeldStart(cluster, "s1")) as start:
        applying = asyncio.create_task(asyncio.to_thread(moorings, cluster, "apply", server=wanted))
        await until(start.is_waiting, "the server has passed its last check and starts again", timeout=90)
        policy.unlink()
    result = await applying
    assert (result.returncode, restarts(result)) == (1, [f"server {SERVERS['s1']}: restarting"])
    assert "No such file or directory; it runs with its previous settings again" in result.stderr
    assert "applied: the stored settings\nnot completed: restarts" in result.stderr
    assert "server.audit.policy  the stored value is not in use on server" in moorings(cluster, "diff", server=wanted).stdout


def test_the_right_to_edit_config_maps_restarts_nothing(cluster):
    kubectl = cluster.hosts.kubectl
    kubectl("-n", "kube-system", "create", "rolebinding", "editor", "--clusterrole=edit", "--user=editor")
    annotate = ("--as=editor", "-n", "kube-system", "annotate", "configmap", "moorings")
    kubectl(*annotate, "example.com/note=allowed")
    for key in (CHECK, RESTART):
        with pytest.raises(CommandFailed, match="requires the verb escalate"):
            kubectl(*annotate, f'{key}={{"id": "1", "process": "node/node-1"}}')
