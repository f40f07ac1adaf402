"""An empty lab like GCE, used through Google's API from the client: machines, network, disks, faults, and what it keeps out."""

import os
import signal
import sys

import pytest

from moorings_labs import cloud_process, layout
from moorings_labs.clouds.gce.catalog import DEBIAN
from moorings_labs.host import cgroups
from moorings_labs.lifecycle.locks import locked
from moorings_labs.node import node_processes
from moorings_labs.platform_record import DAEMON
from moorings_labs.pytest_plugin import temporary_lab

from .platforms import google

pytestmark = [pytest.mark.lab, pytest.mark.cloud_labs, pytest.mark.timeout(300)]
ZONE = "zones/europe-west4-a"
SECRET = "secret-of-the-user"
SECRET_FILES = (".aws/credentials", ".config/gcloud/application_default_credentials.json", ".ssh/id_rsa", "key.json")


def instance(name, zone=ZONE, **more):
    disk = {"boot": True, "autoDelete": True, "initializeParams": {"sourceImage": DEBIAN}}
    port = {"network": "global/networks/default", "accessConfigs": [{}]}
    body = {"name": name, "machineType": f"{zone}/machineTypes/e2-medium", "disks": [disk], "networkInterfaces": [port], **more}
    return "POST", f"{zone}/instances", body


def firewall(name, **fields):
    return "POST", "global/firewalls", {"name": name, **fields}


def power(lab):
    return {words[0]: "on" in words for words in map(str.split, lab.moorings("status").stdout.splitlines()[1:]) if words}


def pings(lab, source, address, *flags):
    return lab.moorings("exec", source, "--", "ping", "-c1", "-W1", *flags, address, check=False).returncode == 0


@pytest.fixture(scope="module")
def home(tmp_path_factory):
    directory = tmp_path_factory.mktemp("home")
    for name in SECRET_FILES:
        (directory / name).parent.mkdir(parents=True, exist_ok=True)
        (directory / name).write_text(SECRET)
    (directory / "notes").write_text("harmless")
    return directory


@pytest.fixture(scope="module")
def lab(home, request):
    """Two instances, of a user who has credentials everywhere and lets labs be open."""
    with pytest.MonkeyPatch.context() as patch:
        variables = {
            "HOME": home,
            "GOOGLE_APPLICATION_CREDENTIALS": home / "key.json",
            "AWS_SECRET_ACCESS_KEY": SECRET,
            "ANY_TOKEN": SECRET,
        }
        for name, value in variables.items():
            patch.setenv(name, str(value))
        with temporary_lab({}, request, like="gce", empty=True) as lab:
            key = lab.client("cat", "/root/.ssh/id_ed25519.pub").stdout
            items = {"ssh-keys": f"me:{key}", "startup-script": "echo boot >> /boots", "enable-guest-attributes": "true"}
            metadata = {"items": [{"key": name, "value": value} for name, value in items.items()]}
            enable = "POST", "https://serviceusage.googleapis.com/v1/projects/lab-project/services/compute.googleapis.com:enable", {}
            google(lab, enable, instance("a", metadata=metadata, tags={"items": ["web"]}), instance("b"))
            lab.wait_for("two machines", lambda: all(lab.node(name, "systemctl", "is-system-running") for name in "ab"), timeout=90)
            yield lab


def test_the_users_credentials_reach_no_machine_and_not_the_double(lab, home):
    (home / ".boto").write_text(SECRET)  # after the machines have started
    for name in ("client", "a"):
        assert lab.node(name, "grep", "-rl", "-e", SECRET, "-e", "harmless", str(home)) == f"{home}/notes\n"
        environments = lab.node(name, "sh", "-c", "cat /proc/[0-9]*/environ 2>/dev/null; true")
        assert "GCE_METADATA_HOST" in environments
        assert SECRET not in environments and "key.json" not in environments
    double = node_processes.environment(node_processes.first_process(layout.find(lab.name), DAEMON))
    assert b"AWS_SHARED_CREDENTIALS_FILE=/dev/null" in double
    assert not [entry for entry in double if SECRET.encode() in entry or b"key.json" in entry]


