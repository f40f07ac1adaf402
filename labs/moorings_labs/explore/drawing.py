"""Draws rounds from a seed, and prefers what it has not drawn. Pure: the same seed and families give the same rounds."""

from collections import Counter
from collections.abc import Mapping, Sequence
from random import Random

from moorings_core.swaps.choice import Section

from . import openings
from .catalog import MAX_GROUP, Family, is_of_application
from .excuses import Effect, Subject, effect_of, subjects_of
from .inventory import Inventory
from .steps import SWAPS, Round, Step, swap_of

SIZES = {1: 1, 2: 2, 3: 3, 4: 4}
"""The weights of the numbers of steps in a round"""
DURATIONS = {1: 2, 2: 2, 4: 3, 8: 2, 16: 1.5}
"""The weights of seconds"""
FAILOVER_SECONDS = 45
"""For some faults of replicas. It outlasts usual failovers: Redis Sentinel and Patroni begin theirs after 30 s"""
FAILOVER_WEIGHT = 1
MAX_GAP = 4.0
"""Between the starts of two steps, and about how long one without a duration is under way"""
FIRST_DURATIONS = {8: 1, 16: 1}
"""For a situation's first step, which may stay the only one. A long fault shows more"""
CLEAR_SHARE = 0.75
"""Of rounds, in which no step hides another's failures, as an outage does by explaining every failed request"""
CANDIDATES = 6
MAX_ATTEMPTS = 50
PEER_CHANCE = 0.5
Pair = tuple[str, str]
Situation = tuple[str, str, frozenset[Subject]]
"""A variety, its target unless that is a device, and what it explains"""


def pair_of(first: Step, second: Step) -> Pair:
    """Return the varieties of two steps, whatever their order."""
    return min(first.variety, second.variety), max(first.variety, second.variety)


