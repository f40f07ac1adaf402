"""One namespace's objects return into a running API."""

import pytest

from moorings_core.client import resources
from moorings_core.clusters.lifecycle.errors import Refused, StepFailed
from moorings_core.clusters.lifecycle.session import Options
from moorings_core.clusters.recovery.namespace_restore import NamespaceRequest, NamespaceRestore
from moorings_core.clusters.recovery.sources import Source
from moorings_core.ports.losses import Waiver
from moorings_core.ports.network import EGRESS_ADDRESSES
from moorings_core.ports.objects import annotations_of, name_of, owner_references_of, uid_of
from moorings_testing import builders

from .backups import archive_of, bound, named, pod

OPTIONS = Options(waivers=frozenset([Waiver.SKIP_HEALTH_CHECK]))
TEMPLATE = {"spec": builders.pod("mail", restartPolicy="Never")["spec"]}
OWNER = {"apiVersion": "apps/v1", "kind": "Deployment", "name": "web", "uid": "uid-web", "controller": True}


def shop():
    web = builders.deployment("web")
    web["metadata"]["uid"] = OWNER["uid"]
    labels = {"batch.kubernetes.io/controller-uid": "uid-mail"}
    job = {"selector": {"matchLabels": labels}, "template": TEMPLATE | {"metadata": {"labels": labels}}}
    service = builders.service("front", type="NodePort", clusterIP="10.96.0.7", clusterIPs=["10.96.0.7"])
    service["spec"]["ports"][0]["nodePort"] = 30080
    objects = [
        web,
        service,
        pod("web-1", "a", owner="ReplicaSet"),
        pod("bare", "a", owner=""),
        named("Secret", "generated", "default", {"ownerReferences": [OWNER]}, apiVersion="v1", data={"password": "b2xk"}),
        named("ServiceAccount", "default", "default", apiVersion="v1"),
        named("Job", "mail", "default", {"labels": labels}, apiVersion="batch/v1", spec=job),
        named("Job", "done", "default", apiVersion="batch/v1", spec=job, status={"conditions": [{"type": "Complete", "status": "True"}]}),
    ]
    return [named("Namespace", "default", apiVersion="v1"), *objects]


async def prepared(api, archive, target="default", *, overwrites=False):
    return await NamespaceRestore.prepare(
        api.client, Source("backup", b""), archive, NamespaceRequest("default", target, "shop", overwrites)
    )


async def names(api, resource, namespace):
    return list(map(name_of, (await api.client.list(resource, namespace)).items))


async def test_a_namespace_returns_and_its_copy_starts_no_work(api, tmp_path):
    archive = await archive_of(tmp_path, *shop())
    for target in ("default", "drill"):
        await (await prepared(api, archive, target)).run(OPTIONS)
        assert (await names(api, resources.PODS, target), await names(api, resources.JOBS, target)) == (["bare"], ["mail"])
        (owner,) = owner_references_of(await api.client.get(resources.SECRETS, "generated", target))
        assert owner["uid"] == uid_of(await api.client.get(resources.DEPLOYMENTS, "web", target))
        is_copy = target == "drill"
        assert (await api.client.get(resources.JOBS, "mail", target))["spec"]["suspend"] is is_copy
        assert ((await api.client.get(resources.SERVICES, "front", target))["spec"]["ports"][0]["nodePort"] != 30080) is is_copy


async def test_what_exists_is_listed_and_overwritten_only_with_the_flag(api, tmp_path):
    async def password():
        return (await api.client.get(resources.SECRETS, "generated", "default"))["data"]["password"]

    frozen = named("ConfigMap", "frozen", "default", apiVersion="v1", immutable=True, data={"a": "1"})
    archive = await archive_of(tmp_path, *shop(), frozen)
    await (await prepared(api, archive)).run(OPTIONS)
    await api.client.patch(resources.SECRETS, "generated", "default", {"data": {"password": "bmV3"}})
    restore = await prepared(api, archive)
    _, kept = await restore.steps(OPTIONS)
    assert "stay as they are" in kept.change and "Secret/generated" in kept.notes[0]
    await restore.run(OPTIONS)
    assert await password() == "bmV3"
    restore = await prepared(api, archive, overwrites=True)
    _, kept, _ = await restore.steps(OPTIONS)
    assert "can't be overwritten" in kept.change and kept.notes == ["ConfigMap/frozen, Job/mail, Pod/bare"]
    await restore.run(OPTIONS)
    assert await password() == "b2xk"


async def test_a_copy_takes_no_address_and_no_grant(api, tmp_path):
    namespace = named("Namespace", "default", "", {"annotations": {EGRESS_ADDRESSES: "192.0.2.40"}}, apiVersion="v1")
    service = builders.service("front", externalIPs=["192.0.2.41"], externalTrafficPolicy="Cluster")
    grant = named("RoleBinding", "moorings:access:ana", "default", apiVersion="rbac.authorization.k8s.io/v1")
    await (await prepared(api, await archive_of(tmp_path, namespace, service, grant), "drill")).run(OPTIONS)
    assert not annotations_of(await api.client.get(resources.NAMESPACES, "drill"))
    assert "externalIPs" not in (await api.client.get(resources.SERVICES, "front", "drill"))["spec"]
    assert not await names(api, resources.ROLE_BINDINGS, "drill")


async def test_a_claim_without_a_backup_or_a_class_is_refused(api, tmp_path):
    restore = await prepared(api, await archive_of(tmp_path, *shop(), *bound("data", "a")))
    found = "\n".join(obstacle for step in await restore.steps(OPTIONS) for obstacle in step.obstacles)
    assert "you would lose the data of default/data" in found and "needs the class 'local'" in found


async def test_no_workload_starts_if_one_of_the_claims_is_refused(api, tmp_path):
    claim, volume = bound("data", "a")
    claim["spec"]["accessModes"] = []
    with pytest.raises(StepFailed, match="PersistentVolumeClaim/data"):
        await (await prepared(api, await archive_of(tmp_path, *shop(), claim, volume))).run(OPTIONS)
    assert not await names(api, resources.DEPLOYMENTS, "default")


async def test_an_unknown_namespace_is_refused_with_those_that_the_backup_has(api, tmp_path):
    with pytest.raises(Refused, match="has no namespace default, only kube-system"):
        await prepared(api, await archive_of(tmp_path))
