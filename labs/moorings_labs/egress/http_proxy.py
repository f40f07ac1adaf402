"""The machine's HTTP proxy as the nodes of a lab have to see it.

Source: golang.org/x/net/http/httpproxy (both cases of the names, values without a scheme, ranges in NO_PROXY); crypto/x509, root_unix.go.
"""

from collections.abc import Mapping, Sequence
from urllib.parse import SplitResult, quote, urlsplit

from .loopback import is_loopback
from .mode import BadEgress

PROXIES = ("HTTPS_PROXY", "https_proxy", "HTTP_PROXY", "http_proxy", "ALL_PROXY", "all_proxy")
EXCEPTIONS = ("NO_PROXY", "no_proxy")
TRUST = ("SSL_CERT_FILE", "SSL_CERT_DIR")
VARIABLES = (*PROXIES, *EXCEPTIONS, *TRUST)
DEFAULT_PORTS = {"http": 80, "https": 443}
SOCKS_PORT = 1080


def is_set(environment: Mapping[str, str]) -> bool:
    """Whether an environment names a proxy."""
    return any(environment.get(name) for name in PROXIES)


def on_loopback(environment: Mapping[str, str]) -> dict[int, str]:
    """Return the hosts of the proxies that only the machine itself reaches, by port. Raises BadEgress."""
    return {_port(url): str(url.hostname) for url in _urls(environment).values() if is_loopback(str(url.hostname))}


def for_nodes(environment: Mapping[str, str], host: str, direct: Sequence[str]) -> dict[str, str]:
    """Return the variables for nodes. host: stands for the machine's loopback; direct: what is inside the lab. Raises BadEgress."""
    variables = dict(environment)
    for name, url in _urls(environment).items():
        user, at, server = url.netloc.rpartition("@")
        if is_loopback(str(url.hostname)):
            server = f"{host}:{_port(url)}"
        variables[name] = url._replace(netloc=f"{quote(user, safe=':%')}{at}{server}").geturl()  # Go is stricter than curl
    for name in ("HTTPS_PROXY", "HTTP_PROXY"):
        general = variables.get("ALL_PROXY") or variables.get("all_proxy")  # which Go does not read
        if general and not {name, name.lower()} & variables.keys():
            variables[name] = general
    if is_set(environment):
        entries = [entry.strip() for name in EXCEPTIONS for entry in environment.get(name, "").split(",") if entry.strip()]
        exceptions = "*" if "*" in entries else ",".join(dict.fromkeys([*entries, "localhost", "127.0.0.1", *direct]))
        variables |= dict.fromkeys(EXCEPTIONS, exceptions)
    return variables


def describe(environment: Mapping[str, str]) -> str:
    """Return the proxies' hosts and ports, without credentials. Raises BadEgress."""
    return ", ".join(dict.fromkeys(url.netloc.rpartition("@")[2] for url in _urls(environment).values()))


def _urls(environment: Mapping[str, str]) -> dict[str, SplitResult]:
    return {name: _parse(name, environment[name]) for name in PROXIES if environment.get(name)}


def _parse(name: str, value: str) -> SplitResult:
    """The message leaves the value out: it may hold a password."""
    refusal = BadEgress(
        f"{name} is not a valid proxy URL: expected http://[USER:PASSWORD@]HOST:PORT, with special characters percent-encoded"
    )
    try:
        url = urlsplit(value if "://" in value else f"http://{value}")
        _port(url)
    except ValueError:
        raise refusal from None
    if not url.hostname:
        raise refusal
    return url


def _port(url: SplitResult) -> int:
    return url.port or DEFAULT_PORTS.get(url.scheme, SOCKS_PORT)
