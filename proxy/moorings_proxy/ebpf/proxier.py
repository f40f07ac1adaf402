"""The eBPF backend: nftables serves everything, and BPF programs translate connections of the node's own sockets before it."""

import struct
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from functools import partial

from moorings_core.base.log import get_logger
from moorings_core.base.threads import run_to_completion
from moorings_core.kernel import bpf, sock_diag
from moorings_core.kernel.namespaces import call_in, own
from moorings_core.kernel.nftables import wire
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.proxy import Delta, ProxyError, ProxySettings, Table
from moorings_proxy.nftables.family_table import FamilyTable
from moorings_proxy.nftables.proxier import INLINE, NftablesProxy
from moorings_proxy.nftables.ruleset import Ruleset

from .maps import ServiceMaps
from .pinned_programs import PinnedPrograms, directory_of
from .short_cut import flow_table, keeper

TABLE = "moorings_ebpf"
SCOPE_KEY = bytes(4)
ALL_NAMESPACES = 0
log = get_logger(__name__)


@contextmanager
def _handing_over() -> Iterator[None]:
    """A full conntrack table must not keep the node from serving Services."""
    try:
        yield
    except (MooringsError, OSError) as error:
        log.warning("handing connections from the short cut to conntrack failed", error=str(error))


class EbpfProxy(NftablesProxy):
    """Serves the table by programs on the node's cgroup and, under another name, by the tables of nftables."""

    table = TABLE

    def __init__(self, settings: ProxySettings, *, short_cut: bool = False) -> None:
        """Open the sockets. Raises ProxyError when this machine lacks what programs need."""
        try:
            if problem := bpf.missing():
                raise ProxyError(problem)
            self._cgroup = directory_of(settings.cgroup)
        except ProxyError as error:
            raise ProxyError(f"the proxy backend ebpf can't work here: {error}") from error
        self._hooks, self._led = PinnedPrograms(self._cgroup), ServiceMaps()
        self._pod_sockets = settings.pod_sockets
        self._netns = settings.netns
        self._wants_short_cut = short_cut
        self._short_cut: keeper.ShortCut | None = None
        super().__init__(settings)
        self._sockets.callback(self._hooks.close)
        self._sockets.callback(self._stop_short_cut)

    def _make_families(self) -> Sequence[FamilyTable]:
        return [FamilyTable(Ruleset(f, TABLE), self._settings, self._connection, self._commands) for f in (wire.IPV4, wire.IPV6)]

    async def prepare(self) -> None:
        """Compile and load the programs, which translate nothing while their maps are empty. Raises ProxyError."""
        try:
            await run_to_completion(self._clear_short_cut)
            await run_to_completion(self._hooks.open)
        except (ProxyError, OSError) as error:
            raise ProxyError(f"the proxy backend ebpf can't work here: {error}") from error

    async def sync(self, table: Table) -> None:
        """Serve exactly this table. Raises ProxyError, with nothing touched, where the programs can't be made or loaded."""
        await self.prepare()
        await super().sync(table)
        async with self._turn:
            await run_to_completion(self._fill)
            if self._wants_short_cut:
                await run_to_completion(call_in, self._netns, self._start_short_cut)

    async def configure(self, settings: ProxySettings) -> None:
        """Take in other ranges. The short cut has those of pods in its maps, so it starts again."""
        has_other_pods = settings.pod_cidrs != self._settings.pod_cidrs
        await super().configure(settings)
        async with self._turn:
            if has_other_pods and self._short_cut:
                await run_to_completion(self._clear_short_cut)
                await run_to_completion(call_in, self._netns, self._start_short_cut)

    async def change(self, delta: Delta) -> None:
        """Take in changes: in the tables first, as what the programs do not know goes there."""
        await super().change(delta)
        async with self._turn:
            if len(delta) <= INLINE:
                self._change(delta)
            else:
                await run_to_completion(self._change, delta)

    async def verify(self) -> int:
        """Repair changes by other programs; detached BPF programs are loaded again."""
        count = await super().verify()
        async with self._turn:
            return count + await run_to_completion(self._repair)

    async def handover(self) -> bool:
        """Let the programs go, then the tables: connected sockets have their endpoints' addresses and need neither."""
        async with self._turn:
            await run_to_completion(self._clear_short_cut)
            await run_to_completion(self._hooks.remove)
        return await super().handover()

    def installed(self) -> list[str]:
        """Return the tables and the pinned programs."""
        return [*super().installed(), *(f"BPF programs and maps {path}" for path in self._hooks.pins())]

    def _start_short_cut(self) -> None:
        try:
            self._short_cut = keeper.ShortCut(self._settings.pod_cidrs, self._hooks.directory)
        except (MooringsError, OSError) as error:
            keeper.report(f"shortCut has no effect here; it needs {keeper.NEEDS}: {error}")

    def _stop_short_cut(self) -> None:
        running, self._short_cut = self._short_cut, None
        if running:
            with _handing_over():
                call_in(self._netns, running.close)
        if self._wants_short_cut:
            keeper.report("")

    def _clear_short_cut(self) -> None:
        """Also hand over the connections of a process that was killed."""
        self._stop_short_cut()
        for directory in self._hooks.pins():
            with _handing_over():
                call_in(self._netns, partial(flow_table.release_pinned, directory))

    def _set_scope(self) -> bool:
        """Tell the programs whose sockets they translate; return whether that was a change."""
        scope = self._hooks.maps["scope"]
        try:
            cookie = ALL_NAMESPACES if self._pod_sockets else sock_diag.cookie_of(self._netns or own())
        except OSError as error:
            log.warning("identifying the node's network namespace needs Linux 5.14: nftables serves all sockets", error=str(error))
            scope.delete([SCOPE_KEY])
            return False
        value = struct.pack("=Q", cookie)
        differs = scope.get(SCOPE_KEY) != value
        scope.update({SCOPE_KEY: value})
        return differs

    def _fill(self) -> None:
        self._set_scope()
        self._led.sync(self._entries, *self._maps())
        self._hooks.settle()

    def _change(self, delta: Delta) -> None:
        try:
            self._led.change(delta, *self._maps())
        except OSError as error:
            log.warning("updating the BPF maps failed, resyncing with the kernel", error=str(error))
            self._led.repair(*self._maps())

    def _repair(self) -> int:
        intact = self._hooks.intact()
        if not intact:
            self._hooks.open()
        return (not intact) + self._set_scope() + self._led.repair(*self._maps())

    def _maps(self) -> tuple[bpf.Map, bpf.Map]:
        return self._hooks.maps["frontends"], self._hooks.maps["backends"]
