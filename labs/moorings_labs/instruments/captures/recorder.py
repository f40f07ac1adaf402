"""The process of a capture. Its file can be read at any time."""

import select
import shutil
import threading
import time
from contextlib import closing
from typing import BinaryIO

from moorings_core.kernel.open_file_limit import raise_limit
from moorings_core.kernel.packet_socket import Frame
from moorings_labs.instruments import worker
from moorings_labs.instruments.errors import InstrumentError
from moorings_labs.lab import find_lab

from . import pcapng
from .address_book import AddressBook
from .messages import Plan, Report
from .tap import Tap

FOLLOW_SECONDS = 0.1


class Recorder:
    """One capture."""

    def __init__(self, plan: Plan, file: BinaryIO) -> None:
        lab = find_lab(plan.lab)
        self._plan = plan
        self._file = file
        self._report = Report()
        self._book = AddressBook(lab)
        self._tap = Tap(plan.point, plan.program, lab.layout.run / "offload", self._write)
        self._positions = {name: position for position, name in enumerate(plan.point.senders)}
        self._first_header = self._header()
        self._report.size = file.write(self._first_header)

    def run(self, owner: worker.Owner) -> Report:
        """Record until the owner says stop, or is gone."""
        try:
            with closing(self._tap):
                if not self._tap.follow():
                    raise InstrumentError("its interfaces are gone")
                threading.Thread(target=self._book.keep_refreshing, daemon=True).start()
                owner.answer(self._snapshot())
                self._record(owner)
        finally:
            if self._plan.path.exists():
                self._finish_file()
        return self._snapshot()

    def _record(self, owner: worker.Owner) -> None:
        next_look = 0.0
        while True:
            poll = select.poll()
            poll.register(owner, select.POLLIN)
            if self._tap.socket:
                poll.register(self._tap.socket, select.POLLIN)
            poll.poll(FOLLOW_SECONDS * 1000)
            command = owner.receive()
            if command == worker.STOP:
                return
            self._tap.drain(until=time.time_ns())
            if command == worker.REPORT:
                owner.answer(self._snapshot())
            if time.monotonic() >= next_look:
                if not self._plan.path.exists():
                    raise InstrumentError("its file was deleted, as by `moorings down`")
                self._report.interruptions += self._tap.follow()
                self._file.flush()
                next_look = time.monotonic() + FOLLOW_SECONDS

    def _write(self, frame: Frame) -> None:
        if self._has_count():
            return
        if self._report.size >= self._plan.max_bytes:
            self._report.over_limit += 1
            return
        self._report.size += self._file.write(pcapng.packet(self._positions.get(frame.interface, 0), frame))
        self._report.packets += 1
        self._report.dropped = self._tap.dropped

    def _has_count(self) -> bool:
        return 0 < self._plan.count <= self._report.packets

    def _snapshot(self) -> Report:
        self._file.flush()
        if not self._has_count():
            self._report.dropped = self._tap.dropped
        self._report.vxlan_ports = self._book.vxlan_ports
        return self._report

    def _header(self) -> bytes:
        return pcapng.header(f"moorings {self._plan.title}", list(self._positions)) + pcapng.names(self._book.names())

    def _finish_file(self) -> None:
        """tshark reads a file once, so the names of pods that have started meanwhile have to move before the first packet."""
        report = self._snapshot()
        self._file.write(pcapng.statistics(time.time_ns(), report.dropped + report.over_limit))
        self._book.refresh()
        if (header := self._header()) != self._first_header:
            self._file.seek(len(self._first_header))
            copy = self._plan.path.with_suffix(".new.pcapng")
            copy.touch(0o600)
            with copy.open("wb") as file:
                file.write(header)
                shutil.copyfileobj(self._file, file)
            copy.replace(self._plan.path)


def _work(plan: Plan, owner: worker.Owner) -> Report:
    raise_limit()
    with plan.path.open("r+b") as file:
        return Recorder(plan, file).run(owner)


if __name__ == "__main__":
    worker.serve(_work)
