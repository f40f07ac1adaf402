"""The double as tests use it."""

from __future__ import annotations

import math
from contextlib import contextmanager

from . import verbs
from .catalog import fill
from .cloud import Cloud
from .discovery import load
from .server import Server
from .service import Service
from .state import describe

REGIONS = {"europe-west4": ["europe-west4-a", "europe-west4-b", "europe-west4-c"], "europe-west1": ["europe-west1-b", "europe-west1-c"]}

LINKS = "https://www.googleapis.com/compute/v1/"
"""What links in Google's answers begin with, whatever endpoint was asked: clients read them, and never call them"""


class GceDouble:
    """A project of Compute Engine behind `url`, on loopback, while the context lasts.

    calls: all calls that came, as `Call`. check_answers: the double's own answers are held against Google's schemas, too.
    Hooks: on_call gets each `Call` before it acts; it may change what becomes of it, block, or raise GceError. on_attach and on_detach get
    (instance, device name, disk) when a disk comes to an instance or goes, before the operation ends. guest: the path of the instance whose
    metadata is served.
    """

    def __init__(self, project="test-project", regions=None, *, operation_seconds=0.0, check_answers=False):
        self.project, self._regions = project, regions or REGIONS
        self._seconds, self._check_answers = operation_seconds, check_answers
        self.on_call = self.on_attach = self.on_detach = None
        self.guest = ""

    def __enter__(self):
        self._server = Server(Service(self._new_cloud(), self._check_answers))
        self.url, self.calls = self._server.url, self._server.service.calls
        self._server.start()
        return self

    def __exit__(self, *_):
        self.cloud.operations.close()
        self._server.close()

    @contextmanager
    def other_project(self, name):
        """Yield a second project behind the same `url`, with resources and operations of its own. `cloud.denied` makes it answer 403."""
        with GceDouble(name, self._regions, operation_seconds=self._seconds) as other:
            self._server.service.other_projects[name] = other.cloud
            try:
                yield other
            finally:
                del self._server.service.other_projects[name]

    def _new_cloud(self):
        """Return a project as Google hands it over."""
        cloud = Cloud(load(), LINKS, self.project, self._regions, self)
        cloud.operations.seconds = self._seconds
        fill(cloud)
        return cloud

    @property
    def cloud(self):
        """The state behind the API, for what has no method here."""
        return self._server.service.cloud

    def reset(self):
        """Begin anew: no resources, no calls, no quotas. Hooks and the time that operations take stay."""
        self.cloud.operations.close()
        self._server.service.cloud = self._new_cloud()
        self.calls.clear()

    def state(self):
        """Return {path: resource} of all but machines and what was there from the beginning, without what differs between runs."""
        with self.cloud.operations.changed:
            self.cloud.operations.settle()
            return describe(self.cloud)

    @property
    def limits(self):
        """Quotas that are less than plenty: {"FIREWALLS": 2}."""
        return self.cloud.quotas.limits

    @property
    def unhealthy(self):
        """The names of instances whose health checks fail."""
        return self.cloud.unhealthy

    @property
    def operation_seconds(self):
        """How long operations take; math.inf: until `finish_operations`."""
        return self.cloud.operations.seconds

    @operation_seconds.setter
    def operation_seconds(self, seconds):
        self._seconds = self.cloud.operations.seconds = seconds

    def finish_operations(self):
        """End all operations that still run."""
        self.cloud.operations.finish()

    def writes(self):
        """Return the calls that may have changed something."""
        return [call for call in self.calls if call.writes]

    def get(self, path):
        """Return a resource as "global/firewalls/web", None where there is none."""
        with self.cloud.operations.changed:
            self.cloud.operations.settle()
            return self.cloud.view(path) if self.cloud.store.get(path) else None

    def list(self, collection):
        """Return all resources of a collection, as "firewalls", of all scopes."""
        with self.cloud.operations.changed:
            self.cloud.operations.settle()
            scopes = self.cloud.store.scopes(collection)
            return [self.cloud.view(path) for scope in scopes for path in self.cloud.store.collection(f"{scope}/{collection}")]

    def add(self, parent, **resource):
        """Make a resource at once, outside of `calls`: add("global/firewalls", name="web", allowed=[...]). Returns it."""
        with self.cloud.operations.changed:
            path, complete = verbs.prepare(self.cloud, parent, resource)
            self.cloud.make(path, complete)
            self.cloud.ready(path)
            return self.cloud.view(path)

    def remove(self, path):
        """Delete a resource at once, whoever uses it, as somebody else would behind a client's back."""
        with self.cloud.operations.changed:
            self.cloud.remove(path)

    def add_instance(self, name, zone="europe-west4-a", *, machine_type="n2-standard-2", subnetwork="", external=True, **more):
        """Make a running instance with a boot disk and return it."""
        port = {"subnetwork": subnetwork} if subnetwork else {"network": "global/networks/default"}
        port |= {"accessConfigs": [{}]} if external else {}
        disk = {"boot": True, "autoDelete": True, "deviceName": "boot", "initializeParams": {"diskSizeGb": "10"}}
        machine = {"machineType": f"zones/{zone}/machineTypes/{machine_type}", "canIpForward": True}
        return self.add(f"zones/{zone}/instances", **({"name": name, "networkInterfaces": [port], "disks": [disk]} | machine | more))

    def add_disk(self, name, zone="europe-west4-a", size=10, kind="pd-balanced", **more):
        """Make a disk of `size` GB and return it."""
        return self.add(f"zones/{zone}/disks", name=name, sizeGb=str(size), type=f"zones/{zone}/diskTypes/{kind}", **more)


FOREVER = math.inf
