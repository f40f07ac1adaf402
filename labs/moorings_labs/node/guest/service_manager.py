"""Stands in for systemd on a bare machine: starts the enabled services, and answers `systemctl` and `journalctl` (`control.py`).

It knows services only, and orders them by After. What it does not implement fails with a message that says so.
Source of verbs, output and exit codes: systemctl(1), journalctl(1).
"""

from __future__ import annotations

import json
import os
import signal
import socket
import socketserver
import struct
import subprocess
import sys
import threading
from pathlib import Path

TYPE_CHECKING = False
if TYPE_CHECKING or __package__:
    from . import unit_files
    from .service import Service
else:
    sys.path.append(os.path.dirname(__file__))
    import unit_files
    from service import Service

SOCKET = "/run/systemd/private"
SET_UP = "/run/lab/seed/set-up.sh"
READY = "/run/lab/sockets/services-started"
QUERIES = ("is-active", "is-enabled", "is-failed", "is-system-running", "show", "status", "cat")
WITH_VALUE = {"-p": "--property", "-u": "--unit", "-n": "--lines", "-s": "--signal", "-o": "--output"}
Answer = tuple[int, str]


class Manager:
    """The machine's services."""

    def __init__(self) -> None:
        self.state = "starting"
        self._services: dict[str, Service] = {}

    def boot(self) -> None:
        """Start the enabled services. A oneshot does not hold up the others."""
        for service in self._ordered([self._service(link.name) for link in sorted(unit_files.WANTS.glob("*.service"))]):
            self._change("start", service, {"--no-block": ""} if service.value("Type") == "oneshot" else {})
        self.state = "running"

    def shut_down(self) -> None:
        """Stop all services, in the reverse order."""
        self.state = "stopping"
        for service in reversed(self._ordered([service for service in list(self._services.values()) if service.pid])):
            service.stop()

    def systemctl(self, words: list[str], options: dict[str, str], uid: int) -> Answer:
        """Carry out a verb."""
        verb, *names = words or [""]
        if verb not in QUERIES and uid:
            return 1, f"Failed to {verb}: Interactive authentication required."
        if verb == "is-system-running":
            return int(self.state != "running"), self.state
        if verb == "daemon-reload":
            for service in list(self._services.values()):
                service.load()
            return 0, ""
        if verb == "halt":
            self.shut_down()
            return 0, ""
        if not names and verb != "reset-failed":
            return 1, f"The lab's stand-in for systemctl does not implement {verb!r} without a unit."
        act = self._query if verb in QUERIES else self._change
        answers = [act(verb, self._service(name), options) for name in names]
        codes = [code for code, _ in answers] or [0]
        return min(codes) if verb.startswith("is-") else max(codes), "\n".join(text for _, text in answers if text)

    def journalctl(self, options: dict[str, str]) -> Answer:
        """Return the end of some units' output."""
        logs = [self._service(name).log for name in options.get("--unit", "").split(",")]
        lines = [line for log in logs if log.exists() for line in log.read_text(errors="replace").splitlines()]
        return 0, "\n".join(lines[-int(options.get("--lines", 0)) :]) or "-- No entries --"

    def _service(self, name: str) -> Service:
        name = name if name.endswith((".service", ".target", ".socket", ".slice", ".timer")) else f"{name}.service"
        service = self._services.setdefault(name, Service(name))
        if not service.settings:
            service.load()
        return service

    def _ordered(self, services: list[Service]) -> list[Service]:
        ordered: list[Service] = []
        while waiting := [service for service in services if service not in ordered]:
            names = {service.name for service in waiting}
            free = [service for service in waiting if names.isdisjoint(" ".join(service.settings.get("After", ())).split())]
            ordered += free or waiting
        return ordered

    def _query(self, verb: str, service: Service, options: dict[str, str]) -> Answer:
        file = unit_files.find(service.name)
        enablement = "enabled" if (unit_files.WANTS / service.name).exists() else "disabled" if file else ""
        match verb:
            case "is-active":
                return 0 if service.state == "active" else 3, service.state
            case "is-failed":
                return int(service.state != "failed"), service.state
            case "is-enabled":
                return int(enablement != "enabled"), enablement or "not-found"
            case "show":
                properties = {
                    "LoadState": "loaded" if service.settings else "not-found",
                    "ActiveState": service.state,
                    "UnitFileState": enablement,
                    "FragmentPath": str(file or ""),
                    "MainPID": str(service.pid),
                    "NRestarts": str(service.restarts),
                    "ExecMainStatus": str(abs(service.exit_code)),
                }
                keys = [key for key in properties if key in options.get("--property", key).split(",")]
                return 0, "\n".join(properties[key] if "--value" in options else f"{key}={properties[key]}" for key in keys)
        if not file:
            return 4, f"Unit {service.name} could not be found."
        if verb == "cat":
            return 0, "\n".join(f"# {source}\n{source.read_text()}" for source in unit_files.sources(service.name))
        return 0 if service.state == "active" else 3, f"{service.name}\n     Active: {service.state}\n   Main PID: {service.pid}"

    def _change(self, verb: str, service: Service, options: dict[str, str]) -> Answer:
        file = unit_files.find(service.name)
        link = unit_files.WANTS / service.name
        if not (file if verb in ("enable", "disable") else service.settings or service.pid):
            return 5, f"Failed to {verb} {service.name}: Unit {service.name} not found."
        if "--no-block" in options:
            threading.Thread(target=self._change, args=(verb, service, {}), daemon=True).start()
            return 0, ""
        match verb:
            case "enable" | "disable":
                link.unlink(missing_ok=True)
                if verb == "enable" and file and service.settings.get("WantedBy"):
                    link.symlink_to(file)
                return self._change("start" if verb == "enable" else "stop", service, {}) if "--now" in options else (0, "")
            case "try-restart" if service.state != "active":
                pass
            case "start" | "restart" | "try-restart":
                if verb != "start":
                    service.stop()
                if not service.start():
                    return 1, f"Job for {service.name} failed: see journalctl -u {service.name}"
            case "stop":
                service.stop()
            case "kill":
                service.kill(signal.Signals["SIG" + options.get("--signal", "TERM").removeprefix("SIG")])
            case "reset-failed":
                service.state = service.state.replace("failed", "inactive")
            case _:
                return 1, f"The lab's stand-in for systemctl does not implement {verb!r}."
        return 0, ""


