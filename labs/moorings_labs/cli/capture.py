"""`moorings capture`: the packets of a device, pod or link."""

from __future__ import annotations

import shlex
import sys
import time
from contextlib import suppress
from datetime import datetime
from pathlib import Path
from typing import TYPE_CHECKING

import click

from moorings_core.cli.cluster_options import ChosenCluster, with_cluster_options

from .instrument_options import NAMESPACE, hide_warnings, printable, seconds

if TYPE_CHECKING:
    from scapy.packet import Packet

    from moorings_labs.instruments.captures.capture import Capture

POLL_SECONDS = 0.05
BATCH = 200
"""Packets that are printed between two looks at the clock"""


@click.command()
@click.argument("target")
@click.argument("words", nargs=-1, metavar="[FILTER]...")
@click.option(
    "-i",
    "--interface",
    default="",
    help="the interface to capture on; default: all links of a device, or all interfaces of a pod except lo",
)
@click.option("-w", "--write", "file", type=click.Path(dir_okay=False, path_type=Path), help="save as pcapng instead of printing")
@click.option("-c", "--count", default=0, help="stop after this many packets")
@click.option("--duration", callback=seconds, metavar="DURATION", help="stop after this time; default: run until Ctrl-C")
@NAMESPACE
@with_cluster_options
def capture(
    target: str, words: tuple[str, ...], interface: str, file: Path | None, count: int, duration: float, cluster: ChosenCluster
) -> None:
    """Capture packets on a node, host, router, switch, pod/NAME or link A:B.

    Exits with 1 if packets were dropped, and with 3 if --duration passes before --count packets are captured.

    Example: moorings capture node-1 udp port 8472 -c 10
    """
    from moorings_core.base.terminal.signals import ended_by_signals
    from moorings_labs.cluster import Cluster

    if file and (not file.parent.is_dir() or str(file) == "-"):
        raise click.BadParameter(f"{file} must be a file in a directory that exists", param_hint="--write")
    hide_warnings()
    lab = Cluster(cluster.required_lab())
    with ended_by_signals(), lab.capture(target, " ".join(words), interface=interface, count=count, namespace=cluster.namespace) as packets:
        with suppress(KeyboardInterrupt):
            click.echo(f"listening on {target}: {', '.join(packets.interfaces)}", err=True)
            _follow(packets, count, duration, is_printing=file is None)
        report = packets.stop()
    if file:
        packets.save(file)
    tunnels = "".join(f" -d udp.port=={port},vxlan" for port in sorted(report.vxlan_ports))
    click.echo(f"{report}\nread them with: tshark -N n{tunnels} -r {shlex.quote(str(file or packets.path))}", err=True)
    if report.gaps or report.packets < count:
        sys.exit(1 if report.gaps else 3)


def _follow(packets: Capture, count: int, duration: float, *, is_printing: bool) -> None:
    deadline = time.monotonic() + duration
    position = 0
    while time.monotonic() < deadline and not 0 < count <= len(packets):
        batch = packets[position : position + BATCH] if is_printing else []
        for packet in batch:
            _print(packet)
        position += len(batch)
        if len(batch) < BATCH:
            time.sleep(POLL_SECONDS)
    packets.stop()
    for index in range(position, len(packets) if is_printing else 0):
        _print(packets[index])


def _print(packet: Packet) -> None:
    from moorings_labs.instruments.packets.decoding import OUTBOUND

    moment = datetime.fromtimestamp(float(packet.time))
    direction = "out" if packet.direction == OUTBOUND else "in "
    click.echo(f"{moment:%H:%M:%S.%f} {packet.sniffed_on} {direction} {len(packet.original):5} {printable(packet.summary())}")
