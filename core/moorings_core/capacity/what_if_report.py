"""The answer of `moorings what-if`: as a JSON document, and from that as text and as a picture."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Sequence

from moorings_core.kubernetes.controllers.controller_ref import controller_of
from moorings_core.kubernetes.controllers.deployment_revisions import HASH
from moorings_core.ports.objects import Object, key_of

from .cluster_copy import Fate
from .scenario import Answer, Requests
from .svg import BLUE, GREEN, GREY, ORANGE, RED, Bar, Line, Picture, printable
from .text_table import MAX_ROWS, counted, table

OUTCOMES = {"placed": GREEN, "waits": RED, "blocked": ORANGE, "refused": BLUE, "ends": GREY}
MAX_POINTS = 400


def document(answer: Answer) -> Object:
    """Return the report. `fits` is false if a pod would wait that does not wait already, or is refused, blocked or lost."""
    counts = Counter(fate.outcome for fate in answer.fates)
    return {
        "fits": not any(map(_is_problem, answer.fates)),
        "counts": {outcome: counts[outcome] for outcome in OUTCOMES},
        "pods": [_pod(fate) for fate in answer.fates],
        "nodes": dict(answer.nodes),
        "before": _totals(answer.before),
        "after": _totals(answer.after),
        "notes": answer.notes,
        "seconds": {name: round(value, 3) for name, value in answer.seconds.items()},
    }


def text(report: Object) -> str:
    """Return the report for people."""
    groups, seconds = _groups(report["pods"]), report["seconds"]
    rows = [(*key, *(_count(pods, outcome) or "-" for outcome in OUTCOMES), _nodes(pods)) for key, pods in groups]
    reasons = Counter((pod["workload"], pod["outcome"], pod["reason"]) for pod in report["pods"] if pod["reason"])
    lines = [
        headline(report),
        *(f"{what.capitalize()}: {_some(names)}" for what, names in report["nodes"].items() if names),
        "",
        *table(("WORKLOAD", "PODS ARE", *(outcome.upper() for outcome in OUTCOMES), "ON"), rows),
        *table(("WORKLOAD", "PODS", "WHY"), [(name, f"{n:,} {outcome}", reason) for (name, outcome, reason), n in reasons.most_common()]),
        *table(("", "NODES", "CPU REQUESTED", "MEMORY REQUESTED"), [_totals_row(name, report[name]) for name in ("before", "after")]),
        *map(printable, report["notes"]),
        f"Read the cluster in {seconds['read']:.2f} s, decided in {sum(seconds.values()) - seconds['read']:.2f} s. Nothing was changed.",
    ]
    return "\n".join(lines)


def headline(report: Object) -> str:
    """Return the answer in a sentence."""
    counts = report["counts"]
    words = {"waits": "would wait", "blocked": "can't be evicted", "refused": "would be refused", "ends": "would end"}
    rest = "".join(f", {counts[outcome]:,} {said}" for outcome, said in words.items() if counts[outcome])
    return f"{'It fits' if report['fits'] else 'It does not fit'}: {counted(counts['placed'], 'pod')} would be placed{rest}."


def picture(report: Object, answer: Answer) -> str:
    """Return the report as SVG."""
    made, most = Picture(headline(report)), max(len(answer.before), len(answer.after))
    if groups := _groups(report["pods"])[:MAX_ROWS]:
        legend = [(outcome, colour) for outcome, colour in OUTCOMES.items() if report["counts"][outcome]]
        made.bars("Pods", [_bar(workload, cause, pods) for (workload, cause), pods in groups], legend)
    ticks = [(x, f"{x:,}") for x in sorted({most * quarter // 4 for quarter in range(5)})]
    for index, name in ((0, "CPU"), (2, "Memory")):
        lines = [Line("before", GREY, _fullest_first(answer.before, index)), Line("after", BLUE, _fullest_first(answer.after, index))]
        made.lines(f"{name} requested on each node, fullest first", lines, ticks, most, percent=True)
    return str(made)


def _is_problem(fate: Fate) -> bool:
    return fate.outcome != "placed" and fate.cause not in ("pending", "replaced")


def _pod(fate: Fate) -> Object:
    key = key_of(fate.pod)
    what = {"namespace": key.namespace, "name": key.name, "workload": _workload(fate.pod), "cause": fate.cause, "outcome": fate.outcome}
    return what | {"from": fate.source, "node": fate.node, "reason": fate.reason}


def _workload(pod: Object) -> str:
    """A ReplicaSet whose name ends in its pods' template hash is that of a Deployment."""
    metadata = pod["metadata"]
    owner = controller_of(pod) or {"kind": "Pod", "name": metadata["name"].partition("-new-")[0]}
    kind, name, suffix = owner["kind"], owner["name"], f"-{(metadata.get('labels') or {}).get(HASH)}"
    if kind == "ReplicaSet" and name.endswith(suffix):
        kind, name = "Deployment", name.removesuffix(suffix)
    return f"{metadata['namespace']}/{kind.lower()}/{name}"


def _totals(requests: Requests) -> Object:
    cpu, all_cpu, memory, all_memory = (sum(each[index] for each in requests.values()) for index in range(4))
    return {
        "nodes": len(requests),
        "cpu": {"requested": cpu / 1000, "allocatable": all_cpu / 1000},
        "memory": {"requested": memory, "allocatable": all_memory},
    }


def _totals_row(name: str, totals: Object) -> Sequence[object]:
    def share(amounts: Object, unit: int, suffix: str) -> str:
        requested, allocatable = (f"{amounts[each] / unit:,.1f}".removesuffix(".0") for each in ("requested", "allocatable"))
        return f"{requested} of {allocatable}{suffix} ({amounts['requested'] / (amounts['allocatable'] or 1):.0%})"

    return name, totals["nodes"], share(totals["cpu"], 1, ""), share(totals["memory"], 1 << 30, " GiB")


def _groups(pods: Sequence[Object]) -> list[tuple[tuple[str, str], list[Object]]]:
    """Return the pods by workload and cause; those with most pods that are not placed first."""
    groups = defaultdict[tuple[str, str], list[Object]](list)
    for pod in pods:
        groups[pod["workload"], pod["cause"]].append(pod)
    return sorted(groups.items(), key=lambda each: (_count(each[1], "placed") - len(each[1]), -len(each[1]), each[0]))


def _count(pods: Sequence[Object], outcome: str) -> int:
    return sum(pod["outcome"] == outcome for pod in pods)


def _nodes(pods: Sequence[Object]) -> str:
    names = sorted({pod["node"] for pod in pods} - {""})
    return ", ".join(names) if len(names) <= 3 else counted(len(names), "node")


def _some(names: Sequence[str]) -> str:
    return ", ".join(names[:5]) + (f" and {len(names) - 5:,} more" if len(names) > 5 else "")


def _bar(workload: str, cause: str, pods: Sequence[Object]) -> Bar:
    counts = {outcome: count for outcome in OUTCOMES if (count := _count(pods, outcome))}
    said = ", ".join(f"{count:,} {outcome}" for outcome, count in counts.items())
    return Bar(f"{cause}: {workload}", [(count, OUTCOMES[outcome]) for outcome, count in counts.items()], said)


def _fullest_first(requests: Requests, index: int) -> list[tuple[float, float]]:
    shares = sorted((each[index] / (each[index + 1] or 1) for each in requests.values()), reverse=True)
    return [*list(enumerate(shares))[:: len(shares) // MAX_POINTS + 1], (len(shares), 0)]
