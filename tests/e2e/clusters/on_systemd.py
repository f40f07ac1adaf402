"""Runs on the systemd machine: creates a cluster on that machine through its own sshd, deletes it, and prints what was seen."""

import asyncio
import json
import os
import sys
from pathlib import Path

import yaml

from moorings_core.base import programs
from moorings_core.clusters.lifecycle import etcd
from moorings_core.clusters.lifecycle.cluster_text import ClusterFile
from moorings_core.clusters.lifecycle.session import Options, open_session
from moorings_labs.cluster import run
from moorings_labs.image.image_archive import DEMO

from .metal import KUBELET, LEFTOVERS

SECONDS = 1500
ADDRESS = "198.18.9.1"
UNITS = ["moorings-server", "moorings-agent", "moorings-etcd"]
SET_UP = f"""
hostname localhost  # sudo looks its host up, and there is no DNS
ip link add eth0 type veth peer name eth1; ip link set lo up; ip link set eth0 up; ip link set eth1 up
ip address add {ADDRESS}/24 dev eth0; ip route add default via 198.18.9.9
mkdir -p /run/containerd /run/sshd /etc/sudoers.d; ln -s "$1" /run/containerd/containerd.sock; ln -sf "$3" /usr/local/bin/etcd
id sshd || useradd --system sshd
useradd -m -p '*' installer; echo 'installer ALL=(ALL) NOPASSWD:ALL' > /etc/sudoers.d/installer
for key in user host; do ssh-keygen -q -t ed25519 -N '' -f $key; done
install -D -m 644 user.pub ~installer/.ssh/authorized_keys; echo "{ADDRESS} $(cat host.pub)" > known_hosts
printf '[Service]\\nExecStart=%s -D -f /dev/null -h %s\\n' "$2" "$PWD/host" > /etc/systemd/system/ssh.service
systemctl daemon-reload; systemctl start ssh
until ssh-keyscan -t ed25519 {ADDRESS} | grep -q .; do systemctl is-active ssh; done
"""
CLUSTER = {
    "network": {"backend": "routed", "swapTo": ["routed"]},
    "storage": [],
    "kubelet": KUBELET,
    "machines": {
        "ssh": {"user": "installer", "identityFile": "user", "knownHostsFile": "known_hosts", "configFile": "/dev/null"},
        "hosts": [{"address": ADDRESS, "name": "one", "roles": ["server", "node"]}],
    },
}


def moorings(*words):
    return run([sys.executable, "-m", "moorings_core.cli", "cluster", *words, "-f", "metal.yaml"], timeout=2 * SECONDS).stderr


async def add_etcd():
    """One machine gets no etcd from its file, so the unit is tried as a cluster of one member."""
    async with open_session(ClusterFile.load(Path("metal.yaml")), Options()) as session:
        hosts = (await session.survey(session.listed_targets())).hosts
        session.require_fit(hosts, ())
        (host,) = hosts
        flags = etcd.member_flags(host.name, ADDRESS, {host.name: etcd.peer_url(ADDRESS)}, session.uid)
        await etcd.install(host, ADDRESS, flags, await etcd.authority_of(host))


def main(socket, root):
    os.chdir(root)
    run(["sh", "-ec", SET_UP, "sh", socket, *(os.path.realpath(programs.find(name)) for name in ("sshd", "etcd"))], timeout=SECONDS)
    Path("metal.yaml").write_text(yaml.safe_dump(CLUSTER))
    progress = moorings("create", "--check-image", DEMO, "--timeout", str(SECONDS))
    asyncio.run(add_etcd())
    keys = "--cacert ca.crt --cert member.crt --key member.key"
    health = f"cd /etc/moorings/etcd; curl -fsS --retry 100 --retry-delay 1 --retry-all-errors {keys} https://{ADDRESS}:2379/health"
    seen = {
        "checks": [name for name in ("nodes", "service", "dns") if f"  {name}: ok" in progress],
        "etcd": json.loads(run(["sh", "-ec", health], timeout=SECONDS).stdout)["health"],
        "enabled": run(["systemctl", "is-enabled", *UNITS]).stdout.split(),
        "active": run(["systemctl", "is-active", *UNITS]).stdout.split(),
    }
    moorings("delete", "--yes")
    print(json.dumps(seen | {"left": run(["sh", "-c", LEFTOVERS]).stdout}))


if __name__ == "__main__":
    main(*sys.argv[1:])
