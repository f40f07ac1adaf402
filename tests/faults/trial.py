"""One cell: injects its fault into a lab at work, heals it, and asserts what must hold."""

from __future__ import annotations

import time
from collections import Counter
from collections.abc import Callable
from contextlib import nullcontext
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from moorings_labs.cluster import Cluster
from moorings_labs.instruments.loads.load import Load
from moorings_labs.instruments.loads.traffic import Traffic
from tests.e2e.lab import places
from tests.e2e.lab.load_parts import pages, queries
from tests.e2e.lab.pods_support import Room, room

from . import audit, truncations, workloads
from .api_clients import ApiClients
from .cells import DISK_ERRORS, VICTIM, Cell

FAULT_SECONDS = 6.0
"""Longer than the grace period of nodes and the toleration of pods in the profile fast"""
RECOVERY_SECONDS = 90.0
FETCH = "timeout 2 wget -qO /data/page http://{}/name && sync /data/page && cat /data/page"
BATCHES = ("before", "during")


@dataclass(frozen=True)
class Outcome:
    """pause: the longest time without an acknowledged write. recovery: from the end of the fault until all workloads serve."""

    writes: int
    pause: float
    requests: int
    recovery: float

    def __str__(self) -> str:
        api = f"{self.writes} writes kept, longest pause {self.pause:.1f} s"
        return f"{api}; {self.requests} requests answered; all serve {self.recovery:.1f} s after its end"


class Trials:
    """A lab of `workloads.CLUSTER` with its standing pods."""

    def __init__(self, lab: Cluster, rate: int = 50) -> None:
        """rate: requests a second to the standing pods."""
        self._lab, self._standing, self._rate = lab, Room(lab, "default"), rate
        self._standing.apply(*workloads.standing())
        self._standing.ready("one", "two")
        self._standing.sh("one", "echo kept > /data/word && sync /data/word /data")
        lab.wait_for("the standing Service answers", lambda: self._standing.sh("two", "timeout 2 wget -qO- http://standing/name"))
        self._resources = audit.count(lab)

    def run(self, cell: Cell) -> Outcome:
        """Inject and heal the fault of a cell. Raises AssertionError or WaitTimeout where something does not hold."""

        def inject(submit_more: Callable[[], None]) -> None:
            if cell.kind == "truncate" and (cell.reported or not cell.keeps):
                (truncations.cut_and_put_back if cell.reported else truncations.cut_and_start_anew)(self._lab, cell, submit_more)
                return
            logged = {log: log.stat().st_size for log in logs}
            exposed_load = self._exposed_load(cell) if cell.drops_requests else nullcontext()
            with exposed_load, self._lab.fault(cell.kind, cell.node, **cell.options) as fault:
                submit_more()
                time.sleep(0 if cell.kind in ("kill", "truncate", "flush") and cell.keeps else FAULT_SECONDS)  # the fault's duration
                self._lab.wait_for(f"a log has {cell.shows!r}", partial(_has_logged, logged, cell.shows))
                if cell.kind in DISK_ERRORS:
                    self._lab.wait_for("the fault has hit", lambda: fault.hits)
                if cell.drops_requests:
                    self._lab.wait_for("the fault has hit requests", lambda: fault.application_hits)

        logs = [places.layout(self._lab).node_root(VICTIM) / f"logs/{program}.log" for program in ("agent", "containerd")]
        agent = places.agent_pid(self._lab, VICTIM)
        outcome = self.withstand(inject, serves=cell.serves, keeps=cell.keeps)
        assert "component" not in cell.options or places.agent_pid(self._lab, VICTIM) == agent, "the agent has restarted"
        return outcome

    def withstand(self, disturb: Callable[[Callable[[], None]], None], *, serves: bool = True, keeps: bool = True) -> Outcome:
        """The same for any disturbance; it is given a function that submits more workloads."""
        containers = self._containers()
        with room(self._lab) as work, ApiClients(self._lab, work.namespace) as clients:
            with self._lab.mixed_load(self._traffic(serves), "node-3") as load:
                clients.submit(workloads.submitted("before", work.namespace))
                disturb(lambda: clients.submit(workloads.submitted("during", work.namespace)))
                healed = time.monotonic()
                self._lab.wait_for("all workloads serve", lambda: self._serves(work), RECOVERY_SECONDS)
                recovery = time.monotonic() - healed
            clients.check()
            assert not load.failed, f"{load.report}; the first: {', '.join(map(str, load.failures[:5]))}"
            assert self._standing.sh("one", "cat /data/word") == "kept"
            assert not keeps or self._containers() == containers, "a standing container has restarted"
        self._audit()
        return Outcome(len(clients.acknowledged), clients.longest_pause(), load.report.parts[0].answered, recovery)

    def _traffic(self, serves: bool) -> list[Traffic]:
        service = self._standing.get("standing", "service")["spec"]["clusterIP"]
        address = f"{service}:80" if serves else f"{self._lab.pod_ip('two')}:8080"
        nameserver = places.node(self._lab, "node-3").address
        return [pages(f"http://{address}/name", self._rate), queries(nameserver, "standing.default.svc.cluster.local")]

    def _exposed_load(self, cell: Cell) -> Load:
        """Start requests that run into the fault, and may fail. Those of `_traffic` must not fail, so they go around it."""
        if cell.target == "dns":
            source = "one"
            url = f"dns://{places.node(self._lab, VICTIM).address}/standing.default.svc.cluster.local"
        else:
            source = "node-3"
            url = f"http://{self._lab.pod_ip('one')}:8080/name"
        return self._lab.mixed_load([Traffic(url, rate=10, timeout=1)], source)

    def _containers(self) -> list[str]:
        return [self._standing.status(name)["containerID"] for name in ("one", "two")]

    def _serves(self, work: Room) -> bool:
        """Whether there are exactly the wanted pods, all Ready, and the victim's reach the others by name and write to their volumes."""
        pods = self._lab.get("pods", "--all-namespaces")["items"]
        apps = Counter(each["metadata"]["labels"]["app"] for each in pods)
        ready = all(_ready(each).get("status") == "True" for each in pods)
        if not ready or apps != {"standing": 2, "mounter": len(BATCHES), **dict.fromkeys(BATCHES, workloads.REPLICAS)}:
            raise LookupError({each["metadata"]["name"]: _state(each) for each in pods})
        assert len({each["status"]["podIP"] for each in pods}) == len(pods), "two pods have one address"
        return all(work.sh(f"{name}-mounter", FETCH.format(name)) for name in BATCHES)

    def _audit(self) -> None:
        def is_as_before() -> bool:
            if leaked := audit.count(self._lab) - self._resources:
                raise LookupError(dict(leaked))
            return True

        self._lab.wait_for("nothing is left", is_as_before, RECOVERY_SECONDS)


def _has_logged(since: dict[Path, int], text: str) -> bool:
    return any(text.encode() in log.read_bytes()[size:] for log, size in since.items())


def _ready(pod: dict) -> dict:
    return next((each for each in pod["status"].get("conditions") or () if each["type"] == "Ready"), {})


def _state(pod: dict) -> str:
    return f"{pod['spec'].get('nodeName')} {pod['status'].get('phase')} ready={_ready(pod).get('status')}"
