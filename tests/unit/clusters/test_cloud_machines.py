"""The cloud-neutral steps, on a provisioner that keeps the port's promises in memory. Each cloud tests its own against its double."""

import itertools
from dataclasses import replace
from pathlib import Path
from unittest.mock import AsyncMock, Mock

import pytest

from moorings_core.base.terminal.plan_review import Review
from moorings_core.base.terminal.plans import PlanRefused
from moorings_core.clusters.lifecycle import cloud_logins, deletion
from moorings_core.clusters.lifecycle.account_review import review_account
from moorings_core.clusters.lifecycle.cloud_machines import CloudMachines
from moorings_core.clusters.lifecycle.cluster_text import ClusterFile
from moorings_core.clusters.lifecycle.errors import Refused, StepFailed
from moorings_core.clusters.lifecycle.ssh import Unreachable
from moorings_core.config import backends
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.losses import Waiver
from moorings_core.ports.provisioning import (
    CloudResource,
    ClusterSettings,
    HostKeysUnavailable,
    Machine,
    MachineState,
    Provisioner,
    ZoneExhausted,
)

FILE = ClusterFile.load(
    Path("gce.yaml"),
    """
metadata: {name: shop}
cloud: {backend: gce, parameters: {project: my-project, region: europe-west4}}
machines: {pools: [{name: main, roles: [server], zones: [a]}, {name: web, count: 2, zones: [full, a]}]}
""",
)


class Killed(MooringsError):
    pass


class Cloud(Provisioner):
    def __init__(self, kill_at=-1):
        self.instances = []
        self.networks = []
        self.deleted = []
        self.keys = set()
        self.full = {"full"}
        self.points = itertools.count()
        self.kill_at = kill_at
        self.is_dead = False

    def change(self, action):
        """The process dies before or after a change, and makes no other until it is started again."""
        self._may_die()
        action()
        self._may_die()

    def _may_die(self):
        self.is_dead = self.is_dead or next(self.points) == self.kill_at
        if self.is_dead:
            raise Killed

    def find_cluster(self, config):
        (uid,) = self.networks or [""]
        return uid

    def create(self, context):
        self.context = context
        return self

    def ensure_infrastructure(self):
        if self.context.uid not in self.networks:
            self.change(lambda: self.networks.append(self.context.uid))
        self.keys.add(self.context.public_key)
        return ClusterSettings()

    def settings(self):
        return ClusterSettings()

    def plan(self):
        return ()

    def default_zones(self):
        return ("a",)

    def host_keys(self, machine):
        return ()

    def machines(self):
        return list(self.instances)

    def create_machine(self, name, pool, zone):
        if zone in self.full:
            raise ZoneExhausted("no capacity")
        machine = Machine(name, pool.name, pool.roles, zone, MachineState.RUNNING, name, "10.0.0.2")
        self.change(lambda: self.instances.append(machine))
        return machine

    def delete_machine(self, machine):
        self.change(lambda: (self.instances.remove(machine), self.deleted.append(machine.name)))

    def destroy(self, *, delete_disks):
        assert not self.instances
        self.change(self.networks.clear)

    def resources(self):
        return [*(CloudResource("network", "shop") for _ in self.networks), CloudResource("disk", "pvc-1", "10 GiB")]


@pytest.fixture
def use(monkeypatch, tmp_path):
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))

    def use(cloud):
        monkeypatch.setattr(backends, "registered", lambda group, name: cloud)
        return cloud

    return use


async def create():
    machines = CloudMachines(FILE)
    await machines.ensure_infrastructure()
    await machines.launch(machines.plan())
    return machines


async def delete(confirm=lambda: None, waivers=(Waiver.ALLOW_DATA_LOSS,)):
    lines = []
    await deletion.delete(FILE, Review(write=lines.append), confirm, delete_data=False, waivers=waivers)
    return "\n".join(lines)


async def test_a_kill_around_any_change_leaves_no_duplicate_and_no_orphan(use):
    for point in itertools.count():
        cloud = use(Cloud(point))
        kills = 0
        for verb, names in ((create, ["shop-main-1", "shop-web-1", "shop-web-2"]), (delete, [])):
            try:
                await verb()
            except (Killed, StepFailed):
                kills += 1
                cloud.is_dead = False
                await verb()
            assert sorted(machine.name for machine in cloud.instances) == names
            assert len(cloud.networks) == bool(names)
        assert cloud.deleted[0] == "shop-main-1" and len(cloud.keys) == 1
        if not kills:
            break
    assert point == 16


