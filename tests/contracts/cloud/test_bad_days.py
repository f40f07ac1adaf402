"""Resizes, deletions and logins while a cloud refuses something, on both doubles with the documented rights."""

import asyncio
from unittest.mock import AsyncMock, Mock

import pytest

from moorings_cloud import cloud_init
from moorings_cloud.allow_from import REHEARSAL
from moorings_core.base.terminal.plan_review import Review
from moorings_core.clusters.lifecycle import creation
from moorings_core.clusters.lifecycle.account_review import growth_steps, renewal_steps
from moorings_core.clusters.lifecycle.cloud_machines import CloudMachines, NotResized
from moorings_core.clusters.lifecycle.errors import Refused, StepFailed
from moorings_core.clusters.lifecycle.session import Options
from moorings_core.ports.provisioning import MachineState
from moorings_labs.clouds.aws.account import NEW_ACCOUNT, Profile
from moorings_labs.clouds.aws.instances import CONSOLE_BYTES

from .gce import creator as gce_creator
from .platforms import Gce, aws, gce, platform, workstation  # noqa: F401

# ruff: noqa: F811
pytestmark = pytest.mark.slow
SERVER = "shop-main-1"
HOST_KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIHost"


def of(platform, *, gce, aws):
    return gce if isinstance(platform, Gce) else aws


def limit_cpus(platform, number):
    platform.double.limits[of(platform, gce="CPUS", aws="vcpus")] = number


def with_cpus(platform, number):
    return of(platform, gce=f"e2-standard-{number}", aws={4: "m5.xlarge", 8: "m5.2xlarge"}[number])


def refusals(steps):
    return "\n".join(refusal for step in steps for refusal in step.refusals)


def resize_refusals(platform, machine_type):
    cloud = CloudMachines(platform.file(type=machine_type))
    return refusals(renewal_steps(cloud, [cloud.machines[SERVER]], []))


def test_a_resize_may_use_up_the_quota_but_a_successor_needs_room_beside_its_predecessor(platform):
    platform.create()
    limit_cpus(platform, 4)
    assert resize_refusals(platform, with_cpus(platform, 4)) == ""
    assert "more needed" in resize_refusals(platform, with_cpus(platform, 8))
    cloud = CloudMachines(platform.file(type=with_cpus(platform, 4)))
    assert "4 more needed, 2 of 4 free" in refusals(renewal_steps(cloud, [], [cloud.machines[SERVER]]))


def test_a_new_pool_is_held_against_the_quota_of_its_series(platform, monkeypatch):
    monkeypatch.setenv(REHEARSAL, "1")
    platform.create()
    platform.double.limits.update(of(platform, gce={"N2_CPUS": 4, "CPUS_ALL_REGIONS": 9}, aws={"vcpus": 6}))
    pool = {"name": "web", "zones": [platform.zone], "type": of(platform, gce="n2-standard-8", aws="m5.2xlarge")}
    text = refusals(growth_steps(CloudMachines(platform.file(more=[pool]))))
    for shortage in of(platform, gce=["N2_CPUS: 8 more", "CPUS_ALL_REGIONS: 8 more"], aws=["vCPUs: 8 more"]):
        assert shortage in text


def test_a_series_without_a_known_quota_is_said_to_be_unchecked(gce, monkeypatch):
    monkeypatch.setenv(REHEARSAL, "1")
    gce.create()
    (step,) = growth_steps(CloudMachines(gce.file(more=[{"name": "web", "type": "n4-standard-2"}])))
    assert not step.refusals
    assert "CPU quota of n4-standard-2: not checked" in "".join(step.notes)


def test_a_type_that_the_zone_or_the_plan_lacks_is_refused_in_the_plan(aws):
    aws.create()
    aws.double.unoffered = {("m5.xlarge", aws.zone)}
    assert f"m5.xlarge is not offered in {aws.zone}" in resize_refusals(aws, "m5.xlarge")
    aws.double.profile = NEW_ACCOUNT
    assert "can't launch m5.2xlarge" in resize_refusals(aws, "m5.2xlarge")


def assert_resize_is_undone(platform, reason):
    cloud = CloudMachines(platform.file(type=with_cpus(platform, 8)))
    before = cloud.machines[SERVER]
    with pytest.raises(NotResized, match=f"{reason}.*runs with its former type {before.type}"):
        asyncio.run(cloud.resize(before))
    (after,) = cloud.provisioner.machines()
    assert (after.state, after.type, after.internal_address) == (MachineState.RUNNING, before.type, before.internal_address)


def test_a_machine_that_does_not_start_with_its_new_type_returns_to_the_old_one(platform):
    platform.create()
    limit_cpus(platform, 5)
    assert_resize_is_undone(platform, "CPU")


