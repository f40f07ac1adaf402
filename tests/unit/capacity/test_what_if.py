"""what-if on an API in memory: what it says of workloads, drains and nodes, and that the live scheduler then does the same."""

import asyncio
from collections import Counter
from xml.etree import ElementTree

import pytest

from moorings_core.capacity import manifests, profiles, snapshot, what_if_report
from moorings_core.capacity.errors import BadInput
from moorings_core.capacity.manifests import Manifest
from moorings_core.capacity.scenario import Scenario, answer
from moorings_core.client import resources as r
from moorings_core.kubernetes.controllers.deployment_revisions import new_set, split_replica_sets
from moorings_core.kubernetes.scheduler.offline import OfflineScheduler
from moorings_core.kubernetes.scheduler.profiles.packing import PACKING
from moorings_core.kubernetes.scheduler.profiles.profile import DEFAULT_PROFILE
from moorings_core.kubernetes.scheduler.scheduler import Scheduler
from moorings_testing import builders as b
from moorings_testing import until

PROFILES = (DEFAULT_PROFILE, PACKING)
HOST = "kubernetes.io/hostname"


def template(app, cpu="1", **spec):
    container = {"name": "main", "image": "i", "resources": {"limits": {"cpu": cpu, "memory": "1Gi"}} if cpu else {}}
    return {"metadata": {"labels": {"app": app}}, "spec": {"containers": [container], **spec}}


def workload(kind, name, pods=None, **spec):
    selector = {} if kind in ("Job", "CronJob") else {"selector": {"matchLabels": {"app": name}}}
    version = "batch/v1" if not selector else "apps/v1"
    return {
        "apiVersion": version,
        "kind": kind,
        "metadata": {"name": name},
        "spec": {"template": pods or template(name), **selector, **spec},
    }


def thing(version, kind, name, **fields):
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name}, **fields}


def budget(app, allowed, name=""):
    status = {"disruptionsAllowed": allowed, "currentHealthy": 2, "desiredHealthy": 1, "expectedPods": 2}
    return thing(
        "policy/v1", "PodDisruptionBudget", name or app, spec={"selector": {"matchLabels": {"app": app}}, "minAvailable": 1}, status=status
    )


async def nodes(api, *cpus, **fields):
    for number, cpu in enumerate(cpus):
        await api.create(b.node(f"n{number}", cpu=str(cpu), memory="64Gi", **fields))
        await api.client.patch(r.NODES, f"n{number}", "", {"spec": {"taints": None}})


async def running(api, app, *on, kind="ReplicaSet", **spec):
    owner = await api.create(workload(kind, app))
    for number, node in enumerate(on):
        await api.create(b.pod(f"{app}-{number}", labels={"app": app}, node=node, requests={"cpu": "1"}, ready=True, owner=owner, **spec))


async def ask(api, *objects, **options):
    cluster = await snapshot.take(api.client, OfflineScheduler().resources)
    found = await answer(Scenario([Manifest("file:1", each) for each in objects], **options), cluster, PROFILES)
    return what_if_report.document(found) | {"answer": found}


def fates(report):
    return Counter((pod["cause"], pod["outcome"], pod["node"]) for pod in report["pods"])


def reasons(report):
    return " ".join({pod["reason"] for pod in report["pods"]})


@pytest.mark.slow
@pytest.mark.parametrize("profile", ["default-scheduler", "packing"])
async def test_the_live_scheduler_chooses_the_same_nodes_and_gives_the_same_reason(api, profile):
    await nodes(api, 3, 5, 8, 13)
    await running(api, "old", "n3", "n3", "n1")
    apart = {
        "podAntiAffinity": {
            "requiredDuringSchedulingIgnoredDuringExecution": [{"topologyKey": HOST, "labelSelector": {"matchLabels": {"app": "apart"}}}]
        }
    }
    shapes = [("2", "1Gi"), ("700m", "9Gi"), ("3", "20Gi"), ("1", "5Gi"), ("4", "2Gi"), ("1500m", "30Gi"), ("14", "1Gi")]
    pods = [b.pod(f"p{n}", requests={"cpu": cpu, "memory": memory}, schedulerName=profile) for n, (cpu, memory) in enumerate(shapes)]
    pods[3:3] = [b.pod(f"a{n}", labels={"app": "apart"}, requests={"cpu": "500m"}, affinity=apart, schedulerName=profile) for n in range(2)]
    before = (await api.client.list(r.PODS)).version
    said = {pod["name"]: pod["node"] or pod["reason"] for pod in (await ask(api, *pods))["pods"]}
    assert (await api.client.list(r.PODS)).version == before, "the store has one revision for all kinds"

    async def decided(name):
        pod = await api.client.get(r.PODS, name, "default")
        return pod["spec"].get("nodeName") or next((each["message"] for each in pod["status"].get("conditions") or ()), None)

    scheduler, live = asyncio.create_task(Scheduler(api.client, PROFILES).run()), {}
    try:
        for name in [(await api.create(pod))["metadata"]["name"] for pod in pods]:
            live[name] = await until(lambda name=name: decided(name))
    finally:
        scheduler.cancel()
        await asyncio.gather(scheduler, return_exceptions=True)
    assert said == live and "Insufficient cpu" in said["p6"]