def test_googles_names_lead_to_the_lab_and_nothing_leads_out(lab, tmp_path):
    own = layout.find(lab.name)
    assert lab.client("getent", "hosts", "compute.googleapis.com").stdout.split()[0] == own.address(1)
    assert "default" not in lab.node("switch", "ip", "route")
    assert own.address(254) not in lab.node("switch", "ip", "route", "show", "table", "all")
    listeners = lab.node("switch", "ss", "-Hltn")
    assert {line.split()[3] for line in listeners.splitlines()} == {f"{own.address(1)}:443", f"{own.address(1)}:8480"}
    (tmp_path / "open.yaml").write_text("lab: {egress: open}")
    assert "stays closed" in lab.moorings("up", "-f", str(tmp_path / "open.yaml"), check=False).stderr


def test_the_user_has_only_the_documented_role(lab):
    answer = google(lab, ("POST", f"{ZONE}/instances/a/suspend"), user="application_default_credentials", check=False)
    assert "compute.instances.suspend" in answer["error"]["message"]


def test_ssh_needs_a_firewall_rule_and_has_the_published_host_key(lab):
    machine = lab.cloud()["instances"]["a"]
    (key,) = google(lab, ("GET", f"{ZONE}/instances/a/getGuestAttributes?queryPath=hostkeys/"))["queryValue"]["items"]
    lab.client("sh", "-c", f"echo {machine['external']} {key['key']} {key['value']} > .ssh/known_hosts".replace(".ssh", "/root/.ssh"))
    ssh = ("ssh", "-oBatchMode=yes", "-oConnectTimeout=2", f"me@{machine['external']}", "sudo cat /boots; ip -o -4 address show eth0")
    assert "timed out" in lab.client(*ssh, check=False).stderr
    google(lab, firewall("outside", sourceRanges=["203.0.113.0/24"], targetTags=["web"], allowed=[{"IPProtocol": "all"}]))
    output = lab.wait_for("a login", lambda: lab.client(*ssh).stdout)
    assert output.startswith("boot\n") and f" {machine['address']}/32 " in output
    assert not pings(lab, "client", machine["address"])
    assert not pings(lab, "client", lab.cloud()["instances"]["b"]["external"])


def test_firewall_and_source_check_stand_between_machines(lab):
    target = lab.cloud()["instances"]["b"]["address"]
    assert not pings(lab, "a", target)
    google(lab, firewall("inside", sourceRanges=["10.0.0.0/8"], allowed=[{"IPProtocol": "icmp"}]))
    lab.wait_for("an answer", lambda: pings(lab, "a", target))
    lab.node("a", "ip", "address", "add", "10.64.0.1/32", "dev", "lo")
    route = {
        "name": "pods",
        "priority": 1000,
        "network": "global/networks/default",
        "destRange": "10.64.0.0/24",
        "nextHopInstance": f"{ZONE}/instances/a",
    }
    body = google(lab, ("POST", "global/routes", route), ("GET", f"{ZONE}/instances/a"))
    assert not pings(lab, "a", target, "-I", "10.64.0.1")
    google(lab, ("PUT", f"{ZONE}/instances/a", body | {"canIpForward": True}))
    lab.wait_for("an answer to a pod's address", lambda: pings(lab, "a", target, "-I", "10.64.0.1"))


def test_a_disk_is_only_where_it_is_attached_and_a_snapshot_has_its_data(lab):
    def attach(machine, disk):
        google(lab, ("POST", f"{ZONE}/instances/{machine}/attachDisk", {"source": f"{ZONE}/disks/{disk}", "deviceName": disk}))
        lab.wait_for("the device", lambda: lab.node(machine, "ls", "/dev/disk/by-id") == f"google-{disk}\n")

    def write(text):
        lab.node("a", "sh", "-c", f"printf {text} | dd of=/dev/disk/by-id/google-data conv=fsync")

    google(lab, ("POST", f"{ZONE}/disks", {"name": "data", "sizeGb": "10"}))
    attach("a", "data")
    assert lab.node("b", "ls", "/dev/disk/by-id") == ""
    write("first")
    google(lab, ("POST", f"{ZONE}/disks/data/createSnapshot", {"name": "saved"}))
    write("later")
    google(lab, ("POST", f"{ZONE}/disks", {"name": "copy", "sourceSnapshot": "global/snapshots/saved", "sizeGb": "20"}))
    attach("b", "copy")
    assert lab.node("b", "sh", "-c", "cd /dev/disk/by-id; head -c5 google-copy; blockdev --getsize64 google-copy") == f"first{20 << 30}\n"
    google(lab, ("POST", f"{ZONE}/instances/a/detachDisk?deviceName=data"))
    lab.wait_for("the device to go", lambda: lab.node("a", "ls", "/dev/disk/by-id") == "")


