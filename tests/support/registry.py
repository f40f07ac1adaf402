"""A real registry of container images on the machine's side of a lab: Debian's docker-registry, in the place of one out in the world."""

from __future__ import annotations

import gzip
import hashlib
import io
import json
import shutil
import subprocess
import tarfile
import time
import urllib.error
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from moorings_core.base import patience
from moorings_labs import layout as layouts
from moorings_labs.cluster import Cluster
from moorings_labs.image import image_architecture
from tests.support.urls import open_url

from .etcd_process import HERE

STARTS_WITHIN = 90.0
PORT = 5000
OCI = "application/vnd.oci.image"
CONFIGURATION = """
version: 0.1
storage:
  filesystem: {{rootdirectory: {directory}}}
http: {{addr: "{address}"}}
"""
USER, PASSWORD = "me", "secret"
PRIVATE = """
auth:
  htpasswd: {{realm: private, path: {file}}}
"""
KNOWN = "me:$2b$04$8rVbtfZ9ciZukRqnMBEfbuBGaOq0MbDZHiwjByzfBvy4jrB8YMiWq"
"""USER and PASSWORD as a line of an htpasswd file (bcrypt, 16 rounds)"""
TOKENS_FOR_NODES = """
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: registry-tokens}
rules: [{apiGroups: [""], verbs: [request-serviceaccounts-token-audience], resources: [registry]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: registry-tokens}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: registry-tokens}
subjects: [{apiGroup: rbac.authorization.k8s.io, kind: Group, name: "system:nodes"}]
"""
"""Lets nodes request their pods' tokens for the audience `registry`, for credential provider plugins"""
HOSTS = """
server = "http://{address}"
[host."http://{address}"]
  capabilities = ["pull", "resolve"]
"""


class Registry:
    """A registry that the nodes of one lab take for another, say registry.k8s.io."""

    def __init__(self, lab: Cluster, name: str, port: int) -> None:
        self._lab, self._name = lab, name
        self._layout = layouts.find(lab.name)
        self.address = f"{self._layout.address(254)}:{port}"

    @property
    def nodes(self) -> list[str]:
        """The nodes that run pods."""
        return [str(node["metadata"]["name"]) for node in self._lab.get("nodes")["items"]]

    def socket(self, node: str) -> Path:
        """Return the socket of a node's containerd."""
        return self._layout.node_run(node) / "containerd.sock"

    def stand_in(self) -> None:
        """Tell every node that the registry of that name is this one."""
        for node in self.nodes:
            directory = self._layout.registries(node) / self._name
            directory.mkdir(parents=True, exist_ok=True)
            (directory / "hosts.toml").write_text(HOSTS.format(address=self.address))

    def push(self, *images: str) -> None:
        """Give it images that the first node has. A public one does not mind the user."""
        node = self.nodes[0]
        ctr = ["ctr", "--address", str(self.socket(node)), "--namespace", "k8s.io", "images", "push"]
        for image in images:
            there = f"{self.address}/{image.removeprefix(f'{self._name}/')}"
            self._lab.node(node, *ctr, "--plain-http", "--user", f"{USER}:{PASSWORD}", there, image, timeout=120)

    def push_zeros(self, name: str, size: int) -> None:
        """Give a public registry the image NAME:1, whose one layer unpacks to so many bytes. Source: OCI image-spec, manifest.md."""
        with io.BytesIO() as layer, open("/dev/zero", "rb") as zeros:
            with tarfile.open(fileobj=layer, mode="w") as archive:
                entry = tarfile.TarInfo("zeros")
                entry.size = size
                archive.addfile(entry, zeros)
            packed, layers = gzip.compress(layer.getvalue(), 1), {"type": "layers", "diff_ids": [_digest(layer.getvalue())]}
        config = json.dumps({"architecture": image_architecture.native(), "os": "linux", "config": {}, "rootfs": layers}).encode()
        parts = {"config": self._push_blob(name, "config.v1+json", config), "layers": [self._push_blob(name, "layer.v1.tar+gzip", packed)]}
        manifest = json.dumps({"schemaVersion": 2, "mediaType": f"{OCI}.manifest.v1+json", **parts}).encode()
        _send("PUT", f"http://{self.address}/v2/{name}/manifests/1", manifest, f"{OCI}.manifest.v1+json")

    def _push_blob(self, name: str, kind: str, content: bytes) -> dict[str, str | int]:
        """Return its descriptor. Source: OCI distribution-spec, "Pushing a blob monolithically"."""
        upload = _send("POST", f"http://{self.address}/v2/{name}/blobs/uploads/")
        _send("PUT", f"{upload}&digest={_digest(content)}", content)
        return {"mediaType": f"{OCI}.{kind}", "digest": _digest(content), "size": len(content)}

    def answers(self) -> bool:
        """Whether it serves."""
        try:
            with open_url(f"http://{self.address}/v2/", timeout=2) as answer:
                return bool(answer.status == 200)
        except urllib.error.HTTPError as error:
            return error.code == 401
        except OSError:
            return False


def _digest(content: bytes) -> str:
    return f"sha256:{hashlib.sha256(content).hexdigest()}"


def _send(method: str, url: str, body: bytes = b"", kind: str = "application/octet-stream") -> str:
    """Return the answer's Location."""
    with open_url(urllib.request.Request(url, body, {"Content-Type": kind}, method=method), timeout=60) as answer:
        return str(answer.headers["Location"])


@contextmanager
def serving(lab: Cluster, name: str, directory: Path, *, private: bool = False, port: int = PORT) -> Iterator[Registry]:
    """Run a registry, and let the lab's nodes take it for the one of that name; its images are in the directory.

    private: it answers only who shows USER and PASSWORD.
    """
    program = shutil.which("docker-registry", path=HERE / "build/bin") or shutil.which("docker-registry")
    assert program, "docker-registry is missing: run scripts/setup.sh tests"
    registry = Registry(lab, name, port)
    file, log = directory / "registry.yaml", directory / "registry.log"
    (directory / "htpasswd").write_text(f"{KNOWN}\n")
    access = PRIVATE.format(file=directory / "htpasswd") if private else ""
    file.write_text(CONFIGURATION.format(directory=directory / "images", address=registry.address) + access)
    with log.open("wb") as output:
        process = subprocess.Popen([program, "serve", str(file)], stdout=output, stderr=output, stdin=subprocess.DEVNULL)
    try:
        deadline = patience.Deadline(STARTS_WITHIN)
        while not registry.answers():
            assert process.poll() is None and not deadline.has_passed, log.read_text()
            time.sleep(0.02)
        registry.stand_in()
        yield registry
    finally:
        process.terminate()
        process.wait(20)
