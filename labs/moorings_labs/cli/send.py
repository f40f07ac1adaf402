"""`moorings send`: crafted packets, and their answers."""

from __future__ import annotations

import json
import sys
from typing import TYPE_CHECKING

import click

from moorings_core.cli.cluster_options import ChosenCluster, with_cluster_options
from moorings_core.cli.options import TEXT_OUTPUT

from .instrument_options import NAMESPACE, printable, seconds

if TYPE_CHECKING:
    from scapy.packet import Packet


@click.command()
@click.argument("source")
@click.argument("packets", nargs=-1, required=True, metavar="PACKET...")
@click.option("-i", "--interface", default="", help="the interface to send from; default: chosen by the source's routes")
@click.option(
    "--timeout",
    default="2s",
    show_default=True,
    callback=seconds,
    metavar="DURATION",
    help="how long to wait for replies; 0: expect no replies",
)
@NAMESPACE
@with_cluster_options
@TEXT_OUTPUT
def send(source: str, packets: tuple[str, ...], interface: str, timeout: float, cluster: ChosenCluster, output: str) -> None:
    """Send crafted packets from a node, host, router or pod, and show the replies.

    Write a packet as in scapy, with literal values. The exit code is 1 if a packet gets no reply.

    Example: moorings send pod/client 'IP(dst="web")/TCP(dport=[80, 443])'
    """
    from moorings_labs.cluster import Cluster

    answers = Cluster(cluster.required_lab()).send(source, packets, timeout=timeout, interface=interface, namespace=cluster.namespace)
    if output == "json":
        click.echo(json.dumps([{"sent": _fields(packet), "answer": _fields(answer)} for packet, answer in answers.pairs], indent=2))
    else:
        for packet, answer in answers.pairs:
            click.echo(f"> {printable(packet.summary())}")
            if answer is not None:
                click.echo(f"< {printable(answer.summary())} ({(float(answer.time) - float(packet.time)) * 1000:.2f} ms)")
            elif timeout:
                click.echo(f"  no answer in {timeout:g} s")
    if timeout and answers.unanswered:
        sys.exit(1)


def _fields(packet: Packet | None) -> dict[str, object] | None:
    return None if packet is None else {"time": packet.time, "summary": packet.summary(), "hex": packet.original.hex()}
