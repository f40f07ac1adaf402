"""`moorings doctor`: checks this machine's prerequisites and the features that depend on them. Checks leave nothing behind,
except that a container's own processes stay in the cgroup to which `cgroup_tree.delegate` has moved them.

`examine` runs checks side by side; `need` raises the first thing without which a lab cannot run, in one sentence.
"""

from __future__ import annotations

import os
import shutil
import socket
import tempfile
from collections.abc import Callable, Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from importlib.util import find_spec
from pathlib import Path

from moorings_core.base import extras, programs
from moorings_core.clusters.trials import container, rules
from moorings_core.config.backends import check, installed, load
from moorings_core.config.needs import DeclaredNeed, all_needs, real_root_for
from moorings_core.config.parameters import declaration
from moorings_core.kernel import cgroup_tree, filesystems, packet_filter
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.ports.errors import MooringsError
from moorings_core.ports.findings import Finding, Verdict
from moorings_core.ports.needs import Need
from moorings_core.ports.parameters import Declaration
from moorings_labs import layout
from moorings_labs.ceph import daemons as ceph_daemons
from moorings_labs.links import shaper
from moorings_labs.rootless import mode as rootless

from . import busybox, cgroups, host_packages, inotify_limits, kubectl_program, oci_runtime, room, snapshotter

Probe = Callable[[], str]
"""Returns "" where the thing is there, else what is wrong with it."""
CAPABILITY = {"CAP_NET_ADMIN": 12, "CAP_SYS_ADMIN": 21, "CAP_SYS_RESOURCE": 24}
PROBE_SECONDS = 10.0
VERDICTS = {Verdict.OK: "ok", Verdict.WARNING: "missing", Verdict.FAILED: "FAILED"}
FAKETIME_PLACES = ("lib/*/faketime", "lib*/faketime", "local/lib/faketime")
FOUND_BEYOND_PATH = ("etcd", "slirp4netns")
PACKAGES = {"ip": "iproute2", "nft": "nftables"}
"""Debian's packages of the programs that probe the kernel"""


class MissingRequirement(MooringsError):
    """A required prerequisite is missing; the text says which, what depends on it, and what to do."""


@dataclass(frozen=True, slots=True)
class Check:
    """A prerequisite. costs: the feature that is lost without it. needed: no lab runs without it.

    packages: returns Debian's packages that would repair a failure; none where the kernel is the cause. extra: of moorings, likewise.
    """

    name: str
    probe: Probe
    costs: str
    needed: bool = False
    packages: Callable[[], Sequence[str]] = tuple
    extra: str = ""
    setup: Sequence[str] = ()
    """Shell lines with which an administrator repairs a failure"""
    is_last: bool = False
    """Whether it runs alone, after the others. BusyBox's modprobe does not wait for a module that another check is loading.

    It is also for checks that import code: if one thread imports a package while another imports a submodule that the package needs,
    one of them fails. Source: CPython, importlib._bootstrap._DeadlockError
    """

    def finding(self, problem: str) -> Finding:
        """Return the finding for what the probe has returned."""
        if not problem:
            return Finding(self.name, "")
        return Finding(self.name, problem, verdict=Verdict.FAILED if self.needed else Verdict.WARNING, costs=self.costs)


def examine(checks: Iterable[Check]) -> list[Finding]:
    """Try everything, in the order given."""
    ordered = list(checks)
    with ThreadPoolExecutor(8) as pool:
        problems = list(pool.map(lambda c: "" if c.is_last else c.probe(), ordered))
    return [c.finding(c.probe() if c.is_last else problem) for c, problem in zip(ordered, problems, strict=True)]


def require(checks: Sequence[Check]) -> None:
    """Raise Lacking where something needed is missing."""
    for finding in examine([c for c in checks if c.needed]):
        if finding.is_error:
            raise MissingRequirement(f"{finding.text}. This is required for {finding.costs}; `moorings doctor` lists all checks")


def install_commands(failures: Sequence[Check]) -> list[str]:
    """Return the shell lines that install what failed checks lack."""
    commands = host_packages.install_commands(package for failure in failures for package in failure.packages())
    if names := [failure.extra for failure in failures if failure.extra in extras.REQUIREMENTS]:
        commands.append(extras.install_command(*names))
    return commands


def link(kind: str, *options: str) -> str:
    """Try to make a link of a kind in a network namespace that goes with the command."""
    command = ["unshare", "--net", "ip", "link", "add", "probe", "type", kind, *options]
    return _try(command, f"this kernel can't create {kind} links")


