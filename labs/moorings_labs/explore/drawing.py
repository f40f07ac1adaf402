"""Draws rounds from a seed, and prefers what it has not drawn. Pure: the same seed and families give the same rounds."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from random import Random

from .catalog import Family
from .steps import Round, Step

SIZES = {1: 2, 2: 4, 3: 3, 4: 1}
"""The weights of the numbers of steps in a round"""
DURATIONS = {1: 2, 2: 2, 4: 3, 8: 2, 16: 1.5}
"""The weights of seconds. The longest outlasts usual leases and timeouts"""
OPERATION_SECONDS = 3.0
"""About how long a step without a duration is under way"""
CANDIDATES = 4
MAX_ATTEMPTS = 50
PEER_CHANCE = 0.5
Pair = tuple[str, str]


def pair_of(first: Step, second: Step) -> Pair:
    """Return the varieties of two steps, whatever their order."""
    return min(first.variety, second.variety), max(first.variety, second.variety)


def setting_of(step: Step) -> tuple[str, str] | None:
    """Return what a swap sets, and to which backend; None for other steps."""
    if step.kind == "swap-storage":
        return f"storage {step.target}", str(step.options["backend"])
    if step.kind in ("swap-network", "swap-proxy"):
        return step.kind.removeprefix("swap-"), step.target
    return None


class Drawer:
    """The source of all rounds of a search."""

    def __init__(self, seed: int, families: Sequence[Family], settings: Mapping[str, str]) -> None:
        """settings: the backends of a new lab, with the keys of `setting_of`."""
        self._random = Random(seed)
        self._families = families
        self._initial_settings = settings
        self._settings = dict(settings)
        self._singles = Counter[Pair]()
        self._pairs = Counter[Pair]()

    def begin_run(self) -> None:
        """Note that the next round is played in a new lab."""
        self._settings = dict(self._initial_settings)

    def draw(self) -> Round:
        """Return a round, which is empty only if no step would change anything. Each step begins while an earlier one is under way."""
        steps: list[Step] = []
        for _ in range(self._weighted(SIZES)):
            candidates = self._candidates(steps)
            if not candidates:
                break
            step = min(candidates, key=lambda candidate: self._familiarity(candidate, steps))
            self._singles[step.variety, step.target] += 1
            self._pairs.update(pair_of(step, other) for other in steps)
            if setting := setting_of(step):
                self._settings.update([setting])
            steps.append(step.timed(self._start(steps), step.duration))
        return sorted(steps, key=lambda step: step.at)

    def _candidates(self, chosen: Round) -> list[Step]:
        candidates: list[Step] = []
        for _ in range(MAX_ATTEMPTS):
            step = self._any_step()
            if not self._is_pointless(step, chosen):
                candidates.append(step)
            if len(candidates) == CANDIDATES:
                break
        return candidates

    def _any_step(self) -> Step:
        random = self._random
        (family,) = random.choices(self._families, [each.weight for each in self._families])
        target = random.choice(family.targets)
        peers = [peer for peer in family.peers if peer != target]
        peer = {"peer": random.choice(peers)} if peers and random.random() < PEER_CHANCE else {}
        step = family.step(target, {**peer, **random.choice(family.variants)})
        return step.timed(0, self._weighted(DURATIONS) if family.lasts else 0)

    def _is_pointless(self, step: Step, chosen: Round) -> bool:
        """Two swaps of one port in a round would race, so that the backend afterwards is unknown."""
        if setting := setting_of(step):
            name, backend = setting
            return self._settings.get(name) == backend or any((setting_of(other) or ("",))[0] == name for other in chosen)
        return any((other.variety, other.target) == (step.variety, step.target) for other in chosen)

    def _familiarity(self, step: Step, chosen: Round) -> int:
        return self._singles[step.variety, step.target] + sum(self._pairs[pair_of(step, other)] for other in chosen)

    def _start(self, chosen: Round) -> float:
        if not chosen:
            return 0
        other = self._random.choice(chosen)
        return round(other.at + self._random.uniform(0, 0.8) * (other.duration or OPERATION_SECONDS), 1)

    def _weighted(self, weights: Mapping[int, float]) -> int:
        return self._random.choices(list(weights), list(weights.values()))[0]
