"""The relay: one process that shapes all of a lab's directions on a kernel without netem, and serves the detours of faults.

`python -m moorings_labs.links.relay DIRECTORY` has its listening socket as stdin. A request is the key of one: the relay reads that
record again, and answers with the counters or an error. It ends when its socket is deleted.
"""

import gc
import json
import math
import os
import resource
import select
import socket
import sys
import time
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from random import Random

from moorings_core.kernel.nfqueue import Queue

from . import detours, directions
from .delay_line import DelayLine
from .detour_lanes import BATCH, DetourLane
from .directions import Direction
from .relay_client import MESSAGE_BYTES, SOCKET

SWEEP_SECONDS = 1.0


@dataclass(eq=False, slots=True)
class Lane:
    """A direction that is being served."""

    direction: Direction
    queue: Queue
    line: DelayLine

    def receive(self) -> int:
        """Take in new packets; return how many."""
        packets = self.queue.receive(BATCH)
        now = time.monotonic()
        for packet_id, length in packets:
            if not self.line.admit(packet_id, length, now):
                self.queue.drop(packet_id)
        return len(packets)

    def release(self, now: float) -> None:
        """Pass on the packets that are due."""
        if packet_id := self.line.release(now):
            self.queue.accept_through(packet_id)

    def is_needed(self) -> bool:
        """Whether its link still exists."""
        return self.direction.has_namespace() and self.queue.has_interface(self.direction.index)


class Relay:
    """The event loop. asyncio's and epoll's timeouts are whole milliseconds, so it waits by select(2) on the epoll descriptor."""

    def __init__(self, directory: Path, listener: socket.socket) -> None:
        self._directory = directory
        self._listener = listener
        self._epoll = select.epoll()
        self._epoll.register(listener, select.EPOLLIN)
        self._lanes: dict[int, Lane | DetourLane] = {}
        self._busy: set[Lane | DetourLane] = set()
        self._clients: dict[int, socket.socket] = {}

    def run(self) -> None:
        """Serve until the socket is deleted or is another relay's."""
        for direction in directions.load_all(self._directory):
            self._follow(direction.key)
        for key in detours.keys(self._directory):
            self._follow(key)
        with suppress(FileNotFoundError):
            own_socket = (self._directory / SOCKET).stat()
            while os.path.samestat(own_socket, (self._directory / SOCKET).stat()):
                self._serve_until(time.monotonic() + SWEEP_SECONDS)
                self._sweep()

    def _serve_until(self, end: float) -> None:
        while (now := time.monotonic()) < end:
            wake = end
            for lane in tuple(self._busy):
                lane.release(now)
                if (arrival := lane.line.next_arrival) is None:
                    self._busy.remove(lane)
                else:
                    wake = min(wake, arrival)
            if select.select([self._epoll], [], [], max(wake - time.monotonic(), 0))[0]:
                for descriptor, _ in self._epoll.poll(0):
                    self._read(descriptor)

    def _read(self, descriptor: int) -> None:
        if lane := self._lanes.get(descriptor):
            lane.receive()
            self._busy.add(lane)
        elif client := self._clients.pop(descriptor, None):
            with client, suppress(ConnectionError):
                client.send(json.dumps(self._follow(client.recv(MESSAGE_BYTES).decode())).encode())
        elif descriptor == self._listener.fileno():
            client = self._listener.accept()[0]
            self._clients[client.fileno()] = client
            self._epoll.register(client, select.EPOLLIN)

    def _follow(self, key: str) -> tuple[int, int] | str:
        if key.endswith(detours.SUFFIX):
            return self._follow_detour(key)
        direction = directions.load(self._directory, key)
        lane = next((lane for lane in self._lanes.values() if isinstance(lane, Lane) and lane.direction.key == key), None)
        if direction is None or not direction.is_relayed or not direction.has_namespace():
            if lane:
                self._close(lane)
            return 0, 0
        if lane is None:
            try:
                queue = Queue(direction.receiver.netns, direction.queue)
            except OSError as error:
                return f"{direction.receiver}: the kernel has no netem, and NFQUEUE {direction.queue} can't be bound: {error.strerror}"
            lane = Lane(direction, queue, DelayLine(direction.properties, Random()))
            self._lanes[queue.fileno()] = lane
            self._epoll.register(queue, select.EPOLLIN)
        lane.direction = direction
        lane.line.configure(direction.properties)
        return lane.line.packets, lane.line.dropped

    def _follow_detour(self, key: str) -> tuple[int, int] | str:
        detour = detours.load(self._directory, key)
        lane = next((lane for lane in self._lanes.values() if isinstance(lane, DetourLane) and lane.detour.key == key), None)
        if detour is None or not detour.has_namespace():
            if lane:
                self._close(lane)
            return 0, 0
        if lane is None:
            try:
                lane = DetourLane(detour)
            except OSError as error:
                return f"NFQUEUE {detour.queue} of {detour.netns} can't be bound: {error.strerror}. Is nfnetlink_queue loaded?"
            self._lanes[lane.queue.fileno()] = lane
            self._epoll.register(lane.queue, select.EPOLLIN)
        return lane.hits, lane.line.dropped

    def _sweep(self) -> None:
        """Let go of the namespaces of deleted pods and of nodes that are off."""
        for lane in tuple(self._lanes.values()):
            if not lane.is_needed():
                self._close(lane)

    def _close(self, lane: Lane | DetourLane) -> None:
        """Deliver what is under way: the end of a delay is not to lose packets."""
        while lane.receive() == BATCH:
            pass
        lane.release(math.inf)
        self._busy.discard(lane)
        del self._lanes[lane.queue.fileno()]
        self._epoll.unregister(lane.queue)
        lane.queue.close()


def _raise_priority() -> None:
    try:
        os.sched_setscheduler(0, os.SCHED_FIFO, os.sched_param(1))
    except PermissionError:
        sys.stderr.write("real-time priority is not permitted here: delays are less exact while the machine is busy\n")
        with suppress(PermissionError):
            os.setpriority(os.PRIO_PROCESS, 0, -20)


def main() -> None:
    """Run in the background: the starter may be a long-lived process that never reaps it."""
    if os.fork():
        os._exit(0)
    listener = socket.socket(fileno=sys.stdin.fileno())
    listener.listen()  # here, since SO_PEERCRED names the process that calls it
    _, most_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    gc.freeze()
    _raise_priority()
    Relay(Path(sys.argv[1]), listener).run()


if __name__ == "__main__":
    main()
