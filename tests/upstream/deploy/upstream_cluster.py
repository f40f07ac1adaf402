"""Upstream's Kubernetes on the bare hosts of a lab: control plane and kubelets, without a CNI plugin and without kube-proxy."""

from __future__ import annotations

import json
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

import yaml

from moorings_core.base.pki.authority import Authority
from moorings_labs import layout
from moorings_labs.cluster import Cluster, run
from moorings_labs.image.image_archive import Image, write_archive
from moorings_labs.networking.network import NETNS

from .images import CHART, UPSTREAM, chart_image, require

HOSTS = {"host-1": "192.168.77.11", "host-2": "192.168.77.12"}
MACHINES = {"machines": {"hosts": [{"name": name, "address": address} for name, address in HOSTS.items()]}}
SERVER = HOSTS["host-1"]
PODS = "10.244.0.0/16"
SERVICES = "10.111.0.0/16"
IPV6_HOSTS = {"host-1": "fd77::11", "host-2": "fd77::12"}
IPV6_PODS = "fd44::/56"
IPV6_SERVICES = "fd11::/112"
PROGRAMS = ("etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet", "helm")
DIRECTORY = "/etc/kubernetes"
CA = f"{DIRECTORY}/apiserver.crt"
USERS = {"admin": "system:masters"} | {f"system:node:{name}": "system:nodes" for name in HOSTS}
KUBELET = {
    "apiVersion": "kubelet.config.k8s.io/v1beta1",
    "kind": "KubeletConfiguration",
    "failCgroupV1": False,
    "failSwapOn": False,
    "cgroupDriver": "cgroupfs",
    "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}},
    "authorization": {"mode": "AlwaysAllow"},
    "resolvConf": "",
    "clusterDNS": ["10.111.0.10"],
    "clusterDomain": "cluster.local",
    "evictionHard": {"memory.available": "1Mi"},
    "imageGCHighThresholdPercent": 100,
    "localStorageCapacityIsolation": False,
    "makeIPTablesUtilChains": False,
}
AUDIT_POLICY = {
    "apiVersion": "audit.k8s.io/v1",
    "kind": "Policy",
    "omitStages": ["RequestReceived"],
    "rules": [{"level": "Metadata", "userGroups": ["system:serviceaccounts:moorings"]}],
}
NAMESPACE = "moorings"


@dataclass(frozen=True, slots=True)
class UpstreamCluster(Cluster):
    """Clients run in the first host's network, with the machine's files."""

    directory: Path = Path()

    @property
    def kubeconfig(self) -> Path:
        return self.directory / "admin.kubeconfig"

    def in_network(self, *command: str) -> list[str]:
        return ["nsenter", f"--net={NETNS / layout.find(self.name).namespace('host-1')}", *command]

    def kubectl_command(self) -> list[str]:
        return self.in_network("kubectl", f"--kubeconfig={self.kubeconfig}", f"--cache-dir={self.directory}/cache")

    def helm(self, *words: str, check: bool = True):
        command = self.in_network(str(UPSTREAM / "helm"), f"--kubeconfig={self.kubeconfig}", f"--namespace={NAMESPACE}", *words)
        return run(command, check=check, timeout=900, env={"HOME": str(self.directory)})

    def release(self, values: dict, *, check: bool = True, wait: bool = True):
        """Install or upgrade the chart."""
        file = self.directory / "values.yaml"
        file.write_text(yaml.safe_dump(values))
        flags = ["--install", "--create-namespace", f"--values={file}", "--timeout=14m", *(["--wait"] if wait else [])]
        return self.helm("upgrade", "moorings", str(CHART), *flags, check=check)

    def command(self, *words: str):
        """Run `moorings WORDS` as the administrator."""
        return run(self.in_network(sys.executable, "-m", "moorings_core.cli", *words, f"--kubeconfig={self.kubeconfig}"), timeout=900)

    def shell(self, host: str, script: str) -> str:
        return self.moorings("exec", host, "--", "sh", "-ec", script, timeout=600).stdout

    def load_image(self, archive: Path) -> None:
        for host in HOSTS:
            self.shell(host, f"ctr -n k8s.io images import {archive}")

    def forbidden_requests(self) -> set[str]:
        """Return what RBAC has refused the chart's service accounts."""
        events = map(json.loads, self.shell("host-1", "grep '\"forbid\"' /var/log/audit.log || true").splitlines())
        return {f"{event['user']['username']} {event['verb']} {event['requestURI']}" for event in events}