def program(name: str, package: str) -> str:
    """Check that a program is installed."""
    # Most are run from root's PATH, which has the sbin directories that a user's lacks.
    path = programs.find(name) if name in FOUND_BEYOND_PATH or os.geteuid() else shutil.which(name)
    return "" if path else f"{name} is not installed ({host_packages.hint(package)})"


def _program_check(name: str, package: str, costs: str, needed: bool = False) -> Check:
    return Check(name, partial(program, name, package), costs, needed, lambda: [package])


def _need_check(users: Sequence[DeclaredNeed]) -> Check:
    """Return the check of the needs that have one name."""
    backends: dict[tuple[str, str], list[str]] = {}
    for port, backend, need in users:
        backends.setdefault((f"{need.purpose} with " if need.purpose else "", port), []).append(backend)
    costs = "; ".join(f"{purpose}{port} backend {', '.join(names)}" for (purpose, port), names in backends.items())
    first = users[0].need
    is_privileged = all(real_root_for(port, backend) for port, backend, _ in users)

    def problem() -> str:
        return "it needs real root" if is_privileged and rootless.is_active() else _need_problem(first)

    def packages() -> Sequence[str]:
        return () if is_privileged and rootless.is_active() else _need_packages(first)

    return Check(first.name, problem, costs, packages=packages, extra=first.extra, is_last=True)


def _need_problem(need: Need) -> str:
    if need.probe:
        return need.probe()
    if problem := _kernel_problem(need):
        return _need_problem(need.fallback) if need.fallback else problem
    for name in need.programs:
        if not programs.find(name):
            hint = f" ({host_packages.hint(' '.join(need.packages))})" if need.packages else ""
            return f"{name} is not installed{hint}"
    if need.python_module:
        return _python_modules(need.python_module)
    if need.packages and not need.programs:
        return _try(["dpkg", "--status", *need.packages], f"{', '.join(need.packages)} is not installed")
    return ""


def _need_packages(need: Need) -> Sequence[str]:
    if _kernel_problem(need):
        return _need_packages(need.fallback) if need.fallback else ()
    if need.extra:
        return need.build_packages
    if need.probe and need.programs and all(map(programs.find, need.programs)):
        return ()  # it fails for another reason
    return need.packages


def _kernel_problem(need: Need) -> str:
    if need.link:
        return link(*need.link)
    return (need.device and _path(need.device)) or (need.kernel_module and _module(need.kernel_module))


def _package_if_missing(name: str, package: str) -> list[str]:
    return [package] if program(name, package) else []


def _python_modules(*names: str) -> str:
    for name in names:
        with suppress(ModuleNotFoundError):  # of a parent package
            if find_spec(name):
                continue
        return f"the Python module {name} is not installed"
    return ""


def faketime_library() -> Path | None:
    """Return libfaketime's library, None where it is not installed."""
    return next((path for place in FAKETIME_PLACES for path in Path("/usr").glob(f"{place}/libfaketimeMT.so.1")), None)


def _faketime() -> str:
    return "" if faketime_library() else f"libfaketime is not installed ({host_packages.hint('libfaketime')})"


def _restic() -> str:
    from moorings_core.volumes.copier.backups import restic

    try:
        restic.find()
    except MooringsError as error:
        return str(error)
    return ""


def file_system(name: str) -> str:
    """Check whether the kernel can mount a file system, loading its module as mount would."""
    return "" if filesystems.is_known(name) else f"this kernel has no {name}"


def reflink(directory: Path) -> str:
    """Check whether files below a directory, which need not exist yet, can share blocks (reflink)."""
    place = next(path for path in (directory, *directory.parents) if path.exists())
    try:
        with tempfile.TemporaryDirectory(dir=place, prefix=".probe-") as scratch:
            one, other = Path(scratch, "one"), Path(scratch, "other")
            other.touch()
            return (
                "" if filesystems.shares_blocks(one, other) else f"files on {place} share no blocks (poolFsType: xfs gives a pool its own)"
            )
    except OSError as error:
        return f"{place} cannot be written to ({error.strerror})"


def capability(name: str) -> str:
    """Check whether this process has a capability."""
    if name == "CAP_SYS_RESOURCE" and rootless.is_active():
        return f"{name} needs real root"
    bounding = next(line.split()[1] for line in Path("/proc/self/status").read_text().splitlines() if line.startswith("CapEff"))
    return "" if int(bounding, 16) >> CAPABILITY[name] & 1 else f"{name} is not available to this process"


