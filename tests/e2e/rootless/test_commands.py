"""The command line without root."""

import json

import pytest

from moorings_labs.host import leak_check
from moorings_labs.layout import Layout

from .user import HOME, UID, wait_until

pytestmark = [pytest.mark.lab, pytest.mark.slow, pytest.mark.timeout(400)]
NODES = "profile: default, nodes: [{name: one, roles: [server, node]}]"
WGET = ("timeout", "20", "busybox", "wget", "-qO-")


def up(user, *flags, lab=NODES, **variables):
    return user.run("moorings", "up", "-f", "-", *flags, stdin=f"lab: {{{lab}}}", **variables)


@pytest.mark.long
def test_the_demo(user):
    assert "requests, none failed" in user.run("moorings", "demo").stderr
    assert "hello" in user.run("kubectl", "get", "deployments").stdout
    user.run("moorings", "trace", "writer", "svc/hello:80", "--name=demo")
    user.run("moorings", "down", "demo")
    user.run("moorings", "verify")
    user.run("moorings", "down", "demo", code=4)


@pytest.mark.long
def test_a_lab_outlasts_its_holder_and_a_reboot(user):
    assert "are not enforced" in up(user).stderr
    user.run("moorings", "exec", "one", "--", "touch", "/etc/kept")
    (holder,) = (pid for pid, command in user.processes().items() if "rootless.holder" in command)
    user.run("kill", "-KILL", holder)
    user.run("moorings", "node", "poweroff", "one")
    assert not [command for command in user.processes().values() if "containerd" in command]
    user.run("moorings", "node", "start", "one")

    user.run("kill", "-KILL", *user.processes(), code=None)  # some end with their parents
    wait_until(lambda: not user.processes())
    user.run("moorings", "up")
    user.run("moorings", "exec", "one", "--", "test", "-e", "/etc/kept")
    assert " Ready " in user.run("kubectl", "get", "nodes").stdout
    user.run("moorings", "down")


@pytest.mark.long
def test_commands_on_a_running_lab(user):
    name = {"MOORINGS_LAB_NAME": f"rootless{user.first_process}"}
    up(user, **name)
    assert Layout(name["MOORINGS_LAB_NAME"], 0).id not in {resource.lab for resource in leak_check.read()}
    assert "one" in user.run("moorings", "status", **name).stdout
    user.run("moorings", "diff", "-f", "-", stdin=f"lab: {{{NODES}}}", **name)
    for swap in (("network", "wireguard"), ("proxy", "ebpf"), ("storage", "local", "image")):
        assert f"backend {swap[-1]} needs real root" in user.run("moorings", "swap", *swap, code=1, **name).stderr
    assert "--disk needs real root" in user.run("moorings", "node", "add", "--disk=1Gi", code=1, **name).stderr
    user.run("moorings", "node", "add", "two", **name)
    user.run("kubectl", "get", "node", "two")
    user.run("moorings", "node", "remove", "two", **name)
    with user.started("moorings", "dashboard", *name.values()) as output:
        assert "<html" in user.run(*WGET, output.readline().strip()).stdout
    user.run("moorings", "down", **name)


@pytest.mark.long
def test_an_open_lab_and_the_machine_reach_each_other(user):
    """The user's machine is a network namespace with nothing but a loopback interface."""
    user.administer("ip address add 192.0.2.1/32 dev lo")
    user.write("index.html", "hello")
    with user.started("busybox", "httpd", "-f", "-p", "8000"):
        up(user, "-p", "9000:9001", lab=f"{NODES}, egress: open, hostPorts: [8000]", MOORINGS_LAB_EGRESS="open")
        for host in ("192.0.2.1", "host.moorings.internal"):
            assert user.run("moorings", "exec", "one", "--", *WGET, f"http://{host}:8000/").stdout == "hello"
    user.run("moorings", "exec", "one", "--", "busybox", "httpd", "-p", "9001", "-h", HOME)
    assert user.run(*WGET, "http://127.0.0.1:9000/").stdout == "hello"
    user.run("moorings", "down")


@pytest.mark.long
def test_a_machine_with_only_runc_and_mounts_everywhere(user):
    user.administer(f"""
        mount --bind /dev/null "$(command -v crun)"
        [ ! -d /sys/fs/cgroup/unified ] || mount --bind /sys/fs/cgroup/unified /sys/fs/cgroup
        mount --bind /etc/hosts /etc/hosts
        mount -t tmpfs -o mode=0700 private /var/lib/misc
        mkdir {HOME}/drive && mount -t tmpfs -o noexec drive {HOME}/drive
    """)
    user.write("drive/file", "hello")
    assert "mounted with nosuid, nodev or noexec" in up(user, code=1).stderr
    wait_until(lambda: not user.processes())
    user.administer(f"mount -o remount,bind,suid,dev {HOME}")
    up(user)
    assert user.run("moorings", "exec", "one", "--", "cat", HOME / "drive/file").stdout == "hello"
    user.run("kubectl", "run", "web", "--image=moorings.dev/busybox:1", "--", "sleep", "3600")
    waited = user.run("kubectl", "wait", "--for=condition=Ready", "pod/web", "--timeout=60s", code=None)
    assert waited.returncode == 0, user.run("kubectl", "get", "events").stdout
    user.run("kubectl", "exec", "web", "--", "true")
    user.run("kubectl", "delete", "pod/web", "--grace-period=1", "--timeout=60s")
    assert "sleep 3600" not in user.processes().values()
    user.run("moorings", "down")


