"""The CSI mounter: secrets, tokens and republishing of volumes."""

import asyncio
import base64
import errno
import json
import os
import shutil
import threading
from dataclasses import replace

import pytest

from moorings_core.base import patience
from moorings_core.kubernetes.kubelet.csi import node_attachments
from moorings_core.kubernetes.kubelet.csi import node_stage_publish as csi_volumes
from moorings_core.kubernetes.kubelet.csi.client import CsiError
from moorings_core.kubernetes.kubelet.csi.driver_registration import Driver
from moorings_core.kubernetes.kubelet.csi.errors import AttachLimitExceeded, VolumeNotReady
from moorings_core.kubernetes.kubelet.csi.node_stage_publish import CsiMounter
from moorings_core.kubernetes.kubelet.volumes.volume_manager import VolumeError, VolumeManager

BOTH = ["Ephemeral", "Persistent"]
TOKENS = "csi.storage.k8s.io/serviceAccount.tokens"
POD = {"metadata": {"name": "p", "namespace": "d", "uid": "u"}, "spec": {"serviceAccountName": "robot"}}
SOURCE = {"driver": "d.example.com", "volumeAttributes": {"share": "a"}, "nodePublishSecretRef": {"name": "key"}}


class Api:
    tokens = 0

    async def get(self, resource, name, namespace=""):
        return {"data": {"word": base64.b64encode(f"{resource.plural} {namespace}/{name}".encode()).decode()}}

    async def create(self, resource, body, *, subresource, name):
        assert (subresource, name) == ("token", "robot")
        self.tokens += 1
        audiences = ",".join(body["spec"].get("audiences", ()))
        status = {"token": f"{audiences} {body['spec']['expirationSeconds']}", "expirationTimestamp": "2999-01-01T00:00:00Z"}
        return {"status": status}


class Plugged:
    """A driver that notes its calls, and the places where it is looked up."""

    def __init__(self, **declared):
        self.calls, self.declared = [], {"attachRequired": False, "volumeLifecycleModes": BOTH, **declared}
        self.drivers = {"d.example.com": Driver("d.example.com", self, "n", {}, 0, on_node=frozenset({"STAGE_UNSTAGE_VOLUME"}))}
        self.refuses, self.refreshed = {}, []
        self.items = [type("Named", (), {"name": "d.example.com"})]

    async def wait_for(self, name, timeout):
        return self.drivers[name]

    async def refresh_limit(self, name):
        self.refreshed.append(name)

    def spec(self, name):
        return self.declared if name == "d.example.com" else {}

    async def call(self, rpc, **fields):
        self.calls.append((rpc, {name: dict(value) if isinstance(value, dict) else value for name, value in fields.items()}))
        if self.refuses.get(rpc):
            raise CsiError(rpc, self.refuses[rpc].pop(0), "not now")


def volumes(plugged, root, api=None):
    return CsiMounter(api or Api(), plugged, plugged, root, "n")


def persistent(**more):
    source = {"driver": "d.example.com", "volumeHandle": "h", **more}
    return {"metadata": {"name": "pv"}, "spec": {"accessModes": ["ReadWriteOnce"], "csi": source}}


def using(*listed, field="volumeMounts"):
    """A pod with volumes, all of which its container uses."""
    main = {"name": "main", field: [{"name": volume["name"]} for volume in listed]}
    return {**POD, "spec": {**POD["spec"], "containers": [main], "volumes": list(listed)}}


async def test_each_call_gets_the_secret_that_is_for_it(tmp_path):
    plugged = Plugged()
    references = {f"{call}SecretRef": {"name": call.lower(), "namespace": "s"} for call in ("nodeStage", "nodePublish")}
    await volumes(plugged, tmp_path).setup(POD, persistent(**references), read_only=False)
    told = {rpc: fields["secrets"] for rpc, fields in plugged.calls}
    assert told == {"NodeStageVolume": {"word": "secrets s/nodestage"}, "NodePublishVolume": {"word": "secrets s/nodepublish"}}


