"""Three servers on etcd at work: each can be lost, frozen, cut off or filled up, and their CA can be replaced.

The victim of a fault is the server that the node uses, and its member is etcd's leader. `pytest -s` prints the pauses.
"""

import asyncio
import base64
import json
import signal
import time
from contextlib import contextmanager
from dataclasses import replace

import pytest

from moorings_core.base import patience
from moorings_core.base.pki.trust_bundle import certificates_of
from moorings_core.client import kubeconfig
from moorings_core.client.http import HttpClient
from moorings_core.client.resources import CONFIG_MAPS, ENDPOINT_SLICES, NODES, PODS, SECRETS
from moorings_core.ports.errors import ApiError, ServiceUnavailable, Unauthorized
from moorings_labs.cluster import run
from moorings_testing import pod, until

from .hosts import POD, READY, ip
from .three_servers import SERVERS, Load, ThreeServers

pytestmark = [pytest.mark.node, pytest.mark.timeout(900)]
SECONDS = 90
ACCOUNT = "/var/run/secrets/kubernetes.io/serviceaccount"


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    made = ThreeServers(tmp_path_factory.mktemp("three"))
    try:
        made.start()
        yield made
    finally:
        made.close()


@contextmanager
def lost(cluster, host):
    cluster.send(host, signal.SIGKILL)
    yield


@contextmanager
def frozen(cluster, host):
    cluster.send(host, signal.SIGSTOP)
    try:
        yield
    finally:
        cluster.send(host, signal.SIGCONT)


@contextmanager
def cut_off(cluster, host):
    """From the other servers only: clients reach it, and must not be told what is no longer true."""
    routes = [f"-n {cluster.hosts.names[host]} route {{}} blackhole {address}" for each, address in SERVERS.items() if each != host]
    ip(*(route.format("add") for route in routes))
    try:
        yield
    finally:
        ip(*(route.format("delete") for route in routes))


@contextmanager
def filled_up(cluster, host):
    filler = cluster.directory / host / "filler"
    assert filler.parent.is_mount()
    run(["dd", "if=/dev/zero", f"of={filler}", "bs=1M", "count=300"], check=False)
    try:
        yield
    finally:
        filler.unlink()


async def endpoints(load):
    piece = await load.ask(lambda client: client.get(ENDPOINT_SLICES, "kubernetes", "default"))
    return {endpoint["addresses"][0] for endpoint in piece["endpoints"]}


async def start_pod(load, name):
    wanted = pod(name, image="moorings.dev/busybox:1")
    wanted["spec"] |= {"nodeName": "node-1", "terminationGracePeriodSeconds": 0}
    wanted["spec"]["containers"][0]["command"] = ["sleep", "3600"]
    await load.ask(lambda client: client.create(PODS, wanted))

    async def runs():
        return (await load.ask(lambda client: client.get(PODS, name, "default")))["status"]["phase"] == "Running"

    await until(runs, f"the pod {name} runs", timeout=SECONDS)


@pytest.mark.parametrize("fault", [lost, frozen, cut_off, filled_up])
async def test_no_write_is_lost_no_retried_request_fails_and_the_node_goes_on(cluster, fault):
    name, victim = fault.__name__.replace("_", "-"), cluster.server_of_the_node()
    await until(lambda: (cluster.directory / "node/agent/servers.json").exists(), "the node knows the servers")
    await cluster.make_etcd_leader(victim)
    async with Load([cluster.client(host) for host in SERVERS], name).running() as load:

        async def leads_to(*addresses):
            return await endpoints(load) == set(addresses)

        with fault(cluster, victim):
            begun = time.monotonic()
            if fault is filled_up:  # its server goes on with the other members
                await until(lambda: cluster.processes[victim, "etcd"].poll() is not None, "etcd ends on the full disk", timeout=SECONDS)
            else:
                await until(lambda: leads_to(*{*SERVERS.values()} - {SERVERS[victim]}), "the Service leaves it out", timeout=SECONDS)
            noticed = time.monotonic() - begun
            await start_pod(load, name)
            started = time.monotonic() - begun
        cluster.start_what_has_ended(victim)
        await until(lambda: leads_to(*SERVERS.values()), "the Service leads to all", timeout=SECONDS)
        node = await load.ask(lambda client: client.get(NODES, "node-1"))
    assert not node["spec"].get("taints")
    writes = f"{len(load.acknowledged)} writes, {len(load.retried)} retries, longest pause {load.longest_pause():.1f} s"
    print(f"\n{name}: {writes}; noticed after {noticed:.1f} s, a new pod ran after {started:.1f} s")


async def test_an_agent_starts_while_the_server_of_its_kubeconfig_is_down(cluster):
    async with Load([cluster.client(host) for host in SERVERS], "restart").running() as load:
        await asyncio.to_thread(cluster.send, "s1", signal.SIGTERM, ["server"])
        run(["kill", "-KILL", str(cluster.hosts.agent())])
        await start_pod(load, "restart")
        cluster.start_what_has_ended("s1")
        await asyncio.to_thread(cluster.wait_for_endpoints, *SERVERS)


async def answer_to(credentials):
    client = HttpClient(credentials)
    try:
        return (await client.get(CONFIG_MAPS, "kube-root-ca.crt", "default"))["data"]["ca.crt"].encode()
    except ApiError as error:
        return error
    finally:
        await client.close()


