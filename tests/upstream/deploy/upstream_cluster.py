"""A lab with upstream's Kubernetes and none of moorings' backends, for the chart."""

from __future__ import annotations

import json
import os
from dataclasses import dataclass
from pathlib import Path

import yaml

from moorings_labs.cluster import Cluster, run
from moorings_labs.image.image_archive import Image, write_archive
from tests.support import upstream_versions

from .images import CHART, UPSTREAM, chart_image, require

NETWORK = f"100.{65 + os.getpid() // 256 % 60}.{os.getpid() % 256}"
"""The first three numbers of the lab's addresses. Suites that run side by side need different ones"""
HOSTS = {"host-1": f"{NETWORK}.10", "host-2": f"{NETWORK}.11"}
SERVER = HOSTS["host-1"]
CLIENT = "client"
OUTSIDE = f"{NETWORK}.12"
PODS = "10.244.0.0/16"
SERVICES = "10.111.0.0/16"
IPV6_PODS = "fd44::/56"
IPV6_SERVICES = "fd11::/112"
AUDIT_POLICY = {
    "apiVersion": "audit.k8s.io/v1",
    "kind": "Policy",
    "omitStages": ["RequestReceived"],
    "rules": [{"level": "Metadata", "userGroups": ["system:serviceaccounts:moorings"]}],
}
NAMESPACE = "moorings"
REFERENCE_PLUGINS = "cp /usr/lib/cni/* /opt/cni/bin"


@dataclass(frozen=True, slots=True)
class UpstreamCluster(Cluster):
    directory: Path = Path()
    version: str = upstream_versions.NEWEST

    def helm(self, *words: str, check: bool = True):
        command = [str(UPSTREAM / "helm"), f"--kubeconfig={self.kubeconfig}", f"--namespace={NAMESPACE}", *words]
        return run(command, check=check, timeout=900, env={"HOME": str(self.directory)})

    def release(self, values: dict, *, check: bool = True, wait: bool = True):
        """Install or upgrade the chart."""
        if self.version < "1.33":  # no ServiceCIDR objects
            values = values | {"services": {"CIDRs": [SERVICES], **values.get("services", {})}}
        file = self.directory / "values.yaml"
        file.write_text(yaml.safe_dump(values))
        flags = ["--install", "--create-namespace", f"--values={file}", "--timeout=14m", *(["--wait"] if wait else [])]
        return self.helm("upgrade", "moorings", str(CHART), *flags, check=check)

    def command(self, *words: str):
        """Run `moorings WORDS` as the administrator."""
        return self.moorings(*words, timeout=900)

    def shell(self, host: str, script: str) -> str:
        return self.moorings("exec", host, "--", "sh", "-ec", script, timeout=600).stdout

    def load_image(self, archive: Path) -> None:
        self.moorings("image", "load", str(archive), timeout=600)

    def forbidden_requests(self) -> set[str]:
        """Return what RBAC has refused the chart's service accounts."""
        events = map(json.loads, self.shell("host-1", "grep '\"forbid\"' /var/log/audit.log || true").splitlines())
        return {f"{event['user']['username']} {event['verb']} {event['requestURI']}" for event in events}


def cluster_file(version: str, directory: Path, *, dual_stack: bool = False, allocates: bool = True, kube_proxy: bool = False) -> dict:
    """allocates: Nodes get spec.podCIDRs."""
    (directory / "audit.json").write_text(json.dumps(AUDIT_POLICY))
    flags = {"apiserver": {"audit-policy-file": str(directory / "audit.json"), "audit-log-path": "/var/log/audit.log"}}
    return {
        "network": {"podCIDRs": [PODS, IPV6_PODS] if dual_stack else [PODS], "allocateNodeCIDRs": allocates},
        "services": {"CIDRs": [SERVICES, IPV6_SERVICES] if dual_stack else [SERVICES]},
        "lab": {
            "profile": "default",
            "subnet": f"{NETWORK}.0/24",
            "kubernetes": upstream_versions.section(version, backends=False, kubeProxy=kube_proxy, flags=flags),
            "nodes": [{"name": "host-1", "roles": ["server", "node"]}, {"name": "host-2"}],
            "hosts": [{"name": CLIENT}],
        },
    }


def start(make_lab, version: str, directory: Path, *, packages: str = "", **options) -> UpstreamCluster:
    """Start the cluster, with busybox and the chart's image on its nodes. packages: more of Debian's for the image."""
    require("helm")
    image = chart_image(packages)
    cluster = UpstreamCluster(make_lab(cluster_file(version, directory, **options)).name, directory, version)
    write_archive(directory / "busybox.tar", Image(("docker.io/library/busybox:1.37",)))
    for archive in (directory / "busybox.tar", image):
        cluster.load_image(archive)
    return cluster
