"""Creates and GETs with a service account's token, against kube-apiserver with etcd, or with --release against the latest release.

Both servers are up throughout and take turns. moorings runs its controllers and scheduler too, as it does by default.
The account has a Role, so each request passes token authentication, RBAC, and priority and fairness.
"""

from __future__ import annotations

import argparse
import tempfile
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import NamedTuple

import orjson
import uvloop

from tests.upgrades import release

from . import wrk
from .api_load import FILLER, Load
from .api_servers import Server, moorings, upstream
from .rounds import alternate, compare

PROFILE = "{profile: default}"
CORE, RBAC = "/api/v1/namespaces/default", "/apis/rbac.authorization.k8s.io/v1/namespaces/default"
SECONDS = 2


class Round(NamedTuple):
    """Requests per second, and the server's CPU time per request."""

    rate: float
    microseconds: float


class Client:
    """A service account that may create and read ConfigMaps."""

    def __init__(self, server: Server) -> None:
        self._server = server
        self._token = uvloop.run(_account_token(server))

    def creates(self) -> Round:
        """Create ConfigMaps of 2 KB."""
        return self._round(partial(wrk.creates, self._server.port, f"{CORE}/configmaps", 64, self._token, SECONDS))

    def gets(self) -> Round:
        """Read one of that size."""
        return self._round(partial(wrk.gets, self._server.port, f"{CORE}/configmaps/bench", 32, self._token, SECONDS))

    def _round(self, load: Callable[[], wrk.Rate]) -> Round:
        before = self._server.cpu_seconds()
        result = load()
        return Round(result.rate, (self._server.cpu_seconds() - before) / result.requests * 1e6)


def main() -> None:
    """Measure and print."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--release", action="store_true", help=f"compare with {release.LABEL}")
    given = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder, moorings(Path(folder, "ours"), lab=PROFILE) as ours:
        if given.release:
            python = release.python()
            with moorings(Path(folder, "theirs"), lab=PROFILE, python=python) as theirs:
                _measure(ours, theirs, release.LABEL, gets_budget=">= 0.9 x", creates_budget=">= 0.9 x")
        else:
            with upstream(Path(folder, "theirs"), api_only=True) as theirs:
                _measure(ours, theirs, "kube-apiserver with etcd", gets_budget=">= 3 x", creates_budget=">= 2 x")


def _measure(ours: Server, theirs: Server, peer: str, *, gets_budget: str, creates_budget: str) -> None:
    """Each server's first round is a warm-up."""
    clients = {"moorings": Client(ours), peer: Client(theirs)}
    for name, load, budget in (("API GETs", Client.gets, gets_budget), ("API creates", Client.creates, creates_budget)):
        sides = {side: partial(load, client) for side, client in clients.items()}
        alternate(sides, rounds=1)
        own, other = alternate(sides).values()
        compare(name, "/s", [each.rate for each in own], peer, [each.rate for each in other], budget=budget)
        compare(f"{name}, CPU per request", "µs", [each.microseconds for each in own], peer, [each.microseconds for each in other])


async def _account_token(server: Server) -> str:
    named = {"metadata": {"name": "bench"}}
    rule = {"apiGroups": [""], "resources": ["configmaps"], "verbs": ["get", "create"]}
    binding = {
        "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "Role", "name": "bench"},
        "subjects": [{"kind": "ServiceAccount", "name": "bench", "namespace": "default"}],
    }
    connection = await Load(server.folder, server.port).connect()
    for path, body in (
        (f"{RBAC}/roles", {"rules": [rule]}),
        (f"{RBAC}/rolebindings", binding),
        (f"{CORE}/serviceaccounts", {}),
        (f"{CORE}/configmaps", {"data": {"v": FILLER}}),
    ):
        await connection.ask("POST", path, orjson.dumps(named | body))
    answer = await connection.ask("POST", f"{CORE}/serviceaccounts/bench/token", b'{"spec":{}}')
    connection.close()
    return str(orjson.loads(answer)["status"]["token"])


if __name__ == "__main__":
    main()
