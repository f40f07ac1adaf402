"""The whole life of hosts that have other software: Docker's rules, a second NIC, a firewall, another CNI's files, other containers."""

import json
import shutil
import sys

import pytest
import yaml

from moorings_labs.like import client
from tests.e2e.clusters.metal import KUBELET, metal

pytestmark = [pytest.mark.lab, pytest.mark.slow, pytest.mark.timeout(1500)]
HOSTS = ("host-1", "host-2")
USE = """
ip link add mgmt0 up type veth peer name mgmt1; ip link set mgmt1 up; ip address add 192.0.2.2/24 dev mgmt0
ip route add {client} via $(ip route show default | cut -d' ' -f3)
ip route replace default via 192.0.2.1
iptables-nft -P FORWARD DROP; iptables-nft -A FORWARD -s 172.17.0.0/16 -j ACCEPT
nft add table inet own
mkdir -p /usr/lib/cni /etc/cni/net.d /etc/containerd/certs.d /var/log/pods/other /var/lib/moorings/server
echo old > /var/log/pods/other/0.log; echo old > /usr/lib/cni/bridge; echo saved > /var/lib/moorings/server/my.backup
ln -s {haproxy} /usr/local/sbin/haproxy
ctr -n k8s.io run -d --runc-binary {runtime} --cgroup /other moorings.dev/busybox:1 other sleep 7200
"""
STATE = """
{python} -c 'from moorings_labs.host import leak_check
for r in sorted(leak_check.read()):
    if r.kind != "loop" and "leak_check" not in r.name and not r.name.startswith(("/var/lib/containerd/", "/run/containerd/")):
        print(r.kind, r.name)'
nft -s list ruleset; ip rule; pgrep -a 'haproxy|bird' || true
find /etc/systemd/system /etc/moorings /usr/lib/cni /var/log/pods /var/log/containers /etc/containerd 2>/dev/null | sort
ctr -n k8s.io tasks list
"""
WORKLOAD = """
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 32Mi}}}
---
apiVersion: v1
kind: Pod
metadata: {name: db}
spec:
  nodeSelector: {kubernetes.io/hostname: host-1}
  tolerations: [{key: edge}]
  containers:
  - name: main
    image: moorings.dev/busybox:1
    command: [sh, -c, "trap 'echo stopped-cleanly > /data/last; exit' TERM; sleep 3600 & wait"]
    volumeMounts: [{name: data, mountPath: /data}]
  volumes: [{name: data, persistentVolumeClaim: {claimName: data}}]
---
apiVersion: v1
kind: Pod
metadata: {name: web, labels: {app: web}}
spec:
  nodeName: host-2
  containers:
  - {name: main, image: "moorings.dev/busybox:1", command: [sh, -c, "mkdir /w; echo web > /w/index.html; exec httpd -f -p 80 -h /w"]}
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {type: NodePort, selector: {app: web}, ports: [{port: 80, nodePort: 30080}]}
"""
CLUSTER = {
    "kubelet": KUBELET | {"registryMirrors": {"registry.example.com": ["https://mirror.example.com"]}},
    "storage": [{"name": "local", "backend": "image", "default": True}],
    "gateway": {"backend": "haproxy"},
    "cloud": {"backend": "metal", "parameters": {"pools": [{"name": "all", "addresses": ["198.51.100.0/28"]}]}},
}


def moorings(hosts, host, words, code=0):
    done = hosts.on(host, f"{hosts.programs}/moorings {words}", check=False)
    assert code is None or done.returncode == code, done.stdout + done.stderr
    return done.stdout + done.stderr


def state(hosts, host):
    return hosts.on(host, STATE.format(python=sys.executable)).stdout.splitlines()


def address(hosts, host):
    return json.loads(hosts.on(host, "ip -j -4 address show eth0").stdout)[0]["addr_info"][0]["local"]


def status(hosts):
    return moorings(hosts, "host-1", "cluster status", None)


def status_says(hosts, text, *, wanted=True):
    hosts.lab.wait_for(f"{text} in the status", lambda: (text in status(hosts)) is wanted, timeout=180)


def fetch_web(hosts):
    return hosts.kubectl("exec db -- sh -c 'timeout 4 wget -qO- web || true'")


def test_used_hosts_from_installation_to_removal():
    with metal(2) as hosts:
        for host in HOSTS:
            hosts.on(
                host, USE.format(client=client.ADDRESS.partition("/")[0], haproxy=shutil.which("haproxy"), runtime=shutil.which("runc"))
            )
        before = {host: state(hosts, host) for host in HOSTS}
        install(hosts)
        see_other_programs_reported(hosts)
        move_the_server(hosts)
        uninstall_the_node(hosts, before["host-2"])
        uninstall_the_server(hosts, before["host-1"])