async def test_only_the_driver_looks_at_a_staged_mount_which_may_be_dead_or_hang(tmp_path, monkeypatch):
    plugged, real_stat = Plugged(), os.stat
    mounter = volumes(plugged, tmp_path)
    await mounter.setup(POD, persistent(), read_only=False)
    staging = plugged.calls[0][1]["staging_target_path"]

    def stat(path, **options):
        if str(path) == staging:
            raise OSError(errno.ENOTCONN, os.strerror(errno.ENOTCONN))
        return real_stat(path, **options)

    monkeypatch.setattr(os, "stat", stat)
    await mounter.setup({**POD, "metadata": {**POD["metadata"], "uid": "second"}}, persistent(), read_only=False)
    assert [rpc for rpc, _ in plugged.calls] == ["NodeStageVolume", "NodePublishVolume"] * 2


@pytest.mark.parametrize("in_secrets", [False, True])
async def test_a_driver_gets_the_tokens_that_it_has_asked_for_where_it_wants_them(tmp_path, in_secrets):
    wanted = [{"audience": "cloud", "expirationSeconds": 700}, {"audience": ""}]
    plugged = Plugged(tokenRequests=wanted, serviceAccountTokenInSecrets=in_secrets)
    mounted = volumes(plugged, tmp_path)
    await mounted.setup(POD, persistent(), read_only=False)
    await mounted.setup_inline(POD, "inline", SOURCE)
    published = [fields for rpc, fields in plugged.calls if rpc == "NodePublishVolume"]
    for fields in published:
        confided, context = fields["secrets"], fields["volume_context"]
        given = json.loads((confided if in_secrets else context)[TOKENS])
        assert given == {
            "cloud": {"token": "cloud 700", "expirationTimestamp": "2999-01-01T00:00:00Z"},
            "": {"token": " 3600", "expirationTimestamp": "2999-01-01T00:00:00Z"},
        }
        assert TOKENS not in (context if in_secrets else confided)
    assert published[1]["secrets"]["word"] == "secrets d/key", "an inline volume's secret is of the pod's namespace"
    (staged,) = (fields for rpc, fields in plugged.calls if rpc == "NodeStageVolume")
    assert TOKENS not in staged["volume_context"], "what is staged is of no one pod"


async def test_volumes_are_published_again_for_drivers_that_want_that_and_not_staged(tmp_path):
    pod = using({"name": "inline", "csi": SOURCE})
    plugged, quiet = Plugged(requiresRepublish=True), Plugged()
    manager = VolumeManager(tmp_path, volumes(plugged, tmp_path), None)
    assert manager.is_republished(pod)
    assert not manager.is_republished(using({"name": "e", "emptyDir": {}}))
    assert not VolumeManager(tmp_path, volumes(quiet, tmp_path), None).is_republished(pod)
    await manager.setup(pod, None, {})
    await manager.refresh(pod, None, {})
    assert [rpc for rpc, _ in plugged.calls] == ["NodePublishVolume"] * 2
    await volumes(plugged, tmp_path).setup(POD, persistent(), read_only=False, again=True)
    assert [rpc for rpc, _ in plugged.calls][2:] == ["NodePublishVolume"]


async def test_tokens_are_kept_while_they_live_and_go_with_the_pod(tmp_path):
    api, plugged = Api(), Plugged(tokenRequests=[{"audience": "cloud"}])
    mounted = volumes(plugged, tmp_path, api)
    published = await mounted.setup(POD, persistent(), read_only=False)
    await mounted.setup(POD, persistent(), read_only=False, again=True)
    assert api.tokens == 1
    await mounted.teardown(published)
    await mounted.setup(POD, persistent(), read_only=False)
    assert api.tokens == 2


STAGE, UNSTAGE, PUBLISH, UNPUBLISH = "NodeStageVolume", "NodeUnstageVolume", "NodePublishVolume", "NodeUnpublishVolume"


@pytest.mark.parametrize(
    ("codes", "undone"),
    [
        (["INVALID_ARGUMENT"], []),
        (["INTERNAL", "INVALID_ARGUMENT"], []),
        (["DEADLINE_EXCEEDED"], [UNPUBLISH, UNSTAGE]),
        (["INVALID_ARGUMENT", "UNAVAILABLE"], [UNPUBLISH, UNSTAGE]),
    ],
)
async def test_a_driver_undoes_what_it_may_have_staged_and_not_what_it_refused(tmp_path, codes, undone):
    """Source: the kubelet's isFinalError; upstream's specs "CSI NodeStage error cases"."""
    plugged = Plugged()
    plugged.refuses[STAGE] = list(codes)
    mounted = volumes(plugged, tmp_path)
    for code in codes:
        with pytest.raises(CsiError, match=code):
            await mounted.setup(POD, persistent(), read_only=False)
    (known,) = volumes(plugged, tmp_path).published()
    await mounted.teardown(known)
    assert [rpc for rpc, _ in plugged.calls] == [STAGE] * len(codes) + undone
    assert not list(mounted.published())


