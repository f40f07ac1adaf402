"""What a running lab exposes: its ports, its agents' API, its processes and files; and what pods and images reach."""

import base64
import hashlib
import http.client
import io
import ipaddress
import json
import secrets
import select
import socket
import ssl
import tarfile
import threading
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, suppress
from functools import partial
from pathlib import Path

import pytest

from moorings_core.base.pki.authority import Authority
from moorings_core.base.pki.node_credentials import NodeCredentials
from moorings_core.kernel.namespaces import call_in
from moorings_labs.host import cgroups
from moorings_labs.image import image_architecture
from moorings_labs.node import node_processes

from . import places
from .pods_support import NEVER_EVICTED, container, pod, room, secret

pytestmark = pytest.mark.lab
NODE, API, AGENT, PROXY_METRICS = "node-1", 6443, 10250, 10249
IN_CLEAR = {53: "DNS", 9153: "metrics of DNS", 10256: "health of the proxy"}
LISTEN, EXECS = "0A", 30
WEBSOCKET = (
    "Connection: Upgrade",
    "Upgrade: websocket",
    "Sec-WebSocket-Version: 13",
    f"Sec-WebSocket-Key: {base64.b64encode(bytes(16)).decode()}",
    "Sec-WebSocket-Protocol: v5.channel.k8s.io",
)
WORD = secrets.token_hex(12)


@pytest.fixture(scope="module")
def pods(lab):
    with room(lab) as made:
        reader = container(volumeMounts=[{"name": "word", "mountPath": "/word"}])
        volumes = [{"name": "word", "secret": {"secretName": "word"}}]
        made.apply(secret("word", word=WORD), pod("reader", reader, nodeName=NODE, volumes=volumes, labels={"app": "reader"}))
        made.ready("reader")
        yield made


@pytest.fixture(scope="module")
def token(pods):
    return pods.sh("reader", "cat /var/run/secrets/kubernetes.io/serviceaccount/token")


def open_ports(lab, node):
    """Return the TCP ports that listen on other addresses than loopback. Source: proc_net(5); words of addresses are little-endian."""
    first = node_processes.first_process(places.layout(lab), node)
    rows = [line.split() for name in ("tcp", "tcp6") for line in Path(f"/proc/{first}/net/{name}").read_text().splitlines()[1:]]
    local = [row[1].split(":") for row in rows if row[3] == LISTEN]
    words = [([bytes.fromhex(host[at : at + 8])[::-1] for at in range(0, len(host), 8)], port) for host, port in local]
    return {int(port, 16) for host, port in words if not ipaddress.ip_address(b"".join(host)).is_loopback}


def connect(source, address, port):
    return call_in(source.netns, lambda: socket.create_connection((address, port), timeout=10))


def agent_socket(lab, source, certificate=()):
    context = ssl.create_default_context(cafile=NodeCredentials(places.layout(lab).pki / NODE).authority)
    if certificate:
        context.load_cert_chain(*certificate)
    return context.wrap_socket(connect(source, places.node(lab, NODE).address, AGENT), server_hostname=NODE)


def ask_agent(lab, source, path, certificate=(), token=""):
    with closing(http.client.HTTPConnection(NODE)) as connection:
        connection.sock = agent_socket(lab, source, certificate)
        connection.request("GET", path, headers={"Authorization": f"Bearer {token}"} if token else {})
        return connection.getresponse().status


@pytest.mark.security(2)
def test_only_known_ports_listen_and_the_store_has_none(lab):
    assert open_ports(lab, "server") == {API}
    services = lab.get("services", "--all-namespaces")["items"]
    of_services = {each["spec"].get("healthCheckNodePort") for each in services}

    def has_only_its_agent(node):
        if (found := open_ports(lab, node) - IN_CLEAR.keys() - of_services) != {AGENT}:
            raise LookupError(found)
        return True

    for node in ("node-1", "node-2", "node-3"):  # pods of earlier tests in the node's network may still be ending
        lab.wait_for(f"{node} has no other port", partial(has_only_its_agent, node))


@pytest.mark.security(2)
@pytest.mark.parametrize(("node", "port"), [("server", API), (NODE, AGENT)])
def test_a_request_without_tls_is_not_served(lab, node, port):
    with connect(places.node(lab, "node-2"), places.node(lab, node).address, port) as plain, suppress(ConnectionResetError):
        plain.sendall(b"GET /healthz HTTP/1.1\r\nHost: a\r\n\r\n")
        assert not plain.recv(100).startswith(b"HTTP/")


