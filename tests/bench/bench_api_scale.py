"""The API server with many objects and watchers: start, memory, a large list, fan-out, many Services.

With MOORINGS_BENCH_PEERS set (`--peers`) the same is done to upstream's control plane in the same run, one after the other.
All of API, store, controllers and scheduler run on both; the clients are on the same cores: figures are of both together.
"""

from __future__ import annotations

import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from .api_load import MANY
from .api_servers import Server, built, moorings, upstream
from .report import PEER, PEERS, figure

SETTLE_SECONDS = 10.0


def main() -> None:
    """Measure ours, then upstream's where that is wanted."""
    servers = [moorings]
    if os.environ.get(PEERS):
        if not built():
            sys.exit("upstream's programs are not built: `make bench-peers` builds them")
        servers.append(upstream)
    subprocess.run([sys.executable, "-m", "moorings_core.cli", "server", "--help"], check=True, stdout=subprocess.DEVNULL)  # compiles it
    for run in servers:
        with tempfile.TemporaryDirectory() as folder, run(Path(folder)) as server:
            if server.peer:
                os.environ[PEER] = server.peer
            measure(server)
            os.environ.pop(PEER, None)


def measure(server: Server) -> None:
    """Print the figures of a server."""
    figure("server, from its start to ready", server.ready, "s", "<= 1")
    time.sleep(SETTLE_SECONDS)
    figure("server, idle, no node, RSS", server.resident(), "MB", "<= 120")
    for part in ("lists", "fan-out", "services"):
        work(server, part)
    before = server.resident()
    work(server, "many")
    figure(f"server, RSS for {MANY} objects of 2 KB more", server.resident() - before, "MB", "<= 1000")


def work(server: Server, part: str) -> None:
    """Let the client process do a part of its work."""
    subprocess.run([sys.executable, "-m", "tests.bench.api_load", str(server.folder), str(server.port), part], check=True, timeout=900)


if __name__ == "__main__":
    main()
