"""Set-up and the demo in bootstrapped roots of Debian, with the real apt and the real package indexes."""

import json
import os
import shutil

import pytest

from moorings_core.volumes.copier.backups import restic
from tests.e2e.install.debian_root import DebianRoot

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(2400)]
DEMO = f"""
export MOORINGS_LAB_NAME=r{os.getpid()}
trap '.venv/bin/moorings down $MOORINGS_LAB_NAME' EXIT
ip link set lo up
make demo
"""
DOCKERS_PROGRAMS = """
apt-get update -qq
apt-get install -qqy --no-install-recommends busybox libseccomp2
cd /tmp
apt-get download -qq containerd runc
for package in *.deb; do dpkg -x $package containerd.io; done
"""
UNPACKED_PROGRAMS = """
cd build
bin/haproxy -v; bin/bird --version; bin/etcd --version; bin/docker-registry --version; bin/tinyproxy -v; bin/nginx -v
inside() { LD_LIBRARY_PATH=$(echo ${1%%/*}/usr/lib/*-linux-gnu) "$@"; }
inside bind/usr/sbin/named -v
inside podman/usr/bin/podman --version
inside docker/usr/sbin/dockerd --version
inside docker/usr/bin/docker --version
inside postgresql/usr/lib/postgresql/*/bin/postgres --version
ls nfs/sbin/mount.nfs ufw/usr/sbin/ufw vm/kernel/boot/vmlinuz-* vm/kernel/lib/modules/*/modules.dep
! ldd bin/busybox
"""
BGP = {"network": {"backend": "routed", "parameters": {"bgp": {"asn": 64512, "peers": [{"address": "192.0.2.1", "asn": 64513}]}}}}


@pytest.fixture
def directory(tmp_path):
    yield tmp_path / "root"
    shutil.rmtree(tmp_path / "root")


def test_a_minimal_debian_12(directory):
    root = DebianRoot(directory, "bookworm")
    root.install_stand_in("obstacle", "Conflicts: crun")
    before = root.packages()
    assert "Nothing was installed or removed" in root.run("scripts/setup.sh", code=1)
    assert root.packages() == before
    root.run("dpkg -r obstacle")

    output = root.run("scripts/setup.sh")
    assert {"containerd"} <= root.packages() - before <= set(output.split())
    assert root.services() <= {"e2scrub_reap.service"}  # e2fsprogs' clean-up at boot, no daemon
    assert root.run("scripts/setup.sh", network=False) == ""
    assert "requests, none failed" in root.run(DEMO, network=False)

    (directory / "bgp.yaml").write_text(json.dumps(BGP | {"gateway": {"backend": "haproxy"}}))
    doctor = ".venv/bin/moorings doctor -f /bgp.yaml -o json"
    command = json.loads(root.run(doctor, code=1))["install"]["required"][0]
    root.run(f"{command} -qqy")
    root.run(doctor)


def test_debian_13_with_docker_and_a_dynamic_busybox(directory):
    root = DebianRoot(directory, "trixie")
    root.run(DOCKERS_PROGRAMS)
    # The fields of Docker's own package: moby/moby#38185.
    root.install_stand_in("containerd.io", "Provides: containerd, runc\nConflicts: containerd, runc\nReplaces: containerd, runc")
    root.install_stand_in("docker-ce", "Depends: containerd.io\nConflicts: docker.io")
    before = root.packages()

    root.run("scripts/setup.sh quick")
    assert "requests, none failed" in root.run(DEMO, network=False)
    shutil.copy(restic.find(), directory / "src/build/bin")  # what Go builds does not depend on the distribution
    root.run("GOPROXY=file:///none scripts/setup.sh tests")
    root.run(UNPACKED_PROGRAMS, network=False)
    assert {"docker-ce", "containerd.io", "busybox"} <= before <= root.packages()
    assert root.services() <= {"e2scrub_reap.service"}
