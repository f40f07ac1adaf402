"""Connection settings of etcd: endpoints, key prefix, TLS certificates."""

from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from moorings_core.ports.errors import MooringsError

KNOWN = {"endpoints", "prefix", "ca", "cert", "key", "transaction"}


class InvalidEtcdParameters(MooringsError):
    """Invalid parameters of the etcd store; the message names the parameter and what is expected."""

    exit_code = 2


@dataclass(frozen=True, slots=True)
class ConnectionSettings:
    """Connection settings: endpoints as host:port, the keys' prefix, PEM files; transaction is etcd's --max-txn-ops."""

    endpoints: tuple[str, ...] = ("127.0.0.1:2379",)
    secure: bool = False
    prefix: str = "/moorings/"
    ca: str = ""
    cert: str = ""
    key: str = ""
    transaction: int = 128


def parse_settings(parameters: Mapping[str, Any]) -> ConnectionSettings:
    """Return the connection settings in a cluster file's store parameters. Raises InvalidEtcdParameters."""
    if unknown := sorted(parameters.keys() - KNOWN):
        raise InvalidEtcdParameters(f"server.store.parameters.{unknown[0]}: etcd has no such parameter; known: {', '.join(sorted(KNOWN))}")
    given = parameters.get("endpoints", ["http://127.0.0.1:2379"])
    urls = [urlsplit(str(text)) for text in (given if isinstance(given, list | tuple) else str(given).split(","))]
    for url in urls:
        if url.scheme not in ("http", "https") or not url.hostname:
            raise InvalidEtcdParameters(
                f"server.store.parameters.endpoints: {url.geturl()!r} is not a valid URL such as https://10.0.0.1:2379"
            )
    if not urls or len({url.scheme for url in urls}) != 1:
        raise InvalidEtcdParameters("server.store.parameters.endpoints: all must be http, or all https")
    files = {name: str(parameters.get(name, "")) for name in ("ca", "cert", "key")}
    for name, path in files.items():
        if path and not Path(path).is_file():
            raise InvalidEtcdParameters(f"server.store.parameters.{name}: file {path} not found")
    transaction = parameters.get("transaction", 128)
    if not isinstance(transaction, int) or not 1 <= transaction <= 1000:
        raise InvalidEtcdParameters("server.store.parameters.transaction: a number from 1 to 1000, at most etcd's --max-txn-ops")
    prefix = "/" + str(parameters.get("prefix", "moorings")).strip("/") + "/"
    members = tuple(f"[{u.hostname}]:{u.port or 2379}" if ":" in str(u.hostname) else f"{u.hostname}:{u.port or 2379}" for u in urls)
    return ConnectionSettings(members, urls[0].scheme == "https", prefix, transaction=transaction, **files)
