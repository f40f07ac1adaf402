"""Three hosts, each with a server and a member of etcd on a small disk, and a node; and clients that keep them at work."""

from __future__ import annotations

import asyncio
import itertools
import json
import os
import re
import shutil
import signal
import time
from contextlib import asynccontextmanager, suppress
from dataclasses import replace
from pathlib import Path

from moorings_core.base import patience
from moorings_core.client import kubeconfig
from moorings_core.client.http import HttpClient
from moorings_core.client.resources import CONFIG_MAPS
from moorings_core.ports.errors import AlreadyExists, ApiError, Expired, ServerTimeout
from moorings_labs.cluster import run
from moorings_testing import until
from tests.support.etcd_process import program
from tests.support.urls import open_url

from .hosts import CLUSTER, MOORINGS, NODE, READY, SERVER, Hosts, start_node

SERVERS = {"s1": SERVER, "s2": "198.18.7.12", "s3": "198.18.7.13"}
ATTEMPTS, ATTEMPT_SECONDS = 10, 2.0
"""client-go gives up after ten retries"""
IN_FLIGHT = 20
"""Without a limit, the retries of requests that a busy machine answers late would keep it busy for good."""


class ThreeServers:
    def __init__(self, directory: Path) -> None:
        self.hosts, self.directory, self.processes = Hosts(directory, {**SERVERS, "node": NODE}), directory, {}

    def start(self) -> None:
        hosts, store = self.hosts, {"backend": "etcd", "parameters": {"endpoints": [f"http://{each}:2379" for each in SERVERS.values()]}}
        hosts.connect_this_machine()
        (self.directory / "cluster.yaml").write_text(f"{CLUSTER}\nserver: {json.dumps({'store': store})}")
        for host in SERVERS:
            (self.directory / host).mkdir()
            run(["mount", "-t", "tmpfs", "-o", "size=256m", "disk", str(self.directory / host)])
            self.start_member(host)
        (self.directory / "data").symlink_to(self.data("s1"))
        self.start_server("s1")
        hosts.kubectl_until("ok", "get", "--raw", "/readyz")
        for host in ("s2", "s3"):
            shutil.copytree(self.data("s1") / "pki", self.data(host) / "pki", ignore=shutil.ignore_patterns("server.*", "admin.kubeconfig"))
            self.start_server(host)
        self.wait_for_endpoints(*SERVERS)
        token = self.moorings("token", "create", "--kubeconfig", str(self.admin("s1"))).stdout.strip()
        start_node(hosts, self.directory / "joined", "install", "agent", "--foreground", "--join", SERVER, "--token", token)
        hosts.kubectl_until("node-1 True", "get", "nodes", "-o", f"jsonpath={READY}")

    def close(self) -> None:
        self.hosts.close()
        for host in SERVERS:
            run(["umount", str(self.directory / host)], check=False)

    def data(self, host: str) -> Path:
        return self.directory / host / "server"

    def admin(self, host: str) -> Path:
        return self.data(host) / "pki/admin.kubeconfig"

    def moorings(self, *words: str, check: bool = True):
        return run([*MOORINGS, *words], check=check, timeout=150)

    def start_member(self, host: str) -> None:
        peers = ",".join(f"{name}=http://{address}:2380" for name, address in SERVERS.items())
        client, peer = (f"http://{SERVERS[host]}:{port}" for port in (2379, 2380))
        flags = ["--name", host, "--data-dir", str(self.directory / host / "etcd"), "--initial-cluster", peers, "--log-level", "error"]
        flags += ["--listen-client-urls", client, "--advertise-client-urls", client]
        flags += ["--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--logger", "zap"]
        self.processes[host, "etcd"] = self.hosts.start(host, program(), *flags)

    def start_server(self, host: str) -> None:
        flags = ["--config", str(self.directory / "cluster.yaml"), "--data", str(self.data(host)), "--advertise", SERVERS[host]]
        self.processes[host, "server"] = self.hosts.start(host, *MOORINGS, "server", *flags)

    def start_what_has_ended(self, host: str) -> None:
        """As systemd would."""
        for name, start in (("etcd", self.start_member), ("server", self.start_server)):
            if self.processes[host, name].poll() is not None:
                start(host)

    def send(self, host: str, number: signal.Signals, programs=("etcd", "server")) -> None:
        for name in programs:
            os.kill(self.processes[host, name].pid, number)
        for name in programs if number in (signal.SIGKILL, signal.SIGTERM) else ():
            self.processes[host, name].wait(30)

    def wait_for_endpoints(self, *hosts: str) -> None:
        wanted = " ".join(sorted(SERVERS[host] for host in hosts))
        self.hosts.kubectl_until(wanted, "get", "endpointslice", "kubernetes", "-o", "jsonpath={.endpoints[*].addresses[0]}")

    def server_of_the_node(self) -> str:
        moves = re.findall(r"to=\"?https://([\d.]+)", (self.directory / "node.log").read_text())
        return next(host for host, address in SERVERS.items() if address == [SERVER, *moves][-1])

    async def make_etcd_leader(self, host: str) -> None:
        def is_leader() -> bool:
            with suppress(OSError):
                states = {each: _post(each, "status", {}) for each in SERVERS}
                leader = next((each for each, state in states.items() if state["header"]["member_id"] == state.get("leader")), None)
                if leader not in (host, None):
                    _post(leader, "transfer-leadership", {"targetID": states[host]["header"]["member_id"]})
                return leader == host
            return False

        await until(lambda: asyncio.to_thread(is_leader), f"{host} leads etcd")

    def client(self, host: str, timeout: float = ATTEMPT_SECONDS * patience.MAX_STRETCH) -> HttpClient:
        credentials = replace(kubeconfig.load(self.admin("s1")), server=f"https://{SERVERS[host]}:6443")
        return HttpClient(credentials, timeout=timeout)


