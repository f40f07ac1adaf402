"""Connects `domain_names` to the node's DNS server, to the compiler and to conntrack."""

import asyncio
import time
from collections.abc import Awaitable, Callable, Iterable
from pathlib import Path

from moorings_core.base import dns_answers
from moorings_core.base.dns_answers import DnsAnswer
from moorings_core.base.log import get_logger
from moorings_core.ports.network import Attachment

from .cluster_compiler import ClusterCompiler
from .cluster_model import ClusterPolicy, DomainName, patterns_of
from .domain_names import GRACE, DomainNames, Resolution, connected_pairs

log = get_logger(__name__)
SWEEP = 30.0
"""Seconds between two looks for the connections of expired addresses"""
NO_SERVER = "domainNames of ClusterNetworkPolicies admit nothing, because moorings' DNS server does not run in this node's agent"
Enforce = Callable[[Callable[[], None]], Awaitable[None]]
"""Makes a change in the enforcer's turn, and returns when it is in the kernel"""


class DomainAdmission:
    """The enforcer calls its methods in its own turn."""

    def __init__(self, compiler: ClusterCompiler, enforce: Enforce, path: Path | None) -> None:
        self._compiler = compiler
        self._enforce = enforce
        self.names = DomainNames(compiler.set_resolved, path)
        self._pods: dict[str, Attachment] = {}
        self._clients: set[str] = set()
        self._audited: dict[str, set[DomainName]] = {}
        self.audited_names: frozenset[DomainName] = frozenset()
        """Recorded for every pod, since nothing evaluates an audited policy's subject until flows are watched. They admit nothing"""
        self._sweep_at = 0.0
        self._is_starting = False

    @property
    def problems(self) -> list[str]:
        """Why no address can be admitted."""
        return [NO_SERVER] if self._compiler.domain_names and not dns_answers.servers else []

    def hold_answers(self, attachments: Iterable[Attachment]) -> None:
        """On a node that has had such rules, let all answers wait until they are known again: DNS may be ready sooner."""
        if self.names.has_file:
            self._is_starting = True
            self._listen_to({address for attachment in attachments for address in attachment.addresses})

    def restore(self, attachments: Iterable[Attachment]) -> None:
        """Take over the pods of an earlier process, and what they had resolved."""
        for attachment in attachments:
            self.add(attachment)
        self.names.restore({address: attachment.pod_uid for address, attachment in self._pods.items()})

    def add(self, attachment: Attachment) -> None:
        """Note a pod's addresses."""
        self._pods |= dict.fromkeys(attachment.addresses, attachment)

    def remove(self, attachment: Attachment) -> None:
        """Forget a pod, so that the next one with its address inherits nothing."""
        for address in attachment.addresses:
            if address in self._pods and self._pods[address].key == attachment.key:
                del self._pods[address]
                self.names.forget(address)

    def set_audited(self, name: str, policy: ClusterPolicy | None) -> None:
        """Store a policy in audit mode; None: it is gone, or enforced."""
        rules = policy.egress if policy else ()
        names = {peer for rule in rules for peer in rule.peers if isinstance(peer, DomainName)}
        earlier = self._audited.pop(name, set())
        if names:
            self._audited[name] = names
        if names != earlier:
            self.audited_names = frozenset().union(*self._audited.values())

    def listen(self) -> None:
        """Receive the answers to those pods whose rules have domain names."""
        clients = {*self._compiler.domain_names, *(self._pods if self.audited_names else ())}
        if clients and not self._clients:
            self.names.create_file()
        self._is_starting = False
        self._listen_to(clients)

    def close(self) -> None:
        """Stop listening."""
        self._listen_to(set())

    async def expire(self) -> None:
        """Close addresses to new connections when their time has passed, and drop them when the last one has ended."""
        self.names.expire()
        if time.monotonic() < self._sweep_at:
            return
        self._sweep_at = time.monotonic() + SWEEP
        if expired := self.names.expired():
            try:
                self.names.remove_unused(expired, await asyncio.to_thread(connected_pairs, {resolution.pod for resolution in expired}))
            except OSError as error:
                log.warning("reading the connections of expired addresses failed", error=str(error))

    def _listen_to(self, clients: set[str]) -> None:
        for client in self._clients - clients:
            if dns_answers.listeners.get(client) == self._admit:
                del dns_answers.listeners[client]
        dns_answers.listeners |= dict.fromkeys(clients, self._admit)
        self._clients = clients

    async def _admit(self, answer: DnsAnswer) -> None:
        if self._is_starting or self._is_wanted(answer):
            await self._enforce(lambda: self.names.add(self._resolutions(answer)))

    def _is_wanted(self, answer: DnsAnswer) -> bool:
        patterns = patterns_of(answer.name)
        return bool(patterns.intersection(self._compiler.domain_names.get(answer.client, ())) or patterns & self.audited_names)

    def _resolutions(self, answer: DnsAnswer) -> list[Resolution]:
        """A pod may ask over one IP family and connect over the other."""
        pod = self._pods.get(answer.client)
        if pod is None or not self._is_wanted(answer):
            return []
        start = time.monotonic() + GRACE
        return [
            Resolution(own, pod.pod_uid, answer.name.lower(), address, start + ttl)
            for address, ttl in answer.addresses.items()
            for own in pod.addresses
            if (":" in own) == (":" in address)
        ]
