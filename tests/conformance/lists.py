"""The lists of upstream's specs: which pass here, which a lab can't run and why, and which are to be tried."""

from __future__ import annotations

import random
import re
from collections.abc import Collection, Iterable, Sequence
from pathlib import Path

import yaml

FOLDER = Path(__file__).parent
PASSING, QUICK, MORE, STORAGE = (FOLDER / f"{name}.txt" for name in ("passing", "quick", "passing-more", "passing-storage"))
CEPH, CEPH_LAB = FOLDER / "passing-ceph.txt", FOLDER / "ceph-lab.yaml"
SKIP, SLOW = FOLDER / "skip.txt", FOLDER / "slow.txt"
EXTERNAL = "External Storage "
"""How the names of specs begin that upstream has for any CSI driver"""
SLOW_SECONDS = 60.0
"""A spec that takes longer is in slow.txt, and no sample has it"""
LAB, WIDE_LAB, STORAGE_LAB, ADDONS_LAB = (FOLDER / f"{name}.yaml" for name in ("lab", "wide-lab", "storage-lab", "addons-lab"))
COREDNS, CREDENTIAL_PROVIDER = "DNS configMap nameserver", "ImageCredentialProvider"
WIDE = re.compile(r"\[sig-autoscaling\]|MaxContainerBackOff|Traffic Distribution .*( multiple nodes |fall back to same zone)")
"""What wants more nodes, larger ones or slower timers than the lab of all others has"""
LONG = re.compile(r"\[(Serial|Slow|Disruptive|Feature:HPA)\]|CSI Mock|MutableCSINodeAllocatableCount")
"""What takes minutes, the whole cluster for itself, or images of upstream's sidecars, which take as long to build"""
VOLUME_KIND = re.compile(r"(?<=\[LocalVolumeType: )[\w-]+|(?<=\[Driver: )hostPathSymlink")
FOR_EVERY_KIND = re.compile(r"should store data|support existing directory$|subpath directory is outside|at the same time")
"""Of the patterns that upstream repeats for each kind of local volume, those that depend on how its path is resolved and mounted"""


def lines(path: Path) -> set[str]:
    """Return the names that a file lists, a line each; what starts with "#" is a comment."""
    return {line for line in path.read_text().splitlines() if line and not line.startswith("#")}


def lab_of(name: str) -> Path:
    """Return the cluster file of the lab that a spec runs on."""
    if name.startswith(EXTERNAL):
        return CEPH_LAB if "[Driver: ceph." in name else STORAGE_LAB
    if COREDNS in name or CREDENTIAL_PROVIDER in name:
        return ADDONS_LAB
    return WIDE_LAB if WIDE.search(name) else LAB


def with_upstream_timers(lab: Path) -> str:
    """Return a lab's cluster file with the profile `default`.

    Some specs beyond conformance keep two cores busy. The profile `fast` then takes a node for lost, and evicts the specs' pods.
    """
    cluster_file = yaml.safe_load(lab.read_text())
    cluster_file["lab"]["profile"] = "default"
    return yaml.safe_dump(cluster_file)


def thinned(names: Sequence[str]) -> list[str]:
    """Return the specs without those that only repeat, on another kind of local volume, one that is among them for a plain directory."""
    present = set(names)
    repeats = {name for name in names if (plain := _on_plain_directory(name)) != name and plain in present}
    return [name for name in names if name not in repeats or FOR_EVERY_KIND.search(name)]


def _on_plain_directory(name: str) -> str:
    return VOLUME_KIND.sub(lambda kind: "hostPath" if kind[0] == "hostPathSymlink" else "dir", name)


def cost(name: str, slow: Collection[str]) -> int:
    """Return a rough relative cost of a spec: a serial one keeps all four processes waiting."""
    return (8 if name in slow else 1) * (4 if "[Serial]" in name else 1)


def record(listed: Path, passed: Collection[str]) -> None:
    """Add specs to a list; it is read again, for others may have listed specs meanwhile."""
    listed.write_text("".join(f"{name}\n" for name in sorted({*listed.read_text().splitlines(), *passed})))


def skips(text: str) -> list[tuple[str, re.Pattern[str]]]:
    """Return the reasons of skip.txt, each with the expression for the names of specs that it is about."""
    reason, found = "", []
    for line in text.splitlines():
        if line.startswith("## "):
            reason = line[3:]
        elif line and not line.startswith("#"):
            found.append((reason, re.compile(line)))
    return found


def skipped(names: Iterable[str]) -> dict[str, str]:
    """Return which of the specs a lab can't run, each with the reason."""
    rules = skips(SKIP.read_text())
    return {name: reason for name in names if (reason := next((why for why, rule in rules if rule.search(name)), ""))}


def sample(names: Collection[str], count: int, seed: str) -> list[str]:
    """Return some of the specs at random, none that takes long or another lab; the same seed has the same."""
    quick = sorted(name for name in names if not LONG.search(name) and lab_of(name) == LAB)
    return random.Random(seed).sample(quick, min(count, len(quick)))


def untried(names: Sequence[str], passing: Collection[str]) -> list[str]:
    """Return the specs that a lab can run and that are not known to pass."""
    left_out = skipped(names)
    return [name for name in names if name not in left_out and name not in passing]
