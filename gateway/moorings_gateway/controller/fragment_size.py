"""Replaces a fragment that is too large by one that closes its paths: the version that is being served may lack a new restriction."""

from __future__ import annotations

from posixpath import commonpath

import orjson

from moorings_gateway import model
from moorings_gateway.matching import normalized
from moorings_gateway.model import Fragment, Rule

MAX_EXPANDED_BYTES = 32 * 1000 * 1000
"""Of the rules on a node, where each host and port has its own copy"""
TOO_LARGE = (
    f"its rules and certificates take over {model.MAX_BYTES:,} bytes, or {MAX_EXPANDED_BYTES:,} when copied for each host and port, "
    "so its requests are refused: split it"
)


def fits(fragment: Fragment) -> bool:
    """Whether a fragment is within the limits."""
    size = sum(len(pem) for certificate in fragment.get("certificates", ()) for pem in certificate["pems"])
    for rule in fragment.get("rules", ()):
        size += len(orjson.dumps({**rule, "hosts": ()})) * max(len(rule["hosts"]), 1)
        if size > MAX_EXPANDED_BYTES:
            break
    return size <= MAX_EXPANDED_BYTES and len(model.serialize(fragment)) <= model.MAX_BYTES


def closed_fragment(fragment: Fragment) -> Fragment:
    """Return a fragment that fits and refuses the same requests. If even the paths are too many, each host's common prefix is closed."""
    rules = [model.closed(rule) for rule in fragment.get("rules", ()) if not rule.get("canary")]
    with_certificates: Fragment = {"rules": _merged(rules), "certificates": fragment.get("certificates", []) if rules else []}
    for candidate in (with_certificates, Fragment(rules=with_certificates["rules"]), Fragment(rules=_merged(_by_prefix(rules)))):
        if fits(candidate):
            return candidate
    return {}


def _merged(rules: list[Rule]) -> list[Rule]:
    """Return one rule for all hosts that have the same match."""
    by_match: dict[bytes, Rule] = {}
    for rule in rules:
        match = orjson.dumps({**rule, "hosts": (), "field": ""})
        by_match.setdefault(match, {**rule, "hosts": []})["hosts"] += rule["hosts"]
    return list(by_match.values())


def _by_prefix(rules: list[Rule]) -> list[Rule]:
    paths: dict[tuple[str, str], list[str]] = {}
    for rule in rules:
        for host in rule["hosts"]:
            paths.setdefault(host, []).append("/" if rule["pathType"] == "Regex" else normalized(rule["path"]).decode(errors="replace"))
    return [{**rules[0], "hosts": [host], "pathType": "Prefix", "path": commonpath(own), "conditions": []} for host, own in paths.items()]
