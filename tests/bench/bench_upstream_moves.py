"""Under upstream's Kubernetes, a volume with 2 GiB moves from local-path to `image`, beside stopping, rsync and starting.

A pause is the longest time between two writes of a pod, which are 0.05 s apart. The copy by hand has its new volume ready and mounted
before the pod stops. Both copies begin with the node's cache cold, and end synced. It needs rsync.
Run: python -m tests.bench.bench_upstream_moves [VERSION]
"""

import json
import statistics
import sys
import tempfile
from pathlib import Path

from tests.support import upstream_versions
from tests.upstream.moves import moving_cluster, writers

from .report import figure

NAMESPACE = "default"
FILE_MIB = 128
ROUNDS = 3
PEAK = """
until pid=$(pgrep -nf 'volumes[.]copier'); do sleep 0.1; done
while awk '/VmHWM/ {print $2; found = 1} END {exit !found}' /proc/$pid/status 2>/dev/null; do sleep 0.2; done
"""


def filled(lab, name, mebibytes):
    writer = writers.Writer(lab, NAMESPACE, name, writers.claim(name, size="3Gi"), writers.deployment(NAMESPACE, name))
    path = lab.volume_of(name, NAMESPACE)["spec"]["hostPath"]["path"]
    noise = f"openssl enc -aes-128-ctr -K 0 -iv 0 -in /dev/zero 2>/dev/null | head -c {mebibytes}M | split -b {FILE_MIB}M - {path}/table"
    lab.node(
        "node-2", "sh", "-c", f"{noise}; sync -f {path}; for file in {path}/table*; do dd if=$file iflag=nocache count=0; done", timeout=600
    )
    return writer, path


def pause(writer, work):
    writer.wait_for_writes()
    began = float(writer.outside("acknowledged")[-1][1])
    work()
    writer.require_all_data()
    return writer.longest_pause(since=began)


def remove(lab, name):
    lab.kubectl("delete", "deployments,pods,pvc", "--all")
    lab.command("volume", "forget", "--all", "-A")
    lab.wait_for(f"the volumes of {name} to go", lambda: not lab.get("pv")["items"], 120)


def by_hand(lab, name):
    writer, source = filled(lab, name, 2048)
    holder = writers.deployment(NAMESPACE, "copy", terminationGracePeriodSeconds=0)
    holder["spec"]["template"]["spec"]["containers"][0]["command"] = ["sleep", "1d"]
    lab.apply(f"{json.dumps(writers.claim('copy', size='3Gi', storageClassName='image'))}\n---\n{json.dumps(holder)}")
    lab.kubectl("rollout", "status", "deployment/copy")
    target = lab.node("node-2", "sh", "-c", "echo /var/lib/kubelet/pods/*/volumes/kubernetes.io~csi/*/mount").strip()
    changed = writers.deployment(NAMESPACE, name)
    changed["spec"]["template"]["spec"]["volumes"][-1]["persistentVolumeClaim"]["claimName"] = "copy"

    def stop_copy_start():
        lab.kubectl("scale", f"deployment/{name}", "--replicas=0")
        lab.kubectl("wait", "--for=delete", "pod", "-l", f"app={name}")
        lab.node("node-2", "sh", "-c", f"rsync -aHAXS {source}/ {target}/ && sync -f {target}", timeout=600)
        lab.apply(json.dumps(changed | {"spec": changed["spec"] | {"replicas": 1}}))

    seconds = pause(writer, stop_copy_start)
    print(f"  by hand: {seconds:.2f} s", file=sys.stderr)
    remove(lab, name)
    return seconds


def by_move(lab, name, mebibytes):
    """Return the pause, and the copier's peak memory in MiB."""
    writer, _ = filled(lab, name, mebibytes)
    peaks = []

    def move():
        lab.command("volume", "move", name, "--class", "image", "--no-wait")
        peaks.extend(lab.node("node-2", "sh", "-c", PEAK, timeout=600).split())
        lab.kubectl("wait", "volumemoves", "--all", "--for=jsonpath={.status.phase}=Completed")

    seconds = pause(writer, move)
    print(f"  by a move: {seconds:.2f} s", file=sys.stderr)
    remove(lab, name)
    return seconds, max(map(int, peaks)) / 1024


def main():
    version = sys.argv[1] if sys.argv[1:] else upstream_versions.NEWEST
    with tempfile.TemporaryDirectory() as directory, moving_cluster.start(None, Path(directory), version, disk="12Gi") as lab:
        rounds = [(by_hand(lab, f"hand-{number}"), *by_move(lab, f"move-{number}", 2048)) for number in range(ROUNDS)]
        small_pause, small_peak = by_move(lab, "small", 256)
    hand, moved, peak = map(statistics.median, zip(*rounds, strict=True))
    figure("upstream move: pause by stopping, rsync and starting, 2 GiB", hand, "s")
    figure("upstream move: pause, 2 GiB", moved, "s")
    figure("upstream move: of that by stopping, rsync and starting", moved / hand, "ratio", "<= 0.5")
    figure("upstream move: pause, 256 MiB", small_pause, "s")
    figure("upstream move: the copier's memory, 256 MiB", small_peak, "MiB")
    figure("upstream move: the copier's memory, 2 GiB", peak, "MiB")


if __name__ == "__main__":
    main()
