"""Makes traces from a seed: `python -m moorings_core.capacity.trace_generator --machines 20 --hours 24 > trace.csv`.

Machines have eight shapes; the sizes of tasks are log-normal, and the numbers of tasks in a job have a Pareto distribution.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from random import Random

import click

from moorings_core.kubernetes.scheduler.state.pod_resources import CPU, MEMORY

from .trace import JOB, MACHINE, Row

SHAPES = {(32, 128): 535, (32, 64): 307, (32, 192): 80, (64, 256): 63, (16, 64): 10, (32, 32): 3, (32, 8): 1, (32, 248): 1}
"""(cores, GiB) -> of a thousand machines"""
# Shares of the largest machine
MEDIAN_TASK = 0.035
LARGEST_TASK = 0.45

PRODUCTION = 100
MEAN_SECONDS = 7200
MEAN_LOAD = 0.55


def machines(random: Random, count: int) -> list[Row]:
    """Return machines that are there from the start and stay."""
    shapes = random.choices(list(SHAPES), list(SHAPES.values()), k=count)
    return [Row(0, MACHINE, f"m{n}", 1, ((CPU, cores * 1000), (MEMORY, size << 30))) for n, (cores, size) in enumerate(shapes)]


def job(random: Random, name: str, most_tasks: int) -> Row:
    """Return a job that is there from the start and never ends; six in ten are of production."""
    size = random.lognormvariate(math.log(MEDIAN_TASK), 0.8)
    cpu, memory = (min(size * random.lognormvariate(0, 0.4), LARGEST_TASK) for _ in range(2))
    resources = ((CPU, math.ceil(cpu * 640) * 100), (MEMORY, math.ceil(memory * 2048) << 27))
    tasks = min(int(random.paretovariate(1.1)), most_tasks)
    return Row(0, JOB, name, tasks, resources, priority=PRODUCTION if random.random() < 0.6 else 0)


def load(random: Random, cell: Sequence[Row], share: float = 0.8) -> list[Row]:
    """Return jobs that together ask for that share of the cell's scarcer resource."""
    left, jobs = {name: share * sum(dict(row.resources)[name] for row in cell) for name in (CPU, MEMORY)}, list[Row]()
    while min(left.values()) > 0:
        jobs.append(job(random, f"job-{len(jobs)}", max(len(cell) // 5, 1)))
        left = {name: left[name] - value * jobs[-1].replicas for name, value in jobs[-1].resources}
    return jobs


def trace(seed: int, count: int, hours: int) -> list[Row]:
    """Return a trace whose load swings once a day; a tenth of the machines is away for two hours."""
    random = Random(seed)
    cell = machines(random, count)
    rows = [row for number, machine in enumerate(cell) for row in (_with_outage(random, machine, hours) if number % 10 == 9 else [machine])]
    rate, now = MEAN_LOAD * _cpu(cell) / _cpu([job(random, "", max(count // 2, 1)) for _ in range(1000)]) * 1000 / MEAN_SECONDS, 0.0
    while (now := now + random.expovariate(rate * (1 - 0.5 * math.cos(now / 86400 * math.tau)))) < hours * 3600:
        made = job(random, f"job-{len(rows)}", max(count // 2, 1))
        rows.append(made._replace(time=int(now), duration=math.ceil(random.expovariate(1 / MEAN_SECONDS))))
    return sorted(rows, key=lambda row: row.time)


def as_csv(rows: Sequence[Row]) -> Iterator[str]:
    """Yield the lines of a trace."""
    yield "time,kind,name,count,cpu,memory,duration,priority"
    for row in rows:
        (_, cpu), (_, memory) = row.resources
        duration, priority = "" if row.duration == math.inf else row.duration, row.priority if row.kind == JOB else ""
        yield f"{row.time},{row.kind},{row.name},{row.replicas},{cpu / 1000:g},{memory >> 20}Mi,{duration},{priority}"


def _cpu(rows: Sequence[Row]) -> int:
    return sum(dict(row.resources)[CPU] * row.replicas for row in rows)


def _with_outage(random: Random, machine: Row, hours: int) -> list[Row]:
    away = random.randrange(1, hours * 3600)
    return [machine._replace(duration=away), machine._replace(time=away + 7200)]


@click.command()
@click.option("--seed", default=0, show_default=True, help="the random seed")
@click.option("--machines", "count", type=click.IntRange(1, 10_000), default=10, show_default=True, help="the number of machines")
@click.option("--hours", type=click.IntRange(1, 24 * 31), default=24, show_default=True, help="the length of the trace, in hours")
def main(seed: int, count: int, hours: int) -> None:
    """Print a trace."""
    click.echo("\n".join(as_csv(trace(seed, count, hours))))


if __name__ == "__main__":
    main()
