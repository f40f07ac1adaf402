"""Health endpoints, and ComponentStatuses: upstream's names, each check by itself, checks that are excluded."""

import datetime

import pytest

from moorings_core.base.http.message import Request
from moorings_core.kubernetes.api.cache.collection import Stored
from moorings_core.kubernetes.api.endpoints.health import Health, checks, readiness
from moorings_core.kubernetes.api.serving.component_statuses import ComponentStatuses
from moorings_core.ports.errors import NotFound
from moorings_core.ports.objects import Key

FULL = "writes are refused: disk is full"


def health(*, started="", writes=""):
    return Health(checks(lambda: "", lambda: started), readiness(lambda: writes, lambda: "", lambda: ""))


def asked(page, name="", query="", **state):
    answer = health(**state).answer(page, name, Request("GET", f"/{page}/{name}?{query}", {}, b"", {}))
    return answer and (answer.status, answer.body.decode())


def test_health_endpoints_list_checks_by_upstream_names():
    status, text = asked("readyz", query="verbose")
    assert status == 200 and text.endswith("\nreadyz check passed\n")
    required = ("ping", "log", "etcd", "informer-sync", "poststarthook/bootstrap-controller", "autoregister-completion", "shutdown")
    assert {f"[+]{name} ok" for name in required} <= set(text.splitlines())
    assert asked("livez") == (200, "ok")


def test_a_failed_check_fails_its_endpoint_unless_excluded():
    status, text = asked("readyz", writes=FULL)
    assert status == 500 and f"[-]etcd-readiness failed: {FULL}" in text and text.endswith("readyz check failed")
    assert asked("livez", writes=FULL) == (200, "ok")
    without = "exclude=etcd-readiness&exclude=store-readiness&exclude=none"
    assert asked("readyz", query=without, writes=FULL) == (200, "ok")
    lines = asked("readyz", query=f"verbose&{without}", writes=FULL)[1].splitlines()
    assert "[+]etcd-readiness excluded: ok" in lines
    assert 'warn: some health checks cannot be excluded: no matches for "none"' in lines


@pytest.mark.parametrize(
    ("name", "told"),
    [
        ("etcd", (200, "ok")),
        ("store", (200, "ok")),
        ("poststarthook/rbac/bootstrap-roles", (500, "internal server error: not yet\n")),
        ("poststarthook/start-apiextensions-informers", (200, "ok")),
        ("shutdown", None),
    ],
)
def test_a_single_check_can_be_requested(name, told):
    assert asked("livez", name, started="not yet") == told


class Leases(dict):
    """The cache's collection of leases."""

    def collection(self, group, plural):
        assert (group, plural) == ("coordination.k8s.io", "leases")
        return self


def test_component_status_is_by_process_or_lease():
    now = datetime.datetime.now(datetime.UTC)
    leases = Leases()
    components = ComponentStatuses(leases, lambda: "")

    def told(name):
        (condition,) = components.status(name)["conditions"]
        return condition["status"], condition["message"]

    assert told("etcd-0") == ("True", "ok")
    assert told("scheduler")[0] == "False" and "no process holds the Lease kube-system/kube-scheduler" in told("scheduler")[1]
    for age, status in ((5, "True"), (60, "False")):
        renewed = (now - datetime.timedelta(seconds=age)).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
        spec = {"holderIdentity": "other", "renewTime": renewed, "leaseDurationSeconds": 15}
        leases[Key("kube-system", "kube-scheduler")] = Stored({"spec": spec}, 1, b"")
        assert told("scheduler")[0] == status
    components.note("scheduler", "")
    assert told("scheduler") == ("True", "ok")
    components.note("scheduler", "ValueError: x")
    assert told("scheduler") == ("False", "ValueError: x")
    assert [s["metadata"]["name"] for s in components.statuses()] == ["controller-manager", "etcd-0", "scheduler"]
    with pytest.raises(NotFound, match='componentstatus "none" not found'):
        components.status("none")
