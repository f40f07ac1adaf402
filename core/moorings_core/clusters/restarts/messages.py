"""What `moorings apply` asks of servers and agents, and what they answer. Pure.

Requests are annotations of the cluster's ConfigMap, so only who may change the cluster file can make one (`cluster_file_guard`).
Reports name fields, but have neither their values nor digests of them: a value may be a password.
"""

import json
from collections.abc import Sequence
from dataclasses import asdict, dataclass

from moorings_core.base.values.lenient import json_object
from moorings_core.ports.objects import Object, annotations_of

CHECK = "moorings.dev/settings-check"
RESTART = "moorings.dev/restart"
REPORT = "moorings.dev/settings"
"""An annotation of a Node"""
SERVER_REPORT = "settings"
"""A field of the status on a server's Lease"""
MAX_TEXT = 1000
MAX_FIELDS = 50


@dataclass(frozen=True, slots=True)
class Check:
    """Asks all processes whether they could start with other settings. settings: a cluster file with only those, without passwords."""

    id: str
    settings: str


@dataclass(frozen=True, slots=True)
class Restart:
    """Asks one process to start again with the stored file.

    process: "node/NAME" or "lease/NAME". kept: sections that it leaves as they are. title, was_ready: for a command that takes over.
    """

    id: str
    process: str
    kept: Sequence[str] = ()
    title: str = ""
    was_ready: bool = True


@dataclass(frozen=True, slots=True)
class Report:
    """outdated: the fields in which a process differs from the stored file. checked, restarted: the requests that it has answered."""

    outdated: Sequence[str] = ()
    checked: str = ""
    objection: str = ""
    restarted: str = ""
    error: str = ""
    problems: str = ""
    """At the restart, as `NAME: MESSAGE`"""
    troubles: Sequence[str] = ()
    """The names of the problems at the last check or restart"""
    evictions: Sequence[str] = ()
    """The signals whose thresholds in the checked settings would make its node evict pods at once"""


def encode(message: Check | Restart | Report) -> str:
    """Return the value of the annotation."""
    return json.dumps({name: value for name, value in asdict(message).items() if value != ""}, separators=(",", ":"))


def check_of(config_map: Object) -> Check | None:
    """Return the request for a check; one that can't be read counts as absent."""
    tree = json_object(annotations_of(config_map).get(CHECK))
    return Check(_text(tree, "id"), str(tree.get("settings", ""))) if tree.get("id") else None


def restart_of(config_map: Object) -> Restart | None:
    """Return the request for a restart; one that can't be read counts as absent."""
    tree = json_object(annotations_of(config_map).get(RESTART))
    if not tree.get("id"):
        return None
    return Restart(_text(tree, "id"), _text(tree, "process"), _texts(tree, "kept"), _text(tree, "title"), bool(tree.get("was_ready")))


def report_of(value: str | None) -> Report:
    """Return a report, of which a node may have written anything."""
    tree = json_object(value)
    texts = {name: _text(tree, name) for name in ("checked", "objection", "restarted", "error", "problems")}
    return Report(outdated=_texts(tree, "outdated"), troubles=_texts(tree, "troubles"), evictions=_texts(tree, "evictions"), **texts)


def _text(tree: Object, name: str) -> str:
    return _printable(tree.get(name, ""))


def _texts(tree: Object, name: str) -> tuple[str, ...]:
    return tuple(map(_printable, tree[name][:MAX_FIELDS])) if isinstance(tree.get(name), list) else ()


def _printable(value: object) -> str:
    return "".join(letter if letter.isprintable() else " " for letter in str(value)[:MAX_TEXT])
