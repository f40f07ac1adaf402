"""Interfaces, routes, rules and connections of a lab's devices and pods, as the usual programs print them."""

from collections.abc import Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from moorings_core.base import programs
from moorings_core.kernel.namespaces import is_netns
from moorings_labs import endpoints
from moorings_labs.lab import Lab

COMMAND_SECONDS = 10
MAX_PODS = 200
WORKERS = 4
OF_PODS = {
    "interfaces.txt": ("ip -details -statistics address",),
    "routes.txt": ("ip route show table all", "ip neighbour"),
}
OF_DEVICES = {
    "interfaces.txt": (*OF_PODS["interfaces.txt"], "tc -statistics qdisc", "bridge fdb"),
    "routes.txt": (*OF_PODS["routes.txt"], "ip -4 rule", "ip -6 rule"),
    "rules.txt": ("nft list ruleset", "iptables-legacy-save -c", "ip6tables-legacy-save -c", "cat /proc/net/ip_vs"),
    "connections.txt": ("ss --all --numeric --tcp --udp", "conntrack --dump"),
}


def write(lab: Lab, target: Path, problems: list[str]) -> None:
    """Write a directory for each device and pod, but none for the machine, and add what is missing to problems."""
    with ThreadPoolExecutor(WORKERS) as pool:
        dumps = []
        for device in lab.topology.devices:
            if device.netns and is_netns(device.netns):
                dumps.append(pool.submit(_dump, device.netns, OF_DEVICES, target / device.name))
            elif device.netns:
                problems.append(f"routes and rules of {device.name}: it is powered off")
        pods = [pod for pod in endpoints.pods(lab) if not pod.host_network]
        if len(pods) > MAX_PODS:
            problems.append(f"routes of all but the first {MAX_PODS} pods")
        for pod in pods[:MAX_PODS]:
            dumps.append(pool.submit(_dump, pod.netns, OF_PODS, target / pod.node / "pods" / pod.namespace / pod.name))
    for dump in dumps:
        dump.result()


def _dump(netns: str, files: Mapping[str, Sequence[str]], directory: Path) -> None:
    directory.mkdir(parents=True, exist_ok=True)
    for name, commands in files.items():
        (directory / name).write_bytes(b"\n".join(f"$ {command}\n".encode() + _output(netns, command) for command in commands))


def _output(netns: str, command: str) -> bytes:
    name, *arguments = command.split()
    program = programs.find(name)
    if program is None:
        return b"(not installed)\n"
    try:
        result = programs.run(["nsenter", f"--net={netns}", program, *arguments], timeout=COMMAND_SECONDS, check=False)
    except programs.ProgramTimeout:
        return b"(timed out)\n"
    return result.stdout_bytes + result.stderr.encode() + (b"(exit code %d)\n" % result.returncode if result.returncode else b"")
