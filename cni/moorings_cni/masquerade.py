"""Masquerade, host ports and source checks of pods: keeps the node's nftables table (see `nat_rules`) in its desired state.

Rules never change; what varies are sets and maps. Every few seconds the ruleset's generation shows whether another program changed
anything; only then is the table compared, and repaired in one transaction when it differs. Chains are refilled, never recreated:
of two chains at one hook the kernel asks the younger first, so a connection that begins in the moment of an exchange would find
the rules of neither, and keep the address that it should not have.
"""

import threading
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from ipaddress import ip_address

from moorings_core.base.log import get_logger
from moorings_core.kernel import nftables
from moorings_core.kernel.nftables import Batch, BatchError, ChainSpec, Connection, SetSpec
from moorings_core.ports.network import Attachment, AttachmentKey, NetworkError

from . import forward_chain, nat_rules, stale_flows
from .nat_rules import INET, TABLE, Contents, Zones

log = get_logger(__name__)
State = tuple[Mapping[str, Sequence[bytes]], dict[str, dict[bytes, bytes]]]
"""The table as it is in the kernel: chain -> rules, set or map -> elements."""


class Masquerade:
    """Keeps the table in its desired state. Methods block for milliseconds: call them in a thread; they are serialized."""

    def __init__(self) -> None:
        self._lock = threading.RLock()
        self._connection: Connection | None = None
        self._zones: Zones | None = None
        self._asked: Zones | None = None
        self._egress: Contents = {}
        self._seen = -1
        self._marks_services = False
        self._wanted: State | None = None
        self._wired: dict[AttachmentKey, Attachment] | None = None
        self._peers: dict[str, set[str]] = {}

    def ensure(self, zones: Zones, attachments: Iterable[Attachment]) -> bool:
        """Reconcile the table; return whether it had to be written. Raises NetworkError.

        attachments: those that existed at the start, used by the first call only; `open_ports` adds later ones.
        """
        with self._lock:
            connection = self._connect()
            self._asked = zones
            zones = replace(zones, egress=tuple(self._egress.items()))
            if self._wired is None:
                self._inherit_peers(connection)
                self._wired = {attachment.key: attachment for attachment in attachments}
            if not any(self._peers.get(name) for name in nat_rules.NODE_SETS):  # the guard would shut out every node
                zones = replace(zones, tunnels=frozenset())
            generation = connection.generation()
            if zones == self._zones and generation == self._seen:
                return False
            had_marks = self._marks_services
            self._marks_services = forward_chain.ensure(connection, zones.own)
            before, wired = self._zones, self._wired.values()
            whole = (
                before is None
                or (before.own, before.tunnels, before.relays, before.guard) != (zones.own, zones.tunnels, zones.relays, zones.guard)
                or had_marks != self._marks_services
                or bool(before.egress) != bool(zones.egress)
                or self._state(connection) != self._wanted
            )
            if whole or zones != before:
                self._write(
                    connection, None if whole else nat_rules.contents(before or zones, wired), nat_rules.contents(zones, wired), zones
                )
                self._zones = zones
            self._seen = generation  # not read again: that would skip what another program has changed meanwhile
            return whole or zones != before

    def set_egress(self, elements: Contents) -> None:
        """Write the sets of `egress_rules`, or keep them for the first `ensure`. Empty: no rules either. Raises NetworkError."""
        with self._lock:
            self._egress = elements
            if self._asked is not None:
                self.ensure(self._asked, ())

    def has_egress_elements(self) -> bool:
        """Whether the kernel's table has egress addresses, as an earlier process may have left it."""
        with self._lock:
            connection = self._connect()
            names = connection.sets(INET, TABLE).intersection(nat_rules.EGRESS_NAMES)
            return any(connection.dump(nat_rules.address_set(name)) for name in names)

    def _inherit_peers(self, connection: Connection) -> None:
        """Keep the nodes that an earlier process has written until the API answers."""
        for name in connection.sets(INET, TABLE) & {*nat_rules.peer_contents(()), *nat_rules.NODE_SETS} - self._peers.keys():
            spec = nat_rules.address_set(name)
            self._peers[name] = {str(ip_address(key)) for key in connection.dump(spec) if len(key) == (4 if name.endswith("4") else 16)}

    def change_peers(self, before: Contents | None, after: Contents) -> None:
        """Take in the addresses of some other nodes (see `nat_rules.peer_contents`); before None: after has all.

        Raises NetworkError: then the next `ensure` writes them.
        """
        with self._lock:
            old = self._peers if before is None else before
            changes = {name: (old.get(name, frozenset()) - new, new.difference(old.get(name, ()))) for name, new in after.items()}
            for name, (gone, come) in changes.items():
                self._peers.setdefault(name, set()).difference_update(gone)
                self._peers[name] |= come
            if self._zones is not None and self._wanted is not None:
                self._write_peers(self._wanted[1], changes)

    def _write_peers(self, sets: dict[str, dict[bytes, bytes]], changes: Mapping[str, tuple[Iterable[str], Iterable[str]]]) -> None:
        """Write by netlink, and note it without reading the table again."""
        batch = Batch()
        for name, addresses in changes.items():
            gone, come = ({ip_address(text).packed: b"" for text in some} for some in addresses)
            batch.delete_elements(nat_rules.address_set(name), gone)
            batch.add_elements(nat_rules.address_set(name), come.items())
            sets.setdefault(name, {}).update(come)
            for key in gone:
                sets[name].pop(key, None)
        try:
            self._connect().commit(batch)
        except (BatchError, OSError) as error:
            self._wanted, self._seen = None, -1
            raise NetworkError(f"nftables refused the addresses of nodes: {error}") from error
        self._seen += bool(batch)  # a transaction raises the generation by one

    def intact(self) -> bool:
        """Whether the table is in the kernel as it was written."""
        with self._lock:
            return self._wanted is not None and self._state(self._connect()) == self._wanted

    def open_ports(self, attachment: Attachment) -> None:
        """Add a pod's host ports. Raises NetworkError when a host port is taken."""
        self._change(attachment, add=True)

    def close_ports(self, attachment: Attachment) -> None:
        """Undo `open_ports`. Idempotent."""
        self._change(attachment, add=False)

    def close(self) -> None:
        """Close the connection; the table stays, so that pods are still masqueraded while the agent is down."""
        if self._connection:
            self._connection.close()

    def _connect(self) -> Connection:
        if self._connection is None:
            self._connection = nftables.connect()
        return self._connection

    def _write(self, connection: Connection, before: Contents | None, now: Contents, zones: Zones) -> None:
        """Write the differences; where they are unknown or refused, the whole table; an incompatible table is recreated."""
        self._zones = None  # until it is known what the table holds
        whole = nat_rules.text(
            {**now, **{name: frozenset(addresses) for name, addresses in self._peers.items()}}, zones.tunnels, zones.relays
        )
        whole += nat_rules.SERVICE_MARKS if self._marks_services else ""
        whole += zones.guard.rules(TABLE) if zones.guard else ""
        ways = [whole, f"add table inet {TABLE}\ndelete table inet {TABLE}\n{whole}"]
        if before is not None:
            ways.insert(0, nat_rules.changes(before, now))
        while ways:
            try:
                nftables.run_sync(ways.pop(0))
                break
            except nftables.NftablesError as error:
                if not ways:
                    raise NetworkError(f"nftables refused the pod rules: {error}") from error
                log.warning("updating the pod rules in place failed, rewriting them", error=str(error).replace("\n", " "))
        self._wanted = self._state(connection)
        self._delete_chains(connection, connection.chains(INET, TABLE) - self._wanted[0].keys())

    @staticmethod
    def _delete_chains(connection: Connection, empty: Iterable[str]) -> None:
        """A base chain without rules, as of the transport before a swap, still costs every packet."""
        batch = Batch()
        for name in empty:
            batch.delete_chain(ChainSpec(INET, TABLE, name))
        try:
            connection.commit(batch)
        except BatchError as error:
            log.warning("deleting unused chains failed", error=error)

    def _change(self, attachment: Attachment, *, add: bool) -> None:
        with self._lock:
            wired = {} if self._wired is None else self._wired
            wired.pop(attachment.key, None)
            pod = [other for other in wired.values() if other.key.container_id == attachment.key.container_id]
            wanted = nat_rules.grouped(nat_rules.elements(attachment, pod))
            if wanted:
                self._move(attachment, wanted, add=add)
            if add:
                wired[attachment.key] = attachment

    def _move(self, attachment: Attachment, wanted: Mapping[SetSpec, Mapping[bytes, bytes]], *, add: bool) -> None:
        """Add or delete elements in one transaction: after one that deletes, the kernel lets the next wait for milliseconds."""
        connection, batch = self._connect(), Batch()
        sets = self._wanted[1] if self._wanted else {}
        after = {}
        for spec, items in wanted.items():
            if add:
                batch.add_elements(spec, items.items())
                after[spec.name] = {**sets.get(spec.name, {}), **items}
            else:
                have = connection.dump(spec)
                gone = [key for key, value in items.items() if have.get(key) == value]
                batch.delete_elements(spec, gone)
                after[spec.name] = {key: value for key, value in sets.get(spec.name, {}).items() if key not in gone}
        self._commit(connection, batch, attachment)
        sets |= after  # not read again: that takes longer than all the rest, and would accept changes by other programs
        if add:
            stale_flows.delete_to_host_ports(attachment)

    @staticmethod
    def _commit(connection: Connection, batch: Batch, attachment: Attachment) -> None:
        try:
            connection.commit(batch)
        except BatchError as error:
            raise NetworkError(f"a host port of {attachment.pod or attachment.key} is taken: {error}") from error

    @staticmethod
    def _state(connection: Connection) -> State:
        names = sorted(connection.sets(INET, TABLE))
        sets = {name: connection.dump(SetSpec(INET, TABLE, name, 4)) for name in names if not name.startswith("__")}
        return connection.rules(INET, TABLE), sets
