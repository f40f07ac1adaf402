"""A privileged container on cgroup v2, as a dev container or a GitLab job is. Its root is that of the virtual machine."""

import os

import pytest

from . import emulated, podman, scripts

pytestmark = [pytest.mark.lab, pytest.mark.long, pytest.mark.timeout(emulated.SECONDS + 300)]
OPTIONS = f"--privileged --env PATH={os.environ['PATH']}:/usr/sbin:/sbin --volume /var/lib/moorings:/var/lib/moorings --rootfs /mnt"
# What a failed `up` of release 0.4.0 has left behind.
THREADED = """
set -e
echo +cpu > /sys/fs/cgroup/cgroup.subtree_control
grep -x 'domain threaded' /sys/fs/cgroup/cgroup.type
"""
FAILED_UP = f"""
if echo '{{lab: {{nodes: [{{count: 1}}]}}}}' | moorings up --no-merge --name failing -f - --wait 1 --failures /tmp/failures; then exit 1; fi
grep -x domain /sys/fs/cgroup/cgroup.type
{scripts.checked()}
"""


def test_a_lab_works_after_a_failed_up():
    assert emulated.run("mount --bind / /mnt\n" + podman.script(OPTIONS, THREADED + FAILED_UP)) == 0
