"""`moorings proxy --dns-config` under upstream's API server with the documented rights, asked by the resolvers of glibc, musl and Go."""

import json
import os
import socketserver
import subprocess
import threading
from contextlib import closing, contextmanager

import dns.message
import dns.rrset
import pytest

from moorings_core.kernel.namespaces import call_in
from moorings_testing import netlab
from tests.differential import peers
from tests.token_kubeconfig import KUBECONFIG
from tests.upstream.proxy.test_on_upstream import NODE, World

pytestmark = [pytest.mark.netns, pytest.mark.oracle, pytest.mark.timeout(400)]
C_CLIENT = r"""
#include <arpa/inet.h>
#include <netdb.h>
#include <stdio.h>
int main(int count, char **words) {
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM}, *list;
    char text[64];
    if (getaddrinfo(words[1], 0, &hints, &list)) return 1;
    for (; list; list = list->ai_next)
        if (!getnameinfo(list->ai_addr, list->ai_addrlen, text, sizeof text, 0, 0, NI_NUMERICHOST)) puts(text);
}
"""
GO_CLIENT = """package main
import ("fmt"; "net"; "os")
func main() { list, _ := net.LookupHost(os.Args[1]); for _, address := range list { fmt.Println(address) } }
"""
SETTINGS = """
services:
  dns:
    upstreams: ["127.0.0.1:5301"]
    stubDomains: {corp.example: ["127.0.0.1:5302"], dead.corp.example: ["127.0.0.1:5303"]}
    hosts: {nas.example: [%s, "2001:db8::5"]}
    rewrites:
      files.example: nas.example
      "*.shop.example": "*.default.svc.cluster.local"
      "*.old.example": "*.corp.example"
      moved.example: www.example
"""


@pytest.fixture
def world(tmp_path):
    """The API server alone: nothing here needs a controller."""
    with netlab.lab() as lab, closing(call_in(lab.node, lambda: peers.upstream(tmp_path / "peer"))) as peer:
        (tmp_path / "kubeconfig").write_text(KUBECONFIG % (peer.port, peers.TOKEN))
        yield World(lab, tmp_path, tmp_path / "kubeconfig")


def build_clients(directory):
    (directory / "client.c").write_text(C_CLIENT)
    (directory / "client.go").write_text(GO_CLIENT)
    for command in ("gcc -o glibc client.c", "musl-gcc -static -o musl client.c", "go build -o go client.go"):
        subprocess.run(command.split(), cwd=directory, check=True, env=os.environ | {"CGO_ENABLED": "0"})
    return [directory / name for name in ("glibc", "musl", "go")]


@contextmanager
def upstream(netns, port, address):
    def answer(request, peer, _):
        response = dns.message.make_response(dns.message.from_wire(request[0]), recursion_available=True)
        if response.question[0].rdtype == dns.rdatatype.A:
            response.answer.append(dns.rrset.from_text(response.question[0].name, 300, "IN", "A", address))
        request[1].sendto(response.to_wire(), peer)

    with call_in(netns, lambda: socketserver.UDPServer(("127.0.0.1", port), answer)) as server:
        threading.Thread(target=server.serve_forever).start()
        try:
            yield
        finally:
            server.shutdown()


def with_documented_rights(cluster):
    for words in (
        "create serviceaccount proxy",
        "create clusterrolebinding proxy --clusterrole system:node-proxier --serviceaccount kube-system:proxy",
        "create role dns --verb create --resource services",
        "create role dns-slices --verb create,update,delete --resource endpointslices.discovery.k8s.io",
        "create rolebinding dns --role dns --serviceaccount kube-system:proxy",
        "create rolebinding dns-slices --role dns-slices --serviceaccount kube-system:proxy",
    ):
        cluster.kubectl("-n", "kube-system", *words.split())
    config = json.loads(cluster.kubectl("config", "view", "--raw", "-o", "json"))
    config["users"][0]["user"] = {"token": cluster.kubectl("-n", "kube-system", "create", "token", "proxy").strip()}
    (cluster.directory / "proxy.conf").write_text(json.dumps(config))
    return World(cluster.lab, cluster.directory, cluster.directory / "proxy.conf")


def test_three_resolvers_accept_the_answers_and_the_file_is_followed(world):
    clients = build_clients(world.directory)
    world.lab.pod()
    world.kubectl("create", "-f", "-", given={"apiVersion": "v1", "kind": "Node", "metadata": {"name": NODE}})
    world.status("node", NODE, {"addresses": [{"type": "InternalIP", "address": "172.30.0.2"}]})
    world.kubectl("create", "service", "clusterip", "web", "--tcp=80")
    world.kubectl("-n", "kube-system", "create", "service", "clusterip", "kube-dns", "--tcp=53")
    web = world.kubectl("get", "service", "web", "-o", "jsonpath={.spec.clusterIP}")
    file, resolv_conf, log = (world.directory / name for name in ("cluster.yaml", "resolv.conf", "proxy.log"))
    file.write_text(SETTINGS % "192.0.2.5")

    def resolve(name, client=clients[0]):
        script = 'mount --bind "$0" /etc/resolv.conf && exec "$@"'
        return set(world.lab.run("p1", "unshare", "--mount", "sh", "-c", script, str(resolv_conf), str(client), name, check=False).split())

    proxy = with_documented_rights(world).proxy("--dns-config", str(file), "--cluster-cidr", "10.64.0.0/16")
    with upstream(world.lab.node, 5301, "192.0.2.1"), upstream(world.lab.node, 5302, "192.0.2.2"), proxy:
        world.until(lambda: "another server does" in log.read_text(), 90)
        world.kubectl("-n", "kube-system", "delete", "service", "kube-dns")
        address = ["-n", "kube-system", "get", "service", "kube-dns", "-o", "jsonpath={.spec.clusterIP}"]
        world.until(lambda: world.kubectl(*address, check=False))
        search = "search default.svc.cluster.local svc.cluster.local cluster.local\noptions ndots:5"
        resolv_conf.write_text(f"nameserver {world.kubectl(*address)}\n{search}\n")
        world.until(lambda: resolve("web") == {web})
        expected = {
            "files.example": {"192.0.2.5", "2001:db8::5"},
            "web.shop.example": {web},
            "none.shop.example": set(),
            "wiki.corp.example": {"192.0.2.2"},
            "wiki.old.example": {"192.0.2.2"},
            "moved.example": {"192.0.2.1"},
        }
        for client in clients:
            assert {name: resolve(name, client) for name in expected} == expected, client.name
        assert resolve("a.dead.corp.example.") == set(), "no other server is asked"

        file.write_text(SETTINGS % "nonsense")
        world.until(lambda: "keeps its last valid settings" in log.read_text())
        assert "192.0.2.5" in resolve("files.example")
        file.write_text(SETTINGS % "192.0.2.6")
        world.until(lambda: "192.0.2.6" in resolve("files.example"))
