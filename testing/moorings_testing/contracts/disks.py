"""The contract of a cloud's disks: moorings_core.ports.disks. Needs machines, which the author's subclass names; mounts nothing."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import Any, ClassVar, TypeVar, get_args

import pytest

from moorings_core.config import backends
from moorings_core.ports.disks import (
    Disk,
    DiskExists,
    DiskInUse,
    DiskNotFound,
    DiskRefused,
    DiskRequest,
    Disks,
    Feature,
    ListingExpired,
    RecordsClaims,
)

from .contract import Contract

GIB = 1 << 30
AT_ONCE = 8
T = TypeVar("T")


class DisksContract(Contract):
    """What every implementation of the port must do.

    A subclass gives the fixture `parameters`, or `disks` itself, and `machines`.
    """

    port: ClassVar[str] = "disks"
    size: ClassVar[int] = 10 * GIB
    """A size that the cloud makes as it is"""
    of_class: ClassVar[Mapping[str, str]] = {}
    """Parameters of a StorageClass that are right"""
    wrong: ClassVar[Mapping[str, str]] = {"no-such-parameter": "1"}
    """Parameters of a StorageClass that are refused"""
    mutable: ClassVar[Mapping[str, str]] = {}
    """Parameters of a VolumeAttributesClass that are right"""

    @pytest.fixture
    def disks(self, parameters: dict[str, Any]) -> Disks:
        """Return the disks of a cloud in which this cluster has none yet."""
        return backends.disks(self.backend, parameters)

    @pytest.fixture
    def machines(self) -> Sequence[str]:
        """Return the spec.providerID of two machines in one zone. A subclass overrides it."""
        raise NotImplementedError

    @pytest.fixture
    def end_machine(self) -> Callable[[str], None]:
        """Return a function that deletes a machine by its providerID, behind the back of `disks`. A subclass overrides it."""
        return pytest.skip("nothing here deletes machines")

    @pytest.fixture
    def disk(self, disks: Disks, machines: Sequence[str]) -> Disk:
        """Return a disk in the zone of the machines."""
        return disks.create(self.request("data", disks, machines))

    def request(self, name: str, disks: Disks, machines: Sequence[str], **more: Any) -> DiskRequest:
        """Return a request for a disk that the machines can have."""
        given = {**self.of_class, "fsType": "xfs", "csi.storage.k8s.io/pvc/name": name}  # what a sidecar passes on
        return DiskRequest(name, **{"size": self.size, "zones": (disks.machine(machines[0]).zone,), "parameters": given, **more})

    def test_it_has_a_name_and_a_label_for_the_zone(self, disks: Disks) -> None:
        """The driver is called after the entry point, as core names it for classes; the label has a domain."""
        assert disks.driver == f"{self.backend.partition(':')[0]}.csi.moorings.dev"
        assert "/" in disks.topology_key
        assert disks.features <= set(get_args(Feature))

    def test_a_disk_keeps_the_latest_record_of_its_claim(self, disks: Disks, disk: Disk) -> None:
        """scan() lists a disk with what record_claim() was given last, also the longest name, and without a record."""
        if not isinstance(disks, RecordsClaims):
            pytest.skip("these disks record no claims")
        assert [(each.disk.id, each.claim) for each in disks.scan()] == [(disk.id, {})]
        for claim in ({"claim": "a.b-" * 63 + "c", "storage_class": "fast", "state": "temporary"}, {"claim": "data", "state": "current"}):
            disks.record_claim(disk.id, claim)
            disks.record_claim(disk.id, claim)
            (scanned,) = disks.scan()
            assert scanned.claim == claim
            assert abs(scanned.created - time.time()) < 3600
        disks.delete(disk.id)
        assert not disks.scan()

    def test_a_node_s_machine_is_known_by_its_provider_id(self, disks: Disks, machines: Sequence[str]) -> None:
        """machine() returns id, zone and limit; a machine that does not exist raises DiskNotFound."""
        one, other = (disks.machine(each) for each in machines)
        assert one.id != other.id
        assert one.zone == other.zone != ""
        assert one.limit > 0
        with pytest.raises(DiskNotFound):
            disks.machine(f"{machines[0]}0123456789abcdef")

    def test_a_request_that_is_repeated_makes_one_disk(self, disks: Disks, disk: Disk, machines: Sequence[str]) -> None:
        """create() returns the disk that the same request has made; another size under that name raises DiskExists."""
        assert disks.create(self.request("data", disks, machines)).id == disk.id
        assert [each.id for each in _all(disks.list)] == [disk.id]
        assert disk.size >= self.size
        assert disks.machine(machines[0]).zone in disk.zones
        with pytest.raises(DiskExists):
            disks.create(self.request("data", disks, machines, size=2 * self.size))

    def test_a_name_that_is_asked_for_by_several_at_once_is_one_disk(self, disks: Disks, machines: Sequence[str]) -> None:
        """Calls for one name that run at the same time return the same disk."""
        wanted = self.request("raced", disks, machines)
        made = _at_once([lambda: disks.create(wanted)] * AT_ONCE)
        assert {each.id for each in made} == {each.id for each in _all(disks.list)}
        assert len({each.id for each in made}) == 1

    def test_what_can_never_be_made_is_refused(self, disks: Disks, machines: Sequence[str]) -> None:
        """A wrong parameter raises DiskRefused, which names it, and so does a limit below the cloud's least size. Nothing is left."""
        for name in self.wrong:
            with pytest.raises(DiskRefused, match=name):
                disks.create(self.request("wrong", disks, machines, parameters={**self.of_class, name: self.wrong[name]}))
        with pytest.raises(DiskRefused):
            disks.create(self.request("small", disks, machines, size=1, limit=1))
        assert not _all(disks.list)

    def test_a_disk_is_deleted_once_and_only_unattached(self, disks: Disks, disk: Disk, machines: Sequence[str]) -> None:
        """delete() raises DiskInUse while a machine has the disk; one that is gone is no error, and get() raises DiskNotFound."""
        machine = disks.machine(machines[0]).id
        disks.attach(disk.id, machine, read_only=False)
        with pytest.raises(DiskInUse):
            disks.delete(disk.id)
        disks.detach(disk.id, machine)
        for _ in range(2):
            disks.delete(disk.id)
        with pytest.raises(DiskNotFound):
            disks.get(disk.id)
        assert not _all(disks.list)

    def test_a_disk_is_attached_to_one_machine_at_a_time(self, disks: Disks, disk: Disk, machines: Sequence[str]) -> None:
        """attach() repeated returns the same; for another machine it raises DiskInUse until the disk is detached."""
        one, other = (disks.machine(each).id for each in machines)
        attached = disks.attach(disk.id, one, read_only=False)
        assert disks.attach(disk.id, one, read_only=False) == attached
        assert all(path.startswith("/") for path in disks.device_paths(disk.id, attached))
        assert len(disks.device_paths(disk.id, attached)) > 0
        assert list(disks.get(disk.id).attached) == [one]
        with pytest.raises(DiskInUse):
            disks.attach(disk.id, other, read_only=False)
        disks.detach(disk.id, other)
        assert list(disks.get(disk.id).attached) == [one], "it was detached from the machine that has it, not from the one named"
        for _ in range(2):
            disks.detach(disk.id, one)
        disks.attach(disk.id, other, read_only=False)
        assert list(disks.get(disk.id).attached) == [other]

    def test_several_disks_are_attached_to_one_machine_at_once(self, disks: Disks, machines: Sequence[str]) -> None:
        """Calls for one machine that come together all succeed, and each disk has a place of its own."""
        machine = disks.machine(machines[0]).id
        made = [disks.create(self.request(f"data-{n}", disks, machines)) for n in range(AT_ONCE)]
        places = _at_once([lambda d=each: disks.attach(d.id, machine, read_only=False) for each in made])
        assert len({tuple(disks.device_paths(each.id, place)) for each, place in zip(made, places, strict=True)}) == AT_ONCE
        _at_once([lambda d=each: disks.detach(d.id, machine) for each in made])
        assert not any(disks.get(each.id).attached for each in made)

    def test_what_is_gone_is_detached(self, disks: Disks, disk: Disk, machines: Sequence[str]) -> None:
        """detach() is no error where the disk is gone; attach() raises DiskNotFound then."""
        machine = disks.machine(machines[0]).id
        disks.delete(disk.id)
        disks.detach(disk.id, machine)
        with pytest.raises(DiskNotFound):
            disks.attach(disk.id, machine, read_only=False)

    def test_a_deleted_machine_has_no_disks(
        self, disks: Disks, disk: Disk, machines: Sequence[str], end_machine: Callable[[str], None]
    ) -> None:
        """The disks of a machine that was deleted count as detached, and another machine gets them."""
        one, other = (disks.machine(each).id for each in machines)
        disks.attach(disk.id, one, read_only=False)
        end_machine(machines[0])
        disks.detach(disk.id, one)
        disks.attach(disk.id, other, read_only=False)
        assert list(disks.get(disk.id).attached) == [other]
        with pytest.raises(DiskNotFound):
            disks.machine(machines[0])

    def test_a_disk_grows_in_use_and_never_shrinks(self, disks: Disks, disk: Disk, machines: Sequence[str]) -> None:
        """resize() returns the new size; for less than there is it changes nothing."""
        self._needs(disks, "resize")
        disks.attach(disk.id, disks.machine(machines[0]).id, read_only=False)
        for _ in range(2):
            assert disks.resize(disk.id, 2 * self.size) >= 2 * self.size
        assert disks.resize(disk.id, self.size) == disks.get(disk.id).size >= 2 * self.size

    def test_a_disk_changes_in_use(self, disks: Disks, disk: Disk) -> None:
        """modify() may be repeated; a parameter that can't be changed raises DiskRefused, which names it."""
        self._needs(disks, "modify")
        for _ in range(2):
            disks.modify(disk.id, self.mutable)
        with pytest.raises(DiskRefused, match="no-such-parameter"):
            disks.modify(disk.id, {"no-such-parameter": "1"})

    def test_a_snapshot_is_made_once_and_outlives_its_disk(self, disks: Disks, disk: Disk, machines: Sequence[str]) -> None:
        """snapshot() repeated returns the same one, and raises DiskExists for another disk; disks are made from it when it is ready."""
        self._needs(disks, "snapshots")
        taken = disks.snapshot(disk.id, "taken", {})
        assert disks.snapshot(disk.id, "taken", {}).id == taken.id
        assert (taken.disk, taken.name) == (disk.id, "taken")
        other = disks.create(self.request("other", disks, machines))
        with pytest.raises(DiskExists):
            disks.snapshot(other.id, "taken", {})
        ready = self._until_ready(disks, taken.id)
        disks.delete(disk.id)
        restored = disks.create(self.request("restored", disks, machines, size=max(self.size, ready.size), source=f"snapshot:{taken.id}"))
        assert restored.source == f"snapshot:{taken.id}"
        for _ in range(2):
            disks.delete_snapshot(taken.id)
        assert not _all(disks.snapshots)
        with pytest.raises(DiskNotFound):
            disks.create(self.request("late", disks, machines, source=f"snapshot:{taken.id}"))

    def test_snapshots_are_listed_all_or_by_disk_or_by_id(self, disks: Disks, disk: Disk, machines: Sequence[str]) -> None:
        """What is unknown has none, and an id is never an expression that matches others."""
        self._needs(disks, "snapshots")
        other = disks.create(self.request("other", disks, machines))
        one, two = disks.snapshot(disk.id, "one", {}).id, disks.snapshot(other.id, "two", {}).id
        assert {each.id for each in _all(disks.snapshots)} == {one, two}
        assert [each.id for each in disks.snapshots("", 10, disk=disk.id).items] == [one]
        assert [each.id for each in disks.snapshots("", 10, snapshot=two).items] == [two]
        disks.delete_snapshot(two)
        for unknown in (two, "*", f"{one}*", f'{one}" OR name != "x'):
            assert not disks.snapshots("", 10, snapshot=unknown).items
            assert not disks.snapshots("", 10, disk=unknown).items

    def test_a_disk_is_cloned(self, disks: Disks, disk: Disk, machines: Sequence[str]) -> None:
        """A disk can be made of another one."""
        self._needs(disks, "clones")
        copy = disks.create(self.request("copy", disks, machines, source=f"volume:{disk.id}"))
        assert copy.id != disk.id
        assert copy.source == f"volume:{disk.id}"

    def test_lists_come_in_pages(self, disks: Disks, machines: Sequence[str]) -> None:
        """The token of a page leads to the next one; a foreign token raises ListingExpired."""
        made = {disks.create(self.request(f"data-{n}", disks, machines)).id for n in range(3)}
        listed = [each.id for each in _all(disks.list, limit=1)]
        assert sorted(listed) == sorted(made)
        with pytest.raises(ListingExpired):
            disks.list("no such token", 1)

    def _until_ready(self, disks: Disks, snapshot: str) -> Any:
        """Ask until a snapshot is ready; a double of a cloud needs only to be asked again."""
        for _ in range(100):
            (found,) = disks.snapshots("", 1, snapshot=snapshot).items
            if found.ready:
                return found
        pytest.fail("the snapshot is not ready after 100 looks")

    @staticmethod
    def _needs(disks: Disks, feature: Feature) -> None:
        if feature not in disks.features:
            pytest.skip(f"the cloud has no {feature}")


def _all(pages: Callable[[str, int], Any], limit: int = 100) -> list[Any]:
    return list(_each(pages, limit))


def _each(pages: Callable[[str, int], Any], limit: int) -> Iterator[Any]:
    token = ""
    while True:
        page = pages(token, limit)
        assert len(page.items) <= limit
        yield from page.items
        if not page.token:
            return
        token = page.token


def _at_once(calls: Sequence[Callable[[], T]]) -> list[T]:
    with ThreadPoolExecutor(len(calls)) as threads:
        return [each.result() for each in [threads.submit(call) for call in calls]]