async def test_a_volume_that_is_in_use_is_undone_whatever_the_driver_says_to_an_agent_that_has_started_again(tmp_path):
    plugged = Plugged()
    await volumes(plugged, tmp_path).setup(POD, persistent(), read_only=False)
    plugged.refuses[STAGE] = ["INTERNAL"]
    restarted = volumes(plugged, tmp_path)
    with pytest.raises(CsiError):
        await restarted.setup(POD, persistent(), read_only=False)
    (known,) = restarted.published()
    await restarted.teardown(known)
    assert [rpc for rpc, _ in plugged.calls] == [STAGE, PUBLISH, STAGE, UNPUBLISH, UNSTAGE]


async def test_a_pod_whose_staging_was_refused_does_not_keep_the_volume_of_another_staged(tmp_path):
    plugged, other = Plugged(), {**POD, "metadata": {**POD["metadata"], "uid": "other"}}
    mounted = volumes(plugged, tmp_path)
    used = await mounted.setup(POD, persistent(), read_only=False)
    plugged.refuses[STAGE] = ["INTERNAL"]
    with pytest.raises(CsiError):
        await mounted.setup(other, persistent(), read_only=False)
    await mounted.teardown(used)
    assert [rpc for rpc, _ in plugged.calls][-2:] == [UNPUBLISH, UNSTAGE]


@pytest.mark.parametrize("used_again", [False, True])
async def test_a_pod_does_not_wait_for_a_driver_that_will_not_unstage(tmp_path, monkeypatch, used_again):
    """Source: upstream's specs "CSI NodeUnstage error cases"."""
    monkeypatch.setattr(csi_volumes, "UNSTAGE_FIRST", 0.01)
    plugged = Plugged()
    plugged.refuses[UNSTAGE] = ["INVALID_ARGUMENT"] * (1 if used_again else 3)
    mounted = volumes(plugged, tmp_path)
    await mounted.teardown(await mounted.setup(POD, persistent(), read_only=False))
    assert not list(mounted.published())
    restarted = volumes(plugged, tmp_path)
    if used_again:
        again = await restarted.setup(POD, persistent(), read_only=False)
    retrying = asyncio.create_task(restarted.run())
    directory = tmp_path / "plugins/kubernetes.io/csi/d.example.com"
    try:
        async with patience.timeout(20):
            while not used_again and any(directory.iterdir()):
                await asyncio.sleep(0.01)
        if used_again:
            await restarted.teardown(again)
    finally:
        retrying.cancel()
        await asyncio.gather(retrying, return_exceptions=True)
    between = [STAGE, PUBLISH, UNPUBLISH] if used_again else [UNSTAGE] * 2
    assert [rpc for rpc, _ in plugged.calls] == [STAGE, PUBLISH, UNPUBLISH, UNSTAGE, *between, UNSTAGE]
    assert not list(directory.iterdir())


async def test_volumes_of_two_drivers_may_have_one_handle(tmp_path):
    """Source: upstream's pkg/volume/util, GetUniqueVolumeName: the driver's name is before the handle."""
    plugged = Plugged()
    plugged.spec = lambda name: plugged.declared
    plugged.drivers["other.example.com"] = replace(plugged.drivers["d.example.com"], name="other.example.com")
    mounted, others = volumes(plugged, tmp_path), persistent(driver="other.example.com")
    await mounted.setup(POD, persistent(), read_only=False)
    await mounted.setup({**POD, "metadata": {**POD["metadata"], "uid": "v"}}, others, read_only=False)
    for published in mounted.published():
        await mounted.teardown(published)
    calls = [rpc for rpc, _ in plugged.calls]
    assert calls.count("NodeUnstageVolume") == calls.count("NodeStageVolume") == 2


