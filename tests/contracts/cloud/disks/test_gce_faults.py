"""What goes wrong between Compute Engine's disks and their client."""

from __future__ import annotations

import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

import pytest

from moorings_core.ports.disks import DiskError, DiskExists, DiskInUse, DiskNotFound, DiskRefused, DiskRequest
from moorings_labs.clouds.gce import FOREVER, GceError

GIB = 1 << 30
ZONE = "europe-west4-a"


def request(name="data", **more):
    return DiskRequest(name, **{"size": 10 * GIB, "zones": (ZONE,), **more})


def at_once(calls):
    with ThreadPoolExecutor(len(calls)) as threads:
        return [each.result() for each in [threads.submit(call) for call in calls]]


def devices(gce, machine="node-1"):
    """Return the names of the disks that a machine has beside its boot disk."""
    return [each["source"].rpartition("/")[2] for each in gce.get(f"zones/{ZONE}/instances/{machine}")["disks"] if not each["boot"]]


def forever(*methods):
    """Return a hook that lets operations of these methods never end by themselves."""

    def hook(call):
        if call.method in methods:
            call.operation_seconds = FOREVER

    return hook


def test_lost_answers_leave_no_second_disk_and_no_second_snapshot(gce, persistent_disks, gce_nodes):
    lost = Counter()

    def hook(call):
        lost[call.method] += 1
        call.lose_answer = lost[call.method] == 1

    gce.on_call = hook
    disks = persistent_disks()
    machine = disks.machine(gce_nodes[0]).id
    made = disks.create(request())
    disks.attach(made.id, machine, read_only=False)
    assert disks.resize(made.id, 20 * GIB) == 20 * GIB
    taken = disks.snapshot(made.id, "taken", {})
    assert [each.id for each in disks.list("", 0).items] == [made.id]
    assert [each.id for each in disks.snapshots("", 0).items] == [taken.id]
    disks.detach(made.id, machine)
    assert devices(gce) == []
    disks.delete_snapshot(taken.id)
    disks.delete(made.id)
    assert gce.list("snapshots") == []
    assert len(gce.list("disks")) == len(gce_nodes), "only the boot disks are left"


def test_an_attachment_that_took_too_long_never_undoes_a_later_detachment(gce, persistent_disks, gce_nodes):
    disks = persistent_disks(patience=0.2)
    machine = disks.machine(gce_nodes[0]).id
    made = disks.create(request())
    gce.on_call = forever("instances.attachDisk")
    with pytest.raises(DiskError, match="waited"):
        disks.attach(made.id, machine, read_only=False)
    with pytest.raises(DiskError, match="earlier call"):
        disks.detach(made.id, machine)
    assert "instances.detachDisk" not in [call.method for call in gce.calls], "the machine would have the disk once the attachment ends"
    gce.finish_operations()
    assert devices(gce) == ["data"]
    disks.detach(made.id, machine)
    assert devices(gce) == []


def test_what_an_earlier_process_has_begun_is_waited_for(gce, persistent_disks, gce_nodes):
    disks = persistent_disks(patience=0.2)
    machine = disks.machine(gce_nodes[0]).id
    made = disks.create(request())
    gce.on_call = forever("instances.attachDisk", "disks.insert")
    with pytest.raises(DiskError):
        disks.attach(made.id, machine, read_only=False)
    with pytest.raises(DiskError):
        disks.create(request("other"))
    later = persistent_disks(patience=5)
    with ThreadPoolExecutor(2) as threads:
        detached = threads.submit(later.detach, made.id, machine)
        other = threads.submit(later.create, request("other"))
        with pytest.raises(TimeoutError):
            detached.result(0.3)
        gce.finish_operations()
        detached.result()
        assert other.result().name == "other"
    assert devices(gce) == []
    assert len([disk for disk in gce.list("disks") if disk["name"] == "other"]) == 1


