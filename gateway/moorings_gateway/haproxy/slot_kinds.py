"""Kinds of slots: what HAProxy can't change in a running backend, its mode and its rules. Source: HAProxy 2.6's configuration.txt"""

from typing import NamedTuple

from moorings_gateway.model import Actions, Retry, Target

from .encoding import digest


class Kind(NamedTuple):
    """name: what the names of its slots begin with. spare: so many are free at a start, or a quarter of those in use.

    defaults: the section that its slots inherit. lines: of each slot.
    """

    name: str
    spare: int
    defaults: str
    lines: str = ""


USE_SERVER = "  use-server %[var(txn.server)] if { var(txn.server) -m found }\n"
"""HAProxy allows no use-server in defaults"""
# A plain slot has no rules: even those that don't apply cost 4% of a request
PLAIN = Kind("http", 128, "slot")
TCP = Kind("tcp", 16, "base")
RULED = Kind("ruled", 128, "ruled")

ANNOTATED = Kind("annotated", 128, "annotated")
"""A ruled slot that also rewrites paths and adds the headers of CORS"""
STICKY = Kind("sticky", 64, "ruled", USE_SERVER)
"""A rule in the slot itself is seldom in the CPU's cache, so only those with affinity have one"""
USUAL = (PLAIN, TCP, RULED, ANNOTATED, STICKY)
IN_SLOT = frozenset(("timeout", "externalAuth", "responseHeaders"))
"""The actions that the rules of a ruled slot carry out"""


def kind_of(target: Target, actions: Actions) -> Kind:
    """Return the kind of slot for a target of requests with some actions."""
    if target["protocol"] == "tcp":
        return TCP
    if "retry" in actions:
        return _retrying(actions["retry"])
    if "affinity" in actions:
        return STICKY
    if "cors" in actions or "rewrite" in actions:
        return ANNOTATED
    return PLAIN if IN_SLOT.isdisjoint(actions) else RULED


def _retrying(retry: Retry) -> Kind:
    """HAProxy 2.6 sets retries by backend only, and sends a request again only if it had all of it in one buffer."""
    events = ["conn-failure", "empty-response", *["response-timeout"] * retry["onTimeout"], *(f"{each:d}" for each in retry["codes"])]
    lines = f"  retries {retry['attempts']:d}\n  retry-on {' '.join(events)}\n"
    return Kind(f"retry{digest(lines)}_", 8, "retrying", USE_SERVER + lines)
