"""A user's machine: network, mount and PID namespaces with no link to the real one, and its own /etc and /run."""

import json
import os
import shutil
import subprocess
import sys
import tempfile
import time
from contextlib import contextmanager
from pathlib import Path

from moorings_core.base import patience
from moorings_core.kernel import namespaces
from moorings_testing import builders
from tests.support.installed import ROOT, SYSTEM_PATH

LAN_ADDRESS = "192.168.1.20"
ROUTER = "192.168.1.1"
BUSYBOX = "moorings.dev/busybox:1"
INIT = f"""
set -e
mkdir sys etc work
findmnt -rno TARGET | grep -E '/pytest-of-|^/run/netns$' | sort -r | xargs -r umount --lazy --no-mtab || true  # of other tests
mount -t sysfs sysfs sys; mount --rbind /sys/fs/cgroup sys/fs/cgroup; mount --move sys /sys
mount -t tmpfs tmpfs /run
mount -t overlay overlay -o lowerdir=/etc,upperdir=etc,workdir=work /etc
mount --make-rshared /
rm -rf /etc/resolv.conf /etc/hosts /etc/containerd/certs.d
printf 'nameserver 127.0.0.53\\nsearch corp.example\\n' >/run/stub-resolv.conf; ln -s ../run/stub-resolv.conf /etc/resolv.conf
echo 127.0.0.1 localhost laptop >/etc/hosts
echo 0 >/proc/sys/net/ipv4/ip_forward
ip link set lo up
ip netns add world
ip link add eth0 up type veth peer name lan netns world
ip address add {LAN_ADDRESS}/24 dev eth0
ip route add default via {ROUTER}
ip -n world address add {ROUTER}/24 dev lan; ip -n world link set lan up; ip -n world link set lo up
set +e
echo ready
cat
for lab in $(ls labs 2>/dev/null); do moorings down $lab; done
"""
"""The machine's PID 1. Its input ends with the test, even with one that is killed; cgroups would outlast the namespaces."""
DOCKER_AND_TAILSCALE = """
iptables -P FORWARD DROP
iptables -A INPUT -s 100.64.0.0/10 ! -i tailscale0 -j DROP
ip route add 100.64.0.0/10 dev eth0 table 52; ip rule add lookup 52 priority 5270
"""
DENY_INCOMING = """
iptables -A INPUT -i lo -j ACCEPT
iptables -A INPUT -m conntrack --ctstate RELATED,ESTABLISHED -j ACCEPT
iptables -P INPUT DROP
"""
STATE = """
ip -o link | cut -d: -f2; ip -4 -o address; ip -4 route show table all; ip rule; ip netns list; nft --stateless list ruleset
cat /proc/sys/net/ipv4/ip_forward /etc/resolv.conf /etc/hosts; cut -d' ' -f5 /proc/self/mountinfo | grep -E '^/(etc|sys|dev|proc)'
ss -Hltun; ps -eo stat=,comm= | awk '!/^Z/ && /python|slirp|containerd|haproxy/'; find etc labs -mindepth 1 2>/dev/null | sort
"""


class Machine:
    def __init__(self, directory, holder, environment):
        self.directory = directory
        self.environment = environment
        self.pid = int(Path(f"/proc/{holder}/task/{holder}/children").read_text())
        self.netns = f"/proc/{self.pid}/ns/net"
        self.lab = f"e{os.getpid()}-{self.pid}"
        assert namespaces.identity(self.netns) != namespaces.identity(namespaces.own())

    def path(self, path):
        return Path(f"/proc/{self.pid}/root{path}")

    def run(self, script, *, check=True, stdin="", timeout=150):
        """Run shell commands on the machine."""
        command = ["nsenter", "--target", str(self.pid), "--mount", "--net", "--pid", "--wd", "sh", "-ec", script]
        environment = self.environment | {"LAB": self.lab}
        done = patience.run(command, timeout, stdin, env=environment)
        assert not check or done.returncode == 0, f"{script}\n{done.stdout}{done.stderr}"
        return done

    def output(self, script):
        return self.run(script).stdout.strip()

    def wait(self, script, seconds=60):
        """Repeat commands until they succeed, and return their output."""
        deadline = patience.Deadline(seconds)
        while (done := self.run(script, check=False)).returncode:
            assert not deadline.has_passed, f"{script}\n{done.stdout}{done.stderr}{self.run('kubectl get events', check=False).stdout}"
            time.sleep(0.2)
        return done.stdout.strip()

    def cluster_file(self, nodes=1, sections=None, **lab):
        members = [{"name": "node-1", "roles": ["server", "node"]}, *({"name": f"node-{n}"} for n in range(2, nodes + 1))]
        document = {"lab": {"profile": "default", "nodes": members, **lab}, **(sections or {})}
        (self.directory / "cluster.yaml").write_text(json.dumps(document))

    def up(self, before="", **fields):
        """Create a lab. before: variables, or a wrapper, for the command."""
        self.cluster_file(**fields)
        return self.run(f"{before} moorings up -f cluster.yaml --name $LAB --wait 120")

    def pod(self, name, image=BUSYBOX, *, wait=True, **spec):
        pod = builders.pod(name, "", image=image, container={"command": ["/bin/busybox", "sleep", "3600"]}, **spec)
        self.run("kubectl create -f -", stdin=json.dumps(pod))
        if wait:
            self.ready(name)

    def ready(self, pods):
        self.run(f"kubectl wait --for=condition=Ready --timeout=90s pod {pods} || {{ kubectl get events; false; }}")

    def fetch(self, url, pod="client", seconds=20):
        """Return what a pod gets at a URL, "" for nothing."""
        return self.output(f"kubectl exec {pod} -- sh -c 'timeout {seconds} wget -qO- {url} || true'")

    def listed(self):
        return json.loads(self.output("moorings list -o json"))["labs"][0]

    def state(self):
        """Return everything that a lab might change."""
        return self.output(STATE)


@contextmanager
def new_machine(programs=None):
    """Yield a machine with the `moorings` of a directory. MOORINGS_LAB_EGRESS is not set there: the default is under test."""
    directory = Path(tempfile.mkdtemp(prefix="m", dir="/var/tmp"))  # short, for the paths of sockets
    search = f"{programs or Path(sys.executable).parent}:{ROOT}/build/bin:{Path(shutil.which('containerd')).parent}:{SYSTEM_PATH}"
    environment = {"PATH": search, "HOME": str(directory), "MOORINGS_LAB_ROOT": str(directory / "labs")}
    command = ["unshare", "--mount", "--net", "--pid", "--kill-child", "--mount-proc", "--propagation=private", "sh", "-c", INIT]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    holder = subprocess.Popen(command, cwd=directory, env=environment, start_new_session=True, **pipes)
    try:
        assert holder.stdout.readline() == b"ready\n"
        yield Machine(directory, holder.pid, environment)
    finally:
        holder.communicate(timeout=120)
        shutil.rmtree(directory)
