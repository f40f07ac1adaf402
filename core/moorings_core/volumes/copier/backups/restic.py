"""Runs restic, follows its output, and names the cause when it fails.

Source: restic's doc/075_scripting.rst (exit codes, JSON messages) and internal/backend/retry, which repeats a failed request for
15 minutes and reports each attempt on stderr.
"""

import os
import re
import selectors
import shutil
import subprocess
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from moorings_core.base import programs
from moorings_core.base.limits import MAX_RESTIC_LINE_BYTES
from moorings_core.base.values.lenient import json_object
from moorings_core.ports.objects import Object
from moorings_core.volumes.copier.errors import CopyInterrupted
from moorings_core.volumes.volume_backups import AWS_ENDPOINT, COPIED_RESTIC, RECENT_RESTIC, RELAY_USER, is_directory

from . import sandbox
from .job import JobFailed, Repository

INSTALL = (
    "nodes need restic 0.18 or later, from https://github.com/restic/restic/releases. Name the file as machines.restic in the cluster "
    "file and run `moorings apply -f FILE`; on other hosts unpack it to /usr/local/bin/restic; for labs run `scripts/setup.sh backups`"
)
PROXY_VARIABLES = ("HTTPS_PROXY", "HTTP_PROXY", "NO_PROXY", "https_proxy", "http_proxy", "no_proxy")
EXIT_REASONS = {10: "RepositoryNotFound", 11: "RepositoryLocked", 12: "WrongPassword"}
FULL = re.compile(r"no space left|quota exceeded|QuotaExceeded|storage backend has reached|insufficient storage", re.IGNORECASE)
DENIED = re.compile(r"access ?denied|forbidden|access key|signature|permission denied|read-only file system|token", re.IGNORECASE)
UNREACHABLE = re.compile(r"dial tcp|connection re|no such host|timeout|unreachable|no route|tls:|EOF|HTTP response", re.IGNORECASE)
CAUSES = (
    ("SecretInvalid", re.compile("cannot parse root certificate")),
    ("RepositoryNotFound", re.compile("bucket does not exist")),
    ("RepositoryUnreachable", re.compile("x509")),  # its text may speak of a signature
    ("RepositoryFull", FULL),
    ("AccessDenied", DENIED),
    ("RepositoryUnreachable", UNREACHABLE),
)
QUOTED_URL = re.compile(r'"https?://[^"]*"')
"""It has the user's names of host, bucket and prefix, which may contain any of the words above"""
RETRY = "returned error, retrying after"
RECOVERED = "operation successful after"
OUTAGE_SECONDS = 180.0
PARTLY_DONE = 3
"""The exit code when some files could not be read, or some snapshots not be deleted"""


@dataclass(slots=True)
class Call:
    """One run of restic. The callbacks may raise, which kills it.

    on_error gets a file's path and restic's message about it; on_data gets stdout instead of on_message. outage_seconds: how long requests
    may keep failing. seconds: the limit for the whole run.
    """

    arguments: Sequence[str]
    capabilities: Sequence[str] = sandbox.READING
    stdin: int = subprocess.DEVNULL
    on_message: Callable[[Object], None] | None = None
    on_error: Callable[[str, str], None] | None = None
    on_data: Callable[[bytes], None] | None = None
    outage_seconds: float = OUTAGE_SECONDS
    seconds: float | None = None
    hides_processes: bool = False
    last_line: bytes = b""
    summary: Object = field(default_factory=dict)
    complaints: list[str] = field(default_factory=list)


def find() -> str:
    """Return the path of a restic that is recent enough. Raises JobFailed."""
    candidates = (shutil.which(COPIED_RESTIC), *(shutil.which("restic", path=directory) for directory in programs.SEARCH.split(os.pathsep)))
    problem = "restic is not installed"
    for path in dict.fromkeys(filter(None, candidates)):  # the distribution's old one may come first
        output = programs.run([path, "version"], timeout=programs.GENEROUS_SECONDS, check=False).stdout
        if re.match(RECENT_RESTIC, output):
            return path
        match = re.match(r"restic [0-9.]+", output)
        problem = f"{path} is {match[0] if match else 'of an unknown version'}"
    raise JobFailed("ProgramMissing", f"{problem}: {INSTALL}")


@dataclass(frozen=True, slots=True)
class Unconfined:
    """In place of a sandbox, on a user's own machine. scratch: a private directory."""

    program: str
    scratch: Path

    def command(self, arguments: Sequence[str], capabilities: Sequence[str], *, hides_processes: bool = False) -> list[str]:
        """Return the command that runs restic with the user's rights."""
        return [self.program, *arguments]


