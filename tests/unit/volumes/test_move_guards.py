"""Moves that would end badly are refused, and the way back is kept."""

from datetime import UTC, datetime, timedelta

import pytest

from moorings_core.base.component_helpers import volume_marks
from moorings_core.client.resources import (
    NODES,
    PERSISTENT_VOLUME_CLAIMS,
    PERSISTENT_VOLUMES,
    POD_DISRUPTION_BUDGETS,
    PODS,
    VOLUME_MOVES,
    VOLUME_SNAPSHOTS,
)
from moorings_core.kubernetes.api.apiextensions import snapshot_crds
from moorings_core.ports import timestamps
from moorings_core.ports.objects import annotation_of
from moorings_core.swaps.storage import forgetting
from moorings_core.volumes import volume_moves as marks
from moorings_core.volumes.commands import verbs
from moorings_core.volumes.controllers.moves.preflight import Refused
from moorings_core.volumes.controllers.moves.state import own_name
from moorings_testing import claim, node, pod, volume

from .move_scenes import DATA, HOSTNAME, Scene, on_node
from .move_world import OWNER, World


@pytest.fixture
async def scene(api):
    return await Scene(api).create()


async def plan(scene, **spec):
    await verbs.move(scene.client, DATA, {"storageClassName": "fast", **spec}, dry_run=True, wait=False)


async def test_a_host_path_without_a_pod_is_moved_only_once_its_node_is_named(scene, capsys):
    await scene.bound("data", csi=None, hostPath={"path": "/srv/data"})
    with pytest.raises(Refused, match="no pod shows which node has the data"):
        await plan(scene)
    await scene.client.patch(PERSISTENT_VOLUMES, "default-data", "", {"spec": on_node("n2")})
    await plan(scene)
    assert "on n2; no pod uses it" in capsys.readouterr().out


async def test_a_return_never_overwrites_the_same_host_path_on_another_node(scene):
    await scene.former("old", await scene.bound("data", **on_node("n1")), csi=None, hostPath={"path": "/srv/data"})
    await scene.annotate("old", {marks.READ_ON: "n2"})
    with pytest.raises(Refused, match="may hold other data on n1"):
        await plan(scene, volumeName="old")
    await scene.annotate("old", {marks.READ_ON: "n1"})
    await plan(scene, volumeName="old")


async def test_the_move_of_a_host_path_fails_when_its_pod_changes_nodes(scene):
    await scene.copying(await scene.bound("data", csi=None, hostPath={"path": "/srv/data"}))
    await scene.api.create(pod("db", node="n2", owner=OWNER, volumes=World.using("data")))
    assert "the pods have left node n1" in (await scene.reconcile())["message"]


async def test_a_pod_with_a_second_local_claim_is_not_sent_to_another_node(scene):
    for name in ("data", "logs"):
        await scene.bound(name, **on_node("n1"))
    await scene.user("data", "logs")
    with pytest.raises(Refused, match="also uses claim logs"):
        await plan(scene, nodeName="n2")


