"""A volume from creation to mounted, and synced writes into it against a file in the pool itself, for `image` and `btrfs`."""

from __future__ import annotations

import asyncio
import tempfile
from functools import partial
from pathlib import Path
from statistics import median

from tests.e2e.storage.driver_process import DriverProcess, mount_capability
from tests.e2e.storage.volume import Volume

from .bench_csi import SIZE, synced_writes, timed
from .rounds import ROUNDS, alternate, compare

POOLS = (("image-xfs", "xfs", "`image` on XFS"), ("btrfs", "btrfs", "`btrfs`"))
VOLUMES_PER_ROUND = 3
PEER = "file in the pool"


async def measure(driver: DriverProcess, fs_type: str, name: str) -> None:
    """Measure and print one pool."""
    volume = Volume(driver, "written", SIZE, mount_capability(fs_type))
    files = {"volume": await volume.up() / "sync", PEER: driver.root / "pool" / "raw"}
    times = [median([await _mount(driver, fs_type, f"v{turn}-{number}") for number in range(VOLUMES_PER_ROUND)]) for turn in range(ROUNDS)]
    compare(f"{name}: 1 GiB volume, from creation to mounted", "ms", times, budget="<= 31 ms")
    sides = {side: partial(synced_writes, file, again=True, seconds=1) for side, file in files.items()}
    rates = await asyncio.to_thread(alternate, sides)
    compare(f"{name}: synced writes of 4 KiB", "/s", rates["volume"], PEER, rates[PEER], budget=">= 0.95 x")
    await volume.down()


async def _mount(driver: DriverProcess, fs_type: str, name: str) -> float:
    volume = Volume(driver, name, SIZE, mount_capability(fs_type))
    milliseconds = await timed(volume.up)
    await volume.down()
    return milliseconds


async def main() -> None:
    """Start a driver on each pool and measure."""
    for pool, fs_type, name in POOLS:
        with tempfile.TemporaryDirectory() as directory:
            driver = DriverProcess(Path(directory), pool)
            driver.more = ["--parameter", "capacity=0", "--parameter", "poolSize=24Gi"]
            await driver.start()
            try:
                await measure(driver, fs_type, name)
            finally:
                await driver.close()


if __name__ == "__main__":
    asyncio.run(main())
