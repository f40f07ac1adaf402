"""Deploys kube-proxy and CoreDNS in a new lab with upstream's Kubernetes. Their images are made of the cached programs."""

import asyncio
import re
from pathlib import Path

from moorings_core.base.terminal.progress import step
from moorings_core.ports import dns
from moorings_core.ports.backend import EXTERNAL_NAMES
from moorings_core.ports.cluster import ClusterConfig
from moorings_labs.image import program_image
from moorings_labs.lab import Lab, LabError
from moorings_labs.upstream import keys, release

from . import image_loading, manifests

IN_PACKAGE = Path(__file__).parents[1] / "deploy"
IN_CLONE = Path(__file__).parents[3] / "proxy/deploy"
IMAGE = re.compile(r"image: \S+")


def require_room(config: ClusterConfig) -> None:
    """Raise LabError if a new lab would have two proxies, or two DNS servers."""
    wanted = config.lab.kubernetes
    if wanted.kube_proxy and config.services.backend not in EXTERNAL_NAMES:
        raise LabError("lab.kubernetes.kubeProxy: it replaces moorings' proxy, so also write `services: {backend: external}`")
    if wanted.core_dns and config.services.dns.backend not in EXTERNAL_NAMES:
        raise LabError("lab.kubernetes.coreDNS: it replaces moorings' DNS, so also write `services: {dns: {backend: external}}`")


async def deploy(lab: Lab, timeout: float) -> None:
    """Deploy those that the cluster file asks for, and wait for them if pods have a network. Raises LabError, ImageError."""
    wanted = lab.config.lab.kubernetes
    services = lab.config.services
    if wanted.kube_proxy:
        node = next(plan for plan in lab.plans if plan.is_node)
        words = {"API_SERVER": keys.api_url(node), "POD_CIDRS": ",".join(lab.config.network.pod_cidrs)}
        await _deploy(lab, "kube-proxy", ["{}", "nft"], _manifest("kube-proxy", words), timeout)
    if wanted.core_dns:
        words = {"cluster.local": services.dns.domain, "10.96.0.10": dns.cluster_dns_ip(services.cidrs[0])}
        await _deploy(lab, "coredns", ["{}=/coredns"], f"{_manifest('coredns', words)}---\n{_manifest('kube-dns', words)}", timeout)


def _manifest(name: str, words: dict[str, str]) -> str:
    text = ((IN_PACKAGE if IN_PACKAGE.is_dir() else IN_CLONE) / f"{name}.yaml").read_text()
    for placeholder, value in words.items():
        text = text.replace(placeholder, value)
    return text


async def _deploy(lab: Lab, name: str, sources: list[str], manifest: str, timeout: float) -> None:
    own = release.load(lab.layout)
    assert own
    image = f"moorings.dev/{name}:lab"
    archive = lab.layout.root / f"{name}.tar"
    file = Path(lab.layout.root, f"{name}.yaml")
    with step(name):
        await asyncio.to_thread(program_image.build, image, [source.format(own.programs[name]) for source in sources], archive)
        await image_loading.load(lab, [str(archive)])
        archive.unlink()
        file.write_text(IMAGE.sub(f"image: {image}", manifest))
        can_start = name == "kube-proxy" or lab.config.network.backend not in EXTERNAL_NAMES
        await manifests.apply(lab, [str(file)], timeout, waits=can_start)
