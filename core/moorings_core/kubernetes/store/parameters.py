"""Parameters of the stores: what `server.store.parameters` accepts."""

from typing import Any
from urllib.parse import urlsplit

from moorings_core.config import parameter_types
from moorings_core.config.parameter_types import TEXT, TEXTS, shaped
from moorings_core.ports.parameters import Capability, Declaration, Parameter, always
from moorings_core.ports.shapes import Either, Whole


@shaped(Either((TEXTS, TEXT)))
def _endpoints(value: Any) -> str:
    """Source: etcd's clientv3, which speaks TLS to https and plain text to http endpoints."""
    urls = [urlsplit(str(text).strip()) for text in (value if isinstance(value, list) else str(value).split(","))]
    if not urls or any(url.scheme not in ("http", "https") or not url.hostname for url in urls):
        return f"expected URLs such as https://192.0.2.5:2379, got {value!r}"
    return "" if len({url.scheme for url in urls}) == 1 else "all must be http, or all https"


@shaped(Whole(1, 1000))
def _transaction(value: Any) -> str:
    return "" if isinstance(value, int) and 1 <= value <= 1000 else f"expected a whole number from 1 to 1000, got {value!r}"


SQLITE = Declaration(
    meaning="a local file on the server; needs no setup",
    capabilities=always(Capability.DURABILITY),
    implementation="moorings_core.kubernetes.store.sqlite",
)
MEMORY = Declaration(
    meaning="in memory, and lost when the server stops; for tests",
    capabilities=always(),
    implementation="moorings_core.kubernetes.store.memory",
)
ETCD = Declaration(
    (
        Parameter("endpoints", "list of URLs", "the URLs of all etcd members", "[http://127.0.0.1:2379]", _endpoints),
        Parameter("prefix", "text", "the prefix of all keys", "moorings", parameter_types.text),
        Parameter("ca", parameter_types.PATH, "PEM file with the authority of etcd's certificates", "", parameter_types.text),
        Parameter("cert", parameter_types.PATH, "PEM file with the client certificate", "", parameter_types.text),
        Parameter("key", parameter_types.PATH, "PEM file with the client certificate's key", "", parameter_types.text),
        Parameter(
            "transaction",
            "whole number",
            "the maximum number of operations per transaction; must not exceed etcd's --max-txn-ops",
            "128",
            _transaction,
        ),
    ),
    "an etcd cluster, which several servers can share",
    capabilities=always(Capability.DURABILITY),
    implementation="moorings_core.kubernetes.store.etcd.store",
)
