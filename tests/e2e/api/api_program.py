"""What runs in the process of an ApiProcess."""

import asyncio
import os
import signal
import ssl
import time

import uvloop

from moorings_core.base.log import setup_logging
from moorings_core.base.pki.jwt_keys import TokenSigner
from moorings_core.config import load_text
from moorings_core.kubernetes.api.server import ApiServer, ServerOptions
from moorings_core.kubernetes.store.sqlite import SqliteStore
from moorings_core.processes.server.main import tune_interpreter


async def measure(file):
    # the longest turn of the event loop, in processor time: other processes of the machine do not count
    longest = 0.0
    asked = asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGUSR1, asked.set)
    while True:
        before = time.process_time()
        await asyncio.sleep(0.001)
        longest = max(longest, time.process_time() - before)
        if asked.is_set():  # not in the signal's handler, which can run before the last turn is counted
            asked.clear()
            file.with_suffix(".new").write_text(str(longest))
            file.with_suffix(".new").rename(file)
            longest = 0.0


def components(server):
    from moorings_core.kubernetes.controllers.manager import Manager
    from moorings_core.kubernetes.scheduler.scheduler import Scheduler

    yield Manager(server.client("system:kube-controller-manager"), load_text("lab: {profile: fast}")).run
    yield Scheduler(server.client("system:kube-scheduler")).run


async def main(root, port, measured, parent):
    setup_logging()
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(root / "server.crt", root / "server.key")
    tls.load_verify_locations(root / "ca.crt")
    tls.verify_mode = ssl.CERT_OPTIONAL
    signer = TokenSigner.load_or_create(root / "sa.key", "https://kubernetes.default.svc")
    store = await SqliteStore.open(root / "store", {})
    text = "lab: {profile: fast}"
    server = ApiServer(ServerOptions(load_text(text), text, signer, "127.0.0.1", tls), store)
    port = await server.start("127.0.0.1", port)
    running = [asyncio.create_task(run()) for run in components(server)] if measured else []
    if measured:
        await asyncio.sleep(1)  # the first lists of all kinds
        tune_interpreter()
        running.append(asyncio.create_task(measure(root / "turn")))
    parent.send(port)
    await asyncio.Event().wait()


def serve(root, port, measured, environment, parent):
    """Serve until killed, and send the port to the parent once it listens."""
    os.environ.clear()
    os.environ.update(environment)
    with (root / "server.log").open("ab") as log:
        os.dup2(log.fileno(), 2)
    uvloop.run(main(root, port, measured, parent))
