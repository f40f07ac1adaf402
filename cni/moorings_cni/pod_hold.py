"""Keeps the runtime from connecting pods while a node changes its CNI plugin, under a kubelet that can't be asked to wait.

The list in use is copied to a name that sorts first, with one more plugin in front. That plugin refuses ADD and passes DEL, so old pods
are still disconnected by the plugins that connected them. Source: containernetworking/cni, SPEC.md, "Execution of Network Configurations".
"""

import asyncio
import json
import shutil
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, closing, suppress
from pathlib import Path

from moorings_core.ports.network import NetworkError

from . import install
from .server import parse

PLUGIN = "moorings-hold"
SETTLE_SECONDS = 3.0
"""For the runtime to read the list, and to finish the sandboxes that it is creating"""
VERSIONS = ["0.1.0", "0.2.0", "0.3.0", "0.3.1", "0.4.0", "1.0.0", "1.1.0"]
REFUSAL = {"cniVersion": "1.0.0", "code": 11, "msg": "this node is changing its CNI plugin: try again"}


@asynccontextmanager
async def held(conf_dir: Path, bin_dir: Path, run: Path) -> AsyncIterator[None]:
    """Refuse new pods during a block. Raises NetworkError, OSError."""
    release(conf_dir, bin_dir, run)
    directory = run / "hold"
    (directory / "spool").mkdir(parents=True, mode=0o700)
    with closing(await asyncio.start_unix_server(_answer, directory / "cni.sock")):
        try:
            if network := _network_in_use(conf_dir):
                install.write(bin_dir / PLUGIN, install.client(directory / "cni.sock", directory / "spool"), 0o755)
                install.write(conf_dir / install.HOLD_CONFIG_NAME, network, 0o644)
                await asyncio.sleep(SETTLE_SECONDS)
            yield
        finally:
            release(conf_dir, bin_dir, run)


def release(conf_dir: Path, bin_dir: Path, run: Path) -> None:
    """End a hold, also that of a killed process. Raises OSError."""
    (conf_dir / install.HOLD_CONFIG_NAME).unlink(missing_ok=True)
    (bin_dir / PLUGIN).unlink(missing_ok=True)
    with suppress(FileNotFoundError):
        shutil.rmtree(run / "hold")


def _network_in_use(conf_dir: Path) -> str:
    """Return the runtime's first configuration as a list that begins with our plugin; "" if it has none."""
    paths = (*(conf_dir / name for name in install.CONFIG_NAMES), install.foreign_configuration(conf_dir))
    path = min((path for path in paths if path and path.exists()), default=None)
    if path is None:
        return ""
    try:
        network = json.loads(path.read_bytes())
        if "plugins" not in network:
            network = {"cniVersion": network.get("cniVersion", ""), "name": network["name"], "plugins": [network]}
        return json.dumps(network | {"plugins": [{"type": PLUGIN}, *network["plugins"]]})
    except (ValueError, LookupError, TypeError, AttributeError) as error:
        raise NetworkError(f"{path} is not a CNI configuration: {error}") from None


async def _answer(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
    with closing(writer), suppress(OSError):
        command = parse(await reader.read())[0].get("CNI_COMMAND")
        if command == "ADD":
            writer.write(b"1" + json.dumps(REFUSAL).encode())
        elif command == "VERSION":
            writer.write(b"0" + json.dumps({"cniVersion": VERSIONS[-1], "supportedVersions": VERSIONS}).encode())
        else:
            writer.write(b"0")
        await writer.drain()
