"""Where the plan of a storage swap puts shared volumes that become local, and what it says of them. On a real API."""

import pytest
from tests.unit.volumes.move_scenes import HOSTNAME, Scene, on_node
from tests.unit.volumes.move_world import OWNER, storage_class

from moorings_core.base.component_helpers.volume_matching import BOUND_BY_CONTROLLER
from moorings_core.client import resources
from moorings_core.client.resources import CSI_NODES, NODES, PERSISTENT_VOLUME_CLAIMS, STORAGE_CLASSES, VOLUME_MOVES
from moorings_core.kubernetes.api.bootstrap import create_missing, with_stored_storage
from moorings_core.ports.losses import Waiver
from moorings_core.ports.objects import Key
from moorings_core.swaps.stored_file import read_file
from moorings_core.swaps.swap_planning import plan_swap
from moorings_core.volumes.commands import verbs
from moorings_core.volumes.controllers.moves.preflight import Refused
from moorings_core.volumes.planning import moves
from moorings_core.volumes.planning.cluster_view import read_view
from moorings_core.volumes.planning.placement_losses import placement_losses
from moorings_core.volumes.planning.traits import DeclaredTraits
from moorings_core.volumes.volume_moves import PLANNED_NODE
from moorings_testing import claim, pod, volume

from .world import swap_world

FILE = """
storage:
- {name: shared, backend: hostpath, default: true, parameters: {shared: true, root: /shared}}
- {name: local, backend: btrfs, parameters: {storageCapacity: false}}
"""
ON_N1 = {"nodeSelector": {HOSTNAME: "n1"}}
ON_N2 = {"nodeSelector": {HOSTNAME: "n2"}}


@pytest.fixture
async def world():
    async with swap_world(FILE, nodes=()) as world:
        world.scene = await Scene(world.api).create()
        await create_missing(world.client, await with_stored_storage(world.client, []))
        yield world


async def bound(world, *names, storage_class="shared", backend="hostpath", **spec):
    for name in names:
        marks = {"annotations": {BOUND_BY_CONTROLLER: "yes"}}
        made = await world.api.create(claim(name, storage_class=storage_class, volume=name, metadata=marks))
        await world.api.create(volume(name, driver=f"{backend}.csi.moorings.dev", storage_class=storage_class, claim=made, **spec))
        await world.client.patch(PERSISTENT_VOLUME_CLAIMS, name, "default", {"status": {"phase": "Bound"}}, subresource="status")


def using(*claims):
    return [{"name": name, "persistentVolumeClaim": {"claimName": name}} for name in claims]


async def workload(world, kind, name, *claims, templates=(), **fields):
    """Create a workload without pods. fields: of its pods' spec."""
    mounts = [{"name": each, "mountPath": f"/{each}"} for each in (*claims, *templates)]
    spec = {"containers": [{"name": "main", "image": "busybox", "volumeMounts": mounts}], "volumes": using(*claims), **fields}
    template = {"metadata": {"labels": {"app": name}}, "spec": spec}
    job = {"template": template | {"spec": spec | {"restartPolicy": "Never"}}}
    scaled = {"replicas": 0, "selector": {"matchLabels": {"app": name}}, "template": template}
    resource, spec = {
        "CronJob": (resources.CRON_JOBS, {"schedule": "0 3 1 1 *", "jobTemplate": {"spec": job}}),
        "Job": (resources.JOBS, job | {"suspend": True}),
        "Deployment": (resources.DEPLOYMENTS, scaled),
        "ReplicaSet": (resources.REPLICA_SETS, scaled),
        "StatefulSet": (resources.STATEFUL_SETS, scaled | {"volumeClaimTemplates": [claim(each) for each in templates]}),
    }[kind]
    await world.client.create(resource, {"metadata": {"name": name, "namespace": "default"}, "spec": spec})


