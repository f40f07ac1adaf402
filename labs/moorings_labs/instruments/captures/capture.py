"""A capture as a test sees it."""

from __future__ import annotations

import shutil
import warnings
import weakref
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, overload

from moorings_core.base.polling import Attempts
from moorings_core.kernel import packet_filter
from moorings_core.kernel.packet_socket import Frame
from moorings_labs import journal
from moorings_labs.host import host_packages
from moorings_labs.instruments.errors import BadArgument, IncompleteMeasurement, InstrumentError, InstrumentTimeout, require_range
from moorings_labs.instruments.measurement import Measurement
from moorings_labs.instruments.worker import Worker
from moorings_labs.lab import Lab

from . import files, pcapng, points
from .messages import Plan, Report

if TYPE_CHECKING:
    from scapy.packet import Packet

MAX_FILTER = 2048
MAX_COUNT = 1_000_000
POLL_SECONDS = 0.02


class Capture(Measurement, Sequence["Packet"]):
    """The sequence of packets captured so far, which scapy decodes when they are read.

    It listens until `stop`, or the end of a `with` block. `Cluster.capture` creates it, and describes the arguments and errors.
    """

    def __init__(self, lab: Lab, target: str, expression: str, *, interface: str, count: int, namespace: str) -> None:
        require_range("count", count, 0, MAX_COUNT)
        program = _compile(expression)
        point = points.find(lab, target, interface, namespace)
        self.interfaces = tuple(point.senders)
        """The names of the interfaces that it listens on."""
        self._layout = lab.layout
        self._title = point.name + (expression and f" ({expression})")
        self._frames: list[Frame] = []
        self._vxlan_ports: frozenset[int] = frozenset()
        self._file = files.create(lab.layout, point.name)
        weakref.finalize(self, self._file.close)
        self.path = Path(self._file.name)
        """The pcapng file, which may be pruned after the capture stops. Use `save` to keep it."""
        plan = Plan(lab.state.name, f"capture on {self._title}", point, program, self.path, files.MAX_FILE_BYTES, count)
        try:
            self._worker: Worker[Report] = Worker(plan.title, f"{__package__}.recorder", plan)
        except BaseException:
            self._file.close()
            self.path.unlink(missing_ok=True)
            raise
        self.pid = self._worker.pid
        """The ID of the recording process."""
        journal.append(lab.layout, "capture", f"{self._title}: started")

    def __len__(self) -> int:
        return self.report.packets

    def __iter__(self) -> Iterator[Packet]:
        return map(self._decode, self._read()[:])

    @overload
    def __getitem__(self, index: int) -> Packet: ...
    @overload
    def __getitem__(self, index: slice) -> list[Packet]: ...
    def __getitem__(self, index: int | slice) -> Packet | list[Packet]:
        frames = self._read()
        if isinstance(index, slice):
            return [self._decode(frame) for frame in frames[index]]
        if not -len(frames) <= index < len(frames):
            raise IndexError(f"the capture on {self._title} has {len(frames)} packets")
        return self._decode(frames[index])

    def stop(self) -> Report:
        """Stop listening, finish the file, and return the final counts.

        Warns:
            IncompleteMeasurement: Packets are missing from the capture.
        """
        if self._file.closed:
            return self.report
        with self._file:
            report = self._worker.stop()
            self._read()
        journal.append(self._layout, "capture", f"{self._title}: {report}, in {self.path.name}")
        if report.gaps:
            warnings.warn(f"capture on {self._title} is incomplete: {report}", IncompleteMeasurement, stacklevel=3)
        return report

    @property
    def report(self) -> Report:
        """The current counts of packets.

        Raises:
            InstrumentError: The recording process has died.
        """
        return self._worker.report()

    @property
    def dropped(self) -> int:
        """The number of packets that matched the filter but were lost, because the kernel's queue or the file was full."""
        report = self.report
        return report.dropped + report.over_limit

    def wait_for(self, condition: Callable[[Packet], object] = bool, timeout: float = 30) -> Packet:
        """Return the first packet that meets a condition, and wait for it if necessary.

        Args:
            condition: A function that takes a scapy packet, and returns a true value if it matches. By default, any packet does.
            timeout: The time limit, in seconds.

        Raises:
            InstrumentTimeout: No such packet came within `timeout` seconds, or before the capture stopped.
        """
        position = 0
        for _ in Attempts(timeout, POLL_SECONDS):
            frames = self._read()[position:]
            position += len(frames)
            for packet in map(self._decode, frames):
                if condition(packet):
                    return packet
            if self._file.closed:
                break
        raise InstrumentTimeout(f"capture on {self._title}: no packet meets the condition; {self.report}")

    def save(self, path: str | Path) -> None:
        """Stop the capture, and copy its pcapng file to a path where it outlasts the lab."""
        self.stop()
        shutil.copyfile(self.path, path)

    def _read(self) -> list[Frame]:
        report = self.report
        self._vxlan_ports = report.vxlan_ports
        if not self._file.closed:
            self._frames += pcapng.frames(self._file.read(report.size - self._file.tell()), self.interfaces)
        return self._frames

    def _decode(self, frame: Frame) -> Packet:
        from moorings_labs.instruments.packets.decoding import decode  # counting and saving need no scapy

        return decode(frame, self._vxlan_ports)


def _compile(expression: str) -> bytes:
    if not expression:
        return packet_filter.EVERYTHING
    if len(expression) > MAX_FILTER:
        raise BadArgument(f"a filter may have at most {MAX_FILTER} characters")
    if not packet_filter.is_available():
        raise InstrumentError(f"capture filters need libpcap ({host_packages.hint('libpcap0.8')})")
    try:
        return packet_filter.compile_expression(expression)
    except ValueError as error:
        raise BadArgument(f"filter {expression!r}: {error}. See pcap-filter(7), and give hosts by address") from None
