"""`swap`, `apply`, `diff` and `up -f` on a lab: interrupted, repeated, refused, and with nodes that are off or do not come back."""

import json
import signal
import subprocess
import sys

import pytest
import yaml

from .freezing import frozen

pytestmark = [pytest.mark.lab, pytest.mark.timeout(300)]
NODES = "lab: {nodes: [{name: server, roles: [server]}, {name: node-1, labels: {zone: a}}, {name: node-2}]}\n"
KUBELET = "kubelet: {containerLogMaxFiles: 7}\n"


@pytest.fixture
def own(make_lab):
    return make_lab(NODES)


@pytest.fixture
def file(tmp_path):
    def write(text="", nodes=NODES):
        (tmp_path / "wanted.yaml").write_text(nodes + text)
        return f"--file={tmp_path / 'wanted.yaml'}"

    return write


def stored(lab):
    return yaml.safe_load(lab.get("configmap", "moorings", "-n", "kube-system")["data"]["cluster.yaml"])


def hang_up_at(lab, mark, *words):
    """Close a command's terminal as soon as it has said something; return the rest of what it says."""
    arguments = ["env", "--default-signal=HUP", sys.executable, "-m", "moorings_core.cli", *words, lab.name]  # also under nohup
    with subprocess.Popen(arguments, stderr=subprocess.PIPE, text=True) as command:
        assert any(mark in line for line in command.stderr)
        command.send_signal(signal.SIGHUP)
        rest = command.stderr.read()
    assert command.returncode == 130, rest
    return rest


def test_parameters_change_one_by_one_and_the_file_takes_them_back(make_lab, file):
    patient = NODES.replace("lab: {", "lab: {profile: default, ")  # the frozen node has to stay Ready
    own = make_lab(patient)
    wanted = file(nodes=patient)
    assert "network.parameters.vni: 1 -> 7" in own.moorings("swap", "network", "vxlan", "-p", "vni=7", "--dry-run").stdout
    assert "network" not in stored(own)
    with frozen(own, "node-1", "agent"):  # the swap must not end before the signal
        own.moorings("swap", "network", "vxlan", "-p", "vni=6", "--no-wait")  # behind a queue, the plan does not wait for nodes
        assert "the swap continues in the cluster" in hang_up_at(own, "created", "swap", "network", "vxlan", "-p", "vni=7")
    own.moorings("swap", "network", "vxlan", "-p", "port=4790", "--mtu", "1300")
    assert stored(own)["network"] == {"backend": "vxlan", "mtu": 1300, "parameters": {"vni": 7, "port": 4790}}
    swap = own.moorings("swap", "network", "vxlan", "-p", "vni-", "--mtu", "auto", "--no-wait").stdout.strip()
    own.kubectl("wait", swap, "--for=jsonpath={.status.phase}=Completed", "--timeout=60s")
    own.moorings("up", wanted)
    assert stored(own)["network"] == {"backend": "vxlan", "parameters": {"port": 4790}}, "`up` keeps what swaps have changed"

    own.kubectl("label", "node", "node-1", "zone=b", "--overwrite")
    own.delete("storageclass", "local")
    steps = json.loads(own.moorings("diff", wanted, "-o", "json", check=False).stdout)["steps"]
    assert [(step["subject"], step["change"], step["notes"][:1]) for step in steps] == [
        ("network", "reconfigure vxlan", ["network.parameters.port: 4790 -> 8472"]),
        ("lab.nodes[node-1].labels.zone", "b -> a", []),
        ("storage[local]", "confirm image", ["StorageClass local is missing"]),
    ]
    own.moorings("apply", wanted)
    assert own.moorings("diff", wanted).stdout == ""
    assert own.get("storageclass", "local")


def test_a_repeated_command_attaches_to_its_swap(own):
    own.moorings("swap", "cloud", "metal")
    own.kubectl("create", "service", "loadbalancer", "web", "--tcp=80")
    own.wait_for("an address", lambda: own.get("service", "web")["status"]["loadBalancer"].get("ingress"))
    words = ("swap", "cloud", "none", "--drain", "15")
    hang_up_at(own, "cloud: ", *words)
    again = own.moorings(*words)
    assert "is running already" in again.stderr
    assert "the cloud is none after" in again.stdout
    assert len(own.get("backendswaps")["items"]) == 2


def test_one_failed_check_prevents_every_change(own, file):
    before = stored(own)
    for mistake, field in (
        ("server: {store: {backend: etcd, parameters: {endpoints: ['http://127.0.0.1:1']}}}", "server.store"),
        ("services: {dns: {resolvConf: /no/such/file}}", "services.dns"),
    ):
        result = own.moorings("apply", file(f"network: {{backend: routed}}\n{KUBELET}{mistake}"), check=False)
        assert result.returncode == 1
        assert f"moorings: {field}: " in result.stderr
        assert "nothing was changed" in result.stderr
        assert stored(own) == before


def test_a_node_that_is_off_blocks_nothing_and_catches_up(own, file):
    wanted = file(f"{KUBELET}network: {{backend: routed}}")
    own.moorings("node", "poweroff", "node-1")
    progress = own.moorings("apply", wanted).stderr
    assert "node-1: not running; it applies the settings when it starts" in progress
    assert "node-2: back after" in progress
    own.moorings("node", "start", "node-1")
    own.wait_for("node-1 follows", lambda: own.moorings("diff", wanted, check=False).returncode == 0)


def test_restarts_stop_at_an_agent_that_does_not_return_and_go_on_later(own, file):
    wanted = file(KUBELET)
    assert "left for a later apply: restarts" in own.moorings("apply", wanted, "--no-restart").stderr
    assert "is not in use on node-1, node-2" in own.moorings("diff", wanted, check=False).stdout
    with frozen(own, "node-1", "containerd"):
        assert "not completed: restarts" in hang_up_at(own, "node-1: restarting", "apply", wanted)
        late = own.moorings("apply", wanted, "--timeout", "15", check=False)
        assert late.returncode == 3
        assert "node-1 has not come back" in late.stderr
        assert "node-2: restarting" not in late.stderr
    progress = own.moorings("apply", wanted).stderr
    assert "node-1: restarting" not in progress
    assert "node-2: back after" in progress
    assert own.moorings("apply", wanted).stdout == "the cluster already matches the file\n"
    own.moorings("check", timeout=120)
