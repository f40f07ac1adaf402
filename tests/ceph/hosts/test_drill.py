"""Any one of three hosts may die, and no acknowledged write is lost. Each test continues the one before."""

import asyncio
import time

import pytest

from moorings_labs.lab import find_lab
from moorings_labs.lifecycle import lab_lifecycle
from tests.e2e.clusters.firmware import Firmware

from .site import BACKUPS, HOSTS, PATIENCE, STORAGE, A, B, site
from .writers import Database, SharedVolume

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.full_setup, pytest.mark.timeout(2400)]
FIRST = HOSTS[:3]


@pytest.fixture(scope="module")
def hosts():
    with site() as hosts:
        hosts.servers = list(FIRST)
        subnet = hosts.addresses["host-1"].rpartition(".")[0]
        hosts.sections = {
            "server": {"address": f"{subnet}.9", "backups": BACKUPS},
            "storage": [{"name": "safe", "backend": "image", "default": True}],
        }
        hosts.give(dict.fromkeys(FIRST, ()))
        hosts.says("cluster create --no-check")
        yield hosts


@pytest.fixture(scope="module")
def database(hosts, tmp_path_factory):
    database = Database(hosts)
    database.create(tmp_path_factory.mktemp("image"))
    database.start()
    yield database
    database.stop()


@pytest.fixture(scope="module")
def shared(hosts):
    shared = SharedVolume(hosts)
    shared.create()
    shared.start()
    yield shared
    shared.stop()


def assert_nothing_is_lost(hosts, *writers):
    for writer in writers:
        writer.wait_for_write()
    hosts.wait_until_well()
    for writer in writers:
        writer.assert_whole()


def test_one_apply_moves_a_database_from_a_local_volume_to_ceph(hosts, database):
    database.wait_for_write()
    hosts.sections["storage"] = STORAGE
    hosts.give({host: [A] for host in FIRST})
    plan = hosts.says("apply --dry-run")
    assert "format the empty disk" in plan
    assert "kubectl create secret" not in plan
    hosts.says("apply --wait")
    volume = hosts.items("pvc")["data-db-0"]["spec"]["volumeName"]
    assert hosts.items("pv")[volume]["spec"]["csi"]["driver"] == "ceph.csi.moorings.dev"
    assert_nothing_is_lost(hosts, database)
    hosts.on("client", f"{hosts.programs}/moorings volume forget data-db-0 --kubeconfig /root/.config/moorings/clusters/shop-*/kubeconfig")


def test_each_host_loses_power_in_turn(hosts, database, shared):
    waiting = list(FIRST)
    while waiting:
        of_database = hosts.items("pods")["db-0"]["spec"]["nodeName"]
        host = of_database if of_database in waiting else waiting[0]
        waiting.remove(host)
        hosts.server = next(other for other in FIRST if other != host)
        shared.wait_for_write()
        hosts.power_off(host)
        cut = time.monotonic()
        hosts.lab.wait_for("the API", lambda: hosts.own_kubectl("get nodes --request-timeout=1s").returncode == 0, PATIENCE)
        seconds = {"API": time.monotonic() - cut, "database": database.wait_for_write(cut), "shared volume": shared.wait_for_write(cut)}
        print(f"power cut of {host}, with the database on {of_database}:", {name: round(value, 1) for name, value in seconds.items()})
        hosts.wait_for_status("Degraded data redundancy")
        database.assert_whole()
        hosts.power_on(host)
        assert_nothing_is_lost(hosts, database, shared)


def test_a_host_is_lost_for_good_and_replaced(hosts, database, shared):
    lost = hosts.items("pods")["db-0"]["spec"]["nodeName"]
    hosts.servers = [host for host in HOSTS if host != lost]
    hosts.server = hosts.servers[0]
    hosts.power_off(lost)
    database.wait_for_write()
    hosts.give({host: [A] for host in hosts.servers})
    assert "redundancy is reduced until" in hosts.says("apply")
    assert hosts.osds() == hosts.servers == sorted(hosts.ceph("quorum_status")["quorum_names"])
    assert_nothing_is_lost(hosts, database, shared)


def test_the_pool_fills_up_and_gets_more_disks(hosts, database, shared):
    """Ceph's limits are lowered to just above what is used, so that a few hundred megabytes reach them."""
    fullest = max(osd["utilization"] for osd in hosts.ceph("osd df")["nodes"]) / 100
    limits = {"nearfull": fullest + 0.01, "backfillfull": fullest + 0.02, "full": fullest + 0.03}
    hosts.on(hosts.server, "\n".join(f"ceph osd set-{name}-ratio {limit:.3f}" for name, limit in limits.items()))
    hosts.on(hosts.server, "timeout 60 rados -p volumes bench 600 write --max-objects 120 -t 2 --no-cleanup --run-name filler", check=False)
    hosts.wait_for_status("full osd(s)")
    hosts.lab.wait_for("Ceph holds writes back", lambda: "OSD_FULL" in hosts.ceph("health")["checks"], PATIENCE)
    hosts.give({name: [A, B] for name in hosts.servers})
    assert "raising Ceph's full ratio" in hosts.says("apply")
    assert hosts.ceph("osd dump")["full_ratio"] == pytest.approx(limits["full"], abs=0.001)
    database.wait_for_write()
    hosts.on(hosts.server, "ceph osd set-full-ratio .95; ceph osd set-backfillfull-ratio .9; ceph osd set-nearfull-ratio .85")
    assert_nothing_is_lost(hosts, database, shared)


def test_a_disk_fails_and_is_taken_out(hosts, database, shared):
    host = hosts.servers[1]
    hosts.break_disk(host, A)
    hosts.wait_for_status(f"disks are down on {host};")
    database.wait_for_write()
    hosts.give({name: [B] if name == host else [A, B] for name in hosts.servers})
    hosts.says("apply")
    assert hosts.osds() == sorted([*hosts.servers, *(name for name in hosts.servers if name != host)])
    assert_nothing_is_lost(hosts, database, shared)


def test_all_hosts_lose_power_at_once(hosts, database, shared):
    asyncio.run(lab_lifecycle.power_off_at_once(find_lab(hosts.lab.name), hosts.servers))
    hosts.power_on(*hosts.servers)
    assert_nothing_is_lost(hosts, database, shared)


def test_all_hosts_reboot(hosts, database, shared):
    firmware = Firmware(hosts)
    firmware.install(hosts.servers)
    output = hosts.says("cluster reboot")
    assert "one of Ceph's three copies" in output
    assert firmware.order == hosts.servers
    assert_nothing_is_lost(hosts, database, shared)
    database.check_pages()
