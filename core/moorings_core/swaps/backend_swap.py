"""The BackendSwap object, typed. Its schema is in swaps/api/backend_swap_crd.py. Pure."""

from collections.abc import Collection, Iterable, Mapping
from enum import StrEnum
from typing import Any, TypedDict, cast

from moorings_core.base.values.merge_patch import merge_patch
from moorings_core.config.parameters import SHARED
from moorings_core.config.storage_choice import OF_CLASS
from moorings_core.ports import objects
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.losses import Waiver
from moorings_core.ports.objects import Object

from .choice import Choice, Section

TIMED_OUT = "TimedOut"
CANCELLED = "Cancelled"
STEP_FAILED = "StepFailed"
UNVERIFIED = (Waiver.SKIP_PROBES, Waiver.SKIP_HEALTH_CHECK)
FORCED = {
    "network": (*UNVERIFIED, Waiver.ALLOW_UNOWNED_PODS, Waiver.ALLOW_PARTITION, Waiver.ALLOW_STRANDING),
    "services": UNVERIFIED,
    "dns": (*UNVERIFIED, Waiver.ALLOW_DNS_LOSS),
    "storage": (Waiver.ALLOW_UNOWNED_PODS,),
}
"""What the option `force` stands for in each port"""


class SwapFailed(MooringsError):
    """A step can't succeed. The text goes into the swap's status, so it says what failed, where, and what to do."""


class Phase(StrEnum):
    """Where a swap stands."""

    PENDING = "Pending"
    CHECKING = "Checking"
    PREPARING = "Preparing"
    SWITCHING = "Switching"
    VERIFYING = "Verifying"
    RETIRING = "Retiring"
    ROLLING_BACK = "RollingBack"
    COMPLETED = "Completed"
    REFUSED = "Refused"
    ROLLED_BACK = "RolledBack"
    FAILED = "Failed"

    @property
    def is_final(self) -> bool:
        """Whether the swap has ended."""
        return self in (Phase.COMPLETED, Phase.REFUSED, Phase.ROLLED_BACK, Phase.FAILED)


class Options(TypedDict, total=False):
    """How a port carries out a swap. The cluster file keeps none of it."""

    drainSeconds: float
    force: bool
    keepSeconds: int
    readAll: bool
    growVolumes: bool
    remove: bool
    skipProbes: bool
    skipHealthCheck: bool
    allowUnownedPods: bool
    allowPartition: bool
    allowDnsLoss: bool
    allowDataLoss: bool
    allowStranding: bool
    allowLocalVolumes: bool


class Spec(TypedDict, total=False):
    """What is asked for. Parameters and settings are merged into the present ones when the swap starts, unless `replace` is set."""

    port: str
    name: str
    backend: str
    parameters: Mapping[str, Any]
    settings: Mapping[str, Any]
    replace: bool
    dryRun: bool
    timeoutSeconds: float
    options: Options
    plan: Object


class Status(TypedDict, total=False):
    """What the controller has observed, and all that it needs to go on after a restart."""

    phase: str
    position: int
    source: Object
    target: Object
    reason: str
    message: str
    waitingFor: str
    notes: list[str]
    losses: list[Object]
    nodes: str
    nodeStates: dict[str, str]
    state: Object
    startTime: str
    deadline: str
    completionTime: str


def status_of(swap: Object) -> Status:
    """Return a swap's status; it is empty until the controller has seen the swap."""
    return cast("Status", objects.status_of(swap))


def phase_of(swap: Object) -> Phase:
    """Return a swap's phase."""
    return Phase(status_of(swap).get("phase", Phase.PENDING))


def section_of(spec: Spec) -> Section:
    """Return the section that a swap changes."""
    return Section(spec["port"], spec.get("name", ""))


def last_effective(swaps: Iterable[Object]) -> dict[Section, Object]:
    """Return each section's last swap that has changed it, or may still do so."""
    return last_begun(swap for swap in swaps if phase_of(swap) is not Phase.ROLLED_BACK)


def last_begun(swaps: Iterable[Object]) -> dict[Section, Object]:
    """Return each section's last swap that is neither a dry run nor refused."""
    begun = [swap for swap in swaps if not swap["spec"].get("dryRun") and phase_of(swap) is not Phase.REFUSED]
    begun.sort(key=lambda swap: status_of(swap).get("position", float("inf")))
    return {section_of(swap["spec"]): swap for swap in begun}


def waivers_of(spec: Spec) -> frozenset[Waiver]:
    """Return the guards that a swap's options switch off."""
    options: Mapping[str, object] = spec.get("options", {})
    forced = FORCED.get(spec["port"], ()) if options.get("force") else ()
    return frozenset(waiver for waiver in Waiver if options.get(waiver) or waiver in forced)


def waiver_options(waivers: Collection[Waiver]) -> Options:
    """Return the options that switch these guards off, as far as swaps have them."""
    return cast("Options", {waiver.value: True for waiver in waivers if waiver in Options.__annotations__})


def target_of(spec: Spec, source: Choice) -> Choice:
    """Return what a swap leads to from the present choice. Another backend starts without parameters, unless the port shares them."""
    if spec.get("options", {}).get("remove"):
        return Choice()
    backend = spec.get("backend") or source.backend
    base = Choice() if spec.get("replace") else source
    parameters = base.parameters if backend == source.backend or spec["port"] in (*SHARED, "services") else {}
    if spec["port"] == "storage" and backend != source.backend:
        parameters = {name: value for name, value in base.parameters.items() if name in OF_CLASS}  # Retain must not turn into Delete
    return Choice(backend, merge_patch(parameters, spec.get("parameters", {})), merge_patch(base.settings, spec.get("settings", {})))