async def test_each_kind_of_workload_gives_its_pods(api):
    await nodes(api, 20, 20)
    once = template("job", restartPolicy="Never")
    cron = thing(
        "batch/v1", "CronJob", "cron", spec={"schedule": "* * * * *", "jobTemplate": {"spec": {"template": once, "parallelism": 2}}}
    )
    controller = thing("v1", "ReplicationController", "rc", spec={"template": template("rc")})
    apps = [workload("Deployment", "web", replicas=3), workload("StatefulSet", "db", replicas=2), workload("DaemonSet", "logs")]
    report = await ask(
        api, *apps, workload("Job", "job", once, parallelism=9, completions=4), cron, controller, b.pod(), b.config_map(), b.service()
    )
    counts = {
        "deployment/web": 3,
        "statefulset/db": 2,
        "daemonset/logs": 2,
        "job/job": 4,
        "job/cron": 2,
        "replicationcontroller/rc": 1,
        "pod/pod": 1,
    }
    assert Counter(pod["workload"].removeprefix("default/") for pod in report["pods"] if pod["node"]) == counts
    assert report["after"]["cpu"]["requested"] == 14 and report["notes"] == ["Ignored: ConfigMap (v1)."]


async def test_the_defaults_of_the_namespace_count_and_the_rest_waits(api):
    await nodes(api, 4)
    await api.create(thing("v1", "LimitRange", "l", spec={"limits": [{"type": "Container", "defaultRequest": {"cpu": "1500m"}}]}))
    report = await ask(api, workload("Deployment", "web", template("web", cpu="")), replicas=5)
    assert fates(report) == {("added", "placed", "n0"): 2, ("added", "waits", ""): 3}
    assert not report["fits"] and "0/1 nodes are available: 1 Insufficient cpu." in reasons(report)


async def test_a_quota_refuses_what_exceeds_it(api):
    await nodes(api, 20)
    await api.create(thing("v1", "ResourceQuota", "q", spec={"hard": {"cpu": "5"}}, status={"hard": {"cpu": "5"}, "used": {"cpu": "2"}}))
    report = await ask(api, workload("Deployment", "web", replicas=5))
    assert fates(report) == {("added", "placed", "n0"): 3, ("added", "refused", ""): 2} and "exceeded quota: q" in reasons(report)


async def test_a_class_of_the_same_file_preempts_and_victims_are_scheduled_again(api):
    await nodes(api, 2, 1)
    await running(api, "low", "n0", "n0")
    high = thing("scheduling.k8s.io/v1", "PriorityClass", "high", value=10)
    report = await ask(api, workload("Deployment", "web", template("web", "2", priorityClassName="high")), high)
    assert fates(report) == {("added", "placed", "n0"): 1, ("preempted", "placed", "n1"): 1, ("preempted", "waits", ""): 1}


async def test_a_deployment_that_exists_is_scaled_or_replaced(api):
    await nodes(api, 4)
    stored = await api.create(workload("Deployment", "web", replicas=3))
    owner = await api.create(new_set(stored, split_replica_sets(stored, ())))
    await api.create(*(b.pod(f"web-{n}", node="n0", requests={"cpu": "1"}, owner=owner) for n in range(3)))
    assert fates(await ask(api, workload("Deployment", "web"), replicas=4)) == {("added", "placed", "n0"): 1}
    assert fates(await ask(api, workload("Deployment", "web"), replicas=1)) == {("replaced", "ends", ""): 2}
    changed = await ask(api, workload("Deployment", "web", template("web", "2"), replicas=2))
    assert changed["fits"] and fates(changed) == {("replaced", "ends", ""): 3, ("added", "placed", "n0"): 2}


@pytest.mark.parametrize(("mode", "node"), [("Immediate", "n0"), ("WaitForFirstConsumer", "n1")])
async def test_claims_of_a_stateful_set_get_the_default_class(api, mode, node):
    await nodes(api, 64, 2)
    only = [{"matchLabelExpressions": [{"key": HOST, "values": ["n1"]}]}] if mode != "Immediate" else []
    default = {"name": "c", "annotations": {"storageclass.kubernetes.io/is-default-class": "true"}}
    await api.create(
        thing(
            "storage.k8s.io/v1",
            "StorageClass",
            "c",
            provisioner="a.example",
            volumeBindingMode=mode,
            allowedTopologies=only,
            metadata=default,
        )
    )
    claim = {"metadata": {"name": "data"}, "spec": b.claim()["spec"]}
    assert fates(await ask(api, workload("StatefulSet", "db", volumeClaimTemplates=[claim]))) == {("added", "placed", node): 1}


