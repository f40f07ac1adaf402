"""A double of the port for disks: files on this machine, which appear as loop devices on the machine that they are attached to.

`tests.support.packages.install` makes a package of this module, so that drivers, labs and agents find it by its name, "files". What it
knows is in a directory that all processes share. A machine is a word, whose Node has the providerID files:///ZONE/WORD; to delete one is to
make the file `gone/WORD`.
"""

from __future__ import annotations

import fcntl
import json
import os
import re
import subprocess
import threading
import time
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path

from moorings_core.kernel import loop_devices
from moorings_core.ports.disks import (
    Disk,
    DiskError,
    DiskExists,
    DiskInUse,
    DiskNotFound,
    DiskQuota,
    DiskRefused,
    DiskSnapshot,
    ListingExpired,
    Machine,
    Page,
)
from moorings_core.ports.parameters import Parameter
from moorings_csi.disks.backend import DiskBackend
from moorings_csi.disks.parameters import disks_declaration

ENTRY_POINTS = """
[moorings.disks]
files = file_disks
central = file_disks
[moorings.storage]
files = file_disks:storage
central = file_disks:central
[moorings.storage.parameters]
files = file_disks:DECLARATION
central = file_disks:CENTRAL
[moorings.disks.node]
central = file_disks
"""
SECTOR, UNIT = 4096, 1 << 20
MACHINE = re.compile(r"[a-z]+(-[a-z0-9]{1,5})?")
"""Names of machines that exist"""
SIDECARS = "csi.storage.k8s.io/"
OF_CLASS, MUTABLE = ("speed",), ("speed",)
storage = DiskBackend("files")
DECLARATION = disks_declaration(
    "files on this machine",
    of_class=(Parameter("speed", "text", "any word"),),
    of_driver=(Parameter("root", "path", "directory that all machines share"), Parameter("appears", "seconds", "until a device appears")),
)
central = DiskBackend("central")
"""The same with its controller in the server"""
CENTRAL = replace(DECLARATION, controller_in_server=True)


