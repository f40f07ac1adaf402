"""Times scrapes of a server with 5,000 nodes, each of which has a problem: python -m tests.bench.health_scrape"""

import asyncio
import statistics
import tempfile
import time
from pathlib import Path

from moorings_core.client.admin_client import with_client
from moorings_core.client.resources import NODES
from moorings_testing import node
from tests.e2e.access.server_process import Server

COUNT = 5000
BATCH = 50
SCRAPES = 300
PAUSE_SECONDS = 0.1
"""The scrapes have to span several surveys"""


async def measure(client):
    for first in range(0, COUNT, BATCH):
        cordoned = (node(f"n{number}", unschedulable=True) for number in range(first, first + BATCH))
        await asyncio.gather(*(client.create(NODES, each) for each in cordoned))
    seconds = []
    for _ in range(SCRAPES):
        await asyncio.sleep(PAUSE_SECONDS)
        started = time.perf_counter()
        answer = await client.raw("GET", "/metrics")
        seconds.append(time.perf_counter() - started)
    print(*(line for line in answer.body.decode().splitlines() if "cordons" in line))
    print(f"median {statistics.median(seconds):.3f} s, longest {max(seconds):.3f} s")


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as directory:
        server = Server(Path(directory))
        try:
            server.start(run=["api", "controllers", "scheduler"])
            with_client(server.data / "pki/admin.kubeconfig", measure)
        finally:
            server.stop()
