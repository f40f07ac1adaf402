"""One Stage: which objects it selects, its weight and its delay. Source: kwok's pkg/utils/lifecycle/lifecycle.go and value_*_from.go."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Any, NamedTuple

from goduration import Duration

from moorings_core.kubernetes.simulated_nodes.clock import unix_time
from moorings_core.kubernetes.simulated_nodes.errors import StageError
from moorings_core.kubernetes.simulated_nodes.kinds import built_in_kinds, kind_name, may_be_custom, suggestion
from moorings_core.kubernetes.simulated_nodes.pod_rules import has_labels
from moorings_core.ports.objects import Object
from moorings_core.ports.simulation import Span

from .fields import Fields
from .other_objects import Applying
from .queries import Answers, Query, Requirement, query_from, requirement
from .steps import Action, actions

API_VERSION = "kwok.x-k8s.io/v1alpha1"
SPEC = ("resourceRef", "selector", "weight", "weightFrom", "delay", "next", "steps", "immediateNextStage")
DELAY = ("durationMilliseconds", "durationFrom", "jitterDurationMilliseconds", "jitterDurationFrom")


class Selector(NamedTuple):
    """What an object has to meet."""

    labels: Mapping[str, str]
    annotations: Mapping[str, str]
    requirements: Sequence[Requirement]


class Wait(NamedTuple):
    """Seconds that a query gives, as a Go duration or as a time, else the default ones. None: there are none."""

    default: float | None
    query: Query

    def seconds(self, answers: Answers, now: float) -> float | None:
        """Return them for an object."""
        found = next(iter(answers[self.query]), None)
        if found == "":
            return None
        if isinstance(found, str):
            with suppress(ValueError):
                return unix_time(found) - now if "T" in found else Duration.parse(found).nanoseconds / 1e9
        return self.default


class Stage(NamedTuple):
    """A compiled Stage. kind: a `kind_name`. path: its spec, for errors. selector None: it selects nothing."""

    name: str
    kind: str
    path: str
    selector: Selector | None
    default_weight: int
    weight_query: Query
    wait: Wait
    jitter: Wait
    actions: Sequence[Action]

    def reference(self) -> Object:
        """Return what an event about it refers to."""
        return {"apiVersion": API_VERSION, "kind": "Stage", "metadata": {"name": self.name}}

    def needs_definitions(self) -> bool:
        """Whether it may concern a custom kind: that of an `apply` is known only when the template is rendered."""
        return self.kind not in built_in_kinds() or any(isinstance(action, Applying) for action in self.actions)

    def queries(self) -> Iterator[Query]:
        """Yield its jq programs and CEL expressions."""
        yield from (each.query for each in (self.selector.requirements if self.selector else ()))
        yield from (self.weight_query, self.wait.query, self.jitter.query)

    def selects(self, metadata: Object, answers: Answers) -> bool:
        """Whether it applies to an object."""
        if self.selector is None:
            return False
        labels, annotations, requirements = self.selector
        annotated = annotations.items() <= (metadata.get("annotations") or {}).items()
        return annotated and has_labels(metadata, labels) and all(each.matches(answers) for each in requirements)

    def weight(self, answers: Answers) -> int | None:
        """Return its weight for an object, None where the query gives text that is no number."""
        found = next(iter(answers[self.weight_query]), None)
        if isinstance(found, str):
            with suppress(ValueError):
                return int(found, 0)
            return None
        return int(found) if isinstance(found, int | float) and not isinstance(found, bool) else self.default_weight

    def delay(self, answers: Answers, now: float) -> Span:
        """Return the range of its delay for an object: from the duration to the jitter, or the jitter where that is shorter."""
        least, most = self.wait.seconds(answers, now), self.jitter.seconds(answers, now)
        if least is None:
            return Span()
        return Span(least, least) if most is None else Span(min(least, most), most)


def parse_stage(document: Any, where: str) -> Stage:
    """Compile a Stage object. where: its place, for errors. Raises StageError."""
    if not isinstance(document, dict) or (document.get("apiVersion"), document.get("kind")) != (API_VERSION, "Stage"):
        raise StageError(f"{where}: expected an object with apiVersion {API_VERSION} and kind Stage")
    name = metadata.get("name") if isinstance(metadata := document.get("metadata"), dict) else None
    if not isinstance(name, str) or not name:
        raise StageError(f"{where}: expected a field metadata.name")
    spec = Fields(document.get("spec"), f"{where}: stage {name}: spec", *SPEC)
    kind, delay = _kind(spec), spec.inner("delay", *DELAY)
    spec.get("immediateNextStage", False)  # every next stage is immediate: the watch brings the change at once
    waits = _wait(delay, "duration", 0, kind), _wait(delay, "jitterDuration", None, kind)
    weights = spec.get("weight", 0), query_from(spec, "weightFrom", "weight", kind)
    return Stage(name, kind, spec.path, _selector(spec, kind), *weights, *waits, actions(spec, kind))


def _kind(spec: Fields) -> str:
    reference = spec.inner("resourceRef", "apiGroup", "kind")
    version, kind = reference.get("apiGroup", "") or "v1", reference.get("kind", "")
    name = kind_name(version, kind)
    if name in built_in_kinds() or (kind and may_be_custom(version)):
        return name
    expected = "a built-in or custom kind with its version, such as batch/v1 Job or example.org/v1 Widget"
    raise spec.fail("resourceRef", f"expected {expected}, got {version} {kind}{suggestion(name)}")


def _selector(spec: Fields, kind: str) -> Selector | None:
    fields = spec.inner("selector", "matchLabels", "matchAnnotations", "matchExpressions")
    requirements = [requirement(each, kind) for each in fields.each("matchExpressions", "cel", "jq", "key", "operator", "values")]
    return Selector(fields.strings("matchLabels"), fields.strings("matchAnnotations"), requirements) if "selector" in spec else None


def _wait(delay: Fields, name: str, default: float | None, kind: str) -> Wait:
    field = f"{name}Milliseconds"
    return Wait(delay.get(field, 0) / 1000 if field in delay else default, query_from(delay, f"{name}From", "duration", kind))
