"""What a node does with reclaimed pods: which it admits, their limits, and which give way when usage comes back. Pure."""

from collections.abc import Mapping, Sequence

from moorings_core.base.component_helpers import reclaimed
from moorings_core.base.component_helpers.host_ports import host_ports
from moorings_core.base.component_helpers.qos import qos_class
from moorings_core.base.component_helpers.resource_lists import ZERO, total_pod_resources
from moorings_core.kubernetes.kubelet.container_spec import CPU_PERIOD, SHARES_LEAST
from moorings_core.kubernetes.kubelet.resource_admission import InsufficientResource
from moorings_core.ports.objects import Object, uid_of
from moorings_core.ports.runtime import Resources

from .reservations import Amounts, total

NAMES = (reclaimed.MILLICPU, reclaimed.MEMORY)
LEAST_MILLICPU = 10
"""The kernel's least quota is 1 ms. Source: Documentation/scheduler/sched-bwc.rst"""


def request_of(pod: Object, names: Sequence[str] = NAMES) -> Amounts:
    """Return what a pod requests of two resources: of the reclaimed ones, or of ("cpu", "memory")."""
    found = total_pod_resources(pod, "requests", overhead=True)
    return Amounts(*(float(found.get(name, ZERO).value * (1000 if name == "cpu" else 1)) for name in names))


def refusal(pod: Object, others: Sequence[Object], offered: Amounts | None) -> tuple[str, str] | None:
    """Return (reason, message) if a reclaimed pod is rejected beside the other reclaimed ones; offered: None before it is known."""
    if problem := _in_the_way(pod):
        return "InvalidReclaimedPod", f"a pod on reclaimed resources {problem}"
    for name, wanted, held, there in zip(NAMES, request_of(pod), total(map(request_of, others)), offered or (), strict=False):
        if wanted + held > there:
            return f"OutOf{name}", str(InsufficientResource(name, int(wanted), int(held), int(there)))
    return None


def limits_of(pod: Object, cpu_share: float) -> Resources:
    """Return the limits of a reclaimed pod's cgroup while it gets that share, 0..1, of the cpu that it requests."""
    request = request_of(pod)
    quota = max(int(request.cpu * cpu_share), LEAST_MILLICPU) * CPU_PERIOD // 1000
    return Resources(cpu_shares=SHARES_LEAST, cpu_quota=quota, cpu_period=CPU_PERIOD, memory=int(request.memory))


def cpu_share(pods: Sequence[Object], offered: Amounts) -> float:
    """Return the share of their cpu requests that reclaimed pods get."""
    held = total(map(request_of, pods)).cpu
    return min(offered.cpu / held, 1) if held else 1


def victims(pods: Sequence[Object], usage: Mapping[str, Amounts], free: Amounts) -> list[Object]:
    """Return the reclaimed pods to evict so that the memory of the others fits: lowest priority first, then the largest."""
    used = {uid_of(pod): usage.get(uid_of(pod), Amounts()).memory for pod in pods}
    excess, chosen = sum(used.values()) - free.memory, []
    for pod in sorted(pods, key=lambda each: (each["spec"].get("priority") or 0, -used[uid_of(each)])):
        if excess > 0 and used[uid_of(pod)]:
            chosen.append(pod)
            excess -= used[uid_of(pod)]
    return chosen


def _in_the_way(pod: Object) -> str:
    """Return what a pod lacks, or what it has that an ordinary pod could have to wait for."""
    requests = total_pod_resources(pod, "requests", overhead=True)
    others = sorted(name for name, amount in requests.items() if amount.value and name not in NAMES)
    apart = (pod["spec"].get("affinity") or {}).get("podAntiAffinity") or {}
    rules = (
        (not all(request_of(pod)), f"has to ask for both {' and '.join(NAMES)}"),
        (others, f"can't request {', '.join(others)}, not even by a LimitRange or a RuntimeClass"),
        (qos_class(pod) != "BestEffort", "can't have limits of cpu or memory"),
        (host_ports(pod["spec"]), "can't have host ports"),
        (apart.get("requiredDuringSchedulingIgnoredDuringExecution"), "can't have required pod anti-affinity"),
    )
    return next((text for broken, text in rules if broken), "")
