"""The process of an open lab: `python -m moorings_labs.egress.daemon LAB`. It is restarted to follow new settings."""

import asyncio
import socket
import subprocess
import sys
import threading
from functools import partial

from moorings_core.base import atomic_files
from moorings_core.base.log import setup_logging
from moorings_core.base.supervise import supervise
from moorings_core.kernel import open_file_limit
from moorings_core.kernel.namespaces import call_in
from moorings_labs import layout as layouts
from moorings_labs.layout import Layout
from moorings_labs.networking import egress_layout, forwarder

from . import dns_relay, image_sharing, registry_hosts, settings, uplink


async def serve(layout: Layout) -> None:
    """Serve a lab until the process is killed. Raises OSError where something does not start."""
    current = settings.load(layout)
    await dns_relay.listen(layout, lambda family, kind: call_in(uplink.namespace(layout), partial(socket.socket, family, kind)))
    for port, hosts in current.relays().items():
        relay = forwarder.Stream(forwarder.Targets([(host, port) for host in hosts]))
        await asyncio.start_server(relay.serve, sock=_listen(layout, egress_layout.host(layout), port))
    listener = _listen(layout, egress_layout.gateway(layout), image_sharing.PORT)
    mirror = image_sharing.Mirror(listener, layout, registry_hosts.local_registries(layout, current))
    threading.Thread(target=mirror.serve_forever, daemon=True).start()
    await _run_slirp(layout, current)  # unsupervised: `up` reports a first start that fails
    await supervise("slirp4netns", partial(_run_slirp, layout, current))


def _listen(layout: Layout, address: str, port: int) -> socket.socket:
    return call_in(uplink.namespace(layout), partial(socket.create_server, (address, port), backlog=socket.SOMAXCONN))


async def _run_slirp(layout: Layout, current: settings.Settings) -> None:
    """Run slirp4netns until it ends; meanwhile the file `served` exists. Raises OSError where it does not start."""
    ours, theirs = socket.socketpair()
    with ours:
        with theirs:
            command = uplink.slirp_command(layout, theirs.fileno())
            process = await asyncio.create_subprocess_exec(*command, stdin=subprocess.PIPE, pass_fds=[theirs.fileno()])
        ours.setblocking(False)
        if not await asyncio.get_running_loop().sock_recv(ours, 1):
            raise OSError(f"slirp4netns ended with exit code {await process.wait()}")
    atomic_files.write(egress_layout.served(layout), current.text().encode())
    await process.wait()
    egress_layout.served(layout).unlink(missing_ok=True)


if __name__ == "__main__":
    setup_logging()
    open_file_limit.raise_limit()  # slirp4netns inherits it, and has a socket for each connection out of the lab
    try:
        asyncio.run(serve(layouts.find(sys.argv[1])))
    except OSError as error:
        sys.exit(str(error))
