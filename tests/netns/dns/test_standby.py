"""The DNS standby as on a host, where no supervisor keeps the sockets."""

import asyncio
import os
import signal
import socket
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

import pytest

from moorings_core.base import dns_answers
from moorings_core.base.component_helpers import dns_standby
from moorings_core.client.resources import ENDPOINT_SLICES, NODES, SERVICES
from moorings_core.kernel.namespaces import call_in
from moorings_core.ports.cleanup import CleanupContext
from moorings_core.ports.cluster import DnsConfig
from moorings_core.ports.node import NodeContext
from moorings_core.swaps.choice import Choice, Section
from moorings_core.swaps.dns.node import DnsSwap
from moorings_core.swaps.follower import Assignment
from moorings_proxy import cleanup
from moorings_proxy.dns.component import DnsComponent
from moorings_proxy.dns.standby import saved_state, stand_in
from moorings_testing import until

from .test_dns import CONFIG, NODE, NODE6, dig, running, upstream

pytestmark = [pytest.mark.netns, pytest.mark.slow]
SETTINGS = DnsConfig(hosts={"nas.example": ("192.0.2.5",)}, rewrites={"old.example": "nas.example"})
CREW = "crew.default.svc.cluster.local"


class Host:
    """A node whose agent is this process."""

    def __init__(self, client, lab, run):
        self.client = client
        self.lab = lab
        self.run = run
        self.directory = run / dns_standby.DIRECTORY
        self.directory.mkdir()
        (self.directory / dns_standby.AGENT_LOCK).touch()

    def open_socket(self, family=socket.AF_INET, kind=socket.SOCK_DGRAM):
        return call_in(self.lab.node, lambda: socket.socket(family, kind))

    def server(self, upstreams=()):
        config = replace(CONFIG, services=replace(CONFIG.services, dns=SETTINGS))
        context = NodeContext("n1", (NODE, NODE6), self.client, config, self.run, self.run)
        server = DnsComponent(context, lambda: upstreams, open_socket=self.open_socket)
        server.enable_standby()
        return server

    def processes(self, name=""):
        pids = []
        for file in Path("/proc").glob("[0-9]*/cmdline"):
            with suppress(OSError):
                if all(word.encode() in file.read_bytes() for word in (str(self.directory), name)):
                    pids.append(int(file.parent.name))
        return pids

    async def saved(self, text="kube-dns"):
        records, *others = (self.directory / name for name in (saved_state.RECORDS, saved_state.SETTINGS, dns_standby.SOCKET))
        await until(lambda: all(map(Path.exists, (records, *others))) and text in records.read_text(), "the state is saved")

    async def serve_and_stop(self):
        async with running(server := self.server()):
            await self.saved()
        return server.port

    async def ask(self, *words, server=NODE, where="p1"):
        return await dig(self.lab, "+short", "+time=20", *words, server=server, where=where)

    def assert_port_is_free(self):
        with self.open_socket() as sock:
            sock.bind((NODE, 53))


@pytest.fixture
async def host(client, lab, tmp_path):
    lab.pod()
    host = Host(client, lab, tmp_path)
    await client.create(NODES, {"metadata": {"name": "n1"}, "spec": {"podCIDRs": ["fd64::/64"]}})
    yield host
    dns_standby.stop(tmp_path)
    await until(lambda: not host.processes(), "no process is left")


async def test_the_stand_in_answers_and_refuses_as_the_agent_did(host):
    questions = [(CREW,), (f"captain.{CREW}", "+tcp"), ("-x", "192.0.2.7"), ("old.example",), ("example.org",), ("-x", "10.96.0.10")]
    metadata = {"name": "crew", "namespace": "default", "labels": {"kubernetes.io/service-name": "crew"}}
    endpoints = [{"addresses": ["192.0.2.7"], "hostname": "captain"}]
    async with upstream() as (address, _):
        async with running(host.server([address])):
            await host.client.create(SERVICES, {"metadata": metadata, "spec": {"clusterIP": "None"}})
            await host.saved("crew")
            await host.client.create(ENDPOINT_SLICES, {"metadata": metadata, "addressType": "IPv4", "endpoints": endpoints})
            await host.saved("captain")
            answers = [await host.ask(*words) for words in questions]
        assert all(answer and not answer.startswith(";") for answer in answers)
        assert [await host.ask(*words) for words in questions] == answers
    assert await host.ask(CREW, server=NODE6) == "192.0.2.7"
    assert "REFUSED" in await host.ask(CREW, "+noshort", "+comments", where="world")


@pytest.mark.parametrize("foreign_port", [53, 54])
async def test_the_next_server_takes_over_the_port_and_ends_the_old_processes(host, foreign_port):
    with host.open_socket() as foreign:
        foreign.bind((NODE, foreign_port))
        port = await host.serve_and_stop()
        assert await host.ask("nas.example", f"-p{port}") == "192.0.2.5"
        old = set(host.processes())
        async with running(server := host.server()):
            await until(lambda: old.isdisjoint(host.processes()), "the old processes have ended")
            assert server.port == port
            assert await host.ask("nas.example", f"-p{port}") == "192.0.2.5"


async def test_a_killed_keeper_or_stand_in_is_replaced(host):
    async with running(host.server()):
        await host.saved()
        path = host.directory / dns_standby.SOCKET
        first = path.stat().st_mtime_ns
        for pid in host.processes("keeper"):
            os.kill(pid, signal.SIGKILL)
        await until(lambda: path.stat().st_mtime_ns != first, "another keeper")
        await host.ask("nas.example")
    for _ in range(2):
        assert await host.ask("nas.example") == "192.0.2.5"
        for pid in host.processes("stand_in"):
            os.kill(pid, signal.SIGKILL)


async def test_the_standby_ends_when_its_socket_is_deleted(host):
    await host.serve_and_stop()
    assert await host.ask("nas.example") == "192.0.2.5"
    (host.directory / dns_standby.SOCKET).unlink()
    await until(lambda: not host.processes(), "the standby has ended")
    host.assert_port_is_free()


async def test_policies_learn_of_the_answers_when_the_agent_is_back(host, monkeypatch):
    answers = asyncio.Queue()
    monkeypatch.setitem(dns_answers.listeners, NODE, answers.put)
    await host.serve_and_stop()
    assert await host.ask("nas.example", where="node") == "192.0.2.5"
    assert answers.empty()
    async with running(host.server()):
        await until(answers.qsize, "the answer is shown")
    answer = answers.get_nowait()
    assert (answer.name, list(answer.addresses)) == ("nas.example", ["192.0.2.5"])


async def test_an_external_dns_ends_the_standby_of_an_earlier_agent(host):
    await host.serve_and_stop()
    swap = DnsSwap(NodeContext("n1", (NODE,), host.client, CONFIG, host.run, host.run), Path(os.devnull), has_standby=True)
    await swap.apply(Assignment(Section("dns", ""), "", Choice("external")))
    host.assert_port_is_free()


async def test_an_uninstall_frees_the_port_and_deletes_the_files(host):
    await host.serve_and_stop()
    assert await host.ask("nas.example") == "192.0.2.5"
    [removal] = call_in(host.lab.node, lambda: cleanup.removals(CleanupContext(host.run, host.run, "", None)))
    removal.apply()
    host.assert_port_is_free()
    assert not host.directory.exists()


def test_state_of_another_version_is_not_served(tmp_path):
    (tmp_path / saved_state.SETTINGS).write_text('{"version": 2}\n{}\n')
    with pytest.raises(ValueError, match="unknown version"):
        stand_in.load(tmp_path)