def test_what_needs_real_root_is_refused_by_name(user):
    for text, flags, expected in (
        ("storage: [{backend: image}]", (), "storage backend image needs real root (loop devices"),
        ("services: {backend: ebpf}", (), "proxy backend ebpf needs real root (BPF"),
        ("lab: {nodes: [{name: one, roles: [server, node], disk: 1Gi}]}", (), "disk of one needs real root"),
        ("kubelet: {overcommit: {enabled: true}}", (), "overcommit needs root or a delegated cgroup"),
        ("{}", ("--like=metal",), "--like needs real root"),
        ("{}", ("-p", "80:30080"), "need real root"),
    ):
        assert expected in user.run("moorings", "up", "-f", "-", *flags, stdin=text, code=1).stderr


def test_doctor_tells_the_administrator_what_to_do(user):
    user.path("/dev/net/tun").chmod(0o600)
    report = json.loads(user.run("moorings", "doctor", "-o", "json").stdout)
    assert "sudo chmod 666 /dev/net/tun" in report["setup"]
    assert any("Delegate=cpu memory pids" in line for line in report["setup"])
    assert {check["problem"] for check in report["checks"] if check["name"] in ("loop", "ebpf")} == {"it needs real root"}

    user.path("/etc/subuid").write_text("other:900000:65536\ntester:700000:10\n")
    assert "usermod --add-subuids 965536-1031071 --add-subgids 965536-1031071 tester" in user.run("moorings", "doctor", code=1).stderr
    assert "/etc/subuid has no range of 65536 IDs for tester" in user.run("moorings", "up", code=1).stderr


def test_verify_finds_the_users_leftovers_and_not_roots(user):
    user.administer("mount -t tmpfs run /run && ip netns add moor-aaaa-switch")
    report = user.run("moorings", "unshare", "sh", "-c", "ip netns add moor-bbbb-switch && moorings verify -o json", code=1).stdout
    assert {leftover["lab"] for leftover in json.loads(report)["leftovers"]} == {"bbbb"}


def test_a_refused_id_map_is_reported(user):
    assert "newuidmap" in user.run("setpriv", "--no-new-privs", "moorings", "up", code=1).stderr


def test_commands_that_start_at_once_share_their_namespaces(user):
    script = "readlink /proc/self/ns/user >> seen; until [ $(wc -l < seen) = 4 ]; do sleep 0.1; done"
    user.run("xargs", "-P4", "-n1", "moorings", "unshare", "sh", "-c", script, stdin="1 2 3 4")
    assert len(set(user.path("seen").read_text().split())) == 1


def test_a_container_engine_is_called_as_the_user(user):
    user.write("docker", '#!/bin/sh\n[ "$1" = image ] || id -u > "$3"')
    user.path("docker").chmod(0o755)
    save = "from moorings_labs.image import host_images; host_images.save('shop:1', 'archive')"
    user.run("sh", "-c", 'PATH=$PWD:$PATH moorings unshare python -c "$0"', save)
    assert user.path("archive").read_text() == f"{UID}\n"


@pytest.mark.long
@pytest.mark.alone
def test_a_search_leaves_out_the_backends_that_need_root(user):
    file = "lab: {profile: default, nodes: [{name: server, roles: [server]}, {count: 2}]}"
    options = ["--seed=1", "--rounds=2", "--shrink-for=0s", "--repeat=0", "-o", "json"]
    report = json.loads(user.run("moorings", "explore", "-f", "-", *options, stdin=file).stdout)
    assert report["rounds"] == 2
    assert "needs real root" in report["unavailable"]["swap-proxy ebpf"]
    assert "needs real root" in report["unavailable"]["swap-network wireguard"]
    assert all("needs root or a delegated cgroup v2" in report["unavailable"][kind] for kind in ("clock", "cpu"))
    assert {"clock", "cpu"}.isdisjoint(report["kinds"])


@pytest.mark.long
def test_faults_of_one_pod_work_or_are_refused_by_name(user):
    up(user)
    user.run("kubectl", "wait", "--for=create", "serviceaccount/default", "--timeout=60s")
    user.run("kubectl", "run", "db", "--image=moorings.dev/busybox:1")
    user.run("kubectl", "wait", "--for=condition=Ready", "pod/db", "--timeout=60s")
    for kind, code, need in (("clock", 2, "needs root"), ("cpu", 2, "the cgroup controller cpu"), ("io-error", 1, "needs real root")):
        message = user.run("moorings", "fault", kind, "pod/db", code=code).stderr
        assert kind in message and need in message
    user.run("kubectl", "exec", "db", "--", "sh", "-c", "printf bbb > /tmp/file")
    user.run("moorings", "fault", "bit-flip", "pod/db", "--file=/tmp/file")
    assert user.run("kubectl", "exec", "db", "--", "cat", "/tmp/file").stdout == "bcb"
    user.run("moorings", "fault", "kill", "pod/db", "--container=db")
    user.run("kubectl", "wait", "--for=jsonpath={.status.containerStatuses[0].restartCount}=1", "pod/db", "--timeout=60s")
    user.run("moorings", "down")
