"""A whole API server on loopback, for what the API in memory lacks: impersonation, and the versions of custom kinds."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from moorings_core.base.pki.jwt_keys import TokenSigner
from moorings_core.client.kubeconfig import Credentials
from moorings_core.client.resources import SERVICE_ACCOUNTS
from moorings_core.kubernetes.api.server import ApiServer, ServerOptions
from moorings_core.kubernetes.store.memory import MemoryStore
from moorings_core.processes.server.stage_access import SIMULATOR, StageToken

from .support import config


@pytest.fixture(params=["in process", "apart"])
async def served(request, tmp_path_factory):
    """Return the clients that `moorings server` gives the simulator, and those of `moorings simulate-nodes`."""
    token = StageToken(file := config(stages=["/stages"]))
    signer = TokenSigner.load_or_create(tmp_path_factory.getbasetemp() / "stages-sa.key", "https://issuer")
    server = ApiServer(ServerOptions(file, "", signer, "192.0.2.1", tokens=token.users), MemoryStore())
    https = token.client(Credentials(f"http://127.0.0.1:{await server.start('127.0.0.1', 0)}"))
    await https.patch(
        SERVICE_ACCOUNTS,
        "default",
        "default",
        {"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": "default"}},
        type="apply",
    )
    yield SimpleNamespace(client=https if request.param == "apart" else server.client(SIMULATOR.name), https=https)
    await https.close()
    await server.close()
