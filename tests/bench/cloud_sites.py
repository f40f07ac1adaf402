"""Clouds on loopback with machines, and how ours and upstream's programs are started on them; for bench_clouds."""

from __future__ import annotations

import json
import os
import sys
from collections.abc import Sequence
from pathlib import Path
from types import SimpleNamespace
from typing import Any

from moorings_labs.clouds.aws import AwsDouble
from tests.differential import peers
from tests.support.token_kubeconfig import KUBECONFIG
from tests.upstream.clouds import aws_programs, gce_programs

POD_RANGE = "10.64.0.0/14"
MOORINGS = (sys.executable, "-m", "moorings_core.cli")
FLAGS = ("--leader-elect=false", "--cluster-name=test", "--configure-cloud-routes=false", "--bind-address=127.0.0.1", "--secure-port=0",
         "--concurrent-service-syncs=10")  # fmt: skip


class Aws:
    """AWS' double. Quotas are as high as an account of that size asks for."""

    name, upstream, driver = "aws", "cloud-provider-aws v1.37.1", "aws-ebs-csi-driver v1.63.0"
    place = ("topology.kubernetes.io/zone", "eu-central-1a")
    annotations = {"service.beta.kubernetes.io/aws-load-balancer-type": "nlb"}  # noqa: RUF012

    def __init__(self) -> None:
        self.double: Any = AwsDouble()

    def reset(self) -> None:
        """Start with a new account."""
        self.double.reset()
        self.double.limits.update(dict.fromkeys(("network-load-balancers", "rules-per-security-group"), 1000))

    def machines(self, names: Sequence[str]) -> dict[str, str]:
        """Start machines and return the providerID of each by the name of its node."""
        own = {f"kubernetes.io/cluster/{aws_programs.CLUSTER}": "owned"}
        self.double.ec2.get_default_security_group().add_tags(own)  # upstream's controllers take back only rules of groups with it
        made = self.double.add_instances(names, **own)
        found = [self.double.ec2.get_instance(each) for each in made]
        return {each.private_dns_name: f"aws:///{each.availability_zone}/{each.id}" for each in found}

    def disk_machines(self, count: int) -> list[str]:
        """Start machines in one zone, and return what CSI calls have as their node_id."""
        return self.double.add_instances([f"disks-{number}" for number in range(count)], "eu-central-1a")

    def parameters(self, url: str) -> dict[str, Any]:
        """Return cloud.parameters of ours."""
        vpc = self.double.ec2.default_vpc.id
        return {"region": self.double.region, "endpoint": url, "vpc": vpc, "clusterName": aws_programs.CLUSTER, "routes": "none"}

    def start_upstream(self, directory: Path, kubeconfig: Path, url: str) -> Any:
        """Start upstream's controllers."""
        config = aws_programs.cloud_config(directory, self.double, url)
        own = ("--cloud-provider=aws", f"--kubeconfig={kubeconfig}", f"--cloud-config={config}")
        return aws_programs.Program("aws-cloud-controller-manager", directory, (*FLAGS, *own), **aws_programs.endpoints(self.double, url))

    def start_driver(self, directory: Path, socket: Path, url: str) -> Any:
        """Start the vendor's CSI driver."""
        flags = ("controller", f"--endpoint=unix:{socket}", "--batching=true")
        return aws_programs.Program("aws-ebs-csi-driver", directory, flags, **aws_programs.endpoints(self.double, url))


