"""Keeps isolated pods closed from `nft flush ruleset` until the policies' table is back.

A flush skips a table with the flag `owner`, and the kernel deletes such a table when its socket closes (Linux 5.12; nf_tables_api.c,
nft_flush and nft_rcv_nl_event). So the policies stay in an ordinary table, which outlives the agent, and an owned one drops the
packets that they should have judged but have not.
"""

import struct
from collections.abc import Iterator, Mapping
from collections.abc import Set as AbstractSet
from ipaddress import ip_address
from pathlib import Path

from moorings_core.base.log import get_logger
from moorings_core.kernel import nftables

from . import static_rules
from .static_rules import CLUSTER_LINKS, FAMILIES, HOOKS, JUDGED

log = get_logger(__name__)
TABLE = "moorings_policy_guard"
IPVS = Path("/proc/net/ip_vs")
ADDRESS_SETS = ("in", "out", "cluster_in", "cluster_out", "gateways")
TYPES = {
    CLUSTER_LINKS: "iface_index",
    **{f"{name}{version}": address for name in ADDRESS_SETS for version, (_, address, _) in FAMILIES.items()},
    **{f"served{version}": f"{address} . inet_service" for version, (_, address, _) in FAMILIES.items()},
}
"""The sets of the policies' table that decide which packets it judges"""
Keys = Mapping[str, AbstractSet[bytes]]


class FlushGuard:
    """The owned table. It may hold only elements that the policies' table has, or it drops allowed packets. Methods block."""

    def __init__(self) -> None:
        self._commands: nftables.Commands | None = None
        self._keys: Keys = {}
        self._rules = ""
        self._failure = ""
        self.transactions = 0

    def close(self) -> None:
        """Let the kernel delete the table."""
        if self._commands:
            self._commands.close()
        self._commands, self._keys, self._rules = None, {}, ""

    def narrow(self, wanted: Keys) -> None:
        """Remove what is not wanted, and add nothing."""
        self.hold({name: keys & wanted.get(name, frozenset()) for name, keys in self._keys.items()})

    def hold(self, wanted: Keys) -> None:
        """Guard exactly these elements. If the kernel refuses, policies are enforced without a guard until the next call."""
        wanted = {name: keys for name, keys in wanted.items() if keys}
        if not wanted:
            return self.close()
        rules = _rules(wanted.keys(), has_ipvs=IPVS.exists())
        lines = [] if rules == self._rules else [rules]
        lines += [*_elements("delete", self._keys, wanted), *_elements("add", wanted, self._keys)]
        if lines and self._run("\n".join(lines)):
            self._keys, self._rules = wanted, rules

    def _run(self, text: str) -> bool:
        try:
            if self._commands is None:
                self._commands = nftables.Commands()
                text = _declarations() + text
            self._commands.run(text)
        except nftables.NftablesError as error:
            self.close()
            failure = str(error).partition("\n")[0]
            if failure != self._failure:
                log.warning("network policies are not protected from `nft flush ruleset`", error=failure)
            self._failure = failure
            return False
        self.transactions += 1
        return True


def _declarations() -> str:
    sets = "".join(f"add set inet {TABLE} {name} {{ type {kind}; }}\n" for name, kind in TYPES.items())
    return f"add table inet {TABLE} {{ flags owner; }}\n{sets}"


def _rules(filled: AbstractSet[str], *, has_ipvs: bool) -> str:
    """Each chain follows that of the policies, and drops where that one jumps."""
    lines = []
    for hook, priority in HOOKS.items():
        entries = static_rules.entry_rules(hook, filled, has_ipvs=has_ipvs)
        drops = [f"{rule.partition(' jump ')[0].removesuffix(' drop')} drop" for rule in entries]
        frequent, *rare = static_rules.EXEMPT[hook]
        passes = [frequent, f"meta priority {JUDGED} meta priority set 0 accept", *rare]
        lines += static_rules.base_chain(TABLE, hook, priority + 1, [*passes, *drops] if drops else [])
    return "\n".join(lines)


def _elements(verb: str, these: Keys, without: Keys) -> Iterator[str]:
    for name, keys in these.items():
        if literals := [_literal(name, key) for key in keys - without.get(name, frozenset())]:
            yield f"{verb} element inet {TABLE} {name} {{ {', '.join(literals)} }}"


def _literal(name: str, key: bytes) -> str:
    if name == CLUSTER_LINKS:
        return str(struct.unpack("=I", key)[0])
    if name.startswith("served"):
        return f"{ip_address(key[:-4])} . {int.from_bytes(key[-4:-2])}"
    return str(ip_address(key))
