"""The options of faults: the keywords of `Cluster.fault`, from which `moorings fault` derives its flags."""

import math
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field, replace
from typing import Annotated, TypedDict

from moorings_core.base.values.durations import flag_seconds, with_unit

MAX_SKEW_SECONDS = 20 * 365 * 86400
MAX_DURATION_DAYS = 30


@dataclass(frozen=True, slots=True)
class Number:
    """A parser of numbers in a range. With the unit "%" it allows that sign, and with "s" any duration."""

    minimum: float
    maximum: float | None = None
    unit: str = ""
    is_whole: bool = False

    def __call__(self, text: str) -> float:
        """Return the number. Raises ValueError."""
        number = _signed_seconds(text) if self.unit == "s" else float(text.removesuffix(self.unit))
        maximum = self.maximum or math.inf
        if not self.minimum <= number <= maximum:
            raise ValueError(f"expected a number from {self.minimum} to {maximum}, got {text[:40]!r}")
        if self.is_whole and not number.is_integer():
            raise ValueError(f"expected a whole number, got {text[:40]!r}")
        return int(number) if self.is_whole else number


@dataclass(frozen=True, slots=True)
class Choice:
    """A parser of one of some words, in any case."""

    words: tuple[str, ...]
    synonyms: Mapping[str, str] = field(default_factory=dict)

    def __call__(self, text: str) -> str:
        """Return the word. Raises ValueError."""
        word = self.synonyms.get(text, text).casefold()
        if word not in self.words:
            raise ValueError(f"{text!r} is not one of {', '.join(map(repr, self.words))}.")
        return word


@dataclass(frozen=True, slots=True)
class Option:
    """The declaration of an option. Its parser raises ValueError for a wrong text; `bool` marks an option without a value."""

    parser: Callable[[str], object]
    help: str
    default: object = None
    is_required: bool = False
    metavar: str | None = None


def _signed_seconds(text: str) -> float:
    with suppress(ValueError):
        return float(text)
    seconds = flag_seconds(text.removeprefix("-"))
    if seconds is None:
        raise ValueError(f"expected a duration such as 30s or 2m, or a number of seconds, got {text[:40]!r}")
    return float(-seconds if text.startswith("-") else seconds)


def _duration(text: str) -> float:
    seconds = _signed_seconds(text)
    if not 0 < seconds <= MAX_DURATION_DAYS * 86400:
        raise ValueError(f"expected a duration above 0 and up to {MAX_DURATION_DAYS}d, such as 30s, got {text[:40]!r}")
    return seconds


def _filter(text: str) -> str:
    if not text:
        raise ValueError("it is empty; leave it out to affect all")
    return text


def _offset(text: str) -> str:
    return str(int(text))  # as a text, since 0 is not the default


_PID = Number(1, is_whole=True)
_PERIOD = Number(0.1, 86400, "s")
_SKEW = Number(-MAX_SKEW_SECONDS, MAX_SKEW_SECONDS, "s", is_whole=True)
_ANSWERS = Choice(("servfail", "nxdomain", "refused", "timeout"))
_OF_UPSTREAM = ("etcd", "apiserver", "controller-manager", "scheduler", "controller", "kubelet")
_PROGRAMS = Choice(("server", "agent", "containerd", "ceph-mon", "ceph-osd", "ceph-mds", *_OF_UPSTREAM))
_SHARES = Choice(("one", "minority", "majority", "all", "others", "bridge"))
_CLIENTS = Choice(("both", "chosen", "others"))
_DRIFT = Number(-99, 1000, "%")
_SHARE_HELP = "affect this share of the target's pods, beginning with --replica; on the network, between them and the rest"
_PEER_HELP = "affect only traffic with this target or address range; default: all traffic, including this machine's"


