"""Acknowledged writes survive, in volumes and in the API, and a volume never has two writers."""

import itertools
import socket
import time
from contextlib import suppress
from functools import partial

from moorings_core.client.resources import CONFIG_MAPS
from moorings_core.kernel.namespaces import call_in
from moorings_core.ports.objects import name_of
from moorings_labs import endpoints
from moorings_labs.access import api_connection, api_objects
from moorings_labs.endpoints import Endpoint
from moorings_labs.explore import canaries
from moorings_labs.explore.repeating import Repeater
from moorings_labs.explore.stage import Stage
from moorings_labs.explore.verdicts import Violation

from .judge import Judge

SURVIVAL = "acknowledged writes survive"
PAUSE = 0.25
API_PAUSE = 0.5
WRITE_SECONDS = 2
READ_SECONDS = 5
LOOKUP_SECONDS = 1.0


class Volume(Judge):
    """Sends records to every running pod of one writer, by the pod's loopback, so also to one that is cut off and replaced."""

    promise = "workloads recover"

    def __init__(self, stage: Stage, storage_class: str) -> None:
        super().__init__(stage)
        writer = canaries.writer_of(storage_class)
        self._pod = f"{writer}-0"
        self._claim = canaries.claim_of(writer)
        self._acknowledged = stage.acknowledged.setdefault(self._claim, [])
        self._records = itertools.count(1)
        self._pods: list[Endpoint] = []
        self._looked_up = 0.0
        self._writers: list[tuple[str, int]] = []
        """the nodes and processes of the pods that have acknowledged, in that order and without direct repetitions"""
        self._repeater = Repeater(f"a write to {self._claim}", self._write, PAUSE)

    def watch(self) -> None:
        """A pod that acknowledges again after another one has done so shares the volume with it."""
        writers = self._writers.copy()
        if len(set(writers)) < len(writers):
            detail = f"pods on {writers[-2][0]} and {writers[-1][0]} have both synced writes to {self._claim}"
            raise Violation("a volume never has two writers", detail, is_certain=True)

    def obstacle(self, healed: float) -> str:
        """Wait for a write, and read all records."""
        if problem := self._repeater.obstacle(healed, 1):
            return problem
        expected = set(self._acknowledged)
        pod = endpoints.resolve(self.stage.lab, f"pod/{self._pod}", canaries.NAMESPACE)
        log = _exchange(pod, canaries.READ_PORT, "", READ_SECONDS)
        if not log.endswith("end\n"):
            return f"{self._claim} can't be read"
        if lost := expected - canaries.records(log):
            detail = f"{self._claim} has lost {len(lost)} of {len(expected)} records, from {min(lost)} to {max(lost)}"
            raise Violation(SURVIVAL, detail, is_certain=True)
        return ""

    def stop(self) -> None:
        """End the writes."""
        self._repeater.stop()

    def _write(self) -> bool:
        if time.monotonic() - self._looked_up > LOOKUP_SECONDS:
            self._pods = endpoints.pods(self.stage.lab, canaries.NAMESPACE, self._pod)
            self._looked_up = time.monotonic()
        count = len(self._acknowledged)
        for pod in self._pods:
            record = next(self._records)
            with suppress(OSError):
                if _exchange(pod, canaries.WRITE_PORT, f"{record}\n", WRITE_SECONDS) == f"{record}\n":
                    self._acknowledged.append(record)
                    if self._writers[-1:] != [(pod.node, pod.pid)]:
                        self._writers.append((pod.node, pod.pid))
        return len(self._acknowledged) > count


def _exchange(pod: Endpoint, port: int, request: str, seconds: float) -> str:
    with call_in(pod.netns, partial(socket.create_connection, ("127.0.0.1", port), seconds)) as connection:
        connection.sendall(request.encode())
        with connection.makefile("rb") as answer:
            return answer.read().decode(errors="replace")


class Api(Judge):
    """Creates ConfigMaps."""

    promise = "workloads recover"

    def __init__(self, stage: Stage) -> None:
        super().__init__(stage)
        self._numbers = itertools.count()
        self._acknowledged: list[str] = []
        self._repeater = Repeater("a write to the API", self._write, API_PAUSE)

    def obstacle(self, healed: float) -> str:
        """Wait for a write, and list all objects."""
        if problem := self._repeater.obstacle(healed, 1):
            return problem
        expected = set(self._acknowledged)
        stored = set(map(name_of, api_objects.list_of(self.stage.lab, CONFIG_MAPS, canaries.NAMESPACE)))
        if lost := expected - stored:
            raise Violation(SURVIVAL, f"the API has lost {len(lost)} of {len(expected)} ConfigMaps, such as {min(lost)}", is_certain=True)
        return ""

    def stop(self) -> None:
        """End the writes."""
        self._repeater.stop()

    def _write(self) -> None:
        name = f"write-{next(self._numbers)}"
        credentials = api_connection.credentials_of(self.stage.cluster.kubeconfig)
        path = CONFIG_MAPS.path(canaries.NAMESPACE, "")
        with api_connection.respond(credentials, "POST", path, {"metadata": {"name": name}}, WRITE_SECONDS) as response:
            if response.status != 201:
                raise OSError(f"HTTP {response.status}: {response.read(300).decode(errors='replace')}")
        self._acknowledged.append(name)