async def test_deletion_asks_first_and_lists_what_still_costs_money(use):
    cloud = use(Cloud())
    files = (await create()).files

    def decline():
        raise Refused("no")

    with pytest.raises(Refused):
        await delete(decline)
    assert len(cloud.instances) == 3
    assert (await delete()).endswith("may still cost money:\n  disk pvc-1 (10 GiB)")
    assert not files.directory.exists()


async def test_every_zone_is_named_when_none_has_capacity(use):
    use(Cloud()).full = {"full", "a"}
    with pytest.raises(StepFailed, match=r"shop-web-1: no zone can provide it \(full: no capacity; a: no capacity\)"):
        await create()


async def test_a_given_uid_marks_a_new_cluster_and_refuses_another_one(use):
    cloud = use(Cloud())
    await CloudMachines(FILE, "of-backup").ensure_infrastructure()
    assert cloud.networks == ["of-backup"]
    with pytest.raises(Refused, match="of-backup, not other"):
        CloudMachines(FILE, "other")


async def test_a_node_that_does_not_start_does_not_hold_up_a_server(use):
    cloud = use(Cloud())
    await create()
    cloud.instances = [replace(machine, zone="full", state=MachineState.STOPPED) for machine in cloud.instances if machine.pool == "web"]
    machines = CloudMachines(FILE)
    assert [target.name for target in await machines.launch(machines.plan(), is_urgent=True)] == ["shop-main-1"]


async def test_a_spot_node_that_waits_for_capacity_does_not_stop_the_others(use, capsys):
    cloud = use(Cloud())
    await create()
    cloud.instances[-1] = replace(cloud.instances[-1], zone="full", state=MachineState.STOPPED)
    machines = CloudMachines(ClusterFile.load(FILE.path, FILE.text.replace("count: 2", "count: 3, spot: true")))
    plan = machines.plan()
    stopped = cloud.instances[-1].name
    assert [target.name for target in await machines.launch(plan, joined=[stopped])] == ["shop-web-3"]
    assert f"warning: {stopped} stays stopped" in capsys.readouterr().err
    with pytest.raises(StepFailed, match=stopped):  # it would come back without moorings
        await machines.launch(machines.plan())


async def test_a_cluster_that_is_not_found_but_was_created_here_is_pointed_out(use):
    use(Cloud())
    files = (await create()).files
    use(Cloud())  # another region or account
    assert f"but {files.directory} belongs to a cluster with that name" in await delete()
    files.remove()
    assert "but" not in await delete()


async def test_a_silent_api_does_not_show_that_a_local_class_is_empty(use):
    cloud = use(Cloud())
    await create()
    with pytest.raises(PlanRefused, match=r"in the classes local\. --allow-data-loss"):
        await delete(waivers=())
    assert len(cloud.instances) == 3


async def test_a_login_outlasts_a_busy_cloud_and_names_the_firewall_at_the_first_timeout(use, monkeypatch, tmp_path, capsys):
    monkeypatch.setattr(cloud_logins, "POLL_SECONDS", 0)
    cloud = use(Cloud())
    machines = await create()
    cloud.host_keys = Mock(side_effect=[HostKeysUnavailable("throttled"), ["ssh-ed25519 AAAA"], [], HostKeysUnavailable("throttled")])
    timeout = Unreachable("ssh: connect to host 10.0.0.2 port 22: Connection timed out")
    ssh = Mock(directory=tmp_path, connect=AsyncMock(side_effect=[timeout, timeout, AsyncMock()]))
    target = machines.target(cloud.instances[0])
    await machines.connect(ssh, target, 60, is_patient=True)
    assert machines.files.known_hosts(target.name).read_text() == f"{target.name} ssh-ed25519 AAAA\n"
    assert capsys.readouterr().err.count("machines.allowFrom") == 1


def test_a_provisioner_need_not_be_able_to_ask_its_account(use):
    use(Cloud())
    lines = []
    review_account(CloudMachines(FILE), Review(write=lines.append), has_bucket=False)
    assert lines == []