def install(hosts):
    server = address(hosts, "host-1")
    hosts.write("/root/cluster.yaml", yaml.safe_dump(CLUSTER), "host-1")
    assert "--advertise 192.0.2.2" in moorings(hosts, "host-1", "install server --config /root/cluster.yaml"), "the wrong NIC"
    moorings(hosts, "host-1", f"install server --advertise {server}")
    moorings(hosts, "host-1", f"credentials host-1 --address {server} --server 127.0.0.1 --out /etc/moorings")
    moorings(hosts, "host-1", f"install agent --node-ip {server} -- --taint edge:NoSchedule")
    token = moorings(hosts, "host-1", "token create").split()[0]
    assert f"--node-ip {address(hosts, 'host-2')}" in moorings(hosts, "host-2", f"install agent --join {server} --token {token}")
    assert {"key": "edge", "effect": "NoSchedule"} in hosts.items("nodes")["host-1"]["spec"]["taints"]
    hosts.write("/root/workload.yaml", WORKLOAD, "host-1")
    hosts.kubectl("apply -f /root/workload.yaml")
    hosts.kubectl("wait --for=condition=Ready --timeout=200s pod/db pod/web")
    ask = f"curl -fs -m 3 http://{server}:30080"
    hosts.lab.wait_for("the NodePort behind Docker's policy", lambda: hosts.on("client", ask, check=False).stdout == "web\n", timeout=90)


def see_other_programs_reported(hosts):
    hosts.write("/etc/cni/net.d/10-flannel.conflist", "{}", "host-2")
    status_says(hosts, "10-flannel.conflist")
    status_says(hosts, "host-2 is not Ready")  # containerd can't load the file, so web leaves its Service for a while
    hosts.on("host-2", "rm /etc/cni/net.d/10-flannel.conflist")
    status_says(hosts, "2 of 2 Ready")
    hosts.lab.wait_for("web is back in its Service", lambda: fetch_web(hosts) == "web\n", timeout=90)
    hosts.on("host-2", "nft 'add chain inet own forward { type filter hook forward priority 0; policy drop; }'")

    def is_reported():
        """The agent reports only a period in which packets were lost and none passed."""
        assert fetch_web(hosts) != "web\n"
        return "inet own forward" in status(hosts)

    hosts.lab.wait_for("the firewall's chain in the status", is_reported, timeout=180)
    hosts.on("host-2", "nft delete chain inet own forward")
    assert hosts.kubectl("exec db -- wget -qO- web") == "web\n"
    status_says(hosts, "firewall", wanted=False)


def move_the_server(hosts):
    new = address(hosts, "host-1").rpartition(".")[0] + ".99"
    container = hosts.items("pods")["web"]["status"]["containerStatuses"][0]["containerID"]
    hosts.on("host-1", f"ip address add {new}/24 dev eth0")
    moorings(hosts, "host-1", f"install server --advertise {new} -- --bind {new}")
    assert f"now uses the server https://{new}:6443" in moorings(hosts, "host-2", f"install agent --join {new}")
    assert hosts.items("pods")["web"]["status"]["containerStatuses"][0]["containerID"] == container
    hosts.on("host-1", f"ip address del {new}/24 dev eth0")


def uninstall_the_node(hosts, before):
    """The server is out of reach by now, and the first run is killed in the middle."""
    assert "add --yes" in moorings(hosts, "host-2", "uninstall </dev/null", 2)
    assert "stop and remove the pods default/web" in moorings(hosts, "host-2", "uninstall --dry-run")
    assert hosts.on("host-2", "systemctl is-active moorings-agent").stdout == "active\n"
    kill = "grep -q -m1 '^unmount' /root/out; kill -9 $!"
    hosts.on("host-2", f"mkfifo /root/out; {hosts.programs}/moorings uninstall --yes >/root/out 2>&1 & {kill} || true; wait")
    assert "moorings-agent.service" in moorings(hosts, "host-2", "uninstall --yes")
    assert state(hosts, "host-2") == before
    assert "moorings is not installed" in moorings(hosts, "host-2", "uninstall --yes")


def uninstall_the_server(hosts, before):
    volume = hosts.on("host-1", "find /var/lib/moorings/agent/volumes/image/volumes -type f").stdout.strip()
    assert hosts.on("host-1", f"losetup -j {volume}").stdout
    output = moorings(hosts, "host-1", "uninstall --yes")
    assert "kept /var/lib/moorings/agent/volumes" in output and "kept /var/lib/moorings/server/my.backup" in output
    assert not hosts.on("host-1", f"losetup -j {volume}").stdout
    hosts.on("host-1", f"grep -q stopped-cleanly {volume}")
    moorings(hosts, "host-1", "uninstall --yes --delete-data")
    assert state(hosts, "host-1") == before
