"""Three servers and a node are created, shrunk to one and deleted by commands that are killed around every change of every host."""

import pytest

from .metal import metal

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(3000)]
STEPS = "uninstall|install agent|install server|restart moorings-etcd|ca.key|-m venv|ln -sfn|membership.json"
STEPS += "|stop moorings-server|stop moorings-etcd|cluster/member|store.json|clusters.trials"
KILLING_SSH = rf"""#!/bin/bash
case "$*" in *flock*) ;; *) exec /usr/bin/ssh "$@" ;; esac
IFS= read -r script || exit 1
decoded=$(base64 -d <<< "$script")
IFS='|' read -ra steps <<< '{STEPS}'
for step in "${{steps[@]}}" unknown; do [[ $decoded = *"$step"* ]] && break; done
mark="/root/kills/${{@: -2:1}} $step"
mkdir "$mark before" 2>/dev/null && {{ kill -9 $PPID; exit 1; }}
mkdir "$mark after" 2>/dev/null || {{ {{ echo "$script"; cat; }} | /usr/bin/ssh "$@"; exit; }}
{{ echo "$script"; cat; }} | /usr/bin/ssh "$@" >/dev/null 2>&1
kill -9 $PPID
"""
KILLED = 137
HOSTS = [
    {"address": "host-1", "roles": ["server"]},
    {"address": "host-2", "roles": ["server"]},
    {"address": "host-3", "roles": ["server", "node"]},
    {"address": "host-4"},
]


def until_it_survives(hosts, words):
    for kills in range(60):
        done = hosts.moorings(words, code=None)
        if done.returncode != KILLED:
            assert done.returncode == 0
            return kills
    raise AssertionError("the command makes no progress")


def test_killed_commands_leave_no_duplicate_and_no_orphan():
    with metal(4) as hosts:
        hosts.write("/root/bin/ssh", KILLING_SSH)
        hosts.on("client", "chmod +x /root/bin/ssh; mkdir /root/kills")
        hosts.describe(HOSTS)
        hosts.moorings("cluster bundle /root/bundle")
        assert until_it_survives(hosts, "cluster create --bundle /root/bundle") >= 14

        names = [host["address"] for host in HOSTS]
        uid = hosts.items("namespaces")["kube-system"]["metadata"]["uid"]
        for name in names:
            assert uid in hosts.on(name, "cat /opt/moorings/membership.json").stdout
            assert len(hosts.on(name, "ls -A /opt/moorings/releases").stdout.split()) == 1
        assert list(hosts.items("nodes")) == ["host-3", "host-4"]
        assert not hosts.items("secrets -n kube-system --field-selector type=bootstrap.kubernetes.io/token")
        assert len(hosts.items("endpointslices")["kubernetes"]["endpoints"]) == 3

        etcd = "curl -sS --max-time 20 --cacert /etc/moorings/etcd/ca.crt https://$(hostname -I | cut -d' ' -f1):2379/health"
        assert "true" in hosts.on("host-2", f"{etcd} --cert /etc/moorings/etcd/member.crt --key /etc/moorings/etcd/member.key").stdout
        assert hosts.on("host-2", etcd, check=False).returncode != 0

        hosts.on("client", f"{hosts.programs}/kubectl --kubeconfig /root/.config/moorings/clusters/shop-*/kubeconfig get nodes")
        hosts.lab.moorings("node", "poweroff", f"{hosts.lab.name}/host-1")
        hosts.lab.wait_for("a write without the first server", lambda: hosts.kubectl("label node host-4 --overwrite a=b", "host-2"), 120)
        hosts.lab.moorings("node", "start", f"{hosts.lab.name}/host-1")
        hosts.lab.wait_for("the first server after its boot", lambda: hosts.items("nodes")["host-4"]["metadata"]["labels"]["a"], 300)

        hosts.describe(HOSTS[2:])
        assert until_it_survives(hosts, "apply") >= 8
        hosts.moorings("diff")
        assert "etcd" not in hosts.leftovers("host-3")
        assert hosts.items("nodes", "host-3")["host-4"]["metadata"]["labels"]["a"] == "b"

        assert until_it_survives(hosts, "cluster delete --yes") >= 4
        assert {name: hosts.leftovers(name) for name in names} == dict.fromkeys(names, "")
        assert "unknown" not in hosts.on("client", "ls /root/kills").stdout