async def without_a_retry(cluster, name, work):
    """Return what work returns, while a client with the present kubeconfig asks the servers that stay up."""
    async with Load([cluster.client(host, SECONDS) for host in ("s1", "s2")], name, attempt_seconds=SECONDS).running() as load:
        done = await asyncio.to_thread(work)
    assert not load.retried
    return done


@pytest.mark.security(14)
async def test_the_ca_and_the_token_key_are_replaced_without_a_failed_request_and_the_old_ones_open_nothing(cluster):
    hosts, pki, kubectl = cluster.hosts, cluster.data("s1") / "pki", cluster.hosts.kubectl

    def ca(*words, host="s1"):
        return cluster.moorings("ca", *words, "--data", str(cluster.data(host)), check=False)

    def with_token(token):
        return replace(kubeconfig.load(cluster.admin("s1")), certificate=kubeconfig.Pem(), key=kubeconfig.Pem(), token=token.strip())

    def lasting_token():
        return base64.b64decode(kubectl("get", "secret", "lasting", "-o", "jsonpath={.data.token}")).decode()

    hosts.kubectl_until("node-1 True", "get", "nodes", "-o", f"jsonpath={READY}")
    kubectl("delete", "pods", "--all")
    kubectl("create", "rolebinding", "view", "--clusterrole=view", "--serviceaccount=default:default")
    lasting = {"name": "lasting", "annotations": {"kubernetes.io/service-account.name": "default"}}
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": lasting, "type": "kubernetes.io/service-account-token"}
    kubectl("create", "-f", "-", stdin=json.dumps(secret))
    kubectl("apply", "-f", "-", stdin=POD)
    kubectl("wait", "--for=condition=Ready", "pod/one", "--timeout=60s")
    old_admin, old_ca, agent = kubeconfig.load(cluster.admin("s1")), (pki / "ca.crt").read_bytes(), hosts.agent()
    old_tokens = [kubectl("exec", "one", "--", "cat", f"{ACCOUNT}/token"), await until(lasting_token)]
    assert "run `moorings ca rotate` first" in ca("finish").stderr
    cluster.send("s3", signal.SIGTERM, ["server"])

    assert (done := await without_a_retry(cluster, "rotate", lambda: ca("rotate"))).returncode == 0, done.stderr
    new_ca = certificates_of((pki / "ca.crt").read_bytes())[0]

    async def is_published():
        return await answer_to(old_admin) == new_ca + old_ca

    await until(is_published)
    assert [await answer_to(with_token(token)) for token in old_tokens] == [new_ca + old_ca] * 2
    assert "moorings ca finish" in cluster.moorings("cluster", "status", "--kubeconfig", str(cluster.admin("s1")), check=False).stdout
    assert "old CA or token in memory: default/one" in ca("finish").stderr
    kubectl("delete", "pod", "one")
    kubectl("apply", "-f", "-", stdin=POD)
    kubectl("wait", "--for=condition=Ready", "pod/one", "--timeout=60s")
    of_pod = [kubectl("exec", "one", "--", "cat", f"{ACCOUNT}/{name}") for name in ("token", "ca.crt")]
    thief = HttpClient(replace(old_admin, ca=kubeconfig.Pem(data=new_ca + old_ca)))
    stolen = asyncio.create_task(watch_secrets(thief))

    assert (done := await without_a_retry(cluster, "finish", lambda: ca("finish", host="s2"))).returncode == 0, done.stderr
    assert "default/lasting" in done.stderr
    assert isinstance(await stolen, ServiceUnavailable) and isinstance(await answer_to(thief.credentials), ServiceUnavailable)
    assert [type(await answer_to(with_token(token))) for token in old_tokens] == [Unauthorized] * 2
    hosts.kubectl_until(new_ca.decode(), "get", "configmap", "kube-root-ca.crt", "-o", "jsonpath={.data.ca\\.crt}")
    assert await answer_to(replace(with_token(of_pod[0]), ca=kubeconfig.Pem(data=of_pod[1].encode()))) == new_ca
    assert await answer_to(with_token(await until(lasting_token))) == new_ca
    published = json.loads(kubectl("get", "configmap", "-n", "kube-system", "extension-apiserver-authentication", "-o", "json"))["data"]
    assert [published["client-ca-file"], published["requestheader-client-ca-file"]] == [
        new_ca.decode(),
        (pki / "front-proxy/ca.crt").read_text(),
    ]
    assert (kubectl("exec", "one", "--", "hostname"), hosts.agent()) == ("one\n", agent)
    assert (cluster.directory / "joined/ca.crt").read_bytes() == new_ca

    cluster.start_what_has_ended("s3")  # it has missed all of it
    run(["kill", "-KILL", str(agent)])  # it is started with the token of the old CA

    async def has_caught_up():
        return await answer_to(replace(kubeconfig.load(cluster.admin("s1")), server=f"https://{SERVERS['s3']}:6443")) == new_ca

    await until(has_caught_up, timeout=SECONDS)
    kubectl("delete", "pod", "one", "--timeout=60s")
    hosts.kubectl_until("node-1 True", "get", "nodes", "-o", f"jsonpath={READY}")
    kubectl("apply", "-f", "-", stdin=POD)
    kubectl("wait", "--for=condition=Ready", "pod/one", "--timeout=60s")


async def watch_secrets(client):
    """Return the error that ends a watch."""
    try:
        async with patience.timeout(SECONDS):
            async for _ in client.watch(SECRETS, since=(await client.list(SECRETS)).version):
                pass
    except ApiError as error:
        return error
    finally:
        await client.close()
