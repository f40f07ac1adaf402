"""The bare hosts of a lab like metal: what a cluster file says of SSH holds, and the stand-in for systemd keeps its promises."""

import pytest

from moorings_labs.pytest_plugin import temporary_lab

pytestmark = [pytest.mark.lab, pytest.mark.cloud_labs, pytest.mark.timeout(200)]
MACHINES = {"ssh": {"user": "ops", "port": 2222, "identityFile": "~/.ssh/work"}, "hosts": [{"address": "10.7.0.1", "roles": ["server"]}]}
UNIT = """
[Service]
Environment="WORD=a b"
ExecStart=/bin/sh -c 'echo "$$WORD" >> /starts; exec sleep 999'
Restart=always
[Install]
WantedBy=multi-user.target
"""


@pytest.fixture(scope="module")
def lab(request):
    with temporary_lab({"machines": MACHINES}, request, like="metal") as lab:
        yield lab


def ssh(lab, script, check=True):
    return lab.client("ssh", "-oBatchMode=yes", "-i/root/.ssh/work", "-p2222", "ops@10.7.0.1", script, check=check)


def test_a_host_is_fresh_and_its_user_needs_sudo(lab):
    script = "hostname; sudo id -u; systemctl is-active containerd; command -v moorings; ls -d /var/lib/moorings /etc/moorings 2>&-; true"
    assert ssh(lab, script).stdout.split() == ["host-1", "0", "active"]
    assert "authentication required" in ssh(lab, "systemctl stop containerd", check=False).stderr
    assert "does not implement" in ssh(lab, "sudo systemctl freeze containerd", check=False).stderr


def test_an_enabled_unit_is_restarted_and_comes_back_after_a_power_cycle(lab):
    def starts():
        return lab.node("host-1", "cat", "/starts")

    lab.node("host-1", "sh", "-c", 'printf %s "$0" | tee /etc/systemd/system/one.service /etc/systemd/system/two.service', UNIT)
    ssh(lab, "sudo systemctl enable --now one")
    lab.wait_for("a start", lambda: starts() == "a b\n")
    ssh(lab, "sudo kill -9 $(systemctl show -p MainPID --value one)")
    lab.wait_for("a restart", lambda: starts() == "a b\n" * 2)
    lab.moorings("node", "poweroff", "host-1")
    lab.moorings("node", "start", "host-1")
    lab.wait_for("a start at boot", lambda: starts() == "a b\n" * 3)
    assert lab.wait_for("sshd", lambda: ssh(lab, "systemctl is-active one two").stdout) == "active\ninactive\n"
    assert ssh(lab, "sudo systemctl disable --now one; systemctl is-active one", check=False).returncode == 3
