"""The outcome of `moorings simulate`: as a JSON document, and from that as text and as a picture."""

from __future__ import annotations

from collections.abc import Sequence

from moorings_core.ports.objects import Object

from .compaction import Compaction
from .replay import SERIES, Replay
from .svg import BLUE, GREEN, GREY, ORANGE, RED, Bar, Line, Picture, printable, round_step
from .text_table import UNITS, counted, duration, table
from .timeline import Waits

QUANTILES = {"p50": 0.5, "p90": 0.9, "p99": 0.99}


def document(trace: str, profile: str, replay: Replay, compaction: tuple[float, Compaction] | None, notes: Sequence[str]) -> Object:
    """Return the report; compaction: with the time of its load. Times are seconds from the first row."""
    timeline, counts = replay.timeline, replay.counts
    return {
        "trace": trace,
        "profile": profile,
        "seconds": timeline.end,
        "jobs": counts["jobs"],
        "tasks": {"all": counts["tasks"]} | {name: counts[name] for name in ("finished", "waiting", "preempted", "lost")},
        "mean": _values(timeline.means()),
        "peak": _values(timeline.peaks),
        "waits": [_waits(priority, waits) for priority, waits in sorted(replay.waits.items(), reverse=True)],
        "waiting": [{"job": job.row.name, "tasks": count, "reason": job.reason} for job, count in replay.waiting()],
        "compaction": compaction and _compaction(*compaction),
        "timeline": [{"time": time, **_values(values)} for time, values in timeline.intervals()],
        "notes": list(notes),
    }


def text(report: Object) -> str:
    """Return the report for people."""
    tasks, mean, peak = report["tasks"], report["mean"], report["peak"]
    machines = counted(round(peak["machines"]), "machine")
    shares = [(f"{name} requested", f"{mean[name]:.0%}", f"{peak[name]:.0%}") for name in ("cpu", "memory")]
    numbers = [(f"tasks {name}", f"{mean[name]:,.1f}", round(peak[name])) for name in ("running", "waiting")]
    waits = [
        (each["priority"], each["starts"], *(duration(each[name]) for name in ("mean", *QUANTILES, "max"))) for each in report["waits"]
    ]
    lines = [
        f"{counted(report['jobs'], 'job')} with {counted(tasks['all'], 'task')} on up to {machines}, over {duration(report['seconds'])}.",
        f"{tasks['finished']:,} finished, {tasks['waiting']:,} still wait; "
        f"{tasks['preempted']:,} were preempted, {tasks['lost']:,} lost their machine.",
        "",
        *table(("", "MEAN", "PEAK"), [*shares, *numbers]),
        *table(("PRIORITY", "STARTS", "MEAN WAIT", "P50", "P90", "P99", "MAX"), waits),
        *table(("STILL WAITING", "TASKS", "WHY"), [(each["job"], each["tasks"], each["reason"]) for each in report["waiting"]]),
        *_compaction_lines(report["compaction"], report["profile"]),
        *map(printable, report["notes"]),
    ]
    return "\n".join(lines).rstrip()


def picture(report: Object) -> str:
    """Return the report as SVG."""
    made, end = Picture(f"{report['trace']}, profile {report['profile']}"), report["seconds"]
    steps = report["timeline"] or [{"time": 0, **report["peak"]}]

    def lines(*series: tuple[str, str]) -> list[Line]:
        return [Line(name, colour, [(step["time"], step[name]) for step in steps]) for name, colour in series]

    made.lines("Requested share of the machines", lines(("cpu", BLUE), ("memory", ORANGE)), _ticks(end), end, percent=True)
    made.lines("Tasks", lines(("running", GREEN), ("waiting", RED)), _ticks(end), end)
    made.lines("Machines", lines(("machines", GREY)), _ticks(end), end)
    if found := report["compaction"]:
        sizes = (
            ("in the trace", report["peak"]["machines"], GREY),
            ("would do", found["machines"], BLUE),
            ("lower bound", found["lowerBound"], GREEN),
        )
        bars = [Bar(label, [(size, colour)], f"{size:,.0f}") for label, size, colour in sizes if size is not None]
        made.bars(f"Machines for the peak load, at {duration(found['time'])}", bars)
    return str(made)


def _values(values: Sequence[float]) -> dict[str, float]:
    return {name: round(value, 4) for name, value in zip(SERIES, values, strict=True)}


def _waits(priority: int, waits: Waits) -> Object:
    seconds = (
        {"mean": waits.total / waits.count} | {name: waits.quantile(share) for name, share in QUANTILES.items()} | {"max": waits.longest}
    )
    return {"priority": priority, "starts": waits.count} | {name: round(value, 3) for name, value in seconds.items()}


def _compaction(time: float, found: Compaction) -> Object:
    sizes = {"machines": found.machines, "lowerBound": found.lower_bound, "searched": found.searched}
    return {"time": time, "tasks": found.tasks, "misfits": found.misfits} | sizes


def _compaction_lines(found: Object | None, profile: str) -> list[str]:
    if found is None:
        return []
    load, bound = f"the peak load ({counted(found['tasks'], 'task')} at {duration(found['time'])})", found["lowerBound"]
    misfits = [f"Left out, as no empty machine holds them: {counted(found['misfits'], 'task')}."] if found["misfits"] else []
    if found["machines"] is None:
        return [f"With the profile {profile}, {found['searched']:,} machines don't hold {load}; the lower bound is {bound:,}.", *misfits]
    ratio = f" ({found['machines'] / bound:.2f} x)" if bound else ""
    return [
        f"With the profile {profile}, {counted(found['machines'], 'machine')} would hold {load}; the lower bound is {bound:,}{ratio}.",
        *misfits,
    ]


def _ticks(end: float) -> list[tuple[float, str]]:
    size = next((size for size, _ in UNITS if end >= 3 * size), 1)
    step = size * round_step(max(end / size / 9, 1))
    return [(number * step, duration(number * step)) for number in range(int(end // step) + 1)]
