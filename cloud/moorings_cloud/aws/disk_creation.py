"""Creating EBS volumes, once for each name.

Two things keep a repeated request from making a second volume: the client token, which EC2 recognizes for a day at least, and the name tag.
A token may be spent on a volume that failed or was deleted since: then comes the next one.
"""

from __future__ import annotations

import re
import time
from collections.abc import Sequence
from email.utils import parsedate_to_datetime
from hashlib import sha256
from typing import Any

from moorings_cloud.disks.errors import TookTooLong
from moorings_cloud.disks.sizes import spread
from moorings_cloud.disks.waiting import until
from moorings_cloud.engine.errors import CloudError, InvalidConfiguration, NoCapacity, QuotaExceeded, ResourceExists
from moorings_core.ports.disks import DiskError, DiskExists, DiskRefused, DiskRequest

from .client import Api, Item, matching
from .disk_parameters import Plan, plan_volume
from .disk_reads import Reads
from .tags import CLUSTER, RESOURCE, STACK, Tags, pairs

TOKENS = 3
"""Tokens that a call tries"""
LOOK_SECONDS = 5.0
"""How long a volume that must exist is looked for by its name"""
UNSEEN_SECONDS = 60.0
"""How long a new volume may be missing from EC2's answers"""
_TOO_MANY_IOPS = re.compile(r"iops.*too high.*maximum is (\d+)", re.IGNORECASE)