def test_a_machine_whose_type_can_not_be_set_is_started_again(platform):
    platform.create()
    if isinstance(platform, Gce):
        platform.double.faults.denied = {"compute.instances.setMachineType"}
    else:
        platform.double.profile = Profile(has_free_plan=True)
    assert_resize_is_undone(platform, of(platform, gce="setMachineType", aws="FreeTierRestrictionError"))


@pytest.mark.parametrize(
    ("kind", "denied"),
    [
        ("bucket", ("storage.buckets.delete", "s3:DeleteBucket")),
        ("(disk|volume)", ("compute.disks.delete", "ec2:DeleteVolume")),
        ("machine", ("compute.instances.delete", "ec2:TerminateInstances")),
    ],
)
def test_a_deletion_that_fails_at_one_resource_removes_all_others_that_are_billed(platform, kind, denied):
    before = platform.double.state()
    cloud, _ = platform.create()
    platform.add_disk(cloud.uid)
    faults = getattr(platform.double, "faults", platform.double)
    faults.denied = set(denied)
    with pytest.raises(StepFailed, match=f"(?s)incomplete.*what remains:.*\n  {kind} ") as caught:
        platform.delete(data=True)
    remaining = {line.split()[0] for line in str(caught.value).partition("what remains:\n")[2].splitlines()}
    assert len(remaining & {"bucket", "disk", "volume", "machine"}) == 1
    faults.denied = set()
    assert platform.delete(data=True).endswith("nothing of the cluster is left in the cloud")
    assert platform.double.state() == before


def test_a_load_balancer_that_stays_keeps_neither_disks_nor_the_nat_gateway(gce):
    gce.parameters = {"externalAddresses": False}
    config = gce.file(more=gce_creator.POOLS[1:]).config
    gce_creator.run_cluster(gce.double, config, gce_creator.create(config))
    gce.double.faults.denied = {"compute.forwardingRules.delete"}
    with pytest.raises(StepFailed, match=r"compute\.forwardingRules\.delete"):
        gce.delete(data=True)
    assert [kind for kind in ("instances", "disks", "snapshots", "routers", "networks") if gce.double.list(kind)] == ["networks"]


def test_a_server_in_an_unreachable_zone_is_replaced_only_on_request_and_goes_when_the_zone_is_back(gce):
    gce.create()
    gce.double.faults.unreachable = {gce.zone}
    with pytest.raises(Refused, match=f"can't list {gce.zone}.*only other `zones`"):
        CloudMachines(gce.file()).plan()
    moved = gce.file(zones=[f"{gce_creator.REGION}-b"])
    with pytest.raises(Refused, match=f"a machine in {gce.zone} may hold the cluster's only data.*cluster restore"):
        asyncio.run(creation.create(moved, Options(), Review()))
    for _ in range(2):
        cloud = CloudMachines(moved)
        asyncio.run(cloud.ensure_infrastructure())
        asyncio.run(cloud.launch(cloud.plan()))
        assert list(cloud.machines) == ["shop-main-501"]
    gce.double.faults.unreachable = set()
    assert [machine.name for machine in CloudMachines(moved).plan().surplus] == [SERVER]


def test_a_deletion_during_an_outage_removes_what_it_can_reach_and_fails(gce):
    gce.create()
    cloud = CloudMachines(gce.file(more=[{"name": "web", "zones": [f"{gce_creator.REGION}-b"]}]))
    asyncio.run(cloud.ensure_infrastructure())
    asyncio.run(cloud.launch(cloud.plan()))
    gce.double.faults.unreachable = {gce.zone}
    with pytest.raises(StepFailed, match=f"can't list .*{gce.zone}"):
        gce.delete(data=True)
    gce.double.faults.unreachable = set()
    assert [instance["name"] for instance in gce.double.list("instances")] == [SERVER]
    assert gce.delete(data=True).endswith("nothing of the cluster is left in the cloud")


def test_a_second_workstation_finds_the_host_key_after_the_console_has_lost_it(aws, tmp_path):
    def log_in():
        cloud = CloudMachines(aws.file())
        cloud.files.remove()
        ssh = Mock(directory=tmp_path, connect=AsyncMock())
        asyncio.run(cloud.connect(ssh, cloud.target(cloud.machines[SERVER]), 0, is_patient=False))
        return cloud.files.known_hosts(SERVER).read_text()

    aws.create()
    (instance,) = aws.double.instances()
    instance.console = f"{cloud_init.BEGIN}\n{HOST_KEY}\n{cloud_init.END}\n"
    log_in()
    instance.console += "x" * CONSOLE_BYTES
    assert log_in() == f"{SERVER} {HOST_KEY}\n"
