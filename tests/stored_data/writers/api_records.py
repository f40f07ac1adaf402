"""Lets the release store its records in a real API server, and keeps the objects that hold them."""

import asyncio
import json

from moorings_core.client.http import HttpClient
from moorings_core.client.resources import CONFIG_MAPS

from .common import MOORINGS, SCRATCH, module, run, save_json, since
from .running_server import Server

SERVER = Server("server", {"backend": "sqlite"})


def get(*words: str) -> dict:
    """Return what `kubectl get` finds."""
    return json.loads(run(*SERVER.kubectl, "get", *words, "-o", "json"))


def keep_config_maps(file: str, prefix: str) -> None:
    """Keep the ConfigMaps of kube-system whose names have a prefix."""
    config_maps = get("configmaps", "-n", "kube-system")["items"]
    save_json(file, [each for each in config_maps if each["metadata"]["name"].startswith(prefix)])


async def write_cloud_intents(client: HttpClient) -> None:
    """Note a call to a cloud that has not ended."""
    intents = module("moorings_cloud.engine.intents")
    await intents.ConfigMapIntents(client).note([intents.Intent("create", "address", "k8s-default-shop", "token-1")])
    keep_config_maps("cloud-intents/objects.json", "moorings-cloud-intents")


async def write_inventory(client: HttpClient) -> None:
    """Enter a host of a created cluster."""
    inventory = module("moorings_core.clusters.lifecycle.inventory", "moorings_core.operations.clusters.inventory")
    entry = inventory.Entry("192.0.2.11", "workers", {"tier": "db"}, ["dedicated=db:NoSchedule"])
    await inventory.update_inventory(client, {"node-1": entry})
    keep_config_maps("inventory/objects.json", "moorings-machines")


async def write_restore_journal(client: HttpClient) -> None:
    """Record an unfinished restore, in which one claim waits for its data."""
    journal = module("moorings_core.clusters.recovery.journal", "moorings_core.operations.recovery.journal")
    claim = journal.WaitingClaim("shop", "orders", "uid-of-orders", "2026-05-01T08:00:00Z", None, True, ["pictures"])
    await client.create(CONFIG_MAPS, journal.Journal("c0ffee", "2026-06-01T03:00:00Z", "0123456789:2:3").config_map())
    await client.create(CONFIG_MAPS, claim.config_map())
    keep_config_maps("restore-journal/objects.json", "moorings-restore")


async def write_backup_record(client: HttpClient) -> None:
    """Record a scheduled backup of the cluster."""
    backups = module("moorings_core.volumes.cluster_backups")
    record = backups.BackupRecord(started="2026-06-01T03:00:00Z", completed="2026-06-01T03:00:05Z", backup="3fa1c2d9 in /backups")
    await backups.edit_record(client, lambda _: record)
    keep_config_maps("backup-record/objects.json", "moorings-backups")


def write_grants() -> None:
    """Give a user access to a namespace."""
    grant = ("developer", "--role", "edit", "-n", "default", "--out", SCRATCH / "developer.kubeconfig")
    run(*MOORINGS, "access", "grant", *grant, "--kubeconfig", SERVER.kubeconfig)
    save_json("grants/objects.json", get("serviceaccounts,rolebindings", "--all-namespaces", "-l", "moorings.dev/access")["items"])


async def main() -> None:
    """Write the samples that the release has."""
    client = HttpClient.from_kubeconfig(SERVER.kubeconfig)
    try:
        await write_cloud_intents(client)
        if since("0.3.0"):
            await write_inventory(client)
        if since("0.4.0"):
            await write_restore_journal(client)
            write_grants()
        if since("0.5.0"):
            await write_backup_record(client)
    finally:
        await client.close()


with SERVER.running():
    asyncio.run(main())
