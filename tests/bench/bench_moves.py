"""A 10 GiB volume moves from `image` to `btrfs` and back, beside cp(1) and beside stopping, copying and starting.

It holds one file of 9 GiB that a pod overwrites at random places with 50 MB/s: the hard case, as no time stamp says where. A pause is
the longest time between two of its writes, which are 0.1 s apart. Every copy begins with a cold cache and ends synced.
Run: python -m tests.bench.bench_moves [GIB]
"""

from __future__ import annotations

import itertools
import os
import resource
import sys
import tempfile
import time
from collections.abc import Callable
from contextlib import ExitStack, closing
from pathlib import Path

import yaml

from moorings_core.volumes.copier.rounds import Copy
from moorings_core.volumes.copier.target import LocalTarget
from moorings_labs.cluster import Cluster
from moorings_labs.pytest_plugin import temporary_lab
from moorings_testing import claim, pod
from tests.support.loop_filesystems import filesystem

from .report import figure

GIB = int(sys.argv[1]) if sys.argv[1:] else 10
FILES = 100_000
DATA_MIB, IMAGE = GIB * 1024 * 9 // 10, "moorings.dev/busybox:1"
CLUSTER = f"""
storage:
- {{name: local, backend: image, default: true, parameters: {{fsType: xfs}}}}
- {{name: subvolumes, backend: btrfs, parameters: {{poolSize: {GIB * 2 + 2}Gi}}}}
lab: {{profile: default, mounts: [STAMPS], nodes: [{{name: server, roles: [server]}}, {{name: node-1}}]}}
"""
WRITER = f"""
trap 'exit 0' TERM
while :; do
  read began rest < /proc/uptime
  dd if=/dev/urandom of=/data/table bs=1M count=5 seek=$(((RANDOM * 32768 + RANDOM) % {DATA_MIB - 5})) conv=notrunc 2>/dev/null || exit 1
  read now rest < /proc/uptime; echo $now >> /stamps/writes
  left=$((10 - ${{now/./}} + ${{began/./}})); [ $left -le 0 ] || usleep ${{left}}0000
done
"""


def with_claims(name: str, command: str, stamps: Path, *claims: str) -> str:
    """Return the manifest of a pod that has each claim at /NAME."""
    volumes = [{"name": each, "persistentVolumeClaim": {"claimName": each}} for each in claims]
    made = pod(name, image=IMAGE, volumes=[*volumes, {"name": "stamps", "hostPath": {"path": str(stamps)}}])
    mounts = [{"name": each, "mountPath": f"/{each}"} for each in (*claims, "stamps")]
    made["spec"]["containers"][0] |= {"command": ["sh", "-c", command], "volumeMounts": mounts}
    return yaml.safe_dump(made)


class Site:
    """The lab, with the claim `data`."""

    def __init__(self, lab: Cluster, stamps: Path) -> None:
        self.lab, self.stamps = lab, stamps

    def start(self, name: str, command: str, *claims: str) -> None:
        self.lab.apply(with_claims(name, command, self.stamps, *claims))
        self.lab.wait_ready(name)

    def on_node(self, script: str) -> float:
        """Run a script with the volumes of the pod `tools` as $data and $copy; return its seconds."""
        uid = self.lab.get("pod", "tools")["metadata"]["uid"]
        volumes = {each["metadata"]["name"]: each["spec"]["volumeName"] for each in self.lab.get("pvc")["items"]}
        paths = "".join(f"{name}=/var/lib/kubelet/pods/{uid}/volumes/kubernetes.io~csi/{pv}/mount; " for name, pv in volumes.items())
        return float(
            self.lab.node("node-1", "bash", "-c", f"{paths}TIMEFORMAT=%R; {{ time {{ {script}; }}; }} 2>&1", timeout=900).split()[-1]
        )

    def move(self, verb: str, *words: str) -> dict[str, int]:
        """Move the claim; return what its sender has reported."""
        self.lab.kubectl("delete", "volumemoves", "--all")
        self.lab.moorings("volume", verb, "data", "--force", *words, timeout=900)
        return self.lab.get("volumemoves")["items"][0]["status"].get("sender", {})

    def pause(self, work: Callable[[], object]) -> tuple[float, float]:
        """Return the longest pause of the writer during some work, and the MB/s that it wrote."""
        file = self.stamps / "writes"
        file.write_text("")
        self._writes(30)
        work()
        self._writes(10)
        times = [float(word) for word in file.read_text().split()]
        longest = max(later - earlier for earlier, later in itertools.pairwise(times))
        return longest, len(times) * 5 * 1.048576 / (times[-1] - times[0] - longest)

    def _writes(self, count: int) -> None:
        wanted = len((self.stamps / "writes").read_text().split()) + count
        self.lab.wait_for("writes", lambda: len((self.stamps / "writes").read_text().split()) >= wanted, timeout=120)


