"""A restored copy shares nothing with its original."""

import uuid

import pytest

from moorings_core.client import resources
from moorings_core.clusters.lifecycle.copy_identity import is_copy, is_copy_of, new_copy_uid
from moorings_core.clusters.recovery.archive import Archive
from moorings_core.clusters.recovery.original import Identity
from moorings_core.clusters.recovery.rewrite import rewrite
from moorings_core.ports.objects import annotations_of, name_of
from moorings_testing import builders

from .backups import METAL, archive_of, bound, named
from .test_rewrite import ALL_LOST, obstacles

COPY = Identity(new_copy_uid("uid-kube-system"), is_copy=True)
NFS = METAL + "storage: [{name: local, backend: nfs, default: true}]\n"
EGRESS = "cloud: {backend: metal, parameters: {egressAddresses: [%s]}}"


def test_a_copys_uid_tells_its_original():
    original = str(uuid.uuid4())
    copy = new_copy_uid(original)
    assert uuid.UUID(copy).version == 8 and copy[:8] != new_copy_uid(original)[:8]
    assert is_copy(copy) and is_copy_of(copy, original)
    assert not (is_copy(original) or is_copy("") or is_copy_of(copy, str(uuid.uuid4())) or is_copy_of("", original))


async def test_a_copy_starts_no_work_and_takes_no_address_or_volume(tmp_path):
    internal = {"networking.gke.io/load-balancer-type": "Internal"}
    wishes = {"annotations": internal | {"metallb.io/loadBalancerIPs": "192.0.2.1"}}
    web = builders.service("web", type="LoadBalancer", loadBalancerIP="192.0.2.1", metadata=wishes)
    web["status"] = {"loadBalancer": {"ingress": [{"ip": "192.0.2.1"}]}}
    done = named("Job", "done", "default", spec={}, status={"conditions": [{"type": "Complete", "status": "True"}]})
    work = [named("Job", "mail", "default", spec={}), done, named("CronJob", "billing", "default", spec={})]
    storage = [*bound("data", driver="nfs.csi.moorings.dev"), bound("deleted", driver="nfs.csi.moorings.dev")[1]]
    archive = await archive_of(tmp_path, web, *work, *storage, text=NFS)
    result = await rewrite(archive, NFS, ALL_LOST, copy=COPY)
    archive = await Archive.open(await archive.content())

    assert not obstacles(result)
    assert archive.uid == COPY.uid
    suspended = [name_of(obj) for resource in (resources.JOBS, resources.CRON_JOBS) for obj in archive.all(resource) if obj["spec"]]
    assert suspended == ["mail", "billing"]
    (web,) = archive.all(resources.SERVICES)
    assert ("loadBalancerIP" in web["spec"], annotations_of(web), web["status"]) == (False, internal, {"loadBalancer": {}})
    assert not archive.all(resources.PERSISTENT_VOLUMES) and [claim.name for claim in result.waiting] == ["data"]


@pytest.mark.parametrize(
    ("section", "own", "others", "words"),
    [
        ("cloud: {backend: metal, parameters: {pools: [{addresses: [%s]}]}}", "192.0.2.16/28", "192.0.2.20-192.0.2.21", "the addresses"),
        ("server: {backups: {to: '%s'}}", "s3://bucket/shop", "s3://bucket/shop", "server.backups.to"),
        ("server: {clusterBackups: {to: %s}}", "/mnt/shop", "/mnt//shop/", "server.clusterBackups.to"),
        (EGRESS, "192.0.2.40/31", "192.0.2.41", "the addresses"),
    ],
)
async def test_a_copy_is_refused_what_the_original_uses(tmp_path, section, own, others, words):
    before = METAL + section % own
    assert words in obstacles(await rewrite(await archive_of(tmp_path, text=before), METAL + section % others, ALL_LOST, copy=COPY))
    separate = METAL + section % others.replace("shop", "drill").replace("192.0.2.", "198.51.100.")
    assert not obstacles(await rewrite(await archive_of(tmp_path, text=before), separate, ALL_LOST, copy=COPY))


async def test_a_copy_may_not_use_a_volume_that_it_can_not_replace(tmp_path):
    archive = await archive_of(tmp_path, *bound("own", "a"), *bound("shared", driver="csi.example.com"))
    assert "both clusters would use the volumes pv-shared," in obstacles(await rewrite(archive, METAL, ALL_LOST, copy=COPY))
