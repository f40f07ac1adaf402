"""`moorings fault`: injects faults into a lab, lists and heals them."""

from __future__ import annotations

import sys
from collections.abc import Callable
from dataclasses import replace
from functools import partial
from typing import Any

import click

from moorings_core.cli.cluster_options import ChosenCluster, Verb, namespace_option, unannounced, with_cluster, with_cluster_options
from moorings_core.cli.option_types import ChoiceWithSynonyms, Percent, Seconds, WholePercent, WholeSeconds
from moorings_core.cli.options import OUTPUT, WAIT, with_dry_run
from moorings_labs.faults.keywords import OPTIONS_BY_KIND, Choice, Number, Option, flag

from .lab_argument import complete_nodes, find_target

NETWORK_KINDS = (
    *("partition", "reject", "reset", "loss", "delay", "rate", "corrupt", "duplicate", "reorder"),
    *("dns", "black-hole", "mtu", "link-down"),
)
SECTIONS = {
    "Faults of the network": NETWORK_KINDS,
    "Faults of pods, nodes and disks": ("kill", "freeze", "memory", "cpu", "clock", "power-cut", "disk-full", "io-error", "slow-disk"),
    "Faults of files": ("bit-flip", "truncate"),
    "Faults of the lab's cloud": ("preempt", "zone-down", "quota", "deny", "throttle"),
    "Faults of moorings' own internals": ("flush",),
}
KINDS = tuple(kind for kinds in SECTIONS.values() for kind in kinds)
_WHOLE_TYPES: dict[str, type] = {"": click.IntRange, "%": WholePercent, "s": WholeSeconds}
_FRACTIONAL_TYPES: dict[str, type] = {"%": Percent, "s": Seconds}


class _Verbs(click.Group):
    def format_commands(self, context: click.Context, formatter: click.HelpFormatter) -> None:
        for title, names in {"Commands": ("list", "heal"), **SECTIONS}.items():
            with formatter.section(title):
                formatter.write_dl([(name, self.commands[name].get_short_help_str(sys.maxsize)) for name in names])


@click.group(cls=_Verbs)
def fault() -> None:
    """Inject a fault and print its ID. Example: moorings fault partition node-1 --duration 30s

    A TARGET is a node, router, switch or rack, a link A:B, a label selector such as app=web,
    or [NAMESPACE/]KIND/NAME with the kind pod, deploy, sts, ds, job or svc.
    """


def _click_type(option: Option) -> Any:
    """Return the type from which click takes an option's help and completions."""
    match option.parser:
        case Choice(words, synonyms):
            choice = ChoiceWithSynonyms(*words, **synonyms)
            choice.case_sensitive = False
            return choice
        case Number(minimum, maximum, unit, is_whole):
            types = _WHOLE_TYPES if is_whole else _FRACTIONAL_TYPES
            return types[unit](minimum, maximum)
    return int if option.parser is int else None


def _parsed(option: Option, context: click.Context, parameter: click.Parameter, value: object) -> object:
    try:
        return None if value is None else option.parser(str(value))
    except ValueError as error:
        raise click.BadParameter(str(error)) from None


def _click_option(name: str, option: Option) -> Callable[[Verb], Verb]:
    if name == "namespace":
        return namespace_option(option.help)
    if option.parser is bool:
        return click.option(flag(name), is_flag=True, help=option.help)
    # For click, even a default of None satisfies a required option.
    presence: dict[str, Any] = (
        {"required": True} if option.is_required else {"default": option.default, "show_default": bool(option.default)}
    )
    return click.option(
        flag(name), type=_click_type(option), callback=partial(_parsed, option), metavar=option.metavar, help=option.help, **presence
    )


def _inject(kind: str, node_name: str, cluster: ChosenCluster, dry_run: bool = False, output: str = "text", **values: object) -> None:
    from moorings_core.base.terminal.plan_review import Preview
    from moorings_core.base.terminal.progress import say
    from moorings_labs.faults import cloud, file_damage, flushing, injection, listing, planning, processes

    given = {option: value for option, value in values.items() if value is not None}
    try:
        request = planning.build_request(kind, node_name, given)
    except processes.FaultError as error:
        raise click.UsageError(str(error)) from None
    lab, target, namespace = find_target(node_name, cluster, is_of_cloud=kind in cloud.KINDS)
    request = replace(request, target=target, namespace=namespace)
    preview = Preview(f"lab {lab.state.name}", output=output)
    if not dry_run:
        record = injection.inject(lab, request)
        click.echo(record.id)
        if caveat := listing.caveat(lab, record):
            say(f"note: {caveat}")
    elif kind != "flush" and (record := planning.plan(lab, request)).pods:
        file_damage.show(lab, record, preview)
    elif kind == "truncate":
        processes.truncate(lab, target, request.options.program, request.options.file, dry_run=True, preview=preview)
    else:
        flushing.flush(lab, target, request.options.component, dry_run=True, preview=preview)


def _verb(kind: str, description: str, example: str, *, has_dry_run: bool = False) -> None:
    verb: Verb = partial(_inject, kind)
    if has_dry_run:
        verb = with_dry_run(verb)
    for name, option in reversed(OPTIONS_BY_KIND[kind].items()):
        verb = _click_option(name, option)(verb)
    verb = with_cluster_options(verb)
    verb = click.argument("node_name", metavar="[LAB/]TARGET", shell_complete=complete_nodes)(verb)
    fault.command(kind, help=f"{description}\n\nExample: moorings fault {kind} {example}")(verb)