@pytest.mark.security(3, 13)
def test_an_agent_refuses_a_pod_without_credentials_with_a_foreign_or_a_node_s_certificate_and_with_its_token(pods, token, tmp_path):
    lab, (source,) = pods.lab, places.pods(pods.lab, pods.namespace, "reader")
    Authority.create("foreign").issue("admin", organizations=["system:masters"]).write(tmp_path, "foreign")
    other, server = NodeCredentials(places.layout(lab).pki / "node-2"), places.layout(lab).node_root("server") / "server/pki"
    assert ask_agent(lab, source, "/pods", (server / "agent-client.crt", server / "agent-client.key")) == 200
    for path in ("/pods", "/metrics", "/logs/", f"/exec/{pods.namespace}/reader/main?command=id&stdout=1"):
        callers = ({}, {"token": "nonsense"}, {"token": token}, {"certificate": (other.certificate, other.key)})
        assert [ask_agent(lab, source, path, **caller) for caller in callers] == [401, 401, 403, 403], path
    with pytest.raises((ssl.SSLError, ConnectionError)):
        ask_agent(lab, source, "/pods", (tmp_path / "foreign.crt", tmp_path / "foreign.key"))


def reached(source, address, ports):
    def answers(port):
        with suppress(OSError), call_in(source.netns, lambda: socket.create_connection((address, port), timeout=1)):
            return port

    with ThreadPoolExecutor() as threads:
        return set(threads.map(answers, ports)) - {None}


@pytest.mark.security(13)
def test_a_pod_reaches_the_public_ports_of_nodes_and_under_an_egress_policy_those_of_its_own_node_alone(pods):
    lab, public = pods.lab, {AGENT, *IN_CLEAR}
    pods.apply(pod("prober", nodeName=NODE, labels={"app": "prober"}))
    (source,) = places.pods(lab, pods.namespace, "prober")

    def reaches(wanted):
        found = {node: reached(source, places.node(lab, node).address, {API, PROXY_METRICS, *public}) for node in wanted}
        if found != wanted:
            raise LookupError(found)
        return True

    assert reached(places.node(lab, NODE), "127.0.0.1", {PROXY_METRICS}), "it listens, on loopback alone"
    lab.wait_for("the ports are open", lambda: reaches({NODE: public, "node-2": public, "server": {API}}))
    spec = {"podSelector": {"matchLabels": {"app": "prober"}}, "policyTypes": ["Egress"]}
    pods.apply({"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": "no-egress"}, "spec": spec})
    lab.wait_for("other nodes are closed", lambda: reaches({NODE: public, "node-2": set(), "server": set()}))


@pytest.mark.security(15)
def test_many_open_execs_do_not_keep_out_another_and_leave_no_process(pods):
    lab, server = pods.lab, places.layout(pods.lab).node_root("server") / "server/pki"
    source, certificate = places.node(lab, "server"), (server / "agent-client.crt", server / "agent-client.key")
    head = [f"GET /exec/{pods.namespace}/reader/main?command=cat&stdin=1&stdout=1 HTTP/1.1", "Host: a", *WEBSOCKET]

    def running():
        return len(pods.sh("reader", "pidof cat", check=False).partition("command terminated")[0].split())

    with ExitStack() as stack:
        for _ in range(EXECS):
            stack.enter_context(agent_socket(lab, source, certificate)).sendall("\r\n".join([*head, "", ""]).encode())
        lab.wait_for("all of them run, and one more", lambda: running() == EXECS, 60)
    lab.wait_for("they have ended", lambda: running() == 0, 60)


@pytest.mark.security(10)
def test_the_kernel_s_files_are_masked_or_read_only(pods):
    mounts = {fields[1]: fields for fields in map(str.split, pods.sh("reader", "cat /proc/mounts").splitlines())}
    masked = [path for path in ("/proc/kcore", "/proc/keys", "/proc/timer_list", "/sys/firmware") if Path(path).exists()]
    assert masked and [path for path in masked if path not in mounts or mounts[path][2] in ("proc", "sysfs")] == []
    assert [mounts[path][3].split(",")[0] for path in ("/proc/sys", "/sys")] == ["ro", "ro"]


@pytest.mark.security(12)
def test_a_pod_stays_isolated_when_its_agent_is_killed_among_changes_of_policies(pods):
    def policy(name, **spec):
        spec = {"podSelector": {"matchLabels": {"app": "isolated"}}, "policyTypes": ["Ingress"], **spec}
        return {"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": {"name": name}, "spec": spec}

    lab = pods.lab
    pods.apply(policy("deny"), pod("isolated", nodeName="node-2", labels={"app": "isolated"}, **NEVER_EVICTED))
    sender, target = places.pods(lab, pods.namespace, "reader", "isolated")
    sending, receiving = (call_in(each.netns, lambda: socket.socket(type=socket.SOCK_DGRAM)) for each in (sender, target))
    with sending, receiving, ThreadPoolExecutor() as threads, ExitStack() as stack:
        receiving.bind((target.address, 7777))
        stop = threading.Event()
        stack.callback(stop.set)
        sent = threads.submit(send_until, stop, sending, receiving.getsockname())
        changing = threads.submit(pods.apply, *(policy(f"p{port}", ingress=[{"ports": [{"port": port}]}]) for port in range(8000, 8040)))
        lab.wait_for("the changes have begun", lambda: pods.get("p8000", "networkpolicy"))
        places.kill_agent(lab, "node-2")
        changing.result()
        lab.wait_for("the new agent has the last change", lambda: is_refused(sender, target, 8039))
        assert not sent.done() and not select.select([receiving], [], [], 0)[0], "a datagram came through"
        pods.kubectl("delete", "networkpolicies", "--all", "--wait=false")
        assert select.select([receiving], [], [], 30)[0], "without policies they arrive"


