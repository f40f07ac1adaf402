"""`Cluster.wait_ready`: waits for pods, but not for one that has ended for good."""

import json
import math
from collections.abc import Callable, Sequence

from moorings_core.base import patience
from moorings_core.base.polling import Attempts
from moorings_core.ports.objects import Object, name_of, namespace_of

from . import name_grammar
from .access import pod_reasons
from .outcomes import CommandFailed, Done

Kubectl = Callable[..., Done]
POLL_SECONDS = 0.1
LOOK_SECONDS = 2
KUBECTL_TIMEOUTS = ("timed out waiting for the condition", "context deadline")
LOG_LINES = 10
MAX_LOGS = 3


def for_names(kubectl: Kubectl, names: Sequence[str], namespace: str, timeout: float) -> None:
    """Wait with kubectl, in short turns: it waits for a pod that has ended, too, and its timeout does not stretch under overload."""
    pods = [f"pod/{name}" for name in names]
    deadline = patience.Deadline(timeout)
    seconds = LOOK_SECONDS
    while True:
        limit = max(min(math.ceil(deadline.remaining), seconds), 1)
        try:
            kubectl("wait", "-n", namespace, "--for=condition=Ready", *pods, f"--timeout={limit}s")
            return
        except CommandFailed as failure:
            if not any(text in failure.done.stderr for text in KUBECTL_TIMEOUTS):
                raise
            seen = json.loads(kubectl("get", "-n", namespace, *pods, "-o", "json").stdout)
            objects = seen.get("items", [seen])
            _require_life(kubectl, names, list(filter(pod_reasons.has_ended, objects)))
            if deadline.has_passed:
                failure.add_note("\n".join(pod_reasons.describe(objects)))
                raise
        seconds += 1  # a slow machine may need longer for one look at many pods


def for_selections(kubectl: Kubectl, lab_name: str, texts: Sequence[str], namespace: str, timeout: float) -> None:
    """Wait for selectors, workloads and Services. Raises CommandFailed."""
    from . import pod_selection
    from .lab import find_lab

    lab = find_lab(lab_name)
    references = [name_grammar.parse(text, namespace) or name_grammar.Reference(namespace, "pod", text) for text in texts]
    obstacles: list[str] = []
    for _ in Attempts(patience.Deadline(timeout), POLL_SECONDS):
        obstacles = []
        for reference in references:
            if own := pod_selection.obstacles(lab, reference):
                _require_life(kubectl, texts, pod_selection.ended_pods(lab, reference))
                obstacles += own
        if not obstacles:
            return
    raise CommandFailed(Done(["wait_ready", *texts], 1, "", "\n".join([f"not Ready after {timeout:g}s:", *obstacles])))


def _require_life(kubectl: Kubectl, texts: Sequence[str], ended: Sequence[Object]) -> None:
    lines = []
    for pod in ended[:MAX_LOGS]:
        log = kubectl("logs", "-n", namespace_of(pod), name_of(pod), "--all-containers", f"--tail={LOG_LINES}", check=False).stdout
        lines += [pod_reasons.ending(pod), *(f"  {line}" for line in log.splitlines())]
    if lines:
        raise CommandFailed(Done(["wait_ready", *texts], 1, "", "\n".join(lines)))
