"""Which failures the steps of a round explain, and for how long. Pure."""

import math
from dataclasses import dataclass, field
from enum import Enum, Flag, auto
from functools import cache

from moorings_labs import name_grammar

from . import canaries
from .inventory import Inventory
from .steps import Step

SEAMLESS = ("swap-network", "swap-proxy")
RESTARTING = ("kill", "power-cut", "io-error", "clock")
SILENCING = ("partition", "reject", "link-down", "kill", "freeze", "power-cut")
"""A server then misses all nodes at once, and evicts nothing. If it misses them one by one, it replaces their pods"""
REBOOTING = ("power-cut", "io-error")
"""With pods as their target, these restart the pods' nodes"""
SILENT_SECONDS = 30
"""After which a node of the default profile may count as lost, given the period of its heartbeats and its time to recover"""
STORAGE_OPERATIONS = ("swap-storage", "move", "backup")


class Effect(Flag):
    """What a step may do."""

    NONE = 0
    DISTURBANCE = auto()
    """anything that an application may notice"""
    OUTAGE = auto()
    """packets between pods are lost"""
    STALENESS = auto()
    """running pods are not affected, but nodes don't learn of changes"""
    CHURN = auto()
    """the canaries' endpoints change"""
    FLUSH = auto()
    """a node's rules are deleted"""
    RESTART = auto()
    """an agent ends, and with it the guard of those rules"""


class Subject(Enum):
    """What may fail."""

    APPLICATION = auto()
    CANARIES = auto()
    DNS_QUERY = auto()
    """one that a killed agent has read"""
    RULES = auto()
    """those that deny connections and clear text"""


def effect_of(step: Step, inventory: Inventory) -> Effect:
    """Return what a step may do. One without a target is the user's, and may do anything."""
    if not step.target:
        return Effect.DISTURBANCE | Effect.OUTAGE | Effect.STALENESS
    is_canary = step.target.startswith(f"{canaries.NAMESPACE}/")
    if step.kind in SEAMLESS:
        return Effect.NONE
    if step.kind in ("rollout", "delete-pod") and is_canary:
        return Effect.CHURN
    if step.kind == "rollout" and "deploy" in step.target.split("/")[:-1] and step.target not in inventory.recreated:
        return Effect.NONE
    if step.kind == "swap-ranges":  # a renewal also evicts the pods from which the canaries' requests come
        return Effect.NONE if step.target == "add" else Effect.DISTURBANCE | Effect.CHURN | Effect.OUTAGE
    if step.kind == "drain":
        return Effect.DISTURBANCE | Effect.CHURN
    if step.kind in REBOOTING and name_grammar.parse(step.target):
        return Effect.DISTURBANCE | Effect.STALENESS | Effect.OUTAGE | Effect.RESTART
    if step.kind in STORAGE_OPERATIONS or name_grammar.parse(step.target):
        return Effect.DISTURBANCE
    if step.kind == "flush":
        return Effect.DISTURBANCE | Effect.OUTAGE | Effect.FLUSH
    return Effect.DISTURBANCE | _effect_on_machine(step, inventory)


def _effect_on_machine(step: Step, inventory: Inventory) -> Effect:
    program = str(step.options.get("program", ""))
    if program.startswith("ceph"):
        return Effect.NONE
    may_lose_nodes = inventory.has_short_timers or step.duration > SILENT_SECONDS
    if program in inventory.server_programs or (step.target in inventory.servers and step.target not in inventory.nodes):
        is_partial = step.kind not in SILENCING or "peer" in step.options or "every" in step.options
        may_lose_pods = may_lose_nodes and (is_partial or not inventory.keeps_pods_ready)
        return Effect.STALENESS | Effect.CHURN if may_lose_pods else Effect.STALENESS
    restart = Effect.RESTART if step.kind in RESTARTING and program in ("", "agent") else Effect.NONE
    if (program or step.kind == "clock") and not (may_lose_nodes and step.duration):
        return Effect.STALENESS | restart
    return Effect.STALENESS | Effect.OUTAGE | restart


@cache
def subjects_of(effects: Effect) -> frozenset[Subject]:
    """Return what the combined effects of a round explain."""
    rules = {
        Subject.APPLICATION: Effect.DISTURBANCE in effects,
        Subject.CANARIES: Effect.OUTAGE in effects or (Effect.STALENESS | Effect.CHURN) in effects,
        Subject.DNS_QUERY: Effect.STALENESS in effects,
        Subject.RULES: (Effect.FLUSH | Effect.RESTART) in effects,
    }
    return frozenset(subject for subject, applies in rules.items() if applies)


@dataclass(slots=True)
class _Window:
    subject: Subject
    start: float
    end: float = math.inf


@dataclass(slots=True)
class Excuses:
    """The times in which failures are explained: from the start of a step until the lab has recovered from its round."""

    _effects: Effect = Effect.NONE
    _windows: list[_Window] = field(default_factory=list)

    def add(self, effect: Effect, now: float) -> None:
        """Note that a step begins."""
        self._effects |= effect
        self._windows += [_Window(subject, now) for subject in subjects_of(self._effects)]

    def close(self, now: float) -> None:
        """Note that the lab has recovered."""
        self._effects = Effect.NONE
        for window in self._windows:
            window.end = min(window.end, now)

    def explain(self, subject: Subject, start: float, end: float) -> bool:
        """Whether a request between two times may have failed."""
        return any(window.subject is subject and start <= window.end and window.start <= end for window in self._windows)
