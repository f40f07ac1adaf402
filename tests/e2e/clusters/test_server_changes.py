"""The servers of one cluster grow, get lost, shrink and are restored, while a pod runs throughout."""

import json
import re

import pytest

from moorings_labs.image.image_archive import DEMO

from .metal import metal

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(2400)]
NODES = {1, 2}


def describe(hosts, *servers):
    roles = {"server": servers, "node": NODES}
    numbers = sorted({*servers, *NODES})
    hosts.describe([{"address": f"host-{n}", "roles": [role for role in roles if n in roles[role]]} for n in numbers])


def kubectl(hosts, words):
    """With the workstation's kubeconfig, which has to follow."""
    return hosts.on("client", f"{hosts.programs}/kubectl --kubeconfig /root/.config/moorings/clusters/shop-*/kubeconfig {words}").stdout


def require_servers(hosts, count):
    def serving():
        return kubectl(hosts, "get endpointslice kubernetes -o 'jsonpath={.endpoints[*].addresses[0]}'").split()

    hosts.lab.wait_for(f"{count} servers", lambda: len(serving()) == count, 120)
    assert kubectl(hosts, "exec steady -- cat /tmp/mark") == "first\n"


def power(hosts, verb, host):
    hosts.lab.moorings("node", verb, f"{hosts.lab.name}/{host}")


def grow_to_three(hosts):
    describe(hosts, 1, 2, 3)
    assert "the store moves from sqlite to etcd" in hosts.moorings("apply --dry-run")
    assert hosts.leftovers("host-3") == ""
    hosts.moorings("apply")
    require_servers(hosts, 3)


def await_problems(hosts, *topics):
    def problems():
        records = json.loads(hosts.moorings("cluster status -o json", code=None).stdout)
        return {record["topic"] for record in records} & {"servers", "store"}

    hosts.lab.wait_for(f"the problems {topics}", lambda: problems() == set(topics), 120)


def stop_a_server_and_its_member(hosts):
    hosts.on("host-3", "systemctl stop moorings-server; systemctl stop moorings-etcd")
    await_problems(hosts, "servers", "store")
    hosts.moorings("apply")
    await_problems(hosts)


def replace_the_first_by_another_host(hosts):
    power(hosts, "poweroff", "host-1")
    hosts.lab.wait_for("the status from another server", lambda: "2 running" in hosts.moorings("cluster status", code=1), 120)
    saved = f"{hosts.programs}/moorings cluster status --kubeconfig /root/.config/moorings/clusters/shop-*/kubeconfig"
    assert "2 running" in hosts.on("client", saved, check=False).stdout
    describe(hosts, 2, 3, 4)
    assert "host-1, host-2, host-3 -> host-2, host-3, host-4" in hosts.moorings("apply")
    require_servers(hosts, 3)
    hosts.moorings("diff")


def shrink_to_one(hosts):
    describe(hosts, 4)
    assert "the store moves from etcd to sqlite" in hosts.moorings("apply")
    require_servers(hosts, 1)
    await_problems(hosts)
    assert hosts.leftovers("host-3") == ""
    assert not re.search("etcd|moorings-server|pki", hosts.leftovers("host-2"))
    assert "etcd" not in hosts.leftovers("host-4")


def restore_by_hand_while_a_node_is_off(hosts):
    backup = hosts.on("host-4", "/usr/local/bin/moorings backup /root/backup >&2; base64 /root/backup").stdout
    power(hosts, "poweroff", "host-4")
    describe(hosts, 3)
    assert "`moorings cluster restore -f metal.yaml BACKUP`" in hosts.moorings("apply", code=2)
    hosts.on("host-3", "mv /var/lib/moorings/server /root/logs")  # of its time as a server
    hosts.on("host-3", f"base64 -d > /root/backup; {hosts.programs}/moorings restore /root/backup", stdin=backup)
    assert "host-1 is left as it is" in hosts.moorings("apply")
    require_servers(hosts, 1)


def bring_the_first_back_as_a_node(hosts):
    power(hosts, "start", "host-1")
    hosts.lab.wait_for("sshd", lambda: hosts.on("client", "ssh host-1 echo up").stdout, 120)
    assert "stop its outdated server" in hosts.moorings("apply")
    hosts.on("host-1", "ls /var/lib/moorings-aside/*/server/pki/ca.key /var/lib/moorings-aside/*/moorings-etcd/member")
    kubectl(hosts, "wait node/host-1 node/host-2 --for=condition=Ready --timeout=0")
    hosts.moorings("diff")


def test_servers_change_while_a_pod_keeps_running():
    with metal(4) as hosts:
        describe(hosts, 1)
        hosts.moorings("cluster create --no-check")
        kubectl(hosts, f'run steady --image={DEMO} --overrides=\'{{"spec": {{"nodeName": "host-2"}}}}\' -- sleep 3600')
        kubectl(hosts, "wait pod/steady --for=condition=Ready --timeout=120s")
        kubectl(hosts, "exec steady -- sh -c 'mkdir -p /tmp; echo first > /tmp/mark'")
        grow_to_three(hosts)
        stop_a_server_and_its_member(hosts)
        replace_the_first_by_another_host(hosts)
        shrink_to_one(hosts)
        restore_by_hand_while_a_node_is_off(hosts)
        bring_the_first_back_as_a_node(hosts)
