"""Lets the flow log see the answers of a DNS server in the same process. Unlike a listener of `dns_answers`, it delays none."""

from collections.abc import Callable

from moorings_core.base.dns_answers import DnsAnswer

observers: set[Callable[[DnsAnswer], None]] = set()
"""Called for every client's answer that has addresses. Empty while nobody watches flows"""