class FaultOptions(TypedDict, total=False):
    """The options of `moorings fault`, with _ for -. A duration is a number of seconds, or a text such as "300ms"."""

    namespace: Annotated[str, Option(str, "the namespace of the target pods", default="default")]
    duration: Annotated[
        str | float, Option(_duration, "heal the fault after this time, such as 30s; default: wait for `moorings fault heal`")
    ]
    owner: Annotated[int, Option(_PID, "heal the fault when this process exits, such as a script's $$", metavar="PID")]
    peer: Annotated[str, Option(str, _PEER_HELP, default="", metavar="TARGET")]
    port: Annotated[int | str, Option(_filter, "affect only traffic to and from these ports, such as 5432, udp/53 or 80,8000-8099")]
    one_way: Annotated[bool, Option(bool, "affect only the packets that the target sends", default=False)]
    every: Annotated[str | float, Option(_PERIOD, "flap with this period: the fault is on for its first half, and off for the second")]
    percent: Annotated[float | str, Option(Number(0.0001, 100, "%"), "the percentage of")]
    delay: Annotated[str | float, Option(with_unit, "the delay to add in each direction", default="100ms")]
    jitter: Annotated[str | float, Option(with_unit, "how much the delay varies, such as 5ms")]
    rate: Annotated[str, Option(str, "the bandwidth per link and direction, such as 10Mbit", is_required=True)]
    mtu: Annotated[int, Option(int, "the size of the largest IP packet that passes, in bytes", is_required=True)]
    domain: Annotated[str, Option(_filter, "affect only names that begin with these labels, such as db or *.example.com; default: all")]
    answer: Annotated[str, Option(_ANSWERS, "what the pods get", default="servfail")]
    program: Annotated[str, Option(_PROGRAMS, "affect only this program; default: the whole node")]
    component: Annotated[str, Option(str, "to test moorings itself: affect only this component of the agent")]
    milliseconds: Annotated[int, Option(Number(1, 60_000, is_whole=True), "the delay per disk request or sync", default=50)]
    seconds: Annotated[int | str, Option(_SKEW, "the offset in seconds; a negative value sets the clock back", default=90)]
    system: Annotated[bool, Option(bool, "also limit the memory of the agent and containerd", default=False)]
    file: Annotated[str, Option(str, "the file's path: in the container, with wildcards, or below the node's directory", is_required=True)]
    replica: Annotated[int | str, Option(_filter, "affect only this pod of the target: its number from 0, its name or its address")]
    share: Annotated[str, Option(_SHARES, _SHARE_HELP)]
    clients: Annotated[str, Option(_CLIENTS, "with --share: the side that other pods and hosts still reach; default: both")]
    container: Annotated[str, Option(_filter, "affect only this container of the pods; default: all")]
    volume: Annotated[str, Option(_filter, "for pods: where the volume is mounted; default: their only one", metavar="PATH")]
    drift: Annotated[float | str, Option(_DRIFT, "for pods: the percentage by which the clock also runs fast, or slow if negative")]
    offset: Annotated[int, Option(_offset, "for pods: the byte, counted from the end if negative; default: the middle", metavar="INTEGER")]
    dry_run: bool


def declared(name: str) -> Option:
    """Return the declaration of a keyword."""
    option: Option = FaultOptions.__annotations__[name].__metadata__[0]
    return option


def flag(name: str) -> str:
    """Return a keyword's spelling on the command line."""
    return f"--{name.replace('_', '-')}"


def _options(*names: str, **variants: Option) -> dict[str, Option]:
    return {name: declared(name) for name in ("namespace", "duration", "owner", *names)} | variants


def _percent(default: int, subject: str) -> Option:
    option = declared("percent")
    return replace(option, default=default, help=f"{option.help} {subject}")


def _component(*names: str, is_required: bool = False) -> Option:
    return replace(declared("component"), parser=Choice(names, {"services": "proxy"}), is_required=is_required)


_REPLICAS = ("replica", "share")
_CONTAINERS = (*_REPLICAS, "container")
_VOLUMES = (*_REPLICAS, "volume")
_TRAFFIC = ("peer", "port", "one_way", "every", *_REPLICAS, "clients")
OPTIONS_BY_KIND = {
    "partition": _options(*_TRAFFIC, component=_component("cni", "csi", "dns")),
    "reject": _options(*_TRAFFIC),
    "reset": _options(*_TRAFFIC, percent=_percent(100, "writes that reset their connection")),
    "loss": _options(*_TRAFFIC, percent=_percent(20, "packets to drop in each direction"), component=_component("dns")),
    "delay": _options("delay", "jitter", *_TRAFFIC),
    "rate": _options("rate", *_TRAFFIC),
    "corrupt": _options(*_TRAFFIC, percent=_percent(20, "packets to corrupt in each direction")),
    "duplicate": _options(*_TRAFFIC, percent=_percent(20, "packets to duplicate in each direction")),
    "reorder": _options(
        *_TRAFFIC,
        percent=_percent(20, "packets to hold back in each direction"),
        delay=replace(declared("delay"), default="20ms", help="how long they are held back"),
    ),
    "dns": _options("domain", "answer", "every", *_REPLICAS, percent=_percent(100, "responses to affect")),
    "black-hole": _options(*_TRAFFIC, "mtu"),
    "mtu": _options("mtu", "every", *_REPLICAS),
    "link-down": _options("every"),
    "kill": _options("program", *_CONTAINERS),
    "freeze": _options("program", *_CONTAINERS),
    "memory": _options("system", *_REPLICAS),
    "cpu": _options(*_CONTAINERS, percent=replace(_percent(5, "one core that each container gets"), parser=Number(1, 100, "%"))),
    "clock": _options("seconds", "drift", "every", *_CONTAINERS),
    "power-cut": _options(*_REPLICAS),
    "disk-full": _options("program", *_VOLUMES, component=_component("cni", "csi")),
    "io-error": _options("program", *_VOLUMES, component=_component("cni", "csi")),
    "slow-disk": _options("program", "milliseconds", *_VOLUMES, component=_component("cni", "csi")),
    "preempt": _options(),
    "zone-down": _options(),
    "quota": _options(),
    "deny": _options(),
    "throttle": _options(percent=replace(_percent(50, "API calls to refuse"), parser=Number(1, 100, "%", is_whole=True))),
    "truncate": _options("file", "offset", *_CONTAINERS, program=replace(declared("program"), help="for a node: the file's program")),
    "bit-flip": _options("file", "offset", *_CONTAINERS),
    "flush": _options(component=_component("cni", "csi", "proxy", is_required=True)),
}
