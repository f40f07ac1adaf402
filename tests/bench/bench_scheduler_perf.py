"""Pods a second that a watcher sees bound, in the shapes of upstream's scheduler_perf: `python -m tests.bench.bench_scheduler_perf --help`.

Each shape gets a new API server with a scheduler and no controllers; the client shares the machine. The pods are there before the
scheduler begins, so that the figure is not that of their creation. Ours binds a batch at once, so on both sides
the clock starts when that many are seen bound, and these don't count. Preemptions come long before their bindings, so for that
shape the pods are created once the scheduler works, and the clock runs from the first creation to the last binding.
"""

from __future__ import annotations

import argparse
import asyncio
import itertools
import os
import sys
import tempfile
import time
from collections.abc import Callable, Iterable
from contextlib import aclosing, suppress
from pathlib import Path

import uvloop

from moorings_core.client.http import HttpClient
from moorings_core.client.resources import NAMESPACES, PODS, SERVICE_ACCOUNTS
from moorings_core.kubernetes.scheduler.scheduler import MAX_BATCH
from moorings_core.ports.client import Create, Delete, Write
from moorings_core.ports.errors import ApiError

from . import scheduler_planes
from .api_servers import Server, built
from .report import PEER, PEERS, figure
from .scheduler_shapes import HIGH, MEASURED, NAMESPACE, SHAPES, Shape, churn, create, pod

FIRST_SECONDS = 120.0
"""How long a scheduler may take to bind its first pod"""


async def write(client: HttpClient, writes: Iterable[Write]) -> None:
    """Do the writes, several at once."""
    waiting = iter(writes)
    while some := list(itertools.islice(waiting, 256)):
        for result in await client.commit(some):
            if isinstance(result, ApiError):
                raise result


async def keep_churning(client: HttpClient) -> None:
    """Each second, delete what the last has created."""
    for number in itertools.count():
        await write(client, made := churn(number))
        await asyncio.sleep(1)
        await write(
            client, [Delete(each.resource, each.object["metadata"].get("namespace", ""), each.object["metadata"]["name"]) for each in made]
        )


async def bound_times(client: HttpClient, since: str, count: int, seconds: float) -> list[float]:
    """Return when each pod was seen bound, until all are or the time since the first is over."""
    times: dict[str, float] = {}
    labels = ",".join(f"{key}={value}" for key, value in MEASURED.items())
    with suppress(TimeoutError):
        async with asyncio.timeout(FIRST_SECONDS) as limit:
            while len(times) < count:
                async with aclosing(client.watch(PODS, NAMESPACE, since=since, labels=labels, fields="spec.nodeName!=")) as events:
                    async for event in events:
                        since = event.object["metadata"]["resourceVersion"]
                        if event.type != "BOOKMARK":
                            if not times:
                                limit.reschedule(asyncio.get_running_loop().time() + seconds)
                            times.setdefault(event.object["metadata"]["name"], time.perf_counter())
                        if len(times) == count:
                            break
    return list(times.values())


async def wait_until_it_schedules(client: HttpClient) -> None:
    """Return when a pod that needs no cpu is bound."""
    since = (await client.list(PODS, NAMESPACE, limit=1)).version
    await write(client, [pod("first", MEASURED, cpu="0")])
    if not await bound_times(client, since, 1, 0.1):
        sys.exit(f"the scheduler has bound no pod in {FIRST_SECONDS:.0f} s")


async def measure(server: Server, begin: Callable[[], None], shape: Shape, options: argparse.Namespace) -> tuple[list[float], int, float]:
    """Return the seconds to each binding, how many pods there were, and the control plane's CPU seconds meanwhile."""
    client, count = HttpClient.from_kubeconfig(server.folder / "kubeconfig", timeout=120), max(int(shape.share * options.nodes), 1)
    pods: list[Create] = [pod(f"p{index}", MEASURED, **shape.spec(index)) for index in range(count)]
    try:
        await write(client, [create(NAMESPACES, NAMESPACE), HIGH])
        await write(client, [create(SERVICE_ACCOUNTS, "default"), *shape.nodes(options.nodes, count)])
        await write(client, shape.before(options.nodes, count))
        await write(client, () if (late := options.while_created or shape.preempts) else pods)
        if shape.preempts:
            begin()
            await wait_until_it_schedules(client)
        since = (await client.list(PODS, NAMESPACE, limit=1)).version
        async with asyncio.TaskGroup() as tasks:
            watching = tasks.create_task(bound_times(client, since, count, FIRST_SECONDS if shape.preempts else options.seconds))
            others = [tasks.create_task(keep_churning(client))] if shape.churns else []
            others.append(tasks.create_task(write(client, pods if late else ())))
            spent, begun = server.cpu_seconds(), time.perf_counter()
            if not shape.preempts:
                begin()
            await watching
            for task in others:
                task.cancel()
        return [each - begun for each in watching.result()], count, server.cpu_seconds() - spent
    finally:
        await client.close()


def report(name: str, shape: Shape, times: list[float], count: int, cpu_seconds: float) -> float:
    """Print the rate of a run, and return it."""
    if len(times) < count:
        print(f"{name}: {len(times)} of {count} pods were bound in time")
        if shape.preempts:
            return 0.0
    if not shape.preempts and (count < 3 * MAX_BATCH or len(times) < 2):
        print(f"{name}: {len(times)} pods are too few for a figure; ours binds up to {MAX_BATCH} at once")
        return 0.0
    first = min(MAX_BATCH, len(times) // 2)
    rate = count / times[-1] if shape.preempts else (len(times) - first) / (times[-1] - times[first - 1])
    figure(name, rate, "/s", ">= 10 x upstream")
    figure(f"{name}, CPU for one, with {'its creation' if shape.preempts else 'the start'}", cpu_seconds / len(times) * 1e6, "us")
    return rate


def main() -> None:
    """Measure the shapes one after the other."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("shapes", nargs="*", metavar="SHAPE", help=f"of {', '.join(SHAPES)}; default: all")
    parser.add_argument("--nodes", type=int, default=5000, help="the number of pods follows from it (default: 5000)")
    parser.add_argument("--seconds", type=float, default=20, help="the longest that a scheduler is watched (default: 20)")
    parser.add_argument("--peers", action="store_true", default=bool(os.environ.get(PEERS)), help="also measure upstream's programs")
    parser.add_argument("--while-created", action="store_true", help="create the pods while the scheduler runs, as scheduler_perf does")
    options = parser.parse_args()
    if unknown := set(options.shapes) - set(SHAPES):
        parser.error(f"no shape {', '.join(sorted(unknown))}; there are {', '.join(SHAPES)}")
    if options.peers and not built():
        sys.exit("upstream's programs are not built: `make bench-peers` builds them")
    for shape in options.shapes or SHAPES:
        rates = []
        for plane in (scheduler_planes.moorings, scheduler_planes.upstream)[: 1 + options.peers]:
            with tempfile.TemporaryDirectory() as folder, plane(Path(folder)) as (server, begin):
                os.environ[PEER] = server.peer
                result = uvloop.run(measure(server, begin, SHAPES[shape], options))
                rates.append(report(f"pods seen bound, {options.nodes} nodes, {shape}", SHAPES[shape], *result))
        if len(rates) == 2 and rates[1]:
            print(f"  {rates[0] / rates[1]:.1f} x upstream's")


if __name__ == "__main__":
    main()
