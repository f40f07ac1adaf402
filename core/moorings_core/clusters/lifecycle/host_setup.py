"""Prepares hosts for their roles, and removes moorings from them."""

from __future__ import annotations

import shlex
from collections.abc import Mapping, Sequence
from dataclasses import asdict, replace
from functools import partial

from moorings_core.clusters import trials
from moorings_core.clusters.trials import rules
from moorings_core.config import installation
from moorings_core.ports.cluster import ClusterConfig
from moorings_core.volumes.volume_backups import COPIED_RESTIC

from . import containerd_config, kept_data, packages, scripts
from .host_checks import packages_for
from .host_facts import read_facts
from .hosts import Host, by_name, newest_roster, servers_of
from .membership import COMMAND, CURRENT, FINISHED, RECORD, RELEASES, ROOT, Membership, Roster
from .parallel import for_all
from .releases import Bundles, activation_script
from .server_data import ASIDE
from .server_set import ServerSet
from .ssh import LOCK, ScriptFailed


async def prepare(config: ClusterConfig, hosts: Sequence[Host], uid: str, bundles: Bundles, servers: ServerSet) -> None:
    """Give every host its record and its packages, and moorings if it has none. Raises MooringsError."""
    roster = newest_roster([*hosts, *servers.retiring], uid).successor(
        servers.roster.servers | servers.addresses(servers.hosts), servers.roster.logins | _logins(servers.hosts)
    )
    records = _records(config, [*hosts, *servers.retiring], uid, roster)
    new = [host for host in hosts if not host.is_installed]
    for host in new:
        if host.facts.platform:
            bundles.of(host)  # a bundle that can't be had is reported before any host is changed

    async def claim(host: Host) -> None:
        await _write_record(records, host)
        if host in hosts:
            await install_packages(config, host)

    async def install(host: Host) -> None:
        release = await bundles.stage(host)
        await host.connection.change(activation_script(release))
        host.facts = replace(host.facts, current=release)

    unprepared = [host for host in hosts if host.facts.membership != records[host.name] or packages_for(config, host)]
    await for_all("preparing hosts", by_name([*unprepared, *servers.retiring]), claim)
    promoted = [host for host in servers.wanted if host.facts.current and "server" not in host.facts.units and not host.target.pool]
    await for_all("preparing new servers", by_name(promoted), bundles.add_server_wheels)
    await for_all("installing moorings", by_name([host for host in new if host.facts.current != bundles.of(host).release]), install)
    nodes = [host for host in hosts if host.is_node and "agent" not in host.facts.units]
    await for_all("trying the nodes' rules and a container", by_name(nodes), partial(_run_trials, config))


async def _run_trials(config: ClusterConfig, host: Host) -> None:
    """They need moorings on the host, so they can't be part of the preflight. A release without them is taken as it is."""
    python = f"{CURRENT}/bin/python"
    command = shlex.join([python, "-I", "-m", trials.__name__, *rules.trials_of(config)])
    await host.connection.change(f"if {python} -I -c 'import {trials.__name__}' 2>/dev/null; then {command}; fi\n")


async def record_servers(config: ClusterConfig, hosts: Sequence[Host], uid: str) -> None:
    """Tell the hosts that the servers among them are the only ones. Raises StepFailed."""
    servers = servers_of(hosts)
    roster = newest_roster(hosts, uid).successor({host.name: host.server_address(config) for host in servers}, _logins(servers))
    records = _records(config, hosts, uid, roster)
    outdated = by_name(host for host in hosts if host.facts.membership != records[host.name])
    await for_all("recording the servers", outdated, partial(_write_record, records))


async def install_packages(config: ClusterConfig, host: Host) -> None:
    """Install what the host lacks. Raises ScriptFailed."""
    if missing := packages_for(config, host):
        configuration = containerd_config.SCRIPT if "containerd" in missing else ""
        await host.connection.change(configuration + packages.install_script(missing))
        # apt has succeeded, so an unfinished package belongs to an upgrade that has begun since.
        host.facts = replace(await read_facts(host.connection), unfinished_packages=frozenset())
        if remaining := packages_for(config, host):
            raise ScriptFailed(f"apt-get has installed {', '.join(remaining)}, but their programs are not found: check root's PATH")


async def uninstall(host: Host, *, delete_data: bool) -> None:
    """Remove moorings from a member of the cluster. Raises ScriptFailed."""
    assert host.facts.membership
    await host.connection.change(f"""\
test -e {RECORD} || {{ rm -f {LOCK}; exit 0; }}
{_require_member(host.facts.membership.uid)}
if test -e {CURRENT}/complete; then {CURRENT}/bin/moorings uninstall --yes{" --delete-data" if delete_data else ""} >&2; fi
for unit in {" ".join(str(installation.unit_file(role)) for role in ("server", "agent", "etcd"))}; do
  test ! -e $unit || {{ echo "$unit is still installed: run moorings uninstall there" >&2; exit 1; }}
done
test "$(readlink {COMMAND})" != {CURRENT}/bin/moorings || rm {COMMAND}
rm -f {CURRENT} {CURRENT}.new {RELEASES}/*/complete
rm -rf {RELEASES} {FINISHED} {COPIED_RESTIC} {COPIED_RESTIC}.new {ASIDE if delete_data else ""}
{kept_data.NOTE_OWNER}
rm -f {RECORD} {RECORD}.new {LOCK}
rmdir --ignore-fail-on-non-empty {ROOT}
""")


def _logins(servers: Sequence[Host]) -> dict[str, str]:
    return {host.name: host.target.address for host in servers}


def _records(config: ClusterConfig, hosts: Sequence[Host], uid: str, roster: Roster) -> dict[str, Membership]:
    return {host.name: Membership(config.name, uid, host.name, list(host.addresses), **asdict(roster)) for host in hosts}


async def _write_record(records: Mapping[str, Membership], host: Host) -> None:
    """The record is checked again under the host's lock: another command may have taken the host since the preflight."""
    record = records[host.name]
    guard = f"test ! -e {RECORD} || {_require_member(record.uid)}\n"
    await host.connection.change(guard + scripts.write_file(RECORD, record.dumps().encode(), 0o644))
    host.facts = replace(host.facts, membership=record)


def _require_member(uid: str) -> str:
    return f"grep -qF -e {shlex.quote(uid)} {RECORD} || {{ echo 'it does not belong to this cluster any more' >&2; exit 1; }}"