def split(arguments: list[str]) -> tuple[list[str], dict[str, str]]:
    """Return the words and the options of a command line; the values of a repeated option are joined by commas."""
    words = []
    options: dict[str, str] = {}
    remaining = iter(arguments)
    for argument in remaining:
        name, equals, value = argument.partition("=")
        name = WITH_VALUE.get(name, name)
        if name in WITH_VALUE.values() and not equals:
            value = next(remaining, "")
        if argument.startswith("-"):
            options[name] = f"{options[name]},{value}" if name in options else value
        else:
            words.append(argument)
    return words, options


def main() -> None:
    """Set the machine up, boot it, and serve until SIGTERM."""
    manager = Manager()

    class Handler(socketserver.StreamRequestHandler):
        def handle(self) -> None:
            _, uid, _ = struct.unpack("3i", self.request.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12))
            program, *arguments = json.loads(self.rfile.readline())
            words, options = split(arguments)
            code, text = manager.journalctl(options) if program == "journalctl" else manager.systemctl(words, options, uid)
            is_error = code != 0 and not (words and words[0] in QUERIES)
            is_quiet = not is_error and program == "systemctl" and not options.keys().isdisjoint(("-q", "--quiet"))
            self.wfile.write(json.dumps([code, "" if is_quiet else text, is_error]).encode())

    os.umask(0o022)
    subprocess.run(["sh", "-e", SET_UP], check=True)
    Path(SOCKET).unlink(missing_ok=True)
    server = socketserver.ThreadingUnixStreamServer(SOCKET, Handler)
    server.daemon_threads = True
    os.chmod(SOCKET, 0o666)
    threading.Thread(target=server.serve_forever, args=(3600,), daemon=True).start()
    stopping = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stopping.set())
    manager.boot()
    Path(READY).touch()
    stopping.wait()
    manager.shut_down()


if __name__ == "__main__":
    main()