def start(name: str, directory: Path, *, packages: str = "", dual_stack: bool = False, allocates: bool = True) -> UpstreamCluster:
    """Start the cluster on an empty lab of MACHINES, with busybox and the chart's image on its nodes.

    packages: more of Debian's for the image; allocates: Nodes get spec.podCIDRs.
    """
    require(*PROGRAMS)
    cluster = UpstreamCluster(name, directory)
    cluster.kubeconfig.write_text(_kubeconfig("admin"))
    image = chart_image(packages)
    _start_api_server(cluster, f"{SERVICES},{IPV6_SERVICES}" if dual_stack else SERVICES)
    busybox = directory / "busybox.tar"
    write_archive(busybox, Image(("docker.io/library/busybox:1.37",)))
    for archive in (busybox, image):
        cluster.load_image(archive)
    cluster.wait_for("the API server", lambda: not cluster.kubectl("get", "--raw=/readyz", check=False).returncode, timeout=300)
    common = f"--kubeconfig={DIRECTORY}/admin --secure-port=0 --leader-elect=false"
    keys = f"--service-account-private-key-file={DIRECTORY}/sa.key --root-ca-file={CA}"
    pods = f"{PODS},{IPV6_PODS}" if dual_stack else PODS
    ranges = f"--allocate-node-cidrs={str(allocates).lower()} --cluster-cidr={pods} --node-monitor-grace-period=300s"
    start_unit(cluster, "host-1", "kube-controller-manager", f"{common} {keys} {ranges}", {"admin": _kubeconfig("admin")})
    start_unit(cluster, "host-1", "kube-scheduler", common)
    for host, address in HOSTS.items():
        if dual_stack:
            cluster.shell(host, f"ip address add {IPV6_HOSTS[host]}/64 dev $(ip -o address show to {address} | cut -d' ' -f2) nodad")
        addresses = f"{address},{IPV6_HOSTS[host]}" if dual_stack else address
        flags = f"--config={DIRECTORY}/kubelet.yaml --kubeconfig={DIRECTORY}/node --node-ip={addresses} --housekeeping-interval=60s"
        start_unit(cluster, host, "kubelet", flags, {"kubelet.yaml": json.dumps(KUBELET), "node": _kubeconfig(f"system:node:{host}")})
    cluster.wait_for("both Nodes", lambda: ["podCIDR" in node["spec"] for node in cluster.get("nodes")["items"]] == [allocates] * 2, 300)
    return cluster


def _start_api_server(cluster: UpstreamCluster, services: str) -> None:
    start_unit(cluster, "host-1", "etcd", "--data-dir=/run/etcd --unsafe-no-fsync --log-level=error")
    front_proxy = Authority.create("front-proxy")
    certificate, key = front_proxy.issue("front-proxy-client").write(cluster.directory, "front-proxy")
    files = {
        "front-proxy-ca.crt": front_proxy.cert_pem.decode(),
        "front-proxy.crt": certificate.read_text(),
        "front-proxy.key": key.read_text(),
        "sa.key": subprocess.check_output(["openssl", "genrsa", "2048"], text=True),
        "tokens.csv": "".join(f"{user}-token,{user},{user},{group}\n" for user, group in USERS.items()),
        "audit.yaml": json.dumps(AUDIT_POLICY),
    }
    flags = f"""
        --etcd-servers=http://127.0.0.1:2379 --advertise-address={SERVER} --cert-dir={DIRECTORY} --service-cluster-ip-range={services}
        --token-auth-file={DIRECTORY}/tokens.csv --authorization-mode=Node,RBAC --enable-admission-plugins=NodeRestriction
        --service-account-issuer=https://kubernetes.default.svc --service-account-key-file={DIRECTORY}/sa.key
        --service-account-signing-key-file={DIRECTORY}/sa.key --allow-privileged --kubelet-preferred-address-types=InternalIP
        --audit-policy-file={DIRECTORY}/audit.yaml --audit-log-path=/var/log/audit.log
        --requestheader-client-ca-file={DIRECTORY}/front-proxy-ca.crt --requestheader-allowed-names=front-proxy-client
        --requestheader-username-headers=X-Remote-User --requestheader-group-headers=X-Remote-Group
        --proxy-client-cert-file={DIRECTORY}/front-proxy.crt --proxy-client-key-file={DIRECTORY}/front-proxy.key
    """
    start_unit(cluster, "host-1", "kube-apiserver", " ".join(flags.split()), files)


def start_unit(cluster: UpstreamCluster, host: str, program: str, flags: str, files: dict[str, str] | None = None) -> None:
    paths = {f"{DIRECTORY}/{name}": text for name, text in (files or {}).items()}
    paths[f"/etc/systemd/system/{program}.service"] = f"[Service]\nExecStart={UPSTREAM / program} {flags}\nRestart=always\nRestartSec=5\n"
    script = "".join(f"cat > {path} <<'END'\n{text.rstrip()}\nEND\n" for path, text in paths.items())
    cluster.shell(host, f"mkdir -p {DIRECTORY}\n{script}systemctl daemon-reload\nsystemctl start {program}")


def _kubeconfig(user: str) -> str:
    document = {
        "apiVersion": "v1",
        "kind": "Config",
        "clusters": [{"name": "lab", "cluster": {"server": f"https://{SERVER}:6443", "insecure-skip-tls-verify": True}}],
        "users": [{"name": "user", "user": {"token": f"{user}-token"}}],
        "contexts": [{"name": "lab", "context": {"cluster": "lab", "user": "user"}}],
        "current-context": "lab",
    }
    return json.dumps(document)
