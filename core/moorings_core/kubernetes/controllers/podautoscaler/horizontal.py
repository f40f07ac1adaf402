"""Reconciliation of one autoscaler: from the target's current scale and metrics to the new scale and the status."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime

from moorings_core.base.scheme.selectors import parse_labels
from moorings_core.base.values.quantity import parse
from moorings_core.client.resources import HORIZONTAL_POD_AUTOSCALERS
from moorings_core.kubernetes.controllers import selected_pods, writes
from moorings_core.kubernetes.controllers.framework import Intent, LiveRead, PendingEvent, RawRead, Result, View, WorkKey
from moorings_core.ports import conditions, timestamps
from moorings_core.ports.client import Update
from moorings_core.ports.conditions import dated
from moorings_core.ports.objects import Object, labels_of, name_of, namespace_of, status_of

from .metrics import Failure, Proposal, ResourceOf, Workload, documents, failure, proposal
from .replica_calculator import TOLERANCE, NoMetric, Tolerances
from .scaling_behavior import Bounds, ScalingHistory, TimestampedValue, apply_behavior

PERIOD = 15.0
AT_ONCE = 0.0
ABOVE = "Current number of replicas above Spec.MaxReplicas"
BELOW = "Current number of replicas below Spec.MinReplicas"
ABLE = "AbleToScale"
ACTIVE = "ScalingActive"
LIMITED = "ScalingLimited"
ZERO = "ScaledToZero"


@dataclass(slots=True)
class AutoscalerState:
    """The state of an autoscaler between reconciles; after a restart it begins with the current replicas."""

    uid: str
    selector: str = ""
    history: ScalingHistory = field(default_factory=ScalingHistory)
    written: tuple[int, int, Object] | None = None
    """(replicas before, after, status to write) of a scale that was sent"""


@dataclass(frozen=True, slots=True)
class Scale:
    """The target's scale, and how it was asked for."""

    question: LiveRead
    body: Object


class Status:
    """The status of an autoscaler and its conditions, with upstream's reasons and messages. Pure."""

    def __init__(self, autoscaler: Object, now: datetime) -> None:
        self._now, self._generation = now, autoscaler["metadata"].get("generation")
        self._old = status_of(autoscaler)
        self._conditions = {condition["type"]: condition for condition in self._old.get("conditions") or ()}

    def say(self, kind: str, holds: bool, reason: str, message: str) -> None:
        """Put a condition in; the time of its last change stays while it holds as it did."""
        condition = {"type": kind, "status": "True" if holds else "False", "reason": reason, "message": message}
        self._conditions[kind] = dated(condition, self._conditions.get(kind), timestamps.stamp(self._now))

    def is_scaled_to_zero(self) -> bool:
        """Whether the replicas are gone because the autoscaler took them."""
        return conditions.is_true({"status": {"conditions": list(self._conditions.values())}}, ZERO)

    def made(self, current: int, desired: int | None, metrics: list[Object], *, scaled: bool = False) -> Object:
        """Return the status; desired: None where that could not be found out."""
        status: Object = {
            "currentReplicas": current,
            "desiredReplicas": self._old.get("desiredReplicas", 0) if desired is None else desired,
        }
        if metrics:
            status["currentMetrics"] = metrics
        if self._generation:
            status["observedGeneration"] = self._generation
        if scaled or "lastScaleTime" in self._old:
            status["lastScaleTime"] = timestamps.stamp(self._now) if scaled else self._old["lastScaleTime"]
        return status | self.words()

    def words(self) -> Object:
        """Return the conditions alone."""
        return {"conditions": list(self._conditions.values())}

    def unchanged(self) -> Object:
        """Return the old status with the new conditions."""
        return {**self._old, **self.words()}


