"""Health endpoints /healthz, /livez and /readyz: checks by upstream's names, each of which can be requested alone or excluded.

Source: apiserver pkg/server/healthz/healthz.go; the order of the checks is that of kube-apiserver 1.37.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Mapping

from moorings_core.base.http.message import Request, Response
from moorings_core.base.monitoring.metrics import Metric

Check = Callable[[], str]
"""Returns "" if it passes, else the problem"""
PAGES = ("healthz", "livez", "readyz")
PLAIN = {"Content-Type": "text/plain; charset=utf-8"}
HOOKS = (
    "start-apiserver-admission-initializer",
    "generic-apiserver-start-informers",
    "priority-and-fairness-config-consumer",
    "priority-and-fairness-filter",
    "storage-object-count-tracker-hook",
    "start-apiextensions-informers",
    "start-apiextensions-controllers",
    "crd-informer-synced",
    "start-system-namespaces-controller",
    "start-cluster-authentication-info-controller",
    "storage-readiness",
    "start-legacy-token-tracking-controller",
    "start-service-ip-repair-controllers",
    "rbac/bootstrap-roles",
    "scheduling/bootstrap-system-priority-classes",
    "priority-and-fairness-config-producer",
    "bootstrap-controller",
    "start-kubernetes-service-cidr-controller",
    "start-kube-aggregator-informers",
    "apiservice-status-local-available-controller",
    "apiservice-status-remote-available-controller",
    "apiservice-registration-controller",
    "apiservice-discovery-controller",
    "kube-apiserver-autoregistration",
    "apiservice-openapi-controller",
    "apiservice-openapiv3-controller",
)
"""Upstream's post-start hooks whose work this server does, too"""
BOOTSTRAP_HOOKS = {
    "start-system-namespaces-controller",
    "start-cluster-authentication-info-controller",
    "start-legacy-token-tracking-controller",
    "rbac/bootstrap-roles",
    "scheduling/bootstrap-system-priority-classes",
    "priority-and-fairness-config-producer",
    "bootstrap-controller",
    "start-kubernetes-service-cidr-controller",
}
"""Those that are done once the objects exist that every cluster has; the others are done before the server listens"""


def checks(store: Check, started: Check) -> dict[str, Check]:
    """Return the checks of every page. store: whether the server can go on; started: whether the objects of every cluster exist."""
    hooks = {f"poststarthook/{name}": started if name in BOOTSTRAP_HOOKS else _fine for name in HOOKS}
    return {"ping": _fine, "log": _fine, "etcd": store, **hooks, "autoregister-completion": _fine, "store": store, "poststarthook": started}


def readiness(store: Check, cache: Check, stopping: Check) -> dict[str, Check]:
    """Return the checks of /readyz alone. store: whether it takes writes; cache: whether it follows the store; stopping: the process."""
    return {"etcd-readiness": store, "informer-sync": cache, "shutdown": stopping, "store-readiness": lambda: cache() or store()}


def _fine() -> str:
    """Always pass: a server that answers at all is healthy."""
    return ""


class Health:
    """Answers the health endpoints, and counts the results of checks."""

    def __init__(self, checks: Mapping[str, Check], readiness: Mapping[str, Check]) -> None:
        """checks: what every page shows; readiness: what only /readyz does, for faults that a restart does not fix."""
        self._checks, self._readiness = checks, readiness
        self._asked: Counter[tuple[str, str, str]] = Counter()
        """How often a check ran, by name, endpoint and result"""

    def paths(self) -> list[str]:
        """Return the paths of all pages and checks."""
        return [path for page in PAGES for path in (f"/{page}", *(f"/{page}/{name}" for name in self._of(page)))]

    def answer(self, page: str, name: str, request: Request) -> Response | None:
        """Answer a page, or (name) one of its checks; None: the check does not exist."""
        checks = self._of(page)
        if not name:
            return self._page(page, checks, request.every("exclude"), verbose="verbose" in request.query)
        if name not in checks:
            return None
        problem = checks[name]()
        return Response(500, f"internal server error: {problem}\n".encode(), dict(PLAIN)) if problem else Response(200, b"ok", dict(PLAIN))

    def is_ready(self) -> bool:
        """Whether /readyz would answer 200."""
        return not any(check() for check in self._of("readyz").values())

    def readiness(self) -> str:
        """Return the checks as /readyz?verbose lists them, without counting a request."""
        return "\n".join(_line(name, check(), excluded=False) for name, check in self._of("readyz").items())

    def measures(self) -> list[Metric]:
        """Return the state of the checks, and how often each had which result. Source: component-base metrics/prometheus/slis."""
        said = [(name, page, float(not check())) for page in PAGES for name, check in self._of(page).items()]
        now = [
            Metric("kubernetes_healthcheck", "Whether a check passes", (("name", name), ("type", page)), value, "gauge")
            for name, page, value in said
        ]
        labels = ("name", "type", "status")
        return now + [
            Metric("kubernetes_healthchecks", "Checks made", tuple(zip(labels, asked, strict=True)), n) for asked, n in self._asked.items()
        ]

    def _of(self, page: str) -> dict[str, Check]:
        return {**self._checks, **(self._readiness if page == "readyz" else {})}

    def _page(self, page: str, checks: Mapping[str, Check], excluded: Iterable[str], *, verbose: bool) -> Response:
        without = set(excluded)
        problems = {name: problem for name, check in checks.items() if name not in without and (problem := check())}
        self._asked.update((name, page, "error" if name in problems else "success") for name in checks if name not in without)
        lines = [_line(name, problems.get(name, ""), excluded=name in without) for name in checks]
        if unknown := sorted(without - set(checks)):
            quoted = ", ".join(f'"{name}"' for name in unknown)
            lines.append(f"warn: some health checks cannot be excluded: no matches for {quoted}")
        if problems:
            return Response(500, "\n".join([*lines, f"{page} check failed"]).encode(), dict(PLAIN))
        text = "\n".join([*lines, f"{page} check passed", ""]) if verbose else "ok"
        return Response(200, text.encode(), dict(PLAIN))


def _line(name: str, problem: str, *, excluded: bool) -> str:
    if excluded:
        return f"[+]{name} excluded: ok"
    return f"[-]{name} failed: {problem}" if problem else f"[+]{name} ok"
