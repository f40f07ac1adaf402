"""Stand-ins for the kernel's sockets. They take what a row would send, and keep of it what makes a dump as large as the real one."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from contextlib import contextmanager

from moorings_core.kernel.ipvs import Real, State, Virtual
from moorings_core.kernel.nftables import Batch


class Silent:
    """A monitor that hears nothing, or a socket that has nothing."""

    transactions = 0

    def __init__(self, *_: object, **__: object) -> None:
        pass

    close = listen = run = __init__

    async def changed(self) -> None:
        await asyncio.Event().wait()

    changes = changed

    @contextmanager
    def muted(self) -> Iterator[bool]:
        yield False

    def flows(self, *_: object) -> list:
        return []

    def delete(self, _: object) -> int:
        return 0


class Rtnetlink:
    """`rtnetlink.connect`, and its connection. writes: the requests so far."""

    writes = 0

    @contextmanager
    def __call__(self, *_: object) -> Iterator[Rtnetlink]:
        yield self

    def apply(self, requests: list) -> None:
        self.writes += len(requests)

    def link(self, _: str) -> None:
        return None

    def _nothing(self, *_: object) -> list:
        return []

    links = addresses = routes = rules = neighbours = forwarding = _nothing

    def proxies(self, *_: object) -> set:
        return set()


class Nftables:
    """`nftables.connect`, and its connection."""

    port = transactions = 0

    def __init__(self) -> None:
        self._rules: dict[str, tuple] = {"constant": ()}

    def __call__(self, *_: object) -> Nftables:
        return self

    def commit(self, batch: Batch) -> None:
        self.transactions += bool(batch)
        self._rules |= {each.label.split()[-1]: () for each in batch._operations if each.label.startswith("add chain")}

    def commit_each(self, batches: Iterator[Batch]) -> int:
        return len([self.commit(batch) for batch in batches])

    def generation(self) -> int:
        return self.transactions

    def rules(self, family: int, table: str, chain: str = "") -> dict:
        return {chain: ()} if chain else dict(self._rules)

    def dump(self, _: object) -> dict:
        return {}

    def _none(self, *_: object) -> set:
        return set()

    chains = sets = tables = close = _none


class Ipvs:
    """IP virtual servers. connections: how many each real server has."""

    def __init__(self, *_: object, connections: int = 0) -> None:
        self.servers: dict[Virtual, dict[Real, State]] = {}
        self._connections = connections

    def close(self) -> None:
        pass

    def virtuals(self) -> set[Virtual]:
        return set(self.servers)

    def reals(self, virtual: Virtual) -> dict[Real, State] | None:
        return dict(self.servers[virtual]) if virtual in self.servers else None

    def add_virtual(self, virtual: Virtual) -> None:
        self.servers.setdefault(virtual, {})

    def delete_virtual(self, virtual: Virtual) -> None:
        self.servers.pop(virtual, None)

    def add_real(self, virtual: Virtual, real: Real) -> None:
        self.servers[virtual][real] = State(1, self._connections)

    def drain(self, virtual: Virtual, real: Real) -> None:
        if real in self.servers[virtual]:
            self.servers[virtual][real] = State(0, self._connections)

    def delete_real(self, virtual: Virtual, real: Real) -> None:
        self.servers[virtual].pop(real, None)


class BpfMap(dict):
    """A BPF map."""

    def items(self) -> dict[bytes, bytes]:
        return self.copy()

    def delete(self, keys: list[bytes]) -> None:
        for key in keys:
            self.pop(key, None)
