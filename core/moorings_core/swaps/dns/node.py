"""The node's DNS server, as swaps change it.

A node has one port 53 and one EndpointSlice, so it runs one server at a time. A `ports.dns.ReconfigurableDns` takes other settings while
it serves; any other is restarted. While an external DNS is active and the node's server stands by, its endpoint is terminating.
"""

import asyncio
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path

from moorings_core.base.component_helpers import dns_standby
from moorings_core.base.polling import Attempts
from moorings_core.client.resources import ENDPOINT_SLICES
from moorings_core.config import backends
from moorings_core.config.backend_calls import call_backend, rehearse_create
from moorings_core.config.resolv_conf import Upstream
from moorings_core.ports import dns
from moorings_core.ports.backend import EXTERNAL_NAMES, Component
from moorings_core.ports.dns import EndpointRole, Question, ReconfigurableDns
from moorings_core.ports.errors import ApiError, NotFound
from moorings_core.ports.losses import enumeration
from moorings_core.ports.node import NodeContext
from moorings_core.swaps.backend_swap import SwapFailed
from moorings_core.swaps.choice import Choice
from moorings_core.swaps.directives import Directive, Stage
from moorings_core.swaps.follower import Assignment, SwapFollower
from moorings_core.swaps.node_loop import cancel_tasks, follow_assignments, is_ending
from moorings_core.swaps.probing import PROBE_SECONDS, SKIP_ADVICE, has_route

from .entries import entry_names, is_covered, rewritten_names
from .outside_names import Resolution, compare, resolutions
from .probe import A, configured_upstreams, over_udp, probe_server, probe_upstreams

POLL_SECONDS = 0.1
PUBLISH_SECONDS = 45.0
LINGER_SECONDS = 2.0
"""How long a server answers after its endpoint is withdrawn. kube-proxy confirms nothing, and syncs at most once a second"""


@dataclass(slots=True)
class _Server:
    context: NodeContext
    component: Component
    task: asyncio.Task[None]
    role: EndpointRole = EndpointRole.READY

    @property
    def backend(self) -> str:
        return self.context.config.services.dns.backend

    @property
    def is_running(self) -> bool:
        return not is_ending(self.task)

    def configure(self, context: NodeContext, role: EndpointRole) -> bool:
        """Return whether the server now has these settings."""
        if isinstance(self.component, ReconfigurableDns):
            self.component.configure(context, role)
            self.context = context
            self.role = role
        return self.context.config.services.dns == context.config.services.dns


