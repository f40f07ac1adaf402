"""The objects that a restored cluster starts with."""

import gzip

import pytest

from moorings_core.base.component_helpers import volume_marks
from moorings_core.base.component_helpers.storage_class import is_default
from moorings_core.base.component_helpers.volume_marks import awaits_data
from moorings_core.client import resources
from moorings_core.client.resources import CONFIG_MAPS, NODES, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS, STORAGE_CLASSES
from moorings_core.clusters.lifecycle.errors import Refused
from moorings_core.clusters.lifecycle.hosts import Target
from moorings_core.clusters.recovery.archive import Archive
from moorings_core.clusters.recovery.claim_sets import claim_sets
from moorings_core.clusters.recovery.journal import Journal
from moorings_core.clusters.recovery.nodes import Fates
from moorings_core.clusters.recovery.original import COPY_MARK, lineage_of
from moorings_core.clusters.recovery.restore import continuation
from moorings_core.clusters.recovery.rewrite import rewrite
from moorings_core.clusters.recovery.surviving import Mount
from moorings_core.config.range_record import RECORD, RETIRED, encode, encode_retired, recorded_ranges
from moorings_core.ports.losses import Waiver
from moorings_core.ports.objects import annotations_of, name_of, uid_of
from moorings_core.ports.ranges import ClusterRanges, RetiredRange
from moorings_testing import builders

from .backups import GCE, METAL, archive_of, bound, named, pod

ALL_LOST = Fates(lost=frozenset("abc"))
MIXED = Fates(surviving=frozenset("a"), off=frozenset("b"), lost=frozenset("c"))


def names(archive, resource):
    return sorted(map(name_of, archive.all(resource)))


def obstacles(result):
    return "\n".join(obstacle for step in result.steps for obstacle in step.obstacles)


async def test_a_node_that_was_joined_by_hand_shares_the_fate_of_the_others(tmp_path):
    archive = await archive_of(tmp_path, builders.node("d"))
    assert Fates.of(archive, {"a": (), "new": ()}, [Target("b.example")]) == Fates({"a"}, {"b"}, {"d"}, {"c"}, {"a": ()})
    assert Fates.of(archive, {}, []) == Fates(lost=set("abcd"))


async def test_only_claims_that_no_remaining_node_holds_wait(tmp_path):
    volumes = [*bound("mounted", "a"), *bound("idle", "a"), *bound("asleep", "b"), *bound("data", "c"), *bound("wal", "c")]
    pods = [pod("survivor", "a", "mounted"), pod("db", "c", "data", "wal"), pod("bare", "c", owner=""), pod("web", "b", owner="ReplicaSet")]
    archive = await archive_of(tmp_path, *volumes, *pods, pod("sleeper", "b", "asleep"), *bound("foreign", driver="csi.example.com"))
    result = await rewrite(archive, METAL, MIXED)
    archive = await Archive.open(await archive.content())

    assert {claim.name: claim.companions for claim in result.waiting} == {"idle": [], "data": ["wal"], "wal": ["data"]}
    waiting = list(filter(awaits_data, archive.all(PERSISTENT_VOLUME_CLAIMS)))
    assert [(name_of(claim), uid_of(claim).startswith("uid-")) for claim in waiting] == [("data", False), ("idle", False), ("wal", False)]
    assert names(archive, PERSISTENT_VOLUMES) == ["pv-asleep", "pv-foreign", "pv-mounted"]
    assert names(archive, NODES) == ["a", "b"]
    assert {name_of(each): each["spec"].get("nodeName") for each in archive.all(PODS)} == {"survivor": "a", "sleeper": "b", "bare": None}
    assert not obstacles(result)


async def test_retired_ranges_stay_retired(tmp_path):
    archive = await archive_of(tmp_path)
    ranges = ClusterRanges(("10.70.0.0/16",), ("10.96.0.0/16",), retired=(RetiredRange("10.64.0.0/16", 2000),))
    archive.cluster_file["metadata"]["annotations"] = {RECORD: encode(ranges), RETIRED: encode_retired(ranges.retired)}
    await rewrite(archive, METAL, MIXED)
    assert recorded_ranges(archive.cluster_file) == ranges


async def test_what_was_encrypted_stays_so_even_if_it_is_edited(tmp_path):
    bare = builders.pod("bare", node="c", ready=True, image="confidential")
    archive = await archive_of(tmp_path, bare, named("Secret", "key", "default", data={"key": "confidential"}))
    await rewrite(archive, METAL, ALL_LOST)
    content = await archive.content()
    assert b"confidential" not in gzip.decompress(content)
    assert (await Archive.open(content)).get(PODS, "bare", "default")["status"] == {"phase": "Pending"}


