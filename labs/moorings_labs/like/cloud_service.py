"""A lab's cloud at work: the double with its saved state, and the rounds that make the lab match it."""

import threading
from contextlib import suppress

from moorings_core.base import atomic_files
from moorings_labs.cloud_process import InstanceReport, Report
from moorings_labs.faults import cloud as cloud_faults
from moorings_labs.lab import Lab, LabError, find_lab
from moorings_labs.node import node_namespaces, seed
from moorings_labs.platform_record import CLIENT, DAEMON, Platform

from .cloud_state import Cloud, CloudFaults, CloudState
from .disks import Disks
from .health_checks import HealthChecks
from .instances import Instances
from .router import Router
from .sites import internet_of

BALANCERS = "# load balancers\n"


class CloudService:
    """Each `follow_*` is one round, for a thread of its own. changed: set when one of them has something to do at once."""

    def __init__(self, lab: Lab, platform: Platform, cloud: Cloud) -> None:
        self.network_changed = threading.Event()
        self.machines_changed = threading.Event()
        self._lab = lab
        self._platform = platform
        self._cloud = cloud
        self._file = lab.layout.node_root(DAEMON) / "state"
        self._state = CloudState()
        self._disks = Disks(lab.layout)
        self._checks = HealthChecks(lab.layout)
        self._router = Router(lab.layout, lab.addresses[CLIENT], has_guest_agent=platform.like == "gce", internet=internet_of(lab))
        self._instances = Instances(lab.layout, cloud)
        self._network_turn = threading.Lock()
        self._machines_turn = threading.Lock()
        self._members = (0, 0)

    def start(self) -> None:
        """Serve the saved state, or a new account. Call it in the router's network namespace."""
        if self._file.exists():
            self._cloud.restore(self._file.read_bytes())
        else:
            for path, content in self._cloud.set_up("" if self._platform.is_empty else str(self._lab.layout.subnet)).items():
                seed.add_file(self._lab.layout, CLIENT, path, content, 0o600)
        self._cloud.set_faults(self._faults())
        self._on_change()
        self._cloud.serve(self._on_change)

    def follow_network(self) -> None:
        """Make router, disks and the client's host names match."""
        with self._network_turn:
            state = self._state
            self._router.follow(state, self._checks.healthy)
            for instance in state.instances:
                with suppress(FileNotFoundError, ProcessLookupError):  # powered off or deleted meanwhile
                    self._disks.show(instance)
            self._name_balancers(state)

    def follow_health(self) -> None:
        """Check the backends of all load balancers."""
        before = self._checks.results
        self._checks.run({probe for frontend in self._state.frontends for probe in frontend.backends})
        if self._checks.results != before:
            self._cloud.report_health(self._checks.results)
            self.network_changed.set()

    def follow_machines(self) -> None:
        """Apply the lab's faults, and make the machines match."""
        with self._machines_turn:
            faults = self._faults()
            self._cloud.set_faults(faults)
            self.adopt_nodes()
            self._instances.follow(self._state.instances, faults.zones_down)

    def adopt_nodes(self) -> None:
        """Follow `moorings node add` and `node remove`."""
        root = self._lab.layout.root
        members = ((root / "state.json").stat().st_mtime_ns, (root / "members.json").stat().st_mtime_ns)
        if members != self._members:
            self._instances.adopt(find_lab(self._lab.state.name))
            self._members = members

    def preempt(self, name: str) -> None:
        """Take an instance away. Raises LabError."""
        instances = [instance for instance in self._state.instances if instance.name == name and instance.boot]
        if not instances:
            raise LabError(f"{name} is not a running instance")
        self._cloud.preempt(instances[0])

    def balancers(self) -> dict[str, str]:
        """Return the addresses of load balancers that have names."""
        return {frontend.hostname: frontend.address for frontend in self._state.frontends if frontend.hostname}

    def report(self) -> Report:
        """Return what commands and tests may ask."""
        state = self._state
        return Report(
            instances={
                vm.name: InstanceReport(
                    zone=vm.zone, address=vm.nic.ip, external=vm.external, is_running=bool(vm.boot), devices=[*vm.devices]
                )
                for vm in state.instances
            },
            routes=dict(state.routes),
            balancers=self.balancers(),
            healthy=sorted(f"{probe.machine}:{probe.port}" for probe in self._checks.healthy),
            resources=self._cloud.resources(),
            zones=list(self._cloud.zones),
            quotas=list(self._cloud.quotas),
            refusals=dict(self._cloud.refusals()),
        )

    def _on_change(self) -> None:
        """Data is copied before the state that refers to it is saved."""
        state = self._cloud.state()
        self._disks.store({**self._state.disks, **state.disks})
        atomic_files.write(self._file, self._cloud.dump())
        self._disks.store(state.disks)
        self._instances.halt_ended(self._state.instances, state.instances)
        self._state = state
        self.network_changed.set()
        self.machines_changed.set()

    def _faults(self) -> CloudFaults:
        faults = cloud_faults.in_effect(self._lab)
        return CloudFaults(
            zones_down=frozenset(fault.target for fault in faults if fault.kind == "zone-down"),
            quotas=dict(cloud_faults.quota(fault.target) for fault in faults if fault.kind == "quota"),
            denied=frozenset(fault.target for fault in faults if fault.kind == "deny"),
            throttled=max((fault.options.percent / 100 for fault in faults if fault.kind == "throttle"), default=0),
        )

    def _name_balancers(self, state: CloudState) -> None:
        root = node_namespaces.root_of(self._lab.layout, CLIENT)
        if root is not None:
            names = "".join(sorted({f"{frontend.address} {frontend.hostname}\n" for frontend in state.frontends if frontend.hostname}))
            present = (root / "etc/hosts").read_text()
            own, _, known = present.partition(BALANCERS)
            if known != names:
                atomic_files.write(root / "etc/hosts", f"{own}{BALANCERS}{names}".encode(), 0o644)
