"""`python -m tests.vm [SUITE | storage FILE | COMMAND ...]`: run tests or a command in the machine.

ipvs: every test of the IPVS proxy, as in CI; quick: a few of them. node: NFS, I/O limits and systemd's cgroups. The default is ipvs
and node. install: server and agent under systemd, which takes a boot's whole time.
eviction: a lab whose node runs out of memory and process ids, and the memory limits of pods, on cgroup v2.
cluster: `moorings cluster create` and `delete` over SSH, under systemd.
disks: the disks of a lab's nodes and their faults, on cgroup v2.
rootless: a lab without root, in a cgroup v2 that the user's systemd delegates.
links: rate, delay and loss by netem, in namespaces without a cluster.
sctp: ClusterNetworkPolicy with SCTP sockets, in namespaces.
policy [FOCUS]: the four SCTP tests of its conformance suite, on a lab. 'Gress|InlineCIDR|NodePeers|PortRange' also send some SCTP.
wireguard: that transport with the kernel's module, and with IPVS.
matrix EXPRESSION: the pod network's matrix with IPVS, as pytest's -k selects it. One transport takes up to an hour.
explore [FLAG ...]: `moorings explore` on a lab with IPVS, for three rounds unless the flags say otherwise.
selinux [EXPRESSION]: the chart's pods under containerd, with SELinux enforcing. It needs `scripts/upstream.sh helm`.
storage: tests/contracts/storage_vm/test_FILE.py, for LVM, encryption and NFS.
"""

from __future__ import annotations

import sys

from . import machine
from .selinux import policy

SECONDS = 1800.0
PYTEST = ["pytest", "-q", "-p", "no:cacheprovider", "-p", "no:xdist", "-p", "no:hypothesispytest", "--color=no", "--timeout=300"]
PLACES = [
    "tests/contracts/proxy",
    "tests/netns/proxy/test_exchange.py",
    "tests/netns/proxy/test_conntrack_limit.py",
    "tests/netns/cni/test_network_policy_services.py",
    "tests/netns/cni/test_relayed_connections.py",
    "tests/netns/cni/test_other_node_ports.py",
    "tests/netns/volumes/test_nfs.py",
    "tests/contracts/storage/test_io_limits.py",
    "tests/contracts/runtime/test_systemd.py",
]
IPVS = "ipvs or flow_limit_of"
NODE = "io_limits or (systemd and not installed) or nfs"
SERVICES = "cluster_ip or external_policy_local or removed_endpoint or fixed_port or exchanged or arp or policies_apply"
QUICK = f"flow_limit_of or ipvs and ({SERVICES})"
WITH_CGROUP_V2 = ["sh", "-c", 'mount -t cgroup2 cgroup2 /sys/fs/cgroup && exec "$@"', "sh"]
WITH_LABS_IN_MEMORY = ["sh", "-c", 'mkdir -p /var/lib/moorings && mount -t tmpfs labs /var/lib/moorings && exec "$@"', "sh"]
"""The machine's root is an overlay. On it, containerd would copy the image for each container."""
WITH_LOOP = ["sh", "-c", 'modprobe loop && exec "$@"', "sh"]
WITH_SCTP = ["sh", "-c", 'modprobe sctp && exec "$@"', "sh"]
WITH_TUN = ["sh", "-c", 'modprobe tun && exec "$@"', "sh"]
SCRATCH_DISK = "truncate -s 2G /tmp/disk && mkfs.ext4 -q /tmp/disk && mount -t ext4 -o loop /tmp/disk /mnt"
WITH_SCRATCH_DISK = ["sh", "-c", f'{SCRATCH_DISK} && TMPDIR=/mnt exec "$@"', "sh"]
"""Overlays in a user namespace need user.* attributes, which tmpfs lacks before Linux 6.6."""
PROXY_STEPS = "partition,link-down,flush,delete-pod,rollout,drain"
"""Programs that start again after a kill take the whole emulated CPU, and a failure under overload can't be judged."""
EXPLORE = ["moorings", "explore", "-f", "tests/e2e/explore/labs/ipvs.yaml", f"--only={PROXY_STEPS}", "--seed=1", "--rounds=3", "--for=1h"]
EVICTION = [
    "-k",
    "memory_pressure or pid_pressure or memory_limits",
    "tests/e2e/lab/test_node_housekeeping.py",
    "tests/contracts/runtime/test_pods.py",
]


