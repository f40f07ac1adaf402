"""What an uninstalled host still has of a cluster: its data, and the list of hosts that only its deleted servers knew."""

import shlex
from collections.abc import Sequence
from dataclasses import dataclass

from moorings_core.clusters.install.install_checks import AGENT_ROOT
from moorings_core.config import installation

from . import scripts
from .hosts import Host
from .membership import RECORD, Membership
from .server_data import ASIDE
from .ssh import LOCK, ScriptFailed

STATE = installation.SERVER_DATA.parent
PLACES = f"{AGENT_ROOT}/volumes {installation.SERVER_DATA}/audit {ASIDE}"
OWNER = "/var/lib/moorings-kept.json"
"""A copy of the host's last membership"""
FILLED = f'for place in {PLACES}; do test -z "$(find -H $place -type f -print -quit 2>/dev/null)" || echo $place; done'
NOTE_OWNER = f'if test -n "$({FILLED})"; then cp {RECORD} {OWNER}; sync {OWNER}; else rm -f {OWNER}; fi'
READ_OWNER = f'test ! -e {OWNER} || test -n "$(find -H {PLACES} -type f -newer {OWNER} -print -quit 2>/dev/null)" || cat {OWNER}'
"""Data that was written after the record may be that of an installation by hand"""


@dataclass(frozen=True, slots=True)
class KeptData:
    """owner: None if that is not known."""

    host: Host
    places: Sequence[str]
    owner: Membership | None

    async def delete(self) -> None:
        """Delete it, after checking again under the host's lock. Raises ScriptFailed."""
        assert self.owner
        await self.host.connection.change(f"""\
test ! -e {RECORD} && ({READ_OWNER}) | grep -qF -e {shlex.quote(self.owner.uid)} || {{ echo 'its data is in use again' >&2; exit 1; }}
for place in $({FILLED}); do
  if grep -qF " $(realpath $place)/" /proc/self/mounts; then echo "unmount what is mounted below $place" >&2; exit 1; fi
  find -H $place -xdev -mindepth 1 -delete
done
rmdir {PLACES} {AGENT_ROOT} {installation.SERVER_DATA} {STATE} 2>/dev/null || true
rm -f {OWNER} {LOCK}
""")


async def read_kept(host: Host) -> KeptData | None:
    """Return the data on a host, None without any. Raises ScriptFailed."""
    places = (await host.connection.read(f"{FILLED}\n")).split()
    if not places:
        return None
    owners = _memberships(await host.connection.read(f"{READ_OWNER}\n"), host, OWNER)
    return KeptData(host, places, owners[0] if owners else None)


def unlisted_file(cluster: str) -> str:
    """Return the file with a line for each host that is not in the cluster file, but may still have a part of the cluster."""
    return f"/var/lib/moorings-unlisted-{cluster}.json"


async def read_unlisted(host: Host, cluster: str) -> list[Membership]:
    """Return those hosts, each with its address for SSH. Raises ScriptFailed."""
    path = shlex.quote(unlisted_file(cluster))
    return _memberships(await host.connection.read(f"test ! -e {path} || cat {path}\n"), host, path)


async def write_unlisted(host: Host, cluster: str, unlisted: Sequence[Membership]) -> None:
    """Replace them. Raises ScriptFailed."""
    path = unlisted_file(cluster)
    content = "\n".join(membership.dumps() for membership in unlisted)
    script = scripts.write_file(path, content.encode()) if unlisted else f"rm -f {shlex.quote(path)}\n"
    await host.connection.change(f"{script}test -e {RECORD} || rm -f {LOCK}\n")


def _memberships(text: str, host: Host, path: str) -> list[Membership]:
    try:
        return list(map(Membership.loads, text.splitlines()))
    except ValueError as error:
        raise ScriptFailed(f"{host.target.title}: {path} is damaged: delete it, and repeat this command") from error