def test_a_disk_that_is_being_detached_goes_to_the_next_machine_afterwards(gce, persistent_disks, gce_nodes):
    disks = persistent_disks(patience=0.2)
    one, other = (disks.machine(each).id for each in gce_nodes)
    made = disks.create(request())
    disks.attach(made.id, one, read_only=False)
    gce.on_call = forever("instances.detachDisk")
    with pytest.raises(DiskError):
        disks.detach(made.id, one)
    with ThreadPoolExecutor(1) as threads:
        attached = threads.submit(persistent_disks(patience=5).attach, made.id, other, read_only=False)
        with pytest.raises(TimeoutError):
            attached.result(0.3)
        gce.finish_operations()
        attached.result()
    assert (devices(gce, "node-1"), devices(gce, "node-2")) == ([], ["data"])


def test_a_machine_has_at_most_32_operations_pending_and_reads_are_shared(gce, persistent_disks, gce_nodes):
    disks, count = persistent_disks(interval=0.3, patience=60), 40
    machine = disks.machine(gce_nodes[0]).id
    made = at_once([lambda n=number: disks.create(request(f"data-{n}")) for number in range(count)])
    gce.operation_seconds = 0.5
    refused = []

    def full(call):
        if call.method == "instances.attachDisk" and not refused:
            refused.append(call)
            raise GceError(403, "rateLimitExceeded", "Too many pending operations on a resource.")

    gce.on_call = full
    before, begun = len(gce.calls), time.monotonic()
    at_once([lambda d=disk: disks.attach(d.id, machine, read_only=False) for disk in made])
    calls = gce.calls[before:]
    assert len(devices(gce)) == count
    assert len([call for call in calls if call.method == "instances.attachDisk"]) == count + 1
    assert [call.status for call in calls if call.status != 200] == [403]
    reads = [call for call in calls if not call.writes]
    assert len(reads) <= 4 * ((time.monotonic() - begun) / 0.3 + 2), "four kinds, however many disks there are"


def test_a_regional_disk_has_two_zones(gce, persistent_disks, gce_nodes):
    disks = persistent_disks()
    parameters = {"type": "pd-balanced", "Replication-Type": "regional-pd"}
    made = disks.create(request(parameters=parameters))
    assert made.id == f"projects/{gce.project}/regions/europe-west4/disks/data"
    assert made.zones == (ZONE, "europe-west4-b")
    assert disks.create(request(parameters=parameters)) == made
    disks.attach(made.id, disks.machine(gce_nodes[0]).id, read_only=False)
    assert disks.resize(made.id, 20 * GIB) == 20 * GIB
    with pytest.raises(DiskInUse):
        disks.delete(made.id)


def test_a_disk_of_another_owner_is_never_taken(gce, persistent_disks):
    gce.add_disk("data", ZONE)
    with pytest.raises(DiskExists, match="another owner"):
        persistent_disks().create(request(parameters={"type": "pd-balanced"}))


def test_a_zone_without_room_is_passed_over(gce, persistent_disks):
    def full(call):
        if call.method == "disks.insert" and call.path.startswith(f"zones/{ZONE}"):
            call.operation_error = ("ZONE_RESOURCE_POOL_EXHAUSTED", "The zone does not have enough resources.")

    gce.on_call = full
    assert persistent_disks().create(request(zones=(ZONE, "europe-west4-b"))).zones == ("europe-west4-b",)
    with pytest.raises(DiskError, match="enough resources") as error:
        persistent_disks().create(request("other"))
    assert not isinstance(error.value, DiskRefused)


def test_quotas_and_broken_answers_are_told_apart(gce, persistent_disks):
    answers = [GceError(503, "backendError", "Try again."), GceError(429, "rateLimitExceeded", "Slow down.")]

    def hook(call):
        if call.method == "disks.insert" and answers:
            raise answers.pop()

    gce.on_call = hook
    assert persistent_disks().create(request()).name == "data"
    assert not answers


def test_disks_without_a_wish_are_in_all_zones(persistent_disks):
    made = [persistent_disks().create(request(f"data-{number}", zones=())) for number in range(8)]
    assert {zone for disk in made for zone in disk.zones} == {f"europe-west4-{letter}" for letter in "abc"}


def test_a_machine_that_is_gone_gets_no_disk(gce, persistent_disks, gce_nodes):
    disks = persistent_disks()
    machine, made = disks.machine(gce_nodes[0]).id, disks.create(request())
    gce.remove(f"zones/{ZONE}/instances/node-1")
    with pytest.raises(DiskNotFound):
        disks.attach(made.id, machine, read_only=False)
