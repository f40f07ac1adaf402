"""Debian 13 on its own kernel, with systemd, cgroup v2, systemd-resolved and AppArmor. An ordinary user follows the README through sudo."""

import pytest

from tests.e2e.install.debian_root import TRUST, DebianRoot
from tests.support.static_busybox import static_busybox
from tests.vm import machine

from . import guest

SECONDS = 3000
pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(SECONDS + 900)]
# Python's packages are installed and compiled before the boot: under emulation that would take longer than all the rest.
PREPARE = f"""
export DEBIAN_FRONTEND=noninteractive
apt-get update -qq
apt-get install -qqy --no-install-recommends apparmor ca-certificates dbus kmod python3-venv sudo systemd-sysv udev
cp {TRUST} /usr/local/share/ca-certificates/machine.crt && update-ca-certificates
cd /tmp
apt-get download -qq $(apt-cache depends linux-image-cloud-amd64 | awk '/Depends: linux-image/ {{print $2}}')
dpkg -x linux-image-*.deb / && rm linux-image-*.deb && depmod $(ls /usr/lib/modules)
cd /src
scripts/setup.sh python
.venv/bin/python -m compileall -qq -j 2 .venv/lib */moorings_* || true
apt-get install -qqy --no-install-recommends systemd-resolved
apt-get remove -qqy make
useradd --create-home user && chown -R user /src
echo 'user ALL=(ALL) NOPASSWD: ALL' > /etc/sudoers.d/user
printf '[Match]\\nName=e*\\n[Network]\\nDHCP=ipv4\\n' > /etc/systemd/network/all.network
systemctl enable systemd-networkd systemd-networkd-wait-online readme
systemctl mask apt-daily.timer apt-daily-upgrade.timer serial-getty@ttyS0
"""
UNIT = f"""
[Unit]
Wants=network-online.target
After=network-online.target systemd-resolved.service apparmor.service
[Service]
User=user
WorkingDirectory=/src
StandardOutput=tty
TTYPath=/dev/ttyS0
ExecStart=/bin/sh -c 'sh -eux /readme.sh; echo "{machine.MARK}$$?"'
[Install]
WantedBy=multi-user.target
"""
README = """
test -e /sys/fs/cgroup/cgroup.controllers
grep -q 127.0.0.53 /etc/resolv.conf
test "$(cat /sys/module/apparmor/parameters/enabled)" = Y
test "$(ulimit -Sn)" = 1024
sudo apt-get install -y make
sudo MOORINGS_LAB_EGRESS=closed make demo
lab=$(sudo ls /var/lib/moorings/labs)
sudo .venv/bin/moorings check $lab --timeout 15m --settle 2m
kubectl="sudo .venv/bin/kubectl --kubeconfig /var/lib/moorings/labs/$lab/kubeconfig"
test "$($kubectl exec deployment/hello -- sh -c 'ulimit -Sn')" = 1048576
test "$(cat /proc/sys/fs/inotify/max_user_instances)" = 1024
sudo .venv/bin/moorings down $lab
sudo .venv/bin/moorings verify
echo "AppArmor's limit on user namespaces: $(cat /proc/sys/kernel/apparmor_restrict_unprivileged_userns || echo none)"
"""


def test_the_readme_works_through_sudo(root):
    system = DebianRoot(root, "trixie")
    (root / "etc/systemd/system").mkdir(parents=True, exist_ok=True)
    (root / "etc/systemd/system/readme.service").write_text(UNIT)
    (root / "readme.sh").write_text(README)
    system.run(PREPARE)
    assert guest.run(root, "amd64", static_busybox(), "/sbin/init", seconds=SECONDS, network=True) == 0
