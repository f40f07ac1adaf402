"""Takes the server and etcd off a host. Its agent and its pods keep running."""

from moorings_core.base.terminal.progress import say
from moorings_core.clusters.uninstall.files import OF_DATA
from moorings_core.config import installation

from .cluster_text import ETCD_PKI
from .host_facts import ETCD_DATA, read_facts
from .hosts import Host
from .membership import FINISHED

ASIDE = "/var/lib/moorings-aside"


async def set_aside(host: Host) -> None:
    """Stop both, and move their data into a new directory below ASIDE. Nothing is deleted. Raises ScriptFailed."""
    place = await host.connection.change(f"""\
{_removal_script("server")}{_removal_script("etcd")}
mkdir -p -m 700 {ASIDE}
place=$(mktemp -d {ASIDE}/$(date -u +%Y%m%dT%H%M%SZ).XXXX)
for path in {installation.CLUSTER_FILE} {ETCD_PKI} {ETCD_DATA} {installation.SERVER_DATA}; do
  if test -d $path && {{ test -L $path || mountpoint -q $path; }}; then
    mkdir $place/${{path##*/}}
    find $path/ -mindepth 1 -maxdepth 1 ! -name lost+found -exec mv -t $place/${{path##*/}} {{}} +
  elif test -e $path; then
    mv $path $place/
  fi
done
if rmdir $place; then rmdir {ASIDE} || true; else sync -f $place; echo $place; fi
""")
    if place:
        say(f"  {host.name}: the data of its server is now in {place.strip()}")
    host.facts = await read_facts(host.connection)


async def delete_server(host: Host) -> None:
    """Stop the server, and delete its keys and its store. Backups and audit logs stay. Raises ScriptFailed."""
    paths = " ".join(f"{installation.SERVER_DATA}/{pattern}" for pattern in OF_DATA)
    await host.connection.change(f"{_removal_script('server')}rm -rf {paths} {installation.CLUSTER_FILE}\nsync -f /var/lib\n")


async def delete_member(host: Host) -> None:
    """Stop etcd, and delete its keys and its data. Raises ScriptFailed."""
    folders = f"{ETCD_DATA} {installation.CLUSTER_FILE.parent} {installation.SERVER_DATA} {installation.SERVER_DATA.parent}"
    await host.connection.change(
        f"{_removal_script('etcd')}rm -rf {ETCD_PKI} {ETCD_DATA}/member\nrmdir {folders} || true\nsync -f /var/lib\n"
    )
    host.facts = await read_facts(host.connection)


def _removal_script(role: str) -> str:
    unit = installation.unit_file(role)
    return f"""\
if test -e {unit}; then
  systemctl disable {unit.name}; systemctl stop {unit.name}; rm {unit}; systemctl daemon-reload
fi >&2
rm -f {FINISHED}/{role}
"""
