"""`moorings proxy --dns-config` under upstream's API server, with the rights that docs/guides/dns-names.md lists."""

import contextlib
import json
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import dns.exception
import dns.message
import dns.query
import pytest

from moorings_core.kernel.namespaces import call_in
from moorings_testing import netlab
from tests.differential import peers
from tests.support.token_kubeconfig import KUBECONFIG

pytestmark = [pytest.mark.netns, pytest.mark.oracle, pytest.mark.timeout(600)]
NODE = "n1"
GRANTS = """
create serviceaccount proxy
create clusterrolebinding proxy --clusterrole=system:node-proxier --serviceaccount=kube-system:proxy
create role services --verb=create --resource=services
create role slices --verb=create,update,delete --resource=endpointslices
create rolebinding services --role=services --serviceaccount=kube-system:proxy
create rolebinding slices --role=slices --serviceaccount=kube-system:proxy
"""
SETTINGS = """
services:
  dns:
    upstreams: ["127.0.0.1:5353"]
    hosts: {nas.example: [%s]}
    rewrites: {api.example: kubernetes.default.svc.cluster.local}
"""


@dataclass
class World:
    """A node and pods of namespaces, upstream's API server in the node's, and a client of it."""

    lab: netlab.Lab
    directory: Path
    kubeconfig: Path

    def kubectl(self, *words: str, given: object = None, check: bool = True) -> str:
        """Run kubectl where the server is."""
        command = ["ip", "netns", "exec", f"{self.lab.prefix}-node", "kubectl", "--kubeconfig", str(self.kubeconfig), *words]
        text = json.dumps(given) if given is not None else ""
        done = subprocess.run(command, input=text, capture_output=True, text=True, timeout=60)
        assert not check or done.returncode == 0, done.stderr
        return done.stdout

    def status(self, kind: str, name: str, status: dict[str, Any]) -> None:
        """Say what a kubelet would say."""
        self.kubectl("patch", kind, name, "--subresource=status", "--type=merge", "-p", json.dumps({"status": status}))

    @contextlib.contextmanager
    def proxy(self, *more: str) -> Iterator[subprocess.Popen[bytes]]:
        """Run our proxy in the node."""
        command = [sys.executable, "-m", "moorings_core.cli", "proxy", "--kubeconfig", str(self.kubeconfig), "--hostname-override", NODE]
        with (self.directory / "proxy.log").open("ab") as log:
            inside = ["ip", "netns", "exec", f"{self.lab.prefix}-node", *command, *more]
            process = subprocess.Popen(inside, stdout=log, stderr=log, stdin=subprocess.DEVNULL)
        try:
            yield process
        finally:
            process.terminate()
            process.wait(20)

    def until(self, what: Callable[[], object], seconds: float = 40) -> None:
        """Wait until what() is true."""
        end = time.monotonic() + seconds
        while not what():
            assert time.monotonic() < end, (self.directory / "proxy.log").read_text(errors="replace")[-3000:]
            time.sleep(0.05)


def test_the_proxy_replaces_kube_dns_and_follows_its_file(tmp_path):
    with netlab.lab() as lab, contextlib.closing(call_in(lab.node, lambda: peers.upstream(tmp_path / "peer", "10.201.0.0/20"))) as peer:
        admin = World(lab, tmp_path, tmp_path / "admin.conf")
        admin.kubeconfig.write_text(KUBECONFIG % (peer.port, peers.TOKEN))
        for command in GRANTS.strip().splitlines():
            admin.kubectl("-n", "kube-system", *command.split())
        proxy = replace(admin, kubeconfig=tmp_path / "proxy.conf")
        proxy.kubeconfig.write_text(KUBECONFIG % (peer.port, admin.kubectl("-n", "kube-system", "create", "token", "proxy").strip()))
        pod, address, _ = lab.pod()
        node = {"metadata": {"name": NODE}, "spec": {"podCIDRs": [address.rpartition(".")[0] + ".0/24"]}}
        admin.kubectl("create", "-f", "-", given={"apiVersion": "v1", "kind": "Node"} | node)
        admin.status("node", NODE, {"addresses": [{"type": "InternalIP", "address": netlab.NODE}]})
        admin.kubectl("-n", "kube-system", "create", "service", "clusterip", "kube-dns", "--tcp=53")
        file = tmp_path / "cluster.yaml"
        file.write_text(SETTINGS % "192.0.2.5")

        def resolve(name):
            with contextlib.suppress(OSError, dns.exception.Timeout):
                response = call_in(lab.path(pod), lambda: dns.query.udp(dns.message.make_query(name, "A"), "10.201.0.10", timeout=1))
                return [str(record) for records in response.answer for record in records]

        with proxy.proxy(f"--dns-config={file}"):
            admin.until(lambda: "another server does" in (tmp_path / "proxy.log").read_text(), 120)
            admin.kubectl("-n", "kube-system", "delete", "service", "kube-dns")
            admin.until(lambda: resolve("nas.example") == ["192.0.2.5"], 120)
            assert resolve("api.example") == ["kubernetes.default.svc.cluster.local.", "10.201.0.1"]
            file.write_text(SETTINGS % "192.0.2.6")
            admin.until(lambda: resolve("nas.example") == ["192.0.2.6"])
        assert "forbidden" not in (tmp_path / "proxy.log").read_text()
