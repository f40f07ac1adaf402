"""`kubectl wait --for=condition=Ready` for pods that exist, without starting kubectl. Source: k8s.io/kubectl/pkg/cmd/wait."""

from __future__ import annotations

import http.client
import math
from collections.abc import Sequence
from pathlib import Path
from urllib.parse import urlencode

import orjson

from moorings_core.client.resources import PODS
from moorings_core.patience import Deadline
from moorings_core.ports.objects import Object, condition_of

from . import direct_get
from .api_connection import FAILURES, KubectlFailure, credentials_of, respond

SPARE_SECONDS = 10
"""For the server to end a watch"""


def wait_ready(file: Path, names: Sequence[str], namespace: str, timeout: float) -> bool:
    """Return True once each pod has been Ready, False if kubectl has to answer. Raises KubectlFailure when the time is up."""
    if not names or timeout <= 0 or not all(direct_get.get(file, ("pod", name, "-n", namespace)) for name in names):
        return False
    deadline = Deadline(timeout)
    try:
        late = [name for name in names if not _becomes_ready(file, name, namespace, deadline)]
    except FAILURES:
        return False
    if late:
        errors = "".join(f"timed out waiting for the condition on pods/{name}\n" for name in late)
        output = "".join(f"pod/{name} condition met\n" for name in names if name not in late)
        raise KubectlFailure(f"error: {errors}" if len(late) == 1 else errors, output)
    return True


def _becomes_ready(file: Path, name: str, namespace: str, deadline: Deadline) -> bool:
    """A watch also sees a pod that is Ready only for a moment. Each one begins with the present state."""
    while True:
        seconds = max(math.ceil(deadline.remaining), 1)
        query = urlencode({"watch": "true", "fieldSelector": f"metadata.name={name}", "timeoutSeconds": seconds})
        with respond(credentials_of(file), "GET", f"{PODS.path(namespace)}?{query}", None, seconds + SPARE_SECONDS) as events:
            if events.status != http.client.OK:
                raise http.client.HTTPException(events.reason)
            for event in map(orjson.loads, events):
                if event["type"] == "ERROR":
                    raise http.client.HTTPException(event["object"])
                if event["type"] != "DELETED" and _is_ready(event["object"]):
                    return True
        if deadline.has_passed:
            return False


def _is_ready(pod: Object) -> bool:
    generation = pod["metadata"].get("generation", 0)
    condition = condition_of(pod, "Ready") or {}
    observed = condition.get("observedGeneration", pod["status"].get("observedGeneration", generation))
    return bool(condition.get("status") == "True" and observed >= generation)
