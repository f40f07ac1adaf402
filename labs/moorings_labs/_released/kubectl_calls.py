"""The released names of `access.direct_get`, `direct_wait` and `direct_writes`, and those of `api_connection` that served them."""

from __future__ import annotations

import re
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import NamedTuple

import orjson

from moorings_core.client import resources
from moorings_core.ports.objects import Object, Resource
from moorings_labs.access.api_connection import READ_SECONDS, credentials_of, respond
from moorings_labs.access.api_connection import read as read
from moorings_labs.cluster import Done, run
from moorings_labs.host import kubectl_program

TIMEOUT_SECONDS = READ_SECONDS
WRITE_SECONDS = 90.0
SPARE_SECONDS = 10
SIMPLE = re.compile(
    r"""(?P<kind>[a-z]+) (\0(?P<name>\w[\w.-]*))?
    ( \0-n\0(?P<namespace>[\w-]+) | \0(?P<everywhere>-A|--all-namespaces)
    | \0-l\0(?P<selector>[^\0]+) | \0--field-selector[\0=](?P<fields>[^\0]+) )*""",
    re.ASCII | re.VERBOSE,
)
"""KIND [NAME] [-n NAMESPACE] [-A] [-l SELECTOR] [--field-selector SELECTOR], joined by NUL, which no argument contains"""
POLLED = tuple(resource for resource in vars(resources).values() if isinstance(resource, Resource))
KINDS = {word: resource for resource in POLLED for word in (resource.plural, resource.kind.lower())} | {
    "pdb": resources.POD_DISRUPTION_BUDGETS,
    "pv": resources.PERSISTENT_VOLUMES,
    "pvc": resources.PERSISTENT_VOLUME_CLAIMS,
}


class KubectlFailure(Exception):
    """kubectl would exit with 1, and print this."""

    def __init__(self, stderr: str, stdout: str = "") -> None:
        super().__init__(stderr)
        self.stderr = stderr
        self.stdout = stdout


class Answer(NamedTuple):
    """An HTTP status, and an object or a Status."""

    status: int
    body: Object


def request(file: Path, method: str, path: str, body: Object | None = None) -> Answer:
    """Send one request with a kubeconfig. Raises one of FAILURES."""
    timeout = READ_SECONDS if method == "GET" else WRITE_SECONDS
    with respond(credentials_of(file), method, path, body, timeout) as response:
        return Answer(response.status, orjson.loads(response.read()))


def _kubectl(file: Path, *words: str, stdin: str = "", timeout: float = WRITE_SECONDS) -> Done:
    return run([kubectl_program.require(), f"--kubeconfig={file}", *words], stdin=stdin, check=False, timeout=timeout)


def get(file: Path, words: Sequence[str], *, reports_absence: bool = False) -> Object | None:
    """Return what `kubectl get` prints, or None for an error. With reports_absence, a missing object raises KubectlFailure."""
    done = _kubectl(file, "get", *words, "-o", "json")
    if reports_absence and "(NotFound)" in done.stderr:
        raise KubectlFailure(done.stderr)
    return None if done.returncode else dict(orjson.loads(done.stdout))


def wait_ready(file: Path, names: Sequence[str], namespace: str, timeout: float) -> bool:
    """Return True once each pod has been Ready, False for an error. Raises KubectlFailure when the time is up."""
    flags = ("-n", namespace, "--for=condition=Ready", f"--timeout={timeout:g}s")
    done = _kubectl(file, "wait", "pod", *names, *flags, timeout=timeout + SPARE_SECONDS)
    if "timed out" in done.stderr:
        raise KubectlFailure(done.stderr, done.stdout)
    return done.returncode == 0


def create_namespace(file: Path, name: str) -> bool:
    """Return whether it was created."""
    return _kubectl(file, "create", "namespace", name).returncode == 0


def delete(file: Path, kind: str, name: str, namespace: str) -> Callable[[], bool] | None:
    """Ask for an object's deletion. Return a function that tells whether it is gone, or None if that was not accepted."""
    question = ("get", kind, name, "-n", namespace, "--ignore-not-found", "-o", "jsonpath={.metadata.uid}")
    uid = _kubectl(file, *question).stdout

    def is_gone() -> bool:
        done = _kubectl(file, *question)
        return done.returncode == 0 and done.stdout != uid

    return None if _kubectl(file, "delete", kind, name, "-n", namespace, "--wait=false").returncode else is_gone
