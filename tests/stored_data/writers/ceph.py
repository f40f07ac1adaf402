"""Runs a lab with its own Ceph and one mapped image, and keeps what the driver and the lab have recorded."""

from .common import MOORINGS, copy, place, run, save_json
from .running_lab import AGENT, NAME, NODES, ROOT, create_claims, get, running


def rados(*words: str) -> str:
    """Run rados on the lab's Ceph host."""
    return run(*MOORINGS, "exec", "ceph", "--name", NAME, "--", "rados", *words)


def main() -> None:
    """Write the sample."""
    with running({"storage": [{"name": "safe", "backend": "ceph", "default": True}], "lab": {"nodes": NODES}}):
        create_claims({"orders": "safe"}, "32Mi")
        [volume] = get("persistentvolumes")["items"]
        pool, image = volume["spec"]["csi"]["volumeHandle"].split("/")
        [owner] = (name for name in rados("-p", pool, "ls").split() if image in name and not name.startswith("rbd_"))
        save_json("ceph/persistent-volume.json", volume)
        place("ceph/record").write_text(rados("-p", pool, "getxattr", owner, "record"))
        copy(AGENT / "ceph", "ceph/agent", "*/*.json")
        copy(ROOT, "ceph/lab", "*.json", "cluster.yaml", "nodes/ceph/ceph/provided.json")


main()
