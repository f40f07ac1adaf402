"""The bird process on a node. It outlives the agent: sessions and routes stay while the agent is away, and the next agent finds it.

What each component wants is kept beside its configuration, so that either can be changed while the other is not running.
"""

import json
import re
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import asdict
from pathlib import Path
from typing import Any

from moorings_core.base import file_lock, programs
from moorings_core.base.log import get_logger
from moorings_core.base.polling import poll
from moorings_core.kernel.open_file_limit import with_initial_limit
from moorings_core.ports.network import NetworkError

from .configuration import AsnConflict, configuration
from .sessions import BgpPeer, Part, Session

log = get_logger(__name__)
# Who has routes: the pod network, the load balancer
PODS = "pods"
BALANCERS = "balancers"

PATIENCE = 5.0


class Bird:
    """The bird process; directory holds its configuration and sockets. Methods block for milliseconds."""

    def __init__(self, directory: Path) -> None:
        self._directory, self._state = directory, directory / "parts.json"
        self._file, self._control, self._pid = directory / "bird.conf", directory / "bird.ctl", directory / "bird.pid"

    def ensure(self, name: str, part: Part, addresses: Sequence[str]) -> None:
        """Run bird with what a component wants, beside what others want; unchanged sessions stay up. Raises NetworkError.

        Components that share a session learn of a new AS number one after the other. The first is refused, and its part is kept
        as pending until the second agrees.
        """
        with self._locked():
            state = self._read()
            pending = {key: value for key, value in state["pending"].items() if key != name}
            try:
                self._adopt(state, addresses, {**state["parts"], name: part}, pending)
            except AsnConflict:
                self._write({**state, "pending": {**pending, name: part}})
                self._adopt(state, addresses, {**state["parts"], **pending, name: part}, {})

    def _adopt(self, state: dict[str, Any], addresses: Sequence[str], parts: dict[str, Part], pending: dict[str, Part]) -> None:
        names = _names(state["names"], parts)
        self._run_with(configuration(addresses, parts.values(), names))
        self._write({"addresses": list(addresses), "names": names, "parts": parts, "pending": pending})

    def withdraw(self, name: str) -> None:
        """End what a component wanted; bird stops with the last, and removes its routes. Raises NetworkError."""
        if not self._file.is_file():
            return
        with self._locked():
            state = self._read()
            left = {key: value for key, value in state["parts"].items() if key != name}
            if state["pending"].pop(name, None) is None and name not in state["parts"]:
                return
            if left:
                self._adopt(state, state["addresses"], left, state["pending"])
            else:
                if self._control.exists():
                    self._answers("down")
                self._file.unlink(missing_ok=True)
                self._state.unlink(missing_ok=True)

    def has_exported(self, cidr: str, protocol: str) -> bool:
        """Whether a protocol has got a route with a next hop to exactly this range; False if bird does not answer.

        Source: BIRD's code of `show route`, RSEM_EXPORTED.
        """
        lines = (self._ask(f"show route {cidr} exported {protocol}") or "").splitlines()
        return any(line.split()[1:2] == ["unicast"] for line in lines)

    def is_established(self, router: str) -> bool:
        """Whether the session with the router of an address is up."""
        return "Established" in self._ask_about(router, "show protocols")

    def routers_without_session(self) -> list[str]:
        """Return the addresses of the routers whose session is not up: all of them if bird does not answer."""
        return [router for router in self._read()["names"] if not self.is_established(router)]

    def next_hop(self, cidr: str, router: str) -> tuple[str, str] | None:
        """Return gateway and interface of the route to exactly this range that a router advertises."""
        match = re.search(r"via (\S+) on (\S+)", self._ask_about(router, f"show route {cidr} protocol"))
        return (match[1], match[2]) if match else None

    def has_routes(self, router: str, selection: str) -> bool:
        """Whether any route from a router matches some options of `show route`. Raises NetworkError if bird does not answer."""
        with self._locked():  # a reconfiguration would cut the answer short
            name = self._read()["names"].get(router)
            answer = self._ask(f"show route {selection} protocol {name}") if name else ""
        if answer is None:
            raise NetworkError("bird does not answer")
        return f"[{name} " in answer

    def _ask_about(self, router: str, command: str) -> str:
        name = self._read()["names"].get(router)
        return (name and self._ask(f"{command} {name}")) or ""

    @contextmanager
    def _locked(self) -> Iterator[None]:
        """Let one component at a time change what bird does."""
        self._directory.mkdir(parents=True, exist_ok=True)
        with file_lock.exclusive(self._directory / "lock", create=True):
            yield

    def _read(self) -> dict[str, Any]:
        """Return what components want. A bird of an earlier release has nothing written down: it speaks for the pod network."""
        try:
            state: dict[str, Any] = json.loads(self._state.read_bytes())
        except (OSError, ValueError):
            return {"addresses": [], "names": {}, "pending": {}, "parts": {PODS: Part()} if self._file.is_file() else {}}
        return state | {key: {name: _part(given) for name, given in state.get(key, {}).items()} for key in ("parts", "pending")}

    def _write(self, state: dict[str, Any]) -> None:
        text = json.dumps(state, default=asdict)
        if not self._state.is_file() or self._state.read_text() != text:
            new = self._state.with_suffix(".new")
            new.touch(0o600)
            new.write_text(text)
            new.replace(self._state)

    def _run_with(self, text: str) -> None:
        same = self._file.is_file() and self._file.read_text() == text
        if same and self._answers("show status"):
            return
        new = self._file.with_suffix(".new")
        new.touch(0o600)
        new.write_text(text)
        self._run("bird", "-p", "-c", str(new))
        new.replace(self._file)
        if self._answers("configure"):
            log.info("bird reconfigured")
            return
        recover = ["-R"] if self._control.exists() else []  # the one before died and left its routes, which serve on
        self._control.unlink(missing_ok=True)
        self._run("bird", *recover, "-c", str(self._file), "-s", str(self._control), "-P", str(self._pid))
        if not poll(lambda: self._answers("show status"), PATIENCE, 0.02):
            raise NetworkError("bird was started but does not answer")
        log.info("bird started")

    def _answers(self, words: str) -> bool:
        return self._ask(words) is not None

    def _ask(self, words: str) -> str | None:
        if not self._control.exists():
            return None
        command = with_initial_limit([program("birdc"), "-s", str(self._control), *words.split()])
        done = programs.run(command, timeout=PATIENCE, check=False)
        return None if done.returncode else done.stdout

    @staticmethod
    def _run(name: str, *words: str) -> None:
        try:
            programs.run(with_initial_limit([program(name), *words]), timeout=PATIENCE)
        except programs.ProgramError as error:
            raise NetworkError(f"bird: {error.reason}") from error


def _names(known: dict[str, str], parts: dict[str, Part]) -> dict[str, str]:
    """Return the name of the session with each router: it keeps its name, as bird would end a session that is renamed."""
    routers = dict.fromkeys(session.peer.address for part in parts.values() for session in part.sessions)
    names = {address: name for address, name in known.items() if address in routers}
    free = (f"router{number}" for number in range(len(known) + len(routers)) if f"router{number}" not in names.values())
    return names | {address: next(free) for address in routers if address not in names}


def _part(given: dict[str, Any]) -> Part:
    sessions = (Session(**{**each, "peer": BgpPeer(**each["peer"])}) for each in given["sessions"])
    return Part(tuple(sessions), tuple(given["protocols"]))


def check_installed(asker: str) -> None:
    """Raise NetworkError when bird is not installed. asker: the field of the cluster file that needs it."""
    for name in ("bird", "birdc"):
        if not programs.find(name):
            raise NetworkError(f"{name} is not installed (Debian: apt-get install bird2): {asker} needs it")


def program(name: str) -> str:
    """Return the path of a program. Raises NetworkError."""
    found = programs.find(name)
    if not found:
        raise NetworkError(f"{name} is not installed (Debian: apt-get install bird2): BGP needs it")
    return found
