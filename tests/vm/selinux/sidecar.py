"""Stands in for upstream's CSI sidecars: it makes the first two calls that they make to `--csi-address`, and prints the driver's name."""

import argparse
import asyncio
from pathlib import Path

from moorings_core.kubernetes.kubelet.csi.client import CsiClient


async def main() -> None:
    parser = argparse.ArgumentParser(allow_abbrev=False)
    parser.add_argument("--csi-address", type=Path, required=True)
    client = CsiClient(parser.parse_known_args()[0].csi_address)
    await client.call("Probe")
    print((await client.call("GetPluginInfo")).name)
    await client.close()


if __name__ == "__main__":
    asyncio.run(main())
