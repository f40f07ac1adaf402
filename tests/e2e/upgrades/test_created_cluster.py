"""A cluster that an earlier release created on hosts: that of the last release is upgraded under load, and an older one is refused."""

import sys
from contextlib import contextmanager
from pathlib import Path

import pytest
import yaml

from moorings_core.base.release import VERSION
from moorings_labs.image.image_archive import DEMO
from tests.e2e.clusters.metal import metal
from tests.e2e.lab import places
from tests.interface.releases import LAST
from tests.upgrades import clients, release

from .test_too_old import REFUSAL, TOO_OLD

pytestmark = [
    pytest.mark.lab,
    pytest.mark.long,
    pytest.mark.timeout(2400),
    pytest.mark.skipif(not release.is_in_history(), reason="needs the repository's history"),
]
PROGRAMS = Path(sys.executable).parent
HOSTS = ("host-1", "host-2")
NODE_PORT = 30080
SERVE_AND_WRITE = """
echo one > /data/name; httpd -p 8080 -h /data; number=0
while number=$((number + 1)); do echo $number >> /data/ledger && sync /data/ledger || exit 1; sleep 0.1; done
"""
WORKLOAD = [
    {
        "apiVersion": "v1",
        "kind": "PersistentVolumeClaim",
        "metadata": {"name": "data"},
        "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "64Mi"}}},
    },
    {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": "shop", "labels": {"app": "shop"}},
        "spec": {
            "nodeSelector": {"kubernetes.io/hostname": "host-2"},
            "containers": [
                {
                    "name": "shop",
                    "image": DEMO,
                    "command": ["sh", "-c", SERVE_AND_WRITE],
                    "readinessProbe": {"httpGet": {"path": "/name", "port": 8080}, "timeoutSeconds": 10},
                    "volumeMounts": [{"name": "data", "mountPath": "/data"}],
                }
            ],
            "volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}],
        },
    },
    {
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": {"name": "shop"},
        "spec": {"type": "NodePort", "selector": {"app": "shop"}, "ports": [{"port": 8080, "nodePort": NODE_PORT}]},
    },
]


@contextmanager
def created_by(commit):
    """Yield hosts with a cluster of that commit. Further commands are those of the working tree."""
    with metal(len(HOSTS), release.install(commit) / "bin") as hosts:
        entries = [{"address": "host-1", "roles": ["server", "node"]}, {"address": "host-2"}]
        hosts.describe(entries, network={"podCIDRs": ["172.28.0.0/16"]})
        hosts.moorings("cluster create --no-check")
        hosts.programs = PROGRAMS
        yield hosts


def agent_versions(hosts):
    return {node["status"]["nodeInfo"]["kubeletVersion"].partition("+moorings.")[2] for node in hosts.items("nodes").values()}


def ledger(hosts):
    return [int(line) for line in hosts.kubectl("exec shop -- cat /data/ledger").split()]


def state_of(hosts):
    files = "cat /etc/systemd/system/moorings-*.service; ls /opt/moorings/releases"
    return [(hosts.main_pid(host, "server"), hosts.main_pid(host, "agent"), hosts.on(host, files).stdout) for host in HOSTS]


def test_a_cluster_of_the_last_release_is_upgraded_without_a_failed_request_or_a_lost_write():
    with created_by(LAST.commit) as hosts:
        hosts.write("/root/shop.yaml", yaml.safe_dump_all(WORKLOAD), host="host-1")
        hosts.kubectl("apply -f /root/shop.yaml")
        hosts.kubectl("wait pod/shop --for=condition=Ready --timeout=180s")
        assert agent_versions(hosts) == {LAST.version}
        (address,) = (each["address"] for each in hosts.items("nodes")["host-1"]["status"]["addresses"] if each["type"] == "InternalIP")
        way = places.node(hosts.lab, "client").netns, f"{address}:{NODE_PORT}"
        hosts.lab.wait_for("an answer of the Service", lambda: clients.is_served(*way))
        written = ledger(hosts)

        with clients.asking(*way) as results:
            hosts.moorings("cluster upgrade")

        print(dict(results))
        assert results.keys() == {clients.ANSWERED}
        assert agent_versions(hosts) == {VERSION}
        (container,) = hosts.items("pods")["shop"]["status"]["containerStatuses"]
        assert (container["ready"], container["restartCount"]) == (True, 0)
        numbers = ledger(hosts)
        assert len(numbers) > len(written)
        assert numbers == list(range(1, len(numbers) + 1))
        assert "already" in hosts.moorings("cluster upgrade")
        assert hosts.moorings("apply").endswith("the cluster already matches the file\n")


def test_a_cluster_of_an_older_release_is_refused_before_anything_changes():
    with created_by(TOO_OLD) as hosts:
        before = state_of(hosts)
        assert REFUSAL + "host-1, host-2" in hosts.moorings("cluster upgrade", code=2)
        for host, role in (("host-1", "server"), ("host-2", "agent")):
            done = hosts.on(host, f"{PROGRAMS}/moorings install {role}", check=False)
            assert (done.returncode, REFUSAL in done.stderr) == (2, True), done
        assert state_of(hosts) == before

        hosts.on("host-1", "systemctl stop moorings-server")
        done = hosts.on("host-2", f"{PROGRAMS}/moorings install agent", check=False)
        assert (done.returncode, "other code than this runs on host-2" in done.stderr) == (2, True), done
        assert state_of(hosts)[1] == before[1]
