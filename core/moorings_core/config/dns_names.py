"""`services.dns.stubDomains`, `hosts` and `rewrites` of the cluster file."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from typing import TypeVar

from moorings_core.base.limits import (
    MAX_DNS_ADDRESSES,
    MAX_DNS_ALIASES,
    MAX_DNS_NAME_BYTES,
    MAX_DNS_NAMES,
    MAX_DNS_STUB_DOMAINS,
    MAX_DNS_STUB_SERVERS,
)
from moorings_core.base.values.dns_patterns import MAX_NAME, WILDCARD, best_match, is_within, rewritten
from moorings_core.ports.cluster import DnsConfig

from .errors import ConfigError, combine_errors
from .yaml_reader import Cursor, Parser, address, list_of, schema_of, server_address, text, with_schema

T = TypeVar("T")
LABEL = re.compile(r"[a-z0-9_]([a-z0-9_-]{0,61}[a-z0-9_])?")


def _name(written: str, cursor: Cursor, *, wildcard: bool) -> str:
    """Return a name in lower case and without its last dot."""
    name = written.lower().removesuffix(".")
    labels = (name.removeprefix(WILDCARD) if wildcard else name).split(".")
    if len(name) <= MAX_NAME and written.isascii() and all(map(LABEL.fullmatch, labels)) and not labels[-1].isdigit():
        return name
    if not written.isascii():
        hint = "write an international name in its xn-- form"
    elif "*" in name:
        hint = "* can only be the whole first label" if wildcard else "leave out the *: a stub domain includes the names below it"
    elif labels[-1].isdigit():
        hint = "this looks like an address"
    else:
        hint = f"labels have 1 to 63 letters, digits, '-' or '_', and a name has at most {MAX_NAME} characters"
    raise cursor.fail(f"expected a DNS name such as corp.example, got {written[:80]!r}: {hint}")


def _by_name(parser: Parser[T], most: int, *, wildcard: bool) -> Parser[dict[str, T]]:
    def parse(cursor: Cursor) -> dict[str, T]:
        fields = cursor.fields()
        if len(fields) > most:
            raise cursor.fail(f"expected at most {most} names, got {len(fields)}")
        values: dict[str, T] = {}
        errors = []
        for written, child in fields.items():
            try:
                name = _name(written, child, wildcard=wildcard)
                if name in values:
                    raise child.fail("is given twice")
                values[name] = parser(child)
            except ConfigError as error:
                errors.append(error)
        if errors:
            raise combine_errors(errors)
        return values

    return with_schema(parse, {"type": ["object", "null"], "additionalProperties": schema_of(parser)})


def _addresses(parser: Parser[str], most: int) -> Parser[tuple[str, ...]]:
    def parse(cursor: Cursor) -> tuple[str, ...]:
        if not 0 < len(cursor.items()) <= most:
            raise cursor.fail(f"expected 1 to {most} addresses, got {len(cursor.items())}")
        return tuple(dict.fromkeys(list_of(parser)(cursor)))

    return with_schema(parse, schema_of(list_of(parser)))


def _host_address(cursor: Cursor) -> str:
    if "%" in (value := address(cursor)):
        raise cursor.fail("expected an address without a zone (%)")
    return value


def _target(cursor: Cursor) -> str:
    return _name(text(cursor), cursor, wildcard=True)


stub_domains = _by_name(_addresses(server_address, MAX_DNS_STUB_SERVERS), MAX_DNS_STUB_DOMAINS, wildcard=False)
hosts = _by_name(_addresses(with_schema(_host_address, schema_of(address)), MAX_DNS_ADDRESSES), MAX_DNS_NAMES, wildcard=True)
rewrites = _by_name(with_schema(_target, schema_of(text)), MAX_DNS_NAMES, wildcard=True)


def check(config: DnsConfig, cursor: Cursor) -> None:
    """Raise ConfigError where the entries contradict each other or the cluster's own names. cursor: `services.dns`."""
    size = len(json.dumps([config.stub_domains, config.hosts, config.rewrites]))
    if size > MAX_DNS_NAME_BYTES:
        raise cursor.fail(f"stubDomains, hosts and rewrites take {size} bytes, at most {MAX_DNS_NAME_BYTES}: move names to a stub domain")
    domain = config.domain.lower().rstrip(".")
    api = f"kubernetes.default.svc.{domain}"
    for name in config.stub_domains:
        if is_within(name, domain):
            raise _entry(cursor, "stubDomains", name).fail(f"is in the cluster's domain {domain}, which is never forwarded")
    sections: dict[str, Mapping[str, object]] = {"hosts": config.hosts, "rewrites": config.rewrites}
    for field, entries in sections.items():
        if (pattern := best_match(entries, api)) and is_within(pattern, domain):
            raise _entry(cursor, field, pattern).fail(f"would hide {api}; name single Services instead")
    patterns = {*config.hosts, *config.rewrites}
    for name in config.rewrites:
        if problem := _rewrite_problem(name, config, patterns):
            raise _entry(cursor, "rewrites", name).fail(problem)


def _rewrite_problem(name: str, config: DnsConfig, patterns: set[str]) -> str:
    if name in config.hosts:
        return "is in hosts too; keep one of the two"
    if config.rewrites[name].startswith(WILDCARD) and not name.startswith(WILDCARD):
        return "the target has a *, so the name needs one too"
    if config.rewrites[name] == name:
        return "is rewritten to itself"
    current = name
    for _ in range(MAX_DNS_ALIASES + 1):
        pattern = best_match(patterns, current)
        if pattern not in config.rewrites or not (current := rewritten(current, pattern, config.rewrites[pattern])):
            return ""
    return f"leads into a loop, or through more than {MAX_DNS_ALIASES} rewrites"


def _entry(section: Cursor, field: str, name: str) -> Cursor:
    return next(child for written, child in section.fields()[field].fields().items() if written.lower().removesuffix(".") == name)
