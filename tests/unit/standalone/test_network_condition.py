"""`cni serve --kubeconfig` on a node that Calico has left."""

import asyncio
from contextlib import nullcontext
from unittest.mock import Mock

from moorings_cni import install, standalone
from moorings_core.client.resources import NODES
from moorings_core.network.announcements import SENDS
from moorings_core.processes.standalone import network_condition
from moorings_core.swaps.network.node import NetworkSwap
from moorings_testing import until


async def test_the_condition_is_cleared_once_new_pods_get_our_plugin(api, tmp_path, monkeypatch):
    async def is_available():
        [condition] = (await api.client.get(NODES, "n1"))["status"]["conditions"]
        return condition["status"] == "False"

    status = {"conditions": [{"type": "NetworkUnavailable", "status": "True", "reason": "CalicoIsDown"}]}
    await api.client.create(NODES, {"metadata": {"name": "n1", "annotations": {SENDS: "vxlan"}}, "status": status})
    install.configuration(tmp_path)
    (tmp_path / "10-calico.conflist").touch()
    monkeypatch.setattr(install, "shadowing_problem", looks := Mock(wraps=install.shadowing_problem))
    monkeypatch.setattr(network_condition, "PERIOD_SECONDS", 0.01)
    monkeypatch.setattr(standalone.HttpClient, "from_kubeconfig", lambda _: nullcontext(api.client))
    monkeypatch.setattr(NetworkSwap, "run", lambda _: asyncio.Event().wait())
    options = standalone.Options(tmp_path, tmp_path, tmp_path, tmp_path)
    task = asyncio.create_task(standalone.serve_cluster(options, tmp_path, "n1", ("192.0.2.1",), "vxlan"))
    try:
        await until(lambda: looks.call_count > 1, "it has seen Calico's file")
        assert not await is_available()
        (tmp_path / "10-calico.conflist").unlink()
        await until(is_available, "the condition is cleared")
    finally:
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)
