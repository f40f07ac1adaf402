"""Three etcd members with TLS in a network namespace of their own: `unshare --net python -m tests.e2e.store.three_members DIRECTORY`.

Each has a certificate for its own address only, as kubeadm makes them. One is stopped, then each in turn is cut off from the others;
a store that knows them all has to go on writing and reading.
"""

from __future__ import annotations

import asyncio
import os
import subprocess
import sys
from pathlib import Path

from moorings_core.base import patience
from moorings_core.base.pki.authority import Authority
from moorings_core.kubernetes.store.etcd.store import EtcdStore
from moorings_core.ports.store import PutRecord, StoreUnavailable
from tests.support.etcd_process import program

ADDRESSES = ["127.0.0.1", "127.0.0.2", "127.0.0.3"]
GROUP = 20_000
"""Member n runs in this group + n: by it the firewall knows whose packet it sees"""
WITHIN = 20.0


class Member:
    """One member of the cluster."""

    def __init__(self, number: int, directory: Path, authority: Authority) -> None:
        self.number, self.directory = number, directory / str(number)
        self.directory.mkdir()
        self.address = ADDRESSES[number]
        self._cert, self._key = authority.issue("etcd", hosts=[self.address]).write(self.directory, "server")
        self._ca = self.directory / "ca.crt"
        self._ca.write_bytes(authority.cert_pem)

    def start(self) -> None:
        """Start it and wait for nothing."""
        peers = ",".join(f"m{n}=http://{address}:2380" for n, address in enumerate(ADDRESSES))
        client, peer = f"https://{self.address}:2379", f"http://{self.address}:2380"
        command = [
            program(), "--name", f"m{self.number}", "--data-dir", self.directory / "data", "--initial-cluster", peers,
            "--listen-client-urls", client, "--advertise-client-urls", client, "--listen-peer-urls", peer,
            "--initial-advertise-peer-urls", peer, "--cert-file", self._cert, "--key-file", self._key, "--client-cert-auth",
            "--trusted-ca-file", self._ca, "--heartbeat-interval", "50", "--election-timeout", "500", "--log-level", "error",
        ]  # fmt: skip
        # With `group=`, Popen uses fork in place of vfork, and gRPC's fork handlers can abort the child.
        in_group = ["setpriv", f"--regid={GROUP + self.number}", "--clear-groups"]
        with (self.directory / "log").open("ab") as log:
            self.process = subprocess.Popen([*in_group, *map(str, command)], stdout=log, stderr=log)

    def cut_off(self) -> None:
        """Let no packet pass between it and the other members; clients still reach it."""
        group, out = GROUP + self.number, "add rule inet cut out"
        nft(
            "add table inet cut",
            "add chain inet cut out { type filter hook output priority 0; }",
            f"{out} meta skgid {group} tcp dport 2380 ct mark set 1",  # what it has opened, in both directions
            f"{out} ct mark 1 drop",
            f"{out} meta skgid {group} tcp sport 2380 drop",
            f"{out} ip daddr {self.address} tcp dport 2380 drop",
        )


def nft(*commands: str) -> None:
    subprocess.run(["nft", "-f", "-"], input="\n".join(commands), text=True, check=True)


async def until_it_works(store: EtcdStore, name: str) -> None:
    """Write, and read with a follower that has to see the write, until both work."""
    async with patience.timeout(WITHIN):
        while True:
            try:
                (revision,) = await store.commit([PutRecord(name, b"v")])
                assert await store.latest() >= revision
                return
            except StoreUnavailable:
                await asyncio.sleep(0.05)


async def main(directory: Path) -> None:
    """Run both faults."""
    authority = Authority.create("etcd")
    cert, key = authority.issue("client").write(directory, "client")
    members = [Member(number, directory, authority) for number in range(3)]
    endpoints = [f"https://{member.address}:2379" for member in members]
    given = {"endpoints": endpoints, "ca": str(members[0].directory / "ca.crt"), "cert": str(cert), "key": str(key)}
    try:
        for member in members[1:]:
            member.start()
        store = await EtcdStore.open(directory, given)
        print("opened without the first member", flush=True)
        members[0].start()
        seen = asyncio.Condition()
        followed: list[str] = []

        async def follow() -> None:
            async for batch in store.watch("", store.revision):
                async with seen:
                    followed.extend(event.key for event in batch if event.key)
                    seen.notify_all()

        following = asyncio.create_task(follow())
        for member in members:
            await until_it_works(store, f"before-{member.number}")
            member.cut_off()
            for name in (f"cut-{member.number}", f"still-{member.number}"):  # the first may have been on its way
                await until_it_works(store, name)
                async with patience.timeout(WITHIN), seen:
                    await seen.wait_for(lambda name=name: name in followed)  # type: ignore[misc]
            nft("delete table inet cut")
            print(f"went on without member {member.number}", flush=True)
        assert list(dict.fromkeys(followed)) == [name for n in range(3) for name in (f"before-{n}", f"cut-{n}", f"still-{n}")], followed
        following.cancel()
        await store.close()
    finally:
        for member in members:
            if hasattr(member, "process"):
                member.process.kill()
                member.process.wait()


if __name__ == "__main__":
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    os.umask(0o077)
    asyncio.run(main(Path(sys.argv[1])))