class Restic:
    """restic with one repository. Its environment is built from nothing, so it never sees credentials or settings of the node."""

    def __init__(self, box: sandbox.Sandbox | Unconfined, repository: Repository) -> None:
        self._box = box
        self._url = repository.url
        directory, cache, authority = sandbox.REPOSITORY, sandbox.CACHE, sandbox.AUTHORITY
        if isinstance(box, Unconfined):
            directory, cache, authority = repository.url, str(box.scratch), str(box.scratch / "authority.pem")
            Path(authority).write_text(repository.authority)
        self._options = ["--json", *(["--cacert", authority] if repository.authority else [])]
        self._environment = {
            "PATH": programs.SEARCH,
            "RESTIC_PASSWORD": repository.password,
            "RESTIC_REPOSITORY": directory,
            "RESTIC_CACHE_DIR": cache,
            "RESTIC_PROGRESS_FPS": "1",
            "TMPDIR": cache,
            "TZ": "UTC",
        }
        if repository.is_relayed:
            self._environment |= _relay_environment(repository)
        elif not is_directory(repository.url):
            self._options += ["--option", "s3.retries=2"]
            self._environment |= _s3_environment(repository)

    def run(self, call: Call, tolerated: Sequence[int] = ()) -> int:
        """Return the exit code, which is 0 or tolerated. Raises JobFailed, and CopyInterrupted if restic was killed."""
        command = self._box.command([*self._options, *call.arguments], call.capabilities, hides_processes=call.hides_processes)
        with subprocess.Popen(command, stdin=call.stdin, stdout=subprocess.PIPE, stderr=subprocess.PIPE, env=self._environment) as process:
            try:
                self._follow(process, call)
                code = process.wait()
            finally:
                process.kill()
        if code < 0 or code == 130:
            raise CopyInterrupted(f"restic was killed by a signal (exit code {code}); the node may be short of memory")
        if code and code not in tolerated:
            raise self.failure(call.complaints[-1] if call.complaints else f"restic exited with code {code}", code)
        return code

    def failure(self, text: str, code: int = 1) -> JobFailed:
        """Return the failure for what restic has said."""
        text = text.partition("\ngithub.com/restic/")[0]  # a stack trace follows
        text = re.sub(rf"{RETRY} \S+:", "failed:", text)
        words = QUOTED_URL.sub("", text)
        reason = EXIT_REASONS.get(code) or next((name for name, pattern in CAUSES if pattern.search(words)), "ResticFailed")
        advice = "; give its certificate authority with --ca-file, or as ca.crt in its Secret" if "unknown authority" in words else ""
        causes = {
            "SecretInvalid": "has a Secret whose ca.crt is no certificate in PEM format",
            "RepositoryNotFound": "does not exist",
            "RepositoryLocked": "is locked",
            "WrongPassword": "has another password",
            "RepositoryFull": "is full, or the node's disk with restic's cache is",
            "AccessDenied": "refuses access",
            "RepositoryUnreachable": "is unreachable",
        }
        return JobFailed(reason, f"the repository {self._url} {causes.get(reason, 'could not be used')}: {printable(text)}{advice}")

    def _follow(self, process: subprocess.Popen[bytes], call: Call) -> None:
        assert process.stdout is not None
        assert process.stderr is not None
        start = time.monotonic()
        outage_start: float | None = None
        with selectors.DefaultSelector() as selector:
            for stream in (process.stdout, process.stderr):
                selector.register(stream, selectors.EVENT_READ, bytearray())
            while selector.get_map():
                for key, _ in selector.select(1.0):
                    data = os.read(key.fd, 1 << 20)
                    if not data:
                        selector.unregister(key.fileobj)
                    elif key.fileobj is process.stderr:
                        for line in _lines(key.data, data):
                            outage_start = self._complain(call, line, outage_start)
                    elif call.on_data:
                        call.on_data(data)
                    else:
                        _take_output(call, _lines(key.data, data))
                if outage_start is not None and time.monotonic() - outage_start >= call.outage_seconds:
                    raise self.failure(call.complaints[-1])
                if call.seconds is not None and time.monotonic() - start > call.seconds:
                    raise self.failure(call.complaints[-1] if call.complaints else f"timeout: no answer within {call.seconds:g} s")

    def _complain(self, call: Call, line: bytes, outage_start: float | None) -> float | None:
        """Take a line of stderr, and return since when requests have been failing."""
        message = json_object(line)
        text = str(message.get("message") or (message.get("error") or {}).get("message") or line.decode(errors="replace"))
        if RECOVERED in text:
            return None
        call.complaints[:] = [text]
        if message.get("message_type") == "error" and call.on_error:
            call.on_error(message.get("item", ""), text if message.get("item", "") in text else f"{message['item']}: {text}")
        if RETRY in text and FULL.search(text):
            raise self.failure(text)
        return (outage_start or time.monotonic()) if RETRY in text else outage_start


def printable(text: str) -> str:
    """Return a text for a status: names in a volume may hold any bytes, and those of a terminal's commands."""
    return " ".join("".join(each if each.isprintable() else " " for each in text[:700]).split())


def _relay_environment(repository: Repository) -> dict[str, str]:
    return {
        "RESTIC_REPOSITORY": f"rest:{repository.endpoint}/",
        "RESTIC_REST_USERNAME": RELAY_USER,
        "RESTIC_REST_PASSWORD": repository.secret_key,
    }


def _s3_environment(repository: Repository) -> dict[str, str]:
    if not (repository.access_key and repository.secret_key):  # without both, restic asks the cloud's metadata service
        raise JobFailed("SecretInvalid", "the Secret with the credentials needs the keys AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
    return {name: os.environ[name] for name in PROXY_VARIABLES if name in os.environ} | {
        "RESTIC_REPOSITORY": f"s3:{repository.endpoint or AWS_ENDPOINT}/{repository.url.removeprefix('s3://')}",
        "AWS_ACCESS_KEY_ID": repository.access_key,
        "AWS_SECRET_ACCESS_KEY": repository.secret_key,
        "AWS_SESSION_TOKEN": repository.session_token,
        "AWS_DEFAULT_REGION": repository.region,
    }


def _lines(rest: bytearray, data: bytes) -> list[bytes]:
    """Return the lines that data completes, and keep what follows them in rest."""
    rest += data
    if len(rest) > MAX_RESTIC_LINE_BYTES:
        raise JobFailed("ResticFailed", f"restic has printed a line of more than {MAX_RESTIC_LINE_BYTES} bytes: too many backups")
    if b"\n" not in data:
        return []
    *lines, tail = bytes(rest).split(b"\n")
    rest[:] = tail
    return [line for line in lines if line.strip()]


def _take_output(call: Call, lines: Sequence[bytes]) -> None:
    for line in lines:
        call.last_line = line
        if call.on_message:
            message = json_object(line)
            if message.get("message_type") == "summary":
                call.summary = message
            call.on_message(message)
