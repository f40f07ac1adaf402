"""Host images: exports images of the machine's own docker, podman or containerd as archives that nodes can import.

Source: github.com/distribution/reference (normalize.go: which names are short for what); docker-save(1), podman-save(1), ctr(8).
"""

import re
import shutil
from pathlib import Path

from moorings_core.base import programs
from moorings_core.ports.errors import MooringsError
from moorings_labs.rootless import outside

NAME = re.compile(r"[A-Za-z0-9][\w.:/@-]{0,511}", re.ASCII)
LOOK_SECONDS = 10.0
SAVE_SECONDS = 600.0


class NoSuchImage(MooringsError):
    """No runtime of this machine has an image of that name; the text says where was looked."""

    exit_code = 4


class NotSaved(MooringsError):
    """A runtime has the image but can't write it; the text is its own."""


def find(name: str, target: Path) -> list[str]:
    """Return the command that writes an image of this machine to an archive. Raises NoSuchImage. Blocks."""
    looked: list[str] = []
    if NAME.fullmatch(name):
        for program, look in (("docker", _docker), ("podman", _podman), ("ctr", _containerd)):
            if shutil.which(program) and (command := look(name, target, looked)):
                return command
    where = "; ".join(looked) or "neither docker, podman nor containerd has an image with that name"
    raise NoSuchImage(f"{name!r} is neither a file nor an image of this machine: {where}")


def save(name: str, target: Path) -> None:
    """Write an image of this machine to an archive. Raises NoSuchImage, NotSaved. Blocks."""
    command = find(name, target)
    try:
        done = programs.run(outside.as_user(command), timeout=SAVE_SECONDS, check=False)
    except programs.ProgramTimeout:
        raise NotSaved(f"{command[0]} did not write {name} within {SAVE_SECONDS:.0f}s") from None
    if done.returncode != 0:
        raise NotSaved(f"{command[0]} has {name} but does not write it to {target.parent}: {_last(done)}")


def canonical(name: str) -> str:
    """Return the full name that containerd has for a short one: web is docker.io/library/web:latest."""
    domain, slash, rest = name.partition("/")
    if not slash or not (set(domain) & {".", ":"} or domain == "localhost"):
        domain, rest = "docker.io", name if slash else f"library/{name}"
    tagged = "@" in rest or ":" in rest.rpartition("/")[2]
    return f"{domain}/{rest}" if tagged else f"{domain}/{rest}:latest"


def _docker(name: str, target: Path, looked: list[str]) -> list[str]:
    """Return the command that writes the image, nothing where it is not there; note what was found instead."""
    found = _run("docker", "image", "inspect", "--format", "{{.Id}}", name)
    if found.returncode == 0:
        return ["docker", "save", "--output", str(target), name]
    looked.append(f"docker: {_last(found)}")
    return []


def _podman(name: str, target: Path, looked: list[str]) -> list[str]:
    found = _run("podman", "image", "exists", name)
    if found.returncode == 0:
        return ["podman", "save", "--quiet", "--format", "docker-archive", "--output", str(target), name]
    looked.append(f"podman: {_last(found) or 'no such image'}")
    return []


def _containerd(name: str, target: Path, looked: list[str]) -> list[str]:
    """Look into all namespaces of the machine's containerd."""
    spaces = _run("ctr", "--connect-timeout", "2s", "namespaces", "list", "--quiet")
    if spaces.returncode != 0:
        looked.append(f"containerd: {_last(spaces)}")
        return []
    full = canonical(name)
    for space in spaces.stdout.split():
        if full in _run("ctr", "--namespace", space, "images", "list", "--quiet").stdout.split():
            return ["ctr", "--namespace", space, "images", "export", str(target), full]
    looked.append(f"containerd: no image {full}")
    return []


def _run(*command: str) -> programs.Result:
    try:
        return programs.run(outside.as_user(command), timeout=LOOK_SECONDS, check=False)
    except programs.ProgramTimeout:
        return programs.Result(1, b"", "it does not answer")


def _last(done: programs.Result) -> str:
    return " ".join((done.stderr.strip().splitlines() or [""])[-1].split())
