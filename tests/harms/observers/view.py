"""What an observer is, and its means to look at a lab."""

from __future__ import annotations

import json
import socket
import uuid
from collections.abc import Callable, Hashable
from dataclasses import dataclass, field
from http import HTTPStatus
from pathlib import Path
from typing import Any, TypeVar

from moorings_core.client import resources
from moorings_core.kernel.namespaces import call_in
from moorings_core.ports.objects import Object, Resource
from moorings_labs import endpoints
from moorings_labs.access import api_connection, api_objects
from moorings_labs.cluster import Cluster
from moorings_labs.endpoints import Endpoint
from moorings_labs.lab import find_lab
from tests.harms.judge import Thing

T = TypeVar("T")
NAMESPACE = "shop"
ANSWER_SECONDS = 1.5
START_SECONDS = 15


class Broken(Exception):
    """What an observer saw in place of a working thing."""


def expect(condition: object, otherwise: str) -> None:
    if not condition:
        raise Broken(otherwise)


def unique(prefix: str) -> str:
    return f"{prefix}-{uuid.uuid4().hex[:8]}"


@dataclass(frozen=True, slots=True)
class View:
    """One observer's access to a lab, with its own memory."""

    lab: Cluster
    net: str
    directory: Path
    memory: dict[Hashable, Any] = field(default_factory=dict)

    @property
    def outside_address(self) -> str:
        return f"{self.net}.13"

    def kept(self, key: Hashable, find: Callable[[], T]) -> T:
        """Return what `find` gave before the change, such as an address that clients have learnt."""
        if key not in self.memory:
            self.memory[key] = find()
        return self.memory[key]

    def objects(self, resource: Resource, labels: str = "", namespace: str = NAMESPACE) -> list[Object]:
        return api_objects.list_of(find_lab(self.lab.name), resource, namespace if resource.namespaced else "", labels)

    def named(self, resource: Resource, name: str, namespace: str = NAMESPACE) -> Object:
        return {item["metadata"]["name"]: item for item in self.objects(resource, "", namespace)}[name]

    def places(self, selection: str, namespace: str = NAMESPACE) -> list[Endpoint]:
        """Return a device, or the running pods of a selector."""
        return endpoints.resolve_all(find_lab(self.lab.name), selection, namespace)

    def place(self, selection: str, namespace: str = NAMESPACE) -> Endpoint:
        return self.places(selection, namespace)[0]

    def shell(self, pod: str, script: str) -> str:
        return self.lab.exec(pod, "sh", "-ec", script, namespace=NAMESPACE, container="main", timeout=30).stdout.strip()

    def send(self, method: str, path: str, body: Object | None = None) -> None:
        """Write to the API, which takes a hundredth of kubectl's time. Raises Broken if it refuses."""
        with api_connection.respond(api_connection.credentials_of(self.lab.kubeconfig), method, path, body, START_SECONDS) as response:
            expect(response.status < HTTPStatus.BAD_REQUEST, response.read().decode())

    def kubectl(self, *words: str, given: Object | None = None) -> str:
        source = ("-f", "-") if given else ()
        return self.lab.kubectl("-n", NAMESPACE, *words, *source, stdin=json.dumps(given) if given else "").stdout

    def await_pods(self, labels: str, phase: str, count: int = 1) -> list[Object]:
        """Return new pods once they have a phase. Raises Broken as soon as one of them has failed or can't be placed."""

        def arrived() -> list[Object]:
            pods = [pod for pod in self.objects(resources.PODS, labels) if "deletionTimestamp" not in pod["metadata"]]
            for pod in pods:
                expect(pod["status"].get("phase") != "Failed", f"the pod {pod['metadata']['name']} failed")
                for condition in pod["status"].get("conditions", ()):
                    expect("didn't match" not in condition.get("message", ""), f"no node takes the pod: {condition.get('message')}")
            return pods if [pod["status"].get("phase") for pod in pods] == [phase] * count else []

        return self.lab.wait_for(f"{labels} is {phase}", arrived, START_SECONDS)


@dataclass(frozen=True, slots=True)
class Observer:
    """Looks at a thing, and raises an error unless it works.

    Attributes:
        is_optional: Whether a sound cluster may lack the thing, as it may lack encryption.
        starts_pods: Such observers take seconds, so after a plan that says `refused` they wait for the next change.
    """

    thing: Thing
    look: Callable[[View], None]
    is_optional: bool = False
    starts_pods: bool = False


def observer(kinds: str, owners: str, **traits: bool) -> Callable[[Callable[[View], None]], Observer]:
    """Make a function an observer of the thing that its name says."""
    return lambda look: Observer(Thing(look.__name__, kinds, owners), look, **traits)


def open_socket(source: Endpoint, *arguments: int) -> socket.socket:
    opened = call_in(source.netns, lambda: socket.socket(*arguments))
    opened.settimeout(ANSWER_SECONDS)
    return opened


def get(source: Endpoint, address: str, port: int, path: str = "/", wrap: Callable[[socket.socket], socket.socket] = lambda it: it) -> str:
    """Return the body of an HTTP response, over a new connection."""
    with open_socket(source) as plain:
        plain.connect((address, port))
        with wrap(plain) as connection, connection.makefile("rb") as reader:
            connection.sendall(f"GET {path} HTTP/1.0\r\nHost: shop.example\r\n\r\n".encode())
            head, _, body = reader.read().decode().partition("\r\n\r\n")
    expect(head[8:12] == " 200", f"{address}:{port} answered {head[:40]!r}")
    return body.strip()