_verb("kill", "Power nodes off, or kill -9 a program or pods. The program or pods then restart.", "node-1 --program agent")
_verb("power-cut", "Cut the power of nodes with a disk, or of the nodes of pods. Unsynced data is lost.", "node-1")
_verb("freeze", "Freeze a program, pods, or nodes with their pods.", "server")
_verb("partition", "Isolate a target from the network. A component is isolated from its clients.", "node-1 --peer server")
_verb("loss", "Drop packets at random.", "node-1 --percent 0.5")
_verb("reject", "Refuse packets with a TCP reset or an ICMP error.", "svc/db --port 5432")
_verb("reset", "Let TCP connect, and reset connections that send data.", "deploy/shop --peer svc/db")
_verb("corrupt", "Flip a bit in packets, so that their checksums fail.", "svc/db --percent 5")
_verb("duplicate", "Deliver packets twice.", "svc/metrics --port udp/8125")
_verb("reorder", "Hold some packets back, so that later ones overtake them.", "svc/db")
_verb("black-hole", "Drop large packets silently, without an ICMP error.", "node-1 --mtu 1300")
_verb("dns", "Fail the DNS lookups of pods.", "deploy/shop --domain db --answer nxdomain")
_verb("link-down", "Take down a link, or all links of a target.", "spine-1")
_verb("delay", "Delay packets.", "app=db --delay 20ms --jitter 5ms")
_verb("rate", "Limit the bandwidth.", "node-1 --rate 1Mbit")
_verb("mtu", "Lower the MTU of links.", "node-1 --mtu 1300")
_verb("disk-full", "Fail writes with ENOSPC, on a node or in one volume of pods.", "server")
_verb("io-error", "Fail writes with EIO, on a node or in one volume of pods.", "node-1")
_verb("slow-disk", "Slow down a node's disk, the syncs of its programs, or one volume of pods.", "server --milliseconds 200")
_verb("clock", "Shift the clock of pods, or that of a node's server and agent.", "sts/db --replica 0 --seconds -90")
_verb("cpu", "Starve pods of CPU time.", "deploy/shop --percent 2")
_verb("bit-flip", "Flip a bit in a file of pods. The damage is permanent.", "db-0 --file '/data/wal/*'", has_dry_run=True)
_verb("memory", "Limit nodes or pods to about their current memory use. Growth causes OOM kills.", "node-1")
_verb(
    "truncate",
    "Cut a file of pods, or a node's state file, to half its size. The damage is permanent.",
    "node-1 --program agent --file agent/cni/attachments.journal",
    has_dry_run=True,
)
_verb("flush", "Delete a component's nftables tables and unix sockets.", "node-1 --component proxy", has_dry_run=True)
_verb("preempt", "Preempt an instance in the lab's cloud, like a spot machine.", "node-1")
_verb("zone-down", "Power off a zone of the lab's cloud. It refuses new machines.", "europe-west4-a")
_verb("quota", "Lower a quota of the lab's cloud. The target is NAME=LIMIT, or NAME for 0.", "CPUS=4")
_verb("deny", "Deny all callers a permission in the lab's cloud. * is a wildcard.", "compute.disks.create")
_verb("throttle", "Fail API calls to the lab's cloud with rate limit errors.", "api --percent 80")


@fault.command("list")
@with_cluster
@click.option("-a", "--all", "with_ended", is_flag=True, help="also list faults that have ended")
@OUTPUT
@unannounced
def list_(cluster: ChosenCluster, with_ended: bool, output: str) -> None:
    """List the faults of a lab and what they affect.

    Example: moorings fault list --all
    """
    from moorings_core.base.terminal.output import show
    from moorings_core.base.terminal.progress import say
    from moorings_labs.faults import injection, listing
    from moorings_labs.lab import find_lab

    lab = find_lab(cluster.required_lab())
    injection.sweep(lab, timeout=0)
    faults = listing.faults_of(lab, with_ended=with_ended)
    columns = listing.WIDE_COLUMNS if output == "wide" else listing.COLUMNS
    show(output, {"name": lab.state.name, "faults": list(map(listing.document, faults))}, list(map(listing.row, faults)), columns)
    if not faults and output in ("table", "wide"):
        say(f"lab {lab.state.name} has no faults")
    for problem in listing.problems(lab):
        say(f"warning: {problem}")


@fault.command()
@click.argument("node_name", metavar="[[LAB/]ID|TARGET]", default="")
@with_cluster_options
@click.option(
    "--kind", "kinds", type=click.Choice(KINDS), multiple=True, metavar="KIND", help="heal only faults of this kind; may be repeated"
)
@WAIT
@namespace_option("of the pods that TARGET names")
@click.option("--id", "fault_id", help="heal the fault with this ID, even if a node has the same name")
def heal(node_name: str, cluster: ChosenCluster, kinds: tuple[str, ...], wait: float, fault_id: str | None = None) -> None:
    """Heal one fault, the faults of a target, or all faults. It also starts nodes that are powered off.

    Example: moorings fault heal f1
    """
    from moorings_labs.faults import healing

    lab, target, namespace = find_target(node_name, cluster)
    if fault_id is None:
        healing.heal_named(lab, target, namespace, kinds, wait)
    elif target:
        raise click.UsageError("give --id or a target, not both")
    else:
        healing.heal_by_id(lab, fault_id, kinds, wait)
