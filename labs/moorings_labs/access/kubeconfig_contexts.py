"""The lab's context in the user's kubeconfig: added by `up`, removed by `down`.

Which file is written, its locks, and what becomes of current-context are as kubectl and kind have them. Behind sudo it is the file of the
user who called it, too, and it stays his. Source: client-go, tools/clientcmd/config.go (ModifyConfig) and loader.go (lockFile); kind,
pkg/cluster/internal/kubeconfig.
"""

from __future__ import annotations

import json
import os
import pwd
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager, suppress
from dataclasses import asdict, dataclass
from pathlib import Path

import yaml

from moorings_core.base import atomic_files
from moorings_core.base.polling import Attempts
from moorings_core.base.terminal.progress import say
from moorings_core.base.text_files import UnreadableText, read_text
from moorings_core.ports.errors import MooringsError
from moorings_labs import layout as layouts
from moorings_labs.layout import Layout

from . import api_port
from .kubeconfig_file import BadKubeconfig, is_foreign, merged, without

Edit = Callable[[str], str]
LOCK_SECONDS = 10.0
POLL_SECONDS = 0.02


class NotMerged(MooringsError):
    """A kubeconfig can't be changed; the text says why. The file is unchanged."""


@dataclass(frozen=True, slots=True)
class KubeconfigTarget:
    """A kubeconfig file and the user that writes it."""

    path: str
    uid: int
    gid: int


def name_of(lab: str) -> str:
    """Return the name of a lab's context, cluster and user in the user's kubeconfig."""
    return f"moorings-{lab}"


def is_added(layout: Layout) -> bool:
    """Whether a lab's context was added to a user's kubeconfig."""
    return bool(recorded(layout))


def places(explicit: Path | None, environment: Mapping[str, str]) -> list[KubeconfigTarget]:
    """Return the kubeconfigs for a new context: the file given, else KUBECONFIG's, else ~/.kube/config of root and of the user of sudo."""
    own = KubeconfigTarget("", os.geteuid(), os.getegid())
    behind = _behind_sudo(environment)
    named = [str(explicit)] if explicit else [path for path in environment.get("KUBECONFIG", "").split(os.pathsep) if path]
    if named:
        chosen = Path(next((path for path in named if Path(path).is_file()), named[-1])).absolute()
        if chosen.resolve().is_relative_to(layouts.root().resolve()):
            return []  # a lab's own file: its verbs read it
        theirs = behind is not None and chosen.is_relative_to(pwd.getpwuid(behind.uid).pw_dir)
        user = behind if behind is not None and theirs else own
        return [KubeconfigTarget(str(chosen), user.uid, user.gid)]
    home = environment.get("HOME") or pwd.getpwuid(own.uid).pw_dir
    found = {str(Path(home, ".kube", "config")): own}
    if behind is not None:
        found[str(Path(pwd.getpwuid(behind.uid).pw_dir, ".kube", "config"))] = behind
    return [KubeconfigTarget(path, user.uid, user.gid) for path, user in found.items()]


def add(layout: Layout, wanted: list[KubeconfigTarget], *, switch: bool = False) -> dict[str, str]:
    """Add a lab's context to kubeconfigs; where it is new, or with switch, it becomes the current one.

    Return why some could not be changed, by path: an `up` does not fail for that.
    """
    atomic_files.write(layout.root / "contexts.json", json.dumps([asdict(p) for p in dict.fromkeys([*recorded(layout), *wanted])]).encode())
    own, name = api_port.kubeconfig(layout), name_of(layout.name)
    return _change_all(wanted, lambda text: merged(_not_foreign(text, own, name), own, name, switch=switch))


def remove(layout: Layout) -> dict[str, str]:
    """Remove a lab's context from all kubeconfigs; return the errors by path."""
    if not layout.kubeconfig.exists():
        return {}  # `up` has not come so far, or an interrupted `down` has removed the context already
    try:
        own = api_port.kubeconfig(layout)
    except (yaml.YAMLError, LookupError, TypeError, ValueError):
        return {place.path: f"{layout.kubeconfig} is damaged, so the entry can't be compared with it" for place in recorded(layout)}
    name = name_of(layout.name)
    return _change_all(list(filter(_is_there, recorded(layout))), lambda text: without(_not_foreign(text, own, name), name))


