"""An arm64 machine installs a bundle that was built here, as a host does, and runs a lab with the proxy ebpf."""

import shutil
import ssl
import subprocess

import pytest

from moorings_core.clusters.bundles.bundle import Bundle
from moorings_core.clusters.lifecycle.releases import INSTALL_UPLOAD
from tests.vm import machine

from . import guest, scripts

SECONDS = 3000
pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(SECONDS + 900)]
PACKAGES = """base-files bash busybox-static clang containerd coreutils crun dash grep iproute2 kmod libbpf1 libc-bin
linux-image-cloud-arm64 mount netbase nftables python3-venv runc sed tar tzdata util-linux"""
START = f"""#!/bin/sh
export PATH=/opt/release/bin:/usr/sbin:/usr/bin HOME=/root
mount -t proc proc /proc
mount -t sysfs sysfs /sys
mount -t cgroup2 cgroup2 /sys/fs/cgroup
mount -t tmpfs run /run
mkdir /dev/pts /dev/shm && mount -t devpts devpts /dev/pts
ln -s /proc/self/fd /dev/fd
ip link set lo up
sh /test.sh
echo "{machine.MARK}$?"
"""
INSTALL = f"""
set -eux
test "$(uname -m)" = aarch64
release=/opt/release
python3 -m venv --without-pip $release
exec < /upload.tar
{INSTALL_UPLOAD}
"""
EBPF = scripts.TWO_NODES | {"services": {"backend": "ebpf"}}


def test_a_bundle_from_amd64_runs_a_lab_with_ebpf(root, tmp_path):
    # Nothing is configured, because none of the packages' scripts can run here.
    bootstrap = ["mmdebstrap", "--quiet", "--variant=extract", "--architectures=arm64", f"--include={','.join(PACKAGES.split())}"]
    subprocess.run(["unshare", "--mount", *bootstrap, "trixie", root], check=True, timeout=900)
    (modules,) = (root / "usr/lib/modules").iterdir()
    subprocess.run(["depmod", "-b", root, modules.name], check=True, timeout=300)
    bundle = tmp_path / "moorings.bundle"
    subprocess.run(["moorings", "cluster", "bundle", bundle, "--python", "3.13", "--architecture", "aarch64"], check=True, timeout=900)
    (tmp_path / "wheels").mkdir()
    Bundle.load(bundle, tmp_path / "wheels").write_upload(root / "upload.tar", is_server=True)
    (root / "etc/passwd").write_text("root:x:0:0::/root:/bin/sh\n")
    (root / "etc/hosts").write_text("127.0.0.1 localhost\n")
    shutil.copy(ssl.get_default_verify_paths().cafile, root / "etc/ssl/certs/ca-certificates.crt")  # pip reads it, even offline
    # A bundle has no kubectl, which `doctor -f` asks for and nothing here needs.
    (root / "test.sh").write_text(INSTALL + scripts.checked(EBPF).replace("doctor -f cluster.yaml", "doctor"))
    (root / "start.sh").write_text(START)
    (root / "start.sh").chmod(0o755)
    assert guest.run(root, "arm64", root / "usr/bin/busybox", "/start.sh", seconds=SECONDS) == 0