def _right(name: str) -> str:
    problem = capability(name)
    return f"{problem}: {cgroup_tree.PRIVILEGED}" if problem and os.geteuid() == 0 else problem


def lacking_rights() -> str:
    """Return why this process can't try what a lab does, or "". Without the rights, a refusal says nothing about the kernel."""
    if os.geteuid():
        return "only root can check this: try sudo"
    missing = next((name for name in ("CAP_SYS_ADMIN", "CAP_NET_ADMIN") if capability(name)), "")
    return missing and f"it can't be checked without {missing}"


def rules_check(config: ClusterConfig) -> Check:
    """Return the check that writes the rules of a cluster's backends."""

    def problem() -> str:
        return lacking_rights() or rules.problem(rules.trials_of(config))

    return Check("rules", problem, "pod networks and Services", needed=True, is_last=True)


def _container() -> str:
    if reason := lacking_rights() or (cgroups.problem() and "it can't be checked without cgroups"):
        return reason
    try:
        runtime = oci_runtime.program()
    except (oci_runtime.NoOciRuntime, FileNotFoundError):
        return "it can't be checked without containerd and runc"
    return container.problem(runtime, hidden=oci_runtime.hidden(), has_cgroups=not rootless.lacks_cgroups())


def _root() -> str:
    return "" if os.geteuid() == 0 else "you are not root (try sudo)"


def _nftables() -> str:
    return _try(["unshare", "--net", "nft", "add table ip probe"], "this kernel has no nf_tables")


def _path(path: str) -> str:
    return "" if Path(path).exists() else f"{path} is not there"


def _module(name: str) -> str:
    if Path("/sys/module", name).exists() or filesystems.is_known(name):
        return ""
    if Path("/lib/modules", os.uname().release).exists() and not shutil.which("modprobe"):
        return f"this kernel has not loaded {name}, and modprobe is not installed ({host_packages.hint('kmod')})"
    return "" if _loadable(name) else f"this kernel has no {name}"


def _sctp() -> str:
    """Try to open a socket, which loads the kernel's module where there is one."""
    try:
        socket.socket(socket.AF_INET, socket.SOCK_STREAM, socket.IPPROTO_SCTP).close()
    except OSError as error:
        return f"this kernel has no SCTP sockets ({error.strerror})"
    return ""


def _sshd() -> str:
    return next((f"{name} is not installed" for name in ("sshd", "ssh", "sudo") if not programs.find(name)), "")


def _libpcap() -> str:
    return "" if packet_filter.is_available() else "libpcap is not installed"


def _shaping() -> str:
    try:
        return shaper.missing()
    except PermissionError:
        return lacking_rights() or f"it can't be checked: {cgroup_tree.PRIVILEGED}"


def _loadable(module: str) -> bool:
    try:
        command = ["modprobe", "--dry-run", "--quiet", module]
        return programs.run(command, check=False, timeout=PROBE_SECONDS).returncode == 0
    except OSError:
        return False


def _try(command: list[str], problem: str) -> str:
    inner = command[2] if command[:2] == ["unshare", "--net"] else ""
    if inner and (missing := program(inner, PACKAGES[inner])):
        return missing
    try:
        done = programs.run(command, check=False, timeout=PROBE_SECONDS)
    except FileNotFoundError:
        return f"{command[0]} is not installed"
    except programs.ProgramTimeout:
        return f"{' '.join(command)} does not end"
    if done.returncode and inner and (reason := lacking_rights()):
        return reason
    return "" if done.returncode == 0 else f"{problem} ({' '.join(done.stderr.split()) or 'no reason given'})"


