"""The scripts that start and replace members, with a real etcd. A host is a directory and an address on loopback."""

import asyncio
import os
import re
import shutil
import ssl
import subprocess
from http.client import HTTPSConnection

import pytest

from moorings_core.base import patience, programs
from moorings_core.clusters.lifecycle.errors import StepFailed
from moorings_core.clusters.lifecycle.etcd_membership import Members
from moorings_core.clusters.lifecycle.host_facts import read_facts
from moorings_core.clusters.lifecycle.hosts import Host, Target
from moorings_core.clusters.lifecycle.server_data import set_aside
from moorings_core.clusters.lifecycle.ssh import PREAMBLE, ScriptFailed
from moorings_core.config import load_text

pytestmark = [pytest.mark.long, pytest.mark.timeout(600)]
MEMBERS = Members(load_text(""), "uid")
PLACES = re.compile(r"/etc/moorings|/etc/systemd/system|/var/lib/moorings|/opt/moorings")


class LocalHost:
    """Stands in for the connection, and for systemd."""

    def __init__(self, root, number):
        self.root = root / str(number)
        self.name = f"host-{number}"
        self.address = f"127.{1 + os.getpid() // 256 % 250}.{os.getpid() % 256}.{number}"
        self.process = None
        self.is_broken = False

    def moved(self, text):
        return PLACES.sub(lambda place: f"{self.root}{place[0]}", text)

    async def read(self, script):
        systemctl = f'systemctl() {{ test "$1" != is-active || test "$3" = {"moorings-etcd.service" if self.process else "-"}; }}\n'
        shell = ["sh", "-c", PREAMBLE + systemctl + self.moved(script)]
        done = await asyncio.to_thread(subprocess.run, shell, capture_output=True, text=True, check=False)
        if done.returncode:
            raise ScriptFailed(done.stderr)
        return done.stdout.split("\n", 2)[2]

    async def change(self, script):
        is_restart = "systemctl restart" in script
        if is_restart and self.is_broken:
            raise ScriptFailed("the SSH connection was lost")
        if is_restart or "systemctl stop" in script:
            self.stop()
        output = await self.read(script)
        if is_restart:
            unit = (self.root / "etc/systemd/system/moorings-etcd.service").read_text()
            flags = self.moved(re.search(r"^ExecStart=/usr/bin/env etcd (.*)", unit, re.MULTILINE)[1]).split()
            with (self.root / "etcd.log").open("a") as log:
                self.process = subprocess.Popen([programs.find("etcd"), *flags], stderr=log)
        return output

    def stop(self):
        if self.process:
            self.process.kill()
            self.process.wait()
            self.process = None

    def lose(self):
        self.stop()
        shutil.rmtree(self.root)

    async def call(self, verb, request):
        """Return the first successful answer: a member serves nothing until it has a leader."""
        keys = self.root / "etc/moorings/etcd"
        context = ssl.create_default_context(cafile=keys / "ca.crt")
        context.load_cert_chain(keys / "member.crt", keys / "member.key")
        async with patience.timeout(120):
            while True:
                assert self.process.poll() is None, (self.root / "etcd.log").read_text()
                connection = HTTPSConnection(self.address, 2379, context=context, timeout=5)
                try:
                    connection.request("POST", f"/v3/kv/{verb}", request)
                    if (response := connection.getresponse()).status == 200:
                        return response.read().decode()
                except OSError:
                    pass
                finally:
                    connection.close()
                await asyncio.sleep(0.2)


async def hosts_of(machines):
    return [Host(Target(machine.name, machine.name), machine, await read_facts(machine), (machine.address,)) for machine in machines]


async def install(machines):
    hosts = await hosts_of(machines)
    if with_data := [host for host in hosts if "etcd" in host.facts.data]:
        await MEMBERS.extend(with_data, hosts)
    else:
        await MEMBERS.found(hosts)


async def test_three_members_become_five_and_then_one_which_an_interrupted_addition_leaves_working(tmp_path):
    machines = [LocalHost(tmp_path, number) for number in range(1, 6)]
    try:
        await install(machines[:3])
        await machines[0].call("put", '{"key": "YQ==", "value": "a2VwdA=="}')
        await install(machines)
        *leaving, last = await hosts_of(machines)
        for host in (*leaving, leaving[-1]):
            await MEMBERS.remove(host, [last])
            assert not host.has_server_parts
        machines[0].is_broken = True
        with pytest.raises(StepFailed, match="connection was lost"):
            await install(machines)
        assert await MEMBERS.has_quorum([last])
        assert "a2VwdA==" in await machines[-1].call("range", '{"key": "YQ=="}')
    finally:
        for machine in machines:
            machine.stop()


@pytest.mark.parametrize(("count", "lost"), [(3, 1), (5, 2)])
async def test_lost_members_return_with_the_data_even_if_the_first_attempt_is_interrupted(tmp_path, count, lost):
    machines = [LocalHost(tmp_path, number) for number in range(1, count + 1)]
    try:
        await install(machines)
        for machine in machines:
            await machine.call("put", '{"key": "YQ==", "value": "a2VwdA=="}')
        for machine in machines[:lost]:
            machine.lose()

        machines[0].is_broken = True
        with pytest.raises(StepFailed, match="connection was lost"):
            await install(machines)
        machines[0].is_broken = False
        await install(machines)
        for machine in machines:
            assert "a2VwdA==" in await machine.call("range", '{"key": "YQ=="}')
        processes = [machine.process for machine in machines]
        await install(machines)
        assert [machine.process for machine in machines] == processes

        for machine in machines[-lost:]:
            machine.stop()
        assert "revision" in await machines[0].call("put", '{"key": "Yg=="}')
        machines[1].stop()
        assert not await MEMBERS.has_quorum(await hosts_of(machines[:1]))
    finally:
        for machine in machines:
            machine.stop()


async def test_setting_aside_keeps_all_of_a_linked_directory_and_leaves_a_clean_host_alone(tmp_path):
    machine = LocalHost(tmp_path, 1)
    (host,) = await hosts_of([machine])
    await set_aside(host)
    aside = machine.root / "var/lib/moorings-aside"
    assert not aside.exists()
    await machine.read(f"mkdir -p {tmp_path}/disk/audit /var/lib/moorings; ln -s {tmp_path}/disk /var/lib/moorings/server")
    await set_aside(host)
    assert [path.name for path in aside.glob("*/server/*")] == ["audit"]
    assert not list((machine.root / "var/lib/moorings/server").iterdir())
