"""What single specs expect around a cluster: CoreDNS, a private registry with a credential provider, a process named kubelet."""

from __future__ import annotations

import json
import shutil
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path

from moorings_labs import layout
from moorings_labs.cluster import Cluster
from moorings_labs.image.image_archive import Image, write_archive
from tests.support import registry

from .images import AGNHOST, PAUSE
from .lists import COREDNS, CREDENTIAL_PROVIDER, FOLDER

MOUNT_PROPAGATION = "Mount propagation should propagate mounts within defined scopes"
PRIVATE_IMAGE = "gcr.io/k8s-authenticated-test/agnhost:2.6"
PROTOCOL = "credentialprovider.kubelet.k8s.io/v1"


@contextmanager
def prepared(lab: Cluster, wanted: Sequence[str], directory: Path) -> Iterator[None]:
    """Set up what the wanted specs expect."""
    nodes = [node["metadata"]["name"] for node in lab.get("nodes")["items"]]
    if any(COREDNS in name for name in wanted):
        lab.apply((FOLDER / "coredns.yaml").read_text().replace("AGNHOST", AGNHOST), "kube-system")
        lab.kubectl("rollout", "status", "deployment/coredns", "-n", "kube-system")
    if any(MOUNT_PROPAGATION in name for name in wanted):
        _name_a_process_kubelet(lab, nodes, directory)
    with ExitStack() as stack:
        if any(CREDENTIAL_PROVIDER in name for name in wanted):
            _private_image(lab, stack, directory / "private")
            for node in nodes:
                _credential_provider(layout.find(lab.name).node_root(node) / "agent/credential-providers")
        yield


def _name_a_process_kubelet(lab: Cluster, nodes: Sequence[str], directory: Path) -> None:
    """The spec finds the agent's mount namespace by `pidof kubelet`; this process is in it, and ends with the node."""
    shutil.copy("/bin/sleep", directory / "kubelet")
    for node in nodes:
        lab.node(node, "setsid", "--fork", "sh", "-c", f"exec {directory}/kubelet infinity </dev/null >/dev/null 2>&1")


def _private_image(lab: Cluster, stack: ExitStack, directory: Path) -> None:
    directory.mkdir()
    write_archive(directory / "image.tar", Image((PRIVATE_IMAGE,), ("/bin/sh", "-c", PAUSE)))
    lab.moorings("image", "load", str(directory / "image.tar"))
    stack.enter_context(registry.serving(lab, "gcr.io", directory, private=True, port=registry.PORT + 1)).push(PRIVATE_IMAGE)
    lab.apply(registry.TOKENS_FOR_NODES)


def _credential_provider(directory: Path) -> None:
    """As upstream's own for this spec, the plugin answers only a request with a token and the account's annotations."""
    auth = {"gcr.io": {"username": registry.USER, "password": registry.PASSWORD}}
    answer = {"apiVersion": PROTOCOL, "kind": "CredentialProviderResponse", "cacheKeyType": "Registry", "auth": auth}
    tokens = {"serviceAccountTokenAudience": "registry", "cacheType": "ServiceAccount", "requireServiceAccount": True}
    tokens["requiredServiceAccountAnnotationKeys"] = ["domain.io/identity-id", "domain.io/identity-type"]
    provider = {
        "name": "plugin",
        "apiVersion": PROTOCOL,
        "matchImages": ["gcr.io"],
        "defaultCacheDuration": "1m",
        "tokenAttributes": tokens,
    }
    directory.mkdir(exist_ok=True)
    (directory / "config.yaml").write_text(json.dumps({"providers": [provider]}))
    (directory / "plugin").write_text(f"#!/bin/sh\ngrep -q 'serviceAccountToken.*123456' && echo '{json.dumps(answer)}'\n")
    (directory / "plugin").chmod(0o755)
