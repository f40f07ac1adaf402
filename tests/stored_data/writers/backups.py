"""Backs up the volumes of a lab with the release's commands, and keeps the restic repository and the API's records."""

import asyncio
import json
import shutil
from pathlib import Path

from moorings_core.client.http import HttpClient

from .common import MOORINGS, SCRATCH, copy, module, place, run, save_json, since
from .running_lab import FILE, NODES, ROOT, create_claims, get, moorings, running

REPOSITORY = SCRATCH / "repository"
PASSWORD = "sample"
PASSWORD_FILE = SCRATCH / "password"


def snapshots() -> str:
    """Return restic's list of the repository, in JSON."""
    return run("restic", "--repo", REPOSITORY, "--password-file", PASSWORD_FILE, "--no-cache", "snapshots", "--json")


def write_volume_backups() -> None:
    """Back up one claim with a schedule, and then both as a set."""
    PASSWORD_FILE.write_text(PASSWORD)
    schedule = ("--schedule", "0 3 1 1 *", "--keep-last", "7")
    moorings("volume", "backup", "orders", "--to", REPOSITORY, "--password-file", PASSWORD_FILE, *schedule)
    if since("0.4.0"):
        moorings("volume", "backup", "--all")
    save_json("backups/objects.json", get("backuprepositories,volumebackups,backupschedules")["items"])


def write_cluster_backup() -> None:
    """Add the store to the set. The command for that needs a created cluster, so this calls what it calls."""
    repositories = module("moorings_core.clusters.recovery.repository", "moorings_core.operations.recovery.repository")
    job = module("moorings_core.volumes.copier.backups.job", "moorings_core.volume_copy.backups.job")
    private = SCRATCH / "private"
    private.mkdir()
    repository = repositories.ClusterRepository(job.Repository("", str(REPOSITORY), PASSWORD), shutil.which("restic"), private)
    store = SCRATCH / "store.backup"
    run(*MOORINGS, "backup", store, "--data", ROOT / "nodes/server/server", "--config", FILE)
    entries = repositories.Inventory(json.loads(snapshots())).entries()
    uid = get("namespace", "kube-system")["metadata"]["uid"]
    repository.write(store.read_bytes(), "shop", uid, "https://192.0.2.10:6443", [entry for entry in entries if entry["set"]])


def keep_repository() -> None:
    """Keep its files, and restic's list of them for the tests that have no restic."""
    place("backups/snapshots.json").write_text(snapshots())
    copy(REPOSITORY, "backups/repository", "**/*")


async def write_health_baseline(kubeconfig: Path) -> None:
    """Keep the note that a drain leaves on its node, with the objects whose health it records."""
    client = HttpClient.from_kubeconfig(kubeconfig)
    try:
        await module("moorings_core.client.drain_health").note_baseline(client, "node-1", ())
    finally:
        await client.close()
    save_json("health-baseline/node.json", {"metadata": get("node", "node-1")["metadata"]})
    save_json("health-baseline/deployment.json", {"metadata": get("deployment", "shop")["metadata"]})


def main() -> None:
    """Write the samples."""
    with running({"storage": [{"name": "plain", "backend": "hostpath", "default": True}], "lab": {"nodes": NODES}}):
        create_claims({"orders": "plain", "pictures": "plain"})
        write_volume_backups()
        if since("0.4.0"):
            write_cluster_backup()
            asyncio.run(write_health_baseline(ROOT / "kubeconfig"))
        keep_repository()


main()