class Drawer:
    """The source of all rounds of a search."""

    def __init__(
        self, seed: int, families: Sequence[Family], settings: Mapping[Section, str], inventory: Inventory, durations: Sequence[float] = ()
    ) -> None:
        """settings: the backends of a new lab. durations: the seconds to draw from, instead of the usual ones."""
        self._durations = durations
        self._inventory = inventory
        self._situations = Counter[Situation]()
        """those that no other step of their round has hidden"""
        self._random = Random(seed)
        self._families = families
        self._initial_settings = settings
        self._settings = dict(settings)
        self._singles = Counter[Pair]()
        self._pairs = Counter[Pair]()
        self._last_round: Round = []
        self._openings = openings.plan(self._random, inventory, families, max(durations, default=FAILOVER_SECONDS))
        self._was_opening = False

    def begin_run(self) -> None:
        """Note that the next round is played in a new lab."""
        self._settings = dict(self._initial_settings)
        self._last_round = []

    def draw(self) -> Round:
        """Return a round, which is empty only if no step would change anything. Each step begins while an earlier one is under way."""
        steps = self._opening() or self._on_next_replica() or self._overlapping()
        hidden = self._hidden(steps)
        self._situations.update(self._situation(step) for step in steps if step not in hidden)
        self._last_round = sorted(steps, key=lambda step: step.at)
        return self._last_round

    def _opening(self) -> Round:
        waiting = self._openings.first or ([] if self._was_opening else self._openings.later)
        self._was_opening = bool(waiting)
        return [waiting.pop(0)] if waiting else []

    def _on_next_replica(self) -> Round:
        """Only one replica leads. Unless the check file says which, a lasting fault goes round until it has hit each in a clear round."""
        for step in self._last_round:
            replicas = self._inventory.replicas.get(step.target, 0)
            is_blind = step.options.keys() == {"replica"} and step.target not in self._inventory.with_leaders
            if is_blind and step.duration and replicas <= MAX_GROUP:
                number = (int(step.options["replica"]) + 1) % replicas
                following = Step(step.kind, step.target, duration=step.duration, replica=number)
                if not self._situations[self._situation(following)]:
                    return [following]
        return []

    def _overlapping(self) -> Round:
        steps: list[Step] = []
        is_clear = self._random.random() < CLEAR_SHARE
        for _ in range(self._weighted(SIZES)):
            candidates = self._candidates(steps, is_clear=is_clear)
            if not candidates:
                break
            step = min(candidates, key=lambda candidate: self._familiarity(candidate, steps))
            self._singles[step.variety, step.target] += 1
            self._pairs.update(pair_of(step, other) for other in steps)
            if step.kind in SWAPS:
                section, choice = swap_of(step)
                self._settings[section] = choice.backend
            steps.append(step.timed(self._start(steps), self._duration(step) if step.duration else 0))
        return steps

    def _candidates(self, chosen: Round, *, is_clear: bool) -> list[Step]:
        """All are for the application or all for the cluster, or the cluster's many kinds would win by being unfamiliar."""
        is_own = is_of_application(self._any_step(self._families).target, self._inventory)
        alike = [family for family in self._families if is_of_application(family.targets[0], self._inventory) == is_own]
        return self._candidates_of(alike, chosen, is_clear) or self._candidates_of(self._families, chosen, is_clear)

    def _candidates_of(self, families: Sequence[Family], chosen: Round, is_clear: bool) -> list[Step]:
        candidates: list[Step] = []
        for _ in range(MAX_ATTEMPTS):
            step = self._any_step(families)
            if not self._is_pointless(step, chosen) and not (is_clear and self._hidden([*chosen, step])):
                candidates.append(step)
            if len(candidates) == CANDIDATES:
                break
        return candidates

    def _any_step(self, families: Sequence[Family]) -> Step:
        """Its duration only says whether it lasts."""
        random = self._random
        (family,) = random.choices(families, [each.weight for each in families])
        target = random.choice(family.targets)
        peers = [peer for peer in family.peers if peer != target]
        peer = {"peer": random.choice(peers)} if peers and random.random() < PEER_CHANCE else {}
        step = family.step(target, {**peer, **random.choice(family.variants)})
        return step.timed(0, 1 if family.lasts else 0)

    def _duration(self, step: Step) -> float:
        is_first = not self._situations[self._situation(step)]
        if self._durations:
            return max(self._durations) if is_first else self._random.choice(self._durations)
        weights = FIRST_DURATIONS if is_first else DURATIONS
        may_fail_over = "replica" in step.options and step.kind in ("partition", "freeze")
        return self._weighted({**weights, FAILOVER_SECONDS: FAILOVER_WEIGHT} if may_fail_over else weights)

    def _is_pointless(self, step: Step, chosen: Round) -> bool:
        """Two swaps of one port in a round would race, so that the backend afterwards is unknown."""
        if step.kind in SWAPS:
            section, choice = swap_of(step)
            swapped = [swap_of(other)[0] for other in chosen if other.kind in SWAPS]
            return self._settings.get(section) == choice.backend or section in swapped
        if step.kind == "swap-ranges":
            return any(other.kind == step.kind for other in chosen)
        return any((other.variety, other.target) == (step.variety, step.target) for other in chosen)

    def _explained(self, steps: Round) -> frozenset[Subject]:
        """The application is left out, because the user's checks hold under any step. The user's steps may meet all others."""
        effects = Effect.NONE
        for step in steps:
            if step.target:
                effects |= effect_of(step, self._inventory)
        return subjects_of(effects) - {Subject.APPLICATION}

    def _situation(self, step: Step) -> Situation:
        is_device = step.target in (*self._inventory.machines, *self._inventory.devices)
        parts = [str(step.options.get(name, "")) for name in ("replica", "share", "container")]
        target = "" if is_device else " ".join((step.target, *parts))
        return step.variety, target, self._explained([step])

    def _hidden(self, steps: Round) -> list[Step]:
        """Return the steps whose round explains failures that would be findings if they were alone."""
        explained = self._explained(steps) & {Subject.CANARIES, Subject.RULES}
        return [step for step in steps if explained and step.target and explained - self._explained([step])]

    def _familiarity(self, step: Step, chosen: Round) -> tuple[int, int]:
        combinations = self._singles[step.variety, step.target] + sum(self._pairs[pair_of(step, other)] for other in chosen)
        return self._situations[self._situation(step)], combinations

    def _start(self, chosen: Round) -> float:
        if not chosen:
            return 0
        other = self._random.choice(chosen)
        return round(other.at + self._random.uniform(0, 0.8) * min(other.duration or MAX_GAP, MAX_GAP), 1)

    def _weighted(self, weights: Mapping[int, float]) -> int:
        return self._random.choices(list(weights), list(weights.values()))[0]
