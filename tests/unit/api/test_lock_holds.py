"""Work on the largest objects lets other threads run: no stretch of it holds Python's global interpreter lock for long.

What counts is processor time of this process between two turns of another thread, so that a busy machine changes little.
"""

from __future__ import annotations

import gc
import sys
import threading
import time

import pytest

from moorings_core.base.limits import MAX_OBJECT_VALUES
from moorings_core.base.scheme.schema import named
from moorings_core.kubernetes.api.formats import json_body, json_encoding
from moorings_core.kubernetes.api.server_side_apply.apply import apply_configuration
from moorings_core.kubernetes.api.server_side_apply.managed_fields import APPLY, UPDATE, Manager, track_create

pytestmark = pytest.mark.slow

LONGEST_SECONDS, TRIES = 0.02, 5
NOW = "2026-01-01T00:00:00Z"
MAP, DEPLOYMENT = named("io.k8s.api.core.v1.ConfigMap"), named("io.k8s.api.apps.v1.Deployment")


@pytest.fixture(autouse=True)
def _as_in_the_server():
    """Switch threads as often as the server does; its garbage collector never looks at old objects, of which a test run has many."""
    before = sys.getswitchinterval()
    sys.setswitchinterval(0.0005)
    gc.disable()
    yield
    gc.enable()
    sys.setswitchinterval(before)


def longest_hold(work):
    """Return the longest processor time between two turns of this thread while another one works, and frees what it has made."""
    worker, longest = threading.Thread(target=work), 0.0
    before = time.process_time()
    worker.start()
    while worker.is_alive():
        time.sleep(0.0005)
        now = time.process_time()
        longest, before = max(longest, now - before), time.process_time()
    return longest


def config_map(value):
    return {"metadata": {"name": "m"}, "data": {f"{i}x": value for i in range(MAX_OBJECT_VALUES)}}


def deployment():
    variables = [{"name": f"E{i}", "value": "x"} for i in range(MAX_OBJECT_VALUES // 3)]
    return {"metadata": {"name": "d"}, "spec": {"template": {"spec": {"containers": [{"name": "c", "env": variables}]}}}}


def created(obj, schema):
    managed = track_create(obj, {"metadata": {}}, schema, Manager("creator", UPDATE, "v1"), NOW)
    return json_body.deep_copy({**obj, "metadata": {**obj["metadata"], "managedFields": managed}})


OBJECTS = {"ConfigMap": (config_map("x"), config_map("y"), MAP), "Deployment": (deployment(), deployment(), DEPLOYMENT)}
WORK = {
    "create": lambda live, new, schema: created(new, schema),
    "apply": lambda live, new, schema: apply_configuration(live, new, schema, Manager("a", APPLY, "v1"), force=True, now=NOW),
    "copy": lambda live, new, schema: json_body.deep_copy(live),
    "decode": lambda live, new, schema: json_body.loads(json_encoding.dumps(live)),
}


@pytest.mark.parametrize("kind", OBJECTS)
@pytest.mark.parametrize("work", WORK)
def test_work_on_a_large_object_lets_other_threads_run(work, kind):
    old, new, schema = OBJECTS[kind]
    live, found = created(old, schema), []
    while len(found) < TRIES and min(found, default=1) > LONGEST_SECONDS:
        found.append(longest_hold(lambda: WORK[work](live, new, schema)))
    assert min(found) <= LONGEST_SECONDS
