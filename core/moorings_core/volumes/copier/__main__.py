"""The copier process. Each line of its input and output is a JSON object; it ends with its input.

in   {"receive": PATH, "address", "peer", "certificates"}      out  {"port": N}, and it serves
in   {"target": PATH}, or {"address", "port", "peer", "certificates"}, with "any_sector_size"; then for each round
in   {"source": PATH, "root", "is_final", "reads_all"}         out  {"progress": {...}} meanwhile, then {"result": {...}}
in   {"job", "repository", "place", "options"}                 out  {"progress": {...}}, each answered by a line, then {"result": {...}}
in   {"measure": PATH}                                         out  {"result": {...}}
out  {"error": TEXT, "kind": NAME OF THE EXCEPTION}, at any time, before it ends
"""

from __future__ import annotations

import json
import os
import sys
import threading
from contextlib import closing
from dataclasses import asdict
from typing import Any

from moorings_core.base.log import setup_logging
from moorings_core.ports.objects import Object

from .errors import CopyFailed, CopyInterrupted
from .measuring import contents_of
from .port import Target
from .progress import Progress
from .receiver import Receiver, listen
from .remote import RemoteTarget
from .rounds import Copy
from .target import LocalTarget
from .wire import Certificates

NAMED_SOCKETS = 20


def main() -> None:
    """Copy, receive, measure, or do a job of `backups`."""
    setup_logging("INFO")
    os.umask(0)
    order = json.loads(sys.stdin.readline())
    try:
        kinds = {"job": _do_job, "receive": _receive, "measure": _measure}
        next((work for kind, work in kinds.items() if kind in order), _send)(order)
    except (CopyFailed, CopyInterrupted) as error:
        _say({"error": str(error), "kind": type(error).__name__})
        sys.exit(1)


def _do_job(order: Object) -> None:
    from .backups import jobs

    def report(fields: Object) -> None:
        _say({"progress": fields})
        if not sys.stdin.readline():
            raise CopyInterrupted("the agent has exited")

    os.umask(0o077)
    try:
        _say({"result": jobs.run(order, report)})
    except OSError as error:
        raise CopyInterrupted(str(error)) from error


def _measure(order: Object) -> None:
    _say({"result": asdict(contents_of(order["measure"]))})


def _receive(order: dict[str, Any]) -> None:
    receiver, listener = Receiver(order["receive"], order["peer"], Certificates(*order["certificates"])), listen(order["address"])
    threading.Thread(target=receiver.serve, args=(listener,), daemon=True).start()
    _say({"port": listener.getsockname()[1]})
    sys.stdin.read()


def _send(order: dict[str, Any]) -> None:
    target: Target
    if "target" in order:
        target = LocalTarget(order["target"])
    else:
        target = RemoteTarget(order["address"], order["port"], order["peer"], Certificates(*order["certificates"]))
    copy = Copy(target, lambda progress: _say({"progress": _plain(progress)}), any_sector_size=bool(order.get("any_sector_size")))
    with closing(copy):
        for line in sys.stdin:
            _say({"result": _plain(copy.round(**json.loads(line)))})


def _plain(progress: Progress) -> dict[str, Any]:
    more = len(progress.sockets) - NAMED_SOCKETS
    return asdict(progress) | {"sockets": progress.sockets[:NAMED_SOCKETS] + [f"and {more} more"] * (more > 0)}


def _say(message: dict[str, Any]) -> None:
    print(json.dumps(message), flush=True)


if __name__ == "__main__":
    main()
