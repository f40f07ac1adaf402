import pytest

from moorings_core.base.component_helpers.node_removal import HOSTNAME, ZONE, Placement
from moorings_core.ports.losses import Waiver
from moorings_testing import claim, node, pod, volume

OWNER = {"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "orders", "uid": "1"}}
NODES = [node("a1", labels={ZONE: "a"}), node("b1", labels={ZONE: "b", "gpu": "yes"}), node("b2", labels={ZONE: "b"})]
ORDERS = pod("orders-0", node="b1", owner=OWNER, volumes=[{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}])
TRAINER = pod("trainer", node="b1", owner=OWNER, nodeSelector={"gpu": "yes"})


def disk(key, value):
    terms = [{"matchExpressions": [{"key": key, "operator": "In", "values": [value]}]}]
    return volume(claim=claim("data"), nodeAffinity={"required": {"nodeSelectorTerms": terms}})


def summary(losses):
    return [(loss.waiver, *map(str, loss.objects)) for loss in losses]


def test_a_zone_is_lost_only_with_its_last_node():
    placement = Placement(NODES, [ORDERS], [disk(ZONE, "b")])
    assert not placement.losses(["b1"])
    assert summary(placement.losses(["b1"], ["b2"])) == [
        (Waiver.ALLOW_STRANDING, "default/data (b1 in zone b)"),
        (Waiver.ALLOW_STRANDING, "default/orders-0"),
    ]
    placement.expect("a2", {}, zone="a")
    assert placement.losses(["b1", "b2"])
    placement.expect("b3", {}, zone="b")
    assert not placement.losses(["b1", "b2"])


def test_a_node_that_is_down_cordoned_or_tainted_takes_nothing():
    for trouble in ({"ready": False}, {"unschedulable": True}, {"taints": [{"key": "reserved", "effect": "NoSchedule"}]}):
        placement = Placement([NODES[1], node("b2", labels={ZONE: "b"}, **trouble)], [ORDERS], [disk(ZONE, "b")])
        assert (Waiver.ALLOW_STRANDING, "default/orders-0") in summary(placement.losses(["b1"]))


def test_each_kind_of_loss_has_its_own_flag():
    cache = pod("cache", node="b1", owner=OWNER, volumes=[{"name": "tmp", "emptyDir": {}}])
    harmless = [pod("done", node="b1", phase="Succeeded"), pod("daemon", node="b1", owner=OWNER | {"kind": "DaemonSet"})]
    placement = Placement(NODES, [TRAINER, pod("lone", node="b1"), cache, *harmless], [disk("topology/node", "b1")])
    assert summary(placement.losses(["b1"])) == [
        (Waiver.ALLOW_DATA_LOSS, "default/data (on b1)"),
        (Waiver.ALLOW_STRANDING, "default/trainer"),
        (Waiver.ALLOW_UNOWNED_PODS, "default/lone"),
        (None, "default/cache"),
    ]


def test_a_removed_label_keeps_pods_running_and_a_taint_evicts_them():
    placement = Placement(NODES, [TRAINER], ())
    assert not placement.relabelling_losses("b1", {"other": "x"})
    assert summary(placement.relabelling_losses("b1", {"gpu": None})) == [(Waiver.ALLOW_STRANDING, "default/trainer")]
    losses = placement.relabelling_losses("b1", {}, [{"key": "reserved", "effect": "NoExecute"}])
    assert (Waiver.ALLOW_STRANDING, "default/trainer") in summary(losses)


def test_a_label_can_move_unless_the_volume_stays_and_is_still_needed_afterwards():
    db = pod("db-0", node="b1", owner=OWNER, nodeSelector={"gpu": "yes"}, volumes=ORDERS["spec"]["volumes"])
    placement = Placement(NODES, [TRAINER, db], [disk(ZONE, "b")])
    placement.expect_labels("a1", {"gpu": "yes"})
    losses = placement.relabelling_losses("b1", {"gpu": None})
    assert summary(losses) == [(Waiver.ALLOW_STRANDING, "default/db-0"), (None, "default/trainer")]
    moved = Placement([node("b1"), node("b2", labels={"gpu": "yes"})], [TRAINER], ())
    assert summary(moved.relabelling_losses("b2", {"gpu": None})) == [(Waiver.ALLOW_STRANDING, "default/trainer")]


def test_a_second_drain_spares_the_replica_that_the_first_has_left():
    def losses(**other):
        pods = [pod("web-0", node="b1", ready=True, owner=OWNER), pod("web-1", owner=OWNER, **other)]
        return summary(Placement([*NODES, node("down", ready=False)], pods, ()).losses(["b1"]))

    assert losses(node="a1", ready=False) == [(Waiver.ALLOW_STRANDING, "default/web-0")]
    assert not losses(node="a1", ready=True)
    assert not losses(node="down", ready=False)


def test_only_a_spent_budget_of_a_leaving_pod_is_named():
    def budget(name, app="orders", namespace="default", allowed=0):
        spec = {"selector": {"matchLabels": {"app": app}}}
        return {"metadata": {"name": name, "namespace": namespace}, "spec": spec, "status": {"disruptionsAllowed": allowed}}

    budgets = [budget("spent"), budget("open", allowed=1), budget("web", app="web"), budget("far", namespace="other")]
    placement = Placement(NODES, [pod("orders-0", node="b1", labels={"app": "orders"}, ready=True)], (), budgets=budgets)
    assert placement.budget_notes(["b1"]) == ["the drain waits for PodDisruptionBudgets that allow no eviction now: default/spent"]
    assert not placement.budget_notes(["a1"])


def workload(kind, name, template, **spec):
    spec = {"template": {"spec": pod(**template)["spec"]}, **spec}
    metadata = {"name": name, "namespace": "default", "uid": name}
    return {
        "apiVersion": "batch/v1",
        "kind": kind,
        "metadata": metadata,
        "spec": {"jobTemplate": {"spec": spec}} if kind == "CronJob" else spec,
    }


DISRUPTED = {"onPodConditions": [{"type": "DisruptionTarget"}]}


@pytest.mark.parametrize(
    ("spec", "failed", "waiver"),
    [
        ({"backoffLimit": 0}, 0, Waiver.ALLOW_STRANDING),
        ({"backoffLimit": 1}, 0, None),
        ({}, 6, Waiver.ALLOW_STRANDING),
        ({"backoffLimit": 0, "podFailurePolicy": {"rules": [DISRUPTED | {"action": "Ignore"}]}}, 0, None),
        ({"podFailurePolicy": {"rules": [DISRUPTED | {"action": "FailJob"}]}}, 0, Waiver.ALLOW_STRANDING),
        (
            {"podFailurePolicy": {"rules": [{"action": "FailJob", "onExitCodes": {"operator": "NotIn", "values": [1]}}]}},
            0,
            Waiver.ALLOW_STRANDING,
        ),
        ({"backoffLimit": 1 << 30, "backoffLimitPerIndex": 0}, 0, Waiver.ALLOW_STRANDING),
    ],
)
def test_a_job_that_an_eviction_would_fail_needs_a_flag(spec, failed, waiver):
    job = workload("Job", "migration", {}, **spec) | {"status": {"active": 1, "failed": failed}}
    placement = Placement(NODES, [pod("migration-1", node="b1", owner=job)], [], workloads={"Job": [job]})
    assert summary(placement.losses(["b1"])) == [(waiver, "default/migration")]
    assert not placement.losses(["b2"])
    assert summary(loss for loss in placement.job_losses(placement.pods_on(["b1"])) if loss.objects) == [(waiver, "default/migration")]


def test_workloads_without_a_pod_keep_their_last_node():
    on_gpu = {"nodeSelector": {"gpu": "yes"}}
    workloads = {
        "CronJob": [workload("CronJob", "report", on_gpu), workload("CronJob", "anywhere", {})],
        "Job": [workload("Job", "later", {"node": "b1"}, suspend=True)],
        "Deployment": [workload("Deployment", "off", on_gpu, replicas=0), workload("Deployment", "nowhere", {"node": "c"}, replicas=0)],
    }
    placement = Placement(NODES, [], [], workloads=workloads)
    assert summary(placement.losses(["b1"])) == [
        (Waiver.ALLOW_STRANDING, "default/report (CronJob)", "default/later (Job)", "default/off (Deployment)")
    ]
    assert summary(placement.relabelling_losses("b1", {"gpu": None})) == [
        (Waiver.ALLOW_STRANDING, "default/report (CronJob)", "default/off (Deployment)")
    ]
    assert not placement.losses(["b2"])
    assert not placement.losses(["b1"], for_good=False)


def test_the_flag_for_a_claims_data_covers_its_scaled_down_workload():
    mounts = {"volumes": ORDERS["spec"]["volumes"]}
    orders = workload("Deployment", "orders", mounts, replicas=0)
    trainer = workload("Deployment", "trainer", mounts | {"nodeSelector": {"gpu": "yes"}}, replicas=0)
    placement = Placement(NODES, [], [disk(HOSTNAME, "b1")], workloads={"Deployment": [orders, trainer]})
    assert summary(placement.losses(["b1"])) == [
        (Waiver.ALLOW_DATA_LOSS, "default/data (on b1)"),
        (Waiver.ALLOW_STRANDING, "default/trainer (Deployment)"),
        (Waiver.ALLOW_DATA_LOSS, "default/orders (Deployment)"),
    ]
