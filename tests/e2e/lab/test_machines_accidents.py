"""Nodes start clean from a shell, and on a machine, with unusual settings."""

import os
import subprocess

import pytest

from moorings_labs import layout
from moorings_labs.temporary import new_name

pytestmark = [pytest.mark.lab, pytest.mark.slow]
SCRIPT = """
ip link set lo up
echo 1 | tee /proc/sys/net/ipv4/conf/*/rp_filter /proc/sys/net/ipv4/conf/*/arp_ignore > /dev/null
mkdir silent small labs
mount -t tmpfs -o size=4k,noexec small small && head -c 4096 /dev/zero > small/full
mount --bind labs labs && mount -o remount,bind,noexec,nosuid,nodev labs
exec 3<> /dev/fuse
mount -i -t fuse.sshfs -o fd=3,rootmode=40000,user_id=0,group_id=0 away:/ "$PWD/silent"
export MOORINGS_LAB_ROOT=$PWD/labs/all
trap 'moorings down; umount -l "$PWD/silent"' EXIT
echo '{storage: [], lab: {nodes: [{name: one, roles: [server, node]}, {name: two}]}}' > cluster.yaml
(
  ulimit -Sn 256; ulimit -Sf 1000000; umask 077; trap '' HUP
  export TMPDIR=$PWD/small LC_ALL=tr_TR.ISO-8859-9 NOTIFY_SOCKET=/nowhere KUBERNETES_SERVICE_HOST=192.0.2.1 http_proxy=http://127.0.0.1:9
  moorings up --no-merge -f cluster.yaml 3<&-
)
export KUBECONFIG=$(moorings kubeconfig)
for node in one two; do
  kubectl run $node --image=moorings.dev/busybox:1 --overrides="{\\"spec\\": {\\"nodeName\\": \\"$node\\"}}" >&2
  kubectl wait --for=condition=Ready pod/$node >&2
  kubectl exec $node -- sh -c 'echo $(ulimit -Sn) $(ulimit -Sf) $(umask) $(grep SigIgn /proc/1/status)'
  moorings exec $node -- sh -c 'cat /proc/sys/net/ipv4/conf/eth0/arp_ignore; cat /proc/[0-9]*/environ | grep -acE "tr_TR|nowhere" || true'
done
"""


def test_pods_run_with_a_fresh_machines_settings(tmp_path):
    variables = os.environ | {"MOORINGS_LAB_NAME": new_name()}
    variables.pop(layout.ROOT, None)
    command = ["unshare", "--mount", "--net", "bash", "-ec", f"mount -t tmpfs netns /run/netns\n{SCRIPT}"]
    os.makedirs("/run/netns", exist_ok=True)
    done = subprocess.run(command, cwd=tmp_path, env=variables, capture_output=True, text=True, timeout=200)
    assert done.returncode == 0, done.stderr
    assert done.stderr.count(f"the mount {tmp_path}/silent does not answer") == 1
    lines = done.stdout.splitlines()
    assert len(lines) == 6
    for pod, arp_ignore, inherited in (lines[:3], lines[3:]):
        files, *rest, ignored = pod.split()
        assert int(ignored, 16) % (1 << 31) == 0  # the C library keeps later signals for itself
        assert int(files) > 1024
        assert (rest, arp_ignore, inherited) == (["unlimited", "0022", "SigIgn:"], "0", "0")
