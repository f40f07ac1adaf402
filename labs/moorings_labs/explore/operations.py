"""The steps that are not faults: what an operator does to a cluster, with the usual commands."""

import json
import secrets
from collections.abc import Callable
from contextlib import suppress

from moorings_core.client import resources
from moorings_core.config import cluster_map
from moorings_labs import endpoints
from moorings_labs.cluster import CommandFailed, WaitTimeout

from . import canaries, inventory, range_swaps
from .repeating import describe
from .stage import Stage
from .steps import SWAPS, Step, swap_of
from .verdicts import StepRefused, Violation

UNDO_SECONDS = 120
KEEP = ("--keep", "1s")
"""Old volumes go at once, so that the judges can tell a leak"""


def _swap(stage: Stage, step: Step) -> None:
    section, choice = swap_of(step)
    words = [choice.backend, *(f"--parameter={name}={value}" for name, value in choice.parameters.items())]
    if section.name:
        words = [section.name, *words, "--allow-unowned-pods", "--allow-local-volumes", *KEEP]
    _run_unless_refused(stage, "swap", section.port, *words)
    stored = stage.cluster.get("configmap", cluster_map.NAME, "-n", cluster_map.NAMESPACE)["data"][cluster_map.FILE]
    if (backend := section.read(stored).backend) != choice.backend:
        raise Violation("operations do what they report", f"`{step}` has succeeded, but the cluster has {backend}", is_certain=True)


def _move(stage: Stage, step: Step) -> None:
    namespace, _, claim = inventory.split(step.target)
    flags = [f"--{name.removeprefix('storage_')}={value}" for name, value in step.options.items()]
    _run_unless_refused(stage, "volume", "move", claim, "-n", namespace, *flags, "--allow-local-volumes", *KEEP)


def _run_unless_refused(stage: Stage, *words: str) -> None:
    """A command has been refused, and has not failed, if its dry run fails too."""
    try:
        stage.moorings(*words)
    except CommandFailed as failure:
        try:
            stage.moorings(*words, "--dry-run")
        except CommandFailed:
            raise StepRefused(describe(failure)) from None
        raise


def _rollout(stage: Stage, step: Step) -> None:
    namespace, kind, name = inventory.split(step.target)
    stage.kubectl("rollout", "restart", f"{kind}/{name}", "-n", namespace)
    spec = stage.cluster.get(endpoints.RESOURCES[kind].plural, name, "-n", namespace)["spec"]
    if spec.get("updateStrategy", {}).get("type") != "OnDelete":
        stage.kubectl("rollout", "status", f"{kind}/{name}", "-n", namespace)


def _delete_pod(stage: Stage, step: Step) -> None:
    pod = endpoints.resolve(stage.lab, step.target)
    stage.kubectl("delete", "pod", pod.name, "-n", pod.namespace, "--wait=false")


def _drain(stage: Stage, step: Step) -> None:
    """A budget that allows no disruption blocks a drain for good, and rightly so."""
    try:
        stage.kubectl("drain", step.target, "--ignore-daemonsets", "--delete-emptydir-data", "--timeout=60s")
        stage.is_over.wait(step.duration)
    except CommandFailed as failure:
        raise StepRefused(describe(failure)) from None
    finally:
        _undo(stage, "uncordon", step.target)


def _backup(stage: Stage, step: Step) -> None:
    """Restore beside the original. A canary's copy has to have all that was acknowledged before the backup."""
    namespace, _, claim = inventory.split(step.target)
    copy = f"explore-copy-{next(stage.numbers)}"
    expected = set(stage.acknowledged.get(claim, ())) if namespace == canaries.NAMESPACE else set()
    shared = stage.lab.layout.root  # all nodes have it
    password = shared / "explore.password"
    with suppress(FileExistsError), password.open("x") as file:
        file.write(secrets.token_hex())
    repository = ("-n", namespace, "--password-file", str(password))
    directory = str(shared / f"explore-backups/{namespace}")
    try:
        backup = stage.moorings("volume", "backup", claim, *repository, "--to", directory).strip()
        stage.moorings("volume", "restore", backup, *repository, "--from", directory, "--as", copy)
        if expected:
            _require_records(stage, copy, expected)
    except CommandFailed:
        _undo(stage, "delete", resources.VOLUME_BACKUPS.plural, "--all", "-n", namespace, "--wait=false")  # `cluster status` would show it
        raise
    finally:
        _undo(stage, "delete", "pod,pvc", copy, "-n", namespace, "--ignore-not-found", "--wait=false")


def _require_records(stage: Stage, copy: str, expected: set[int]) -> None:
    stage.cluster.apply(json.dumps(canaries.reader(copy)), canaries.NAMESPACE)
    stage.kubectl("wait", "--for=condition=Ready", f"pod/{copy}", "-n", canaries.NAMESPACE, "--timeout=90s")
    log = stage.kubectl("exec", copy, "-n", canaries.NAMESPACE, "--", "sh", "-c", f"cat {canaries.LOG}; echo; echo end")
    if not log.endswith("end\n"):
        raise StepRefused("the copy was not read to its end")
    if lost := expected - canaries.records(log):
        raise Violation("a backup has every acknowledged write", f"{len(lost)} of {len(expected)} records are missing", is_certain=True)


def _undo(stage: Stage, *words: str) -> None:
    """Other steps may keep the API away for a while."""
    try:
        stage.cluster.wait_for(" ".join(words), lambda: stage.cluster.kubectl(*words, "--request-timeout=5s"), UNDO_SECONDS)
    except WaitTimeout as error:
        raise Violation("workloads recover", str(error)) from None


OPERATIONS: dict[str, Callable[[Stage, Step], None]] = {
    "delete-pod": _delete_pod,
    "rollout": _rollout,
    "drain": _drain,
    **dict.fromkeys(SWAPS, _swap),
    range_swaps.KIND: range_swaps.swap_ranges,
    "move": _move,
    "backup": _backup,
}
