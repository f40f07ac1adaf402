"""One cluster from creation to deletion, by the installed package, on hosts that are reached only through a jump host."""

import re

import pytest

from moorings_labs.image.image_archive import DEMO
from tests.support.installed import install_wheel
from tests.support.picky_pod import PICKY_POD

from .metal import metal, wheel_with_startup_code

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(2400)]
SERVER = {"address": "host-1", "roles": ["server", "node"]}
WORKER = {
    "address": "host-2",
    "name": "worker",
    "labels": {"disk": "ssd", "node-role.kubernetes.io/worker": ""},
    "taints": ["a=b:NoSchedule"],
}
JUMP = "Host host-1 host-2\n  ProxyJump host-3\nHost *\nInclude /root/.ssh/config\n"
NO_DIRECT_WAY = "add table inet office; add chain inet office out {{ type filter hook output priority 0; ip daddr {{ {} }} reject; }}"
DROP = "add table inet bad; add chain inet bad forward { type filter hook forward priority 0; policy drop; }"
RECORDING_SSH = '#!/bin/sh\necho "$@" >> /root/ssh.log\nexec /usr/bin/ssh "$@"\n'


@pytest.fixture(scope="module")
def hosts(tmp_path_factory):
    with metal(3, install_wheel(tmp_path_factory.mktemp("installed"), kubectl=False)) as hosts:
        addresses = hosts.on("client", "for host in host-1 host-2; do ssh -G $host | sed -n 's/^hostname //p'; done").stdout.split()
        hosts.on("client", f"nft '{NO_DIRECT_WAY.format(', '.join(addresses))}'")
        hosts.write("/root/jump.conf", JUMP)
        hosts.write("/root/bin/ssh", RECORDING_SSH)
        hosts.on("client", "chmod +x /root/bin/ssh")
        describe(hosts, SERVER)
        hosts.creation = hosts.moorings("cluster create")
        yield hosts


def describe(hosts, *entries, **sections):
    hosts.describe(list(entries), {"configFile": "jump.conf"}, network={"podCIDRs": ["172.28.0.0/16"]}, **sections)


def grow(hosts):
    describe(hosts, SERVER, WORKER)
    return hosts.moorings("apply")


def current(hosts, host):
    return hosts.on(host, "basename $(readlink /opt/moorings/current)").stdout.strip()


def test_creation_ends_with_a_check_and_changes_nothing_when_it_is_repeated(hosts):
    assert "volume/local: ok" in hosts.creation and "kubectl needs a route or an SSH tunnel" in hosts.creation
    assert hosts.on("client", f"stat -c %a {hosts.creation.split()[-1]}").stdout == "600\n"
    processes = [hosts.main_pid("host-1", role) for role in ("server", "agent")]
    assert "has all its machines" in hosts.moorings("cluster create --no-check")
    assert hosts.moorings("apply").endswith("the cluster already matches the file\n")
    assert [hosts.main_pid("host-1", role) for role in ("server", "agent")] == processes


def test_apply_adds_a_host_and_follows_its_labels_and_taints(hosts):
    describe(hosts, SERVER, WORKER)
    assert "host worker  start agent" in hosts.moorings("apply --dry-run")
    assert hosts.leftovers("host-2") == ""
    grow(hosts)
    node = hosts.items("nodes")["worker"]
    assert WORKER["labels"].items() <= node["metadata"]["labels"].items()
    assert node["spec"]["taints"] == [{"key": "a", "value": "b", "effect": "NoSchedule"}]
    assert not re.search(r"PRIVATE KEY|[a-z0-9]{6}\.[a-z0-9]{16}\.", hosts.on("client", "cat /root/ssh.log").stdout)

    hosts.kubectl("label node worker own=label")
    describe(hosts, SERVER, WORKER | {"labels": {"rack": "2"}, "taints": []}, server={"podSecurity": {"enforce": "privileged"}})
    assert "server.podSecurity.enforce  baseline -> privileged" in hosts.moorings("apply")
    node = hosts.items("nodes")["worker"]
    assert {key: node["metadata"]["labels"].get(key) for key in ("own", "rack", "disk")} == {"own": "label", "rack": "2", "disk": None}
    assert not node["spec"].get("taints")


