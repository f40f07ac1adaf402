"""The clouds' components on a node."""

from __future__ import annotations

import asyncio
import json
from contextlib import suppress

from tests.packages import importable, install

from moorings_core.api.config_passwords import secret_of
from moorings_core.config.cloud_choice import IN_USE
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.node import NodeContext
from moorings_core.swaps.cloud.node import NodeClouds
from moorings_testing import config_map, in_memory_api, until

PACKAGE = """
import asyncio

SEEN = []

class Component:
    async def run(self):
        await asyncio.Event().wait()

def create(context, parameters):
    SEEN.append(parameters)
    return Component()
"""


async def test_a_cloud_that_was_swapped_in_has_its_passwords_which_the_configmap_has_not(tmp_path):
    install(tmp_path, "fences", PACKAGE, "[moorings.cloud]\nfence = fences\n")
    chosen = {"backend": "fence", "parameters": {"peers": [{"address": "192.0.2.1"}]}}
    config = config_map("moorings", "kube-system", data={"cluster.yaml": json.dumps({"cloud": chosen})})
    config["metadata"]["annotations"] = {IN_USE: json.dumps(chosen)}
    async with in_memory_api() as api:
        await api.create(config, secret_of({"cloud.parameters.peers.192.0.2.1.password": "tide"}))
        with importable(tmp_path):
            import fences

            running = asyncio.create_task(NodeClouds(NodeContext("n1", (), api.client, ClusterConfig(), tmp_path, tmp_path)).run())
            found = await until(lambda: [each for each in fences.SEEN if each], "the component of the node is made")
            running.cancel()
            with suppress(asyncio.CancelledError):
                await running
    assert found == [{"peers": [{"address": "192.0.2.1", "password": "tide"}]}]