def main() -> None:
    """Boot, run, print what it prints; exit as it exits."""
    words = sys.argv[1:]
    chosen = {"": f"{IPVS} or {NODE}", "ipvs": IPVS, "node": NODE, "quick": QUICK, "install": "systemd and installed"}.get(" ".join(words))
    command = words if chosen is None else [*PYTEST, "-k", chosen, *PLACES]
    if words == ["links"]:
        command = [*PYTEST, "-vv", "--tb=short", "tests/netns/test_link_shaping.py"]
    if words == ["wireguard"]:
        command = [*WITH_TUN, *PYTEST, "--timeout=900", "--tb=short", "tests/netns/cni/test_wireguard_module.py"]
    if words == ["disks"]:
        command = [*WITH_CGROUP_V2, *WITH_LOOP, *PYTEST, "tests/e2e/netlab/test_disks_on_the_machine.py"]
    memory = 1024
    seconds = SECONDS
    if words == ["eviction"]:
        command = [*WITH_CGROUP_V2, *WITH_LOOP, *PYTEST, *EVICTION]
        memory = 4096
    if words == ["rootless"]:
        command = [*WITH_CGROUP_V2, *WITH_LOOP, *WITH_TUN, *WITH_SCRATCH_DISK, *PYTEST, "-v", "--timeout=1500", "--tb=short"]
        command.append("tests/vm/rootless_cgroups.py")
        memory = 4096
    if words == ["cluster"]:
        command = [*PYTEST, "tests/e2e/clusters/test_systemd.py"]
        seconds = 3600.0  # above the limit of the test itself
        memory = 4096
    if words == ["sctp"]:
        command = [*WITH_SCTP, *PYTEST, "-k", "sctp", "tests/netns/cni/test_cluster_policy.py"]
    if words[:1] == ["policy"]:
        command = [*WITH_CGROUP_V2, *WITH_SCTP, *WITH_LABS_IN_MEMORY, "python", "-m", "tests.conformance_policy", "--sctp"]
        command += [f"--focus={focus}" for focus in words[1:]]
        seconds = 4 * SECONDS
        memory = 6144
    if words[:1] == ["matrix"]:
        command = [*WITH_CGROUP_V2, *WITH_LOOP, *WITH_LABS_IN_MEMORY, "env", "MOORINGS_MATRIX_PROXIES=ipvs", *PYTEST]
        command += ["-vv", "--tb=short", "tests/e2e/network_matrix", "-k", " ".join(words[1:])]
        seconds = 4 * SECONDS
        memory = 6144
    if words[:1] == ["explore"]:
        command = [*WITH_CGROUP_V2, *WITH_LABS_IN_MEMORY, *EXPLORE, *words[1:]]
        seconds = 4 * SECONDS
        memory = 6144
    kernel_parameters: tuple[str, ...] = ()
    if words[:1] == ["selinux"]:
        policy.build()
        command = [*WITH_CGROUP_V2, *WITH_LOOP, *PYTEST, "-vv", "--timeout=1800", "--tb=short"]
        command += ["tests/vm/selinux/chart.py", "-k", " ".join(words[1:])]
        kernel_parameters = policy.KERNEL_PARAMETERS
        seconds = 2 * SECONDS
        memory = 4096
    if len(words) == 2 and words[0] == "storage":
        command = [
            *WITH_CGROUP_V2,
            *PYTEST,
            "--timeout=3600",
            "-rP",
            "--show-capture=stdout",
            f"tests/contracts/storage_vm/test_{words[1]}.py",
        ]
        seconds = 4 * SECONDS  # csi-sanity runs hundreds of LVM commands, each about a second under emulation
        memory = 4096
    counted_time = words[:1] in (["policy"], ["matrix"], ["explore"])
    try:
        sys.exit(machine.run(command, seconds=seconds, memory=memory, counted_time=counted_time, kernel_parameters=kernel_parameters))
    except machine.MachineError as error:
        sys.exit(f"tests.vm: {error}")


if __name__ == "__main__":
    main()
