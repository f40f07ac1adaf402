"""State files that nothing can complete, with what an operator does about them."""

from __future__ import annotations

import shutil
import sqlite3
from collections.abc import Callable
from contextlib import closing

from moorings_labs.cluster import Cluster
from moorings_labs.lab import find_lab

from .cells import Cell


def cut_and_put_back(lab: Cluster, cell: Cell, meanwhile: Callable[[], None]) -> None:
    """Truncate the oldest file that the cell's pattern matches, wait for the report, and restore it as a backup of that moment would.

    That loses nothing only if the program has not built upon the damaged file.
    """
    root, program = find_lab(lab.name).layout.node_root(cell.node), str(cell.options["program"])
    file = min(root.glob(str(cell.options["file"])), key=lambda each: each.stat().st_mtime)
    log = root / "logs" / ("server.log" if program == "server" else "agent.log")
    if file.name == "moorings.db":  # a young store is in its write-ahead log
        with closing(sqlite3.connect(file, timeout=30)) as connection:
            connection.execute("PRAGMA wal_checkpoint(TRUNCATE)")
    with lab.fault("freeze", cell.node, program=program):
        whole = {each: each.read_bytes() for each in (file, file.with_name(f"{file.name}-wal")) if each.exists()}
        logged = log.stat().st_size
        lab.moorings("fault", "truncate", cell.node, "--program", program, "--file", str(file.relative_to(root)))
    meanwhile()
    lab.wait_for("the damage is reported", lambda: cell.reported.encode() in log.read_bytes()[logged:], 60)
    with lab.fault("freeze", cell.node):
        for each, content in whole.items():
            each.write_bytes(content)
    if program == "agent":  # a server ends at once, and is started again
        lab.moorings("fault", "kill", cell.node, "--program", program)


def cut_and_start_anew(lab: Cluster, cell: Cell, meanwhile: Callable[[], None]) -> None:
    """containerd goes on with a damaged database until it panics: its whole state is removed, and the node is booted."""
    lab.moorings("fault", "truncate", cell.node, "--program", "containerd", "--file", str(cell.options["file"]))
    meanwhile()
    lab.moorings("node", "poweroff", cell.node)
    shutil.rmtree(find_lab(lab.name).layout.node_root(cell.node) / "containerd")
    lab.moorings("up", "--no-merge")
