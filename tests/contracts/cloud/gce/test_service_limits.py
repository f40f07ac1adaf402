"""Compute Engine during a zone's outage, and its limit on reading guest attributes."""

import pytest

from moorings_cloud.engine import rate_limit
from moorings_cloud.engine.errors import OutcomeUnknown
from moorings_cloud.gce import create_provider
from moorings_cloud.gce import disks as gce_disks
from moorings_core.clusters.lifecycle import cloud_logins
from moorings_core.clusters.lifecycle.local_files import LocalFiles
from moorings_core.clusters.lifecycle.ssh import Unreachable
from moorings_core.ports.disks import DiskError, DiskRequest
from moorings_core.ports.machines import SshConfig
from moorings_labs.clouds.gce import GceDouble
from moorings_labs.clouds.gce.identity import OWNER

from .creator import KEY, POOLS, REGION, SERVER, ZONE, cluster_file, create, delete

pytestmark = pytest.mark.slow
FAR_ZONE = "europe-west1-b"


@pytest.fixture
def project(monkeypatch, tmp_path):
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    monkeypatch.setattr(rate_limit, "ATTEMPTS", 1)
    monkeypatch.setattr(cloud_logins, "POLL_SECONDS", 0.001)
    with GceDouble(caller=OWNER, check_answers=True) as double:
        yield double


@pytest.fixture
def config(project):
    return cluster_file(project.url, pools=POOLS[:1])


def test_a_disk_in_an_unreachable_zone_is_neither_overlooked_nor_created_again(project, config):
    disks = gce_disks.create(config.cloud.parameters)
    disks.create(DiskRequest("data", 10 << 30, [ZONE]))
    project.faults.unreachable.add(ZONE)
    repeated = DiskRequest("data", 10 << 30, [f"{REGION}-b", ZONE])
    for call in (lambda: disks.create(repeated), lambda: disks.list("", 0), disks.scan):
        with pytest.raises(DiskError, match=ZONE):
            call()
    assert len(project.list("disks")) == 1


@pytest.mark.parametrize("zones", [[f"{REGION}-b"], []])
def test_disks_are_created_in_the_other_zones(project, config, zones):
    disks = gce_disks.create(config.cloud.parameters)
    project.faults.unreachable = {ZONE, f"{REGION}-c"}
    for name in ("one", "two", "three", "one"):
        assert disks.create(DiskRequest(name, 10 << 30, zones)).zones == (f"{REGION}-b",)
    assert len(project.list("disks")) == 3


def test_only_an_outage_in_its_own_region_keeps_a_clusters_network(project, config):
    provisioner = create(config)
    project.faults.unreachable = {ZONE}
    assert (provisioner.machines(), provisioner.unreachable_zones()) == ([], [ZONE])
    with pytest.raises(OutcomeUnknown, match=ZONE):
        provisioner.destroy(delete_disks=True)
    project.faults.unreachable = {FAR_ZONE}
    assert delete(config) == []


def test_the_machine_of_a_node_in_an_unreachable_region_does_not_look_deleted(project, config):
    project.add_instance("near", ZONE)
    project.add_instance("far", FAR_ZONE)
    provider = create_provider(config.cloud.parameters, cluster="c")
    ids = [instance.provider_id for instance in provider.instances()]
    project.faults.unreachable.add(FAR_ZONE)
    assert [instance.zone for instance in provider.instances()] == [ZONE]
    assert provider.existing([*ids, f"gce://{project.project}/{ZONE}/gone"]) == ids


def test_the_sdk_and_plain_calls_use_the_same_api_version(project, config):
    create(config)
    versions = {call.api_version for call in project.calls if call.collection in ("instances", "networks", "operations")}
    assert len(versions) == 1, "read what the SDK's new version changes, adapt the code and the double, then set gce.api.API_VERSION"


async def wait_for_boot(provisioner, machine):
    logins = cloud_logins.CloudLogins(SshConfig(), LocalFiles("shop", "uid"), dry_run=False)
    await logins.connect(None, provisioner, machine, seconds=1)


@pytest.fixture
def provisioner(config):
    return create(config)


async def test_waiting_for_host_keys_does_not_make_google_drop_them(project, provisioner):
    (machine,) = provisioner.machines()
    with pytest.raises(Unreachable, match=r"not published.*delete it") as caught:
        await wait_for_boot(provisioner, machine)
    assert "allowFrom" not in str(caught.value)
    project.publish_host_keys(SERVER, [KEY])
    assert provisioner.host_keys(machine) == [KEY]


async def test_throttling_is_no_reason_to_delete_a_machine(project, provisioner):
    (machine,) = provisioner.machines()
    project.faults.throttled = 1
    with pytest.raises(Unreachable, match="Rate Limit") as caught:
        await wait_for_boot(provisioner, machine)
    assert "delete" not in str(caught.value)
