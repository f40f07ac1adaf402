"""The records that the installer, a restore and the controllers keep in the API are found and read."""

from datetime import datetime

from tests.stored_data.copies import opens

from moorings_cloud.engine.intents import ConfigMapIntents, Intent
from moorings_core.base.component_helpers.workload_health import READY_PODS, Level, Reading
from moorings_core.client.drain_health import noted_baseline
from moorings_core.clusters.access import objects as access
from moorings_core.clusters.lifecycle import inventory
from moorings_core.clusters.recovery import journal
from moorings_core.ports.losses import ObjectName
from moorings_core.ports.objects import name_of, uid_of
from moorings_core.volumes import cluster_backups


async def create(api, *objects):
    for obj in objects:
        del obj["metadata"]["resourceVersion"]
    await api.create(*objects)


@opens("cloud-intents")
async def test_a_call_to_a_cloud_that_had_not_ended(stored, api):
    await create(api, *stored.json("objects.json"))
    assert await ConfigMapIntents(api.client).pending() == [Intent("create", "address", "k8s-default-shop", "token-1")]


@opens("inventory")
async def test_the_inventory_of_a_created_cluster(stored, api):
    await create(api, *stored.json("objects.json"))
    entry = (await inventory.read_inventory(api.client))["node-1"]
    assert (entry.address, entry.pool) == ("192.0.2.11", "workers")
    assert (entry.labels, entry.taints) == ({"tier": "db"}, ["dedicated=db:NoSchedule"])


@opens("restore-journal")
async def test_an_unfinished_restore_can_be_finished(stored, api):
    await create(api, *stored.json("objects.json"))
    record = await journal.read_journal(api.client)
    [claim] = await journal.read_claims(api.client)
    assert (record.checksum, record.time, record.finished) == ("c0ffee", "2026-06-01T03:00:00Z", "")
    assert (claim.namespace, claim.name, claim.had_data, claim.companions) == ("shop", "orders", True, ["pictures"])
    await journal.finish(api.client, record, "2026-06-02T09:00:00Z")
    assert await journal.read_claims(api.client) == []


@opens("backup-record")
async def test_the_record_of_scheduled_backups(stored, api):
    await create(api, *stored.json("objects.json"))
    record = await cluster_backups.read_record(api.client)
    assert (record.completed, record.backup) == ("2026-06-01T03:00:05Z", "3fa1c2d9 in /backups")


@opens("health-baseline")
async def test_a_drained_node_still_tells_what_was_healthy(stored, api):
    await create(api, {"apiVersion": "v1", "kind": "Node", **stored.json("node.json")})
    baseline = await noted_baseline(api.client, "node-1")
    uid = uid_of(stored.json("deployment.json"))
    name = ObjectName("Deployment", "default", "shop")
    assert baseline.is_missed_by(Reading(name, uid, READY_PODS, Level(healthy=0, wanted=1)))
    assert not baseline.is_missed_by(Reading(name, uid, READY_PODS, Level(healthy=1, wanted=1)))


@opens("grants")
def test_a_grant_and_its_binding(stored):
    account, binding = stored.json("objects.json")
    grant = access.Grant.of(account)
    assert (grant.holder, str(grant.rights)) == ("developer", "edit in default")
    assert grant.user == f"system:serviceaccount:moorings-access:{name_of(account)}"
    assert grant.state(datetime.fromisoformat(account["metadata"]["creationTimestamp"])) == "valid"
    assert access.is_own_account(account)
    assert access.is_own_binding(binding)
