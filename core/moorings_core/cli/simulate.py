"""`moorings simulate`: replays a trace of jobs and machines in virtual time."""

from __future__ import annotations

import json
from pathlib import Path
from typing import BinaryIO

import click

from moorings_core.capacity import profiles, simulation_report
from moorings_core.capacity.compaction import Compaction, compact
from moorings_core.capacity.errors import BadInput
from moorings_core.capacity.replay import Replay
from moorings_core.capacity.trace import Trace
from moorings_core.capacity.trace_lines import lines_of
from moorings_core.kubernetes.scheduler.configuration import configuration
from moorings_core.kubernetes.scheduler.profiles.profile import Profile

from .capacity_options import SCHEDULER_CONFIG, SEED, SVG
from .options import TEXT_OUTPUT


@click.command()
@click.argument("file", metavar="TRACE", type=click.File("rb"))
@click.option("--profile", "name", metavar="NAME", help="the scheduling profile, such as packing; default: the first profile")
@click.option("--compaction/--no-compaction", default=True, help="whether to search for the fewest machines that hold the peak load")
@SCHEDULER_CONFIG
@SEED
@TEXT_OUTPUT
@SVG
def command(
    file: BinaryIO, name: str | None, compaction: bool, scheduler_config: str | None, seed: int, output: str, svg: Path | None
) -> None:
    """Replay a trace of jobs and machines without a cluster. It reports utilization, waiting times and the fewest machines needed.

    TRACE is a CSV file, plain or gzipped, or - for standard input. Its columns are time,kind,name,count,cpu,memory,duration,priority.

    Example: moorings simulate labs/examples/trace/day.csv --profile packing --svg day.svg
    """
    profile, source = profiles.named(name, configuration(scheduler_config or "").profiles), str(getattr(file, "name", "-"))
    trace, replay = Trace(lines_of(file, source), source), Replay(profile, seed)
    replay.run(trace)
    if not replay.cell.weight:
        raise BadInput(f"{source}: the trace has no machines: add a row of kind machine")
    notes = [f"Ignored the column {each}" + (f"; did you mean {hint}?" if (hint := trace.hint(each)) else ".") for each in trace.ignored]
    if trace.may_have_serial_dates:
        notes.append("The times were read as seconds, but look like a spreadsheet's serial dates. If they are, export them in ISO 8601.")
    report = simulation_report.document(
        Path(source).name, profile.name, replay, _compacted(replay, profile, seed) if compaction else None, notes
    )
    click.echo(json.dumps(report, indent=2) if output == "json" else simulation_report.text(report))
    if svg:
        svg.write_text(simulation_report.picture(report), "utf-8")


def _compacted(replay: Replay, profile: Profile, seed: int) -> tuple[float, Compaction] | None:
    """Compact the largest cell of the trace for the peak of the resource that is scarcer in it."""
    cell = replay.cell.rows()
    there = {name: sum(dict(row.resources).get(name, 0) * row.replicas for row in cell) or 1 for name in replay.demand}
    peak = replay.demand[max(there, key=lambda name: replay.demand[name].weight / there[name])]
    return (peak.time, compact(cell, peak.rows(), profile, seed)) if peak.weight else None