async def test_added_nodes_get_their_daemons_first_and_take_pending_pods(api):
    await nodes(api, 1, labels={"zone": "a"})
    await running(api, "logs", "n0", kind="DaemonSet")
    await api.create(*(b.pod(f"p{n}", requests={"cpu": "1"}, nodeSelector={"zone": "a", "disk": "ssd"}) for n in range(3)))
    report = await ask(api, add_nodes=["1,cpu=3,label=disk=ssd", "1,taint=gpu:NoSchedule"])
    assert fates(report) == {("daemon", "placed", "new-1"): 1, ("pending", "placed", "new-1"): 2, ("pending", "waits", ""): 1}
    assert report["fits"] and report["after"]["cpu"] == {"requested": 4, "allocatable": 5}


@pytest.mark.parametrize(
    ("room", "allowed", "expected"),
    [
        (3, 1, {("evicted", "placed", "n1"): 3}),
        (1, 1, {("evicted", "placed", "n1"): 1, ("evicted", "waits", ""): 1, ("evicted", "blocked", ""): 1}),
        (3, 0, {("evicted", "blocked", ""): 3}),
    ],
)
async def test_a_drain_goes_on_while_replacements_find_room(api, room, allowed, expected):
    await nodes(api, 8, room)
    await running(api, "web", "n0", "n0", "n0")
    await running(api, "logs", "n0", kind="DaemonSet")
    await api.create(budget("web", allowed))
    assert fates(await ask(api, drain=["n0"])) == expected


async def test_removed_nodes_know_no_budget_and_lose_bare_pods(api):
    await nodes(api, 8, 8)
    await running(api, "web", "n0", "n0")
    await api.create(budget("web", 0), b.pod("bare", node="n0"))
    report = await ask(api, remove_nodes=[f"{HOST}=n0"])
    assert fates(report) == {("displaced", "placed", "n1"): 2, ("displaced", "ends", ""): 1} and not report["fits"]
    assert len((await ask(api, remove_nodes=["10%"]))["nodes"]["removed"]) == 1


async def test_a_pod_of_two_budgets_blocks_a_drain(api):
    await nodes(api, 8, 8)
    await running(api, "web", "n0")
    await api.create(budget("web", 1), budget("web", 1, "other"))
    assert "more than one PodDisruptionBudget" in reasons(await ask(api, drain=["n0"]))


@pytest.mark.parametrize(
    ("objects", "options", "message"),
    [
        ([], {"drain": ["n00"]}, "no node 'n00'; did you mean n0"),
        ([], {"remove_nodes": ["101%"]}, "there are only 1"),
        ([], {"remove_nodes": ["zone=x"]}, "expected a number"),
        ([], {"add_nodes": ["2,cpus=4"]}, "unknown key 'cpus'"),
        ([], {"add_nodes": ["2,memory=256"]}, "that would be 256 bytes"),
        ([], {"add_nodes": ["999999"]}, "from 1 to 50,000"),
        ([workload("Deployment", "web", replica=2)], {}, 'file:1: .*unknown field "spec.replica"'),
        ([thing("v1", "Pod", "empty")], {}, "file:1: .*spec.containers"),
        ([workload("Deployment", "a"), workload("Deployment", "b")], {"replicas": 2}, "exactly one workload"),
        ([workload("Deployment", "a", replicas=2_000_000)], {}, "more than 1,000,000 pods"),
    ],
)
async def test_bad_input_is_named(api, objects, options, message):
    await nodes(api, 1)
    with pytest.raises(BadInput) as raised:
        await ask(api, *objects, **options)
    assert raised.match(message)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_manifests_have_documents_and_lists(tmp_path, encoding):
    pod = "{apiVersion: v1, kind: Pod, metadata: {name: %s}}"
    (tmp_path / "a.yaml").write_bytes(
        f"# é\r\n---\r\n{pod % 'a'}\r\n--- # next\r\n{{apiVersion: v1, kind: List, items: [{pod % 'b'}]}}\r\n---".encode(encoding)
    )
    assert [(each.source[-2:], each.obj["metadata"]["name"]) for each in manifests.read(tmp_path)] == [(":2", "a"), (":4", "b")]


async def test_text_and_picture_say_what_waits(api):
    await nodes(api, 2)
    report = await ask(api, workload("Deployment", "web", replicas=3))
    report["seconds"]["read"] = 0
    assert what_if_report.text(report).startswith("It does not fit: 2 pods would be placed, 1 would wait.")
    assert "2 placed, 1 waits" in ElementTree.fromstring(what_if_report.picture(report, report["answer"])).itertext()


@pytest.mark.parametrize(
    ("setting", "first", "note"),
    [
        ("packing", ("default-scheduler", PACKING.scoring_strategy), ""),
        ("{profiles: [{schedulerName: own}]}", ("own", DEFAULT_PROFILE.scoring_strategy), ""),
        ("/etc/absent.yaml", ("default-scheduler", DEFAULT_PROFILE.scoring_strategy), "the file /etc/absent.yaml on the server"),
    ],
)
async def test_the_profiles_are_those_of_the_cluster_file(api, setting, first, note):
    await api.create(b.config_map("moorings", "kube-system") | {"data": {"cluster.yaml": f"server: {{scheduler: {setting}}}"}})
    (found, *_), notes = await profiles.of_cluster(api.client, None)
    assert (found.name, found.scoring_strategy) == first and bool(notes) == bool(note) and note in "".join(notes)
