"""`moorings doctor` for an ordinary user: what rootless labs lack, and what an administrator has to do about it.

Source: kind's guide "Rootless"; usermod(8); the kernel's Documentation/admin-guide/devices.txt and sysctl/user.rst.
"""

import os
import shlex
from collections.abc import Callable, Mapping
from contextlib import suppress

from moorings_core.kernel import sysctl
from moorings_labs.rootless import delegation, entry, id_maps, mode

from .doctor import Check

LABS = "labs without root"
TUN = "/dev/net/tun"
SWITCHES = {
    "kernel/apparmor_restrict_unprivileged_userns": (1, 0),
    "kernel/unprivileged_userns_clone": (0, 1),
    "user/max_user_namespaces": (0, 15000),
}
"""Sysctls, each with the value that forbids user namespaces and one that allows them. The first is Ubuntu's"""
BUFFERS = ("net/core/rmem_max", "net/core/wmem_max")
BUFFER_BYTES = 4 << 20
MODULES = {"tun": TUN, "br_netfilter": "/proc/sys/net/bridge"}
"""Those that the kernel does not load on demand, with a path that shows them"""
DROP_INS = "/etc/systemd/system/user@.service.d"


def join_and_check() -> list[Check]:
    """Return the checks, after entering the labs' namespaces if possible, so that all other checks see what a lab would."""
    if os.geteuid() == 0 and not mode.is_active():
        return []
    user = shlex.quote(os.environ.get("LOGNAME", "USER") if mode.is_active() else id_maps.user_name())
    buffers = _buffers()  # Linux 6.1 shows these sysctls only in the machine's network namespace
    return [*([] if mode.is_active() else _entry_checks(user)), _cgroups(user), _modules(), _tun(), buffers]


def _entry_checks(user: str) -> list[Check]:
    ids = id_maps.free_range()
    span = f"{ids[0]}-{ids[-1]}"
    usermod = f"sudo usermod --add-subuids {span} --add-subgids {span} {user}"
    checks = [
        Check("subordinate IDs", _result(id_maps.missing_range()), LABS, needed=True, setup=[usermod]),
        Check("uidmap", _result(id_maps.missing_program()), LABS, needed=True, packages=lambda: ["uidmap"]),
    ]
    switches = {name: allowing for name, (forbidding, allowing) in SWITCHES.items() if _number(name) == forbidding}
    problem = ""
    try:
        entry.join()
    except entry.Unavailable as error:
        problem = error.reason
    return [*checks, Check("user namespace", _result(problem), LABS, needed=True, setup=_sysctl_commands(switches))]


def _cgroups(user: str) -> Check:
    controllers = " ".join(delegation.CONTROLLERS)
    setup = [
        f"sudo mkdir -p {DROP_INS}",
        f"printf '[Service]\\nDelegate={controllers}\\n' | sudo tee {DROP_INS}/moorings.conf",
        f"sudo systemctl daemon-reload && sudo loginctl enable-linger {user}",
    ]
    problem = f"no cgroup with {controllers} is delegated to you" if mode.is_active() else "it can't be checked without a user namespace"
    if not (delegation.ROOT / "cgroup.controllers").exists():
        problem = "this machine does not use cgroup v2"
        setup.insert(0, "# boot with systemd.unified_cgroup_hierarchy=1")
    costs = "limits and usage of CPU and memory; faults freeze and memory; containerd 2"
    return Check("delegated cgroup", _result("" if mode.CGROUP.exists() else problem), costs, setup=setup)


def _modules() -> Check:
    names = " ".join(name for name, path in MODULES.items() if not os.path.exists(path))
    setup = [f"sudo modprobe -a {names}", f"printf '%s\\n' {names} | sudo tee -a /etc/modules-load.d/moorings.conf"]
    costs = "open labs (tun); shaped links on a kernel without netem (br_netfilter)"
    return Check("modules", _result(names and f"not loaded: {names}"), costs, setup=setup)


def _tun() -> Check:
    is_refused = os.path.exists(TUN) and not os.access(TUN, os.R_OK | os.W_OK)
    return Check("tun access", _result(f"you may not open {TUN}" if is_refused else ""), "open labs", setup=[f"sudo chmod 666 {TUN}"])


def _buffers() -> Check:
    small = {name: BUFFER_BYTES for name in BUFFERS if (_number(name) or BUFFER_BYTES) < BUFFER_BYTES}
    problem = f"{' and '.join(small).replace('/', '.')}: below {BUFFER_BYTES}" if small else ""
    return Check("socket buffers", _result(problem), "large rule sets; captures and delays at high rates", setup=_sysctl_commands(small))


def _sysctl_commands(values: Mapping[str, int]) -> list[str]:
    return [
        f"sudo sysctl -w {name.replace('/', '.')}={value} | sudo tee -a /etc/sysctl.d/90-moorings.conf" for name, value in values.items()
    ]


def _number(name: str) -> int | None:
    with suppress(OSError):
        return int(sysctl.read(name))
    return None


def _result(problem: str) -> Callable[[], str]:
    return lambda: problem