class FileDisks:
    """The disks below a directory. delay: seconds that a change takes; appears: seconds until an attached device is seen."""

    driver, topology_key = "files.csi.moorings.dev", "topology.files.moorings.dev/zone"
    features = frozenset(("snapshots", "clones", "resize", "modify", "multi_attach"))

    def __init__(self, root, delay=0.0, appears=0.0, limit=16):
        self.root, self._delay, self._appears, self._limit = Path(root), delay, appears, limit
        for directory in ("data", "devices", "machines", "gone"):
            (self.root / directory).mkdir(parents=True, exist_ok=True)

    def create(self, request):
        given = {
            name: value
            for name, value in {**request.parameters, **request.mutable}.items()
            if name.lower() != "fstype" and not name.startswith(SIDECARS)
        }
        unknown = [name for name in given if name not in OF_CLASS]
        if unknown:
            raise DiskRefused(f"parameter {unknown[0]!r} is unknown")
        time.sleep(self._delay)
        with self._state() as state:
            size = -(-request.size // UNIT) * UNIT
            if request.limit and size > request.limit:
                raise DiskRefused(f"disks have whole MiB, and {request.limit} bytes are less than {size}")
            about = {"size": size, "source": request.source, "shared": request.shared}
            known = next((d for d in state["disks"].values() if d["name"] == request.name), None)
            if known and any(known[field] != value for field, value in about.items()):
                raise DiskExists(f"disk {request.name} is there, made for another request")
            if known is None:
                number = state["next"] = state["next"] + 1
                known = about | {"id": f"disk-{number}", "name": request.name, "zone": (*request.zones, "z1")[0], "attached": {}}
                self._fill(state, request, self._file(known["id"]))
                state["disks"][known["id"]] = known | given
            return self._disk(known)

    def delete(self, disk_id):
        time.sleep(self._delay)
        with self._state() as state:
            if self._holders(state["disks"].get(disk_id, {"attached": {}})):
                raise DiskInUse(f"{disk_id} is attached")
            state["disks"].pop(disk_id, None)
            self._release(disk_id)
            self._file(disk_id).unlink(missing_ok=True)

    def get(self, disk_id):
        with self._state() as state:
            return self._disk(_found(state["disks"], disk_id))

    def list(self, token, limit):
        with self._state() as state:
            return _page([self._disk(disk) for disk in state["disks"].values()], token, limit)

    def attach(self, disk_id, machine_id, *, read_only):
        with self._alone(machine_id):
            time.sleep(self._delay)
            with self._state() as state:
                disk = _found(state["disks"], disk_id)
                if self._is_gone(machine_id):
                    raise DiskNotFound(f"no machine {machine_id}")
                held = self._holders(disk)
                if held not in ([], [machine_id]) and not disk["shared"]:
                    raise DiskInUse(f"{disk_id} is attached to {', '.join(held)}")
                if machine_id not in held and sum(machine_id in d["attached"] for d in state["disks"].values()) >= self._limit:
                    raise DiskQuota(f"{machine_id} has {self._limit} disks, as many as it can")
                if disk["attached"].get(machine_id, read_only) != read_only:
                    raise DiskExists(f"{disk_id} is attached to {machine_id} in another mode")
                disk["attached"] = {**{m: disk["attached"][m] for m in held}, machine_id: read_only}
                device = loop_devices.attach(self._file(disk_id), block_size=SECTOR).path
        link = self.root / "devices" / f"{machine_id}-{disk_id}"
        self._show(link, device)
        return link.name

    def detach(self, disk_id, machine_id):
        with self._alone(machine_id):
            time.sleep(self._delay)
            with self._state() as state:
                disk = state["disks"].get(disk_id)
                if disk is None or machine_id not in disk["attached"]:
                    return
                if self._holders(disk) in ([], [machine_id]):
                    self._release(disk_id)
                (self.root / "devices" / f"{machine_id}-{disk_id}").unlink(missing_ok=True)
                del disk["attached"][machine_id]

    def resize(self, disk_id, size):
        time.sleep(self._delay)
        with self._state() as state:
            disk = _found(state["disks"], disk_id)
            if size > disk["size"]:
                os.truncate(self._file(disk_id), size)
                disk["size"] = size
                loop = loop_devices.find(loop_devices.identity(self._file(disk_id)))
                if loop is not None:
                    loop_devices.refresh_capacity(loop.path)
            return disk["size"]

    def modify(self, disk_id, parameters):
        unknown = [name for name in parameters if name not in MUTABLE]
        if unknown:
            raise DiskRefused(f"parameter {unknown[0]!r} can't be changed")
        with self._state() as state:
            _found(state["disks"], disk_id).update(parameters)

    def snapshot(self, disk_id, name, tags, parameters=()):
        unknown = [each for each in parameters if not each.startswith(SIDECARS)]
        if unknown:
            raise DiskRefused(f"parameter {unknown[0]!r} is unknown")
        with self._state() as state:
            known = next((s for s in state["snapshots"].values() if s["name"] == name), None)
            if known and known["disk"] != disk_id:
                raise DiskExists(f"snapshot {name} is of {known['disk']}")
            if known is None:
                disk, number = _found(state["disks"], disk_id), state["next"] + 1
                state["next"] = number
                known = {
                    "id": f"snapshot-{number}",
                    "name": name,
                    "disk": disk_id,
                    "size": disk["size"],
                    "created": time.time(),
                    "ready": True,
                }
                self._copy(disk_id, self._file(known["id"]))
                state["snapshots"][known["id"]] = known
            return DiskSnapshot(**known)

    def delete_snapshot(self, snapshot_id):
        with self._state() as state:
            state["snapshots"].pop(snapshot_id, None)
            self._file(snapshot_id).unlink(missing_ok=True)

    def snapshots(self, token, limit, *, disk="", snapshot=""):
        with self._state() as state:
            found = [DiskSnapshot(**s) for s in state["snapshots"].values() if disk in ("", s["disk"]) and snapshot in ("", s["id"])]
            return _page(found, token, limit)

    def machine(self, provider_id):
        parts = re.fullmatch(r"files:///([a-z0-9-]+)/(.*)", provider_id)
        if parts is None or self._is_gone(parts[2]):
            raise DiskNotFound(f"no machine {provider_id}")
        return Machine(parts[2], parts[1], self._limit)

    def device_paths(self, disk_id, attached):
        return [str(self.root / "devices" / "none-such"), str(self.root / "devices" / attached)]

    def _show(self, link, device):
        """Let a device appear on its machine, which a cloud does some time after it has said that it is attached."""

        def show():
            link.with_suffix(".new").unlink(missing_ok=True)
            link.with_suffix(".new").symlink_to(device)
            link.with_suffix(".new").rename(link)

        if self._appears and not link.exists():
            later = threading.Timer(self._appears, show)
            later.daemon = True
            later.start()
        else:
            show()

    def _fill(self, state, request, file):
        kind, _, source = request.source.partition(":")
        if kind:
            known = _found(state["snapshots" if kind == "snapshot" else "disks"], source)
            if known["size"] > request.size:
                raise DiskRefused(f"{source} has {known['size']} bytes, more than {request.size}")
            self._copy(source, file)
        file.touch()
        os.truncate(file, -(-request.size // UNIT) * UNIT)

    def _copy(self, source, target):
        loop = loop_devices.find(loop_devices.identity(self._file(source)))
        if loop is not None:
            subprocess.run(["sync", loop.path], check=True)
        subprocess.run(["cp", "--reflink=auto", "--sparse=always", str(self._file(source)), str(target)], check=True)

    def _release(self, disk_id):
        file = self._file(disk_id)
        if file.exists() and not loop_devices.detach(loop_devices.identity(file)):
            raise DiskError(f"{disk_id} is still in use on its machine")

    def _holders(self, disk):
        return [machine for machine in disk["attached"] if not self._is_gone(machine)]

    def _is_gone(self, machine):
        return not MACHINE.fullmatch(machine) or (self.root / "gone" / machine).exists()

    def _file(self, name):
        return self.root / "data" / name

    def _disk(self, disk):
        return Disk(disk["id"], disk["name"], disk["size"], [disk["zone"]], self._holders(disk), disk["source"])

    @contextmanager
    def _alone(self, machine):
        """Let calls for a machine take turns, in all processes."""
        with open(self.root / "machines" / machine, "a") as file:
            fcntl.flock(file, fcntl.LOCK_EX)
            yield

    @contextmanager
    def _state(self):
        """Yield what is known, and keep the changes; a body that raises has changed nothing."""
        path = self.root / "state.json"
        with open(self.root / "lock", "a") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            state = json.loads(path.read_text()) if path.exists() else {"next": 0, "disks": {}, "snapshots": {}}
            yield state
            path.with_suffix(".new").write_text(json.dumps(state))
            path.with_suffix(".new").rename(path)


def create(parameters):
    """Return the disks below `root`."""
    return FileDisks(
        parameters["root"], *(float(parameters.get(name, 0)) for name in ("delay", "appears")), int(parameters.get("limit", 16))
    )


def _found(known, name):
    if name not in known:
        raise DiskNotFound(f"no {name}")
    return known[name]


def _page(items, token, limit):
    ids = [item.id for item in items]
    if token and token not in ids:
        raise ListingExpired(f"no token {token!r}")
    first = ids.index(token) if token else 0
    end = first + limit if limit else len(items)
    return Page(items[first:end], ids[end] if end < len(ids) else "")
