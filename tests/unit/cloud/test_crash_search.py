"""The search passes a client that looks before it acts, and finds what is wrong with others."""

from __future__ import annotations

import asyncio

import pytest
from botocore.config import Config
from botocore.exceptions import ClientError
from tests.cloud_doubles.crash_search import CrashSearch

from moorings_labs.clouds.aws import AwsDouble

pytestmark = pytest.mark.slow
ZONE = "eu-central-1a"
TAG = {"Key": "moorings.dev/cluster", "Value": "u"}


@pytest.fixture(scope="module")
def double():
    with AwsDouble() as found:
        yield found


class Client:
    """Wants one disk on one machine. tag: its disks have the owner tag; looks: it asks for what exists before it creates."""

    def __init__(self, double, *, tag=True, looks=True):
        self.double, self.tag, self.looks = double, tag, looks

    async def prepare(self):
        self.instance = self.double.add_instances(["a"])[0]

    async def make(self, url):
        await asyncio.to_thread(self._make, self._ec2(url))

    async def delete(self, url):
        await asyncio.to_thread(self._delete, self._ec2(url))

    def _ec2(self, url):
        return self.double.client("ec2", url, Config(retries={"total_max_attempts": 1}))

    def _disks(self, ec2):
        return ec2.describe_volumes(Filters=[{"Name": "tag:moorings.dev/cluster", "Values": ["u"]}])["Volumes"]

    def _make(self, ec2):
        tags = {"TagSpecifications": [{"ResourceType": "volume", "Tags": [TAG]}]} if self.tag else {}
        found = self._disks(ec2) if self.looks else []
        disk = found[0] if found else ec2.create_volume(AvailabilityZone=ZONE, Size=1, **tags)
        if not disk.get("Attachments"):
            ec2.attach_volume(VolumeId=disk["VolumeId"], InstanceId=self.instance, Device="/dev/xvdba")

    def _delete(self, ec2):
        for disk in self._disks(ec2):
            for each in disk["Attachments"]:
                ec2.detach_volume(VolumeId=disk["VolumeId"], InstanceId=each["InstanceId"])
            ec2.delete_volume(VolumeId=disk["VolumeId"])


async def search(double, every=5, **how):
    client = Client(double, **how)
    return await CrashSearch(double, client.make, client.delete, prepare=client.prepare, every=every).run()


async def test_a_client_that_looks_first_passes(double):
    report = await search(double, every=1)
    assert report.wrong == []
    assert (report.calls, report.crashes, report.leftovers) == (6, 12, 0)


async def test_a_client_that_does_not_look_leaves_disks(double):
    report = await search(double, looks=False)
    assert any("the second sync writes" in each for each in report.wrong)


async def test_a_client_without_tags_loses_its_disks(double):
    report = await search(double, tag=False)
    assert any("without an owner mark" in each for each in report.wrong)
    assert report.leftovers > 0


async def test_a_scenario_that_fails_by_itself_is_an_error(double):
    async def fail(url):
        raise ClientError({"Error": {"Code": "Nothing"}}, "Make")

    with pytest.raises(ClientError):
        await CrashSearch(double, fail, fail).run()