class AutoscalerSync:
    """One look."""

    def __init__(self, autoscaler: Object, known: AutoscalerState, view: View, now: datetime) -> None:
        self.autoscaler, self.known, self.view, self.now = autoscaler, known, view, now
        self.spec, self.status = autoscaler["spec"], Status(autoscaler, now)
        self.events: list[PendingEvent] = []

    def confirm(self) -> Result:
        """Report the result of the scale that was written in the previous reconcile."""
        assert self.known.written is not None
        before, after, status = self.known.written
        self.known.written = None
        if self.view.errors:
            words = f"the HPA controller was unable to update the target scale: {self.view.errors[0]}"
            self.status.say(ABLE, False, "FailedUpdateScale", words)
            return self._done(self.status.made(before, None, status.get("currentMetrics") or []))
        self.known.history.changes.append(TimestampedValue(self.now, after - before))
        return self._done(status)

    def unable(self, why: str) -> Result:
        """Report that the target has no scale."""
        self._warn("FailedGetScale", why)
        self.status.say(ABLE, False, "FailedGetScale", f"the HPA controller was unable to get the target's current scale: {why}")
        return self._done(self.status.unchanged())

    def scale(self, scale: Scale, others: Mapping[WorkKey, str], resource_of: ResourceOf) -> Result:
        """Find out how many replicas there should be, and see to it; others: the selectors of the namespace's other autoscalers."""
        least = self.spec.get("minReplicas", 1)
        bounds = Bounds(scale.body["spec"].get("replicas", 0), least, self.spec["maxReplicas"])
        if not self.known.history.recommended:
            self.known.history.recommend(bounds.current, self.now)
        self.status.say(ABLE, True, "SucceededGetScale", "the HPA controller was able to get the target's current scale")
        if not bounds.current and not self._may_wake(bounds):
            self.status.say(ACTIVE, False, "ScalingDisabled", "scaling is disabled since the replica count of the target is zero")
            return self._done(self.status.made(0, 0, []))
        if bounds.current > bounds.most:
            return self._write(scale, bounds, bounds.most, ABOVE, [])
        if 0 < bounds.current < least:
            return self._write(scale, bounds, least, BELOW, [])
        try:
            workload = self._workload(scale.body, others)
        except NoMetric as error:
            return self._blind(bounds, [], str(error))
        return self._measure(scale, bounds, workload, resource_of)

    def _may_wake(self, bounds: Bounds) -> bool:
        """Whether replicas may come from none: only where the autoscaler took them."""
        return self.status.is_scaled_to_zero() and (bounds.least > 0 or self._counts_others())

    def _counts_others(self) -> bool:
        return any(metric["type"] in ("Object", "External") for metric in self.spec.get("metrics") or ())

    def _workload(self, scale: Object, others: Mapping[WorkKey, str]) -> Workload:
        """Return what is scaled. Raises NoMetric if its pods can't be distinguished from others."""
        namespace, text = namespace_of(self.autoscaler), scale["status"].get("selector", "")
        try:
            if not text:
                raise self._ambiguous("SelectorRequired", "selector is required", "the HPA target's scale is missing a selector")
            chosen = parse_labels(text)
        except ValueError as error:
            words = f"couldn't convert selector into a corresponding internal selector object: {error}"
            raise self._ambiguous("InvalidSelector", words) from error
        self.known.selector = text
        pods = selected_pods.selected(self.view, namespace, chosen)
        for key, selector in others.items():
            if selector and any(parse_labels(selector).matches(labels_of(pod)) for pod in pods):
                both = f"[{namespace}/{name_of(self.autoscaler)} {'/'.join(key)}]"
                raise self._ambiguous("AmbiguousSelector", f"pods by selector {text} are controlled by more than one HPA (e.g. {both})")
        return Workload(namespace, text, pods, scale["spec"].get("replicas", 0), scale["status"].get("replicas", 0), self._near(), self.now)

    def _ambiguous(self, reason: str, message: str, shown: str = "") -> NoMetric:
        self._warn(reason, message)
        self.status.say(ACTIVE, False, "InvalidSelector" if reason == "SelectorRequired" else reason, shown or message)
        return NoMetric(message)

    def _near(self) -> Tolerances:
        behavior = self.spec.get("behavior") or {}
        given = ((behavior.get(way) or {}).get("tolerance") for way in ("scaleDown", "scaleUp"))
        return Tolerances(*(TOLERANCE if each is None else float(parse(str(each))) for each in given))

    def _measure(self, scale: Scale, bounds: Bounds, workload: Workload, resource_of: ResourceOf) -> Result:
        """Ask for the metrics, or do what they say."""
        asked: list[Sequence[RawRead] | NoMetric] = []
        for metric in self.spec["metrics"]:
            try:
                asked.append(documents(metric, workload, resource_of))
            except NoMetric as error:
                asked.append(error)
        wanted = [document for each in asked if not isinstance(each, NoMetric) for document in each]
        if any(document not in self.view.answers for document in wanted):
            return Result(reads=wanted)
        found = [self._proposal(metric, workload, each) for metric, each in zip(self.spec["metrics"], asked, strict=True)]
        return self._decide(scale, bounds, found)

    def _proposal(self, metric: Object, workload: Workload, asked: Sequence[RawRead] | NoMetric) -> Proposal | Failure:
        try:
            if isinstance(asked, NoMetric):
                raise asked
            return proposal(metric, workload, asked, self.view.answers)
        except NoMetric as error:
            found = failure(metric, str(error))
            self._warn(found.reason, str(error))
            return found

    def _decide(self, scale: Scale, bounds: Bounds, found: Sequence[Proposal | Failure]) -> Result:
        """Scale as the metric says that asks for most; without some of them only up."""
        good, bad = [p for p in found if isinstance(p, Proposal)], [f for f in found if isinstance(f, Failure)]
        metrics = [each.status if isinstance(each, Proposal) else {"type": ""} for each in found]
        best = max(good, key=lambda each: each.replicas, default=None)
        if best is None or (bad and best.replicas < bounds.current):
            self.status.say(ACTIVE, False, bad[0].reason, f"the HPA was unable to compute the replica count: {bad[0].message}")
            return self._blind(bounds, metrics, f"invalid metrics ({len(bad)} invalid out of {len(found)}), first error is: {bad[0].error}")
        words = f"the HPA was able to successfully calculate a replica count from {best.name}"
        self.status.say(ACTIVE, True, "ValidMetricFound", words)
        result = apply_behavior(self.spec.get("behavior"), self.known.history, best.replicas, bounds, self.now)
        self.status.say(ABLE, True, *result.able)
        self.status.say(LIMITED, result.is_limited, *result.limit)
        desired = result.replicas if bounds.current else max(result.replicas, bounds.least)
        if desired == bounds.current:
            return self._done(self.status.made(bounds.current, desired, metrics))
        reason = f"{best.name} above target" if best.replicas > bounds.current else "All metrics below target"
        return self._write(scale, bounds, desired, reason if best.replicas != bounds.current else BELOW, metrics)

    def _write(self, scale: Scale, bounds: Bounds, desired: int, reason: str, metrics: list[Object]) -> Result:
        """Send a scale; the next look comes at once and tells what became of it."""
        self.status.say(ABLE, True, "SucceededRescale", f"the HPA controller was able to update the target scale to {desired}")
        if not desired:
            self.status.say(ZERO, True, "ScaledToZero", "the HPA controller scaled the workload to zero")
        else:
            self.status.say(ZERO, False, "NotScaledToZero", "the HPA controller did not scale the workload to zero")
        self.known.written = (bounds.current, desired, self.status.made(bounds.current, desired, metrics, scaled=True))
        body, question = scale.body, scale.question
        metadata = {name: value for name, value in body["metadata"].items() if name != "resourceVersion"}
        write = Update(question.resource, {**body, "metadata": metadata, "spec": {"replicas": desired}}, subresource="scale")
        size = f"New size: {desired}; reason: {reason}"
        done = PendingEvent(self.autoscaler, "Normal", "SuccessfulRescale", size)
        failed = PendingEvent(self.autoscaler, "Warning", "FailedRescale", f"{size}; error: {{error}}")
        return Result([Intent(write, done, failed)], self.events, requeue_after=AT_ONCE)

    def _blind(self, bounds: Bounds, metrics: list[Object], why: str) -> Result:
        """Keep the replicas as they are: no metric is available."""
        self._warn("FailedComputeMetricsReplicas", why)
        return self._done(self.status.made(bounds.current, None, metrics))

    def _done(self, status: Object) -> Result:
        return Result(writes.status(HORIZONTAL_POD_AUTOSCALERS, self.autoscaler, status), self.events, requeue_after=PERIOD)

    def _warn(self, reason: str, message: str) -> None:
        self.events.append(PendingEvent(self.autoscaler, "Warning", reason, message))
