"""One service: its main process, restarted as its unit says. Source: systemd.service(5), systemd.exec(5), systemd.kill(5)."""

from __future__ import annotations

import os
import pwd
import signal
import subprocess
import threading
from contextlib import suppress
from pathlib import Path

TYPE_CHECKING = False
if TYPE_CHECKING or __package__:
    from . import unit_files
else:
    import unit_files


class Service:
    """state: systemd's ActiveState. The types exec and notify count as simple: the service is active once it is executed."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.log = Path("/var/log", f"{name.removesuffix('.service')}.log")
        self.settings: unit_files.Settings = {}
        self.state = "inactive"
        self.restarts = 0
        self.exit_code = 0
        self._process: subprocess.Popen[bytes] | None = None
        self._stopping = threading.Event()
        self._supervisor: threading.Thread | None = None
        self._job = threading.RLock()
        self.load()

    def load(self) -> None:
        """Read the unit's files. As under systemd, later changes count only after `daemon-reload`."""
        self.settings = unit_files.parse(unit_files.text_of(self.name))

    def value(self, key: str, default: str = "") -> str:
        """Return the last value of a key."""
        return (self.settings.get(key) or [default])[-1]

    @property
    def pid(self) -> int:
        """The main process, 0 without one."""
        return self._process.pid if self._process and self._process.returncode is None else 0

    def start(self) -> bool:
        """Return whether it runs, or as a oneshot has succeeded."""
        with self._job:
            if self.state in ("active", "activating"):
                return True
            self.state = "activating"
            self.restarts = 0
            self._stopping.clear()
            if self.value("Type") == "oneshot":
                has_succeeded = self._run("ExecStartPre") and self._run("ExecStart")
                remains = self.value("RemainAfterExit") in ("yes", "true")
                self.state = "failed" if not has_succeeded else "active" if remains else "inactive"
                return has_succeeded
            has_started = self._launch()
            self._supervisor = threading.Thread(target=self._supervise, daemon=True)
            self._supervisor.start()
            return has_started

    def stop(self) -> None:
        """Run ExecStop, then send SIGTERM, and SIGKILL after TimeoutStopSec."""
        with self._job:
            self._stopping.set()
            if self.state == "active":
                self._run("ExecStop")
            for number in (signal.SIGTERM, signal.SIGKILL):
                self.kill(number)
                if self._supervisor:
                    self._supervisor.join(unit_files.seconds(self.value("TimeoutStopSec", "90")))
            self.state = "inactive"

    def kill(self, number: int) -> None:
        """Send a signal to the main process."""
        with suppress(ProcessLookupError):
            if pid := self.pid:
                os.kill(pid, number)

    def _launch(self) -> bool:
        self._process = self._spawn(self.value("ExecStart")) if self._run("ExecStartPre") else None
        if self._process:
            self.state = "active"
        if self._stopping.is_set():
            self.kill(signal.SIGTERM)
        return self._process is not None

    def _supervise(self) -> None:
        while True:
            if self._process:
                self.exit_code = self._process.wait()
                if self.value("KillMode") != "process":
                    with suppress(ProcessLookupError):
                        os.killpg(self._process.pid, signal.SIGKILL)
            has_failed = self.exit_code not in (0, -signal.SIGTERM)
            if not (self.value("Restart") == "always" or (self.value("Restart") == "on-failure" and has_failed)):
                self.state = "failed" if has_failed else "inactive"
                return
            self.state = "activating"
            if self._stopping.wait(unit_files.seconds(self.value("RestartSec", "100ms"))):
                return
            self.restarts += 1
            self._launch()

    def _run(self, key: str) -> bool:
        for line in self.settings.get(key, ()):
            process = self._spawn(line)
            if process:
                self.exit_code = process.wait()
            if self.exit_code and not line.startswith("-"):
                return False
        return True

    def _environment(self) -> dict[str, str]:
        assignments = [word for line in self.settings.get("Environment", ()) for word in unit_files.words(line)]
        for name in self.settings.get("EnvironmentFile", ()):
            if not name.startswith("-") or os.path.exists(name[1:]):
                file = unit_files.parse(Path(name.removeprefix("-")).read_text())
                assignments += (f"{key}={' '.join(unit_files.words(values[-1]))}" for key, values in file.items() if values)
        main = {"MAINPID": str(self.pid)} if self.pid else {}
        return {**os.environ, **main, **{key: value for key, _, value in (text.partition("=") for text in assignments)}}

    def _spawn(self, line: str) -> subprocess.Popen[bytes] | None:
        with self.log.open("ab", buffering=0) as log:
            try:
                environment = self._environment()
                user = pwd.getpwnam(self.value("User", "root"))
                return subprocess.Popen(
                    unit_files.command(line, environment),
                    stdin=subprocess.DEVNULL,
                    stdout=log,
                    stderr=log,
                    env=environment,
                    cwd=self.value("WorkingDirectory", "/"),
                    user=user.pw_uid,
                    group=user.pw_gid,
                    umask=int(self.value("UMask", "0022"), 8),
                    start_new_session=True,
                )
            except (OSError, LookupError) as error:
                log.write(f"{self.name}: failed to execute {line}: {error}\n".encode())
                self.exit_code = 203  # systemd's EXIT_EXEC
                return None
