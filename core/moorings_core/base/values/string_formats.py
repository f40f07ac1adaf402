"""String formats that validation checks. Source: kube-openapi pkg/validation/strfmt; unknown formats are not checked."""

from __future__ import annotations

import datetime
import ipaddress
import re
from collections.abc import Callable
from functools import partial
from urllib.parse import urlsplit

from . import names
from .lenient import accepts

_TIME = re.compile(r"([01][0-9]|2[0-3]):[0-5][0-9]:[0-5][0-9](.[0-9]+)?(z|[+-][0-9]{2}:[0-9]{2})")
_BYTE = re.compile(r"([A-Za-z0-9+/]{4})*([A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=|[A-Za-z0-9+/]{4})")
_UUID = re.compile(r"(?i)[0-9a-f]{8}-?[0-9a-f]{4}-?[0-9a-f]{4}-?[0-9a-f]{4}-?[0-9a-f]{12}")
_DURATION = re.compile(r"[+-]?(0|(\d+(\.\d*)?|\.\d+)(ns|us|µs|ms|s|m|h|d|w)((\d+(\.\d*)?|\.\d+)(ns|us|µs|ms|s|m|h|d|w))*)")
_HOSTNAME = re.compile(r"[A-Za-z0-9]([-A-Za-z0-9]{0,61}[A-Za-z0-9])?(\.[A-Za-z0-9]([-A-Za-z0-9]{0,61}[A-Za-z0-9])?)*\.?")
_MAC = re.compile(r"(?i)([0-9a-f]{2}[:-]){5}[0-9a-f]{2}|([0-9a-f]{4}\.){2}[0-9a-f]{4}")
_EMAIL = re.compile(r"[^@\s]+@[^@\s]+")


def _date(text: str) -> object:
    if not re.fullmatch(r"[0-9]{4}-[0-9]{2}-[0-9]{2}", text):
        raise ValueError(text)
    return datetime.date.fromisoformat(text)


_is_date = partial(accepts, _date)


def _is_moment(text: str) -> bool:
    day, _, time = text.lower().partition("t")
    return _is_date(day) and _TIME.fullmatch(time) is not None


def _uuid(version: int) -> Callable[[str], bool]:
    form = re.compile(rf"(?i)[0-9a-f]{{8}}-?[0-9a-f]{{4}}-?{version}[0-9a-f]{{3}}-?[0-9a-f]{{4}}-?[0-9a-f]{{12}}")
    return lambda text: form.fullmatch(text) is not None


def _matches(form: re.Pattern[str]) -> Callable[[str], bool]:
    return lambda text: form.fullmatch(text) is not None


def _network(text: str) -> object:
    if "/" not in text:
        raise ValueError(text)
    return ipaddress.ip_interface(text)


def _uri(text: str) -> object:
    if not text.startswith("/") and not urlsplit(text).scheme:
        raise ValueError(text)
    return text


FORMATS: dict[str, Callable[[str], bool]] = {
    "datetime": _is_moment,
    "date": _is_date,
    "duration": _matches(_DURATION),
    "byte": _matches(_BYTE),
    "ipv4": partial(accepts, ipaddress.IPv4Address),
    "ipv6": partial(accepts, ipaddress.IPv6Address),
    "cidr": partial(accepts, _network),
    "uri": partial(accepts, _uri),
    "uuid": _matches(_UUID),
    "uuid3": _uuid(3),
    "uuid4": _uuid(4),
    "uuid5": _uuid(5),
    "hostname": _matches(_HOSTNAME),
    "mac": _matches(_MAC),
    "email": _matches(_EMAIL),
    "k8sshortname": lambda text: not names.label(text),
    "k8slongname": lambda text: not names.subdomain(text),
}
"""By name without dashes, as upstream compares them"""