class Gce:
    """The double of Compute Engine."""

    name, upstream, driver = "gce", "cloud-provider-gcp v0.28.2", "gcp-compute-persistent-disk-csi-driver v1.28.1"
    place = ("topology.gke.io/zone", "europe-west4-a")
    annotations: dict[str, str] = {}  # noqa: RUF012

    def __init__(self) -> None:
        from moorings_labs.clouds.gce import OWNER, GceDouble

        self.double: Any = GceDouble(caller=OWNER)  # upstream's programs call it, too

    def reset(self) -> None:
        """Start with a new project."""
        self.double.reset()

    def machines(self, names: Sequence[str]) -> dict[str, str]:
        """Start machines and return the providerID of each by the name of its node."""
        zones = ("europe-west4-a", "europe-west4-b", "europe-west4-c")
        found = {name: zones[index % len(zones)] for index, name in enumerate(names)}
        for name, zone in found.items():
            self.double.add_instance(name, zone, tags={"items": ["node"]})
        return {name: f"gce://{self.double.project}/{zone}/{name}" for name, zone in found.items()}

    def disk_machines(self, count: int) -> list[str]:
        """Start machines in one zone, and return what CSI calls have as their node_id."""
        names = [f"disks-{number}" for number in range(count)]
        for name in names:
            self.double.add_instance(name, "europe-west4-a")
        return [f"projects/{self.double.project}/zones/europe-west4-a/instances/{name}" for name in names]

    def parameters(self, url: str) -> dict[str, Any]:
        """Return cloud.parameters of ours."""
        return {"project": self.double.project, "region": "europe-west4", "endpoint": url, "nodeTags": ["node"], "routes": "none"}

    def start_upstream(self, directory: Path, kubeconfig: Path, url: str) -> Any:
        """Start upstream's controllers."""
        place: Any = SimpleNamespace(url=url, project=self.double.project, get=self.double.get)
        own = ("--cloud-provider=gce", f"--kubeconfig={kubeconfig}", f"--cloud-config={gce_programs.cloud_config(directory, place)}")
        return gce_programs.Program("gce-controller-manager", directory, place, *FLAGS, *own)

    def start_driver(self, directory: Path, socket: Path, url: str) -> Any:
        """Start the vendor's CSI driver."""
        place: Any = SimpleNamespace(url=url, project=self.double.project, get=self.double.get)
        config = gce_programs.cloud_config(directory, place)
        flags = ("--run-node-service=false", f"--endpoint=unix:{socket}", f"--compute-endpoint={url}", f"--cloud-config={config}")
        return gce_programs.Program("gce-pd-csi-driver", directory, place, *flags)


def start_ours(site: Any, directory: Path, kubeconfig: Path, url: str) -> Any:
    """Start `moorings cloud run`."""
    config = directory / "cloud.yaml"
    cluster = {"cloud": {"backend": site.name, "parameters": site.parameters(url)}, "network": {"podCIDRs": [POD_RANGE]}, "storage": []}
    config.write_text(json.dumps(cluster))
    flags = ("--kubeconfig", str(kubeconfig), "--config", str(config), "--no-leader-elect")
    return program("controllers", directory, "cloud", "run", *flags)


def start_our_driver(site: Any, directory: Path, socket: Path, url: str) -> Any:
    """Start `moorings csi` for the cloud's disks."""
    place = {"project": site.double.project} if site.name == "gce" else {"region": site.double.region}
    parameters = [f"--parameter={name}={value}" for name, value in {**place, "endpoint": url, "cluster": "test"}.items()]
    return program("driver", directory, "csi", "--endpoint", f"unix://{socket}", "--pool", site.name, "--role", "controller", *parameters)


def program(name: str, directory: Path, *arguments: str) -> Any:
    """Start a verb of moorings; it has the methods of upstream's programs."""
    return aws_programs.Program(name, directory, (*MOORINGS[1:], *arguments), path=Path(MOORINGS[0]))


def write_kubeconfig(directory: Path, server: peers.Peer) -> Path:
    """Write a kubeconfig for an API server."""
    file = directory / "kubeconfig"
    file.write_text(KUBECONFIG % (server.port, peers.TOKEN))
    return file


def own_network() -> None:
    """Go on in a network with nothing but loopback: programs of others may ask for what they like."""
    if len(Path("/proc/net/route").read_text().splitlines()) > 1:
        again = f"ip link set lo up && exec {sys.executable} -m tests.bench.bench_clouds {' '.join(sys.argv[1:])}"
        os.execvp("unshare", ["unshare", "--net", "sh", "-c", again])
