"""The rules that hand a direction's packets to the relay. They need iptables: kernels without netem may lack nft's `queue`, too.

They are in the receiver's table `raw`. At the sender, waiting packets would count against their socket's buffer and hold unconfirmed
conntrack entries. They have no --queue-bypass, so a link whose relay is dead carries nothing. Source: iptables-extensions(8).
"""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

from moorings_core.base import programs
from moorings_core.kernel import arrival_times, namespaces, sysctl

from .directions import Direction
from .ends import LinkError

TIMEOUT_SECONDS = 60


def missing(*, is_bridged: bool = True) -> str:
    """Return what this machine lacks for the rules, or ""."""
    if not all(map(programs.find, _programs())):
        return "iptables is not installed (apt-get install iptables)"
    if is_bridged and not (sysctl.ROOT / "net/bridge").exists():
        return "br_netfilter is not loaded (modprobe br_netfilter)"
    return ""


def put(direction: Direction) -> None:
    """Add the rules that are missing. Raises LinkError."""
    _change(direction, is_wanted=True)


def remove(direction: Direction) -> None:
    """Delete the rules that exist. They name the interface, and so outlast it. Raises LinkError."""
    _change(direction, is_wanted=False)


def _change(direction: Direction, *, is_wanted: bool) -> None:
    """Each step mostly waits for a grace period of the kernel, so they run side by side."""

    def change_rule(program: str) -> None:
        if _run(program, "--check", direction) != is_wanted:
            _run(program, "--append" if is_wanted else "--delete", direction)

    with ThreadPoolExecutor() as pool:
        changes = pool.map(change_rule, _programs())
        _erase_arrival_times(direction, is_erased=is_wanted)
        list(changes)


def _erase_arrival_times(direction: Direction, *, is_erased: bool) -> None:
    with suppress(OSError):  # the link is gone, or the kernel is too old: packets are delayed all the same
        namespaces.call_in(direction.receiver.netns, lambda: arrival_times.set_erased(direction.index, is_erased))


def exist(direction: Direction) -> bool:
    """Whether all rules are in place."""
    return all(_run(program, "--check", direction) for program in _programs())


def _programs() -> list[str]:
    return ["iptables", "ip6tables"] if (sysctl.ROOT / "net/ipv6").exists() else ["iptables"]


def _run(program: str, verb: str, direction: Direction) -> bool:
    receiver = direction.receiver
    match = ["--match", "physdev", "--physdev-in"] if direction.is_bridged else ["--in-interface"]
    rule = [*match, receiver.interface, "--jump", "NFQUEUE", "--queue-num", str(direction.queue)]
    command = [programs.find(program) or program, "--wait", "--table", "raw", verb, "PREROUTING", *rule]
    result = namespaces.call_in(receiver.netns, lambda: programs.run(command, timeout=TIMEOUT_SECONDS, check=False))
    if result.returncode and verb != "--check":
        raise LinkError(f"{receiver}: the kernel has no netem, and {program} refuses the relay's rule: {result.stderr.strip()}")
    return result.returncode == 0