NODE = "labs and nodes"
NEEDED = (
    Check("root", _root, NODE, True),
    Check("CAP_SYS_ADMIN", partial(_right, "CAP_SYS_ADMIN"), NODE, True),
    Check("CAP_NET_ADMIN", partial(_right, "CAP_NET_ADMIN"), NODE, True),
    Check("cgroups", cgroups.problem, "pods", True),
    Check("room", room.problem, NODE, True),
    _program_check("containerd", "containerd", "pods", True),
    _program_check("runc", "runc", "pods", True),
    Check("/etc/hosts", partial(_path, "/etc/hosts"), "pods (containerd copies it into each)", True),
    _program_check("ip", "iproute2", "lab networks", True),
    _program_check("unshare", "util-linux", NODE, True),
    _program_check("nsenter", "util-linux", NODE, True),
    _program_check("setpriv", "util-linux", NODE, True),
    _program_check("mount", "mount", NODE, True),
    _program_check("ctr", "containerd", "base images", True),
    Check(
        "busybox", partial(busybox.problem, busybox.PATH), "base images", True, partial(_package_if_missing, "busybox", "busybox-static")
    ),
    Check("veth", partial(link, "veth"), "pod networks", True),
    Check("bridge", partial(link, "bridge"), "lab switches", True),
    Check(
        "nf_tables", _nftables, "services and masquerade (proxy backend nftables)", True, partial(_package_if_missing, "nft", "nftables")
    ),
    Check("overlay", partial(file_system, "overlay"), "container root file systems", True),
    Check("container", _container, "pods", True),
    rules_check(ClusterConfig()),
)
BEFORE_UP = tuple(check for check in NEEDED if not check.is_last)
"""`up` tries the rules only if its nodes are late: see `lifecycle.machine_watch`"""
LAB_FEATURES = (
    Check(
        "kubectl", lambda: "" if kubectl_program.find() else "kubectl is not installed", "the demo, the pytest fixtures", extra="kubectl"
    ),
    _program_check("slirp4netns", "slirp4netns", "open labs: registries, DNS and the LAN"),
    Check("tun", partial(_path, "/dev/net/tun"), "open labs: registries, DNS and the LAN"),
    _program_check("etcd", "etcd-server", "labs with several servers"),
    Check("sshd", _sshd, "the hosts of `up --like metal` and `--empty`", packages=lambda: ["openssh-server", "sudo"]),
    Check("ceph", ceph_daemons.missing, "labs with the storage backend ceph or cephfs and no monitors"),
    Check("restic", _restic, "backups of volumes", is_last=True),
    Check("link shaping", _shaping, "rate, delay and loss on links", packages=partial(_package_if_missing, "iptables", "iptables")),
    Check("tzdata", partial(_path, "/usr/share/zoneinfo/Etc/UTC"), "time zones of CronJobs", packages=lambda: ["tzdata"]),
    _program_check("strace", "strace", "faults disk-full, io-error and slow-disk"),
    Check("libfaketime", _faketime, "fault clock", packages=lambda: ["libfaketime"]),
    Check("libpcap", _libpcap, "filters of `moorings capture`", packages=lambda: ["libpcap0.8"]),
    Check("stages", partial(_python_modules, "jq", "gotpl"), "stages of simulated nodes", extra="stages"),
    _program_check("crun", "crun", "faster starts of containers (runc takes twice as long)"),
    Check(
        "layers",
        lambda: (problem := snapshotter.refusal(layout.root())) and (lacking_rights() or problem),
        "overlayfs for containers, whose files are copied instead (MOORINGS_LAB_ROOT moves labs elsewhere)",
    ),
    Check("reflink", lambda: reflink(layout.root()), "snapshots and clones by storage backend image without a pool of its own"),
    _program_check("conntrack", "conntrack", "the flow tables in `moorings exec NODE -- conntrack -L`"),
    Check("CAP_SYS_RESOURCE", partial(capability, "CAP_SYS_RESOURCE"), "OOM scores of containers below the node's own"),
    Check("sctp", _sctp, "SCTP sockets in pods (Services and policies for SCTP work without)"),
    Check("dummy", partial(link, "dummy"), "dummy links inside pods and nodes"),
    Check("inotify", inotify_limits.problem, "labs of more than about 60 pods", setup=inotify_limits.COMMANDS),
)


def backend_checks() -> list[Check]:
    """Return a check of each thing that an installed backend may need, unless labs check it anyway."""
    by_name: dict[str, list[DeclaredNeed]] = {}
    for declared in all_needs():
        by_name.setdefault(declared.need.name, []).append(declared)
    of_labs = {check.name for check in (*NEEDED, *LAB_FEATURES)}
    return [_need_check(users) for name, users in by_name.items() if name not in of_labs]


def all_checks() -> tuple[Check, ...]:
    """Return every check. This imports the declarations of all installed backends, which `up` and `down` don't need."""
    return (*NEEDED, *LAB_FEATURES, *backend_checks())


def addon_checks() -> list[Check]:
    """Return a check of each installed addon: with the parameters that it has by default."""
    return [Check(f"addon {name}", partial(_addon, name), f"addon {name}", is_last=True) for name in sorted(installed("addon"))]


def _addon(name: str) -> str:
    try:
        load("addon", name)
        declared = declaration("addon", name) or Declaration()
        if not any(parameter.required for parameter in declared.parameters):
            check("addon", name, {})
    except MooringsError as error:
        return str(error)
    return ""