def beside(kind, app):
    term = {"topologyKey": HOSTNAME, "labelSelector": {"matchLabels": {"app": app}}}
    return {"affinity": {kind: {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}}


async def plan(world, name="shared", backend="image"):
    spec = {"port": "storage", "name": name, "backend": backend}
    return await plan_swap(world.client, spec, await read_file(world.client), checked=False)


async def places(world):
    step = await plan(world)
    assert not step.refusals
    (loss,) = (loss for loss in step.losses if loss.waiver is Waiver.ALLOW_LOCAL_VOLUMES)
    return {name.name: name.detail.removeprefix("on ") for name in loss.objects}


@pytest.mark.parametrize("kind", ["CronJob", "Job", "Deployment", "ReplicaSet", "StatefulSet"])
async def test_an_idle_volume_lands_where_its_workload_selects(world, kind):
    await bound(world, "data")
    await workload(world, kind, "app", "data", **ON_N2)
    assert await places(world) == {"data": "n2"}


@pytest.mark.parametrize(
    "rules",
    [
        {"nodeName": "n2"},
        {"affinity": {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": on_node("n2")["nodeAffinity"]["required"]}}},
        beside("podAntiAffinity", "first"),
        beside("podAffinity", "second"),
    ],
)
async def test_an_idle_volume_follows_every_kind_of_rule(world, rules):
    await world.api.create(pod("first", node="n1", labels={"app": "first"}), pod("second", node="n2", labels={"app": "second"}))
    await bound(world, "data")
    await workload(world, "CronJob", "app", "data", **rules)
    assert await places(world) == {"data": "n2"}


async def test_another_pods_anti_affinity_counts_too(world):
    await world.api.create(pod("first", node="n1", **beside("podAntiAffinity", "app")))
    await bound(world, "data")
    await workload(world, "CronJob", "app", "data")
    assert await places(world) == {"data": "n2"}


async def test_a_lasting_taint_keeps_a_volume_away_and_a_cordon_does_not(world):
    await bound(world, "data", "pinned")
    await workload(world, "CronJob", "app", "data")
    await workload(world, "CronJob", "tolerant", "pinned", tolerations=[{"key": "gpu", "operator": "Exists"}], **ON_N1)
    await world.client.patch(NODES, "n1", "", {"spec": {"taints": [{"key": "gpu", "effect": "NoSchedule"}], "unschedulable": True}})
    await world.client.patch(NODES, "n2", "", {"spec": {"unschedulable": True}})
    assert await places(world) == {"data": "n2", "pinned": "n1"}


async def test_replicas_that_repel_each_other_get_other_nodes_for_all_their_claims(world):
    await bound(world, "data-kv-0", "data-kv-1", "wal-kv-0", "wal-kv-1")
    await workload(world, "StatefulSet", "kv", templates=("data", "wal"), **beside("podAntiAffinity", "kv"))
    await workload(world, "CronJob", "vacuum", "wal-kv-1", **ON_N1)
    assert await places(world) == {"data-kv-0": "n2", "wal-kv-0": "n2", "data-kv-1": "n1", "wal-kv-1": "n1"}


async def test_a_running_replica_keeps_its_node_and_the_idle_one_avoids_it(world):
    await bound(world, "data-kv-0", "data-kv-1")
    repelling = beside("podAntiAffinity", "kv")
    await workload(world, "StatefulSet", "kv", templates=("data",), **repelling)
    await world.api.create(pod("kv-1", node="n1", labels={"app": "kv"}, owner=OWNER, volumes=using("data-kv-1"), **repelling))
    assert await places(world) == {"data-kv-0": "n2", "data-kv-1": "n1"}
    line = "default/data-kv-1: to a new volume of class shared, 1Gi, ReadWriteOnce, on n1; the containers of kv-1 will restart once"
    assert any(note.startswith(line) for note in (await plan(world)).notes)


async def test_a_volume_goes_to_its_pods_local_volume_of_another_class(world):
    await bound(world, "data")
    await bound(world, "cache", storage_class="local", backend="btrfs", **on_node("n2"))
    await workload(world, "Deployment", "app", "data", "cache")
    assert await places(world) == {"data": "n2"}


async def test_workloads_that_need_one_claim_on_different_nodes_are_refused(world):
    await bound(world, "data")
    await workload(world, "CronJob", "report", "data", **ON_N2)
    await workload(world, "Deployment", "web", "data", **ON_N1)
    (refusal,) = (await plan(world)).refusals
    assert refusal.startswith("default/data: ") and "Deployment web can run only on n1 and CronJob report can run only on n2" in refusal


async def test_a_running_pod_and_a_cron_job_on_another_node_are_refused(world):
    await bound(world, "data")
    await world.scene.user("data")
    await workload(world, "CronJob", "report", "data", **ON_N2)
    (refusal,) = (await plan(world)).refusals
    assert "tie its pods to n1, but then CronJob report can run only on n2" in refusal


async def test_more_repelling_replicas_than_nodes_are_refused(world):
    await bound(world, "data-kv-0", "data-kv-1", "data-kv-2")
    await workload(world, "StatefulSet", "kv", templates=("data",), **beside("podAntiAffinity", "kv"))
    (refusal,) = (await plan(world)).refusals
    assert refusal.startswith("default/data-kv-2: ") and "StatefulSet kv can run nowhere" in refusal


async def test_a_workload_that_can_not_run_today_is_no_obstacle(world):
    await bound(world, "data")
    await workload(world, "CronJob", "broken", "data", nodeSelector={"pool": "gone"})
    assert await places(world) == {"data": "n1"}


@pytest.mark.parametrize("has_pod", [True, False])
async def test_a_volume_on_a_node_that_is_not_ready_is_refused(world, has_pod):
    await bound(world, "data", storage_class="local", backend="btrfs", **on_node("n1"))
    if has_pod:
        await world.scene.user("data")
    await world.set_status("n1", conditions=[{"type": "Ready", "status": "Unknown"}])
    (refusal,) = (await plan(world, "local")).refusals
    assert refusal.startswith("default/data: ") and "Ready" in refusal


async def test_only_a_volume_that_outlives_its_node_today_needs_the_flag(world):
    await bound(world, "data")
    await bound(world, "cache", storage_class="local", backend="btrfs", **on_node("n2"))
    (obstacle,) = (await plan(world)).obstacles
    assert "default/data (on n1)" in obstacle and obstacle.endswith("--allow-local-volumes accepts that")
    assert not (await plan(world, "local")).losses


async def test_templates_that_could_not_write_to_a_new_volume_are_named(world):
    user = {"runAsUser": 999}
    chown = [
        {"name": "chown", "image": "busybox", "securityContext": {"runAsUser": 0}, "volumeMounts": [{"name": "data", "mountPath": "/d"}]}
    ]
    await workload(world, "StatefulSet", "postgres", templates=("data",), securityContext=user)
    await workload(world, "StatefulSet", "grouped", templates=("data",), securityContext=user | {"fsGroup": 999})
    await workload(world, "StatefulSet", "prepared", templates=("data",), securityContext=user, initContainers=chown)
    await workload(world, "StatefulSet", "root", templates=("data",), securityContext={"runAsUser": 0})
    await workload(world, "StatefulSet", "unknown", templates=("data",))
    await world.api.create(claim("unbound"))
    await workload(world, "CronJob", "first-run", "unbound", securityContext={"runAsNonRoot": True})
    await bound(world, "moved")
    await workload(world, "Deployment", "keeps-its-mode", "moved", securityContext=user)
    step = await plan(world)
    (loss,) = (loss for loss in step.losses if loss.kind == "function")
    assert [(name.kind, name.name) for name in loss.objects] == [("CronJob", "first-run"), ("StatefulSet", "postgres")]
    assert any("check default/unknown (StatefulSet);" in note for note in step.notes)
    assert not (await plan(world, "local")).losses


async def test_a_class_made_with_kubectl_is_a_move_from_its_backend(world):
    await world.api.create(storage_class("git", provisioner="btrfs.csi.moorings.dev"))
    step = await plan(world, "git", "hostpath")
    assert (step.change, step.method) == ("btrfs -> hostpath", "move")
    assert any("its manifest will no longer apply: give it the provisioner hostpath.csi.moorings.dev" in note for note in step.notes)
    assert (await plan(world, "new", "hostpath")).method == "live"


@pytest.fixture
async def local_driver(world):
    """The class `fast` has a driver whose volumes are local."""
    driver = (await world.client.get(STORAGE_CLASSES, "fast"))["provisioner"]
    for name in ("n1", "n2"):
        await world.client.delete(CSI_NODES, name)
        drivers = [{"name": driver, "nodeID": name, "topologyKeys": [HOSTNAME]}, {"name": "hostpath.csi.moorings.dev", "nodeID": name}]
        await world.client.create(CSI_NODES, {"metadata": {"name": name}, "spec": {"drivers": drivers}})
    await bound(world, "data")


@pytest.mark.parametrize(("rules", "planned", "expected"), [(ON_N2, "", "n2"), (ON_N2, "n1", "n2"), ({}, "n2", "n2"), ({}, "", "n1")])
async def test_the_controller_follows_the_plan_as_far_as_the_templates_allow(world, local_driver, rules, planned, expected):
    await workload(world, "CronJob", "report", "data", **rules)
    await world.scene.move(await world.client.get(PERSISTENT_VOLUME_CLAIMS, "data", "default"), {"storageClassName": "fast"})
    await world.client.patch(VOLUME_MOVES, "move", "default", {"metadata": {"annotations": {PLANNED_NODE: planned}}})
    assert (await world.scene.reconcile())["target"]["node"] == expected


async def test_a_single_move_needs_flags_to_become_local_and_to_strand(world, local_driver, capsys):
    async def move(*waivers):
        spec = {"storageClassName": "fast", "nodeName": "n1"}
        await verbs.move(world.client, Key("default", "data"), spec, dry_run=False, wait=False, waivers=waivers)

    await workload(world, "CronJob", "report", "data", **ON_N2)
    with pytest.raises(Refused, match=r"default/data .*--allow-local-volumes accepts that"):
        await move(Waiver.ALLOW_STRANDING)
    with pytest.raises(Refused, match=r"default/report \(CronJob\).*--allow-stranding accepts that"):
        await move(Waiver.ALLOW_LOCAL_VOLUMES)
    assert not (await world.client.list(VOLUME_MOVES)).items
    await move(Waiver.ALLOW_LOCAL_VOLUMES, Waiver.ALLOW_STRANDING)
    assert "you lose: the next pods of default/report" in capsys.readouterr().err


async def test_a_move_that_replaces_a_pod_names_its_empty_dir(world, local_driver):
    await world.api.create(pod("db", node="n1", owner=OWNER, volumes=[*using("data"), {"name": "scratch", "emptyDir": {}}]))
    view = await read_view(world.client)
    for node, expected in (("n1", []), ("n2", ["the emptyDir volumes of default/db"])):
        planned = moves.plan(view, [Key("default", "data")], {"storageClassName": "fast", "nodeName": node})
        assert [str(loss) for loss in await placement_losses(planned, ["n1", "n2"], DeclaredTraits({})) if not loss.waiver] == expected


async def test_an_idle_workload_lands_beside_the_idle_one_that_it_follows(world):
    await bound(world, "a-cache", "database")
    await workload(world, "Deployment", "cache", "a-cache", **beside("podAffinity", "db"))
    await workload(world, "Deployment", "db", "database")
    assert await places(world) == {"a-cache": "n1", "database": "n1"}


async def test_idle_replicas_that_attract_each_other_share_a_node(world):
    await bound(world, "data-kv-0", "data-kv-1", "data-kv-2")
    await workload(world, "StatefulSet", "kv", templates=("data",), **beside("podAffinity", "kv"))
    assert set((await places(world)).values()) == {"n1"}


async def test_another_users_dry_run_hides_no_loss(world):
    await bound(world, "data")
    await world.scene.move(await world.client.get(PERSISTENT_VOLUME_CLAIMS, "data", "default"), {"dryRun": True})
    assert await places(world) == {"data": "n1"}


@pytest.mark.parametrize(("limit", "is_refused"), [(1, True), (2, False)])
async def test_an_attach_limit_below_a_nodes_volumes_is_refused(world, limit, is_refused):
    await bound(world, "one", "two")
    await world.api.create(pod("user", node="n1", volumes=using("one", "two")))
    spec = {"port": "storage", "name": "shared", "parameters": {"attachLimit": limit}}
    step = await plan_swap(world.client, spec, await read_file(world.client), checked=False)
    assert ["1 is too low for the volumes in use (n1 has 2)" in refusal for refusal in step.refusals] == [True] * is_refused
