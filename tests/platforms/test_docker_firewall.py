"""A machine on which Docker runs: its rules drop forwarded packets. The machine is a network namespace."""

import subprocess

import pytest

from tests.support.installed import ROOT

from . import scripts

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(900)]
DOCKER = ROOT / "build/docker"
START = f"""
set -eu
ip link set lo up
echo 0 > /proc/sys/net/ipv4/ip_forward  # Docker sets the policy only if it has to turn forwarding on
mount -t tmpfs docker /run
mount -t tmpfs docker /mnt
export LD_LIBRARY_PATH=$(echo {DOCKER}/usr/lib/*-linux-gnu) PATH=$PATH:{DOCKER}/usr/bin:{DOCKER}/usr/sbin
echo '{{"deprecated-key-path": "/mnt/key.json"}}' > /mnt/daemon.json
dockerd --config-file /mnt/daemon.json --data-root /mnt/data --storage-driver vfs > /mnt/log 2>&1 &
docker=$!
trap 'kill $docker; wait' EXIT
timeout 60 sh -c 'until docker version > /dev/null 2>&1; do sleep 0.2; done' || {{ cat /mnt/log; exit 1; }}
iptables -S FORWARD | grep -x -e '-P FORWARD DROP'
"""


def test_a_lab_passes_behind_dockers_rules():
    subprocess.run(["unshare", "--net", "--mount", "sh", "-c", f"{START}({scripts.checked()})"], check=True, timeout=800)