def test_the_double_keeps_state_and_faults_over_its_restart(lab):
    own = layout.find(lab.name)
    before = lab.cloud()["resources"], node_processes.pid_of(own, "a")
    with lab.fault("deny", "compute.disks.*"):
        double = node_processes.first_process(own, DAEMON)
        os.kill(double, signal.SIGKILL)
        lab.wait_for("another process", lambda: node_processes.first_process(own, DAEMON) not in (0, double))
        assert lab.cloud()["resources"] == before[0]
        assert "compute.disks.list" in google(lab, ("GET", f"{ZONE}/disks"), check=False)["error"]["message"]
    assert node_processes.pid_of(own, "a") == before[1]
    google(lab, ("GET", f"{ZONE}/disks"))


@pytest.mark.parametrize(
    ("kind", "target", "options", "reason"),
    [
        ("quota", "CPUS=4", {}, "CPUS"),
        ("deny", "compute.instances.create", {}, "permission"),
        ("throttle", "api", {"percent": 100}, "Rate"),
    ],
)
def test_the_api_refuses_under_a_fault(lab, kind, target, options, reason):
    with lab.fault(kind, target, **options) as fault:
        assert reason in str(google(lab, instance("c"), check=False)["error"])
        assert fault.hits == 1
    assert "c" not in lab.cloud()["instances"]


def test_a_fault_names_what_the_cloud_has(lab):
    for kind, known in (("zone-down", "europe-west4-a"), ("quota", "CPUS"), ("preempt", "a, b")):
        assert known in lab.moorings("fault", kind, "nothing", check=False).stderr


def test_machines_follow_their_zone_and_their_instances(lab):
    with lab.fault("zone-down", "europe-west4-a"):
        assert not any(power(lab)[name] for name in "ab")
        assert "does not have enough resources" in str(google(lab, instance("c"), check=False))
    lab.wait_for("the second boot", lambda: lab.node("a", "cat", "/boots") == "boot\n" * 2)
    lab.moorings("fault", "preempt", "a")
    lab.moorings("fault", "heal")
    assert not power(lab)["a"] and not lab.cloud()["instances"]["a"]["is_running"]
    google(lab, ("POST", f"{ZONE}/instances/a/start"), ("POST", f"{ZONE}/instances/b/stop"))
    lab.wait_for("the third boot", lambda: lab.node("a", "cat", "/boots") == "boot\n" * 3 and not power(lab)["b"])
    google(lab, ("DELETE", f"{ZONE}/instances/a"))
    lab.wait_for("the machine to go", lambda: "a" not in power(lab))
    google(lab, instance("a"))
    lab.wait_for("a fresh machine", lambda: lab.node("a", sys.executable, "-c", "import os; print(os.path.exists('/boots'))") == "False\n")


def test_a_machine_has_halted_when_the_api_has_stopped_it_even_if_its_power_is_cut_later(lab):
    own = layout.find(lab.name)
    google(lab, instance("brief"))
    lab.wait_for("the machine", lambda: lab.node("brief", "systemctl", "is-system-running"), timeout=90)
    cloud_process.ask(own, "settle")  # its boot is recorded only after its start
    with locked(lab.name):
        google(lab, ("POST", f"{ZONE}/instances/brief/stop"), ("POST", f"{ZONE}/instances/brief/start"))
        old_boot = node_processes.first_process(own, "brief")
        assert old_boot
        lab.wait_for("the halt", lambda: cgroups.is_frozen(own.cgroup, "brief"), timeout=5)
    lab.wait_for("the next boot", lambda: node_processes.first_process(own, "brief") not in (0, old_boot), timeout=90)
    lab.wait_for("its programs", lambda: lab.node("brief", "systemctl", "is-system-running"), timeout=90)
    assert not cgroups.is_frozen(own.cgroup, "brief")