async def test_nothing_is_left_of_a_volume_that_was_unstaged(tmp_path):
    mounted = volumes(Plugged(), tmp_path)
    await mounted.teardown(await mounted.setup(POD, persistent(), read_only=False))
    assert not list((tmp_path / "plugins/kubernetes.io/csi/d.example.com").iterdir())


class Full(Api):
    """An API with the attachment of a volume for which its node has no room."""

    async def get(self, resource, name, namespace=""):
        assert resource.plural == "volumeattachments"
        return {"metadata": {}, "status": {"attached": False, "attachError": {"message": "full", "errorCode": 8}}}

    async def patch(self, *args, **options):
        pass


@pytest.mark.parametrize(("period", "error"), [(10, AttachLimitExceeded), (None, VolumeNotReady)])
async def test_a_node_that_is_full_is_told_from_a_volume_that_takes_its_time(tmp_path, monkeypatch, period, error):
    """Source: the kubelet's VerifyExhaustedResource; upstream's spec "Attach Limit Exceeded"."""
    monkeypatch.setattr(node_attachments, "WAIT_SECONDS", 0)
    plugged = Plugged(attachRequired=True, nodeAllocatableUpdatePeriodSeconds=period)
    with pytest.raises(VolumeNotReady, match="volume h is not attached to n: full") as raised:
        await volumes(plugged, tmp_path, Full()).setup(POD, persistent(), read_only=False)
    assert raised.type is error
    assert plugged.refreshed == (["d.example.com"] if period else [])


async def test_volumes_that_no_container_uses_are_not_made(tmp_path):
    plugged = Plugged()
    pod = using({"name": "scratch", "emptyDir": {}})
    pod["spec"]["volumes"] += [{"name": "inline", "csi": SOURCE}, {"name": "other", "emptyDir": {}}]
    paths = await VolumeManager(tmp_path, volumes(plugged, tmp_path), None).setup(pod, None, {})
    assert list(paths) == ["scratch"]
    assert not plugged.calls
    pod["spec"]["ephemeralContainers"] = [{"name": "late", "volumeMounts": [{"name": "other"}]}]
    assert set(await VolumeManager(tmp_path, volumes(plugged, tmp_path), None).setup(pod, None, {})) == {"scratch", "other"}


@pytest.mark.parametrize(("mode", "field"), [("Block", "volumeMounts"), ("Filesystem", "volumeDevices")])
async def test_a_device_is_not_mounted_and_a_file_system_is_no_device(tmp_path, mode, field, monkeypatch):
    mounted, pod = volumes(Plugged(), tmp_path), using({"name": "data", "persistentVolumeClaim": {"claimName": "c"}}, field=field)
    made = persistent()
    made["spec"]["volumeMode"] = mode

    async def claimed(*_):
        return made

    monkeypatch.setattr(mounted, "claimed", claimed)
    with pytest.raises(VolumeError, match=f"volume data has volumeMode {mode}, but is specified in {field}"):
        await VolumeManager(tmp_path, mounted, None).setup(pod, None, {})


def test_volumes_are_listed_while_those_of_other_pods_are_taken_down(tmp_path):
    kept, leaving = (tmp_path / "pods" / uid / "volumes" / "kubernetes.io~csi" / "pv" for uid in ("kept", "leaving"))
    fields = {"driver": "d", "handle": "h", "pv": "pv", "pod_uid": "kept", "block": False, "target": "t", "staging": "s"}
    kept.mkdir(parents=True)
    (kept / "vol_data.json").write_text(json.dumps(fields))
    listed = threading.Event()

    def come_and_go():
        while not listed.is_set():
            leaving.mkdir(parents=True)
            shutil.rmtree(tmp_path / "pods" / "leaving")

    other = threading.Thread(target=come_and_go)
    other.start()
    try:
        known = volumes(Plugged(), tmp_path)
        assert {len(list(known.published())) for _ in range(2000)} == {1}
    finally:
        listed.set()
        other.join()


async def test_no_lock_is_kept_for_a_volume_that_is_not_being_worked_on(tmp_path):
    mounter = volumes(Plugged(), tmp_path)
    await mounter.setup(POD, persistent(), read_only=False)
    assert not mounter._locks