def test_a_taint_that_evicts_drains_the_node_first(hosts):
    describe(hosts, SERVER, WORKER | {"taints": []})
    hosts.moorings("apply")
    hosts.kubectl("cordon host-1")
    hosts.kubectl(f"create deployment web --image={DEMO} --replicas=2 -- sh -c 'trap exit TERM; sleep 3600 & wait'")
    hosts.kubectl("rollout status deployment/web --timeout=120s")
    hosts.kubectl("uncordon host-1")
    describe(hosts, SERVER, WORKER | {"taints": ["a=b:NoExecute"]})
    assert re.search(r"node worker +update .* drain", hosts.moorings("apply"))
    pods = hosts.items("pods").values()
    assert [(pod["spec"]["nodeName"], pod["status"]["containerStatuses"][0]["ready"]) for pod in pods] == [("host-1", True)] * 2
    spec = hosts.items("nodes")["worker"]["spec"]
    assert not spec.get("unschedulable")
    assert [taint["key"] for taint in spec["taints"] if taint["effect"] == "NoExecute"] == ["a"]
    hosts.kubectl("delete deployment web --cascade=foreground")


def test_an_upgrade_stops_at_the_first_failed_check_and_can_go_back(hosts, tmp_path):
    grow(hosts)
    first = current(hosts, "host-1")
    untouched = hosts.main_pid("host-2", "agent")
    hosts.write("/root/picky.yaml", PICKY_POD, host="host-1")
    hosts.kubectl("apply -f /root/picky.yaml")
    hosts.kubectl("wait pod/picky --for=condition=Ready --timeout=120s")
    breaking = f"sys.orig_argv[3:4] == ['agent'] and os.system(\"nft '{DROP}'\")"
    hosts.moorings(f"cluster bundle /root/bad --add {wheel_with_startup_code(tmp_path, 'bad', breaking)}")
    output = hosts.moorings("cluster upgrade --bundle /root/bad", code=1)
    assert "the check failed after the upgrade of host-1" in output and "hosts not yet touched: worker" in output
    assert hosts.main_pid("host-2", "agent") == untouched and current(hosts, "host-1") == first

    hosts.kubectl("exec picky -- touch /broken")
    hosts.kubectl("wait pod/picky --for=condition=Ready=false --timeout=120s")
    output = hosts.moorings("cluster upgrade --bundle /root/bad --no-check --timeout 60", code=1)
    assert "not healthy again after the upgrade of host-1: Pod default/picky" in output
    assert hosts.main_pid("host-2", "agent") == untouched

    hosts.kubectl("delete pod picky")
    hosts.on("host-1", "nft delete table inet bad")
    output = hosts.moorings("cluster upgrade")
    assert "host-1: restarting the agent" in output and "worker: restarting" not in output


def test_an_upgrade_reaches_every_host_and_pods_keep_running(hosts, tmp_path):
    grow(hosts)
    first = current(hosts, "host-1")
    hosts.kubectl(f'run steady --image={DEMO} --overrides=\'{{"spec": {{"nodeName": "worker"}}}}\' -- sleep 3600')
    hosts.kubectl("wait pod/steady --for=condition=Ready --timeout=120s")
    hosts.moorings(f"cluster bundle /root/good --add {wheel_with_startup_code(tmp_path, 'good', 'pass')}")
    hosts.moorings("cluster upgrade --bundle /root/good")
    second = current(hosts, "host-1")
    assert first != second == current(hosts, "host-2")
    assert second in hosts.on("host-2", f"cat /proc/{hosts.main_pid('host-2', 'agent').strip()}/cmdline").stdout
    assert sorted(hosts.on("host-2", "ls /opt/moorings/releases").stdout.split()) == sorted([first, second])
    (container,) = hosts.items("pods")["steady"]["status"]["containerStatuses"]
    assert container["ready"] and container["restartCount"] == 0
    assert "already" in hosts.moorings("cluster upgrade --bundle /root/good")


def test_apply_removes_a_host_only_if_nothing_is_lost_or_it_is_forced(hosts):
    grow(hosts)
    hosts.kubectl(f'run alone --image={DEMO} --overrides=\'{{"spec": {{"nodeName": "worker"}}}}\' -- sleep 3600')
    describe(hosts, SERVER)
    assert "default/alone" in hosts.moorings("apply", code=1)
    assert not hosts.items("nodes")["worker"]["spec"].get("unschedulable")
    hosts.on("host-1", "systemctl stop moorings-server")  # only the server knows that the file has lost a host
    assert "you lose: the node worker" in hosts.moorings("apply --force")
    assert list(hosts.items("nodes")) == ["host-1"] and hosts.leftovers("host-2") == ""


def test_deletion_asks_checks_ownership_and_leaves_nothing(hosts):
    describe(hosts, SERVER)
    assert "pass --yes" in hosts.moorings("cluster delete", code=2)
    describe(hosts, SERVER, name="other")
    assert "belongs to another cluster, shop" in hosts.moorings("cluster delete --yes", code=2)
    assert list(hosts.items("nodes")) == ["host-1"]
    describe(hosts, SERVER)
    hosts.moorings("cluster delete --yes")
    assert hosts.leftovers("host-1") == "" and hosts.on("client", "ls /root/.config/moorings/clusters").stdout == ""
    hosts.moorings("cluster delete --yes")
