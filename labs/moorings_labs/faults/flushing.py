"""Deletes a component's nftables tables and unix sockets, as a firewall's reload or a cleaner of /run does. Nothing heals it but itself."""

from moorings_cni import nat_rules
from moorings_cni.network_policy import static_rules
from moorings_core.base.terminal.plan_review import TEXT_PREVIEW, Preview
from moorings_core.base.terminal.plans import Method, PlanStep
from moorings_core.kernel.nftables import libnftables
from moorings_labs.lab import Lab
from moorings_proxy.ebpf import proxier as ebpf
from moorings_proxy.ipvs import ruleset as ipvs
from moorings_proxy.nftables import ruleset as nftables

from . import components

TABLES = {"cni": (nat_rules.TABLE, static_rules.TABLE), "csi": (), "proxy": (nftables.TABLE, ipvs.TABLE, ebpf.TABLE)}


def flush(lab: Lab, node: str, component: str, *, dry_run: bool = False, preview: Preview = TEXT_PREVIEW) -> int:
    """Delete what a component has of both, and return how many that were. Raises NoSuchNode, LabError."""
    components.require(lab, node, component)
    netns = str(components.netns(lab, node))
    listed = libnftables.run_sync("list tables", netns=netns).splitlines()
    tables = [table for table in listed if table.rpartition(" ")[2] in TABLES[component]]
    sockets = components.sockets(lab, node, component)
    if dry_run:
        preview.show(*(PlanStep(node, str(part), Method.DELETE) for part in (*tables, *sockets)))
        return 0
    if tables:
        libnftables.run_sync("\n".join(f"delete {table}" for table in tables), netns=netns)
    for path in sockets:
        path.unlink(missing_ok=True)
    return len(tables) + len(sockets)