async def test_another_platform_keeps_the_names_of_used_classes_but_no_address(tmp_path):
    service = builders.service("web", type="LoadBalancer") | {"status": {"loadBalancer": {"ingress": [{"ip": "192.0.2.200"}]}}}
    text = METAL + "storage: [{name: local, backend: image, default: true}, {name: unused, backend: btrfs}]"
    archive = await archive_of(tmp_path, *bound("data", "a"), service, text=text)
    result = await rewrite(archive, GCE, ALL_LOST)
    classes = {name_of(each): (each["provisioner"], is_default(each)) for each in archive.all(STORAGE_CLASSES)}
    assert classes == {"disks": ("gce.csi.moorings.dev", True), "local": ("gce.csi.moorings.dev", False)}
    assert archive.get(resources.SERVICES, "web", "default")["status"] == {"loadBalancer": {}}
    assert list(map(str, result.steps[0].losses)) == ["the addresses of default/web"]


@pytest.mark.parametrize(
    ("before", "after", "words"),
    [
        ("storage: [{name: local, backend: image, parameters: {encrypted: true}}]", METAL, "without encryption"),
        ("services: {CIDRs: [10.7.0.0/24]}", METAL, "set services.CIDRs to [10.7.0.0/24]"),
        ("network: {podCIDRs: [10.8.0.0/16]}", METAL, "set network.podCIDRs to [10.8.0.0/16]"),
        ("", METAL + "storage: []", "add a class of that name"),
    ],
)
async def test_a_file_that_does_not_fit_is_refused(tmp_path, before, after, words):
    archive = await archive_of(tmp_path, *bound("data", "c"), text=METAL + before)
    assert words in obstacles(await rewrite(archive, after, MIXED))


@pytest.mark.parametrize("waivers", [[], [Waiver.ALLOW_DATA_LOSS]])
async def test_a_hand_made_volume_of_a_lost_node_needs_consent(tmp_path, waivers):
    archive = await archive_of(tmp_path, *bound("data", "c", is_provisioned=False))
    assert ("the data of default/data" in obstacles(await rewrite(archive, METAL, MIXED, waivers))) == (not waivers)


async def test_an_unfinished_move_does_not_go_on_and_deletes_nothing(tmp_path):
    claim, volume = bound("data", "a")
    target, incoming = bound("target", "a")
    claim["metadata"]["annotations"] = {volume_marks.HOLD: "uid-move/1"}
    target["metadata"]["ownerReferences"] = [{"kind": "VolumeMove", "uid": "uid-move"}]
    archive = await archive_of(tmp_path, claim, volume, target, incoming, named("VolumeMove", "move", "default"), pod("db", "a", "data"))
    await rewrite(archive, METAL, MIXED)
    assert names(archive, resources.VOLUME_MOVES) == []
    assert names(archive, PERSISTENT_VOLUMES) == ["pv-data"]
    assert list(map(annotations_of, archive.all(PERSISTENT_VOLUME_CLAIMS))) == [{}]


async def test_a_backup_from_during_a_restore_continues_it_and_remembers_the_volumes(tmp_path):
    archive = await archive_of(tmp_path, *bound("data", "c"), pod("db", "c", "data"))
    first = await rewrite(archive, METAL, ALL_LOST)
    record = Journal.of(archive.get(CONFIG_MAPS, "moorings-restore", "kube-system"))
    later = await Archive.open(await archive.content())
    assert continuation(record, later).change == "continue the restore"
    with pytest.raises(Refused, match="another backup"):
        continuation(record, await archive_of(tmp_path))
    assert (await rewrite(later, METAL, Fates())).waiting == first.waiting
    assert Journal.of(later.get(CONFIG_MAPS, "moorings-restore", "kube-system")).baseline == record.baseline != ""


async def test_a_large_namespace_is_divided_without_separating_a_pods_claims(tmp_path):
    volumes = [obj for number in range(101) for obj in bound(f"c{number}")]
    archive = await archive_of(tmp_path, *volumes, pod("one", "a", "c0", "c1"), pod("two", "a", "c1", "c2"))
    sets = claim_sets(archive, ())
    assert (len(sets), sets["default/c0"].names) == (99, ["c0", "c1", "c2"])
    (rest,) = claim_sets(archive, ["default/c7"]).values()
    assert (len(rest.names), rest.is_whole) == (100, False)
    assert claim_sets(archive, ["default"]) == {}


async def test_a_pod_that_has_got_another_volume_does_not_start_on_its_former_one(tmp_path):
    archive = await archive_of(tmp_path, *bound("same", "a"), *bound("moved", "a"), pod("one", "a", "same"), pod("two", "a", "moved"))
    fates = Fates.of(archive, {"a": {Mount("uid-one", "pv-same"), Mount("uid-two", "pv-new")}}, [])
    assert [claim.name for claim in (await rewrite(archive, METAL, fates)).waiting] == ["moved"]
    assert names(archive, PODS) == ["one"]


async def test_a_copy_that_release_0_4_has_restored_has_backups_of_its_own(tmp_path):
    archive = await archive_of(tmp_path)
    assert lineage_of(archive) == archive.uid
    archive.add(CONFIG_MAPS, {"metadata": COPY_MARK._asdict()})
    assert lineage_of(await Archive.open(await archive.content())) != archive.uid