class Creation:
    """cluster: value of the owner tag; patience: seconds for a new volume."""

    def __init__(self, api: Api, reads: Reads, cluster: str, patience: float) -> None:
        self._api, self._reads, self._cluster, self._patience = api, reads, cluster, patience
        self._spent: dict[str, int] = {}

    def create(self, request: DiskRequest) -> Item:
        """Return the volume of a request. Raises DiskExists, DiskRefused, DiskQuota, DiskNotFound for its source."""
        plan = plan_volume(request)
        if found := self._reads.volume_named(request.name):
            return self._existing(found, request, plan)
        full: Exception = DiskRefused("there is no zone for it")
        for zone in self._zones(request):
            try:
                return self._make(zone, request, plan)
            except NoCapacity as error:
                full = error
        raise full

    def _existing(self, volume: Item, request: DiskRequest, plan: Plan) -> Item:
        _expect_same(volume, request, plan)
        if (made := self._wait(volume["VolumeId"], UNSEEN_SECONDS)) is None:
            raise DiskError(f"{volume['VolumeId']} failed")
        return made

    def _zones(self, request: DiskRequest) -> Sequence[str]:
        """Return the zones to try, the best first. A copy of a volume is always in its zone."""
        if request.source.startswith("volume:"):
            zone = self._reads.existing_volume(request.source.removeprefix("volume:"))["AvailabilityZone"]
            if request.zones and zone not in request.zones:
                raise DiskRefused(f"a copy of {request.source} is in {zone}, not in {', '.join(request.zones)}")
            return (zone,)
        if request.zones:
            return request.zones
        names = sorted(
            each["ZoneName"]
            for each in self._api.items(
                "ec2", "describe_availability_zones", "AvailabilityZones", Filters=matching({"state": ["available"]})
            )
        )
        return spread(names, request.name)

    def _make(self, zone: str, request: DiskRequest, plan: Plan) -> Item:
        first = self._spent.get(request.name, 0)
        for number in range(first, first + TOKENS):
            try:
                made = self._call(zone, request, plan, number)
            except (ResourceExists, QuotaExceeded) as error:
                # The token was used with other parameters, or a repetition counted towards a quota: the volume may be there.
                if found := self._look_again(request.name):
                    return self._existing(found, request, plan)
                if isinstance(error, QuotaExceeded):
                    raise
            else:
                if volume := self._wait(made["VolumeId"], UNSEEN_SECONDS - _age(made)):
                    self._spent.pop(request.name, None)
                    return volume
                self._discard(made)
            self._spent[request.name] = number + 1
        raise DiskError(f"EC2 did not create volume {request.name}; if it is encrypted, check that the KMS key is usable")

    def _discard(self, made: Item) -> None:
        """Delete a volume that has failed. One that was made earlier may have been told to somebody."""
        if _age(made) < UNSEEN_SECONDS:
            try:
                self._api.call("ec2", "delete_volume", VolumeId=made["VolumeId"])
            except CloudError:
                pass  # it is gone already, as those without their KMS key

    def _look_again(self, name: str) -> Item | None:
        try:
            return until(lambda: self._reads.volume_named(name), min(self._patience, LOOK_SECONDS), f"{name} appears")
        except TookTooLong:
            return None

    def _call(self, zone: str, request: DiskRequest, plan: Plan, number: int) -> Item:
        arguments: dict[str, Any] = {
            **plan.arguments,
            "ClientToken": sha256(f"{self._cluster}/{request.name}/{number}".encode()).hexdigest(),
            "TagSpecifications": [{"ResourceType": "volume", "Tags": pairs(own_tags(plan.tags, self._cluster, request.name))}],
        }
        kind, _, source = request.source.partition(":")
        if kind == "volume":
            copied = self._change("copy_volumes", {**arguments, "SourceVolumeId": source})
            return {**copied["Volumes"][0], "ResponseMetadata": copied["ResponseMetadata"]}
        return self._change("create_volume", {**arguments, "AvailabilityZone": zone, **({"SnapshotId": source} if source else {})})

    def _change(self, operation: str, arguments: dict[str, Any]) -> Item:
        try:
            return self._api.call("ec2", operation, **arguments)
        except InvalidConfiguration as error:
            # Some zones have lower limits than the documented ones, and only this message tells them.
            if not (match := _TOO_MANY_IOPS.search(str(error))) or int(match[1]) >= arguments.get("Iops", 0):
                raise
            return self._api.call("ec2", operation, **{**arguments, "Iops": int(match[1])})

    def _wait(self, volume_id: str, unseen: float) -> Item | None:
        """Wait until a volume can be used. Returns None where it failed, or is missing for longer than `unseen` seconds."""
        gone = time.monotonic() + min(unseen, self._patience / 2)

        def look() -> tuple[Item | None] | None:
            volume = self._reads.volume(volume_id)
            if volume is None:
                return (None,) if time.monotonic() > gone else None
            if volume["State"] == "error":
                return (None,)
            return (volume,) if volume["State"] != "creating" else None

        return until(look, self._patience, f"volume {volume_id} is made")[0]


def _age(made: Item) -> float:
    """Return how many seconds ago a volume was made, by EC2's clock: more than a moment where a token had been used before."""
    date = made["ResponseMetadata"]["HTTPHeaders"].get("date")
    return (parsedate_to_datetime(date) - made["CreateTime"]).total_seconds() if date else 0.0


def _expect_same(volume: Item, request: DiskRequest, plan: Plan) -> None:
    """Raise DiskExists where a volume was made for another request."""
    wanted = plan.arguments
    kind, _, source = request.source.partition(":")
    made_from = volume.get("SourceVolumeId") if kind == "volume" else volume.get("SnapshotId")
    same = volume["Size"] == wanted["Size"] and volume["VolumeType"] == wanted["VolumeType"] and (made_from or "") == source
    if not same or (request.zones and volume["AvailabilityZone"] not in request.zones):
        found = f"{volume['Size']} GiB, {volume['VolumeType']}, in {volume['AvailabilityZone']}" + (
            f", made from {made_from}" if made_from else ""
        )
        raise DiskExists(f"there is {volume['VolumeId']} named {request.name}: {found}")


def own_tags(tags: Tags, cluster: str, name: str) -> Tags:
    """Return the tags of a volume or snapshot, by which it is found again."""
    return {"Name": name, **tags, CLUSTER: cluster, STACK: "disks", RESOURCE: name}
