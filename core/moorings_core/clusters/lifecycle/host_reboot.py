"""Reboots one host over SSH, and waits until it is back. A host has rebooted when its boot ID is another one.

Source: systemctl(1); random(4); Debian Policy, "Signaling that a reboot is required"; proc_stat(5).
"""

import shlex
from dataclasses import replace

from moorings_core.base.component_helpers.node_conditions import is_ready
from moorings_core.base.polling import Attempts
from moorings_core.client.resources import NODES
from moorings_core.ports.client import Client
from moorings_core.ports.errors import ServerTimeout, ServiceUnavailable
from moorings_core.ports.objects import status_of

from .errors import StepFailed
from .hosts import Host
from .session import Session
from .ssh import CONNECTION_LOST, ScriptFailed

BOOT_ID = "/proc/sys/kernel/random/boot_id"
POLL_SECONDS = 1.0
REQUEST_SECONDS = 120.0
REASON = """\
if test -e /run/reboot-required; then echo "/run/reboot-required exists"; exit; fi
booted=$(sed -n 's/^btime //p' /proc/stat)
for kernel in /boot/vmlinu[xz]-*; do
  if test -e "$kernel" && test "$(stat -c %Z "$kernel")" -gt "$booted"; then echo "$kernel was installed since its boot"; exit; fi
done
"""
"""Debian writes that file for a new kernel only if unattended-upgrades is installed"""


async def reason_to_reboot(host: Host) -> str:
    """Return why a host needs a reboot, or "". Raises ScriptFailed."""
    return (await host.connection.read(REASON)).strip()


async def request(host: Host) -> None:
    """Have a host reboot, unless it has since it was inspected. Raises ScriptFailed if it refuses."""
    script = f'if test "$(cat {BOOT_ID})" = {shlex.quote(host.facts.boot_id)}; then systemctl reboot; fi\n'
    try:
        await host.connection.change(script, seconds=REQUEST_SECONDS)
    except ScriptFailed as error:
        if not str(error).startswith(CONNECTION_LOST):  # sshd may end before systemctl has answered
            raise


async def await_return(session: Session, host: Host) -> Host:
    """Return a host once it answers in a new boot, and its services have started. Raises StepFailed."""
    await host.connection.close()
    why = ""
    async for _ in Attempts(session.options.timeout, POLL_SECONDS):
        found = await session.inspect_again(host.target)
        why = found if isinstance(found, str) else _lack(session, host, found)
        if isinstance(found, Host):
            if not why:
                return replace(found, addresses=host.addresses)
            await found.connection.close()
    raise StepFailed(f"{host.name} has not returned after {session.options.timeout:g} s: {why}")


async def await_node(client: Client, host: Host, seconds: float) -> None:
    """Wait until a host's Node is Ready in this boot: it still shows the condition of the one before. Raises StepFailed, ApiError."""
    async for _ in Attempts(seconds, POLL_SECONDS):
        try:
            node = await client.get(NODES, host.name)
        except (ServiceUnavailable, ServerTimeout):  # the servers may be electing a leader
            continue
        if is_ready(node) and (status_of(node).get("nodeInfo") or {}).get("bootID") == host.facts.boot_id:
            return
    raise StepFailed(f"the Node {host.name} is not Ready after {seconds:g} s: see `journalctl -u moorings-agent` there")


def _lack(session: Session, before: Host, now: Host) -> str:
    if now.facts.machine_id != before.facts.machine_id:
        return "another machine answers at its address"
    if now.facts.boot_id == before.facts.boot_id:
        return "it still runs in the same boot; see `systemctl list-jobs` and `systemd-inhibit --list` there"
    stopped = [f"moorings-{role}" for role in before.units(session.config) if role not in now.facts.active]
    return f"it has booted, but does not run {', '.join(stopped)}" if stopped else ""