def send_until(stop, sending, address):
    while not stop.wait(0.002):
        sending.sendto(b"x", address)


def is_refused(sender, target, port):
    """Nothing listens there: a refusal shows that the policies let the packet in."""
    try:
        call_in(sender.netns, lambda: socket.create_connection((target.address, port), timeout=0.3)).close()
    except OSError as error:
        return isinstance(error, ConnectionRefusedError)
    return False


def tar_of(*members):
    """members: name, type, and the content of a file or the target of a link."""
    buffer = io.BytesIO()
    with tarfile.open(fileobj=buffer, mode="w") as archive:
        for name, kind, content in members:
            entry = tarfile.TarInfo(name)
            entry.type, entry.size, entry.linkname = (kind, len(content), "") if kind == tarfile.REGTYPE else (kind, 0, content)
            archive.addfile(entry, io.BytesIO(content) if entry.size else None)
    return buffer.getvalue()


@pytest.mark.security(16)
@pytest.mark.parametrize("way", ["dots", "link"])
def test_a_loaded_image_writes_nothing_outside_of_its_layers(lab, tmp_path, way):
    outside = tmp_path / "outside"
    outside.mkdir()
    dots = [(f"{'../' * 20}{outside}/escaped", tarfile.REGTYPE, b"x")]
    layer = tar_of(*(dots if way == "dots" else [("link", tarfile.SYMTYPE, str(outside)), ("link/escaped", tarfile.REGTYPE, b"x")]))
    layers = {"type": "layers", "diff_ids": [f"sha256:{hashlib.sha256(layer).hexdigest()}"]}
    config = json.dumps({"architecture": image_architecture.native(), "os": "linux", "config": {}, "rootfs": layers}).encode()
    manifest = json.dumps([{"Config": "config.json", "RepoTags": [f"example.org/{way}:1"], "Layers": ["layer.tar"]}]).encode()
    files = {"config.json": config, "layer.tar": layer, "manifest.json": manifest}
    (tmp_path / "image.tar").write_bytes(tar_of(*((name, tarfile.REGTYPE, content) for name, content in files.items())))
    lab.node(NODE, "test", "-d", str(outside))
    done = lab.moorings("image", "load", str(tmp_path / "image.tar"), check=False)
    assert done.returncode == 0 or "failed to extract layer" in done.stderr, done.stderr
    assert list(outside.iterdir()) == []


@pytest.mark.security(17)
def test_no_secret_or_token_is_in_arguments_environments_logs_or_events(pods, token):
    lab, layout = pods.lab, places.layout(pods.lab)
    assert pods.sh("reader", "cat /word/word") == WORD
    texts = {"events": lab.kubectl("get", "events", "-A", "-o", "json").stdout.encode(), "status": lab.moorings("status").stdout.encode()}
    for node in ("server", NODE):
        files = [Path(f"/proc/{pid}/{part}") for pid in cgroups.members(layout.cgroup, node) for part in ("cmdline", "environ")]
        for file in (*files, *layout.node_root(node).glob("logs/*.log"), *layout.node_root(node).glob("server/audit/*")):
            with suppress(FileNotFoundError, ProcessLookupError):
                texts[str(file)] = file.read_bytes()
    assert {"cmdline", "environ", "agent.log", "server.log", "audit.log"} <= {Path(name).name for name in texts}
    wanted = (WORD.encode(), base64.b64encode(WORD.encode()), token.rpartition(".")[2].encode(), b"PRIVATE KEY")
    assert [name for name, text in texts.items() if any(each in text for each in wanted)] == []


@pytest.mark.security(2, 17)
def test_keys_kubeconfigs_logs_and_the_store_are_their_owner_s_alone(lab):
    layout = places.layout(lab)
    patterns = ("server/pki/**/*.key", "server/pki/encryption.json", "server/store", "server/audit/*", "logs/server.log")
    found = [list(layout.node_root("server").glob(pattern)) for pattern in patterns]
    found += [list(layout.pki.glob(pattern)) for pattern in ("*/*.key", "*/kubeconfig")]
    found += [[lab.kubeconfig, *(layout.node_root(NODE) / f"logs/{program}.log" for program in ("agent", "containerd"))]]
    assert all(found)
    assert [str(file) for files in found for file in files if file.stat().st_mode & 0o077] == []