class DnsSwap:
    """What the agent runs for `services.dns` of the cluster file. `resolv_conf` is the file that new pods inherit from."""

    def __init__(self, context: NodeContext, default_resolv_conf: Path, *, has_standby: bool = False) -> None:
        """has_standby: whether a process may be left behind that answers while the agent is away."""
        self._has_standby = has_standby
        self.resolv_conf = Path(context.config.services.dns.resolv_conf or default_resolv_conf)
        self._context = context
        self._default_resolv_conf = default_resolv_conf
        self._cluster_ip = dns.cluster_dns_ip(context.config.services.cidrs[0])
        self._server: _Server | None = None
        self._names_in_use: Sequence[dns.Question] = ()
        """Those that the target has resolved in the check"""

    async def run(self) -> None:
        """Serve and follow swaps until cancelled."""
        try:
            await follow_assignments(SwapFollower(self._context.client, "dns", self._context.name), self, "dns")
        finally:
            await cancel_tasks(self.tasks())

    def tasks(self) -> Collection[asyncio.Task[None]]:
        """Return the backends that have to keep running."""
        return [self._server.task] if self._server else []

    async def apply(self, assignment: Assignment) -> Mapping[str, object]:
        """Run an assignment's server and do its stage. Raises MooringsError."""
        self.resolv_conf = Path(assignment.active.settings.get("resolvConf") or self._default_resolv_conf)
        choice = next((side for side in (assignment.active, assignment.standby) if side and side.backend not in EXTERNAL_NAMES), None)
        directive = assignment.directive
        servers: list[Upstream] = [(address, port) for address, port in directive.detail.get("servers", ())] if directive else []
        if choice is None:
            await self._withdraw()
        else:
            role = EndpointRole.READY if choice is assignment.active else EndpointRole.DRAINING
            server = await self._serve(self._context_of(assignment, choice), role)
            if directive and directive.stage is not Stage.CHECK:
                servers += await self._target_addresses(server, choice == directive.target)
        if directive is None:
            return {}
        if directive.stage is Stage.CHECK:
            await self._check(assignment, directive)
        if directive.stage is Stage.VERIFY and has_route(self._cluster_ip):
            servers.append((self._cluster_ip, dns.PORT))
        if not directive.detail.get("probe"):
            return {}
        for address in servers:
            await probe_server(address, self._context.config.services)
        if directive.stage is Stage.VERIFY and servers:
            await self._verify_names(servers[-1])
        return await self._compare_names(assignment, directive, servers) if directive.stage is Stage.CHECK else {}

    async def _compare_names(self, assignment: Assignment, directive: Directive, external: Sequence[Upstream]) -> Mapping[str, object]:
        """Return the names in use that the target does not resolve. A server of another package may not let us ask."""
        self._names_in_use = ()
        source = directive.source
        target = directive.target
        component: object = self._server.component if self._server and self._server.is_running else None
        if not isinstance(component, ReconfigurableDns) or source == target or not (external or source.backend == target.backend):
            return {}
        dropped = entry_names(source) - entry_names(target)
        rewritten = [Question(name, A) for name in sorted(rewritten_names(target) - rewritten_names(source))]
        questions = [
            question for question in dict.fromkeys((*rewritten, *component.questions_in_use())) if not is_covered(question.name, dropped)
        ]
        before = component.responder(self._context_of(assignment, source))
        after = partial(over_udp, external[0]) if external else component.responder(self._context_of(assignment, target))
        if before is None or after is None:
            return {}
        comparison = await compare(before, after, questions, with_root=bool(external) or _changes_upstreams(directive))
        self._names_in_use = comparison.kept
        return comparison.to_detail()

    async def _verify_names(self, server: Upstream) -> None:
        awaited = list(self._names_in_use)
        async for _ in Attempts(PROBE_SECONDS, POLL_SECONDS):
            results = await resolutions(partial(over_udp, server), awaited)
            awaited = [question for question, result in results.items() if result is not Resolution.RESOLVED]
            if not awaited:
                return
        raise SwapFailed(f"the new DNS does not resolve {enumeration([question.name for question in awaited])}; {SKIP_ADVICE}")

    async def _check(self, assignment: Assignment, directive: Directive) -> None:
        target = directive.target
        await call_backend(target.backend, partial(backends.check, "dns", target.backend, target.parameters))
        await rehearse_create("dns", target.backend, self._context_of(assignment, target), {})
        if _changes_upstreams(directive):
            own = [*self._context.addresses, self._cluster_ip]
            upstreams = await asyncio.to_thread(configured_upstreams, assignment.config(target).services.dns, own)
            if upstreams and directive.detail.get("probe") and target.backend not in EXTERNAL_NAMES:
                await probe_upstreams(upstreams)

    async def _serve(self, context: NodeContext, role: EndpointRole) -> _Server:
        backend = context.config.services.dns.backend
        server = self._server
        if server is None or not (server.is_running and server.backend == backend and server.configure(context, role)):
            component = backends.create("dns", backend, context, {})
            await cancel_tasks(self.tasks())
            if not (self._has_standby and isinstance(component, ReconfigurableDns) and component.enable_standby()):
                await self._stop_standby()
            server = self._server = _Server(context, component, asyncio.create_task(component.run(), name=f"dns {backend}"))
            server.configure(context, role)
        return server

    async def _stop_standby(self) -> None:
        if self._has_standby:
            await asyncio.to_thread(dns_standby.stop, self._context.run)

    async def _withdraw(self) -> None:
        """Stop the server and delete the node's slice, also one that an earlier process has left."""
        server = self._server
        if server is not None and server.is_running:
            server.configure(server.context, EndpointRole.WITHDRAWN)
            await self._published(server)
            await asyncio.sleep(LINGER_SECONDS)
        await cancel_tasks(self.tasks())
        self._server = None
        await self._stop_standby()
        while True:
            with suppress(ApiError, OSError):
                with suppress(NotFound):
                    await self._context.client.delete(ENDPOINT_SLICES, dns.slice_name(self._context.name), dns.NAMESPACE)
                return
            await asyncio.sleep(LINGER_SECONDS)

    async def _target_addresses(self, server: _Server, is_target: bool) -> list[Upstream]:
        """Wait for the server's slice. Raises what has ended a target; a broken source does not hold up its replacement."""
        address = await self._published(server)
        if not is_target:
            return []
        if address is None and not server.task.done():
            raise SwapFailed(f"the DNS backend {server.backend} has not published its endpoint after {PUBLISH_SECONDS:g}s")
        if address is None:
            server.task.result()
            raise SwapFailed(f"the DNS backend {server.backend} exited unexpectedly")
        return [address]

    async def _published(self, server: _Server) -> Upstream | None:
        """Wait until the node's slice shows the server's role, and return its address; None if the server has ended or hangs."""
        fields = f"metadata.name={dns.slice_name(self._context.name)}"
        async for _ in Attempts(PUBLISH_SECONDS, POLL_SECONDS):
            if server.task.done():
                break
            with suppress(ApiError, OSError):
                for piece in (await self._context.client.list(ENDPOINT_SLICES, dns.NAMESPACE, fields=fields)).items:
                    for endpoint in piece.get("endpoints") or ():
                        if endpoint.get("conditions") == server.role.conditions:
                            return endpoint["addresses"][0], piece["ports"][0]["port"]
        return None

    def _context_of(self, assignment: Assignment, choice: Choice) -> NodeContext:
        config = self._context.config
        settings = assignment.config(choice).services.dns
        resolv_conf = settings.resolv_conf or str(self._default_resolv_conf)
        settings = replace(settings, domain=config.services.dns.domain, resolv_conf=resolv_conf)
        return replace(self._context, config=replace(config, services=replace(config.services, dns=settings)))


def _changes_upstreams(directive: Directive) -> bool:
    return any(directive.source.settings.get(name) != directive.target.settings.get(name) for name in ("upstreams", "resolvConf"))