def _post(host: str, call: str, body: dict) -> dict:
    with open_url(f"http://{SERVERS[host]}:2379/v3/maintenance/{call}", json.dumps(body).encode(), timeout=5) as answer:
        return json.load(answer)


class Load:
    """Writes and reads up to a rate, each attempt at the next server as behind a load balancer, and one watch."""

    def __init__(self, clients: list[HttpClient], name: str, rate: int = 40, attempt_seconds: float = ATTEMPT_SECONDS) -> None:
        self._attempt_seconds = attempt_seconds
        self.clients, self._name, self._rate, self._turn = clients, name, rate, itertools.count()
        self.acknowledged: dict[str, float] = {}
        self.failed: list[str] = []
        self.retried: list[str] = []
        self._events: dict[str, int] = {}

    @asynccontextmanager
    async def running(self):
        """Afterwards no request has failed for good, and every acknowledged write is stored and was seen, once and in order."""
        watching, stop = asyncio.create_task(self._watch()), asyncio.Event()
        writing = asyncio.create_task(self._write(stop))
        try:
            await until(lambda: len(self.acknowledged) > 5, "the load has begun")
            yield self
            stop.set()
            await writing
            assert not self.failed
            for client in self.clients:
                stored = {each["metadata"]["name"] for each in (await self.ask(lambda _, client=client: self._list(client))).items}
                assert stored == self.acknowledged.keys()
            await until(lambda: watching.done() or self._events.keys() == stored, "the watch has shown all")
            assert not watching.done(), watching.exception()
        finally:
            for task in (watching, writing):
                task.cancel()
            await asyncio.gather(watching, writing, *(client.close() for client in self.clients), return_exceptions=True)

    def longest_pause(self) -> float:
        return max(after - before for before, after in itertools.pairwise(self.acknowledged.values()))

    async def ask(self, request):
        first = next(self._turn)
        for attempt in range(ATTEMPTS + 1):
            try:
                return await self._attempt(request(self.clients[(first + attempt) % len(self.clients)]))
            except ApiError as error:
                if isinstance(error, AlreadyExists) and attempt:
                    return None
                if (error.code < 500 and error.code != 429) or attempt == ATTEMPTS:
                    raise
                self.retried.append(str(error))
                await asyncio.sleep(1 if attempt else 0)

    async def _attempt(self, answer):
        try:
            return await patience.wait_for(answer, self._attempt_seconds)
        except TimeoutError:
            raise ServerTimeout("no answer in time") from None

    async def _write(self, stop: asyncio.Event) -> None:
        places = asyncio.Semaphore(IN_FLIGHT)
        async with asyncio.TaskGroup() as requests:
            for number in itertools.takewhile(lambda _: not stop.is_set(), itertools.count()):
                await places.acquire()
                request = requests.create_task(self._write_and_read(f"{self._name}-{number}"))
                request.add_done_callback(lambda _: places.release())
                await asyncio.sleep(2 / self._rate)

    async def _write_and_read(self, name: str) -> None:
        made = {"metadata": {"name": name, "namespace": "default", "labels": {"load": self._name}}, "data": {"filler": "x" * 2000}}
        try:
            await self.ask(lambda client: client.create(CONFIG_MAPS, made))
            self.acknowledged[name] = time.monotonic()
            await self.ask(lambda client: client.get(CONFIG_MAPS, name, "default"))
        except ApiError as error:
            self.failed.append(f"{name}: {error}")

    def _list(self, client: HttpClient):
        return client.list(CONFIG_MAPS, "default", labels=f"load={self._name}")

    async def _watch(self) -> None:
        """It moves on to the next server every two seconds, which also gets it away from a frozen one."""
        version = ""
        for client in itertools.cycle(self.clients):
            with suppress(ApiError, TimeoutError):
                if not version:
                    page = await self._attempt(self._list(client))
                    self._events |= {each["metadata"]["name"]: int(each["metadata"]["resourceVersion"]) for each in page.items}
                    version = page.version
                try:
                    async with asyncio.timeout(ATTEMPT_SECONDS):
                        async for event in client.watch(CONFIG_MAPS, "default", since=version, labels=f"load={self._name}"):
                            version = self._note(event, version)
                except Expired:
                    version = ""
            await asyncio.sleep(0.05)

    def _note(self, event, before: str) -> str:
        metadata = event.object["metadata"]
        if event.type != "BOOKMARK":
            assert metadata["name"] not in self._events and int(metadata["resourceVersion"]) > int(before), metadata
            self._events[metadata["name"]] = int(metadata["resourceVersion"])
        return metadata["resourceVersion"]
