"""The gateway's node component in a process of its own, without the rest of an agent. Run: python -m tests.bench.gateway_node FOLDER

It says when it has imported what an agent has anyway, and starts the component at a line on its input.
"""

from __future__ import annotations

import gc
import sys
from pathlib import Path

import uvloop

from moorings_core.client.http import HttpClient
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.node import NodeContext
from moorings_core.processes.agent.main import GC_THRESHOLD
from moorings_gateway.haproxy import create

NODE = "node-1"


async def main(folder: Path) -> None:
    """Run until killed."""
    client = HttpClient.from_kubeconfig(folder / "kubeconfig")
    await create(NodeContext(NODE, ("127.0.0.1",), client, ClusterConfig(), folder / "node", folder / "run"), {}).run()


if __name__ == "__main__":
    gc.set_threshold(GC_THRESHOLD)
    print("imported", flush=True)
    input()
    uvloop.run(main(Path(sys.argv[1])))
