"""What restarts and liveness probes say about a pod's health. Pure.

A container in a restart loop is Ready for a part of each round, and one that has failed its liveness probe stays Ready for its grace
period. Source: core/v1 Probe and ContainerStatus; upstream pkg/kubelet/kuberuntime, for the Event `Killing`.
"""

from collections.abc import Iterable, Iterator
from datetime import datetime
from typing import NamedTuple

from moorings_core.ports.objects import Object, status_of, uid_of

KILLING = "Killing"
FAILED_PROBE = "probe, will be restarted"
MAX_PROBE_SECONDS = 60.0
CRASH_SECONDS = 10.0
"""How long a restarted container without any probe has to stay up"""


class Restart(NamedTuple):
    """The present run of a container that has ended before.

    started: a timestamp. probation: the seconds after which it would have failed again.
    is_repeated: the run before was a restart too, and did not last longer.
    """

    started: float
    probation: float
    is_repeated: bool

    def is_on_probation(self, now: float) -> bool:
        """Whether it has yet to prove itself."""
        return now < self.started + self.probation


def restarts_of(pod: Object) -> Iterator[Restart]:
    """Yield the running containers that have restarted. One with only a readiness probe is judged by that."""
    containers = {container["name"]: container for container in _containers(pod)}
    for status in _running(pod):
        container = containers.get(status["name"], {})
        probe = container.get("livenessProbe")
        if not status.get("restartCount") or (container.get("readinessProbe") and not probe):
            continue
        probation = min(probe.get("initialDelaySeconds", 0) + seconds_to_fail(probe), MAX_PROBE_SECONDS) if probe else CRASH_SECONDS
        grace = pod["spec"].get("terminationGracePeriodSeconds", 30) if probe else 0
        is_repeated = status["restartCount"] > 1 and _previous_seconds(status) <= probation + grace
        yield Restart(_start_of(status), probation, is_repeated)


def being_killed(pods: Iterable[Object], events: Iterable[Object]) -> set[str]:
    """Return the UIDs of the pods with a container that has failed a probe and still runs."""
    kills: dict[tuple[str, str], float] = {}
    for event in events:
        if event.get("reason") == KILLING and FAILED_PROBE in event.get("message", "") and event.get("lastTimestamp"):
            subject = event["involvedObject"]
            container = (subject.get("uid"), subject.get("fieldPath", "").partition("{")[2].removesuffix("}"))
            kills[container] = max(_timestamp(event["lastTimestamp"]), kills.get(container, 0.0))
    affected = {uid for uid, _ in kills}
    containers = ((uid_of(pod), status) for pod in pods if uid_of(pod) in affected for status in _running(pod))
    return {uid for uid, status in containers if kills.get((uid, status["name"]), 0) > _start_of(status)}


def seconds_to_fail(probe: Object) -> float:
    """Return how long a probe takes to reach its failure threshold."""
    period: int = probe.get("periodSeconds", 10)
    last_answer: int = min(probe.get("timeoutSeconds", 1), period)
    failures: int = probe.get("failureThreshold", 3)
    return period * failures + last_answer + 1


def probes_of(pod: Object) -> Iterator[Object]:
    """Yield a pod's readiness and liveness probes."""
    for container in _containers(pod):
        yield from filter(None, (container.get("readinessProbe"), container.get("livenessProbe")))


def _containers(pod: Object) -> list[Object]:
    return [*pod["spec"]["containers"], *(pod["spec"].get("initContainers") or ())]


def _running(pod: Object) -> list[Object]:
    statuses = (*(status_of(pod).get("containerStatuses") or ()), *(status_of(pod).get("initContainerStatuses") or ()))
    return [status for status in statuses if _phase(status, "state", "running").get("startedAt")]


def _start_of(status: Object) -> float:
    return _timestamp(_phase(status, "state", "running")["startedAt"])


def _previous_seconds(status: Object) -> float:
    previous = _phase(status, "lastState", "terminated")
    if not (previous.get("startedAt") and previous.get("finishedAt")):
        return float("inf")
    return _timestamp(previous["finishedAt"]) - _timestamp(previous["startedAt"])


def _phase(status: Object, field: str, phase: str) -> Object:
    return (status.get(field) or {}).get(phase) or {}


def _timestamp(text: str) -> float:
    return datetime.fromisoformat(text).timestamp()
