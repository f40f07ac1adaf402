"""The machine's limits of inotify, which all nodes of all labs share with root's other programs.

On cgroup v2 each container and each sandbox takes an instance, so the usual 128 end at about 60 pods.
Source: inotify(7); kind's "Known issues", "Pod errors due to too many open files".
"""

import os

from moorings_core.base.terminal.progress import say
from moorings_core.kernel import sysctl
from moorings_labs.rootless import mode as rootless

WANTED = {"fs/inotify/max_user_instances": 1024, "fs/inotify/max_user_watches": 65536}
COMMANDS = [
    f"sudo sysctl -w {name.replace('/', '.')}={value} | sudo tee -a /etc/sysctl.d/90-moorings.conf" for name, value in WANTED.items()
]


def problem() -> str:
    """Return which limits are low and can't be raised by `up`, or ""."""
    return ", ".join(f"{name.replace('/', '.')} is {sysctl.read(name)}" for name in _low() if not _can_raise(name))


def raise_low() -> None:
    """Raise the low limits until the next boot, where this process may."""
    for name in filter(_can_raise, _low()):
        say(f"note: raising {name.replace('/', '.')} from {sysctl.read(name)} to {WANTED[name]} until the next boot, for the lab's pods")
        sysctl.ensure(name, WANTED[name])


def _low() -> list[str]:
    return [name for name, value in WANTED.items() if int(sysctl.read(name)) < value]


def _can_raise(name: str) -> bool:
    return not rootless.is_active() and os.access(sysctl.ROOT / name, os.W_OK)
