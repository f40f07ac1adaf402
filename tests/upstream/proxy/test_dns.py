"""The DNS of `moorings proxy --dns-config`, asked by the resolvers of glibc, musl and Go."""

import asyncio
import os
import socket
import socketserver
import subprocess
import threading
from contextlib import contextmanager
from functools import partial

import dns.message
import dns.rrset
import pytest

from moorings_core.client.resources import NODES, SERVICES
from moorings_core.kernel.namespaces import call_in
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.node import NodeContext
from moorings_proxy.dns import component
from moorings_proxy.standalone import dns as standalone
from moorings_testing import netlab

pytestmark = [pytest.mark.netns, pytest.mark.timeout(400)]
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
    upstreams: ["127.0.0.1:%d"]
    stubDomains: {corp.example: ["127.0.0.1:%d"], dead.corp.example: ["10.96.0.10"]}
    hosts: {nas.example: [%s, "2001:db8::5"]}
    rewrites:
      files.example: nas.example
      "*.shop.example": "*.default.svc.cluster.local"
      "*.old.example": "*.corp.example"
      moved.example: www.example
"""


def build_clients(directory):
    (directory / "client.c").write_text(C_CLIENT)
    (directory / "client.go").write_text(GO_CLIENT)
    for command in ("gcc -o glibc client.c", "musl-gcc -static -o musl client.c", "go build -o go client.go"):
        subprocess.run(command.split(), cwd=directory, check=True, env=os.environ | {"CGO_ENABLED": "0"})
    return [directory / name for name in ("glibc", "musl", "go")]


@contextmanager
def upstream(address):
    def answer(request, peer, _):
        response = dns.message.make_response(dns.message.from_wire(request[0]), recursion_available=True)
        if response.question[0].rdtype == dns.rdatatype.A:
            response.answer.append(dns.rrset.from_text(response.question[0].name, 300, "IN", "A", address))
        request[1].sendto(response.to_wire(), peer)

    with socketserver.UDPServer(("127.0.0.1", 0), answer) as server:
        threading.Thread(target=server.serve_forever).start()
        try:
            yield server.server_address[1]
        finally:
            server.shutdown()


async def until(condition):
    async with asyncio.timeout(90):
        while not await asyncio.to_thread(condition):
            await asyncio.sleep(0.1)


async def test_three_resolvers_accept_the_answers_and_the_file_is_followed(api, tmp_path, monkeypatch, caplog):
    clients = await asyncio.to_thread(build_clients, tmp_path)
    await api.client.create(NODES, {"metadata": {"name": "n1"}})
    spec = {"selector": {"app": "any"}, "ports": [{"port": 53}]}
    web = (await api.client.create(SERVICES, {"metadata": {"name": "web", "namespace": "default"}, "spec": spec}))["spec"]["clusterIP"]
    await api.client.create(SERVICES, {"metadata": {"name": "kube-dns", "namespace": "kube-system"}, "spec": spec})
    file, resolv_conf = tmp_path / "cluster.yaml", tmp_path / "resolv.conf"
    resolv_conf.write_text("nameserver 172.30.0.2\nsearch default.svc.cluster.local svc.cluster.local cluster.local\noptions ndots:5\n")
    context = NodeContext("n1", ("172.30.0.2",), api.client, ClusterConfig(), tmp_path, tmp_path)
    with netlab.lab() as lab, upstream("192.0.2.1") as general, upstream("192.0.2.2") as stub:

        def resolve(name, client=clients[0]):
            script = 'mount --bind "$0" /etc/resolv.conf && exec "$@"'
            return set(lab.run("node", "unshare", "--mount", "sh", "-c", script, str(resolv_conf), str(client), name, check=False).split())

        in_node = partial(component.DnsComponent, open_socket=lambda *kind: call_in(lab.node, lambda: socket.socket(*kind)))
        monkeypatch.setattr(component, "DnsComponent", in_node)
        file.write_text(SETTINGS % (general, stub, "192.0.2.5"))
        async with asyncio.TaskGroup() as tasks:
            server = tasks.create_task(standalone.StandaloneDns(file).run(context))
            await until(lambda: "another server does" in caplog.text)
            await api.client.delete(SERVICES, "kube-dns", "kube-system")
            await until(lambda: resolve("web") == {web})
            expected = {
                "files.example": {"192.0.2.5", "2001:db8::5"},
                "web.shop.example": {web},
                "none.shop.example.": set(),
                "wiki.corp.example": {"192.0.2.2"},
                "wiki.old.example": {"192.0.2.2"},
                "moved.example": {"192.0.2.1"},
                "a.dead.corp.example.": set(),
            }
            for client in clients:
                assert {name: await asyncio.to_thread(resolve, name, client) for name in expected} == expected, client.name
            file.write_text(SETTINGS % (general, stub, "nonsense"))
            await until(lambda: "keeps its last valid settings" in caplog.text)
            assert "192.0.2.5" in await asyncio.to_thread(resolve, "files.example")
            file.write_text(SETTINGS % (general, stub, "192.0.2.6"))
            await until(lambda: "192.0.2.6" in resolve("files.example"))
            server.cancel()