@pytest.mark.parametrize(
    ("rival", "reason"), [({"labels": {"app": "db"}}, "anti-affinity"), ({"requests": {"cpu": "4"}}, "Insufficient cpu")]
)
async def test_a_pod_is_not_sent_to_a_node_that_the_scheduler_would_refuse(scene, rival, reason):
    await scene.bound("data", **on_node("n1"))
    term = {"topologyKey": HOSTNAME, "labelSelector": {"matchLabels": {"app": "db"}}}
    await scene.user(
        "data", requests={"cpu": "1"}, affinity={"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}
    )
    await plan(scene, nodeName="n2")
    await scene.api.create(pod("rival", node="n2", **rival))
    with pytest.raises(Refused, match=reason):
        await plan(scene, nodeName="n2")


async def test_no_pod_is_held_for_a_node_that_was_cordoned_during_the_copy(scene):
    await scene.copying(await scene.bound("data", **on_node("n1")), target_node="n2")
    await scene.user("data")
    await scene.client.patch(NODES, "n2", "", {"spec": {"unschedulable": True}})
    assert "node n2 would not take" in (await scene.reconcile())["message"]


async def test_two_pods_do_not_get_a_volume_for_one(scene):
    await scene.bound("data")
    await scene.user("data")
    await plan(scene, accessModes=["ReadWriteOncePod"])
    await scene.user("data", name="second")
    with pytest.raises(Refused, match="2 pods use the claim"):
        await plan(scene, accessModes=["ReadWriteOncePod"])


async def test_the_old_volume_does_not_expire_before_the_pods_run_again(scene):
    data = await scene.bound("data")
    await scene.former("old", data)
    await scene.annotate("old", {volume_marks.ROLE: volume_marks.OUTGOING})
    await scene.api.create(pod("unscheduled", owner=OWNER, volumes=World.using("data")))
    sides = {"source": {"volume": "old", "node": "n1"}, "target": {"volume": "default-data", "node": "n1"}}
    await scene.move(data, {"keepSeconds": 0}, phase="Resuming", readyPods=1, switchTime="2020-01-01T00:00:00Z", **sides)
    assert (await scene.reconcile())["phase"] == "Resuming"
    assert marks.is_former(await scene.volume("old"))
    await scene.client.delete(PODS, "unscheduled", "default")
    await scene.user("data")
    assert (await scene.reconcile())["phase"] == "Completed"
    assert volume_marks.role_of(await scene.volume("old")) == volume_marks.FORGOTTEN


@pytest.mark.parametrize(
    ("earlier", "status", "is_intact"),
    [
        pytest.param("", {}, True, id="cancelled before the copy"),
        pytest.param("", {"sender": {"failed": True, "round": 0}}, True, id="refused"),
        pytest.param("", {"sender": {"failed": True, "round": 1}}, False, id="failed while writing"),
        pytest.param("", {"sender": {"round": 0}}, False, id="cancelled before the first report"),
        pytest.param("", {"attempt": 2}, False, id="sender replaced"),
        pytest.param("true", {}, False, id="an earlier return has written"),
    ],
)
async def test_a_failed_return_blocks_discarding_only_if_it_may_have_written(scene, earlier, status, is_intact):
    data = await scene.bound("data")
    await scene.former("old", data)
    await scene.annotate("old", {marks.INCOMPLETE: earlier or None})
    await scene.move(data, {"volumeName": "old"})
    assert (await scene.reconcile())["phase"] == "Provisioning"
    assert annotation_of(await scene.volume("old"), marks.INCOMPLETE)
    await scene.client.patch(VOLUME_MOVES, "move", "default", {"status": {"phase": "Failed", **status}}, subresource="status")
    await scene.reconcile()
    old = await scene.volume("old")
    assert (marks.is_former(old), not annotation_of(old, marks.INCOMPLETE)) == (True, is_intact)


async def test_the_target_of_a_return_neither_expires_nor_is_used_once_forgotten(scene):
    data = await scene.bound("data")
    await scene.former("old", data)
    await scene.user("data")
    await scene.annotate("old", {marks.KEEP_UNTIL: "2020-01-01T00:00:00Z"})
    await scene.move(data, {"volumeName": "old", "discardChanges": True})
    assert (await scene.reconcile())["phase"] == "Copying"
    with pytest.raises(Refused, match="still needed by an unfinished move"):
        await forgetting.forget(scene.client, DATA, 1)
    await scene.client.patch(PERSISTENT_VOLUMES, "old", "", marks.forgetting(await scene.volume("old")))
    assert (await scene.reconcile())["phase"] == "Failed"


async def test_discarding_on_a_dead_node_names_the_command_that_helps(scene):
    data = await scene.bound("data", **on_node("dead"))
    await scene.former("old", data, **on_node("n1"))
    await scene.api.create(node("dead", ready=False), pod("db", node="dead", owner=OWNER, volumes=World.using("data")))
    await scene.move(data, {"volumeName": "old", "discardChanges": True})
    assert "`kubectl -n default delete pod db --force`" in (await scene.reconcile())["message"]
    await scene.client.delete(PODS, "db", "default", grace=0)
    await scene.reconcile()
    assert (await scene.client.get(PERSISTENT_VOLUME_CLAIMS, "data", "default"))["spec"]["volumeName"] == "old"


async def test_a_failed_move_does_not_delete_a_volume_that_has_gone_to_another_claim(scene):
    other = await scene.api.create(claim("other"))
    await scene.api.create(volume("new", claim=other, persistentVolumeReclaimPolicy="Retain"))
    await scene.move(await scene.bound("data"), {}, phase="Failed", target={"volume": "new"})
    await scene.reconcile()
    assert (await scene.volume("new"))["spec"]["persistentVolumeReclaimPolicy"] == "Retain"


async def test_a_move_does_not_delete_a_users_snapshot_that_has_the_name_of_its_own(scene):
    await scene.api.create(*(definition for _, definition in snapshot_crds.objects()))
    name = own_name(await scene.move(await scene.bound("data"), {}, phase="Failed"), "snapshot")
    snapshot = {"metadata": {"name": name, "namespace": "default"}, "spec": {"source": {"persistentVolumeClaimName": "data"}}}
    stored = await scene.client.create(VOLUME_SNAPSHOTS, snapshot)
    await scene.reconcile()
    assert await scene.client.get(VOLUME_SNAPSHOTS, name, "default") == stored


async def test_a_waiting_move_does_not_take_a_later_claim_of_the_same_name(scene):
    data = await scene.bound("data")
    await scene.move(data | {"metadata": data["metadata"] | {"uid": "earlier"}}, {})
    assert "does not exist" in (await scene.reconcile())["message"]


async def test_a_budget_holds_up_only_the_moves_of_its_namespace_and_the_plan_warns(scene, capsys):
    data = await scene.bound("data")
    await scene.user("data")
    await scene.copying(data)
    await scene.move(await scene.bound("logs"), {"after": "default/move"}, name="second")
    await scene.move(await scene.bound("data", "other"), {"after": "default/second"})
    assert (await scene.reconcile("other", "move"))["phase"] == "Pending"
    budget = {"metadata": {"name": "strict", "namespace": "default"}, "spec": {"selector": {}, "minAvailable": 1}}
    await scene.client.create(POD_DISRUPTION_BUDGETS, budget)
    assert (await scene.reconcile("other", "move"))["phase"] == "Provisioning"
    assert (await scene.reconcile("default", "second"))["phase"] == "Pending"
    await scene.bound("cache")
    await scene.user("cache", name="cache")
    await verbs.move(scene.client, DATA._replace(name="cache"), {}, dry_run=True, wait=False)
    assert "warning: the move of default/cache waits for PodDisruptionBudget strict" in capsys.readouterr().out


@pytest.mark.parametrize(("seconds", "phase"), [(5, "Pending"), (90, "Provisioning")])
async def test_a_pod_that_stays_unready_holds_up_only_its_own_namespace(scene, seconds, phase):
    switched = timestamps.stamp(datetime.now(UTC) - timedelta(seconds=seconds))
    await scene.move(await scene.bound("data"), {}, phase="Resuming", switchTime=switched)
    await scene.move(await scene.bound("logs"), {"after": "default/move"}, name="second")
    await scene.move(await scene.bound("data", "other"), {"after": "default/second"})
    assert (await scene.reconcile("other", "move"))["phase"] == phase
    assert (await scene.reconcile("default", "second"))["phase"] == "Pending"
