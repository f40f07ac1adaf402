"""Types that all modules of the double share."""

from ipaddress import IPv4Network, IPv6Network
from typing import Any

Json = dict[str, Any]
"""A resource, request or answer. Its fields are checked against Google's discovery document at run time, by `judge`"""
Network = IPv4Network | IPv6Network
