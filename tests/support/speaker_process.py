"""A node's speaker in a process of its own: speaker_process NETNS-PATH NAME ADDRESS...

Its API server is in the same process and has the nodes n1 and n2 and a Service with these addresses.
"""

import asyncio
import sys
from pathlib import Path

from moorings_cloud.metal.speaker import Speaker
from moorings_core.kernel.namespaces import enter
from moorings_core.ports.cluster import ClusterConfig, ServicesConfig
from moorings_core.ports.node import NodeContext
from moorings_testing import in_memory_api
from moorings_testing.builders import node, service

NODES = {"n1": "172.31.0.11", "n2": "172.31.0.12"}
CONFIG = ClusterConfig(services=ServicesConfig(cidrs=("10.96.0.0/16", "fd96::/112")))


async def main(name: str, addresses: list[str]) -> None:
    async with in_memory_api(CONFIG) as api:
        for each, address in NODES.items():
            status = {"addresses": [{"type": "InternalIP", "address": address}], "conditions": [{"type": "Ready", "status": "True"}]}
            await api.create({**node(each), "status": status})
        web = service("web", type="LoadBalancer", ipFamilyPolicy="RequireDualStack")
        web["metadata"]["uid"] = "the same on all nodes"
        await api.create({**web, "status": {"loadBalancer": {"ingress": [{"ip": address} for address in addresses]}}})
        print("ready", flush=True)
        await Speaker(NodeContext(name, (NODES[name],), api.client, CONFIG, Path("/nowhere"), Path("/nowhere"))).run()


if __name__ == "__main__":
    enter(sys.argv[1])
    asyncio.run(main(sys.argv[2], sys.argv[3:]))