def _not_foreign(text: str, own: str, name: str) -> str:
    if is_foreign(text, own, name):
        raise NotMerged(f"its entry {name} is for another cluster; if that no longer exists: kubectl config delete-cluster {name}")
    return text


def say_added(layout: Layout, wanted: list[KubeconfigTarget], problems: Mapping[str, str]) -> None:
    """Say in which kubeconfigs a lab's context is now, and in which it is not."""
    for path, problem in problems.items():
        say(f"the lab's context was not added to {path}: {problem}")
    if done := [place.path for place in wanted if place.path not in problems]:
        say(f"\nkubectl has the context {name_of(layout.name)} now, in {' and '.join(done)}.")


def _change_all(places: list[KubeconfigTarget], edit: Edit) -> dict[str, str]:
    problems: dict[str, str] = {}
    for place in places:
        try:
            _change(place, edit)
        except NotMerged as error:
            problems[place.path] = str(error)
    return problems


def recorded(layout: Layout) -> list[KubeconfigTarget]:
    """Return the kubeconfigs to which a lab's context was added."""
    try:
        text = (layout.root / "contexts.json").read_text()
    except (FileNotFoundError, NotADirectoryError):
        return []
    return [KubeconfigTarget(**raw) for raw in json.loads(text)]


def _behind_sudo(environment: Mapping[str, str]) -> KubeconfigTarget | None:
    """Return the user who called sudo. Source: sudo(8), SUDO_UID."""
    uid = environment.get("SUDO_UID", "")
    if os.geteuid() != 0 or not uid.isdigit() or uid == "0":
        return None
    try:
        return KubeconfigTarget("", int(uid), pwd.getpwuid(int(uid)).pw_gid)
    except KeyError:
        return None


def _is_there(place: KubeconfigTarget) -> bool:
    with _as_user(place):
        return os.access(place.path, os.F_OK, effective_ids=True)


def _change(place: KubeconfigTarget, edit: Edit) -> None:
    with _as_user(place):
        try:
            if Path(place.path).is_fifo():
                raise NotMerged("a pipe can't be edited")
            path = Path(os.path.realpath(place.path))  # a link stays one
            with _locked(Path(place.path)):
                text = read_text(path) if path.exists() else ""
                changed = edit(text)
                if changed != text:
                    _write(path, changed.encode())
        except OSError as error:
            raise NotMerged(error.strerror or str(error)) from error
        except (BadKubeconfig, UnreadableText) as error:
            raise NotMerged(str(error)) from error


def _write(path: Path, data: bytes) -> None:
    """Replace a file whole, with its mode and owner."""
    known = path.stat() if path.exists() else None
    with atomic_files.replacing(path, known.st_mode & 0o777 if known else 0o600) as file:
        file.write(data)
        if known is not None and (known.st_uid, known.st_gid) != (os.geteuid(), os.getegid()):
            os.fchown(file.fileno(), known.st_uid, known.st_gid)


@contextmanager
def _locked(path: Path) -> Iterator[None]:
    """Hold the lock that kubectl takes before it changes a kubeconfig."""
    path.parent.mkdir(parents=True, exist_ok=True, mode=0o755)
    lock = path.with_name(f"{path.name}.lock")
    for _ in Attempts(LOCK_SECONDS, POLL_SECONDS):
        with suppress(FileExistsError):
            os.close(os.open(lock, os.O_CREAT | os.O_EXCL, 0))
            break
    else:
        raise NotMerged(f"{lock} exists: another program is changing the file; if not, remove the lock")
    try:
        yield
    finally:
        lock.unlink(missing_ok=True)


@contextmanager
def _as_user(place: KubeconfigTarget) -> Iterator[None]:
    """Touch files with a user's rights: root must not follow what he may have put in his directories."""
    own = os.geteuid(), os.getegid(), os.getgroups()
    if own[0] != 0 or (place.uid, place.gid) == own[:2]:
        yield
        return
    os.setgroups([place.gid])
    os.setegid(place.gid)
    os.seteuid(place.uid)
    try:
        yield
    finally:
        os.seteuid(own[0])
        os.setegid(own[1])
        os.setgroups(own[2])
