"""Volumes of Ceph: fio through the drivers, against the same clients started by hand with their default settings.

Run: python -m tests.bench.bench_ceph
Needs root, fio and `scripts/setup.sh ceph`. Both sides take short turns on one Ceph, so that other load hits them alike.
"""

import asyncio
import json
import statistics
import subprocess
import tempfile
from pathlib import Path

from moorings_csi.ceph.parameters import DIRECTORY
from tests.bench import report
from tests.ceph.loopback_ceph import MIB, LoopbackCeph, Node, remove_mounts

TURNS = 10
FIO = ("fio", "--name=job", "--size=16M", "--time_based", "--runtime=500ms", "--output-format=json")
JOBS = {
    "synced 4 KiB writes": ("--rw=randwrite", "--bs=4k", "--fsync=1"),
    "direct 4 KiB reads, depth 8": ("--rw=randread", "--bs=4k", "--direct=1", "--ioengine=libaio", "--iodepth=8"),
    "direct 1 MiB writes": ("--rw=write", "--bs=1M", "--direct=1"),
}
BY_HAND = {
    "ceph": """
rbd -c "$1" create volumes/by-hand --size 256M
touch by-hand.fuse
qemu-storage-daemon --daemonize --pidfile "$PWD/by-hand.pid" \
    --blockdev "driver=rbd,node-name=image,pool=volumes,image=by-hand,conf=$1,cache.direct=on" \
    --export "type=fuse,id=file,node-name=image,mountpoint=$PWD/by-hand.fuse,writable=on"
device=$(losetup --find --show --direct-io=on by-hand.fuse)
mkfs.ext4 -q -b 4096 "$device"
mount "$device" by-hand
""",
    "cephfs": f'ceph-fuse -c "$1" -r {DIRECTORY} "$PWD/by-hand"',
}


def operations_per_second(directory, job):
    done = subprocess.run([*FIO, f"--directory={directory}", *job], capture_output=True, check=True, timeout=300)
    (result,) = json.loads(done.stdout)["jobs"]
    return result["read"]["iops"] + result["write"]["iops"]


async def compare(ceph, backend, root):
    (root / "by-hand").mkdir(parents=True)
    subprocess.run(["sh", "-ec", BY_HAND[backend], "sh", ceph.daemons.configuration], cwd=root, check=True)
    node = await Node(ceph, backend, root, "a", client="userspace").start()
    try:
        sides = [await (await node.volume("bench", 256 * MIB)).publish(), root / "by-hand"]
        for side in sides:  # so that no job allocates
            subprocess.run(["dd", "if=/dev/urandom", f"of={side}/job.0.0", "bs=1M", "count=16", "conv=fsync", "status=none"], check=True)
        for name, job in JOBS.items():
            turns = [{side: operations_per_second(side, job) for side in sides[:: 1 if turn % 2 else -1]} for turn in range(TURNS)]
            report.figure(f"{backend}, {name}", statistics.median(turn[sides[0]] for turn in turns), "1/s")
            ratio = statistics.median(turn[sides[0]] / turn[sides[1]] for turn in turns)
            report.figure(f"{backend}, {name}, of a mount by hand", ratio, "x", ">= 0.95")
    finally:
        await node.stop()
        remove_mounts(root)


async def main():
    with tempfile.TemporaryDirectory(prefix="ceph") as directory:
        ceph = LoopbackCeph(Path(directory))
        try:
            ceph.start()
            for backend in BY_HAND:
                await compare(ceph, backend, Path(directory, f"on-{backend}"))
        finally:
            ceph.stop()


if __name__ == "__main__":
    asyncio.run(main())