def measure(site: Site) -> None:
    """Print the figures."""
    lab, cold, copies = site.lab, "sync -f $data; dd if=$data/table iflag=nocache count=0", []
    for name, storage_class in (("data", "local"), ("copy", "subvolumes")):
        lab.apply(yaml.safe_dump(claim(name, size=f"{GIB}Gi", storage_class=storage_class)))
    site.start("tools", "trap 'exit 0' TERM; sleep 3600 & wait", "data", "copy")
    site.on_node(f"openssl enc -aes-128-ctr -K 0 -iv 0 -in /dev/zero 2>/dev/null | head -c {DATA_MIB}M > $data/table")
    site.start("writer", WRITER, "data")

    def stop_copy_start() -> None:
        site.on_node(cold)
        lab.kubectl("delete", "pod", "writer")
        copies.append(site.on_node("cp -a --reflink=never $data/table $copy/ && sync -f $copy"))
        site.start("writer", WRITER, "data")

    by_hand, _ = site.pause(stop_copy_start)
    lab.kubectl("delete", "pod", "writer", "tools")
    lab.kubectl("delete", "pvc", "copy")
    idle = site.move("move", "--class", "subvolumes")
    site.move("back", "--discard")
    lab.moorings("volume", "forget", "data")
    figure("move: cp --reflink=never and sync, image to btrfs", DATA_MIB * 1.048576 / copies[0], "MB/s")
    figure("move: copy of a volume, of the speed of cp", copies[0] * 1000 / idle["firstCopyMilliseconds"], "ratio", ">= 0.8")
    figure("move: the same with reading it back by checksums", copies[0] * 1000 / idle["firstRoundMilliseconds"], "ratio")
    figure(f"move: pause by stopping, copying and starting, {GIB} GiB", by_hand, "s")
    site.start("writer", WRITER, "data")
    directions = (("image to btrfs", "subvolumes"), ("btrfs to image", "local"))
    for flag, (direction, storage_class) in itertools.product(("--read-all", "--trust-tracking"), directions):
        name = f"{direction}, {flag}"
        has_budget = flag == "--trust-tracking"
        began = time.monotonic()
        pause, rate = site.pause(lambda words=("--class", storage_class, flag): print(" ", site.move("move", *words), file=sys.stderr))
        figure(f"move: pause of a writer, {GIB} GiB, 50 MB/s, {name}", pause, "s", "<= 2" if has_budget else "")
        figure(f"move: of that by stopping, copying and starting, {name}", pause / by_hand, "ratio", "<= 0.1" if has_budget else "")
        figure(f"move: what the writer wrote meanwhile, {name}", rate, "MB/s")
        figure(f"move: all of it, {name}", time.monotonic() - began, "s")
        lab.moorings("volume", "forget", "data")


def small_files() -> None:
    """Print what the number of files costs: the copier alone, from ext4 to XFS."""
    with tempfile.TemporaryDirectory() as directory, ExitStack() as stack:
        source, target = (stack.enter_context(filesystem(Path(directory, name), name, 4096)) for name in ("ext4", "xfs"))
        for number in range(FILES):
            (source / str(number // 100)).mkdir(exist_ok=True)
            (source / str(number // 100) / str(number)).write_bytes(os.urandom(2000))
        copy = stack.enter_context(closing(Copy(LocalTarget(str(target)))))
        before = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss
        for name, is_final in (("first round", False), ("second round", False), ("last round, none changed", True)):
            began = time.monotonic()
            copy.round(str(source), is_final=is_final)
            figure(f"move: {FILES:,} files of 2 KB, {name}", time.monotonic() - began, "s")
        figure("move: memory of the copier for each file", (resource.getrusage(resource.RUSAGE_SELF).ru_maxrss - before) / FILES, "KiB")


def main() -> None:
    """Measure on a lab of its own."""
    small_files()
    with tempfile.TemporaryDirectory() as directory, temporary_lab(CLUSTER.replace("STAMPS", directory)) as lab:
        measure(Site(lab, Path(directory)))


if __name__ == "__main__":
    main()
