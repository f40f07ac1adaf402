"""The double as tests and labs use it."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Any, Self

from . import instances, saved_state, verbs
from .call import Call
from .catalog import DEBIAN, fill
from .cloud import Cloud
from .discovery import load
from .documents import Json
from .errors import not_found
from .faults import Faults
from .identity import SERVER, Caller
from .project_apis import IAM, RESOURCE_MANAGER, add_account
from .server import Server
from .service import COMPUTE, Service
from .state import describe

REGIONS = {"europe-west4": ["europe-west4-a", "europe-west4-b", "europe-west4-c"], "europe-west1": ["europe-west1-b", "europe-west1-c"]}

LINKS = "https://www.googleapis.com/compute/v1/"
"""What links in Google's answers begin with, whatever endpoint was asked: clients read them, and never call them"""
FOREVER = math.inf


class GceDouble:
    """A project of Compute Engine behind `url` while the context lasts.

    caller: who a request without a token of this double counts as; None refuses it. fresh: the project's APIs are not enabled yet.
    calls: all calls that came, as `Call`. check_answers: the double's own answers are held against Google's schemas, too.

    Hooks: on_call gets each `Call` before it acts; it may change what becomes of it, block, or raise GceError. on_change is called under
    the lock after anything has changed, before the answer goes out. on_attach and on_detach get (instance, device name, disk) before the
    operation ends. guest: the path of the instance whose metadata is served to addresses that no instance has.
    """

    def __init__(
        self, project: str = "test-project", regions: Mapping[str, Sequence[str]] | None = None, *, operation_seconds: float = 0.0,
        check_answers: bool = False, caller: Caller | None = SERVER, fresh: bool = False, listen: tuple[str, int] = ("127.0.0.1", 0),
    ) -> None:  # fmt: skip
        self.project = project
        self.caller = caller
        self.on_call: Callable[[Call], object] | None = None
        self.on_change: Callable[[], object] | None = None
        self.on_attach: Callable[[str, str, Json], object] | None = None
        self.on_detach: Callable[[str, str, Json], object] | None = None
        self.guest = ""
        self._regions = regions or REGIONS
        self._seconds = operation_seconds
        self._fresh = fresh
        self._listen = listen
        self._service = Service(self._new_cloud(), check_answers)
        self.calls = self._service.calls

    def __enter__(self) -> Self:
        self._server = Server(self._service, self._listen)
        self.url = self._server.url
        self._server.start()
        return self

    def __exit__(self, *_: object) -> None:
        self.cloud.operations.close()
        self._server.close()

    @contextmanager
    def other_project(self, name: str) -> Iterator[GceDouble]:
        """Yield a second project behind the same `url`, with resources, operations, permissions and faults of its own."""
        with GceDouble(name, self._regions, operation_seconds=self._seconds) as other:
            self.cloud.neighbours[name] = other.cloud
            try:
                yield other
            finally:
                self.cloud.neighbours.pop(name, None)

    def _new_cloud(self) -> Cloud:
        """Return a project as Google hands it over."""
        cloud = Cloud(load(), LINKS, self.project, self._regions, self)
        cloud.operations.seconds = self._seconds
        cloud.disabled = {COMPUTE, IAM, RESOURCE_MANAGER} if self._fresh else set()
        fill(cloud)
        return cloud

    @property
    def cloud(self) -> Cloud:
        """The state behind the API, for what has no method here."""
        return self._service.cloud

    def reset(self) -> None:
        """Reset the state: no resources, calls, quotas or faults. Hooks and the time that operations take stay."""
        self.cloud.operations.close()
        self._service.cloud = self._new_cloud()
        self.calls.clear()

    def state(self) -> dict[str, Json]:
        """Return {path: resource} of all but machines and what was there from the beginning, without what differs between runs."""
        with self.cloud.transaction():
            return describe(self.cloud)

    def dump(self) -> bytes:
        """Return the whole state for `restore`. It contains the tokens."""
        with self.cloud.transaction():
            return saved_state.dump(self.cloud)

    def restore(self, content: bytes) -> None:
        """Replace the whole state. Raises ValueError for another format."""
        with self.cloud.transaction():
            saved_state.restore(self.cloud, content)

    @property
    def faults(self) -> Faults:
        """Zones that are down, denied permissions and throttling."""
        return self.cloud.faults

    @property
    def limits(self) -> dict[str, float]:
        """Quotas that are less than plenty: {"FIREWALLS": 2}."""
        return self.cloud.quotas.limits

    @property
    def unhealthy(self) -> set[str]:
        """The names of instances whose health checks fail."""
        return self.cloud.unhealthy

    @property
    def operation_seconds(self) -> float:
        """How long operations take; math.inf: until `finish_operations`."""
        return self.cloud.operations.seconds

    @operation_seconds.setter
    def operation_seconds(self, seconds: float) -> None:
        self._seconds = self.cloud.operations.seconds = seconds

    def finish_operations(self) -> None:
        """End all operations that still run."""
        with self.cloud.transaction():
            self.cloud.operations.finish()

    def writes(self) -> Sequence[Call]:
        """Return the calls that may have changed something."""
        return [call for call in self.calls if call.writes]

    def get(self, path: str) -> Json | None:
        """Return a resource as "global/firewalls/web", None where there is none."""
        with self.cloud.transaction():
            return self.cloud.view(path) if self.cloud.store.get(path) else None

    def list(self, collection: str) -> Sequence[Json]:
        """Return all resources of a collection, as "firewalls", of all scopes."""
        with self.cloud.transaction():
            scopes = self.cloud.store.scopes(collection)
            return [self.cloud.view(path) for scope in scopes for path in self.cloud.store.collection(f"{scope}/{collection}")]

    def add(self, parent: str, **resource: Any) -> Json:
        """Make a resource at once, outside of `calls`: add("global/firewalls", name="web", allowed=[...]). Returns it."""
        with self.cloud.transaction():
            path, complete = verbs.prepare(self.cloud, parent, resource)
            self.cloud.make(path, complete)
            self.cloud.ready(path)
            return self.cloud.view(path)

    def remove(self, path: str) -> None:
        """Delete a resource at once, even if it is in use, as another client could."""
        with self.cloud.transaction():
            self.cloud.remove(path)

    def add_instance(
        self, name: str, zone: str = "europe-west4-a", *, machine_type: str = "n2-standard-2", subnetwork: str = "", external: bool = True,
        **more: Any,
    ) -> Json:  # fmt: skip
        """Make a running instance with a boot disk and return it. more: fields of an Instance, such as canIpForward."""
        port: Json = {"subnetwork": subnetwork} if subnetwork else {"network": "global/networks/default"}
        port |= {"accessConfigs": [{}]} if external else {}
        disk = {"boot": True, "autoDelete": True, "deviceName": "boot", "initializeParams": {"diskSizeGb": "10", "sourceImage": DEBIAN}}
        machine = {"name": name, "machineType": f"zones/{zone}/machineTypes/{machine_type}", "networkInterfaces": [port], "disks": [disk]}
        return self.add(f"zones/{zone}/instances", **(machine | more))

    def add_disk(self, name: str, zone: str = "europe-west4-a", size: int = 10, kind: str = "pd-balanced", **more: Any) -> Json:
        """Make a disk of `size` GB and return it."""
        return self.add(f"zones/{zone}/disks", name=name, sizeGb=str(size), type=f"zones/{zone}/diskTypes/{kind}", **more)

    def add_user(self, permissions: Iterable[str], name: str = "user") -> dict[str, str]:
        """Return application default credentials of a new user, as `gcloud auth application-default login` writes them."""
        caller = Caller(f"user:{name}@example.com")
        with self.cloud.transaction():
            self.cloud.iam.grants[caller.member] = sorted(permissions)
            token = self.cloud.token_for(caller)
        return {"type": "authorized_user", "client_id": "double", "client_secret": "double", "refresh_token": token}

    def add_service_account(self, name: str, permissions: Iterable[str] = ()) -> str:
        """Return the email address of a new service account, for `serviceAccounts` of an instance. It may act as itself."""
        with self.cloud.transaction():
            email: str = add_account(self.cloud, name, {})["email"]
            member = f"serviceAccount:{email}"
            self.cloud.iam.grants[member] = sorted(permissions)
            self.cloud.iam.policies[email] = {"bindings": [{"role": "roles/iam.serviceAccountUser", "members": [member]}]}
            self.cloud.changed = True
        return email

    def preempt(self, name: str) -> None:
        """Stop an instance as Google does with a Spot VM, or delete it if that is its termination action. Raises GceError."""
        with self.cloud.transaction():
            instances.preempt(self.cloud, self._instance(name))

    def publish_host_keys(self, name: str, keys: Iterable[str]) -> None:
        """Write keys, each "TYPE BASE64", to an instance's guest attributes, as the guest agent does on the first boot."""
        with self.cloud.transaction():
            instances.publish_host_keys(self.cloud, self._instance(name), keys)

    def _instance(self, name: str) -> str:
        for zone in self.cloud.store.scopes("instances"):
            if self.cloud.store.get(f"{zone}/instances/{name}"):
                return f"{zone}/instances/{name}"
        raise not_found(f"instances/{name}")
