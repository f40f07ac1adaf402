"""Upstream DNS servers for names outside of the cluster: from resolv.conf or the cluster file."""

from collections.abc import Collection, Sequence
from pathlib import Path

from moorings_core.base.log import get_logger
from moorings_core.config.resolv_conf import SYSTEMD_RESOLVED, Upstream, parse_upstreams, read_resolv_conf, upstream_resolv_conf

log = get_logger(__name__)


class ResolvConf:
    """The upstream servers that a resolv.conf names, read again when the file changes. Never this server itself.

    Loopback servers are left out: a stub resolver there knows this machine's namespace, which a node of a lab does not share.
    The servers behind systemd-resolved's stub are found in its own file.
    """

    def __init__(self, path: Path, own: Collection[str], resolved: Path = SYSTEMD_RESOLVED) -> None:
        self._path, self._own, self._resolved = path, frozenset(own), resolved
        self._stamps: Sequence[int] = ()
        self._servers: list[Upstream] = []

    def __call__(self) -> Sequence[Upstream]:
        """Return (address, 53) of each."""
        stamps = (_changed_at(self._path), _changed_at(self._resolved))
        if stamps != self._stamps:
            self._stamps, self._servers = stamps, self._read()
        return self._servers

    def _read(self) -> list[Upstream]:
        file = upstream_resolv_conf(self._path, self._resolved)
        servers = parse_upstreams(read_resolv_conf(file)[0], self._own)
        if not servers:
            log.warning(
                "no upstream DNS server: names outside of the cluster are answered with SERVFAIL",
                file=str(file),
                help="set services.dns.upstreams or services.dns.resolvConf in the cluster file",
            )
        return servers


def _changed_at(path: Path) -> int:
    try:
        return path.stat().st_mtime_ns
    except OSError:
        return 0
