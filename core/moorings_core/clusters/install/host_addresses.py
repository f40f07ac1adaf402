"""This host's addresses and the server's URL, from arguments or from the routing table."""

import ipaddress
import socket
from contextlib import suppress
from urllib.parse import urlsplit

from moorings_core.base.command_errors import BadArgument
from moorings_core.config.installation import Flags


def node_addresses(installed: Flags | None, url: str) -> list[str]:
    """Return the installed addresses; if the host has lost the first one, the address that reaches the server takes its place."""
    addresses = list((installed or Flags()).values.get("--node-ip", ()))
    if addresses and _is_local(addresses[0]):
        return addresses
    return [own_address(urlsplit(url).hostname or "", "--node-ip"), *filter(_is_local, addresses)]


def _is_local(address: str) -> bool:
    with suppress(OSError), socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, socket.SOCK_DGRAM) as probe:
        probe.bind((address, 0))
        return True
    return False


def server_url(given: str) -> str:
    """Return the URL that --join means. Raises BadArgument."""
    with suppress(ValueError):
        parts = urlsplit(given if "://" in given else f"https://{given}")
        if parts.scheme == "https" and parts.hostname and not parts.path.strip("/") and not parts.username:
            return f"https://{parts.netloc}" + ("" if parts.port or "://" in given else ":6443")
    raise BadArgument(f"--join {given}: expected a URL such as https://192.0.2.10:6443")


def parse(given: str, flag: str) -> str:
    """Return an address in its canonical form. Raises BadArgument."""
    try:
        return str(ipaddress.ip_address(given.strip()))
    except ValueError:
        raise BadArgument(f"{flag} {given}: expected an IP address") from None


def own_address(towards: str, flag: str) -> str:
    """Return the address that this host would send from; nothing is sent."""
    try:
        family, kind, _, _, target = socket.getaddrinfo(towards, 9, type=socket.SOCK_DGRAM)[0]
        with socket.socket(family, kind) as probe:
            probe.connect(target)
            return str(probe.getsockname()[0])
    except OSError as error:
        raise BadArgument(f"this host's address can't be determined ({towards}: {error.strerror}): give {flag}") from None
